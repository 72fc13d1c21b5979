//! Read-only observations for `status` and `drift`.

use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::artifact::{Platform, in_cache};
use crate::backup::log::LogError;
use crate::drift::status::{self, Status};
use crate::drift::{self, Check, Drift, LastRun, Memory, NewestBackup, RunOutcome};
use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::health::causes::{Cause, crash_loop};
use crate::health::cluster::is_without_data;
use crate::journal::{Ending, Entry, stop_signal};
use crate::observe::{Purpose, auth};
use crate::plan::commands::cure_trial::may_list_absent_member;
use crate::plan::declared_releases;
use crate::plan::model::{Plan, ReleasePin};
use crate::session::base::context::Session;
use crate::session::base::error::SessionError;
use crate::session::base::locks::run_under_way;
use crate::session::observation::kubeadm;
use crate::session::observation::observe::PROBE_DEADLINE;
use crate::session::observation::observe::{Scope, run_on_hosts};
use crate::session::planning::packages;
use crate::session::planning::releases::pin;
use crate::session::stored::records::changing_runs;
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{Cluster, Connection, Toggle};
use crate::state::StoredRun;
use crate::units::{Hinted, MemberName, Problem, Span, Timestamp};

/// Long enough for an election, or a member's shutdown, to finish.
pub(in crate::session) const RECHECK_DELAY: Duration = Duration::from_secs(2);

/// How long `status` waits for etcd to respond.
const STATUS_TIMEOUT: Span = Span::from_secs(2);

/// How much an observation reads.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Depth {
    Health,
    /// Also the backups, and the users and certificates if the spec declares them.
    Spec,
}

struct Found {
    started_at: Timestamp,
    inventory: Inventory,
    certificates: Option<Result<crate::diff::certificates::Observed, String>>,
    /// With the empty hosts and the absent members as a plan observes them, if the advice may need that.
    for_plans: Option<Inventory>,
}

/// Returns what has gone wrong, without the hints.
pub(in crate::session) fn reason(error: SessionError) -> String {
    match error {
        SessionError::Refused(refusals) => {
            refusals.into_iter().map(|refusal| refusal.observed).collect::<Vec<_>>().join("; ")
        }
        error => error.problem().observed,
    }
}

impl Session {
    /// Shortens the timeout for unresponsive members, for commands that should return quickly.
    #[must_use]
    pub fn with_short_timeout(self) -> Self {
        Self { etcd_timeout: STATUS_TIMEOUT, ..self }
    }

    /// Describes the timeouts of an observation, for a progress message.
    pub fn describe_timeouts(&self) -> String {
        let connect = self.cluster.members.iter().filter_map(|member| match &member.connection {
            Connection::Ssh(ssh) => Some(ssh.connect_timeout),
            Connection::Local { .. } => None,
        });
        match connect.max() {
            Some(connect) => {
                format!("up to {connect} for an unresponsive host, {} for a member", self.etcd_timeout)
            }
            None => format!("up to {} for an unresponsive member", self.etcd_timeout),
        }
    }

    /// Returns the status of each member.
    pub async fn status(&self) -> Result<Status, SessionError> {
        let mut found = self.observe_health(Depth::Health).await?;
        let is_transient = self.diagnose(&found.inventory).iter().any(Cause::may_be_transient);
        if is_transient || !crash_loop::unsettled(&found.inventory).is_empty() {
            found = self.observe_until_settled(found, Depth::Health).await?;
        }
        let status = self.status_with(&found.inventory, &|causes| self.revise_advice_on(&found, causes));
        if status.no_host_reached() { Err(self.nothing_observed_error(&found.inventory)) } else { Ok(status) }
    }

    fn revise_advice_on(&self, found: &Found, causes: &mut [Cause]) {
        let certificates = found.certificates.as_ref().and_then(|observed| observed.as_ref().ok());
        self.revise_advice(found.for_plans.as_ref().unwrap_or(&found.inventory), certificates, causes);
    }

    pub(in crate::session) fn status_of(&self, inventory: &Inventory) -> Status {
        self.status_with(inventory, &|causes| self.revise_advice(inventory, None, causes))
    }

    fn status_with(&self, inventory: &Inventory, revise: drift::ReviseAdvice<'_>) -> Status {
        let knowledge = &self.modules.knowledge;
        let now = Timestamp::now();
        let mut status = status::with_baseline(
            &self.cluster,
            &self.drift,
            inventory,
            knowledge,
            self.baseline(),
            &drift::Extras { history: self.run_history(inventory), revise_advice: Some(revise), ..Default::default() },
            now,
        );
        // A user who cannot read the state can still check the cluster.
        status.under_way = run_under_way(&self.state).unwrap_or_default().or_else(|| run_on_hosts(inventory));
        status.holds.extend(self.stored_holds().unwrap_or_default());
        status
    }

    /// Observes again with more patience, and a few more times while a member may be between two crashes.
    async fn observe_until_settled(&self, mut earlier: Found, depth: Depth) -> Result<Found, SessionError> {
        for delay in [RECHECK_DELAY, crash_loop::DELAY, crash_loop::DELAY] {
            tokio::time::sleep(delay).await;
            self.is_rechecking.store(true, Ordering::Relaxed);
            let later = self.observe_health(depth).await;
            self.is_rechecking.store(false, Ordering::Relaxed);
            let mut later = later?;
            let is_settled = crash_loop::settle(&earlier.inventory, &mut later.inventory);
            earlier = later;
            if is_settled {
                break;
            }
        }
        Ok(earlier)
    }

    async fn observe_health(&self, depth: Depth) -> Result<Found, SessionError> {
        let started_at = Timestamp::now();
        let mut live = self.observe_in(Purpose::Check, Scope::Present, Toggle::Off).await?;
        if depth == Depth::Spec {
            Box::pin(self.consult_backups(&mut live)).await;
        }
        Box::pin(self.look_for_forks(&mut live)).await;
        if drift::compares_hashes(&self.drift, &live.observation.inventory) {
            live.observation.compare_hashes(&self.modules.knowledge).await;
        }
        if depth == Depth::Spec && self.cluster.updates_kubeadm {
            kubeadm::look_up(&mut live.observation.inventory, &live.hosts).await;
        }
        if depth == Depth::Spec && self.cluster.auth.is_some() {
            auth::look_up(&self.cluster, &mut live.observation).await;
        }
        let mut inventory = live.observation.inventory.clone();
        let has_member_down = inventory.members.iter().any(|view| view.etcd.known().is_none());
        let has_absent_entry = self.cluster.runtime.has_hosts() && may_list_absent_member(&self.cluster, &inventory);
        let has_advice = || has_member_down || has_absent_entry || !self.diagnose(&inventory).is_empty();
        let mut certificates = None;
        if self.cluster.certificates.is_some() && (depth == Depth::Spec || has_advice()) {
            certificates = self.observe_certificates(&live, &[]).await.map_err(reason).transpose();
        }
        let mut for_plans = None;
        if has_member_down {
            Box::pin(self.observe_new_members(&mut live.observation, &live.hosts)).await;
            for_plans = Some(live.observation.inventory.clone());
        }
        live.close().await;
        if has_absent_entry {
            let absent = Cluster { members: self.cluster.absent.clone(), absent: Vec::new(), ..self.cluster.clone() };
            let observed = Box::pin(self.observe_without_locks(&absent)).await;
            for_plans.get_or_insert_with(|| inventory.clone()).members.extend(observed.members);
        }
        if !self.cluster.absent.is_empty() && is_without_data(&Survey::from_inventory(&inventory)) {
            inventory.running_absent = self.running_absent_members().await?;
        }
        Ok(Found { started_at, inventory, certificates, for_plans })
    }

    async fn running_absent_members(&self) -> Result<Vec<MemberName>, SessionError> {
        let live = self.observe_in(Purpose::Check, Scope::Membership, Toggle::Off).await?;
        let survey = Survey::from_inventory(&live.observation.inventory);
        let running = survey.members.iter().filter(|member| member.has_process() && self.is_absent(&member.view.name));
        let names = running.map(|member| member.view.name.clone()).collect();
        live.close().await;
        Ok(names)
    }

    /// Checks for drift and health problems. Nothing is downloaded: binaries are compared only with cached releases. A
    /// finding that may be transient, or a check that a compaction or a timeout has spoiled, is reported only if it persists in a second check.
    pub async fn drift(&self) -> Result<Drift, SessionError> {
        let since = std::time::Instant::now();
        let found = self.observe_health(Depth::Spec).await?;
        let drift = self.drift_of(&found).await?;
        let may_have_timed_out = drift.is_none() && !drift.is_clear() && since.elapsed() > self.etcd_timeout.duration();
        let lacks_hash =
            drift.is_none() && drift.unknown().all(|result| result.check == Check::DataEqual) && !drift.is_clear();
        if !lacks_hash && !may_have_timed_out && !drift.findings.iter().any(|finding| finding.rule.may_be_transient()) {
            return Ok(drift);
        }
        self.drift_of(&self.observe_until_settled(found, Depth::Spec).await?).await
    }

    async fn drift_of(&self, found: &Found) -> Result<Drift, SessionError> {
        let Found { started_at, inventory, certificates, .. } = found;
        let releases = self.releases_in_cache(inventory).await?;
        let owed = self.owed().map_err(reason).transpose();
        let memory = self.load_memory(inventory);
        if let Err(error) = self.track_dispute(inventory) {
            tracing::debug!(%error, "cannot record how the members differ");
        }
        let input = drift::Input {
            cluster: &self.cluster,
            policy: &self.drift,
            inventory,
            knowledge: &self.modules.knowledge,
            releases: &releases,
            memory: &memory,
            now: Timestamp::now(),
        };
        let mut drift = drift::find(
            &input,
            &drift::Extras {
                certificates: certificates.as_ref(),
                owed,
                history: self.run_history(inventory),
                restore: Some(self.restore_outlook(inventory)),
                revise_advice: Some(&|causes| self.revise_advice_on(found, causes)),
            },
        );
        drift.under_way = drift.under_way.or_else(|| run_on_hosts(inventory));
        if let Some(run) = &drift.under_way {
            drift.mute(&self.scope_of_run(run, inventory, *started_at));
        }
        if drift.no_host_reached() && inventory.members.iter().all(|view| view.pod.is_none()) {
            return Err(self.nothing_observed_error(inventory));
        }
        Ok(drift)
    }

    /// Observes for an import, with the users and roles if authentication is enabled.
    pub(in crate::session) async fn observe_once(
        &self,
        purpose: Purpose,
        hashes: Toggle,
    ) -> Result<Inventory, SessionError> {
        let mut live = self.observe_in(purpose, Scope::Present, hashes).await?;
        if live
            .observation
            .inventory
            .members
            .iter()
            .any(|view| view.etcd.known().is_some_and(|etcd| etcd.auth_enabled == Some(true)))
        {
            auth::look_up(&self.cluster, &mut live.observation).await;
        }
        if purpose == Purpose::Plan {
            let members = &mut live.observation.inventory.members;
            packages::look_up(&self.cluster, members, &live.hosts, PROBE_DEADLINE.duration()).await;
        }
        let inventory = live.observation.inventory.clone();
        live.close().await;
        // The next draft may lead to another cluster.
        self.forget_identity();
        Ok(inventory)
    }

    pub(in crate::session) fn nothing_observed_error(&self, inventory: &Inventory) -> SessionError {
        let reasons =
            members_by_reason(inventory).into_iter().map(|(why, names)| format!("{}: {why}", names.join(", ")));
        // With hosts, the error gives one fix for all members.
        let mut fixes = Vec::new();
        if !self.cluster.runtime.has_hosts() {
            fixes = Survey::from_inventory(inventory).failure_hints();
        }
        if self.cluster.runtime.best_access() == MemberAccess::EtcdApi {
            fixes.push("check that the members run, and that their client URLs can be reached".into());
        }
        let why = Problem::observed(reasons.collect::<Vec<_>>().join("; ")).fixes(fixes);
        SessionError::NothingSeen { cluster: self.cluster.name.clone(), why }
    }

    async fn releases_in_cache(&self, inventory: &Inventory) -> Result<Vec<ReleasePin>, SessionError> {
        let cache = self.state.cache_dir();
        let mut found = Vec::new();
        for (version, arch) in declared_releases(&self.cluster, inventory) {
            let release = in_cache(&self.cluster.releases, &version, &Platform::linux(&arch), &cache).await;
            found.extend(release.as_ref().map(pin));
        }
        Ok(found)
    }

    fn load_memory(&self, inventory: &Inventory) -> Memory {
        let newest_backup = newest_backup(inventory);
        // First, because only the next read reports a store that has gone away.
        let as_left = self.baseline();
        let last_run = self.last_changing_run().map_err(|error| error.problem().observed);
        // A store that has just failed is not waited for again.
        let log = match &newest_backup {
            Ok(_) => self.change_log().restorable().map_err(|error| error.problem()),
            Err(error) => Err(error.clone()),
        };
        let log = match log {
            Ok(log) if self.change_log().ends_unsigned(&log.catalog) => {
                let problem = Problem::observed("the change log is not signed by a key in signed_by");
                Err(problem.fix("restart the recorder with such a key"))
            }
            other => other,
        };
        let backup_hints = log.as_ref().err().map(|error| error.fixes.clone()).unwrap_or_default();
        let newest_backup = newest_backup.map_err(|error| error.observed);
        let (log_until, log_damage) = match log {
            Err(error) => (Some(Err(error.observed)), None),
            Ok(log) if log.catalog.is_empty() => (None, None),
            Ok(log) => {
                let until = log.until().ok_or_else(|| LogError::NoLog.to_string());
                (Some(until), Some(log.damage(Timestamp::now())))
            }
        };
        Memory { last_run, newest_backup, backup_hints, log_until, log_damage, as_left }
    }

    /// An unreadable run counts, because it could belong to this cluster and could have changed it.
    fn last_changing_run(&self) -> Result<Option<LastRun>, SessionError> {
        let under_way = run_under_way(&self.state)?;
        let newest = changing_runs(&self.state, &self.cluster.name)?.next();
        Ok(newest.map(|(id, run)| {
            let outcome = match run {
                Ok(run) => match outcome(&run, under_way.as_deref() == Some(id.as_str())) {
                    RunOutcome::UnderWay => RunOutcome::UnderWay,
                    // Routine work changes nothing that a person would have to accept. The ledger has what it has left.
                    _ if run.plan.as_ref().is_ok_and(is_routine) => RunOutcome::Succeeded,
                    outcome => outcome,
                },
                Err(error) => RunOutcome::Unreadable { reason: SessionError::from(error).problem().observed },
            };
            LastRun { id, outcome }
        }))
    }
}

/// Returns the cluster's own newest backup. The observation must have been compared with the backups.
pub(in crate::session) fn newest_backup(inventory: &Inventory) -> Result<Option<NewestBackup>, Problem> {
    let Some(found) = &inventory.identity else { return Ok(None) };
    if let Some(Err(error)) = &found.backups {
        return Err(error.clone());
    }
    Ok(NewestBackup::among(&found.own_backups().collect::<Vec<_>>(), Timestamp::now()))
}

fn is_routine(plan: &Plan) -> bool {
    plan.is_unattended && !plan.kind().changes_members()
}

fn outcome(run: &StoredRun, is_under_way: bool) -> RunOutcome {
    match run.journal.lines.last().map(|line| &line.entry) {
        Some(Entry::RunEnded { ending }) => match ending {
            Ending::Succeeded | Ending::WindowClosed { .. } | Ending::Postponed { .. } => RunOutcome::Succeeded,
            Ending::Held { .. } => RunOutcome::Held,
            Ending::Interrupted { signal } => RunOutcome::Interrupted { signal: signal.clone() },
            Ending::Failed { reason, .. } => RunOutcome::Failed { reason: reason.clone() },
        },
        _ if is_under_way => RunOutcome::UnderWay,
        _ => RunOutcome::Died { after_signal: stop_signal(&run.journal.lines).map(str::to_owned) },
    }
}

/// Groups the members whose host was not observed, so that a jump host that is down is reported once.
fn members_by_reason(inventory: &Inventory) -> Vec<(&str, Vec<&str>)> {
    let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
    for view in &inventory.members {
        let Some(why) = view.host.why() else { continue };
        let reason = why.strip_prefix(&format!("{}: ", view.host_label)).unwrap_or(why);
        match groups.iter_mut().find(|(other, _)| *other == reason) {
            Some((_, names)) => names.push(view.name.as_str()),
            None => groups.push((reason, vec![view.name.as_str()])),
        }
    }
    groups
}
