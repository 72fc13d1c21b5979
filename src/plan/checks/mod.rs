//! Preconditions. Each check passes, warns or refuses, and all findings are reported together.

pub(crate) mod advice;
pub(crate) mod architecture;
pub(crate) mod config_keys;
pub(crate) mod declared;
pub(crate) mod disk_space;
pub(crate) mod findings;
pub(crate) mod health;
pub(crate) mod hosts;
pub(crate) mod member_list;
pub(crate) mod obsolete;
pub(crate) mod options;
pub(crate) mod own_data;
pub(crate) mod packages;
pub(crate) mod quorum;
pub(crate) mod quota;
pub(crate) mod requirements;
pub(crate) mod restart;
pub(crate) mod restartable;
pub(crate) mod safe_start;
