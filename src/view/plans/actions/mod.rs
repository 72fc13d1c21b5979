//! What each action is called, in plans, progress lines and reports. One function has all the texts of an action.

pub(super) mod auth;
pub(super) mod certificates;
mod data;
pub(super) mod followers;
pub(super) mod keys;
pub(super) mod member;
pub(super) mod membership;
pub(in crate::view) mod moves;
mod replacement;
pub(super) mod space;
pub(super) mod tools;
mod version;

use std::collections::BTreeMap;

use crate::erased::{CollectMap as _, Order as _};
use crate::plan::model::{Action, Plan, Role, StepId, Work};
use crate::units::{MemberName, listed};

/// The texts of one action.
#[derive(Default)]
pub(in crate::view) struct Description {
    /// The kind of action in a word or two: `upgrade`.
    pub verb: &'static str,
    /// What follows the verb in the title: `m1`.
    pub object: String,
    /// Its line in the default plan and in the progress of the run: `back up from m2 and verify by test restore`.
    pub summary: String,
    /// What follows the verb in the verbose plan: `m1: follower, 3.5.33 -> 3.6.14`.
    pub headline: String,
    /// The labelled rows below the headline.
    pub details: Vec<(&'static str, String)>,
    /// `None` if the action only prepares or checks.
    pub marker: Option<Marker>,
    /// The role of the member that the action disrupts.
    pub role: Option<Role>,
    /// How to undo the action, where the `Undo` of its step does not tell.
    pub undo: Option<&'static str>,
}

impl Description {
    fn titled(verb: &'static str, object: impl Into<String>) -> Self {
        Self { verb, object: object.into(), ..Self::default() }
    }

    /// The action in a few words, for messages: `upgrade m1`.
    pub fn title(&self) -> String {
        format!("{} {}", self.verb, self.object)
    }
}

/// How a diff marks an action.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::view) enum Marker {
    Adds,
    Changes,
    Removes,
}

impl Marker {
    pub fn symbol(self) -> &'static str {
        match self {
            Self::Adds => "+",
            Self::Changes => "~",
            Self::Removes => "-",
        }
    }
}

pub(in crate::view) fn describe(plan: &Plan, action: &Action) -> Description {
    match plan.work(action) {
        Work::Stage { version, members, dir, programs } => version::stage(plan, version, members, dir, programs),
        Work::Preflight(version, members) => version::preflight(plan, version, members),
        Work::PrepareMoves(members) => moves::prepare(plan, members),
        Work::PrepareSwaps(members) => version::prepare(plan, members),
        Work::RepairBinary(repair) => version::repair_binary(repair),
        Work::EnableDowngrade(order) => version::enable_downgrade(order),
        Work::CancelDowngrade(order) => version::cancel_downgrade(order),
        Work::Finish(version, minor) => version::finish(version, minor),

        Work::MoveData(action, planned) => moves::member(action, planned),
        Work::ChangeMember(action) => member::change(plan, action),
        Work::InstallMember(action) => member::install(action),
        Work::CreateMember(action) => member::create(action),
        Work::StartTogether(members) => member::start_together(plan, members),
        Work::StopAll(members, timeout) => member::stop_all(plan, members, timeout),

        Work::Backup(action) => data::back_up(action),
        Work::CompareData(moment) => data::compare(moment),
        Work::RewriteMemberList => data::rewrite_member_list(),
        Work::FirstWrite(write) => data::first_write(write),
        Work::DeleteV2Keys { through, keys, others, .. } => data::delete_v2_keys(through, keys, others),
        Work::TakeRaftSnapshots(snapshots) => data::take_raft_snapshots(plan, snapshots),

        Work::Compact(revision, within) => space::compact(revision, within),
        Work::Defragment(action) => space::defragment(action),
        Work::DisarmNoSpace(quotas) => space::disarm(quotas),
        Work::NotifyClients(change, hooks) => followers::clients(change, hooks),
        Work::EndTurn(member, hooks) => member::end_turn(member, hooks),

        Work::ReadyData(id, members) => replacement::stage_rollback_points(plan, id, members),
        Work::LayRestored(action) => replacement::stage_backup(plan, action),
        Work::MarkReplacement(marked) => replacement::mark(marked),
        Work::ReplaceData(action) => replacement::replace_data(action),
        Work::RevertData(action) => replacement::revert_data(action),
        Work::CompareRestored(backup) => replacement::compare(backup),
        Work::EndReplacement(members) => replacement::unmark(plan, members),

        Work::Auth(action) => auth::describe(action),
        Work::Certificates(action) => certificates::describe(plan, action),
        Work::Membership(action) => membership::describe(action),
        Work::EditKubeadmConfig(changes) => followers::kubeadm(changes),
        Work::ReplaceTools(tools) => tools::describe(tools),
        Work::RestoreKeys(restore) => keys::describe(restore),
    }
}

pub(in crate::view) fn titles(plan: &Plan) -> BTreeMap<StepId, String> {
    plan.steps().map(|step| (step.id, describe(plan, &step.action).title())).collect_map()
}

pub(super) fn role_name(role: Role) -> &'static str {
    match role {
        Role::Follower => "follower",
        Role::Leader => "leader",
        Role::Down => "down",
    }
}

const MAX_NAMED: usize = 3;

/// Lists members by name, or counts them if they are all the members of a large cluster.
fn member_list<'a>(plan: &Plan, members: impl IntoIterator<Item = &'a MemberName>) -> String {
    let mut members: Vec<MemberName> = members.into_iter().cloned().collect();
    members.order();
    let are_all = members.len() == plan.declared.members.len();
    if are_all && members.len() > MAX_NAMED { format!("all {} members", members.len()) } else { listed(&members) }
}

/// Lists a few members by name, and counts many.
fn names_or_count<'a>(members: impl IntoIterator<Item = &'a MemberName>) -> String {
    let members: Vec<MemberName> = members.into_iter().cloned().collect();
    if members.len() > MAX_NAMED { format!("{} members", members.len()) } else { listed(&members) }
}
