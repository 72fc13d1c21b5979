//! Calls the planners, and gathers what they need.

pub(super) mod certificates;
pub(super) mod drift_input;
mod holds;
mod images;
mod left_drift;
pub(super) mod plan;
pub(super) mod planner;
mod proof;
mod releases;
pub(super) mod restore_outlook;
pub(super) mod spec_check;

pub(super) use certificates::{add_authority, authorities, check_ca_of_new_members, observe_certificates};
pub(super) use holds::{edited_members, objection_to_reboot, observe_holds};
pub(super) use plan::{Planned, rollback_intent};
pub(super) use planner::{Caller, Planner};
pub(super) use proof::host_and_site;
pub(super) use releases::{obtain, upstream_archive};
