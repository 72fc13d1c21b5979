//! Read-only observations for `status` and `drift`.

use std::time::Duration;

use super::maintain::track_dispute;
use crate::drift::status::{self, Status};
use crate::drift::{self, Check, Drift};
use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::health::causes::{Cause, crash_loop};
use crate::health::cluster::is_without_data;
use crate::observe::{Purpose, auth};
use crate::plan::commands::cure_trial::may_list_absent_member;
use crate::session::base::{SessionError, run_under_way};
use crate::session::observation::LargeData;
use crate::session::observation::{NeedsFiles, Observer, Scope, lookups, run_on_hosts};
use crate::session::planning::restore_outlook::restore_outlook;
use crate::session::planning::{drift_input, observe_certificates};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{Cluster, Toggle};
use crate::units::{Hinted, MemberName, Problem, Span, Timestamp, group_pairs};

/// Long enough for an election, or a member's shutdown, to finish.
pub(in crate::session) const RECHECK_DELAY: Duration = Duration::from_secs(2);

/// How long `status` waits for etcd to respond.
pub(crate) const STATUS_TIMEOUT: Span = Span::from_secs(2);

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

/// Returns the status of each member.
pub async fn check_status(observer: &Observer<'_>) -> Result<Status, SessionError> {
    let mut found = observe_health(observer, Depth::Health).await?;
    let is_transient = observer.diagnose(&found.inventory).iter().any(Cause::may_be_transient);
    if is_transient || !crash_loop::unsettled(&found.inventory).is_empty() {
        found = observe_until_settled(observer, found, Depth::Health).await?;
    }
    let status = status_with(observer, &found.inventory, &|causes| revise_advice_on(observer, &found, causes));
    if status.no_host_reached() { Err(nothing_observed_error(observer.cluster, &found.inventory)) } else { Ok(status) }
}

fn revise_advice_on(observer: &Observer<'_>, found: &Found, causes: &mut [Cause]) {
    let certificates = found.certificates.as_ref().and_then(|observed| observed.as_ref().ok());
    observer.revise_advice(found.for_plans.as_ref().unwrap_or(&found.inventory), certificates, None, causes);
}

pub(super) fn status_with(observer: &Observer<'_>, inventory: &Inventory, revise: drift::ReviseAdvice<'_>) -> Status {
    let knowledge = &observer.modules.knowledge;
    let now = Timestamp::now();
    let mut status = status::with_baseline(
        observer.cluster,
        observer.drift,
        inventory,
        knowledge,
        observer.history.baseline(),
        &drift::Extras { history: observer.run_history(inventory), revise_advice: Some(revise), ..Default::default() },
        now,
    );
    // A user who cannot read the state can still check the cluster.
    status.under_way = run_under_way(observer.state).unwrap_or_default().or_else(|| run_on_hosts(inventory));
    status.holds.extend(observer.history.current_holds(inventory).unwrap_or_default());
    status
}

/// Observes again with more patience, and a few more times while a member may be between two crashes.
async fn observe_until_settled(
    observer: &Observer<'_>,
    mut earlier: Found,
    depth: Depth,
) -> Result<Found, SessionError> {
    let patient = observer.clone().with_etcd_timeout((observer.etcd_timeout.duration() * 2).into());
    for delay in [RECHECK_DELAY, crash_loop::DELAY, crash_loop::DELAY] {
        tokio::time::sleep(delay).await;
        let mut later = observe_health(&patient, depth).await?;
        let is_settled = crash_loop::settle(&earlier.inventory, &mut later.inventory);
        earlier = later;
        if is_settled {
            break;
        }
    }
    Ok(earlier)
}

async fn observe_health(observer: &Observer<'_>, depth: Depth) -> Result<Found, SessionError> {
    let started_at = Timestamp::now();
    let mut live = observer.check().await?;
    if depth == Depth::Spec {
        Box::pin(observer.consult_backups(&mut live)).await;
    }
    Box::pin(observer.look_for_forks(&mut live)).await;
    let large = if depth == Depth::Spec { LargeData::WhenDue } else { LargeData::AsRecorded };
    Box::pin(observer.add_declared_hashes(&mut live.observation, large)).await;
    if depth == Depth::Spec && observer.cluster.updates_kubeadm {
        lookups::kubeadm_config(&mut live.observation.inventory, &live.hosts).await;
    }
    if depth == Depth::Spec && observer.cluster.auth.is_some() {
        auth::look_up(observer.cluster, &mut live.observation).await;
    }
    let mut inventory = live.observation.inventory.clone();
    let has_member_down = inventory.members.iter().any(|view| view.etcd.known().is_none());
    let has_absent_entry = observer.cluster.runtime.has_hosts() && may_list_absent_member(observer.cluster, &inventory);
    let has_advice = || has_member_down || has_absent_entry || !observer.diagnose(&inventory).is_empty();
    let mut certificates = None;
    if observer.cluster.certificates.is_some() && (depth == Depth::Spec || has_advice()) {
        certificates = observe_certificates(observer.cluster, &live, &[]).await.map_err(reason).transpose();
    }
    let mut for_plans = None;
    if has_member_down {
        Box::pin(observer.observe_new_members(&mut live.observation, &live.hosts)).await;
        for_plans = Some(live.observation.inventory.clone());
    }
    live.close().await;
    if has_absent_entry {
        let absent =
            Cluster { members: observer.cluster.absent.clone(), absent: Vec::new(), ..observer.cluster.clone() };
        let observed = Box::pin(observer.observe_without_locks(&absent)).await;
        for_plans.get_or_insert_with(|| inventory.clone()).members.extend(observed.members);
    }
    if !observer.cluster.absent.is_empty() && is_without_data(&Survey::from_inventory(&inventory)) {
        inventory.running_absent = running_absent_members(observer).await?;
    }
    Ok(Found { started_at, inventory, certificates, for_plans })
}

async fn running_absent_members(observer: &Observer<'_>) -> Result<Vec<MemberName>, SessionError> {
    let live = observer.observe_with(NeedsFiles::No, Purpose::Check, Scope::Membership, Toggle::Off).await?;
    let survey = Survey::from_inventory(&live.observation.inventory);
    let running = survey.members.iter().filter(|member| member.has_process() && observer.is_absent(&member.view.name));
    let names = running.map(|member| member.view.name.clone()).collect();
    live.close().await;
    Ok(names)
}

/// Checks for drift and health problems. Nothing is downloaded: binaries are compared only with cached releases. A
/// finding that may be transient, or a check that a compaction or a timeout has spoiled, is reported only if it persists in a second check.
pub async fn check_drift(observer: &Observer<'_>) -> Result<Drift, SessionError> {
    let since = std::time::Instant::now();
    let found = observe_health(observer, Depth::Spec).await?;
    let drift = drift_of(observer, &found).await?;
    let may_have_timed_out = drift.is_none() && !drift.is_clear() && since.elapsed() > observer.etcd_timeout.duration();
    let lacks_hash =
        drift.is_none() && drift.unknown().all(|result| result.check == Check::DataEqual) && !drift.is_clear();
    if !lacks_hash && !may_have_timed_out && !drift.findings.iter().any(|finding| finding.rule.may_be_transient()) {
        return Ok(drift);
    }
    drift_of(observer, &observe_until_settled(observer, found, Depth::Spec).await?).await
}

async fn drift_of(observer: &Observer<'_>, found: &Found) -> Result<Drift, SessionError> {
    let Found { started_at, inventory, certificates, .. } = found;
    let releases = drift_input::releases_in_cache(&observer.history, inventory).await;
    let owed = observer.history.owed().map_err(reason).transpose();
    let memory = drift_input::with_store(drift_input::memory_of_state(&observer.history), &observer.store, inventory);
    if let Err(error) = track_dispute(&observer.history, inventory) {
        tracing::debug!(%error, "cannot record how the members differ");
    }
    let input = drift_input::input(observer, inventory, &releases, &memory);
    let mut drift = drift::find(
        &input,
        &drift::Extras {
            certificates: certificates.as_ref(),
            owed,
            history: observer.run_history(inventory),
            restore: Some(restore_outlook(observer, inventory)),
            revise_advice: Some(&|causes| revise_advice_on(observer, found, causes)),
        },
    );
    drift.under_way = drift.under_way.or_else(|| run_on_hosts(inventory));
    if let Some(run) = &drift.under_way {
        drift.mute(&observer.history.scope_of_run(run, inventory, *started_at));
    }
    if drift.no_host_reached() && inventory.members.iter().all(|view| view.pod.is_none()) {
        return Err(nothing_observed_error(observer.cluster, inventory));
    }
    Ok(drift)
}

pub(super) fn nothing_observed_error(cluster: &Cluster, inventory: &Inventory) -> SessionError {
    let reasons = members_by_reason(inventory).into_iter().map(|(why, names)| format!("{}: {why}", names.join(", ")));
    // With hosts, the error gives one fix for all members.
    let mut fixes = Vec::new();
    if !cluster.runtime.has_hosts() {
        fixes = Survey::from_inventory(inventory).failure_hints();
    }
    if cluster.runtime.best_access() == MemberAccess::EtcdApi {
        fixes.push("check that the members run, and that their client URLs can be reached".into());
    }
    let why = Problem::observed(reasons.collect::<Vec<_>>().join("; ")).fixes(fixes);
    SessionError::NothingSeen { cluster: cluster.name.clone(), why }
}

/// Groups the members whose host was not observed, so that a jump host that is down is reported once.
fn members_by_reason(inventory: &Inventory) -> Vec<(&str, Vec<&str>)> {
    group_pairs(inventory.members.iter().filter_map(|view| {
        let why = view.host.why()?;
        Some((why.strip_prefix(&format!("{}: ", view.host_label)).unwrap_or(why), view.name.as_str()))
    }))
}
