//! The texts for adding, removing and replacing members.

use crate::facts::settings::SettingsChange;
use crate::plan::model::{
    Action, Joining, MembershipAction, MembershipChange, MembershipOperation, Operation, PeerUrlChange, Plan,
    Retirement,
};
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
    let recovery = plan.survivor().map(|(survivor, _)| format!("recover from {survivor}"));
    let recovery =
        recovery.or_else(|| Some(format!("move the data of {} back, then plan the recovery", plan.moves_back()?)));
    let parts: Vec<String> = recovery.into_iter().chain(parts).collect();
    if parts.is_empty() { "no member changes".to_owned() } else { parts.join(", ") }
}

/// The change that a step makes to a member's entry in the list.
pub(super) fn peer_urls(action: &Action) -> Option<(&MemberName, &PeerUrlChange)> {
    match action {
        Action::Membership(MembershipAction { member, change: MembershipChange::UpdatePeerUrls { change, .. } }) => {
            Some((member, change))
        }
        Action::Member(restart) => restart.operations.iter().find_map(|operation| match operation {
            Operation::UpdatePeerUrls(change) => Some((&restart.member, change)),
            _ => None,
        }),
        _ => None,
    }
}

pub(super) fn url_change(PeerUrlChange { from, to, .. }: &PeerUrlChange) -> String {
    if from.is_empty() { to.join(",") } else { format!("{} -> {}", from.join(","), to.join(",")) }
}

pub(super) fn settings(action: &MembershipAction) -> Option<&SettingsChange> {
    match &action.change {
        MembershipChange::SetInitialCluster(change) | MembershipChange::SetUrls(change) => Some(change),
        _ => None,
    }
}

pub(super) fn marker(action: &MembershipAction) -> Option<&'static str> {
    match action.change {
        MembershipChange::CheckPeers { .. } | MembershipChange::Trial(_) | MembershipChange::Hold => None,
        MembershipChange::Remove { .. } | MembershipChange::Retire(_) => Some("-"),
        MembershipChange::Join(_) => Some("+"),
        MembershipChange::SetInitialCluster(_)
        | MembershipChange::DisarmCorrupt { .. }
        | MembershipChange::CopyAside { .. }
        | MembershipChange::Certify(_)
        | MembershipChange::SetUrls(_)
        | MembershipChange::UpdatePeerUrls { .. }
        | MembershipChange::Suspend(_)
        | MembershipChange::MoveBack { .. }
        | MembershipChange::ForceNewCluster { .. } => Some("~"),
    }
}

pub(super) fn verb(action: &MembershipAction) -> &'static str {
    match action.change {
        MembershipChange::CheckPeers { .. } => "check",
        MembershipChange::Remove { .. } => "remove",
        MembershipChange::Retire(_) => "retire",
        MembershipChange::Join(_) => "add",
        MembershipChange::SetInitialCluster(_) | MembershipChange::SetUrls(_) => "configure",
        MembershipChange::Certify(_) => "certify",
        MembershipChange::UpdatePeerUrls { .. } => "update",
        MembershipChange::DisarmCorrupt { .. } => "disarm",
        MembershipChange::CopyAside { .. } => "copy",
        MembershipChange::ForceNewCluster { .. } => "recover",
        MembershipChange::Trial(_) => "try",
        MembershipChange::Suspend(_) => "stop",
        MembershipChange::MoveBack { .. } => "move back",
        MembershipChange::Hold => "pause",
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
        MembershipChange::SetInitialCluster(_) => format!("update the initial-cluster of {member}, without a restart"),
        MembershipChange::Certify(files) if files.extends => {
            format!("add the new address to the certificates of {member}")
        }
        MembershipChange::Certify(_) => format!("write the certificates of {member}"),
        MembershipChange::SetUrls(_) => format!("write the new URLs into the options of {member}"),
        MembershipChange::UpdatePeerUrls { .. } => format!("change the peer URL of {member} in the member list"),
        MembershipChange::DisarmCorrupt { .. } => "disarm the CORRUPT alarm".to_owned(),
        MembershipChange::CopyAside { .. } => format!("copy the data of {member} aside"),
        MembershipChange::Trial(_) => format!("start {member} in a scratch directory, as a trial"),
        MembershipChange::Suspend(_) => format!("stop {member}"),
        MembershipChange::MoveBack { run } => format!("move back the data of {member} that run {run} moved aside"),
        MembershipChange::Hold => "pause before the removals (hold_before)".to_owned(),
        MembershipChange::ForceNewCluster { .. } => format!("start {member} as a cluster of one (point of no return)"),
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
        MembershipChange::SetInitialCluster(_) => format!("{member}: its initial-cluster"),
        MembershipChange::Certify(it) => {
            format!("{member}: {}", listed(&it.files.values().cloned().collect::<Vec<_>>()))
        }
        MembershipChange::SetUrls(_) => format!("{member}: its URLs"),
        MembershipChange::UpdatePeerUrls { change, .. } => format!("{member}: {}", url_change(change)),
        MembershipChange::DisarmCorrupt { .. } => format!("the CORRUPT alarm, through {member}"),
        MembershipChange::CopyAside { size } => format!("{member}: its data, {size}"),
        MembershipChange::Trial(_) => format!("{member}: a trial start in a scratch directory"),
        MembershipChange::Suspend(_) => format!("{member}: its data stays in place"),
        MembershipChange::MoveBack { run } => format!("{member}: the data that run {run} moved aside"),
        MembershipChange::Hold => format!("before {member} is removed (hold_before = \"remove\")"),
        MembershipChange::ForceNewCluster { .. } => format!("{member}: a cluster of one (point of no return)"),
    }
}

pub(super) fn details(action: &MembershipAction) -> Vec<(&'static str, String)> {
    let operations = action.change.operations();
    let mut rows = Vec::from_iter(
        (!operations.is_empty()).then(|| ("does", joined(operations.iter().map(|one| operation(*one).to_owned())))),
    );
    match &action.change {
        MembershipChange::Retire(Retirement { keeps_service, .. }) => {
            let what = if *keeps_service { "its data" } else { "its data, binary and service definition" };
            rows.push(("moves", format!("{what}, each to PATH.quorate-replaced-RUN")));
        }
        MembershipChange::Join(joining) if !joining.first_start.is_empty() => {
            let then = if joining.bypasses_config_file() { ", then again with its config file" } else { "" };
            rows.push(("start", format!("once with {}{then}", joining.first_start.join(" "))));
        }
        MembershipChange::Trial(trial) => rows.push(("start", format!("with {}", trial.arguments.join(" ")))),
        MembershipChange::ForceNewCluster { arguments, .. } => {
            rows.push(("start", format!("once with {}, then with its own configuration", arguments.join(" "))));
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
        MembershipOperation::SetInitialCluster | MembershipOperation::SetUrls => "edit its configuration",
        MembershipOperation::Certify => "sign and write its certificates",
        MembershipOperation::UpdatePeerUrls => "change its entry in the member list",
        MembershipOperation::DisarmCorrupt => "disarm the alarm",
        MembershipOperation::Stop => "make sure that it is stopped",
        MembershipOperation::Suspend => "stop it",
        MembershipOperation::Trial => "start it as an empty cluster of one on free ports, until it serves",
        MembershipOperation::MoveBack => "stop it, and move its data back",
        MembershipOperation::CopyData => "copy its data",
        MembershipOperation::Force => "start it once with force-new-cluster",
        MembershipOperation::Restart => "restart it without that option",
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
        MembershipOperation::SetInitialCluster | MembershipOperation::SetUrls => "configuration",
        MembershipOperation::Certify => "certificates",
        MembershipOperation::UpdatePeerUrls => "changing the peer URL",
        MembershipOperation::DisarmCorrupt => "disarming",
        MembershipOperation::Stop | MembershipOperation::Suspend => "stop",
        MembershipOperation::Trial => "trial start",
        MembershipOperation::MoveBack => "move back",
        MembershipOperation::CopyData => "copy",
        MembershipOperation::Force => "forced start",
        MembershipOperation::Restart => "restart",
    }
}
