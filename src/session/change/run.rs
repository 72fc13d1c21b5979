//! Executes a plan over open connections.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::Notify;

use crate::artifact::Release;
use crate::erased::CollectMap as _;
use crate::erased::join_all;
use crate::etcd::{Client, Endpoint};
use crate::execute::event::Event;
use crate::execute::interfaces::availability::Quiet;
use crate::execute::world::{MemberWorld, World, facts_of, site};
use crate::execute::{ExecuteError, StopSignal, execute};
use crate::facts::inventory::{Inventory, MemberView};
use crate::facts::survey::Survey;
use crate::health::address::Locator;
use crate::journal::{Ending, Entry, Line};
use crate::observe::addresses::following;
use crate::observe::{Purpose, following_data, redirected};
use crate::plan::changes::going_back::after_data_swap;
use crate::plan::changes::membership::unlisted::with_sources;
use crate::plan::model::{Action, ClusterOp, Kind, Plan, StageSubject, StepId};
use crate::plan::preconditions::absent_secrets;
use crate::session::base::{Events, Modules, SessionError, controller};
use crate::session::observation::{Live, Observer};
use crate::session::planning::add_authority;
use crate::session::stored::{BackupStore, ClusterHistory, records, require_signing_key};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::Cluster;
use crate::state::{Run, State, StateLock};
use crate::units::Hinted as _;
use crate::units::{Invocation, MemberName, Problem, Timestamp, fix, quorate};

/// A finished run.
pub struct Ran {
    pub run: Run,
    pub ending: Ending,
    /// The members that accepted no new connection after the last step, each with the reason.
    pub(crate) silent: BTreeMap<MemberName, String>,
}

impl Ran {
    /// Turns a success into a failure if a member that should serve accepts no new client. The journal keeps the success, because
    /// no step is left for another run to finish.
    pub(super) fn require_serving(&mut self, plan: &Plan) {
        let mut silent = self.silent.iter().filter(|(member, _)| plan.leaves_running(member)).peekable();
        if self.ending != Ending::Succeeded || plan.kind.only_reads() || silent.peek().is_none() {
            return;
        }
        let each: Vec<String> = silent.map(|(member, why)| format!("{member} ({why})")).collect();
        let reason = format!("all steps have run, but a new client cannot connect to {}", each.join(", "));
        self.ending =
            Ending::failure(None, reason, None, vec![fix!("run ", quorate!("status"), ", which names the cure")]);
    }
}

/// Returns the members that should serve and do not respond, each with the reason.
async fn stopped_members(world: &World, plan: &Plan) -> Vec<(MemberName, String)> {
    const TRIES: u32 = 3;
    const PAUSE: Duration = Duration::from_secs(1);
    let should_serve = |name: &MemberName| plan.leaves_running(name) && plan.declared.present_member(name).is_some();
    let each = world.members.iter().filter(|(name, _)| should_serve(name)).map(async |(name, member)| {
        for _ in 1..TRIES {
            member.client.version().await.err()?;
            tokio::time::sleep(PAUSE).await;
        }
        Some((name.clone(), member.client.version().await.err()?.problem().observed))
    });
    let stopped: Vec<_> = join_all(each).await.into_iter().flatten().collect();
    // If the controller's link is lost, the members are unknown and not stopped.
    if world.locks.are_lost() { Vec::new() } else { stopped }
}

/// Catches the plans that no prompt has seen: a saved one, a later stage, or one of a fleet.
pub(super) fn require_decided(plan: &Plan) -> Result<(), SessionError> {
    plan.require_decided(|| Invocation::new(plan.approving_arguments())).map_err(SessionError::Refused)
}

/// Executes one plan under the locks, and updates the records in the state, in the store and on the hosts.
pub(in crate::session) struct Executor<'a> {
    pub(super) observer: &'a Observer<'a>,
    pub(super) cluster: &'a Cluster,
    pub(super) state: &'a State,
    pub(super) modules: &'a Modules,
    pub(super) lock: Option<&'a StateLock>,
    pub(super) history: ClusterHistory<'a>,
    pub(super) store: &'a BackupStore<'a>,
}

impl<'a> Executor<'a> {
    pub fn new(observer: &'a Observer<'a>) -> Self {
        let Observer { cluster, state, modules, lock, history, ref store, .. } = *observer;
        Self { observer, cluster, state, modules, lock, history, store }
    }

    /// Executes the plan, with a journal in the state directory.
    pub async fn execute(
        &self,
        plan: &Plan,
        live: &Live,
        stop: StopSignal,
        events: Events<'_>,
    ) -> Result<Ran, SessionError> {
        tracing::debug!("starting the run");
        self.observer.report_timers(events);
        require_decided(plan)?;
        absent_secrets::check(self.cluster, plan).map_err(SessionError::Refused)?;
        let lock = self.lock.ok_or(SessionError::NotLocked)?;
        // A backup changes no host, and would also be taken if that one were off.
        if plan.kind.only_reads() {
            live.locks.missing.iter().for_each(|problem| events(Event::notice(problem.clone())));
        } else if !live.locks.missing.is_empty() {
            return Err(SessionError::HostsNotLocked(Problem::merge(&live.locks.missing)));
        }
        live.require_not_overtaken().await?;
        // Do this before creating the run, so that a failure to start leaves no record.
        let mut world = self.world(plan, live)?;
        add_authority(self.cluster, &mut world, plan, live).await?;
        let id = match &lock.holder.run {
            Some(id) if !self.state.run_ids()?.contains(id) => id.clone(),
            _ => self.state.next_run_id()?,
        };
        Box::pin(self.observer.mark_before_run(plan, live, &id, events)).await?;
        // The run may have begun a branch.
        world.backup_scope = self.store.backup_scope();
        if plan.kind.changes_setup() {
            self.history.note_setup_change(Some(&id));
        }
        if !plan.kind.only_reads() {
            self.history.update_ledger();
            self.history.expect_changes(plan, &live.observation.inventory);
        }
        let run = self.state.begin_run_as(&id, plan)?;
        lock.note_run(&run.id)?;
        let hosts_settled = Notify::new();
        let last = last_to_change_hosts(plan);
        let silent = parking_lot::Mutex::new(BTreeMap::new());
        let on_event = |event: Event| {
            if let Event::Journal(Line { entry: Entry::FellSilent { members }, .. }) = &event {
                silent.lock().clone_from(members);
            }
            if matches!(&event, Event::Journal(Line { entry: Entry::ReadyFor { step, .. }, .. }) if Some(*step) == last)
            {
                hosts_settled.notify_one();
            }
            events(event);
        };
        let (ending, observed) = self
            .with_baseline_update(
                plan,
                live,
                &hosts_settled,
                execute(plan, &world, &run, &controller(), stop, &on_event),
            )
            .await?;
        let mut silent = silent.into_inner();
        // Whatever follows would only add its own errors to the one cause.
        if ending != Ending::Succeeded && live.locks.held.are_lost() {
            return Ok(Ran { run, ending, silent });
        }
        if ending == Ending::Succeeded {
            Box::pin(self.observer.mark_after_run(plan, live, &run.id, events)).await;
            self.report_lost_passwords(plan, live, events).await;
        }
        if plan.kind.changes_setup() && matches!(ending, Ending::Succeeded | Ending::Held { .. }) {
            Box::pin(self.renew_setup(live, observed.as_ref(), events)).await;
        }
        // The records have taken some seconds since the run's own last check.
        if ending == Ending::Succeeded && !plan.kind.only_reads() {
            silent.extend(stopped_members(&world, plan).await);
        }
        Box::pin(self.observer.connector().finish_run(live, ending == Ending::Succeeded, events)).await?;
        Ok(Ran { run, ending, silent })
    }

    /// Fails if a `before_job` hook vetoes the plan.
    pub(super) async fn ask_hooks(&self, plan: &Plan, live: &Live, events: Events<'_>) -> Result<(), SessionError> {
        let run = self.lock.and_then(|lock| lock.holder.run.as_deref()).unwrap_or_default();
        match crate::execute::ask_hooks(&self.world(plan, live)?, plan, run, events).await? {
            Some(veto) => Err(SessionError::Refused(veto.refusals())),
            None => Ok(()),
        }
    }

    /// Awaits the run, and moves what it has written into the drift baseline if it succeeds. To save time, it
    /// observes the members while etcd updates the cluster version, when the hosts no longer change. Also returns that observation.
    async fn with_baseline_update(
        &self,
        plan: &Plan,
        live: &Live,
        hosts_settled: &Notify,
        run: impl Future<Output = Result<Ending, ExecuteError>>,
    ) -> Result<(Ending, Option<Inventory>), ExecuteError> {
        let leaves_members_down = plan.kind == Kind::InstallMissing;
        if plan.kind.is_only_a_client()
            || leaves_members_down
            || (plan.request.is_unattended && !plan.kind.changes_members())
        {
            return Ok((run.await?, None));
        }
        let mut run = std::pin::pin!(run);
        let mut observation = std::pin::pin!(async {
            hosts_settled.notified().await;
            self.observe_after(plan, live).await
        });
        let mut observed = None;
        let ending = loop {
            tokio::select! {
                biased;
                ending = &mut run => break ending?,
                inventory = &mut observation, if observed.is_none() => observed = Some(inventory),
            }
        };
        if ending == Ending::Succeeded {
            hosts_settled.notify_one();
            let inventory = match observed {
                Some(inventory) => inventory,
                None => observation.await,
            };
            self.history.conclude_runs(&inventory);
            return Ok((ending, Some(inventory)));
        }
        Ok((ending, None))
    }

    /// Returns the members as the run has left them. A membership change leaves most of them as the plan found them.
    async fn observe_after(&self, plan: &Plan, live: &Live) -> Inventory {
        let mut hosts = live.hosts.clone();
        hosts
            .retain(|name, _| !plan.kind.only_changes_members() || plan.adds(name) || plan.edits_initial_cluster(name));
        let mut inventory = self.observer.observe_again(Purpose::Check, self.cluster, &hosts).await.inventory;
        let is_unchanged = |name: &MemberName| {
            !hosts.contains_key(name)
                && !plan.removes(name)
                && !self.observer.is_absent(name)
                && !plan.request.is_unattended
        };
        let unchanged = live.observation.inventory.members.iter().filter(|view| is_unchanged(&view.name));
        inventory.members.extend(unchanged.cloned());
        inventory
    }

    fn world(&self, plan: &Plan, live: &Live) -> Result<World, SessionError> {
        let mut members = BTreeMap::new();
        let cluster = with_sources(self.cluster, &live.observation.inventory).into_owned();
        for declared in &cluster.members {
            let host = live.observation.inventory.member(&declared.name).and_then(|view| view.host.known());
            let etcd = live.observation.inventory.member(&declared.name).and_then(|view| view.etcd.known());
            if ((plan.kind.recovers()
                || plan.kind == Kind::InstallMissing
                || matches!(plan.subject(), StageSubject::Start | StageSubject::Clients))
                && host.is_none())
                || ((plan.kind.is_only_a_client() || live.observation.inventory.access() == MemberAccess::EtcdApi)
                    && etcd.is_none())
            {
                continue;
            }
            let mut member = match self.member_world(live, &declared.name) {
                Err(_) if plan.kind == Kind::InstallMissing && !plan.members_worked_on().contains(&declared.name) => {
                    continue;
                }
                Err(_) if plan.kind.is_only_a_client() && plan.backup_member().as_ref() != Some(&declared.name) => {
                    continue;
                }
                member => member?,
            };
            // The paths of a new member may be derived from the others.
            if let Some(create) = plan.creation_of(&declared.name).filter(|create| create.spec.joins) {
                member.site = create.spec.locate().map_err(|error| ExecuteError::Runtime(error.into()))?;
            }
            // A member may listen elsewhere once it has its new data: its old settings come back with an older version, and
            // one without data was taken for a new member with the declared URL.
            let knowledge = &self.modules.knowledge;
            if let Some(facts) = &member.facts
                && let Some(next) = after_data_swap(plan, &declared.name, facts, knowledge)
                && let Some(client) = redirected(&member.client, &member.host, &cluster, declared, &next, knowledge)
            {
                member.client = client;
            }
            if let Some(facts) = &member.facts
                && let Some(planned) = plan.move_of(&declared.name)
                && let Some(client) = following_data(
                    &member.client,
                    &member.host,
                    (&cluster, declared, facts),
                    &planned.target.data_dir,
                    knowledge,
                )
            {
                member.client = client;
            }
            members.insert(declared.name.clone(), member);
        }
        // The host of an absent member may be gone, or may no longer have it.
        for absent in &self.cluster.absent {
            if plan.removes(&absent.name) && facts_of(&live.observation.inventory, &absent.name).is_some() {
                members.insert(absent.name.clone(), self.member_world(live, &absent.name)?);
            }
        }
        let source = live
            .key_writes
            .as_ref()
            .and_then(|writes| Some((writes.source.clone()?, "keys are being restored from it".to_owned())));
        let neighbors = live
            .neighbors
            .iter()
            .map(|neighbor| Executor::new(&Observer::new(&neighbor.session)).serving_world(&neighbor.live));
        Ok(World {
            // A run that prunes no backup must start while their store is down.
            needed_backups: match plan.backup_member() {
                Some(_) if !plan.kind.restores() => {
                    let scheduled_at = plan.kind.only_reads().then(Timestamp::now);
                    records::needed_backups(self.state, self.cluster, &self.store.backup_scope(), scheduled_at)?
                        .into_iter()
                        .chain(source)
                        .collect_map()
                }
                _ => BTreeMap::new(),
            },
            signing_key: match plan.backup_member() {
                Some(_) if plan.replacement().is_none() => require_signing_key(&self.store.trust())?,
                None if !plan.has_final_backup() => None,
                // Going back needs only the spec, so its backups may be unsigned.
                _ => require_signing_key(&self.store.trust()).unwrap_or_default(),
            },
            cluster,
            neighbors: neighbors.collect::<Result<_, _>>()?,
            ..self.world_of(members, live)?
        })
    }

    /// Returns access to the members that serve, for checking gates and moving leadership.
    pub(in crate::session) fn serving_world(&self, live: &Live) -> Result<World, SessionError> {
        let mut members = BTreeMap::new();
        for view in live.observation.inventory.members.iter().filter(|view| view.etcd.known().is_some()) {
            members.insert(view.name.clone(), self.member_world(live, &view.name)?);
        }
        self.world_of(members, live)
    }

    fn world_of(&self, members: BTreeMap<MemberName, MemberWorld>, live: &Live) -> Result<World, SessionError> {
        let by_version =
            |release: &Release| ((release.version.clone(), release.platform.arch.clone()), release.dir.clone());
        let views = live.observation.inventory.members.iter();
        let out_of_service =
            views.filter(|view| view.host.known().is_some_and(|host| host.unit_out_of_service().is_some()));
        Ok(World {
            cluster: self.cluster.clone(),
            knowledge: self.modules.knowledge.clone(),
            members,
            release_dirs: live.releases.iter().map(by_version).collect_map(),
            archive_dirs: live.archives.iter().map(by_version).collect_map(),
            scratch_dir: self.state.scratch_dir()?,
            observed_hosts: live.observed_hosts(&live.observation.inventory),
            installations: live.installations.clone(),
            authority: None,
            key_writes: live.key_writes.clone(),
            restore: live.restore.clone(),
            needed_backups: BTreeMap::new(),
            backup_scope: self.store.backup_scope(),
            signing_key: None,
            locks: live.locks.held.clone(),
            neighbors: Vec::new(),
            state: self.state.clone(),
            units_out_of_service: out_of_service.map(|view| view.name.clone()).collect(),
            signed_ahead: Default::default(),
            copies: Default::default(),
            draft: Default::default(),
            newer_data: live.newer_data.clone(),
        })
    }

    fn member_world(&self, live: &Live, name: &MemberName) -> Result<MemberWorld, SessionError> {
        let inventory = &live.observation.inventory;
        let host = match live.hosts.get(name) {
            Some(Ok(host)) => host.clone(),
            Some(Err(why)) => {
                return Err(SessionError::NotConnected { member: name.clone(), why: why.clone().under(()) });
            }
            None => return Err(ExecuteError::UnknownMember { member: name.clone() }.into()),
        };
        let facts = facts_of(inventory, name);
        let host_facts = inventory.member(name).and_then(|view| view.host.known());
        let process = host_facts.and_then(|host| host.processes.iter().find(|process| process.is_declared_member));
        let lacks_parts = host_facts.is_some_and(|host| !host.vitals.missing_parts.is_empty());
        let mut client = match client(live, name) {
            // Its certificates are among the files that it is about to get. An installation sends it no request.
            Err(_) if live.installations.contains_key(name) || lacks_parts => {
                Client::new(Endpoint::closed(name.to_string()))
            }
            // A copy may be removed before it has all its files.
            Err(_)
                if !inventory.member(name).is_some_and(MemberView::has_data)
                    && inventory.own_record().is_some_and(|own| own.is_copy()) =>
            {
                Client::new(Endpoint::closed(name.to_string()))
            }
            client => client?,
        };
        let locator = Locator { cluster: self.cluster, inventory };
        if let Some(member) = Survey::from_inventory(inventory).member(name)
            && let Some(declared) = self.cluster.members.iter().find(|declared| declared.name == *name)
            && let Some((moved, facts)) = locator.moved(member).zip(facts)
        {
            let addresses = (moved.from.as_str(), &*locator.listen_host(member));
            client = following((&client, &host), (self.cluster, declared, facts), addresses, &self.modules.knowledge);
        }
        Ok(MemberWorld {
            client,
            host,
            arch: host_facts.map(|host| host.arch.clone()).unwrap_or_default(),
            site: site(self.cluster, name, facts)?,
            user: process.map(|process| process.user.clone()),
            facts: facts.cloned(),
            quiet: Quiet::default(),
        })
    }
}

pub(in crate::session) fn client(live: &Live, name: &MemberName) -> Result<Client, SessionError> {
    live.observation.clients.get(name).cloned().ok_or_else(|| {
        let view = live.observation.inventory.member(name);
        let seen = view.and_then(|view| view.etcd.why()).unwrap_or("not observed").to_owned();
        let advice = view.map(|view| view.failure.hints.clone()).unwrap_or_default();
        SessionError::NoClient { member: name.clone(), why: Problem::observed(seen).fixes(advice) }
    })
}

/// Returns the step from whose start on the hosts no longer change: the wait for the cluster version if only data
/// comparisons follow it, or the comparison that ends a membership change.
fn last_to_change_hosts(plan: &Plan) -> Option<StepId> {
    let steps: Vec<_> = plan.steps().collect();
    if plan.kind.only_changes_members() {
        return steps
            .last()
            .filter(|step| matches!(step.action, Action::Cluster(ClusterOp::CompareData { .. })))
            .map(|step| step.id);
    }
    let last = steps.iter().rfind(|step| !matches!(step.action, Action::Cluster(ClusterOp::CompareData { .. })))?;
    matches!(last.action, Action::Finish { .. }).then_some(last.id)
}
