//! The names that many files of this module import.

pub(super) use crate::host::Host;
pub(super) use crate::runtime::response::run_script;
pub(super) use crate::runtime::service::MARGIN;
pub(super) use crate::runtime::{RuntimeError, Site, scripts};
pub(super) use crate::site::check_path;
pub(super) use crate::units::{Bytes, Sha256};
