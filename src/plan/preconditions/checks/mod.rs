//! Preconditions. Each check passes, warns or refuses, and all findings are reported together.

pub(crate) mod architecture;
pub(crate) mod backup;
pub(crate) mod config_keys;
pub(crate) mod declared;
pub(crate) mod disk_space;
mod dropped_options;
pub(crate) mod external;
pub(crate) mod gateway;
pub(crate) mod health;
pub(crate) mod hosts;
pub(crate) mod min_members;
pub(crate) mod options;
pub(crate) mod own_data;
pub(crate) mod packages;
pub(crate) mod peer_tls;
pub(crate) mod plain_data;
pub(crate) mod quorum;
pub(crate) mod quota;
pub(crate) mod readd;
pub(crate) mod requirements;
pub(crate) mod restart;
pub(crate) mod retention;
pub(crate) mod runtimes;
pub(crate) mod safe_start;
pub(crate) mod shared_binary;
pub(crate) mod spec_hints;
mod values;
