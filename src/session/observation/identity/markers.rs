//! Keeps the identity in the state and on the hosts up to date, before and after a run.
//!
//! A marker that cannot be written stops no run: the state, the pin and the backups still identify the cluster.

use crate::erased::join_all;
use crate::execute::ExecuteError;
use crate::execute::event::Event;
use crate::execute::world::{facts_of, site};
use crate::facts::identity::{Declaration, HostMarker, IdentityRecord, RunNote};
use crate::facts::inventory::{Inventory, MemberView};
use crate::health::identity::{Evidence, Lookup};
use crate::observe::Purpose;
use crate::plan::model::{Kind, Plan};
use crate::plan::preconditions::identity::declared;
use crate::runtime::set_marker;
use crate::session::base::{Events, controller};
use crate::session::observation::observe::Live;
use crate::session::observation::observer::Observer;
use crate::units::{MemberName, Timestamp};

/// What to do with the marker of one member.
enum MarkerChange {
    Write(Box<HostMarker>),
    Remove,
}

impl Observer<'_> {
    /// Comes before the run's first effect, so that whatever the run leaves can be identified.
    pub(in crate::session) async fn mark_before_run(
        &self,
        plan: &Plan,
        live: &Live,
        run: &str,
        events: Events<'_>,
    ) -> Result<(), ExecuteError> {
        let inventory = &live.observation.inventory;
        if plan.kind.creates_cluster() && inventory.own_record().is_none_or(|_| !has_data(inventory)) {
            self.history.forget_identity();
            let marked = inventory.members.iter().filter(|view| view.marker().is_some());
            let changes = marked.map(|view| (view.name.clone(), MarkerChange::Remove)).collect();
            self.change_markers(live, inventory, changes, events).await;
            return Ok(());
        }
        let Some(record) = self.record_for_run(plan, live, run) else { return Ok(()) };
        // The state may still have an earlier copy, or the source as the store knows it.
        if plan.copy.is_some() && record.position.is_none() {
            self.history.forget_identity();
        }
        if matches!(plan.kind, Kind::Install | Kind::Restore) {
            self.mark_rebuilt_hosts(plan, live, &record, plan.kind.restores()).await?;
        }
        self.history.set_observed_record(Some(record.clone()));
        // A restore onto empty hosts has taken its record from the backup.
        if plan.kind.restores() {
            self.history.save_identity(inventory);
        }
        // The account of a backup job need not be able to write on the hosts.
        let events = if plan.kind.is_only_a_client() { &|_| () } else { events };
        let changes = current_markers(inventory, &record, &self.declarations(plan, inventory, run));
        self.change_markers(live, inventory, changes, events).await;
        Ok(())
    }

    /// Records the members and the history that a successful run has left.
    pub(in crate::session) async fn mark_after_run(&self, plan: &Plan, live: &Live, run: &str, events: Events<'_>) {
        let before = &live.observation.inventory;
        if plan.kind.ends_cluster() {
            let changes = before.members.iter().map(|view| (view.name.clone(), MarkerChange::Remove)).collect();
            return self.change_markers(live, before, changes, events).await;
        }
        if let (Kind::Install, Some(record)) = (plan.kind, before.own_record())
            && let Err(error) = self.mark_rebuilt_hosts(plan, live, record, true).await
        {
            report_unmarked(&error, events);
        }
        if plan.kind.restores() {
            self.finish_installations(live).await;
        }
        if !plan.kind.changes_identity_record() {
            return;
        }
        let baseline = self.history.baseline().unwrap_or_default();
        let mut evidence = Evidence {
            now: Timestamp::now(),
            recorded: baseline.identity,
            branches: baseline.other_branches,
            rewind: Lookup::Made(self.rewind_after(run, before.own_record())),
            backups: Lookup::Made(Ok(Vec::new())),
            ..Evidence::default()
        };
        let mut hosts = live.hosts.clone();
        hosts.retain(|name, _| !plan.removes(name) || plan.adds(name));
        let mut observation = self.observe_again(Purpose::Check, &self.cluster.with_absent(), &hosts).await;
        self.identify(&mut observation, &mut evidence).await;
        let after = &observation.inventory;
        self.history.save_identity(after);
        self.publish_branch(after, events);
        let Some(record) = after.own_record() else { return };
        let mut changes = current_markers(after, record, &self.declarations(plan, before, run));
        changes.retain(|(name, _)| !self.is_absent(name) || !plan.removes(name));
        self.change_markers(live, after, changes, events).await;

        let left = before.members.iter().filter(|view| !hosts.contains_key(&view.name) && has_own_member(record, view));
        let forwarding = HostMarker { has_left: true, ..HostMarker::of(record) };
        let changes = left.map(|view| (view.name.clone(), MarkerChange::Write(Box::new(forwarding.clone())))).collect();
        self.change_markers(live, before, changes, events).await;
    }

    /// For a command that holds the locks and starts no run. A person has accepted the options in `released` as they are, so
    /// they are no longer quorate's to remove.
    pub(in crate::session) async fn mark_hosts(&self, live: &Live, released: &[&str], events: Events<'_>) {
        let inventory = &live.observation.inventory;
        let Some(record) = inventory.own_record() else { return };
        let mut declared = declared::on_hosts(inventory).to_vec();
        for declaration in &mut declared {
            if declaration.written_option().is_some_and(|name| released.contains(&name)) {
                declaration.is_written = Some(false);
            }
        }
        let changes = current_markers(inventory, record, &declared);
        self.change_markers(live, inventory, changes, events).await;
    }

    /// Only `apply` makes the cluster what its spec declares.
    fn declarations(&self, plan: &Plan, inventory: &Inventory, run: &str) -> Vec<Declaration> {
        if !(plan.kind.is_phase_of_apply() || plan.kind.creates_cluster()) || plan.request.is_unattended {
            return declared::on_hosts(inventory).to_vec();
        }
        let controller = controller();
        let note = RunNote {
            at: Timestamp::now(),
            run: run.to_owned(),
            who: controller.who,
            controller: controller.host,
            dir: self.state.dir().display().to_string(),
        };
        declared::after_run(self.cluster, inventory, &note, &self.modules.knowledge)
    }

    /// Adds a warning if the plan reverts what another checkout has applied.
    pub(in crate::session) fn warn_of_undone_runs(&self, plan: &mut Plan, inventory: &Inventory) {
        let is_of_this_checkout = |note: &RunNote| {
            let is_here = note.controller == controller().host && note.dir == self.state.dir().display().to_string();
            is_here && self.state.run_head(&note.run).is_some()
        };
        let warnings = declared::undone_runs(plan, self.cluster, inventory, is_of_this_checkout);
        plan.warnings.splice(..0, warnings);
    }

    async fn change_markers(
        &self,
        live: &Live,
        inventory: &Inventory,
        changes: Vec<(MemberName, MarkerChange)>,
        events: Events<'_>,
    ) {
        let each = changes.iter().map(async |(name, change)| {
            let host = live.hosts.get(name)?.as_ref().ok()?;
            let site = site(self.cluster, name, facts_of(inventory, name)).ok()?;
            let marker = match change {
                MarkerChange::Write(marker) => Some(&**marker),
                MarkerChange::Remove => None,
            };
            set_marker(host, &site.data_dir, marker).await.err()
        });
        for error in join_all(each).await.into_iter().flatten() {
            report_unmarked(&error, events);
        }
    }
}

fn report_unmarked(error: &dyn std::error::Error, events: Events<'_>) {
    events(Event::notice(format!("cannot record the cluster's identity on a host: {error}")));
}

fn has_data(inventory: &Inventory) -> bool {
    inventory.members.iter().any(|view| view.data_dir().is_some_and(|data| data.has_member))
}

/// Whether the host has a member with one of the cluster's IDs.
fn has_own_member(record: &IdentityRecord, view: &MemberView) -> bool {
    let id = view.etcd.known().map(|etcd| etcd.cluster_id).or_else(|| view.data_dir()?.cluster_id);
    let is_installed = view.host.known().is_some_and(|host| host.member.is_some());
    is_installed && id.is_some_and(|id| record.cluster_ids.contains(&id))
}

/// A member that a recovery has lost keeps the marker of its own branch.
fn is_left_behind(record: &IdentityRecord, view: &MemberView) -> bool {
    let is_listed = record.members.iter().any(|member| member.name == view.name.as_str());
    !is_listed && record.has_branch_served() && record.ancestor_with(view.name.as_str()).is_some()
}

/// Returns the markers that differ from what the hosts have.
fn current_markers(
    inventory: &Inventory,
    record: &IdentityRecord,
    declared: &[Declaration],
) -> Vec<(MemberName, MarkerChange)> {
    let marker = HostMarker { declared: declared.to_vec(), ..HostMarker::of(record) };
    let finished =
        inventory.members.iter().filter(|view| view.unfinished_rebuild().is_none() && !is_left_behind(record, view));
    let outdated = finished.filter(|view| has_own_member(record, view) && view.marker() != Some(&marker));
    outdated.map(|view| (view.name.clone(), MarkerChange::Write(Box::new(marker.clone())))).collect()
}
