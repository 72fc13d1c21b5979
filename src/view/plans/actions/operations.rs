//! What each operation is called while it runs.

use super::{describe_cluster_op, membership};
use crate::execute::member::{LEADER_TRANSFER_TIMEOUT, copy_timeout};
use crate::journal::OperationRef;
use crate::plan::model::{HandOver, HookCall, MemberAction, MembershipChange, Operation, Plan, StepId, TurnOp};
use crate::view::plans::hooks;
use crate::view::terminal::words::{format_duration, span};

#[derive(Default)]
pub(in crate::view) struct OperationText {
    /// A noun, for reporting its outcome: `binary swap`.
    pub name: &'static str,
    /// What it does: `stop it, within 30 s`.
    pub does: String,
}

pub(super) fn text(name: &'static str, does: impl Into<String>) -> OperationText {
    OperationText { name, does: does.into() }
}

pub(in crate::view) fn describe(plan: &Plan, operation: Operation<'_>) -> OperationText {
    match operation {
        Operation::Cluster(operation) => describe_cluster_op(plan, operation).operation,
        Operation::Turn(turn, operation) => in_turn(turn, operation),
        Operation::RollBack(turn) if !turn.keeps_its_binary() => {
            text("rollback", "reinstall the old binary and start it")
        }
        Operation::RollBack(turn) if turn.settings.is_some() => {
            text("rollback", "revert its configuration and start it")
        }
        Operation::RollBack(_) => text("rollback", "start it again"),
        Operation::HandOver(_, how) => hand_over(how),
        Operation::Hook(_, call) => hook(call),
        Operation::Defragment(_) => text("defragmentation", "defragment its database"),
        Operation::Membership(_, change) => of_membership(change),
        Operation::TransferLeadership { .. } => text("leadership transfer", "if it is the leader, transfer leadership"),
        Operation::StartAdded(..) => text("start", "start it"),
        Operation::Promote(..) => text("promotion", "promote it once it has caught up"),
        Operation::StopSurvivor(_) => text("stop", "make sure that it is stopped"),
        Operation::RestartSurvivor(..) => text("restart", "restart it without that option"),
        Operation::AssembleData(_) => {
            text("building a cluster from the backup", "build a cluster from the backup on this machine")
        }
        Operation::LayRestored(_) => {
            text("staging the restored data", "restore the backup next to each data directory")
        }
        Operation::ReplaceData(_) => text("replacing data", "move its data aside and replace it with the staged data"),
        Operation::RevertData(_) => text("replacing data", "move the restored data aside and its previous data back"),
        Operation::ReplaceBinary(_) => text("replacing the binary", "install the binary that matches the data"),
    }
}

/// Without the plan, only the journal's name for the operation is known.
pub(in crate::view) fn name_of<'a>(plan: Option<&Plan>, step: StepId, effect: &'a OperationRef) -> &'a str {
    let known = plan.and_then(|plan| Some(describe(plan, effect.resolve(plan, step)?).name));
    known.unwrap_or(effect.name())
}

pub(in crate::view) fn hand_over(how: HandOver) -> OperationText {
    let does = match how {
        HandOver::MoveLeader => {
            let limit = format_duration(LEADER_TRANSFER_TIMEOUT);
            format!("transfer leadership to a healthy member, within {limit} (MoveLeader)")
        }
        HandOver::AtStop => "etcd transfers leadership as it stops".to_owned(),
        HandOver::None => "an election follows, because this version cannot transfer leadership".to_owned(),
    };
    text("leadership transfer", format!("if it is the leader, {does}"))
}

fn hook(call: &HookCall) -> OperationText {
    text("hook", format!("run the hook {}", hooks::describe(call)))
}

pub(super) fn in_turn(turn: &MemberAction, operation: &TurnOp) -> OperationText {
    let readded = turn.readd.as_ref().and_then(|readd| readd.readded());
    let and_wal = |dir: &Option<String>| dir.as_ref().map(|dir| format!(" and {dir}")).unwrap_or_default();
    match operation {
        TurnOp::HandOver { how } => hand_over(*how),
        TurnOp::Hook(call) => hook(call),
        TurnOp::Stop { timeout } => text("stop", format!("stop it, within {}", span(*timeout))),
        TurnOp::Start { timeout } => text("start", format!("start it, within {}", span(*timeout))),
        TurnOp::CopyDataDir { from, .. } if turn.data_move.is_some() => {
            text("copy of the data", format!("bring the copy of {from} up to date"))
        }
        TurnOp::CopyDataDir { from, wal_dir, size } => {
            let wal = and_wal(wal_dir);
            let limit = format_duration(copy_timeout(*size));
            let does = format!(
                "copy its data{wal} ({size}, within {limit}) to {from}.quorate-RUN-vVERSION as a rollback point"
            );
            text("copy of the data", does)
        }
        TurnOp::SwapBinary => {
            let MemberAction { binary, from, to, .. } = turn;
            let install =
                if from > to { format!("reinstall the {to} binary") } else { "install the new binary".to_owned() };
            let old = binary.old_sha256.map(|sha| format!(" {} ->", sha.short())).unwrap_or_default();
            text("binary swap", format!("{install} at {} (sha256{old} {})", binary.path, binary.new_sha256.short()))
        }
        TurnOp::RewriteSettings => {
            let files = turn.settings.iter().flat_map(|change| &change.files);
            let each =
                files.map(|file| format!("{} (sha256 {} -> {})", file.path, file.before.short(), file.after.short()));
            text("changing the settings", format!("change {}", each.collect::<Vec<_>>().join(" and ")))
        }
        TurnOp::UpdatePeerUrls(change) => {
            text("changing the peer URL", format!("change the member list: {}", membership::url_change(change)))
        }
        TurnOp::CheckPeerUrls { urls } => {
            text("peer URL check", format!("connect to {} as each other member", urls.join(" and ")))
        }
        TurnOp::Reboot(reboot) => text("reboot", format!("reboot its host, within {}", span(reboot.timeout))),
        TurnOp::AwaitNeighbors { .. } => {
            text("waiting for the other clusters", "wait for the other clusters on its host")
        }
        TurnOp::LeaveCluster => {
            let id = readded.map(|(_, _, before)| format!(" (member ID {})", before.id)).unwrap_or_default();
            text("leaving the cluster", format!("once all others are healthy, remove it from the cluster{id}"))
        }
        TurnOp::JoinCluster => {
            let urls = readded.map(|(_, _, before)| format!(" with {}", before.peer_urls.join(" and ")));
            text("joining the cluster", format!("add it again as a new member{}", urls.unwrap_or_default()))
        }
        TurnOp::SetDataAside => {
            let moved = readded.map_or("its data aside".to_owned(), |(_, place, _)| {
                format!("{0}{1} to {0}.quorate-replaced-RUN", place.data_dir, and_wal(&place.wal_dir))
            });
            text("moving data aside", format!("move {moved} and create an empty data directory"))
        }
        TurnOp::StartJoining { timeout } => {
            let does = format!(
                "start it once with --initial-cluster-state=existing and the current member list, within {}; its \
                 configuration does not change",
                span(*timeout)
            );
            text("start", does)
        }
    }
}

fn of_membership(change: &MembershipChange) -> OperationText {
    match change {
        MembershipChange::CheckPeers { .. } => text("peer port check", "connect to the peer ports in both directions"),
        MembershipChange::Remove { .. } => text("leaving the cluster", "remove it from the member list"),
        MembershipChange::Retire(_) => text("retirement", "stop and disable it, and move its data aside"),
        MembershipChange::Join(_) => text("joining the cluster", "add it to the member list"),
        MembershipChange::SetInitialCluster(_) | MembershipChange::SetUrls(_) => {
            text("configuration", "edit its configuration")
        }
        MembershipChange::Certify(_) => text("certificates", "sign and write its certificates"),
        MembershipChange::UpdatePeerUrls { .. } => text("changing the peer URL", "change its entry in the member list"),
        MembershipChange::DisarmCorrupt { .. } => text("disarming", "disarm the alarm"),
        MembershipChange::Suspend(_) => text("stop", "stop it"),
        MembershipChange::Trial(_) => {
            text("trial start", "start it as an empty cluster of one on free ports, until it serves")
        }
        MembershipChange::MoveBack { .. } => text("move back", "stop it, and move its data back"),
        MembershipChange::BackUpData => text("backup", "back up its data"),
        MembershipChange::CopyAside { .. } => text("copy", "copy its data"),
        MembershipChange::ForceNewCluster { .. } => text("forced start", "start it once with force-new-cluster"),
        MembershipChange::Hold => text("pause", "pause"),
    }
}
