//! Opens the source of `restore -as-copy`, which is only ever read, and gives the copy its identity.

use super::sources::RestoreOrigin;
use crate::backup::Opened;
use crate::facts::identity::{CopySource, IdentityRecord, KnownMember};
use crate::plan::commands::rebuild::copy;
use crate::session::base::context::{Events, Session};
use crate::session::base::error::SessionError;
use crate::spec::model::Cluster;
use crate::state::new_id;
use crate::units::{ClusterId, ClusterName, Sha256};

/// The cluster that is copied.
pub(in crate::session) struct Source {
    pub session: Session,
    /// Those of all its branches that may still run.
    pub members: Vec<KnownMember>,
}

impl Session {
    /// Refuses a state that has another cluster under this name. Call it before the state is locked, because that lock would
    /// be the other cluster's.
    pub(crate) fn check_state_is_free_for_copy(&self) -> Result<(), SessionError> {
        let baseline = self.baseline().unwrap_or_default();
        if baseline.identity.as_ref().is_some_and(IdentityRecord::is_copy) {
            return Ok(());
        }
        // A copy is not on record until it has been restored, although its members may respond before that.
        let runs = self.state.runs_of(&self.cluster.name)?;
        let is_of_copy =
            |id: &String| self.state.run(id).is_ok_and(|run| run.plan.is_ok_and(|plan| plan.copy.is_some()));
        let is_in_use = match runs.first() {
            Some(first) => !is_of_copy(first) && self.state.is_shared(),
            None => false,
        };
        let has_observed_other =
            baseline.cluster_id.is_some() && (baseline.identity.is_some() || !baseline.tracks_identity);
        if is_in_use || has_observed_other {
            return Err(SessionError::Refused(copy::state_in_use(&self.cluster, self.state.dir())));
        }
        Ok(())
    }

    /// Opens the backup of the cluster with this name. Every later observation of this session is of the copy.
    pub(in crate::session) async fn open_for_copy(
        &self,
        name: &ClusterName,
        origin: &RestoreOrigin,
        events: Events<'_>,
    ) -> Result<(Opened, Source), SessionError> {
        let mut session = self.source_session(name);
        let opened = session.open_source(origin, events).await?;
        if opened.is_snapshot_file() {
            Box::pin(session.settle_backup_scope()).await?;
        } else if !matches!(origin, RestoreOrigin::Log(_)) {
            let manifest = &opened.kept.manifest;
            session = self.source_session(&manifest.cluster);
            let legacy = || IdentityRecord::of_cluster_id(manifest.cluster_id, manifest.cluster.clone());
            session.set_observed_record(Some(manifest.identity.clone().unwrap_or_else(legacy)));
        }
        let record = session.observed_record();
        copy::check_pin(&self.cluster, record.as_ref()).map_err(SessionError::Refused)?;

        let mut members = Vec::new();
        if let Some(record) = &record {
            let stored = session.stored_records()?;
            let branches = stored.branches_of(record);
            let open = branches.open();
            members.extend(open.iter().flat_map(|branch| &branch.members).cloned());
            match open[..] {
                [] => members.clone_from(&record.members),
                // As in a real rebuild, the setup is today's, also for a backup from before the last one.
                [current] if current.includes(record.branch(), opened.kept.manifest.known().taken_at) => {
                    session.set_observed_record(Some(current.clone()));
                }
                _ => {}
            }
        }
        copy::check_addresses(&self.cluster, &members).map_err(SessionError::Refused)?;

        let identity = self.cluster.identity.or(record.map(|record| record.identity));
        let source = CopySource { cluster: session.cluster.name.clone(), identity };
        self.new_copy.get_or_init(|| new_record(&self.cluster.name, source));
        Ok((opened, Source { session, members }))
    }

    fn source_session(&self, name: &ClusterName) -> Self {
        let cluster =
            Cluster { name: name.clone(), backup: self.cluster.backup.of_sibling(name), ..self.cluster.clone() };
        Self {
            is_copy_source: true,
            chosen_branch: self.chosen_branch,
            identity_files: self.identity_files.clone(),
            allows_unsigned: self.allows_unsigned,
            ..Self::new(cluster, self.modules.clone(), self.state.clone())
        }
    }

    /// Lets the spec of a destroyed copy mean the cluster that it names again.
    pub(in crate::session) fn forget_destroyed_copy(&self) {
        let is_copy = self.baseline().and_then(|baseline| baseline.identity).is_some_and(|record| record.is_copy());
        if is_copy && self.last_destruction().is_some() {
            self.forget_identity();
        }
    }
}

/// The identity is random, because the hosts are marked before there is a cluster ID.
fn new_record(name: &ClusterName, source: CopySource) -> IdentityRecord {
    let random = Sha256::of(new_id().as_bytes()).0;
    let id = ClusterId(u64::from_be_bytes(std::array::from_fn(|index| random[index])));
    IdentityRecord { copy_of: Some(source), ..IdentityRecord::of_cluster_id(id, name.clone()) }
}
