//! Compares the clusters in the state with those in the spec.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use parking_lot::Mutex;

use super::error::SessionError;
use crate::backup::Repository;
use crate::drift::Baseline;
use crate::plan::model::Plan;
use crate::spec::model::{BackupPolicy, Cluster, Spec, ToolSettings};
use crate::spec::{Diagnostic, Severity, SpecRule, default_backup_dir, default_backup_of};
use crate::state::{State, StateError};
use crate::units::{ClusterId, ClusterName, quorate};

/// How many of a cluster's latest runs are read for what they know about it.
const MAX_RUNS_READ: usize = 5;

/// The clusters of a spec and of its state. The sessions of a fleet share one.
pub(in crate::session) struct Registry {
    /// The state of all clusters.
    pub state: State,
    pub declared: BTreeSet<ClusterName>,
    /// A reboot looks for those that share a host. Empty if the spec has only one.
    pub clusters: Vec<Cluster>,
    settings: ToolSettings,
    /// The baseline and the IDs of each cluster in the state. They are read only if a cluster is not the one that its own
    /// baseline names.
    stored: OnceLock<Vec<(ClusterName, Baseline, BTreeSet<ClusterId>)>>,
    /// The other name of each cluster that this command has observed, and that the state has under one.
    claims: Mutex<BTreeMap<ClusterName, ClusterName>>,
}

impl Registry {
    pub fn new(spec: &Spec) -> Self {
        Self {
            state: State::from_settings(&spec.settings),
            declared: spec.clusters.iter().map(|cluster| cluster.name.clone()).collect(),
            clusters: if spec.clusters.len() > 1 { spec.clusters.clone() } else { Vec::new() },
            settings: spec.settings.clone(),
            stored: OnceLock::new(),
            claims: Mutex::default(),
        }
    }

    /// Returns whether the state has the cluster with this ID under another name, and remembers that.
    pub fn claim(&self, cluster: &Cluster, id: ClusterId) -> bool {
        // What cannot be read is left out, because the command itself reports a state that fails.
        let read = |name: ClusterName| {
            let baseline = self.baseline(&name).ok()??;
            let ids = if self.declared.contains(&name) {
                baseline.cluster_id.into_iter().collect()
            } else {
                self.ids_of(&name).ok()?
            };
            Some((name, baseline, ids))
        };
        let stored =
            self.stored.get_or_init(|| self.state.observed_clusters().into_iter().flatten().filter_map(read).collect());
        let is_same = |(name, baseline, ids): &&(ClusterName, Baseline, BTreeSet<ClusterId>)| {
            *name != cluster.name
                && ids.contains(&id)
                && baseline.is_at(cluster).unwrap_or(!self.declared.contains(name))
        };
        let Some((other, ..)) = stored.iter().find(is_same) else { return false };
        self.claims.lock().insert(cluster.name.clone(), other.clone());
        true
    }

    pub fn claimed_by(&self, cluster: &ClusterName) -> Option<ClusterName> {
        self.claims.lock().get(cluster).cloned()
    }

    /// Returns an undeclared cluster that had a member where this one has.
    pub fn undeclared_at(&self, cluster: &Cluster) -> Option<ClusterName> {
        let is_there = |name: &ClusterName| {
            self.baseline(name).ok().flatten().is_some_and(|baseline| baseline.is_at(cluster) == Some(true))
        };
        self.undeclared_names().ok()?.into_iter().find(is_there)
    }

    pub fn undeclared_names(&self) -> Result<Vec<ClusterName>, StateError> {
        Ok(self.state.observed_clusters()?.difference(&self.declared).cloned().collect())
    }

    pub fn warnings(&self) -> Vec<Diagnostic> {
        let claims = self.claims.lock().clone();
        let warning = |summary, detail| Diagnostic {
            severity: Severity::Warning,
            rule: SpecRule::Undeclared,
            summary,
            detail,
            place: None,
        };
        let renamed = claims.iter().map(|(new, old)| {
            let detail = match claims.values().any(|other| other == new) {
                true => "Give the clusters their earlier names again, and rename one at a time.".to_owned(),
                false => format!("To move its runs, backups and baseline, run {}.", quorate!("state", "mv", old, new)),
            };
            warning(format!("The state has cluster {new} under the name {old}"), detail)
        });
        let undeclared = self.undeclared_names().unwrap_or_default().into_iter();
        let undeclared = undeclared.filter(|name| claims.values().all(|old| old != name)).map(|name| {
            let detail = format!(
                "It is no longer checked or backed up. If it was renamed, run {}. If no spec needs it, run {}.",
                quorate!("state", "mv", name, "NEW"),
                quorate!("state", "rm", name)
            );
            warning(format!("Cluster {name} is in the state, but not in the spec"), detail)
        });
        renamed.chain(undeclared).collect()
    }

    pub fn baseline(&self, cluster: &ClusterName) -> Result<Option<Baseline>, StateError> {
        Ok(self.state.stored_baseline(cluster)?.as_deref().map(Baseline::parse))
    }

    /// A cluster may have several, because a restore changes its ID.
    pub fn ids_of(&self, cluster: &ClusterName) -> Result<BTreeSet<ClusterId>, StateError> {
        let observed = self.baseline(cluster)?.and_then(|baseline| baseline.cluster_id);
        Ok(self.latest_plans(cluster)?.filter_map(|plan| plan.basis.cluster_id).chain(observed).collect())
    }

    /// Returns where the backups of an undeclared cluster are. The default place follows the state.
    pub fn backup_policy(&self, cluster: &ClusterName) -> Result<BackupPolicy, StateError> {
        let default = default_backup_of(&self.settings, cluster);
        Ok(match self.latest_plans(cluster)?.next() {
            Some(plan) if plan.declared.backup.dir != default_backup_dir(&plan.state_dir) => {
                BackupPolicy { withheld_dir: default.withheld_dir, ..plan.declared.backup }
            }
            Some(plan) => plan.declared.backup.in_place_of(default),
            None => default,
        })
    }

    /// Newest first.
    fn latest_plans(&self, cluster: &ClusterName) -> Result<impl Iterator<Item = Plan> + use<>, StateError> {
        let ids = self.state.runs_of(cluster)?;
        let state = self.state.for_cluster(cluster);
        Ok(ids.into_iter().rev().take(MAX_RUNS_READ).filter_map(move |id| state.run(&id).ok()?.plan.ok()))
    }
}

/// Returns a cluster through which the records of an undeclared one can be read, if it has any. Only its name and
/// its backup policy are its own.
pub(in crate::session) fn stand_in(
    registry: &Registry,
    name: &ClusterName,
    declared: &[Cluster],
) -> Result<Option<Cluster>, SessionError> {
    let backup = registry.backup_policy(name)?;
    let exists = is_stored(registry, name)? || count_backups(name, &backup).is_ok_and(|count| count > 0);
    if !exists {
        return Ok(None);
    }
    let without_members = |any: &Cluster| Cluster {
        name: name.clone(),
        identity: None,
        backup,
        backup_signers: Vec::new(),
        members: Vec::new(),
        absent: Vec::new(),
        ..any.clone()
    };
    Ok(declared.first().map(without_members))
}

pub(in crate::session) fn is_stored(registry: &Registry, name: &ClusterName) -> Result<bool, StateError> {
    Ok(registry.state.stored_baseline(name)?.is_some() || !registry.state.runs_of(name)?.is_empty())
}

pub(in crate::session) fn count_backups(name: &ClusterName, policy: &BackupPolicy) -> Result<usize, SessionError> {
    Ok(Repository::of(policy).list()?.complete.iter().filter(|kept| kept.manifest.cluster == *name).count())
}
