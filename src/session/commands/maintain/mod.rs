//! Observes a cluster for `maintain`, and plans one chore.

pub(crate) mod round;
pub(crate) mod visit;

use super::drift::RECHECK_DELAY;
use super::reboot::{RebootScope, decide_reboot, observe_boots};
use crate::diff::certificates::Observed;
use crate::facts::inventory::Inventory;
use crate::health::causes::{Cause, CauseKind, crash_loop};
use crate::observe::Purpose;
use crate::plan::commands::reboot::Boots;
use crate::plan::commands::unattended::{
    self, Agenda, Cadence, Chore, Dispute, DueChore, Fault, FaultKind, Owed, Situation,
};
use crate::plan::model::Plan;
use crate::session::base::{Events, SessionError, run_under_way};
use crate::session::observation::LargeData;
use crate::session::observation::{Live, NeedsFiles, Observer, Scope, run_on_hosts};
use crate::session::planning::{Planned, Planner, edited_members, observe_certificates, observe_holds};
use crate::session::stored::ClusterHistory;
use crate::spec::maintenance::Maintenance;
use crate::spec::model::Toggle;
use crate::state::MaintenanceRecord;
use crate::units::{Invocation, Timestamp};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MaintenanceCheck {
    /// The cluster has no `maintenance` block.
    NotDeclared,
    RunUnderWay {
        run: String,
        /// What the cluster needs, as far as that can be seen during the run.
        agenda: Agenda,
    },
    Agenda(Agenda),
}

struct Inspection {
    live: Live,
    certificates: Option<Observed>,
    boots: Boots,
    owed: Vec<Owed>,
    agenda: Agenda,
}

/// Finds out what is due. It takes no lock, so that a frequent check keeps no other command waiting.
pub(crate) async fn check_maintenance(
    observer: &Observer<'_>,
    cadence: Cadence,
) -> Result<MaintenanceCheck, SessionError> {
    let Some(policy) = maintenance_policy(&observer.history, cadence)? else {
        return Ok(MaintenanceCheck::NotDeclared);
    };
    let Inspection { live, agenda, .. } = inspect(observer, &policy, cadence, None).await?;
    let on_hosts = run_on_hosts(&live.observation.inventory);
    live.close().await;
    Ok(match run_under_way(observer.state)?.or(on_hosts) {
        Some(run) if !agenda.is_idle() => MaintenanceCheck::RunUnderWay { run, agenda },
        _ => MaintenanceCheck::Agenda(agenda),
    })
}

/// Plans a chore under the locks, for the members that need it by now. Also returns the agenda as it is now.
pub(crate) async fn plan_chore(
    planner: &Planner<'_>,
    chore: Chore,
    cadence: Cadence,
    events: Events<'_>,
) -> Result<(Option<Planned>, Agenda), SessionError> {
    let Some(policy) = maintenance_policy(&planner.history, cadence)? else { return Ok((None, Agenda::default())) };
    let mut inspection = inspect(&planner.observer, &policy, cadence, Some(chore)).await?;
    let due = inspection.agenda.due.iter().find(|due| due.chore == chore).cloned();
    let plan = match &due {
        Some(due) => decide_chore(planner, due, &mut inspection, events).await?,
        None => None,
    };
    let Inspection { live, agenda, .. } = inspection;
    let Some(mut plan) = plan else {
        live.close().await;
        return Ok((None, agenda));
    };
    plan.request.is_unattended = true;
    plan.request.ignores_window =
        due.is_some_and(|due| due.is_urgent) && plan.steps().all(|step| step.action.disrupts().is_none());
    // Nobody is there to decide, so the job is left to its own command.
    plan.require_decided(|| Invocation::new(plan.approving_arguments())).map_err(SessionError::Refused)?;
    Ok((Some(Planned { plan: planner.with_adjusted_estimates(plan), live }), agenda))
}

/// A person may have the owed turns finished in a cluster that allows no unattended work.
fn maintenance_policy(history: &ClusterHistory<'_>, cadence: Cadence) -> Result<Option<Maintenance>, SessionError> {
    if history.cluster.maintenance.is_some() || cadence != Cadence::Attended {
        return Ok(history.cluster.maintenance.clone());
    }
    Ok(history.owed()?.filter(|owed| !owed.is_empty()).map(|_| Maintenance::default()))
}

async fn decide_chore(
    planner: &Planner<'_>,
    DueChore { chore, members, .. }: &DueChore,
    Inspection { live, certificates, boots, owed, .. }: &mut Inspection,
    events: Events<'_>,
) -> Result<Option<Plan>, SessionError> {
    let decided = match (chore, members.as_slice(), certificates.as_ref()) {
        (Chore::Replace, [member], certificates) => {
            planner
                .decide(live, events, |input, gathered| {
                    unattended::decide_replacement(input, member, certificates, gathered)
                })
                .await
        }
        (Chore::Finish, _, _) => {
            let turns: Vec<_> = owed.iter().filter_map(Owed::turn).collect();
            planner.decide(live, events, |input, gathered| unattended::decide_finish(input, &turns, gathered)).await
        }
        (Chore::Renew, _, Some(certificates)) => {
            planner
                .decide(live, events, |input, gathered| unattended::decide_renewal(input, certificates, gathered))
                .await
        }
        (Chore::Defrag, _, _) => {
            planner.decide(live, events, |input, gathered| unattended::decide_defrag(input, members, gathered)).await
        }
        (Chore::Reboot, _, _) => {
            // The other hosts that ask for it have to wait.
            for (name, boot) in boots.iter_mut() {
                if let Ok(boot) = boot {
                    boot.is_required = Some(members.contains(name));
                }
            }
            return decide_reboot(planner, live, boots, RebootScope::Unattended, events).await;
        }
        _ => return Ok(None),
    };
    decided.map(Some)
}

/// `chore` is the one that is about to be planned.
async fn inspect(
    observer: &Observer<'_>,
    policy: &Maintenance,
    cadence: Cadence,
    chore: Option<Chore>,
) -> Result<Inspection, SessionError> {
    let mut live = Box::pin(observe_settled(observer, chore)).await?;
    Box::pin(observer.look_for_forks(&mut live)).await;
    observer.require_identity(&live, live.intent)?;
    let inventory = &live.observation.inventory;
    let certificates = match policy.renew_certificates || chore == Some(Chore::Replace) {
        true => observe_certificates(observer.cluster, &live, &[]).await?,
        false => None,
    };
    let boots = if policy.reboot_if_required { observe_boots(observer.cluster, &live).await } else { Boots::new() };
    let holds = observe_holds(&observer.history, &live).await?;
    let faults: Vec<Fault> = observer.diagnose(inventory).into_iter().map(fault_of).collect();
    let unfinished_run = observer.history.unfinished_attended_run()?;
    let ledger = observer.history.ledger()?.unwrap_or_default();
    let owed = ledger.owed_in(observer.cluster);
    let dispute = track_dispute(&observer.history, inventory)?;
    let situation = Situation {
        cluster: observer.cluster,
        inventory,
        knowledge: &observer.modules.knowledge,
        faults: &faults,
        certificates: certificates.as_ref(),
        boots: &boots,
        holds: &holds,
        edited: &edited_members(observer, inventory),
        owed: &owed,
        replacements: &ledger.replacements,
        dispute: dispute.as_ref(),
        recent: &observer.history.recent_runs()?,
        unfinished_run: unfinished_run.as_deref(),
        cadence,
        now: Timestamp::now(),
    };
    let agenda = unattended::agenda(policy, &situation);
    Ok(Inspection { live, certificates, boots, owed, agenda })
}

/// Adds an observation to the record of how the members' data differs, if the cluster heals itself.
pub(in crate::session) fn track_dispute(
    history: &ClusterHistory<'_>,
    inventory: &Inventory,
) -> Result<Option<Dispute>, SessionError> {
    if !history.cluster.maintenance.as_ref().is_some_and(|policy| policy.replace_damaged) {
        return Ok(None);
    }
    let cluster = &history.cluster.name;
    let record = MaintenanceRecord::Dispute;
    let before = history.state.read_record(cluster, record)?;
    let now = Dispute::track(before.clone(), inventory);
    match &now {
        _ if now == before => {}
        Some(dispute) => history.state.write_record(cluster, record, dispute)?,
        None => history.state.delete_record(cluster, record)?,
    }
    Ok(now)
}

/// Observes again during an election, and while a member may be between two crashes.
async fn observe_settled(observer: &Observer<'_>, chore: Option<Chore>) -> Result<Live, SessionError> {
    let mut live = observe_for(observer, chore).await?;
    let is_transient = observer.diagnose(&live.observation.inventory).iter().any(Cause::may_be_transient);
    if !is_transient && crash_loop::unsettled(&live.observation.inventory).is_empty() {
        return Ok(live);
    }
    for delay in [RECHECK_DELAY, crash_loop::DELAY, crash_loop::DELAY] {
        let earlier = live.observation.inventory.clone();
        live.close().await;
        tokio::time::sleep(delay).await;
        live = observe_for(observer, chore).await?;
        if crash_loop::settle(&earlier, &mut live.observation.inventory) {
            break;
        }
    }
    Ok(live)
}

async fn observe_for(observer: &Observer<'_>, chore: Option<Chore>) -> Result<Live, SessionError> {
    let purpose = if chore.is_some() { Purpose::Plan } else { Purpose::Check };
    let mut live = observer.observe_with(NeedsFiles::No, purpose, Scope::Present, Toggle::Off).await?;
    // A job that is refused or vetoed is planned in every round, so the comparison of a large database is left to its run.
    if chore == Some(Chore::Replace) {
        Box::pin(observer.add_hashes(&mut live.observation, LargeData::Now)).await;
    } else {
        Box::pin(observer.add_declared_hashes(&mut live.observation, LargeData::AsRecorded)).await;
    }
    Ok(live)
}

fn fault_of(cause: Cause) -> Fault {
    let kind = match cause.kind {
        CauseKind::DatabaseDamaged | CauseKind::WalDamaged | CauseKind::DataDiffers => FaultKind::Damaged,
        CauseKind::Stopped => FaultKind::Stopped,
        CauseKind::QuotaReached => FaultKind::QuotaReached,
        CauseKind::Removed
        | CauseKind::NotAdded
        | CauseKind::VoterNeverStarted
        | CauseKind::LearnerNeverStarted
        | CauseKind::LearnerNotPromoted => FaultKind::HalfReplaced,
        _ => FaultKind::Other,
    };
    Fault { kind, members: cause.members, summary: cause.summary }
}
