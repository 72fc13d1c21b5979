//! Tries the survivors that the planner of a recovery proposes.

use crate::execute::ExecuteError;
use crate::execute::event::Event;
use crate::execute::world::{facts_of, site};
use crate::host::Host;
use crate::knowledge::fatal_message;
use crate::observe::data_check::{self, ReadError};
use crate::plan::model::StepId;
use crate::plan::preconditions::needs::{Proof, ProofVerdict};
use crate::runtime::{Refusal, RuntimeError, Site, TrialOutcome, member_runtime};
use crate::session::base::{Events, SessionError};
use crate::session::observation::Live;
use crate::session::stored::ClusterHistory;
use crate::spec::model::Cluster;
use crate::state::State;
use crate::units::{MemberName, Revision};

pub(super) async fn prove(
    history: &ClusterHistory<'_>,
    live: &Live,
    name: &MemberName,
    proof: &Proof,
    events: Events<'_>,
) -> Result<ProofVerdict, SessionError> {
    let not_seen = || ExecuteError::NotSeen { member: name.clone() };
    let (host, site) = host_and_site(history.cluster, live, name).ok_or_else(not_seen)?;
    match proof {
        Proof::Trial(trial) => {
            events(Event::slow_operation(StepId(0), format!("starting a copy of the data of {name}"), None));
            match member_runtime(host, &site).try_start(trial, history.cluster.rollout.ready_timeout.duration()).await {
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
            match data_check::find_damage(host, (data, *id), &history.state.scratch_dir()?).await {
                Ok(damage) => Ok(damage.map_or(ProofVerdict::Intact, ProofVerdict::Damaged)),
                Err(ReadError::Host(error)) => Err(ExecuteError::from(RuntimeError::from(error)).into()),
                Err(ReadError::Local(reason)) => Err(SessionError::Scratch { reason }),
            }
        }
    }
}

/// Returns `None` after any failure, which must not prevent a recovery.
pub(super) async fn database_revision(
    state: &State,
    live: &Live,
    name: &MemberName,
    events: Events<'_>,
) -> Option<Revision> {
    let host = live.hosts.get(name)?.as_ref().ok()?;
    let data = &facts_of(&live.observation.inventory, name)?.data_dir;
    events(Event::slow_operation(StepId(0), format!("reading the revision of {name}"), None));
    data_check::database_revision(host, data, &state.scratch_dir().ok()?).await
}

pub(in crate::session) fn host_and_site<'l>(
    cluster: &Cluster,
    live: &'l Live,
    name: &MemberName,
) -> Option<(&'l Host, Site)> {
    let site = site(cluster, name, facts_of(&live.observation.inventory, name)).ok()?;
    Some((live.hosts.get(name)?.as_ref().ok()?, site))
}
