//! What later releases have added to a manifest. A new field of the exported `Manifest` would break other crates, so these
//! share one. In the file, they are keys like any other.

use serde::{Deserialize, Deserializer, Serialize};

use super::setup_files::SetupFiles;
use crate::units::{Bytes, Sha256};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Additions {
    /// How the members ran. Earlier releases did not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) setup: Option<SetupFiles>,
    /// Set if the snapshot is compressed. `v3` then describes what it unpacks to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) compression: Option<Compression>,
}

/// The snapshot as compressed with zstd, before any encryption. Its name has the suffix `.zst`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "BackupCompression"))]
pub(crate) struct Compression {
    pub size: Bytes,
    pub sha256: Sha256,
}

impl Additions {
    pub(in crate::backup) fn of_setup(setup: Option<SetupFiles>) -> Option<Self> {
        Self { setup, compression: None }.unless_empty()
    }

    /// Manifests are compared, so there must be one way to have no additions.
    pub(super) fn unless_empty(self) -> Option<Self> {
        (self != Self::default()).then_some(self)
    }

    /// serde would take a flattened option with an invalid value for `None`.
    pub(super) fn deserialize_flattened<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Self>, D::Error> {
        Ok(Self::deserialize(from)?.unless_empty())
    }
}
