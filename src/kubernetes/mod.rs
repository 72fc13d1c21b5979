//! Requests to the API server of Kubernetes: for the pods of a StatefulSet, their ports, and the helper pods beside them.
//!
//! The requests run on a runtime of their own, so that all clusters and observations share one login. An exec plugin may
//! take seconds.

mod error;
mod exec;
mod helper;
mod lease;
mod objects;
mod retry;
mod set;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

pub(crate) use error::KubeError;
pub(crate) use exec::PodProcess;
pub(crate) use helper::{Helper, PATIENT_REASONS};
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::{Event, Pod};
use kube::api::{ListParams, LogParams};
use kube::config::KubeConfigOptions;
use kube::{Api, Client, Config, Resource};
pub(crate) use lease::{Lease, LeaseOutcome};
pub(crate) use objects::{items, named, text};
use retry::send;
use serde::de::DeserializeOwned;
pub(crate) use set::{Launch, PodSet, SetObject, SetPod, Settled};
use tokio::io::DuplexStream;
use tokio::runtime::Runtime;
use tokio::sync::OnceCell;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
/// An exec plugin may wait for a person.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(120);
/// After this, the kubeconfig is read again, because its certificates may have been renewed.
const MAX_LOGIN_AGE: Duration = Duration::from_secs(600);
const MAX_LOG_LINES: i64 = 200;
const MAX_LOG_BYTES: i64 = 1 << 20;
const MAX_EVENTS: u32 = 100;
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(30);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(200);
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(5);

/// One namespace of one Kubernetes cluster. Nothing is contacted until the first request.
#[derive(Debug, Clone)]
pub(crate) struct Namespace {
    /// `None` is the current context, or inside a pod its service account.
    pub context: Option<String>,
    pub name: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ContainerRun {
    Current,
    Previous,
}

impl Namespace {
    pub async fn default_of(context: Option<String>) -> Result<Self, KubeError> {
        let name = shared_client(context.clone()).await?.default_namespace().to_owned();
        Ok(Self { context, name })
    }

    /// Returns `None` if the object does not exist.
    pub async fn get<K>(&self, name: &str) -> Result<Option<K>, KubeError>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
        K: Clone + DeserializeOwned + std::fmt::Debug + Send + 'static,
    {
        let api = self.api::<K>().await?;
        let name = name.to_owned();
        send(move || async move { Ok(api.get_opt(&name).await?) }).await
    }

    /// Returns the warnings about the object with this UID, oldest first.
    pub async fn warnings(&self, uid: &str) -> Result<Vec<Event>, KubeError> {
        let api = self.api::<Event>().await?;
        let params = ListParams::default().fields(&format!("involvedObject.uid={uid},type=Warning")).limit(MAX_EVENTS);
        let mut events = send(move || async move { Ok(api.list(&params).await?.items) }).await?;
        events.sort_by(|one, other| one.last_timestamp.cmp(&other.last_timestamp));
        Ok(events)
    }

    /// Returns the last lines of a container's log.
    pub async fn log(&self, pod: &str, container: &str, which: ContainerRun) -> Result<Vec<String>, KubeError> {
        let previous = which == ContainerRun::Previous;
        self.read_log(pod, container, LogParams { previous, tail_lines: Some(MAX_LOG_LINES), ..LogParams::default() })
            .await
    }

    /// Like [`Self::log`], with the time at the start of each line.
    pub async fn timed_log(&self, pod: &str, container: &str, max_lines: u32) -> Result<Vec<String>, KubeError> {
        let params = LogParams { timestamps: true, tail_lines: Some(max_lines.into()), ..LogParams::default() };
        self.read_log(pod, container, params).await
    }

    async fn read_log(&self, pod: &str, container: &str, params: LogParams) -> Result<Vec<String>, KubeError> {
        let api = self.api::<Pod>().await?;
        let pod = pod.to_owned();
        let params = LogParams { container: Some(container.to_owned()), limit_bytes: Some(MAX_LOG_BYTES), ..params };
        let text = send(move || async move { Ok(api.logs(&pod, &params).await?) }).await?;
        Ok(text.lines().map(str::to_owned).collect())
    }

    /// Connects to a port on the pod's loopback address. If nothing listens there, the stream ends at once.
    pub async fn forward(&self, pod: &str, port: u16) -> Result<DuplexStream, KubeError> {
        let api = self.api::<Pod>().await?;
        let pod = pod.to_owned();
        send(move || async move {
            let stream = api.portforward(&pod, &[port]).await?.take_stream(port);
            stream.ok_or_else(|| KubeError::Failed(format!("port {port} was not forwarded")))
        })
        .await
    }

    async fn api<K>(&self) -> Result<Api<K>, KubeError>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        Ok(Api::namespaced(shared_client(self.context.clone()).await?, &self.name))
    }
}

struct Login {
    since: Instant,
    client: OnceCell<Client>,
}

async fn shared_client(context: Option<String>) -> Result<Client, KubeError> {
    static LOGINS: Mutex<BTreeMap<Option<String>, Arc<Login>>> = Mutex::new(BTreeMap::new());
    let login = {
        let mut logins = LOGINS.lock().unwrap_or_else(PoisonError::into_inner);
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

async fn run<T: Send + 'static>(
    timeout: Duration,
    request: impl Future<Output = Result<T, KubeError>> + Send + 'static,
) -> Result<T, KubeError> {
    let runtime = background()?;
    let limited = async move { tokio::time::timeout(timeout, request).await };
    // An exec plugin blocks the task, so the caller has a timer too.
    match tokio::time::timeout(timeout, runtime.spawn(limited)).await {
        Ok(Ok(Ok(result))) => result,
        Ok(Err(error)) => Err(KubeError::Failed(error.to_string())),
        _ => Err(KubeError::Failed(format!("no response within {} s", timeout.as_secs()))),
    }
}

fn background() -> Result<&'static Runtime, KubeError> {
    static RUNTIME: OnceLock<std::io::Result<Runtime>> = OnceLock::new();
    let built =
        RUNTIME.get_or_init(|| tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build());
    built.as_ref().map_err(|error| KubeError::Failed(format!("cannot start threads: {error}")))
}

/// Blocks a destructor until its request is done, because the process may be about to exit. Whatever it fails to release
/// expires by itself.
fn finish_now(request: impl Future<Output = Result<(), KubeError>> + Send + 'static) {
    let Ok(runtime) = background() else { return };
    let (sender, receiver) = std::sync::mpsc::channel();
    runtime.spawn(async move { sender.send(request.await) });
    let outcome = receiver.recv_timeout(CLEANUP_TIMEOUT);
    tracing::debug!(?outcome, "cleaned up in Kubernetes");
}

/// The pace and the limit of a loop that polls the API server.
pub(crate) struct Wait {
    since: Instant,
    timeout: Duration,
}

impl Wait {
    pub fn up_to(timeout: Duration) -> Self {
        Self { since: Instant::now(), timeout }
    }

    pub fn elapsed(&self) -> Duration {
        self.since.elapsed()
    }

    pub async fn pause(&self, obstacle: impl FnOnce() -> String) -> Result<(), KubeError> {
        if self.elapsed() > self.timeout {
            return Err(KubeError::TimedOut { obstacle: obstacle(), waited: self.timeout });
        }
        tokio::time::sleep((self.elapsed() / 8).clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL)).await;
        Ok(())
    }
}
