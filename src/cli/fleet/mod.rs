//! What `status`, `drift`, `plan`, `apply` and `backup` share on many clusters. Each runs the command for one cluster on
//! several at a time, and keeps only what it prints.

pub(super) mod args;
pub(super) mod change;
pub(super) mod driver;
pub(super) mod plan;
pub(super) mod report;
pub(super) mod sweep;
pub(super) mod unchanged;
pub(super) mod waves;
