//! The latest result of the drift service, from which its pages and metrics are rendered.

use std::time::Duration;

use time::OffsetDateTime;

use crate::drift::Drift;
use crate::drift::trouble::Trouble;
use crate::units::ClusterName;

/// A look is given up after this: each of its waits is bounded as well.
pub(crate) const LONGEST_LOOK: Duration = Duration::from_secs(300);

/// The last look, and what is counted since the start.
#[derive(Debug, Clone)]
pub struct Last {
    pub cluster: Option<ClusterName>,
    pub drift: Result<Drift, Trouble>,
    pub took: Duration,
    pub at: OffsetDateTime,
    pub counts: Counts,
}

/// Since the start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    pub looks: u64,
    pub failed_looks: u64,
    pub notices: u64,
    pub failed_notices: u64,
}
