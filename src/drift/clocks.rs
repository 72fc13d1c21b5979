//! Compares the clocks. The controller is no part of the cluster, so its own skew is only advice.

use super::Check;
use super::judge::Judge;
use crate::facts::clocks::ClockSkew;
use crate::facts::inventory::Inventory;
use crate::health::NotMade;
use crate::units::Problem;

/// Returns the advice.
pub(super) fn check(inventory: &Inventory, judge: &mut Judge) -> Vec<Problem> {
    let (of_hosts, of_controller): (Vec<_>, Vec<_>) =
        inventory.clock_skews().into_iter().partition(|skew| skew.member.is_some());
    let judged = match inventory.clock_offsets().next() {
        Some(_) => Ok(of_hosts.iter().map(problem).collect()),
        None => Err(NotMade::not_applicable("no host has reported its time")),
    };
    judge.record(Check::Clocks, None, judged);
    of_controller.iter().map(problem).collect()
}

fn problem(skew: &ClockSkew) -> Problem {
    let problem = Problem::new("the clocks agree within a minute", skew.to_string());
    match &skew.member {
        Some(member) => problem.about(member.as_str()),
        None => problem,
    }
}
