//! Puts the spec's hooks around each member of a rolling pass.

use crate::plan::model::{HookCall, MemberAction, Operation};
use crate::plan::prelude::*;
use crate::spec::hooks::{Hook, HookPoint, RollingOperation};

/// Adds the hooks to a plan. The caller leaves out repairs, which a failing hook must not prevent. One repair looks like routine
/// work, and is recognized here: making room in a cluster that rejects writes.
pub(super) fn attach(plan: &mut Plan) {
    if plan.tolerates_no_space() {
        return;
    }
    let hooks = &plan.declared.hooks;
    let later_rungs = plan.later.iter_mut().map(|later| &mut later.rung);
    for step in plan.rungs.iter_mut().chain(later_rungs).flat_map(|rung| &mut rung.steps) {
        match &mut step.action {
            Action::Member(action) => surround(action, hooks, plan.kind),
            Action::Defragment(action) => {
                let points = [HookPoint::BeforeStop, HookPoint::AfterStart].into_iter();
                action.hooks = points.flat_map(|point| calls(hooks, point, RollingOperation::Defrag)).collect();
            }
            _ => {}
        }
    }
}

pub(super) fn calls(hooks: &[Hook], point: HookPoint, operation: RollingOperation) -> impl Iterator<Item = HookCall> {
    let chosen = hooks.iter().filter(move |hook| hook.point == point && hook.runs_during(operation));
    chosen.map(move |hook| HookCall { hook: hook.clone(), operation })
}

fn surround(action: &mut MemberAction, hooks: &[Hook], kind: Kind) {
    let stop = action.operations.iter().position(|operation| matches!(operation, Operation::Stop { .. }));
    if stop.is_none() && kind == Kind::Restart {
        // An interrupted pass may have taken it out of a load balancer. These hooks come too late to prevent its start.
        action.operations.extend(calls(hooks, HookPoint::AfterStart, RollingOperation::Restart).map(Operation::Hook));
    }
    // Starting a member that is down is a repair, and so is rebuilding one from its peers.
    let Some(stop) = stop.filter(|_| action.readds().is_none()) else { return };
    let operation = match kind {
        Kind::Restart => RollingOperation::Restart,
        Kind::Reboot => RollingOperation::Reboot,
        Kind::Rollback => RollingOperation::Rollback,
        Kind::Certificates => RollingOperation::Certificates,
        Kind::Urls => RollingOperation::Urls,
        _ if action.from < action.to => RollingOperation::Upgrade,
        _ if action.from > action.to => RollingOperation::Downgrade,
        _ => RollingOperation::Settings,
    };
    let at = |point| calls(hooks, point, operation).map(Operation::Hook);
    action.operations.extend(at(HookPoint::AfterStart));
    // These come before any change to the member, so that after a failure it only has to be started again.
    action.operations.splice(stop + 1..stop + 1, at(HookPoint::WhileStopped));
    action.operations.splice(..0, at(HookPoint::BeforeStop));
}
