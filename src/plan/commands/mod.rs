//! The plan of each command, and what is done with a whole plan.

pub(crate) mod apply;
pub(crate) mod backup;
pub(crate) mod comparison;
pub(crate) mod correct_voters;
pub(crate) mod cure_trial;
pub(crate) mod decision;
pub(crate) mod destroy;
pub(crate) mod external;
pub(crate) mod fleet;
pub mod leftovers;
pub(crate) mod pending_work;
pub(crate) mod prepare_stop;
pub(crate) mod reboot;
pub(crate) mod rebuild;
pub(crate) mod recover;
mod relevance;
pub(crate) mod relocate;
pub(super) mod restartable;
pub mod restore;
pub mod rollback;
pub(crate) mod sole_copies;
pub(crate) mod unattended;
