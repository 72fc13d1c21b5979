//! Plans the recovery from a lost quorum, and proves the survivors that the planner proposes.

use std::collections::BTreeMap;

use crate::erased::{CollectMap as _, join_all};
use crate::execute::ExecuteError;
use crate::execute::event::Event;
use crate::execute::world::{facts_of, site};
use crate::health::causes::crash_loop;
use crate::host::Host;
use crate::journal::{Effect, Entry, FailureCause, Line};
use crate::knowledge::fatal_message;
use crate::observe::data_check::{self, ReadError};
use crate::observe::wal;
use crate::plan::identity::Intent;
use crate::plan::model::{MembershipOperation, StepId};
use crate::plan::needs::{Proof, ProofVerdict};
use crate::plan::recover;
use crate::plan::recover::RecoveryRequest;
use crate::runtime::{Refusal, RuntimeError, Site, TrialOutcome, find_retired, member_runtime};
use crate::session::observe::{Live, Scope};
use crate::session::plan::Planned;
use crate::session::records::{changing_runs, has_succeeded};
use crate::session::{Events, Session, SessionError};
use crate::spec::model::Toggle;
use crate::units::MemberName;

const CRASH_LOOP_RETRIES: usize = 3;

impl Session {
    /// Observes the cluster and the logs of its members, proves a survivor, fetches its release, and plans.
    pub(crate) async fn plan_recovery(
        &self,
        from: Option<MemberName>,
        lost: Vec<MemberName>,
        has_moved_back: bool,
        events: Events<'_>,
    ) -> Result<Planned, SessionError> {
        self.check_supports(super::HostCommand::Recover)?;
        let mut live = self.observe_hosts(Scope::Membership, Toggle::Off).await?;
        // Members that crash in a loop would count as running, and so as a quorum that may be serving.
        for _ in 0..CRASH_LOOP_RETRIES {
            let unsettled = crash_loop::unsettled(&live.observation.inventory);
            if unsettled.is_empty() {
                break;
            }
            live.close().await;
            tokio::time::sleep(crash_loop::DELAY).await;
            live = self.observe_hosts(Scope::Membership, Toggle::Off).await?;
            if crash_loop::unsettled(&live.observation.inventory) == unsettled {
                break;
            }
        }
        live.intent = Intent::Recover;
        Box::pin(self.consult_backups(&mut live)).await;
        self.require_identity(&live, live.intent)?;
        Box::pin(self.check_not_running_elsewhere(&live)).await?;
        self.observe_new_members(&mut live.observation, &live.hosts).await;
        let (logs, retired) =
            tokio::join!(wal::log_ends(&live.observation.inventory, &live.hosts), self.retired(&live));
        let forced = self.forced_member();
        let verdicts = BTreeMap::new();
        // A recovery must work while the store of the backups is down.
        let is_store_up = matches!(live.evidence.backups.made(), Some(Ok(_)));
        let log = is_store_up.then(|| self.change_log().restorable().ok()).flatten();
        let newest = log.and_then(|mut log| log.ranges.pop());
        let log_end = newest.map(|range| (range.timeline.cluster_id, range.last, range.until));
        let request = RecoveryRequest { from, lost, logs, forced, verdicts, retired, has_moved_back, log_end };
        let plan = self.decide(&mut live, events, |input, gathered| recover::decide(input, &request, gathered)).await?;
        Box::pin(self.check_ca_of_new_members(&plan, &mut live, events)).await?;
        Ok(Planned { plan, live })
    }

    pub(super) async fn prove(
        &self,
        live: &Live,
        name: &MemberName,
        proof: &Proof,
        events: Events<'_>,
    ) -> Result<ProofVerdict, SessionError> {
        let not_seen = || ExecuteError::NotSeen { member: name.clone() };
        let (host, site) = self.host_and_site(live, name).ok_or_else(not_seen)?;
        match proof {
            Proof::Trial(trial) => {
                events(Event::slow_operation(StepId(0), format!("starting a copy of the data of {name}"), None));
                match member_runtime(host, &site).try_start(trial, self.cluster.rollout.ready_timeout.duration()).await
                {
                    Ok(TrialOutcome::Served) => Ok(ProofVerdict::Served),
                    Ok(TrialOutcome::Exited { log }) => {
                        Ok(ProofVerdict::Exited { fatal: fatal_message(&log).or(log.last().cloned()) })
                    }
                    Ok(TrialOutcome::TimedOut { .. }) => Ok(ProofVerdict::TimedOut),
                    Ok(TrialOutcome::NotIsolated) | Err(RuntimeError::Refused { refusal: Refusal::NoSpace, .. }) => {
                        Ok(ProofVerdict::NotTried)
                    }
                    // The member itself is at fault, as with a disk that cannot be read or written.
                    Err(RuntimeError::Refused { seen, .. }) => Ok(ProofVerdict::Unusable { seen }),
                    Err(error) => Err(ExecuteError::from(error).into()),
                }
            }
            Proof::ReadOnly(id) => {
                events(Event::slow_operation(StepId(0), format!("checking the data of {name}"), None));
                let data = &facts_of(&live.observation.inventory, name).ok_or_else(not_seen)?.data_dir;
                match data_check::find_damage(host, (data, *id), &self.state.scratch_dir()?).await {
                    Ok(damage) => Ok(damage.map_or(ProofVerdict::Intact, ProofVerdict::Damaged)),
                    Err(ReadError::Host(error)) => Err(ExecuteError::from(RuntimeError::from(error)).into()),
                    Err(ReadError::Local(reason)) => Err(SessionError::Scratch { reason }),
                }
            }
        }
    }

    /// Returns the newest run that has moved each member's data aside. A host that cannot tell is left out.
    async fn retired(&self, live: &Live) -> BTreeMap<MemberName, String> {
        let each = self.cluster.members.iter().map(async |member| {
            let (host, site) = self.host_and_site(live, &member.name)?;
            let files = member_runtime(host, &site).own_files();
            Some((member.name.clone(), find_retired(host, &site, &files).await.ok()??))
        });
        join_all(each).await.into_iter().flatten().collect_map()
    }

    fn host_and_site<'l>(&self, live: &'l Live, name: &MemberName) -> Option<(&'l Host, Site)> {
        let site = site(&self.cluster, name, facts_of(&live.observation.inventory, name)).ok()?;
        Some((live.hosts.get(name)?.as_ref().ok()?, site))
    }

    /// Returns the member whose forced start was attempted and not undone, if the latest runs are unfinished recoveries.
    pub(super) fn forced_member(&self) -> Option<MemberName> {
        let runs = changing_runs(&self.state, &self.cluster.name).ok()?.filter_map(|(_, run)| run.ok());
        let unfinished = runs
            .filter(|run| !run.journal.lines.is_empty())
            .take_while(|run| !has_succeeded(run) && run.plan.as_ref().is_ok_and(|plan| plan.kind.recovers()));
        let forced = |line: &Line| match &line.entry {
            Entry::Intent { effect: Effect::Membership { member, operation: MembershipOperation::Force }, .. } => {
                Some(member.clone())
            }
            _ => None,
        };
        let undoes = |line: &Line| matches!(&line.entry, Entry::Outcome { result, .. } if result.failure_cause() == Some(FailureCause::Undone));
        let mut kept = unfinished.filter(|run| !run.journal.lines.iter().any(undoes));
        kept.find_map(|run| run.journal.lines.iter().find_map(forced))
    }
}
