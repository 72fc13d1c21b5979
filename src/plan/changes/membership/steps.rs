//! Orders the steps of a membership change.

use std::collections::BTreeMap;

use super::changes::{Changes, MemberChange};
use super::joining::Joiner;
use crate::erased::Order as _;
use crate::facts::settings::SettingsChange;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::cluster::is_cheap_to_hash;
use crate::knowledge::Feature;
use crate::plan::base::input::Input;
use crate::plan::base::releases::Pins;
use crate::plan::base::{estimate, releases};
use crate::plan::model::{BackupAction, ClusterOp, Gate, Joining, MembershipChange, Moment, Retirement, Step, Undo};
use crate::plan::steps::watch;
use crate::plan::steps::{backup, stage_op};
use crate::site::Trial;
use crate::spec::model::{HoldPoint, Runtime, Toggle};
use crate::units::{Bytes, MemberId, MemberName, Span};

/// etcd refuses a membership change until its members have been connected for this long (`HealthInterval`).
const CONNECTED_FOR: Span = Span::from_secs(5);

/// Builds the steps, and tracks the member list that each one starts from.
struct Builder<'a> {
    input: &'a Input<'a>,
    changes: &'a Changes<'a>,
    steps: Vec<Step>,
    /// The peer URLs of all voters.
    voters: Vec<String>,
    /// The voters that are serving.
    serving: Vec<MemberName>,
    /// The members whose CORRUPT alarm is still active.
    corrupt: Vec<MemberId>,
    /// Whether the gates allow a NOSPACE alarm.
    no_space: bool,
    db_size: Bytes,
}

/// What the checks have worked out for the steps.
pub struct Prepared<'a> {
    pub backup: Option<BackupAction>,
    /// The release for each architecture.
    pub pins: &'a Pins<'a>,
    pub joiners: BTreeMap<MemberName, Joiner>,
    /// The new `initial-cluster` of each member that stays.
    pub edits: Vec<(MemberName, SettingsChange)>,
}

pub fn build(
    input: &Input<'_>,
    changes: &Changes<'_>,
    kept: &Survey<'_>,
    prepared: Prepared<'_>,
    no_space: bool,
) -> Vec<Step> {
    let Prepared { backup, pins, mut joiners, edits } = prepared;
    let up = changes.all.iter().filter(|change| change.is_up()).map(|change| change.name().clone());
    let voters = changes.list.iter().filter(|listed| !listed.is_learner);
    let mut builder = Builder {
        input,
        changes,
        steps: Vec::new(),
        voters: voters.flat_map(|listed| listed.peer_urls.clone()).collect(),
        serving: changes.kept.iter().map(|member| member.view.name.clone()).chain(up).collect(),
        corrupt: changes.corrupt.clone(),
        no_space,
        db_size: kept.serving().filter_map(|(_, etcd)| etcd.db_size).max().unwrap_or_default(),
    };
    builder.prepare(&joiners, backup.as_ref(), pins);
    // A CORRUPT alarm blocks the backup, and must stay until the corrupt member can no longer serve clients.
    let (early, late) = if changes.corrupt.is_empty() { (backup, None) } else { (None, backup) };
    builder.back_up(early, kept, "the backup is verified before the member list changes");
    builder.compare_kept(kept);
    // This comes before the changes, because a plan without those would not catch up on it.
    for (name, edit) in edits {
        let why = "if it ever starts without data, it must not create a cluster of the former members";
        builder.steps.push(Step::membership(&name, MembershipChange::SetInitialCluster(edit), why));
    }
    // etcd adds no member while a voter is down, so all of those leave first.
    for change in changes.all.iter().filter(|change| !change.is_up()) {
        builder.leave(change);
    }
    builder.disarm();
    builder.back_up(late, kept, "the backup is verified before a member joins");
    let held = builder.first_held_removal();
    for change in &changes.all {
        if held == Some(change.name()) {
            let why = "clients must know the remaining members before this one stops serving";
            builder.steps.push(Step::membership(change.name(), MembershipChange::Hold, why).takes(Span::default()));
        }
        if change.is_up() {
            builder.leave(change);
        }
        if let Some(joiner) = joiners.remove(change.name()) {
            builder.join(change.name(), joiner);
        }
    }
    builder.compare(kept);
    builder.steps
}

impl<'a> Builder<'a> {
    /// Returns the member before whose removal the run pauses, unless the last run has paused there.
    fn first_held_removal(&self) -> Option<&'a MemberName> {
        let removed =
            || self.changes.all.iter().filter(|change| change.is_up() && !change.joins).map(MemberChange::name);
        let was_held =
            |name| self.input.held.is_some_and(|held| held.is_before_removal_of(self.changes.cluster_id, name));
        let holds = self.input.cluster.rollout.hold_before == Some(HoldPoint::Remove) && !removed().all(was_held);
        if !holds {
            return None;
        }
        removed().next()
    }

    fn gate(&self) -> Gate {
        let mut peer_urls = self.voters.clone();
        peer_urls.order();
        let within = self.input.cluster.rollout.gate_timeout;
        let Self { ref serving, ref corrupt, no_space, .. } = *self;
        Gate::Voters { members: serving.clone(), peer_urls, corrupt: corrupt.clone(), no_space, within }
    }

    fn back_up(&mut self, action: Option<BackupAction>, kept: &Survey<'_>, why: &str) {
        let Some(action) = action else { return };
        self.steps.push(backup::step(action, kept, why).before(vec![self.gate()]));
    }

    fn disarm(&mut self) {
        if self.corrupt.is_empty() {
            return;
        }
        let Some(through) = self.serving.first().cloned() else { return };
        let before = vec![self.gate()];
        let disarm = MembershipChange::DisarmCorrupt { members: std::mem::take(&mut self.corrupt) };
        let why = "the corrupt member has left, but etcd keeps its alarm";
        self.steps.push(Step::membership(&through, disarm, why).before(before).after(vec![self.gate()]));
    }

    fn has(&self, feature: Feature) -> bool {
        self.input.knowledge.features(&self.changes.version).has(feature)
    }

    /// Adds the steps that may still find a problem while nothing has changed.
    fn prepare(&mut self, joiners: &BTreeMap<MemberName, Joiner>, backup: Option<&BackupAction>, pins: &Pins<'_>) {
        let version = self.changes.version.clone();
        let created: Vec<MemberName> =
            joiners.values().filter_map(|joiner| Some(joiner.create.as_ref()?.member.clone())).collect();
        let for_v2_backup = backup.filter(|backup| backup.v2.is_some()).map(|backup| backup.member.clone());
        let members: Vec<MemberName> = created.iter().cloned().chain(for_v2_backup).collect();
        if !members.is_empty() {
            let stage = stage_op(self.input.cluster, &version, members, releases::programs(pins.values().copied()));
            let duration = estimate::transfer(releases::largest_size(pins));
            let why = "members change at the version that the cluster runs";
            self.steps.push(Step::new(stage, why).takes(duration));
        }
        if !created.is_empty() {
            let why = "finds any option that etcd rejects before the member list changes";
            self.steps.push(Step::new(ClusterOp::Preflight { version, members: created }, why));
        }
        for (name, joiner) in joiners {
            self.trial(name, joiner.trial.clone());
        }
        for (name, joiner) in joiners.iter().filter(|(_, joiner)| !joiner.is_hidden) {
            let peers = self.changes.kept.iter().map(|member| member.view.name.clone()).collect();
            let check = MembershipChange::CheckPeers { peer_urls: joiner.peer_urls.clone(), peers };
            let why = "finds a wrong address or a firewall before the member list changes";
            self.steps.push(Step::membership(name, check, why));
        }
    }

    fn trial(&mut self, name: &MemberName, trial: Trial) {
        let why = "shows that its binary, account, options and disk work before the member list changes";
        self.steps.push(Step::membership(name, MembershipChange::Trial(trial), why));
    }

    fn leave(&mut self, change: &MemberChange<'_>) {
        let name = change.name();
        if let Some(entry) = change.entry {
            let can_transfer = change.is_voting() && self.has(Feature::MoveLeader);
            let transferee = if can_transfer { self.serving.first().cloned() } else { None };
            self.serving.retain(|other| other != name);
            let before = vec![self.gate()];
            self.voters.retain(|url| !entry.peer_urls.contains(url));
            let why = match (change.joins, entry.is_learner) {
                (false, _) if change.declared.unlisted.is_some() => "the spec no longer lists it",
                (false, _) => "the spec declares it absent",
                (true, false) => "it is replaced, and an empty member must never start under an ID that has voted",
                (true, true) => "it never finished joining, so it is added again from scratch",
            };
            let remove = Step::membership(name, MembershipChange::Remove { id: entry.id, transferee }, why);
            self.steps.push(remove.before(before).after(vec![self.gate()]).undo(Undo::AddAgain));
        }
        if change.retires {
            let why = "it is not in the member list, so the cluster can no longer use its data";
            self.steps.push(retire(&self.input.cluster.runtime, &change.member, why));
        }
    }

    fn join(&mut self, name: &MemberName, joiner: Joiner) {
        let Joiner { peer_urls, create, trial_of_copy, first_start, on_failure, .. } = joiner;
        if let Some(create) = create {
            let why = "it is created before it is added, so that it can start at once";
            self.steps.push(Step::new(ClusterOp::CreateMember(Box::new(create)), why).undo(Undo::RemoveCreated));
        }
        if let Some(trial) = trial_of_copy {
            self.trial(name, trial);
        }
        let before = vec![self.gate()];
        self.voters.extend(peer_urls.iter().cloned());
        self.serving.push(name.clone());
        let mut after = vec![self.gate()];

        // The soak watches only the members of this gate, because others may have left.
        after.extend(watch::after_join(&self.input.cluster.rollout, name));
        let as_learner = self.has(Feature::Learners);
        let why = if as_learner {
            "a learner does not count toward quorum, so the cluster does not depend on it until it has caught up"
        } else {
            "the other members keep quorum even if it never starts"
        };
        let copying = estimate::transfer(self.db_size).duration();
        let duration =
            Span::from(copying + estimate::START.duration() + estimate::wait(&after).max(CONNECTED_FOR).duration());
        let join = Step::membership(
            name,
            MembershipChange::Join(Joining { peer_urls, as_learner, first_start, on_failure }),
            why,
        );
        self.steps.push(join.before(before).after(after).undo(Undo::RemoveAgain).takes(duration));
    }

    fn compares(&self) -> bool {
        self.input.cluster.rollout.compare_hashes == Toggle::On && self.has(Feature::HashKv)
    }

    /// Planning has compared a small database already.
    fn compare_kept(&mut self, kept: &Survey<'_>) {
        if self.compares() && !is_cheap_to_hash(self.input.inventory) && kept.serving().count() > 1 {
            let why = "the members that stay must agree before the member list changes";
            self.steps.push(Step::compare_data(Moment::BeforeFirstStop, kept, why));
        }
    }

    fn compare(&mut self, kept: &Survey<'_>) {
        if self.compares() && self.changes.joining().next().is_some() {
            let why = "new members must hold the same data as the others";
            self.steps.push(Step::compare_data(Moment::AtTheEnd, kept, why));
        }
    }
}

/// Returns the step that moves a member's data aside, and its service too if quorate has created that.
pub(in crate::plan) fn retire(runtime: &Runtime, member: &SurveyedMember<'_>, why: &str) -> Step {
    let name = &member.view.name;
    let retirement = Retirement {
        data_dir: member.data().map_or_else(|| runtime.default_data_dir(name), |data| data.path.clone()),
        wal_dir: member.data().and_then(|data| data.wal_dir.clone()),
        keeps_service: !runtime.is_managed(),
    };
    Step::membership(name, MembershipChange::Retire(retirement), why).undo(Undo::MoveBack)
}
