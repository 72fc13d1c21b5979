//! Why a request to Kubernetes failed.

use crate::units::{Fix, Hinted, MissingFeature};

#[derive(Debug, Clone, thiserror::Error)]
#[allow(dead_code, reason = "which variants occur depends on the Cargo features")]
pub(crate) enum KubeError {
    #[error(transparent)]
    NotBuilt(MissingFeature),
    #[error("cannot log in to Kubernetes: {0}")]
    Login(String),
    #[error("Kubernetes denies a request: {0}")]
    Forbidden(String),
    /// By a policy or by validation.
    #[error("Kubernetes rejects a request: {0}")]
    Rejected(String),
    #[error("the namespace's quota is used up: {0}")]
    OverQuota(String),
    #[error("the namespace's quota has no room for the run: {why}")]
    QuotaTooSmall { why: String, needed: String },
    #[error("the member's node has no room for a helper pod: {0}")]
    NodeFull(String),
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
            Self::NotBuilt(_) => MissingFeature::FIX,
            Self::Login(_) => "check that `kubectl` works with the same KUBECONFIG and context",
            Self::Forbidden(_) => {
                "give this account the Role for reading or for changing in docs/how-to/statefulsets.md"
            }
            Self::Rejected(_) => {
                "meet that policy. If it is about an image, name an allowed one in a `release` block, or in \
                 `helper_image` for the helper pods"
            }
            Self::OverQuota(_) => "raise the ResourceQuota",
            Self::QuotaTooSmall { needed, .. } => {
                return vec![Fix::from(format!("make room in the quota for {needed}"))];
            }
            Self::NodeFull(_) => "move another pod off that node",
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
