//! Re-adding rolls back a rung whose newer release writes data that the older one cannot read. The member leaves the
//! cluster, its data is moved aside, and it rejoins empty with the older binary. This module decides when that is
//! needed, and builds its operations.
//!
//! While a member is out of the list, the leader derives the cluster version from the others alone. One of them must
//! run the older minor version, or the cluster version advances and the older binary cannot join. The last member of a
//! rung therefore cannot be rolled back this way.

use crate::facts::inventory::ListedMember;
use crate::facts::settings::SettingsChange;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::knowledge::Knowledge;
use crate::plan::model::{
    BinaryChange, MemberReplacement, REPLACEMENT_FORMAT, Replacement, ReplacementKind, ReplacementPhase, TurnOp,
};
use crate::plan::preconditions::checks::readd::rolls_back_by_readd;
use crate::plan::preconditions::preparation::settings;
use crate::units::{Span, Version};

/// The effect of a re-add on clients and monitoring.
pub const FOR_CLIENTS: &str = "a re-added member gets a new ID and copies all data from the other members";

/// The versions of a member's rollback, and the changes to its binary and settings files.
pub struct MemberRollback<'a> {
    pub from: &'a Version,
    pub to: &'a Version,
    pub binary: Option<BinaryChange>,
    pub settings: Option<SettingsChange>,
}

/// Returns the inverse of a binary change.
pub fn reversed(change: &BinaryChange) -> Option<BinaryChange> {
    Some(BinaryChange {
        path: change.path.clone(),
        old_sha256: Some(change.new_sha256),
        new_sha256: change.old_sha256?,
        staged: change.kept.clone(),
        kept: change.staged.clone(),
    })
}

/// Builds the re-add, which is also the content of its marker file. Returns `None` if the binary does not change or the
/// member is not in the member list.
pub fn note(
    survey: &Survey<'_>,
    member: &SurveyedMember<'_>,
    rollback: MemberRollback<'_>,
) -> Option<Box<Replacement>> {
    let facts = member.facts()?;
    let old_entry = listed(survey, member)?;
    let data = &facts.data_dir;
    let replacement = MemberReplacement {
        data_dir: data.path.clone(),
        wal_dir: data.outer_wal_dir().cloned(),
        was_empty: false,
        was_mount_point: data.is_mount_point,
        copy_of: None,
        given_up: Vec::new(),
        size: data.size,
        binary: Some(rollback.binary?),
        settings: rollback.settings,
    };
    Some(Box::new(Replacement {
        format: REPLACEMENT_FORMAT,
        kind: ReplacementKind::Readd,
        id: None,
        phase: ReplacementPhase::Replacing,
        from: rollback.from.clone(),
        to: rollback.to.clone(),
        over: None,
        source: String::new(),
        bump_revision: None,
        has_holdings: false,
        restores_leases: false,
        restores_users: false,
        first: Vec::new(),
        then: Vec::new(),
        member_list: vec![ListedMember { name: member.view.name.to_string(), ..old_entry.clone() }],
        members: [(member.view.name.clone(), replacement)].into(),
    }))
}

fn listed<'a>(survey: &Survey<'a>, member: &SurveyedMember<'a>) -> Option<&'a ListedMember> {
    let mut all = survey.serving().flat_map(|(_, etcd)| &etcd.members);
    match member.etcd() {
        Some(etcd) => all.find(|listed| listed.id == etcd.member_id),
        None => all.find(|listed| listed.name == member.view.name.as_str()),
    }
}

/// Returns the re-add for a rollback, if the newer release has modified the member's data so that a binary swap is not
/// enough.
pub fn needed(
    knowledge: &Knowledge,
    survey: &Survey<'_>,
    member: &SurveyedMember<'_>,
    to: &Version,
    binary: &BinaryChange,
) -> Option<Box<Replacement>> {
    let facts = member.facts()?;
    let running = member.etcd().map(|etcd| &etcd.server_version).or(facts.binary.version.as_ref())?;
    // The newer release creates the database before it modifies the WAL.
    let is_touched = member.etcd().is_some() || facts.data_dir.db_size.is_some();
    if !is_touched || !rolls_back_by_readd(knowledge, to.minor(), running.minor()) {
        return None;
    }
    let settings = settings::rollback_change(member, to);
    note(survey, member, MemberRollback { from: running, to, binary: Some(binary.clone()), settings })
}

/// Returns the operations of a re-add. The old binary is installed before the data is moved, so that a reboot in
/// between does not start the new one. The old member ID is removed before the member could start empty.
pub fn operations(settings: Option<&SettingsChange>, ready_timeout: Span) -> Vec<TurnOp> {
    let mut operations = vec![TurnOp::LeaveCluster];
    operations.extend(settings.map(|_| TurnOp::RewriteSettings));
    operations.extend([
        TurnOp::SwapBinary,
        TurnOp::JoinCluster,
        TurnOp::SetDataAside,
        TurnOp::StartJoining { timeout: ready_timeout },
    ]);
    operations
}
