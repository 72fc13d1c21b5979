//! Commands on many clusters: their progress, and a row for each cluster.

mod progress;
mod row;
mod table;

pub(crate) use progress::FleetProgress;
pub(crate) use row::{ClusterOutcome, Row};
pub(in crate::view) use table::tally;
pub(crate) use table::{
    FleetCommand, approval_scope, cluster_error_json, cluster_heading, fleet_json, fleet_markdown, fleet_text,
    next_step_text, resume_text, shard_gap,
};
