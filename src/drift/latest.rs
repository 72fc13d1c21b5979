//! The latest result of the drift service, from which its pages and metrics are rendered.

use std::time::Duration;

use crate::drift::Drift;
use crate::drift::trouble::Trouble;
use crate::units::{ClusterName, Timestamp};

/// The timeout of a whole drift check. Each wait within it also has its own timeout.
pub(crate) const CHECK_TIMEOUT: Duration = Duration::from_secs(300);

/// The latest check, and the counters since the service started.
#[derive(Debug, Clone)]
pub struct Last {
    pub cluster: Option<ClusterName>,
    pub drift: Result<Drift, Trouble>,
    pub took: Duration,
    pub at: Timestamp,
    pub counts: Counts,
}

/// Counters since the service started.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    pub looks: u64,
    pub failed_looks: u64,
    pub notices: u64,
    pub failed_notices: u64,
}
