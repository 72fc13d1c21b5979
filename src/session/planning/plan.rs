//! Plans a change, or checks that a saved plan still matches the cluster.

use std::time::Duration;

use super::certificates::observe_certificates;
use super::holds::add_pending_work;
use super::planner::Planner;
use crate::artifact::{Platform, warm_up};
use crate::facts::inventory::Inventory;
use crate::journal::Entry;
use crate::journal::RunState;
use crate::observe::Purpose;
use crate::plan::base::basis;
use crate::plan::changes::maintenance::{self, Job};
use crate::plan::commands::apply::{self, ApplyRequest, Past};
use crate::plan::commands::correct_voters;
use crate::plan::model::{Basis, Kind, Note, Plan, Step};
use crate::plan::preconditions::checks::shared_binary;
use crate::plan::preconditions::data_swap;
use crate::plan::preconditions::identity::{self, Intent};
use crate::plan::preconditions::needs::{Gathered, refused_anyway};
use crate::plan::rules::PlanRule;
use crate::plan::steps::first_member;
use crate::plan::steps::summary::pace::{self, StepTook};
use crate::plan::{Input, refused_creation};
use crate::session::base::{Events, SessionError};
use crate::session::observation::{Existence, Live, NeedsFiles, Scope};
use crate::session::stored::{changing_runs, has_succeeded};
use crate::spec::model::{Cluster, SettingsPolicy, Toggle, ToolPolicy};
use crate::state::StoredRun;
use crate::units::Span;
use crate::units::{MemberName, Version};

/// The number of past runs of the same kind that are used to estimate step durations.
const MAX_PAST_RUNS: usize = 3;
/// The number of recent runs to search for them. It is much higher because backups are frequent.
const MAX_RUNS_SEARCHED: usize = 50;

/// A plan, with the connections and observation that it was made from.
pub struct Planned {
    pub plan: Plan,
    pub live: Live,
}

impl Planner<'_> {
    /// Observes the cluster, fetches the required releases, and plans what the spec declares. The plan replaces the members in
    /// `replace`, and keeps to the intermediate releases that an earlier plan had `approved`.
    pub(crate) async fn plan_apply(
        &self,
        replace: &[MemberName],
        approved: Vec<Version>,
        events: Events<'_>,
    ) -> Result<Planned, SessionError> {
        let needs_files = if replace.is_empty() { NeedsFiles::IfMembersDiffer } else { NeedsFiles::Yes };
        self.plan_apply_with(needs_files, replace, approved, events).await
    }

    /// Like [`Self::plan_apply`], for a caller that decides whether helper pods may be started.
    pub(in crate::session) async fn plan_apply_with(
        &self,
        needs_files: NeedsFiles,
        replace: &[MemberName],
        approved: Vec<Version>,
        events: Events<'_>,
    ) -> Result<Planned, SessionError> {
        self.history.state.check_migrated(&self.cluster.name)?;
        // Most hosts have the controller's platform, so read its cached release while connecting.
        let cache = self.history.state.cache_dir();
        let platform = Platform::of_controller();
        let (live, ()) = tokio::join!(
            self.observer.observe_with(
                needs_files,
                Purpose::Plan,
                Scope::Membership,
                self.cluster.rollout.compare_hashes
            ),
            warm_up(&self.cluster.releases, &self.cluster.version, &platform, &cache),
        );
        let mut live = live?;
        live.gathered.approved = approved;
        live.gathered.owed_client_urls = self.history.owed_client_urls()?;
        // The certificates are read from the hosts.
        self.observer.require_identity(&live, Intent::Change)?;
        let drift_basis = self.find_reverts(&mut live).await;
        let history = self.history.membership_history();
        let leaving = history.split_done(replace, &live.observation.inventory).left;
        let certificates = observe_certificates(self.cluster, &live, &leaving).await?;
        let is_partly_destroyed = self.history.begun_destruction().is_some();
        let former_name = self.history.former_name(&live.observation.inventory);
        let past = &Past {
            former_name,
            destroyed: self.history.own_destruction(),
            must_exist: self.observer.existence == Existence::Required,
            is_new_cluster: self.observer.existence == Existence::New,
        };
        let request =
            ApplyRequest { replace, history: &history, is_partly_destroyed, certificates: certificates.as_ref(), past };
        let mut plan = self
            .decide_or_diagnose(&mut live, events, |input, gathered| apply::plan(input, &request, gathered))
            .await?;
        first_member::attach(&mut plan, self.history.unfinished_pass());
        self.observer.warn_if_partly_destroyed(&mut plan, &live);
        self.observer.warn_of_undone_runs(&mut plan, &live.observation.inventory);
        add_pending_work(&self.observer, &mut plan, &live);
        if let Some(registry) = self.history.registry {
            shared_binary::accept_if_declared(&mut plan, &live.observation.inventory, &registry.clusters);
        }
        Box::pin(self.add_left_drift(&mut plan, &mut live, drift_basis, certificates)).await;
        if !plan.kind.changes_members() {
            self.observer.drop_absent(&mut live);
        }
        Ok(Planned { plan: self.with_adjusted_estimates(plan), live })
    }

    /// Plans the change that a rehearsal makes. That of an external cluster is never applied, but can be rehearsed.
    pub(crate) async fn plan_rehearsal(&self, events: Events<'_>) -> Result<Planned, SessionError> {
        if self.cluster.runtime.has_hosts() {
            return self.plan_apply(&[], Vec::new(), events).await;
        }
        let mut live = self.observer.observe(Toggle::Off).await?;
        let plan = self.decide_or_diagnose(&mut live, events, crate::plan::commands::external::for_rehearsal).await?;
        Ok(Planned { plan, live })
    }

    /// Observes the cluster, and plans a rolling restart or a defragmentation.
    pub(crate) async fn plan_maintenance(&self, job: Job<'_>, events: Events<'_>) -> Result<Planned, SessionError> {
        let needs_files = if job.restarts() { NeedsFiles::Yes } else { NeedsFiles::No };
        let mut live = self
            .observer
            .observe_with(needs_files, Purpose::Plan, Scope::Present, self.cluster.rollout.compare_hashes)
            .await?;
        self.observer.require_not_partly_destroyed(&live).map_err(SessionError::Refused)?;
        let plan = self
            .decide_or_diagnose(&mut live, events, |input, gathered| maintenance::decide(input, job, gathered))
            .await?;
        Ok(self.finish_rolling_plan(plan, live))
    }

    /// Adds what earlier runs have left to the plan of a rolling pass: their pause, their pending work and their pace.
    pub(in crate::session) fn finish_rolling_plan(&self, mut plan: Plan, live: Live) -> Planned {
        first_member::attach(&mut plan, self.history.unfinished_pass());
        add_pending_work(&self.observer, &mut plan, &live);
        Planned { plan: self.with_adjusted_estimates(plan), live }
    }

    /// Observes the cluster, and plans the restart of the members whose raft counts stale voters.
    pub(crate) async fn plan_voter_correction(&self, events: Events<'_>) -> Result<Planned, SessionError> {
        let mut live = self.observer.observe_hosts(Scope::Present, Toggle::Off).await?;
        let plan = self.decide_or_diagnose(&mut live, events, correct_voters::decide).await?;
        Ok(Planned { plan, live })
    }

    /// Adjusts the estimates using recent runs of the same kind. Unreadable runs are skipped.
    pub(in crate::session) fn with_adjusted_estimates(&self, mut plan: Plan) -> Plan {
        // The pace of these runs says nothing about the version changes that they forecast.
        if plan.is_empty()
            || plan.kind.changes_members()
            || (plan.kind.is_phase_of_apply() && plan.kind.is_maintenance())
        {
            return plan;
        }
        let ids = self.history.state.run_ids().unwrap_or_default();
        let runs = ids.iter().rev().take(MAX_RUNS_SEARCHED).filter_map(|id| self.history.state.run(id).ok());
        let is_similar = |past: &Plan| past.cluster == plan.cluster && past.kind == plan.kind;
        let similar = runs.filter(|run| run.plan.as_ref().is_ok_and(is_similar)).take(MAX_PAST_RUNS);
        let past: Vec<StepTook> = similar.filter_map(|run| run.state()).flat_map(|run| steps_took(&run)).collect();
        pace::correct(&mut plan, &past);
        plan
    }

    /// Observes the cluster for a saved plan, and refuses the plan if its basis has changed.
    pub async fn reopen(&self, saved: &Plan, events: Events<'_>) -> Result<Live, SessionError> {
        check_declares(self.cluster, saved)?;
        let scope = if saved.kind.changes_members() { Scope::Membership } else { Scope::Present };
        let had_hosts = saved.basis.members.values().any(|member| member.binary_path.is_some());
        let needs_files = if had_hosts { NeedsFiles::Yes } else { NeedsFiles::No };
        let mut live = self.observer.observe_with(needs_files, Purpose::Plan, scope, Toggle::Off).await?;
        if saved.kind.rolls_back() {
            live.intent = rollback_intent(saved.steps().any(|step| step.action.data_replacement().is_some()));
        }
        self.observer.require_identity(&live, live.intent)?;
        if scope == Scope::Membership {
            self.observer.observe_new_members(&mut live.observation, &live.hosts).await;
        }
        let differences = changed_since(saved, &live.observation.inventory);
        if !differences.is_empty() {
            return Err(SessionError::Stale(differences));
        }
        if let Some(run) = self.applied_by(saved)? {
            return Err(SessionError::Stale(vec![format!("run {run} has already applied this plan")]));
        }
        let wanted = saved.releases.iter().map(|pin| (pin.version.clone(), pin.arch.clone())).collect();
        let changed = |input: &Input<'_>, gathered: &Gathered| {
            // The cluster may only appear to be absent, because a disk is missing.
            if saved.kind.creates_cluster() {
                refused_anyway(refused_creation(input))?;
                let is_meant = |note: &Note| note.is(PlanRule::ClusterIsNew) || note.is(PlanRule::CreatedAgain);
                identity::check_creation(input, saved.warnings.iter().any(is_meant))?;
            }
            let changed = gathered.with_releases(input, &wanted, |input| basis::changed_releases(saved, input))?;
            if changed.is_empty() {
                // The plan may have been made on a controller of another architecture.
                gathered.pin_test_restore_releases(input, saved.clone())?;
            }
            Ok(changed)
        };
        let changed = self.decide(&mut live, events, changed).await?;
        if changed.is_empty() { Ok(live) } else { Err(SessionError::Stale(changed)) }
    }

    /// Returns the run that already applied this plan. The basis alone is not enough, because the cluster may be back
    /// at the same versions with different data.
    fn applied_by(&self, saved: &Plan) -> Result<Option<String>, SessionError> {
        let digest = saved.id();
        let applied_plan = |run: &StoredRun| {
            let started = run.journal.lines.first().map(|line| &line.entry);
            // An edit of the file gives the same plan another ID.
            let same = matches!(started, Some(Entry::RunStarted { plan, .. }) if *plan == digest)
                || run.plan.as_ref().is_ok_and(|plan| {
                    // Under -check-spec, the run has a plan of its own, with the time of the saved plan's observation.
                    let is_dated = saved.basis.looked_at.is_some();
                    plan.basis == saved.basis && plan.kind == saved.kind && (is_dated || plan.summary == saved.summary)
                });
            same && has_succeeded(run)
        };
        let mut runs = changing_runs(self.history.state, &self.cluster.name)?;
        Ok(runs.find_map(|(id, run)| run.ok().filter(applied_plan).map(|_| id)))
    }

    /// Returns the facts in the plan's basis that have changed, such as while the user was deciding whether to approve
    /// it. Observes again over the open connections.
    pub async fn changed_since(&self, plan: &Plan, live: &Live) -> Vec<String> {
        let cluster = self.cluster.with_absent();
        let mut observation = self.observer.observe_again(Purpose::Plan, &cluster, &live.hosts).await;
        if live.scope == Scope::Membership {
            self.observer.observe_new_members(&mut observation, &live.hosts).await;
        }
        changed_since(plan, &observation.inventory)
    }
}

/// Refuses a plan that was made from another declaration of the cluster.
pub(crate) fn check_declares(cluster: &Cluster, saved: &Plan) -> Result<(), SessionError> {
    let mut declared = cluster.sealed();
    // A plan that leaves a created member's files and tools alone does less than the spec allows, and nothing else.
    if declared.runtime.is_managed() && saved.declared.rollout.settings == SettingsPolicy::Keep {
        declared.rollout.settings = SettingsPolicy::Keep;
    }
    if declared.runtime.is_managed() && saved.declared.tools == ToolPolicy::Keep {
        declared.tools = ToolPolicy::Keep;
    }
    // The same holds for one that waits longer after each member than any evidence takes by default.
    if declared.rollout.awaits_evidence && saved.declared.rollout.soak >= Span::from_secs(10) {
        declared.rollout.awaits_evidence = false;
        declared.rollout.soak = saved.declared.rollout.soak;
    }
    if let Some((own, saved)) = declared.certificates.as_mut().zip(saved.declared.certificates.as_ref()) {
        own.adopt_sealed_keys(saved);
    }
    if saved.declared == declared {
        return Ok(());
    }
    let before = serde_json::json!(saved.declared);
    let now = serde_json::json!(declared);
    let all = [&before, &now].into_iter().filter_map(serde_json::Value::as_object).flat_map(serde_json::Map::keys);
    let changed: std::collections::BTreeSet<&str> =
        all.map(String::as_str).filter(|part| before[part] != now[part]).collect();
    let changed = crate::units::listed(changed);
    Err(SessionError::Stale(vec![format!(
        "the spec has changed since the plan was made, in the {changed} of {}",
        saved.cluster
    )]))
}

fn steps_took(run: &RunState) -> Vec<StepTook> {
    let done = run.plan.steps().filter(|step| run.has_done(step.id));
    let took = |step: &Step| Duration::from_millis(run.step(step.id).took_ms);
    done.map(|step| StepTook { step: step.clone(), db_size: run.plan.summary.db_size, took: took(step) }).collect()
}

fn changed_since(plan: &Plan, inventory: &Inventory) -> Vec<String> {
    let mut now = basis::from_inventory(inventory);
    // Each of its writes is conditional, and it restarts no member, so it depends only on which cluster responds.
    if plan.kind == Kind::RestoreKeys {
        now = Basis { cluster_id: now.cluster_id, ..plan.basis.clone() };
    }
    let mut differences = basis::differences(&plan.basis, &now);
    differences.extend(data_swap::differs(plan, inventory));
    if plan.lacks_carry_over() {
        differences.push(format!("quorate {} has made the plan, and did not keep what clients hold", plan.made_by));
    }
    differences
}

pub(in crate::session) fn rollback_intent(replaces_data: bool) -> Intent {
    if replaces_data { Intent::ReplaceData } else { Intent::Change }
}
