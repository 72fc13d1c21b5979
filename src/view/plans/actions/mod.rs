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
use crate::plan::model::{Action, Plan, Role, StepId};
use crate::units::MemberName;
use crate::view::terminal::words::names;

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
    match action {
        Action::Stage { version, members, folder, programs } => {
            version::stage(plan, version, members, folder, programs)
        }
        Action::Preflight { version, members } => version::preflight(plan, version, members),
        Action::Prepare { members } if plan.moves_data() => moves::prepare(plan, members),
        Action::Prepare { members } => version::prepare(plan, members),
        Action::RepairBinary(repair) => version::repair_binary(repair),
        Action::EnableDowngrade(order) => version::enable_downgrade(order),
        Action::CancelDowngrade(order) => version::cancel_downgrade(order),
        Action::Finish { version, minor } => version::finish(version, *minor),

        Action::Member(action) if let Some(planned) = plan.move_by(action) => moves::member(action, planned),
        Action::Member(action) => member::change(plan, action),
        Action::InstallMember(action) => member::install(action),
        Action::CreateMember(action) => member::create(action),
        Action::StartTogether { members } => member::start_together(plan, members),
        Action::StopAll { members, timeout } => member::stop_all(plan, members, *timeout),

        Action::Backup(action) => data::back_up(action),
        Action::CompareData { moment } => data::compare(*moment),
        Action::FirstWrite(write) => data::first_write(write),
        Action::DeleteV2Keys { through, keys, others, .. } => data::delete_v2_keys(through, *keys, others),
        Action::TakeRaftSnapshots(snapshots) => data::take_raft_snapshots(plan, snapshots),

        Action::Compact { revision, within } => space::compact(*revision, *within),
        Action::Defragment(action) => space::defragment(action),
        Action::DisarmNoSpace { quotas } => space::disarm(quotas),
        Action::EndTurn { hooks, .. } if let Some(change) = action.client_url_change() => {
            followers::clients(change, hooks)
        }
        Action::EndTurn { member, hooks } => member::end_turn(member, hooks),

        Action::ReadyData { id, members } => replacement::stage_rollback_points(plan, id.as_deref(), members),
        Action::LayRestored(action) => replacement::stage_backup(plan, action),
        Action::MarkReplacement(marked) => replacement::mark(marked),
        Action::ReplaceData(action) => replacement::replace_data(action),
        Action::CompareRestored { backup } => replacement::compare(backup),
        Action::EndReplacement { members, .. } => replacement::unmark(plan, members),

        Action::Auth(action) => auth::describe(action),
        Action::Certificates(action) => certificates::describe(plan, action),
        Action::Membership(action) => membership::describe(action),
        Action::ReplaceTools { tools } if tools.is_empty() => followers::kubeadm(plan),
        Action::ReplaceTools { tools } => tools::describe(tools),
        Action::RestoreKeys(restore) => keys::describe(restore),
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
    if are_all && members.len() > MAX_NAMED { format!("all {} members", members.len()) } else { names(&members) }
}

/// Lists a few members by name, and counts many.
fn names_or_count<'a>(members: impl IntoIterator<Item = &'a MemberName>) -> String {
    let members: Vec<MemberName> = members.into_iter().cloned().collect();
    if members.len() > MAX_NAMED { format!("{} members", members.len()) } else { names(&members) }
}
