//! The part of a command that makes plans. It calls a pure planner until that has what it needs.

use super::proof::{database_revision, prove};
use super::releases;
use crate::erased::CollectMap as _;
use crate::execute::ExecuteError;
use crate::observe::{peer_names, v2_left, wal};
use crate::plan::Input;
use crate::plan::commands::decision::Decision;
use crate::plan::model::Refusal;
use crate::plan::preconditions::checks::plain_data;
use crate::plan::preconditions::identity::Intent;
use crate::plan::preconditions::needs::{Gathered, Lookup, Need, NoPlan, PlanResult};
use crate::runtime::data_move::inspect_target;
use crate::session::base::{Events, SessionError};
use crate::session::observation::{Hosts, Live, Observer, PROBE_DEADLINE, lookups};
use crate::session::stored::ClusterHistory;
use crate::spec::model::Cluster;
use crate::state::new_id;
use crate::units::Minor;

/// Gives the pure planners their input, and gathers what else they ask for.
pub(crate) struct Planner<'a> {
    pub observer: Observer<'a>,
    pub cluster: &'a Cluster,
    pub history: ClusterHistory<'a>,
    /// The minor version at which a multi-version upgrade stops.
    pub(in crate::session) until: Option<Minor>,
    pub(super) caller: Caller,
}

/// Who has started the command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Caller {
    Person,
    Service,
}

impl<'a> Planner<'a> {
    pub(crate) fn new(observer: Observer<'a>) -> Self {
        Self { cluster: observer.cluster, history: observer.history, observer, until: None, caller: Caller::Person }
    }

    pub(crate) fn stopping_at(self, until: Option<Minor>) -> Self {
        Self { until, ..self }
    }

    pub(crate) fn called_by(self, caller: Caller) -> Self {
        Self { caller, ..self }
    }

    /// Returns the planner's decision about the declared cluster, and refuses any other. The loop ends because a planner never asks for the same thing twice.
    pub(in crate::session) async fn decide<T: Decision>(
        &self,
        live: &mut Live,
        events: Events<'_>,
        planner: impl Fn(&Input<'_>, &Gathered) -> PlanResult<T>,
    ) -> Result<T, SessionError> {
        self.observer.require_identity(live, live.intent)?;
        let is_repair = matches!(live.intent, Intent::Recover | Intent::ReplaceData);
        let creation = self.history.creation();
        let held = self.history.paused_at();
        let cut_off = self.history.was_interrupted();
        loop {
            tracing::debug!("planning");
            let input = Input {
                held: held.as_ref(),
                creation,
                cut_off,
                until: self.until,
                ..self.observer.plain_input(&live.observation.inventory)
            };
            match planner(&input, &live.gathered) {
                Ok(decision) => return self.review(decision, &input).map_err(SessionError::Refused),
                // What an unfinished `destroy` has left is not for these commands to repair.
                Err(NoPlan::Refused(refusals)) if is_repair && self.history.begun_destruction().is_some() => {
                    return Err(self.observer.with_diagnosis(SessionError::Refused(refusals), live));
                }
                Err(NoPlan::Refused(refusals)) => return Err(SessionError::Refused(refusals)),
                Err(NoPlan::Needs(needs)) => self.gather(live, needs, events).await?,
            }
        }
    }

    /// Like [`Self::decide`], for a command that needs a healthy cluster. A refusal gets the advice of the diagnosis.
    pub(in crate::session) async fn decide_or_diagnose<T: Decision>(
        &self,
        live: &mut Live,
        events: Events<'_>,
        planner: impl Fn(&Input<'_>, &Gathered) -> PlanResult<T>,
    ) -> Result<T, SessionError> {
        let decided = self.decide(live, events, planner).await;
        decided.map_err(|error| self.observer.with_diagnosis(error, live))
    }

    fn review<T: Decision>(&self, decision: T, input: &Input<'_>) -> Result<T, Vec<Refusal>> {
        let mut decision = decision.reviewed(input)?;
        // A service must go on after an update of quorate. Its backups stay on this machine instead.
        if self.caller == Caller::Person
            && let Some(plan) = decision.plan_mut()
        {
            plain_data::check(plan, input)?;
        }
        Ok(decision)
    }

    async fn gather(&self, live: &mut Live, needs: Vec<Need>, events: Events<'_>) -> Result<(), SessionError> {
        Box::pin(self.look_up_all(live, &needs)).await;
        let mut wanted = Vec::new();
        for need in &needs {
            match need {
                Need::Release(version, arch) => wanted.push((version.clone(), arch.clone())),
                // `plan_recovery` opens stored data.
                Need::Lookup(_) | Need::StoredData(_) => {}
                Need::PastChanges(to) => live.gathered.past = self.observer.store.past_changes(to.as_ref())?,
                Need::Target(name, query) => {
                    let Some(Ok(host)) = live.hosts.get(name) else { continue };
                    let found = inspect_target(host, query).await.map_err(ExecuteError::from)?;
                    live.gathered.targets.insert((name.clone(), query.clone()), found);
                }
                Need::DatabaseRevision(name) => {
                    let revision = database_revision(self.history.state, live, name, events).await;
                    live.gathered.database_revisions.extend(revision.map(|revision| (name.clone(), revision)));
                }
                Need::Proof(name, proof) => {
                    let verdict = prove(&self.history, live, name, proof, events).await?;
                    live.gathered.verdicts.insert(name.clone(), verdict);
                }
            }
        }
        if !wanted.is_empty() {
            tracing::debug!("fetching the releases");
            let (found, missing) = releases::get(&self.observer, live, wanted, events).await?;
            live.gathered.releases.extend(found.iter().map(releases::pin));
            live.gathered.missing.extend(missing);
            live.releases.extend(found);
        }
        live.gathered.met.extend(needs);
        Ok(())
    }

    /// Reading the WAL takes the most round trips, and depends on no other lookup. So it runs beside them.
    async fn look_up_all(&self, live: &mut Live, needs: &[Need]) {
        let mut hosts = live.hosts.clone();
        hosts.retain(|name, _| !self.observer.is_absent(name));
        let reads_wal = needs.contains(&Need::Lookup(Lookup::V2Entries));
        let members = if reads_wal { live.observation.inventory.members.clone() } else { Vec::new() };
        let others = async {
            for need in needs {
                if let Need::Lookup(lookup) = need {
                    self.look_up(live, &hosts, *lookup).await;
                }
            }
        };
        let (entries, ()) = tokio::join!(wal::look_up(&members, &hosts), others);
        if reads_wal {
            wal::record(&mut live.observation.inventory.members, &entries);
        }
    }

    async fn look_up(&self, live: &mut Live, hosts: &Hosts, lookup: Lookup) {
        let plain = hosts
            .iter()
            .map(|(name, host)| (name.clone(), host.clone().map_err(|unobserved| unobserved.observed)))
            .collect_map();
        let observation = &mut live.observation;
        let nonce = new_id();
        let timeout = PROBE_DEADLINE.duration();
        let members = &mut observation.inventory.members;
        match lookup {
            Lookup::NewMembers => self.observer.observe_new_members(observation, hosts).await,
            Lookup::PeerNames => peer_names::look_up(self.cluster, members, &plain, (&nonce, timeout)).await,
            Lookup::Packages => lookups::packages(self.cluster, members, hosts, timeout).await,
            Lookup::V2Content => v2_left::look_up(observation, &plain, (&nonce, timeout)).await,
            Lookup::Auth => crate::observe::auth::look_up(self.cluster, observation).await,
            Lookup::Clients => live.gathered.clients = crate::observe::clients::look_up(observation).await,
            Lookup::KubeadmConfig => lookups::kubeadm_config(&mut observation.inventory, hosts).await,
            Lookup::StoredLearners => lookups::stored_learners(members, hosts).await,
            Lookup::V2Entries => {}
            Lookup::HiddenV2Keys => {
                v2_left::look_up_unlisted(observation, &plain, &self.history.modules.knowledge, (&nonce, timeout))
                    .await;
            }
        }
    }
}
