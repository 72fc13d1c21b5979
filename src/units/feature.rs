//! The parts of Quorate that a build can leave out.

use super::{Fix, Hinted};

/// A Cargo feature that is on by default, but not in this build.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[allow(dead_code, reason = "a full build lacks none")]
pub(crate) enum MissingFeature {
    #[error("this build of Quorate has no support for S3 or Azure (Cargo feature \"cloud-stores\")")]
    CloudStores,
    #[error("this build of Quorate has no support for encrypted backups (Cargo feature \"encryption\")")]
    Encryption,
    #[error("this build of Quorate has no support for Kubernetes (Cargo feature \"kubernetes\")")]
    Kubernetes,
}

impl MissingFeature {
    pub const FIX: &str = "install the full build: run `cargo install --locked --path .` in Quorate's source";
}

impl Hinted for MissingFeature {
    fn fixes(&self) -> Vec<Fix> {
        vec![Self::FIX.into()]
    }
}
