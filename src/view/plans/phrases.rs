//! Descriptions of gates and rollbacks. Every wait is shown with its timeout.

use crate::plan::model::{Action, ClusterOp, Gate, MemberAction, Plan, Step, Undo};
use crate::spec::model::OnFailure;
use crate::units::{MemberName, Sha256, Span, Version, listed, quorate};
use crate::view::plans::actions::describe;
use crate::view::terminal::words::{grouped, span};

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
    (!gate.is_fixed_wait()).then(|| gate.within())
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
        Gate::Settled { member, watchers: 0, .. } => format!("{}commits, and reaches its peers", prefix(member)),
        Gate::Settled { member, watchers, .. } => {
            format!("{}commits, reaches its peers, and has {watchers} watches again", prefix(member))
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
        Gate::DeclaredMembers { names, .. } => format!("the member list is {}, as declared", listed(names)),
    }
}

/// Joins the items of a list into one paragraph.
pub fn joined(items: impl IntoIterator<Item = String>) -> String {
    items.into_iter().collect::<Vec<_>>().join(" · ")
}

/// How a step is undone, and whether a failure does that automatically.
pub fn undo(plan: &Plan, step: &Step) -> String {
    const AUTOMATIC: &str = "this is automatic if the member fails to start, and the run then halts";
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
                OnFailure::RollbackMember => format!("{first}; {AUTOMATIC}"),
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
                OnFailure::RollbackMember => format!("{first}; {AUTOMATIC}"),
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
        (Undo::StopAgain, Action::Cluster(ClusterOp::StopAll { .. })) => {
            "start them again: nothing was replaced yet".to_owned()
        }
        (Undo::StopAgain, Action::Member(_)) => "stop it again".to_owned(),
        (Undo::StopAgain, _) => "stop them again".to_owned(),
        (Undo::MoveBack, _) => "nothing is deleted: the old data is intact and can be moved back".to_owned(),
        (Undo::StartAgain, _) => "start it again; this is automatic if the forced start fails".to_owned(),
        (Undo::RemoveCreated, _) => "remove what was created".to_owned(),
        (Undo::AddAgain, _) => "none for this member ID; the member can join again as a new one".to_owned(),
        (Undo::RemoveAgain, _) => "remove it again; this is automatic if it fails to start or to catch up".to_owned(),
    }
}
