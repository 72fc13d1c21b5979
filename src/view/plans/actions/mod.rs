//! What each action is called, in plans, progress lines and reports. One function has all the texts of an action.

pub(super) mod auth;
pub(super) mod certificates;
mod data;
pub(super) mod followers;
pub(super) mod host_repair;
pub(super) mod keys;
pub(super) mod member;
pub(super) mod membership;
pub(in crate::view) mod moves;
pub(in crate::view) mod operations;
mod replacement;
pub(super) mod space;
pub(super) mod tools;
mod version;

use std::collections::BTreeMap;

use self::operations::OperationText;
use crate::erased::{CollectMap as _, Order as _};
use crate::plan::model::{Action, ClusterOp, FIRST_KEY, Plan, Role, StepId};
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
    /// Set for a step of one operation.
    pub operation: OperationText,
}

impl Description {
    fn titled(verb: &'static str, object: impl Into<String>) -> Self {
        Self { verb, object: object.into(), ..Self::default() }
    }

    fn running_as(self, name: &'static str, does: impl Into<String>) -> Self {
        Self { operation: operations::text(name, does), ..self }
    }

    /// The action in a few words, for messages: `upgrade m1`.
    pub fn title(&self) -> String {
        format!("{} {}", self.verb, self.object)
    }
}

/// How a diff marks an action.
#[derive(Clone, Copy, PartialEq, Eq, strum::IntoStaticStr)]
pub(in crate::view) enum Marker {
    #[strum(serialize = "+")]
    Adds,
    #[strum(serialize = "~")]
    Changes,
    #[strum(serialize = "-")]
    Removes,
}

pub(in crate::view) fn describe(plan: &Plan, action: &Action) -> Description {
    match action {
        Action::Cluster(operation) => describe_cluster_op(plan, operation),
        Action::Member(turn) if let Some(planned) = &turn.data_move => moves::member(turn, planned),
        Action::Member(turn) => member::change(plan, turn),
        Action::Defragment(action) => space::defragment(action),
        Action::EndTurn { member, hooks } => member::end_turn(member, hooks),
        Action::NotifyClients { hooks, .. } => followers::clients(action.client_url_change(), hooks),
        Action::Membership(action) => membership::describe(plan, action),
        Action::LayRestored(action) => replacement::stage_backup(plan, action),
        Action::ReplaceData(action) => replacement::replace_data(action),
        Action::RevertData(action) => replacement::revert_data(action),
        Action::Finish { version, minor } => version::finish(version, *minor),
    }
}

fn describe_cluster_op(plan: &Plan, operation: &ClusterOp) -> Description {
    const PREPARE: &str = "prepare the hosts while the members run";
    match operation {
        ClusterOp::Stage { version, members, folder, programs } => {
            version::stage(plan, version, members, folder, programs)
                .running_as("staging", "stage the release on the hosts")
        }
        ClusterOp::Preflight { version, members } => version::preflight(plan, version, members)
            .running_as("preflight", "check each member's options with the new binary"),
        ClusterOp::Prepare { members } => version::prepare(plan, members).running_as("preparing the hosts", PREPARE),
        ClusterOp::PrepareMoves { members, moves, .. } => {
            moves::prepare(plan, members, moves).running_as("preparing the hosts", PREPARE)
        }
        ClusterOp::RepairBinary(repair) => {
            version::repair_binary(repair).running_as("binary repair", "replace the installed binary")
        }
        ClusterOp::EnableDowngrade(order) => {
            version::enable_downgrade(order).running_as("enabling the downgrade", "enable the downgrade")
        }
        ClusterOp::CancelDowngrade(order) => {
            version::cancel_downgrade(order).running_as("cancelling the downgrade", "cancel the downgrade")
        }

        ClusterOp::InstallMember(action) => member::install(action).running_as("installation", "install it"),
        ClusterOp::UninstallMember { member } => member::uninstall(member).running_as("removal", "delete its files"),
        ClusterOp::CreateMember(action) => member::create(action).running_as("creation", "create it"),
        ClusterOp::StartTogether { members, .. } => member::start_together(plan, members)
            .running_as("starting the members", format!("start {}, all at once", listed(members))),
        ClusterOp::StopAll { members, timeout } => {
            member::stop_all(plan, members, *timeout).running_as("stopping all members", "stop all members at once")
        }

        ClusterOp::Backup(action) => data::back_up(action).running_as("backup", "take and verify the backup"),
        ClusterOp::CompareData { moment } => {
            data::compare(*moment).running_as("comparison", "compare the data of all members")
        }
        ClusterOp::RewriteMemberList => data::rewrite_member_list()
            .running_as("storing the member list", "store the member list again, and check each member's snapshot"),
        ClusterOp::FirstWrite(write) => {
            data::first_write(write).running_as("first write", format!("write and delete the key {FIRST_KEY}"))
        }
        ClusterOp::DeleteV2Keys { through, keys, others, .. } => {
            data::delete_v2_keys(through, *keys, others).running_as("deleting the v2 keys", "delete all v2 keys")
        }
        ClusterOp::TakeRaftSnapshots(snapshots) => data::take_raft_snapshots(plan, snapshots)
            .running_as("clearing the WALs", "check the WALs, and force a raft snapshot where one is needed"),

        ClusterOp::Compact { revision, within } => {
            space::compact(*revision, *within).running_as("compaction", "discard old revisions")
        }
        ClusterOp::DisarmNoSpace { quotas } => space::disarm(quotas).running_as("disarming NOSPACE", "disarm NOSPACE"),

        ClusterOp::ReadyData { id, members } => replacement::stage_rollback_points(plan, id.as_deref(), members)
            .running_as("staging data", "stage copies of the rollback points"),
        ClusterOp::CarryOver(_) => {
            replacement::carry_over(plan).running_as("carrying over", "carry over what clients hold")
        }
        ClusterOp::FinalBackup(_) => {
            replacement::final_backup().running_as("final backup", "back up what the stopped members have left")
        }
        ClusterOp::MarkReplacement(marked) => replacement::mark(marked)
            .running_as("writing the marker files", "write a marker file next to each data directory"),
        ClusterOp::CompareRestored { backup, .. } => {
            replacement::compare(backup).running_as("comparison with the backup", "compare each member with the backup")
        }
        ClusterOp::EndReplacement { members, .. } => {
            replacement::unmark(plan, members).running_as("removing the marker files", "remove the marker files")
        }

        ClusterOp::Auth(action) => {
            auth::describe(action).running_as("changing the users", "change the users and roles")
        }
        ClusterOp::Certificates(action) => {
            let does = if certificates::writes(action) {
                "write the certificate files"
            } else {
                "connect to the members' ports"
            };
            certificates::describe(plan, action).running_as("certificates", does)
        }
        ClusterOp::EditKubeadmConfig { changes } => {
            followers::kubeadm(changes).running_as("the update", "make the update")
        }
        ClusterOp::RepairHost(repair) => host_repair::describe(repair).running_as("the repair", "make the repair"),
        ClusterOp::ReplaceTools { tools } => tools::describe(tools).running_as("the update", "make the update"),
        ClusterOp::RestoreKeys(restore) => keys::describe(restore).running_as("writing the keys", "write the keys"),
    }
}

pub(in crate::view) fn titles(plan: &Plan) -> BTreeMap<StepId, String> {
    plan.steps().map(|step| (step.id, describe(plan, &step.action).title())).collect_map()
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
