//! How the origin of a release was established.

use serde::{Deserialize, Serialize};

/// How the archive was verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Verification {
    /// Against a digest in the spec or in quorate's built-in knowledge.
    Pinned,
    /// Against the source's `SHA256SUMS` file.
    Sums,
    /// Not verified. The first download is trusted, and later ones must match it.
    FirstUse,
    /// The programs were copied from an image, whose digest stands for that of the archive.
    Image,
}
