//! Accepts a cluster that was rebuilt, or that has lost data, as the declared one.

use serde::Serialize;

use crate::facts::identity::{Conflict, DataVerdict, Identification, IdentityRecord, IdentityVerdict};
use crate::facts::survey::Survey;
use crate::health::identity::{Lookup, accepted_record};
use crate::plan::preconditions::identity::check_not_elsewhere;
use crate::session::base::{Events, SessionError};
use crate::session::observation::observe::Live;
use crate::session::observation::observer::Observer;
use crate::session::stored::require_signing_key;
use crate::units::{ClusterId, ClusterIdentity, ClusterName, Revision};

/// What `state accept` has recorded.
#[derive(Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Accepted {
    pub cluster: ClusterName,
    pub identity: ClusterIdentity,
    pub cluster_id: ClusterId,
    pub acceptance: Acceptance,
    /// Null if no quorum reports one.
    pub revision: Option<Revision>,
    /// The revision that was on record.
    pub recorded_revision: Option<Revision>,
    pub peer_urls: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Acceptance {
    /// The cluster was the declared one already, with all its data.
    Nothing,
    LostData,
    OtherCluster,
    /// The cluster was rebuilt or has forked, and this branch keeps its identity.
    Branch,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum AcceptError {
    #[error(transparent)]
    Session(#[from] SessionError),
    #[error("the declared members do not all have the data of one cluster")]
    NoCluster,
    #[error("the declared members belong to cluster {observed}, not to {named}")]
    OtherId { named: ClusterId, observed: ClusterId },
    #[error("the spec pins the identity {pinned}, but that cluster has its own, {own}")]
    Pinned { pinned: ClusterIdentity, own: ClusterIdentity },
    #[error("the state cannot be written")]
    NotSaved,
}

impl Observer<'_> {
    /// `named` is the cluster ID that the user has seen, so that nothing else is accepted in its place. Requires the lock.
    pub(crate) async fn accept(&self, named: ClusterId, events: Events<'_>) -> Result<Accepted, AcceptError> {
        let mut live = self.check().await?;
        self.consult_backups(&mut live).await;
        Box::pin(self.look_for_forks(&mut live)).await;
        let accepted = Box::pin(self.accept_observed(&mut live, named, events)).await;
        live.close().await;
        accepted
    }

    async fn accept_observed(
        &self,
        live: &mut Live,
        named: ClusterId,
        events: Events<'_>,
    ) -> Result<Accepted, AcceptError> {
        live.evidence.reading = Lookup::Made(super::evidence::read(&live.observation).await);
        let inventory = &live.observation.inventory;
        let found = inventory.identity.as_deref().cloned().ok_or(AcceptError::NoCluster)?;
        let own = found.record.as_ref();
        let (observed, mut record) =
            accepted_record(self.cluster, inventory, &live.evidence, own).ok_or(AcceptError::NoCluster)?;
        if observed != named {
            return Err(AcceptError::OtherId { named, observed });
        }
        if let Some(pinned) = self.cluster.identity.filter(|pin| !record.satisfies_pin(*pin)) {
            return Err(AcceptError::Pinned { pinned, own: record.identity });
        }
        if let (Some(own), Some(Conflict::Members(_))) = (own, found.conflict()) {
            check_not_elsewhere(&self.serving_elsewhere(inventory, own, None).await).map_err(SessionError::Refused)?;
        }
        let acceptance = match (&found.identity, &found.data) {
            // A loss has to be accepted on its own, by a second call.
            (IdentityVerdict::Own, _) if !found.rivals.is_empty() => Acceptance::Branch,
            (IdentityVerdict::Own, DataVerdict::Lost) => Acceptance::LostData,
            (IdentityVerdict::Own, _) if own.is_some_and(is_unsettled) => Acceptance::Branch,
            (IdentityVerdict::Own, _) => Acceptance::Nothing,
            _ => Acceptance::OtherCluster,
        };
        if let (Acceptance::Branch, Some(own)) = (acceptance, own) {
            record = own.clone();
            record.settle(&found.rivals, live.evidence.now);
        }
        let survey = Survey::from_inventory(inventory);
        let accepted = Accepted {
            cluster: self.cluster.name.clone(),
            identity: record.identity,
            cluster_id: observed,
            acceptance,
            revision: record.position.as_ref().and_then(|position| position.revision),
            recorded_revision: own.and_then(|own| own.position.as_ref()?.revision),
            peer_urls: survey.agreed_list().into_iter().flatten().flat_map(|entry| entry.peer_urls.clone()).collect(),
        };
        if acceptance == Acceptance::Nothing {
            return Ok(accepted);
        }
        // The other branch learns of the choice only from the store.
        if acceptance == Acceptance::Branch {
            let key = require_signing_key(&self.store.trust())?;
            self.branches_by_name().publish(&record, key.as_ref()).map_err(SessionError::from)?;
        }
        if !self.history.replace_identity(&record, observed) {
            return Err(AcceptError::NotSaved);
        }
        let found =
            Identification { record: Some(record), identity: IdentityVerdict::Own, data: DataVerdict::Kept, ..found };
        live.observation.inventory.identity = Some(Box::new(found));
        self.mark_hosts(live, &[], events).await;
        Ok(accepted)
    }
}

fn is_unsettled(record: &IdentityRecord) -> bool {
    record.is_given_up() || !record.unsettled_ancestors().is_empty()
}
