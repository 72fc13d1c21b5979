//! Observes a cluster for `maintain`, and plans one chore.

use time::OffsetDateTime;

use crate::diagnosis::{Cause, CauseKind, crash_loop};
use crate::diff::certificates::Observed;
use crate::drift::compares_hashes;
use crate::observe::Purpose;
use crate::plan::reboot::Boots;
use crate::plan::unattended::{self, Agenda, Chore, Fault, FaultKind, Situation};
use crate::session::drift::{RECHECK_DELAY, run_on_hosts};
use crate::session::observe::Scope;
use crate::session::prelude::*;
use crate::session::{Planned, RebootScope, run_under_way};
use crate::spec::maintenance::Maintenance;

/// Whether `maintain` runs once, or repeats by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cadence {
    Once,
    Service,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MaintenanceCheck {
    /// The cluster has no `maintenance` block.
    NotDeclared,
    RunUnderWay {
        run: String,
    },
    Agenda(Agenda),
}

struct Inspection {
    live: Live,
    certificates: Option<Observed>,
    boots: Boots,
    agenda: Agenda,
}

impl Session {
    /// Finds out what is due. It takes no lock, so that a frequent check keeps no other command waiting.
    pub(crate) async fn check_maintenance(&self, cadence: Cadence) -> Result<MaintenanceCheck, SessionError> {
        let Some(policy) = &self.cluster.maintenance else { return Ok(MaintenanceCheck::NotDeclared) };
        let Inspection { live, agenda, .. } = self.inspect(policy, cadence, None).await?;
        let on_hosts = run_on_hosts(&live.observation.inventory);
        live.close().await;
        Ok(match run_under_way(&self.state)?.or(on_hosts) {
            Some(run) if agenda != Agenda::default() => MaintenanceCheck::RunUnderWay { run },
            _ => MaintenanceCheck::Agenda(agenda),
        })
    }

    /// Plans a chore under the locks. If it is no longer due, returns the agenda as it is now.
    pub(crate) async fn plan_chore(
        &self,
        chore: Chore,
        cadence: Cadence,
        events: Events<'_>,
    ) -> Result<Result<Planned, Agenda>, SessionError> {
        let Some(policy) = &self.cluster.maintenance else { return Ok(Err(Agenda::default())) };
        let Inspection { mut live, certificates, boots, agenda } = self.inspect(policy, cadence, Some(chore)).await?;
        let members = agenda.due.iter().find(|due| due.chore == chore).map(|due| due.members.as_slice());
        let plan = match (chore, members, certificates.as_ref()) {
            (Chore::Replace, Some([member]), certificates) => {
                let decided = self.decide(&mut live, events, |input, gathered| {
                    unattended::decide_replacement(input, member, certificates, gathered)
                });
                Some(decided.await?)
            }
            (Chore::Renew, Some(_), Some(certificates)) => {
                let decided = self.decide(&mut live, events, |input, gathered| {
                    unattended::decide_renewal(input, certificates, gathered)
                });
                Some(decided.await?)
            }
            (Chore::Defrag, Some(members), _) => {
                let decided = self
                    .decide(&mut live, events, |input, gathered| unattended::decide_defrag(input, members, gathered));
                Some(decided.await?)
            }
            (Chore::Reboot, Some(_), _) => {
                self.decide_reboot(&mut live, &boots, RebootScope::Unattended, events).await?
            }
            _ => None,
        };
        let Some(plan) = plan else {
            live.close().await;
            return Ok(Err(agenda));
        };
        Ok(Ok(Planned { plan: Plan { is_unattended: true, ..self.with_adjusted_estimates(plan) }, live }))
    }

    /// `chore` is the one that is about to be planned.
    async fn inspect(
        &self,
        policy: &Maintenance,
        cadence: Cadence,
        chore: Option<Chore>,
    ) -> Result<Inspection, SessionError> {
        let live = Box::pin(self.observe_settled(chore)).await?;
        self.require_identity(&live, live.intent)?;
        let inventory = &live.observation.inventory;
        let certificates = match policy.renew_certificates || chore == Some(Chore::Replace) {
            true => self.observe_certificates(&live, &[]).await?,
            false => None,
        };
        let boots = if policy.reboot_if_required { self.observe_boots(&live).await } else { Boots::new() };
        let faults: Vec<Fault> = self.diagnose(inventory).into_iter().map(fault_of).collect();
        let unfinished_run = self.unfinished_attended_run()?;
        let situation = Situation {
            cluster: &self.cluster,
            inventory,
            knowledge: &self.modules.knowledge,
            faults: &faults,
            certificates: certificates.as_ref(),
            boots: &boots,
            recent: &self.recent_runs()?,
            unfinished_run: unfinished_run.as_deref(),
            is_service: cadence == Cadence::Service,
            now: OffsetDateTime::now_utc(),
        };
        let agenda = unattended::agenda(policy, &situation);
        Ok(Inspection { live, certificates, boots, agenda })
    }

    /// Observes again during an election, and while a member may be between two crashes.
    async fn observe_settled(&self, chore: Option<Chore>) -> Result<Live, SessionError> {
        let mut live = self.observe_for(chore).await?;
        let is_transient = self.diagnose(&live.observation.inventory).iter().any(Cause::may_be_transient);
        if !is_transient && crash_loop::unsettled(&live.observation.inventory).is_empty() {
            return Ok(live);
        }
        for delay in [RECHECK_DELAY, crash_loop::DELAY, crash_loop::DELAY] {
            let earlier = live.observation.inventory.clone();
            live.close().await;
            tokio::time::sleep(delay).await;
            live = self.observe_for(chore).await?;
            if crash_loop::settle(&earlier, &mut live.observation.inventory) {
                break;
            }
        }
        Ok(live)
    }

    async fn observe_for(&self, chore: Option<Chore>) -> Result<Live, SessionError> {
        let purpose = if chore.is_some() { Purpose::Plan } else { Purpose::Check };
        let mut live = self.observe_in(purpose, Scope::Present, Toggle::Off).await?;
        let is_compared = match chore {
            None => compares_hashes(&self.drift, &live.observation.inventory),
            Some(Chore::Replace) => true,
            Some(_) => self.cluster.rollout.compare_hashes == Toggle::On,
        };
        if is_compared {
            live.observation.compare_hashes(&self.modules.knowledge).await;
        }
        Ok(live)
    }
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
