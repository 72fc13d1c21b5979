//! A manifest's entries for the files that record how the members ran.

use serde::{Deserialize, Serialize};

use crate::units::{Bytes, Sha256};

/// The files that record how the members ran.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct SetupFiles {
    pub(in crate::backup) public: SetupFile,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::backup) encrypted: Option<SetupFile>,
    /// The snapshot has the objects of Kubernetes.
    #[serde(default)]
    pub kubernetes: bool,
    /// The snapshot has the bootstrap data of k3s or RKE2, which is encrypted with the server's token.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_server_token: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::backup) struct SetupFile {
    pub(in crate::backup) size: Bytes,
    pub(in crate::backup) sha256: Sha256,
}
