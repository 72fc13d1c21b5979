//! Runs the requests to a bucket.

use std::any::Any;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::{Arc, OnceLock, mpsc};
use std::time::{Duration, Instant};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use super::conditional::ETagForm;
use super::error::{Cause, StoreError};
use super::service::{self, Service};
use crate::erased::tasks::Runtime;
use crate::spec::model::StoreLocation;

/// After the store was unavailable, requests fail at once for this long, so that a command does not wait for each of
/// them in turn.
const OUTAGE_MEMORY: Duration = Duration::from_secs(3);

/// The connections to one bucket.
#[derive(Clone)]
pub(super) struct Client {
    service: Arc<dyn Service>,
    etag_form: Arc<OnceLock<ETagForm>>,
    outage: Arc<Mutex<Option<(Instant, Cause)>>>,
}

/// A request in progress.
pub(super) struct Pending<T> {
    object: StoreLocation,
    result: mpsc::Receiver<AnyResult>,
    output: PhantomData<T>,
}

/// One type for all requests, so that the task and its channel are compiled once.
type AnyResult = Result<Box<dyn Any + Send>, Cause>;

impl Client {
    /// Returns the process's client for a bucket. All clusters share it, and so its connections and credentials.
    pub fn shared(location: &StoreLocation) -> Result<Self, Cause> {
        static CLIENTS: Mutex<BTreeMap<StoreLocation, Client>> = Mutex::new(BTreeMap::new());
        let bucket = location.root();
        let mut clients = CLIENTS.lock();
        if let Some(client) = clients.get(&bucket) {
            return Ok(client.clone());
        }
        crate::crypto::install();
        let client = Self { service: service::connect(&bucket)?, etag_form: Arc::default(), outage: Arc::default() };
        Ok(clients.entry(bucket).or_insert(client).clone())
    }

    pub fn service(&self) -> Arc<dyn Service> {
        self.service.clone()
    }

    /// Returns the form that the store accepts in `If-Match`, which is set once a write has shown it.
    pub fn etag_form(&self) -> Arc<OnceLock<ETagForm>> {
        self.etag_form.clone()
    }

    pub fn start<T: Send + 'static>(
        &self,
        object: &StoreLocation,
        timeout: Duration,
        request: impl Future<Output = Result<T, Cause>> + Send + 'static,
    ) -> Result<Pending<T>, Cause> {
        let request = async { Ok(Box::new(request.await?) as Box<dyn Any + Send>) };
        let result = self.spawn(timeout, Box::pin(request))?;
        Ok(Pending { object: object.clone(), result, output: PhantomData })
    }

    fn spawn(
        &self,
        timeout: Duration,
        request: BoxFuture<'static, AnyResult>,
    ) -> Result<mpsc::Receiver<AnyResult>, Cause> {
        let outage = self.outage.lock().clone();
        if let Some((_, cause)) = outage.filter(|(at, _)| at.elapsed() < OUTAGE_MEMORY) {
            return Err(cause);
        }
        let (sender, result) = mpsc::channel();
        let client = self.clone();
        runtime()?.spawn(async move {
            let done = match client.service.check_credentials().await {
                Ok(()) => tokio::time::timeout(timeout, request).await.unwrap_or_else(|_| Err(Cause::timeout(timeout))),
                Err(cause) => Err(cause),
            };
            if let Err(cause @ (Cause::Unavailable { .. } | Cause::NoCredentials { .. })) = &done {
                *client.outage.lock() = Some((Instant::now(), cause.clone()));
            }
            // The caller may no longer want the result.
            let _ = sender.send(done);
        });
        Ok(result)
    }
}

impl<T: 'static> Pending<T> {
    pub fn wait(self) -> Result<T, StoreError> {
        let ended = |_| Err(Cause::Failed { reason: "the request ended without a result".to_owned() });
        let output = self.result.recv().unwrap_or_else(ended).map_err(|cause| StoreError::new(&self.object, cause))?;
        // `start` has boxed a `T`.
        Ok(*output.downcast().expect("the output has the type of the request"))
    }
}

/// Has two workers, so that signing a large part does not delay the renewal of a lock.
fn runtime() -> Result<&'static Runtime, Cause> {
    static RUNTIME: OnceLock<std::io::Result<Runtime>> = OnceLock::new();
    let built = RUNTIME.get_or_init(Runtime::with_two_workers);
    built.as_ref().map_err(|error| Cause::Failed { reason: format!("cannot start threads: {error}") })
}
