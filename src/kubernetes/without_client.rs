//! Takes the place of `client/` in a build without the feature `kubernetes`. Every request fails, and says why.

use tokio::io::DuplexStream;

use super::objects::{ObjectKind, Request};
use super::{KubeError, Namespace, PodProcess};
use crate::units::MissingFeature;

const NOT_BUILT: KubeError = KubeError::NotBuilt(MissingFeature::Kubernetes);

impl Namespace {
    pub async fn default_of(_context: Option<String>) -> Result<Self, KubeError> {
        Err(NOT_BUILT)
    }

    pub async fn forward(&self, _pod: &str, _port: u16) -> Result<DuplexStream, KubeError> {
        Err(NOT_BUILT)
    }

    pub(super) async fn request(&self, _kind: ObjectKind, _request: Request<'_>) -> Result<String, KubeError> {
        Err(NOT_BUILT)
    }

    pub(super) async fn exec(&self, _pod: &str, _container: &str, _words: &[String]) -> Result<PodProcess, KubeError> {
        Err(NOT_BUILT)
    }
}
