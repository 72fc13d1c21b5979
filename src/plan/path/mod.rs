//! The versions between the live cluster and the declared one, and the releases that they need.

pub(crate) mod downgrade_path;
pub(crate) mod images;
pub(crate) mod multi_version;
pub(crate) mod releases;
pub(crate) mod target;
pub(crate) mod unsupported_downgrade;
