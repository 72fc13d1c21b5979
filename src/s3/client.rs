//! Runs the requests to a bucket.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError, mpsc};
use std::time::{Duration, Instant};

use object_store::aws::AmazonS3;
use tokio::runtime::Runtime;

use super::aws_cli::CliCredentials;
use super::conditional::ETagForm;
use super::error::{Cause, S3Error};
use super::{REQUEST_TIMEOUT, settings};
use crate::spec::model::S3Location;

/// After the store was unavailable, requests fail at once for this long, so that a command does not wait for each of
/// them in turn.
const OUTAGE_MEMORY: Duration = Duration::from_secs(3);

/// The connections to one bucket.
#[derive(Clone)]
pub(super) struct Client {
    store: Arc<AmazonS3>,
    /// The store's credentials, if they come from a profile.
    from_cli: Option<Arc<CliCredentials>>,
    etag_form: Arc<OnceLock<ETagForm>>,
    outage: Arc<Mutex<Option<(Instant, Cause)>>>,
}

/// A request in progress.
pub(super) struct Pending<T> {
    object: S3Location,
    result: mpsc::Receiver<Result<T, Cause>>,
}

impl Client {
    /// Returns the process's client for a bucket. All clusters share it, and so its connections and credentials.
    pub fn shared(location: &S3Location) -> Result<Self, Cause> {
        static CLIENTS: Mutex<BTreeMap<S3Location, Client>> = Mutex::new(BTreeMap::new());
        let bucket = S3Location { prefix: String::new(), ..location.clone() };
        let mut clients = CLIENTS.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(client) = clients.get(&bucket) {
            return Ok(client.clone());
        }
        crate::crypto::install();
        let (builder, from_cli) = settings::from_environment(&bucket)?;
        let store = Arc::new(builder.build().map_err(|error| Cause::settings(&error))?);
        let client = Self { store, from_cli, etag_form: Arc::default(), outage: Arc::default() };
        Ok(clients.entry(bucket).or_insert(client).clone())
    }

    pub fn store(&self) -> Arc<AmazonS3> {
        self.store.clone()
    }

    /// Returns the form that the store accepts in `If-Match`, which is set once a write has shown it.
    pub fn etag_form(&self) -> Arc<OnceLock<ETagForm>> {
        self.etag_form.clone()
    }

    pub fn start<T: Send + 'static>(
        &self,
        object: &S3Location,
        timeout: Duration,
        request: impl Future<Output = Result<T, Cause>> + Send + 'static,
    ) -> Result<Pending<T>, Cause> {
        let outage = self.outage.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some((_, cause)) = outage.filter(|(at, _)| at.elapsed() < OUTAGE_MEMORY) {
            return Err(cause);
        }
        let (sender, result) = mpsc::channel();
        let client = self.clone();
        runtime()?.spawn(async move {
            let done = match client.check_credentials().await {
                Ok(()) => tokio::time::timeout(timeout, request).await.unwrap_or_else(|_| Err(Cause::timeout(timeout))),
                Err(cause) => Err(cause),
            };
            if let Err(cause @ (Cause::Unavailable { .. } | Cause::NoCredentials { .. })) = &done {
                *client.outage.lock().unwrap_or_else(PoisonError::into_inner) = Some((Instant::now(), cause.clone()));
            }
            // The caller may no longer want the result.
            let _ = sender.send(done);
        });
        Ok(Pending { object: object.clone(), result })
    }

    /// Fetches the credentials, which are cached, so that a missing role is not reported as a failure of the store.
    async fn check_credentials(&self) -> Result<(), Cause> {
        if let Some(from_cli) = &self.from_cli {
            return from_cli.current().await.map(drop);
        }
        let reason = match tokio::time::timeout(REQUEST_TIMEOUT, self.store.credentials().get_credential()).await {
            Ok(Ok(_)) => return Ok(()),
            Ok(Err(error)) => Cause::from(error).to_string(),
            Err(_) => Cause::timeout(REQUEST_TIMEOUT).to_string(),
        };
        Err(Cause::NoCredentials {
            reason: format!("AWS_ACCESS_KEY_ID is not set, and no role is available ({reason})"),
        })
    }
}

impl<T> Pending<T> {
    pub fn wait(self) -> Result<T, S3Error> {
        let ended = |_| Err(Cause::Failed { reason: "the request ended without a result".to_owned() });
        self.result.recv().unwrap_or_else(ended).map_err(|cause| S3Error::new(&self.object, cause))
    }
}

/// Has two workers, so that signing a large part does not delay the renewal of a lock.
fn runtime() -> Result<&'static Runtime, Cause> {
    static RUNTIME: OnceLock<std::io::Result<Runtime>> = OnceLock::new();
    let built =
        RUNTIME.get_or_init(|| tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build());
    built.as_ref().map_err(|error| Cause::Failed { reason: format!("cannot start threads: {error}") })
}
