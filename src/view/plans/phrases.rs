//! Descriptions of gates, operations and effects. Every wait is shown with its timeout.

use crate::execute::member::{LEADER_TRANSFER_TIMEOUT, copy_timeout};
use crate::journal::Effect;
use crate::plan::model::{Action, FIRST_KEY, Gate, HandOver, MemberAction, MoveOperation, Operation, Plan, Step, Undo};
use crate::spec::model::OnFailure;
use crate::units::{MemberName, Sha256, Span, Version, listed, quorate};
use crate::view::plans::actions::{certificates, describe, membership};
use crate::view::terminal::words::{format_duration, grouped, span};

/// A gate's condition and timeout. The step's `subject` is not named, so that every member step has the same text.
pub fn gate(gate: &Gate, subject: Option<&MemberName>) -> String {
    match limit(gate) {
        Some(limit) => format!("{}, within {}", condition(gate, subject), span(limit)),
        None => condition(gate, subject),
    }
}

/// All gates of a step. Adjacent gates share their timeout, and members that must run the same binary are merged.
pub fn gates(gates: &[Gate], subject: Option<&MemberName>) -> String {
    let groups = gates.chunk_by(|one, next| limit(one).is_some() && limit(one) == limit(next));
    joined(groups.map(|group| {
        let alike = group.chunk_by(|one, next| binary_of(one).is_some() && binary_of(one) == binary_of(next));
        let mut conditions: Vec<String> = alike.map(|alike| together(alike, subject)).collect();
        let within = limit(&group[0]).map(|limit| {
            let each = if conditions.len() > 1 { "each " } else { "" };
            format!(", {each}within {}", span(limit))
        });
        if let (Some(last), Some(within)) = (conditions.last_mut(), within) {
            last.push_str(&within);
        }
        joined(conditions)
    }))
}

/// A gate's timeout. A wait of fixed duration has none.
fn limit(gate: &Gate) -> Option<Span> {
    match gate {
        Gate::Soak { .. } | Gate::V2Settle { .. } => None,
        Gate::AllHealthy { within }
        | Gate::AllServe { within }
        | Gate::OneLeader { within }
        | Gate::MemberList { within, .. }
        | Gate::QuorumWithout { within, .. }
        | Gate::RunsVersion { within, .. }
        | Gate::CaughtUp { within, .. }
        | Gate::ClusterVersion { within, .. }
        | Gate::StorageReadable { within, .. }
        | Gate::Serving { within, .. }
        | Gate::DeclaredMembers { within, .. }
        | Gate::Voters { within, .. } => Some(*within),
    }
}

fn binary_of(gate: &Gate) -> Option<(&Version, &Sha256)> {
    match gate {
        Gate::RunsVersion { version, sha256, .. } => Some((version, sha256)),
        _ => None,
    }
}

/// Merges gates that require the same binary on several members.
fn together(alike: &[Gate], subject: Option<&MemberName>) -> String {
    let members = alike.iter().filter_map(|gate| match gate {
        Gate::RunsVersion { member, .. } => Some(member.clone()),
        _ => None,
    });
    let members: Vec<MemberName> = members.collect();
    match binary_of(&alike[0]) {
        Some((version, sha256)) if members.len() > 1 => {
            format!("{} run {version} (sha256 {})", listed(&members), sha256.short())
        }
        _ => condition(&alike[0], subject),
    }
}

fn condition(gate: &Gate, subject: Option<&MemberName>) -> String {
    let prefix = |member: &MemberName| if Some(member) == subject { String::new() } else { format!("{member}: ") };
    match gate {
        Gate::AllHealthy { .. } => "all members healthy and no alarm".to_owned(),
        Gate::AllServe { .. } => "all members healthy (a NOSPACE alarm is allowed)".to_owned(),
        Gate::OneLeader { .. } => "all agree on the leader".to_owned(),
        Gate::MemberList { members, .. } => format!("the member list is unchanged ({})", members.len()),
        Gate::QuorumWithout { member, .. } => {
            format!("{}the others are healthy, caught up, and have quorum without it", prefix(member))
        }
        Gate::RunsVersion { member, version, sha256, .. } => {
            format!("{}runs {version} (sha256 {})", prefix(member), sha256.short())
        }
        Gate::CaughtUp { member, entries, .. } => {
            format!("{}at most {} raft entries behind the leader", prefix(member), grouped(entries.0))
        }
        Gate::Soak { span: duration } => format!("all stay healthy for {}", span(*duration)),
        Gate::V2Settle { size, source, span: duration } => {
            format!("{} for v2 data of {size} to settle ({source})", span(*duration))
        }
        Gate::ClusterVersion { minor, .. } => format!("every member reports cluster version {minor}"),
        Gate::StorageReadable { minor, .. } => {
            format!("every member has storage version {minor}, which the older binaries can read")
        }
        Gate::Serving { members, .. } => format!("{} healthy, with a leader among them", listed(members)),
        Gate::Voters { members, .. } => {
            format!("{} healthy and caught up, with one leader and the expected voters", listed(members))
        }
        Gate::DeclaredMembers { names: declared, .. } => {
            format!("the member list is {}, as declared", listed(declared))
        }
    }
}

/// Joins the items of a list into one paragraph.
pub fn joined(items: impl IntoIterator<Item = String>) -> String {
    items.into_iter().collect::<Vec<_>>().join(" · ")
}

/// Describes an operation on a member's host.
pub fn operation(operation: &Operation, action: Option<&MemberAction>) -> String {
    match operation {
        Operation::HandOver { how: HandOver::MoveLeader } => {
            let limit = format_duration(LEADER_TRANSFER_TIMEOUT);
            format!("if it is the leader, transfer leadership to a healthy member, within {limit} (MoveLeader)")
        }
        Operation::HandOver { how: HandOver::AtStop } => {
            "if it is the leader, etcd transfers leadership as it stops".to_owned()
        }
        Operation::HandOver { how: HandOver::None } => {
            "if it is the leader, an election follows, because this version cannot transfer leadership".to_owned()
        }
        Operation::Stop { timeout } => format!("stop it, within {}", span(*timeout)),
        _ if let Some(MoveOperation::FinishCopy { from }) = action.and_then(|turn| turn.move_operation(operation)) => {
            format!("bring the copy of {from} up to date")
        }
        Operation::CopyDataDir { from, wal_dir, size } => {
            let wal = wal_dir.as_ref().map(|dir| format!(" and {dir}")).unwrap_or_default();
            let limit = format_duration(copy_timeout(*size));
            format!("copy its data{wal} ({size}, within {limit}) to {from}.quorate-RUN-vVERSION as a rollback point")
        }
        Operation::SwapBinary => match action {
            Some(MemberAction { binary, from, to, .. }) if from > to => {
                let old = binary.old_sha256.map(|sha| format!(" {} ->", sha.short())).unwrap_or_default();
                format!("reinstall the {to} binary at {} (sha256{old} {})", binary.path, binary.new_sha256.short())
            }
            Some(MemberAction { binary, .. }) => {
                let old = binary.old_sha256.map(|sha| format!(" {} ->", sha.short())).unwrap_or_default();
                format!("install the new binary at {} (sha256{old} {})", binary.path, binary.new_sha256.short())
            }
            None => "install the new binary".to_owned(),
        },
        Operation::RewriteSettings => match action.and_then(|action| action.settings.as_ref()) {
            Some(change) => {
                let each = change
                    .files
                    .iter()
                    .map(|file| format!("{} (sha256 {} -> {})", file.path, file.before.short(), file.after.short()));
                format!("change {}", each.collect::<Vec<_>>().join(" and "))
            }
            None => "change its configuration files".to_owned(),
        },
        Operation::UpdatePeerUrls(change) => {
            format!("change the member list: {}", membership::url_change(change))
        }
        Operation::CheckPeerUrls { urls } => format!("connect to {} as each other member", urls.join(" and ")),
        Operation::Hook(call) => format!("run the hook {}", super::hooks::describe(call)),
        Operation::Reboot(reboot) => format!("reboot its host, within {}", span(reboot.timeout)),
        Operation::AwaitNeighbors { .. } => "wait for the other clusters on its host".to_owned(),
        Operation::Start { timeout } => format!("start it, within {}", span(*timeout)),
        Operation::LeaveCluster => match action.and_then(|action| action.readd.as_ref()?.readded()) {
            Some((_, _, before)) => {
                format!("once all others are healthy, remove it from the cluster (member ID {})", before.id)
            }
            None => "once all others are healthy, remove it from the cluster".to_owned(),
        },
        Operation::JoinCluster => match action.and_then(|action| action.readd.as_ref()?.readded()) {
            Some((_, _, before)) => {
                format!("add it again as a new member with {}", before.peer_urls.join(" and "))
            }
            None => "add it again as a new member".to_owned(),
        },
        Operation::SetDataAside => match action.and_then(|action| action.readd.as_ref()?.readded()) {
            Some((_, place, _)) => {
                let wal = place.wal_dir.as_ref().map(|dir| format!(" and {dir}")).unwrap_or_default();
                format!("move {0}{wal} to {0}.quorate-replaced-RUN and create an empty data directory", place.data_dir)
            }
            None => "move its data aside and create an empty data directory".to_owned(),
        },
        Operation::StartJoining { timeout } => format!(
            "start it once with --initial-cluster-state=existing and the current member list, within {}; its \
             configuration does not change",
            span(*timeout)
        ),
    }
}

/// How a step is undone, and whether a failure does that automatically.
pub fn undo(plan: &Plan, step: &Step) -> String {
    if let Some(text) = describe(plan, &step.action).undo {
        return text.to_owned();
    }
    match (&step.undo, &step.action) {
        (Undo::NothingToUndo, Action::Member(action)) if action.readds().is_some() => {
            "none: it rejoins as a new member, and the cluster cannot use its old data, which is kept; run a new \
             upgrade to return to the newer version"
                .to_owned()
        }
        (Undo::NothingToUndo, _) => "nothing to undo: running members are not affected".to_owned(),
        (Undo::SwapBack, Action::Member(member)) => {
            let MemberAction { binary, on_failure, settings, .. } = member;
            let files = settings.as_ref().map_or("", |_| ", revert its configuration,");
            let first = match (member.keeps_its_binary(), settings) {
                (true, Some(_)) => "revert its configuration and start it".to_owned(),
                (true, None) => "start it".to_owned(),
                (false, _) => format!("reinstall {}{files} and start it", binary.kept),
            };
            match on_failure {
                OnFailure::RollbackMember => {
                    format!("{first}; this is automatic if the member fails to start, and the run then halts")
                }
                OnFailure::Halt => format!(
                    "{first}; do this manually: a failure halts the run and leaves the member as it is (on_failure = \"halt\")"
                ),
            }
        }
        (Undo::CancelDowngrade, _) => {
            "declare the current version and apply: this runs `downgrade cancel`, and the cluster version rises again"
                .to_owned()
        }
        (Undo::EnableDowngrade, _) => {
            "declare the lower version and apply: this runs `downgrade enable` again".to_owned()
        }
        (Undo::Readd, Action::Member(MemberAction { binary, on_failure, from, .. })) => {
            let first = format!(
                "once it has run the new version: remove it, move its data aside, reinstall {}, and add it again, \
                 empty; another member must still run {}",
                binary.kept,
                from.minor()
            );
            match on_failure {
                OnFailure::RollbackMember => {
                    format!("{first}; this is automatic if the member fails to start, and the run then halts")
                }
                OnFailure::Halt => {
                    format!("{first}; use {}: a failure halts the run (on_failure = \"halt\")", quorate!("rollback"))
                }
            }
        }
        (Undo::Readd, _) => "remove it from the cluster and add it again, empty".to_owned(),
        (Undo::SwapBack, _) => "reinstall the old binary and start it".to_owned(),
        (Undo::RestoreBackup, _) => {
            format!(
                "only by restoring the preceding backup with {}, which loses all later writes",
                quorate!("restore", "BACKUP")
            )
        }
        (Undo::StopAgain, Action::StopAll { .. }) => "start them again: nothing was replaced yet".to_owned(),
        (Undo::StopAgain, Action::Member(_)) => "stop it again".to_owned(),
        (Undo::StopAgain, _) => "stop them again".to_owned(),
        (Undo::MoveBack, _) => "nothing is deleted: the old data is intact and can be moved back".to_owned(),
        (Undo::StartAgain, _) => "start it again; this is automatic if the forced start fails".to_owned(),
        (Undo::RemoveCreated, _) => "remove what was created".to_owned(),
        (Undo::AddAgain, _) => "none for this member ID; the member can join again as a new one".to_owned(),
        (Undo::RemoveAgain, _) => "remove it again; this is automatic if it fails to start or to catch up".to_owned(),
    }
}

/// Describes an effect in progress, and returns the member that it affects, if any.
pub fn effect<'a>(effect: &'a Effect, action: Option<&Action>) -> (Option<&'a MemberName>, String) {
    let member_action = match action {
        Some(Action::Member(member)) => Some(member),
        _ => None,
    };
    match effect {
        Effect::Compact => (None, "discard old revisions".to_owned()),
        Effect::Defragment { member } => (Some(member), "defragment its database".to_owned()),
        Effect::Certificates => match action {
            Some(Action::Certificates(action)) if certificates::writes(action) => {
                (None, "write the certificate files".to_owned())
            }
            _ => (None, "connect to the members' ports".to_owned()),
        },
        Effect::DisarmNoSpace => (None, "disarm NOSPACE".to_owned()),
        Effect::Stage => (None, "stage the release on the hosts".to_owned()),
        Effect::Prepare => (None, "prepare the hosts while the members run".to_owned()),
        Effect::Preflight if action.is_some_and(Action::rewrites_member_list) => {
            (None, "store the member list again, and check each member's snapshot".to_owned())
        }
        Effect::Preflight => (None, "check each member's options with the new binary".to_owned()),
        Effect::Backup => (None, "take and verify the backup".to_owned()),
        Effect::ReplaceTools => (None, "make the update".to_owned()),
        Effect::RepairBinary => (None, "replace the installed binary".to_owned()),
        Effect::FirstWrite => (None, format!("write and delete the key {FIRST_KEY}")),
        Effect::Auth => (None, "change the users and roles".to_owned()),
        Effect::RestoreKeys => (None, "write the keys".to_owned()),
        Effect::DeleteV2Keys => (None, "delete all v2 keys".to_owned()),
        Effect::TakeRaftSnapshots => (None, "check the WALs, and force a raft snapshot where one is needed".to_owned()),
        Effect::EnableDowngrade => (None, "enable the downgrade".to_owned()),
        Effect::CancelDowngrade => (None, "cancel the downgrade".to_owned()),
        Effect::CompareData => (None, "compare the data of all members".to_owned()),
        Effect::Operate { member, operation: what } => (Some(member), operation(what, member_action)),
        Effect::Create { member } => (Some(member), "create it".to_owned()),
        Effect::StartTogether => match action {
            Some(Action::StartTogether { members }) => (None, format!("start {}, all at once", listed(members))),
            _ => (None, "start members, all at once".to_owned()),
        },
        Effect::ReadyData => (None, "stage copies of the rollback points".to_owned()),
        Effect::AssembleData => (None, "build a cluster from the backup on this machine".to_owned()),
        Effect::LayRestored => (None, "restore the backup next to each data directory".to_owned()),
        Effect::CompareRestored => (None, "compare each member with the backup".to_owned()),
        Effect::StopAll => (None, "stop all members at once".to_owned()),
        Effect::MarkReplacement => (None, "write a marker file next to each data directory".to_owned()),
        Effect::ReplaceData { member } => {
            (Some(member), "move its data aside and replace it with the staged data".to_owned())
        }
        Effect::ReplaceBinary { member } => (Some(member), "install the binary that matches the data".to_owned()),
        Effect::EndReplacement => (None, "remove the marker files".to_owned()),
        Effect::PutBack { member }
            if member_action.is_some_and(|action| action.keeps_its_binary() && action.settings.is_none()) =>
        {
            (Some(member), "start it again".to_owned())
        }
        Effect::PutBack { member } if member_action.is_some_and(MemberAction::keeps_its_binary) => {
            (Some(member), "revert its configuration and start it".to_owned())
        }
        Effect::PutBack { member } => (Some(member), "reinstall the old binary and start it".to_owned()),
        Effect::Membership { member, operation } => (Some(member), membership::operation(*operation).to_owned()),
    }
}

/// An effect as a noun, for reporting its outcome.
pub fn effect_name(effect: &Effect) -> &'static str {
    match effect {
        Effect::Compact => "compaction",
        Effect::Defragment { .. } => "defragmentation",
        Effect::Certificates => "certificates",
        Effect::DisarmNoSpace => "disarming NOSPACE",
        Effect::Stage => "staging",
        Effect::Preflight => "preflight",
        Effect::Prepare => "preparing the hosts",
        Effect::Backup => "backup",
        Effect::CompareData => "comparison",
        Effect::ReplaceTools => "the update",
        Effect::RepairBinary => "binary repair",
        Effect::FirstWrite => "first write",
        Effect::Auth => "changing the users",
        Effect::RestoreKeys => "writing the keys",
        Effect::DeleteV2Keys => "deleting the v2 keys",
        Effect::TakeRaftSnapshots => "clearing the WALs",
        Effect::EnableDowngrade => "enabling the downgrade",
        Effect::CancelDowngrade => "cancelling the downgrade",
        Effect::Operate { operation, .. } => match operation {
            Operation::HandOver { .. } => "leadership transfer",
            Operation::Stop { .. } => "stop",
            Operation::CopyDataDir { .. } => "copy of the data",
            Operation::SwapBinary => "binary swap",
            Operation::Start { .. } | Operation::StartJoining { .. } => "start",
            Operation::LeaveCluster => "leaving the cluster",
            Operation::JoinCluster => "joining the cluster",
            Operation::SetDataAside => "moving data aside",
            Operation::UpdatePeerUrls(_) => "changing the peer URL",
            Operation::Hook(_) => "hook",
            Operation::Reboot(_) => "reboot",
            Operation::AwaitNeighbors { .. } => "waiting for the other clusters",
            Operation::CheckPeerUrls { .. } => "peer URL check",
            Operation::RewriteSettings => "changing the settings",
        },
        Effect::Create { .. } => "creation",
        Effect::StartTogether => "starting the members",
        Effect::ReadyData => "staging data",
        Effect::AssembleData => "building a cluster from the backup",
        Effect::LayRestored => "staging the restored data",
        Effect::CompareRestored => "comparison with the backup",
        Effect::StopAll => "stopping all members",
        Effect::MarkReplacement => "writing the marker files",
        Effect::ReplaceData { .. } => "replacing data",
        Effect::ReplaceBinary { .. } => "replacing the binary",
        Effect::EndReplacement => "removing the marker files",
        Effect::PutBack { .. } => "rollback",
        Effect::Membership { operation, .. } => membership::operation_name(*operation),
    }
}
