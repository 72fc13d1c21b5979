//! Facts that the planner needs from stored runs.

mod creation;
mod destruction;
mod last_run;
mod ledger;
mod paused_pass;
mod read_run;
mod recent;
#[cfg(test)]
mod tests;
mod under_way;

#[cfg(any(test, feature = "sim"))]
pub(crate) use last_run::outcome_after;
