//! The texts for adding, removing and replacing members.

use super::{Description, Marker, operations};
use crate::facts::settings::SettingsChange;
use crate::plan::model::{MembershipAction, MembershipChange, PeerUrlChange, Plan, Retirement};
use crate::units::{MemberName, listed};
use crate::view::plans::phrases::joined;
use crate::view::terminal::words::count;

/// Returns each changing member with its diff marker.
pub fn changed_members(plan: &Plan) -> Vec<(&'static str, &MemberName)> {
    let all = plan.declared.members.iter().chain(&plan.declared.absent);
    all.filter_map(|member| match (plan.removes_existing(&member.name), plan.adds(&member.name)) {
        (false, true) => Some(("+", &member.name)),
        (true, false) => Some(("-", &member.name)),
        (true, true) => Some(("~", &member.name)),
        (false, false) => None,
    })
    .collect()
}

/// `2 members to add, 1 member to remove`.
pub fn totals(plan: &Plan) -> String {
    let changed = changed_members(plan);
    let parts = [("+", "add"), ("~", "replace"), ("-", "remove")].into_iter().filter_map(|(wanted, verb)| {
        let number = changed.iter().filter(|(marker, _)| *marker == wanted).count();
        (number > 0).then(|| format!("{} to {verb}", count(number, "member")))
    });
    let recovery = plan.survivor().map(|survivor| format!("recover from {survivor}"));
    let recovery =
        recovery.or_else(|| Some(format!("move the data of {} back, then plan the recovery", plan.moves_back()?)));
    let parts: Vec<String> = recovery.into_iter().chain(parts).collect();
    if parts.is_empty() { "no member changes".to_owned() } else { parts.join(", ") }
}

pub fn url_change(PeerUrlChange { from, to, .. }: &PeerUrlChange) -> String {
    if from.is_empty() { to.join(",") } else { format!("{} -> {}", from.join(","), to.join(",")) }
}

pub fn settings(action: &MembershipAction) -> Option<&SettingsChange> {
    match &action.change {
        MembershipChange::SetInitialCluster(change) | MembershipChange::SetUrls(change) => Some(change),
        _ => None,
    }
}

pub(super) fn describe(plan: &Plan, action: &MembershipAction) -> Description {
    let member = &action.member;
    let (verb, summary, headline) = match &action.change {
        MembershipChange::CheckPeers { peers, .. } => (
            "check",
            format!("check the peer ports to and from {member}"),
            format!("{member}: the peer ports to and from {}", listed(peers)),
        ),
        MembershipChange::Trial(_) => (
            "try",
            format!("start {member} in a scratch directory, as a trial"),
            format!("{member}: a trial start in a scratch directory"),
        ),
        MembershipChange::Hold => (
            "pause",
            "pause before the removals (hold_before)".to_owned(),
            format!("before {member} is removed (hold_before = \"remove\")"),
        ),
        MembershipChange::Remove { id, .. } => {
            ("remove", format!("remove {member} from the member list"), format!("{member}: member ID {id}"))
        }
        MembershipChange::Retire(retirement) => (
            "retire",
            format!("stop {member} and move its data aside"),
            format!("{member}: its service, and its data in {}", retirement.data_dir),
        ),
        MembershipChange::Join(joining) => (
            "add",
            if joining.as_learner {
                format!("add {member} as a learner, start it and promote it")
            } else {
                format!("add {member} as a voter and start it")
            },
            format!("{member}: at {}", listed(&joining.peer_urls)),
        ),
        MembershipChange::SetInitialCluster(_) => (
            "configure",
            format!("update the initial-cluster of {member}, without a restart"),
            format!("{member}: its initial-cluster"),
        ),
        MembershipChange::Certify(certificates) => (
            "certify",
            if certificates.extends {
                format!("add the new address to the certificates of {member}")
            } else {
                format!("write the certificates of {member}")
            },
            format!("{member}: {}", listed(certificates.files.values().cloned().collect::<Vec<_>>())),
        ),
        MembershipChange::SetUrls(_) => {
            ("configure", format!("write the new URLs into the options of {member}"), format!("{member}: its URLs"))
        }
        MembershipChange::UpdatePeerUrls { change, .. } => (
            "update",
            format!("change the peer URL of {member} in the member list"),
            format!("{member}: {}", url_change(change)),
        ),
        MembershipChange::DisarmCorrupt { .. } => {
            ("disarm", "disarm the CORRUPT alarm".to_owned(), format!("the CORRUPT alarm, through {member}"))
        }
        MembershipChange::BackUpData => {
            ("backup", format!("back up the data of {member} from its files"), format!("{member}: its files"))
        }
        MembershipChange::CopyAside { size } => {
            ("copy", format!("copy the data of {member} aside"), format!("{member}: its data, {size}"))
        }
        MembershipChange::Suspend(_) => {
            ("stop", format!("stop {member}"), format!("{member}: its data stays in place"))
        }
        MembershipChange::MoveBack { run } => (
            "move back",
            format!("move back the data of {member} that run {run} moved aside"),
            format!("{member}: the data that run {run} moved aside"),
        ),
        MembershipChange::ForceNewCluster { .. } => (
            "recover",
            format!("start {member} as a cluster of one (point of no return)"),
            format!("{member}: a cluster of one (point of no return)"),
        ),
    };
    let marker = match action.change {
        MembershipChange::CheckPeers { .. } | MembershipChange::Trial(_) | MembershipChange::Hold => None,
        MembershipChange::Remove { .. } | MembershipChange::Retire(_) => Some(Marker::Removes),
        MembershipChange::Join(_) => Some(Marker::Adds),
        _ => Some(Marker::Changes),
    };
    let details = details(plan, action);
    Description { summary, headline, marker, details, ..Description::titled(verb, member.to_string()) }
}

fn details(plan: &Plan, action: &MembershipAction) -> Vec<(&'static str, String)> {
    let does = joined(action.operations().into_iter().map(|operation| operations::describe(plan, operation).does));
    let mut rows = Vec::from_iter((!does.is_empty()).then_some(("does", does)));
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
