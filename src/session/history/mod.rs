//! What stored runs tell the planner.

mod creation;
mod last_run;
#[cfg(test)]
mod tests;
