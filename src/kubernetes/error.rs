//! Why a request to Kubernetes failed.

use std::error::Error;
use std::io::{self, ErrorKind};

use http::StatusCode;
use kube::client::{AuthError, UpgradeConnectionError};
use kube::config::KubeconfigError;

use crate::units::host_text::sanitize;
use crate::units::{Fix, Hinted};

#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum KubeError {
    #[error("cannot log in to Kubernetes: {0}")]
    Login(String),
    #[error("Kubernetes denies a request: {0}")]
    Forbidden(String),
    #[error("a request to Kubernetes failed: {0}")]
    Failed(String),
    #[error("a request to Kubernetes failed: {0}")]
    Disconnected(String),
    /// Another writer has created, changed or deleted the object.
    #[error("a request to Kubernetes failed: {0}")]
    Conflict(String),
    #[error("{obstacle} after {} s", waited.as_secs())]
    TimedOut { obstacle: String, waited: std::time::Duration },
    #[error("namespace {namespace} has no StatefulSet {name}")]
    NoSet { namespace: String, name: String },
    #[error("StatefulSet {name} is not the declared one: its UID is {uid}")]
    OtherSet { name: String, uid: String },
    #[error("the pod has no container of the declared name")]
    NoContainer,
    #[error("the data directory {0} is not on a persistent volume, so a new pod would lose it")]
    NoVolume(String),
    #[error("the helper pod does not start: {0}")]
    Helper(String),
    #[error("{image}: {why}")]
    Image { image: String, why: String },
}

impl Hinted for KubeError {
    fn fixes(&self) -> Vec<Fix> {
        vec![Fix::from(match self {
            Self::Login(_) => "check that `kubectl` works with the same KUBECONFIG and context",
            Self::Forbidden(_) => {
                "give this account the Role for reading or for changing in docs/how-to/statefulsets.md"
            }
            Self::NoSet { .. } => "check the name, the namespace and the context with `kubectl get statefulsets -A`",
            Self::OtherSet { .. } => {
                "switch to the right context. Only if this StatefulSet has taken the place of the declared one, set \
                 `uid` in the runtime block to its UID"
            }
            Self::NoContainer => "correct `container` in the runtime block",
            Self::NoVolume(_) => "take a backup, and restore it into a StatefulSet that has volumeClaimTemplates",
            Self::Helper(_) => {
                "correct that. If the image cannot be pulled, set `helper_image` in the runtime block to a mirror"
            }
            Self::Image { .. } => "check the image's name, and the pods' pull secrets",
            Self::Failed(_) | Self::Disconnected(_) | Self::Conflict(_) | Self::TimedOut { .. } => {
                "check that `kubectl` reaches the API server, and that the pod's node is ready"
            }
        })]
    }
}

impl From<serde_json::Error> for KubeError {
    fn from(error: serde_json::Error) -> Self {
        Self::Failed(format!("an object is malformed: {error}"))
    }
}

impl From<KubeconfigError> for KubeError {
    fn from(error: KubeconfigError) -> Self {
        Self::Login(match error {
            // The parser quotes the file, with its keys.
            KubeconfigError::Parse(_) => "the kubeconfig cannot be parsed".to_owned(),
            other => other.to_string(),
        })
    }
}

impl From<kube::Error> for KubeError {
    fn from(error: kube::Error) -> Self {
        match error {
            kube::Error::Api(status) if StatusCode::UNAUTHORIZED == status.code => Self::Login(status.message),
            kube::Error::Api(status) if StatusCode::FORBIDDEN == status.code => Self::Forbidden(status.message),
            kube::Error::Api(status) if StatusCode::CONFLICT == status.code || StatusCode::NOT_FOUND == status.code => {
                Self::Conflict(status.message)
            }
            kube::Error::UpgradeConnection(UpgradeConnectionError::ProtocolSwitch(StatusCode::FORBIDDEN)) => {
                Self::Forbidden("this account cannot use pods/portforward, or pods/exec for a change".to_owned())
            }
            other => {
                let chain = || std::iter::successors(Some(&other as &dyn Error), |&error| error.source());
                let cause = chain().last().map(ToString::to_string).unwrap_or_default();
                match chain().find_map(<dyn Error>::downcast_ref) {
                    // Its own text has the plugin's environment and output.
                    Some(AuthError::AuthExecRun { out, .. }) => {
                        Self::Login(format!("the exec plugin failed: {}", sanitize(&out.stderr)))
                    }
                    Some(error) => Self::Login(error.to_string()),
                    None if chain().any(is_disconnection) => Self::Disconnected(cause),
                    None => Self::Failed(cause),
                }
            }
        }
    }
}

fn is_disconnection(error: &(dyn Error + 'static)) -> bool {
    if let Some(error) = error.downcast_ref::<hyper::Error>() {
        return error.is_incomplete_message() || error.is_canceled() || error.is_closed();
    }
    matches!(
        error.downcast_ref().map(io::Error::kind),
        Some(
            ErrorKind::ConnectionRefused
                | ErrorKind::ConnectionReset
                | ErrorKind::BrokenPipe
                | ErrorKind::UnexpectedEof
        )
    )
}
