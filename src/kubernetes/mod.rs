//! Requests to the API server of Kubernetes: for the pods of a StatefulSet, their ports, and the helper pods beside them.
//!
//! The requests run on a runtime of their own, so that all clusters and observations share one login. An exec plugin may
//! take seconds.

#[cfg_attr(not(feature = "kubernetes"), path = "without_client.rs")]
mod client;
mod error;
pub(crate) mod fields;
mod helper;
mod lease;
mod objects;
mod set;

use std::sync::OnceLock;
use std::time::Duration;

pub(crate) use error::KubeError;
use futures_util::future::BoxFuture;
pub(crate) use helper::{Helper, HelperRequest, HelperSize};
pub(crate) use lease::{Lease, LeaseOutcome};
pub(crate) use set::{Launch, PodSet, SetObject, SetPod, Strategy};
use tokio::io::DuplexStream;

use crate::erased::tasks::Runtime;

/// The name under which Kubernetes records the fields that quorate has written.
const FIELD_MANAGER: &str = "quorate";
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

pub(crate) struct PodProcess {
    pub stdin: DuplexStream,
    pub stdout: DuplexStream,
    pub stderr: DuplexStream,
    /// Dropping this closes the connection.
    pub exit_code: BoxFuture<'static, Result<i32, KubeError>>,
}

fn background() -> Result<&'static Runtime, KubeError> {
    static RUNTIME: OnceLock<std::io::Result<Runtime>> = OnceLock::new();
    let built = RUNTIME.get_or_init(Runtime::with_two_workers);
    built.as_ref().map_err(|error| KubeError::Failed(format!("cannot start threads: {error}")))
}

/// Blocks a destructor until its request is done, because the process may be about to exit. Whatever it fails to release
/// expires by itself.
fn finish_now(request: impl Future<Output = Result<(), KubeError>> + Send + 'static) {
    let Ok(runtime) = background() else { return };
    let (sender, receiver) = std::sync::mpsc::channel();
    runtime.spawn(async move { drop(sender.send(request.await)) });
    let outcome = receiver.recv_timeout(CLEANUP_TIMEOUT);
    tracing::debug!(?outcome, "cleaned up in Kubernetes");
}

impl crate::clock::TimedWait<'_> {
    /// Sleeps until the next request to the API server, or reports what is still in the way.
    pub async fn pause_or(&self, obstacle: impl FnOnce() -> String) -> Result<(), KubeError> {
        if self.pause().await {
            Ok(())
        } else {
            Err(KubeError::TimedOut { obstacle: obstacle(), waited: self.timeout })
        }
    }
}
