//! Facts that the planner needs from stored runs.

mod creation;
mod destruction;
mod last_run;
#[cfg(test)]
mod tests;
