//! Judges the health of a cluster from one observation. No I/O and no clock.
//!
//! Each check is a function that passes, fails with [`Problem`]s, or is [`NotMade`]. `status`, `drift`, `doctor` and
//! `import` report the results, the planner refuses on those that its steps need, and [`causes`] explains them.
//! [`catalogue`] declares each check. Every threshold of health is defined here.

pub(crate) mod address;
pub(crate) mod binary;
pub(crate) mod capacity;
pub(crate) mod catalogue;
pub(crate) mod causes;
pub(crate) mod certificates;
pub(crate) mod cluster;
pub(crate) mod elections;
pub(crate) mod exposure;
pub(crate) mod identity;
pub(crate) mod links;
pub(crate) mod member;
pub(crate) mod member_list;
pub(crate) mod missing_parts;
pub(crate) mod pods;
pub(crate) mod raft_voters;
pub(crate) mod replication;
pub(crate) mod traces;
mod verdict;
pub(crate) mod volume;

pub(crate) use verdict::{Judged, NotMade, one};
