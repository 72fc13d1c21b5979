//! The texts for adding, removing and replacing members.

use crate::plan::model::{Joining, MembershipAction, MembershipChange, MembershipOperation, Plan, Retirement};
use crate::units::MemberName;
use crate::view::plans::phrases::joined;
use crate::view::terminal::words::{count, listed, names};

/// Returns each changing member with its diff marker.
pub(super) fn changed_members(plan: &Plan) -> Vec<(&'static str, &MemberName)> {
    let all = plan.declared.members.iter().chain(&plan.declared.absent);
    all.filter_map(|member| match (plan.removes(&member.name), plan.adds(&member.name)) {
        (false, true) => Some(("+", &member.name)),
        (true, false) => Some(("-", &member.name)),
        (true, true) => Some(("~", &member.name)),
        (false, false) => None,
    })
    .collect()
}

/// `2 members to add, 1 member to remove`.
pub(super) fn totals(plan: &Plan) -> String {
    let changed = changed_members(plan);
    let parts = [("+", "add"), ("~", "replace"), ("-", "remove")].into_iter().filter_map(|(wanted, verb)| {
        let number = changed.iter().filter(|(marker, _)| *marker == wanted).count();
        (number > 0).then(|| format!("{} to {verb}", count(number, "member", "members")))
    });
    parts.collect::<Vec<_>>().join(", ")
}

pub(super) fn marker(action: &MembershipAction) -> Option<&'static str> {
    match action.change {
        MembershipChange::CheckPeers { .. } => None,
        MembershipChange::Remove { .. } | MembershipChange::Retire(_) => Some("-"),
        MembershipChange::Join(_) => Some("+"),
    }
}

pub(super) fn verb(action: &MembershipAction) -> &'static str {
    match action.change {
        MembershipChange::CheckPeers { .. } => "check",
        MembershipChange::Remove { .. } => "remove",
        MembershipChange::Retire(_) => "retire",
        MembershipChange::Join(_) => "add",
    }
}

pub(super) fn describe(MembershipAction { member, change }: &MembershipAction) -> String {
    match change {
        MembershipChange::CheckPeers { .. } => format!("check the peer ports to and from {member}"),
        MembershipChange::Remove { .. } => format!("remove {member} from the member list"),
        MembershipChange::Retire(_) => format!("stop {member} and move its data aside"),
        MembershipChange::Join(Joining { as_learner: true, .. }) => {
            format!("add {member} as a learner, start it and promote it")
        }
        MembershipChange::Join(_) => format!("add {member} as a voter and start it"),
    }
}

pub(super) fn headline(MembershipAction { member, change }: &MembershipAction) -> String {
    match change {
        MembershipChange::CheckPeers { peers, .. } => format!("{member}: the peer ports to and from {}", names(peers)),
        MembershipChange::Remove { id, .. } => format!("{member}: member ID {id}"),
        MembershipChange::Retire(retirement) => {
            format!("{member}: its service, and its data in {}", retirement.data_dir)
        }
        MembershipChange::Join(joining) => format!("{member}: at {}", listed(&joining.peer_urls)),
    }
}

pub(super) fn details(action: &MembershipAction) -> Vec<(&'static str, String)> {
    let mut rows = vec![("does", joined(action.change.operations().iter().map(|one| operation(*one).to_owned())))];
    match &action.change {
        MembershipChange::Retire(Retirement { keeps_service, .. }) => {
            let what = if *keeps_service { "its data" } else { "its data, binary and service definition" };
            rows.push(("moves", format!("{what}, each to PATH.quorate-replaced-RUN")));
        }
        MembershipChange::Join(Joining { first_start, .. }) if !first_start.is_empty() => {
            rows.push(("start", format!("once with {}, then with its own configuration", first_start.join(" "))));
        }
        _ => {}
    }
    rows
}

pub(super) fn operation(operation: MembershipOperation) -> &'static str {
    match operation {
        MembershipOperation::CheckPeers => "connect to the peer ports in both directions",
        MembershipOperation::TransferLeadership => "if it is the leader, transfer leadership",
        MembershipOperation::Remove => "remove it from the member list",
        MembershipOperation::Retire => "stop and disable it, and move its data aside",
        MembershipOperation::Add => "add it to the member list",
        MembershipOperation::Start => "start it",
        MembershipOperation::Promote => "promote it once it has caught up",
    }
}

pub(super) fn operation_name(operation: MembershipOperation) -> &'static str {
    match operation {
        MembershipOperation::CheckPeers => "peer port check",
        MembershipOperation::TransferLeadership => "leadership transfer",
        MembershipOperation::Remove => "leaving the cluster",
        MembershipOperation::Retire => "retirement",
        MembershipOperation::Add => "joining the cluster",
        MembershipOperation::Start => "start",
        MembershipOperation::Promote => "promotion",
    }
}
