//! Commands on many clusters: their progress, and a row for each cluster.

mod progress;
mod row;
mod table;

pub(crate) use progress::FleetProgress;
pub(crate) use row::Outcome;
pub(crate) use row::Row;
pub(crate) use table::FleetCommand;
pub(crate) use table::approval_scope;
pub(crate) use table::cluster_error_json;
pub(crate) use table::cluster_heading;
pub(crate) use table::fleet_json;
pub(crate) use table::fleet_markdown;
pub(crate) use table::fleet_text;
pub(crate) use table::next_step_text;
pub(crate) use table::resume_text;
pub(crate) use table::shard_gap;
pub(in crate::view) use table::tally;
