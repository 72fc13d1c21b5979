//! One login for each context, which all clusters and observations share.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use kube::config::KubeConfigOptions;
use kube::{Client, Config};
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use super::{KubeError, run};

/// An exec plugin may wait for a person.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(120);
/// After this, the kubeconfig is read again, because its certificates may have been renewed.
const MAX_LOGIN_AGE: Duration = Duration::from_secs(600);

struct Login {
    since: Instant,
    client: OnceCell<Client>,
}

pub(super) async fn shared_client(context: Option<String>) -> Result<Client, KubeError> {
    static LOGINS: Mutex<BTreeMap<Option<String>, Arc<Login>>> = Mutex::new(BTreeMap::new());
    let login = {
        let mut logins = LOGINS.lock();
        logins.retain(|_, login| login.since.elapsed() < MAX_LOGIN_AGE);
        let new_login = || Arc::new(Login { since: Instant::now(), client: OnceCell::new() });
        logins.entry(context.clone()).or_insert_with(new_login).clone()
    };
    run(LOGIN_TIMEOUT, async move { login.client.get_or_try_init(|| log_in(context)).await.cloned() }).await
}

async fn log_in(context: Option<String>) -> Result<Client, KubeError> {
    crate::crypto::install();
    // A broken kubeconfig must not lead to the cluster in which this process happens to run.
    let has_kubeconfig = std::env::var_os("KUBECONFIG").is_some_and(|paths| !paths.is_empty())
        || std::env::home_dir().is_some_and(|home| home.join(".kube/config").exists());
    let is_in_pod = std::env::var_os("KUBERNETES_SERVICE_HOST").is_some();
    let config = if is_in_pod && !has_kubeconfig && context.is_none() {
        Config::incluster().map_err(|error| KubeError::Login(error.to_string()))?
    } else {
        Config::from_kubeconfig(&KubeConfigOptions { context, ..KubeConfigOptions::default() }).await?
    };
    Ok(Client::try_from(config)?)
}
