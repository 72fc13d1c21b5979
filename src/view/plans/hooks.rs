//! The hooks of a plan, and the other clusters on the hosts that it reboots.

use crate::plan::model::{Action, HookCall, Plan, Step};
use crate::spec::hooks::HookPlace;
use crate::units::shell_words;
use crate::view::terminal::words::span;

/// `while_stopped, on the host, within 20 min: apt-get -y upgrade`.
pub(in crate::view) fn describe(HookCall { hook, .. }: &HookCall) -> String {
    let place = match hook.on {
        HookPlace::Host => "the host",
        HookPlace::Controller => "the controller",
    };
    format!("{}, on {place}, within {}: {}", hook.point.word(), span(hook.timeout), shell_words(&hook.command))
}

/// Describes each hook once, however many members it runs for.
pub(super) fn of_steps(steps: &[&Step]) -> Vec<String> {
    let fullest = steps.iter().map(|step| step.action.hooks()).max_by_key(Vec::len);
    fullest.into_iter().flatten().map(describe).collect()
}

pub(super) fn before_job(plan: &Plan) -> Vec<String> {
    let calls = crate::plan::steps::hooks::before_job(plan);
    let first_member = calls.first().map(|(member, _)| *member);
    calls.iter().filter(|(member, _)| Some(*member) == first_member).map(|(_, call)| describe(call)).collect()
}

pub(super) fn shared_hosts(steps: &[&Step]) -> Vec<String> {
    let mut lines = Vec::new();
    for step in steps {
        let Action::Member(action) = &step.action else { continue };
        for neighbor in action.reboot().iter().flat_map(|reboot| &reboot.neighbors) {
            lines.push(format!(
                "of {} also runs {} of cluster {}",
                action.member, neighbor.stop.member, neighbor.cluster
            ));
        }
    }
    lines
}
