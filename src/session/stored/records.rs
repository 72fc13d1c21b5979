//! Reads and combines the stored records of runs and backups.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::parts::BackupStore;
use crate::backup::log::ChangeLog;
use crate::backup::{
    self, BackupError, BackupScope, BranchStore, Manifest, Pruning, Repository, Sifted, StoredBackup, Trust, retention,
    undo_points, why_not_counted,
};
use crate::drift::Baseline;
use crate::execute::event::UnexpectedLines;
use crate::facts::identity::{Branches, IdentityRecord};
use crate::health::identity::checks::describe_branch;
use crate::journal::{Detail, EffectResult, Ending, Entry};
use crate::plan::commands::leftovers::{NeededRuns, PastRun, needed_runs};
use crate::plan::commands::restore;
use crate::session::base::{
    Registry, SessionError, knowledge_of, load_spec, possibly_secret_variables, stand_in, take_cluster,
};
use crate::spec::model::Cluster;
use crate::spec::{Diagnostic, Inputs, Severity, SpecRule, VarArgument, default_state_dir};
use crate::state::{Holder, LockSeen, State, StateError, StoredRun};
use crate::units::{ClusterName, Timestamp, Version};

/// A stored run, or the reason that it cannot be read.
pub struct Recorded {
    pub id: String,
    pub run: Result<StoredRun, StateError>,
    /// Whether the run is in progress.
    pub is_under_way: bool,
}

/// A directory that does not contain a valid backup.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct BrokenBackup {
    /// The directory's name.
    pub id: String,
    pub why: String,
}

/// The backups of one cluster.
pub struct Backups {
    pub complete: Vec<StoredBackup>,
    pub broken: Vec<BrokenBackup>,
    /// The backups that runs may still need, and why.
    pub needed: BTreeMap<String, String>,
}

/// Returns the unexpected lines that members logged during a run, or `None` if they were not recorded.
pub fn unexpected_lines(state: &State, run: &str) -> Option<Vec<UnexpectedLines>> {
    serde_json::from_slice(&state.logs(run)?).ok()
}

impl Records {
    /// Returns all runs of the selected clusters, oldest first.
    pub fn runs(&self) -> Result<Vec<Recorded>, SessionError> {
        let under_way = self.runs_under_way()?;
        let ids = self.state.run_ids()?;
        self.state.prefetch_runs(&ids);
        let all =
            ids.into_iter().map(|id| Recorded { run: self.state.run(&id), is_under_way: under_way.contains(&id), id });
        Ok(all.filter(|recorded| self.is_selected(recorded)).collect())
    }

    pub fn run(&self, id: &str) -> Result<Recorded, SessionError> {
        let run = self.state.run(id)?;
        let is_under_way = self.runs_under_way()?.contains(id);
        Ok(Recorded { id: id.to_owned(), run: Ok(run), is_under_way })
    }

    fn runs_under_way(&self) -> Result<BTreeSet<String>, SessionError> {
        let run_of = |(_, lock)| if let LockSeen::Held(Some(holder)) = lock { holder.run } else { None };
        Ok(self.state.locks()?.into_iter().filter_map(run_of).collect())
    }

    /// An unreadable run is included, because it could belong to any cluster.
    fn is_selected(&self, recorded: &Recorded) -> bool {
        let cluster = recorded.run.as_ref().ok().and_then(cluster_of);
        // Unless a cluster was selected, include the history of clusters that are no longer declared.
        self.clusters.len() != 1
            || self.named.is_none()
            || cluster.is_none_or(|name| self.named.as_ref() == Some(&name))
    }

    pub fn backups(&self) -> Result<Vec<Backups>, SessionError> {
        let of = |cluster: &Cluster| {
            backups_of(&self.state.for_cluster(&cluster.name), cluster, &stored_scope(&self.state, cluster))
        };
        self.clusters.iter().map(of).collect()
    }

    pub(crate) fn change_log(&self, cluster: &Cluster) -> ChangeLog {
        ChangeLog::of(cluster, &stored_scope(&self.state, cluster))
    }
}

pub(in crate::session) fn stored_scope(state: &State, cluster: &Cluster) -> BackupScope {
    let baseline = serde_json::from_slice::<Baseline>(&state.baseline(&cluster.name)).ok();
    scope_of(cluster, baseline.and_then(|baseline| baseline.into_record(cluster)))
}

/// The pin decides which cluster is meant, and the record adds its other cluster IDs.
pub(super) fn scope_of(cluster: &Cluster, record: Option<IdentityRecord>) -> BackupScope {
    let record = record.filter(|record| cluster.identity.is_none_or(|pin| record.satisfies_pin(pin)));
    let pinned = cluster.identity.map(|pin| IdentityRecord::new(pin, cluster.name.clone()));
    BackupScope { cluster: cluster.name.clone(), record: record.or(pinned) }
}

/// Returns the backups in a run's journal that still exist.
pub fn kept_backups(run: &StoredRun) -> Vec<StoredBackup> {
    let taken = run.journal.lines.iter().filter_map(|line| match &line.entry {
        Entry::Outcome { result: EffectResult::Done { detail: Detail::Backup { id, dir, .. } }, .. } => Some((id, dir)),
        _ => None,
    });
    let beside = run.plan.as_ref().ok().and_then(|plan| plan.declared.backup.store());
    let find = |(id, dir): (&String, &String)| match beside {
        Some(_) => Some(Repository::locate(Path::new(dir), beside).ok()??.1),
        None => backup::find(Path::new(dir).parent()?, id).ok()?,
    };
    taken.filter_map(find).collect()
}

/// Returns the version that the spec must declare to restore a backup from this run. If the run succeeded, this is the
/// declared or target version, provided that it is known to accept the backup. Otherwise it is the version that the
/// members ran before.
pub fn restored_at(run: &StoredRun, kept: &StoredBackup) -> Version {
    let manifest = &kept.manifest;
    let Ok(plan) = &run.plan else { return manifest.server_version.clone() };
    let Ok(knowledge) = knowledge_of(plan.modules_dir.as_deref()) else { return manifest.server_version.clone() };
    let succeeded =
        matches!(run.journal.lines.last().map(|line| &line.entry), Some(Entry::RunEnded { ending: Ending::Succeeded }));
    let before = &manifest.server_version;
    let to = &plan.summary.to;
    let declared = &plan.declared.version;
    // Some backups can only be restored by the next version.
    let in_order = if succeeded { [declared, to, before] } else { [before, to, declared] };
    let is_known = |to: &&Version| restore::is_known(&knowledge, before, manifest.v2.is_some(), to);
    in_order.into_iter().find(is_known).unwrap_or(before).clone()
}

/// Returns the runs of the earlier rungs in a multi-version upgrade, oldest first.
pub fn rungs_before(state: &State, run: &StoredRun) -> Vec<StoredRun> {
    let Ok(last) = &run.plan else { return Vec::new() };
    let Ok(runs) = changing_runs(state, &last.cluster) else { return Vec::new() };
    let mut from = last.summary.from.clone();
    let mut found = Vec::new();
    for (_, earlier) in runs.skip_while(|(id, _)| *id >= run.id) {
        let Ok(earlier) = earlier else { break };
        match &earlier.plan {
            Ok(plan) if !plan.later.is_empty() && Some(&plan.summary.to) == from.as_ref() => {
                from.clone_from(&plan.summary.from);
            }
            _ => break,
        }
        found.push(earlier);
    }
    found.reverse();
    found
}

impl BackupStore<'_> {
    /// Returns what pruning would remove and keep.
    pub fn pruning(&self) -> Result<Pruning, SessionError> {
        let policy = &self.cluster.backup;
        let scope = self.backup_scope();
        let needed = needed_backups(self.state, self.cluster, &scope, None)?;
        Ok(Repository::of(policy).pruning(self.cluster, &scope, &needed)?)
    }

    /// Removes the backups that the retention policy does not keep.
    pub async fn prune(&self) -> Result<(), SessionError> {
        let repository = Repository::of(&self.cluster.backup);
        let scope = self.backup_scope();
        let needed = needed_backups(self.state, self.cluster, &scope, None)?;
        let surplus = repository.surplus(self.cluster, &scope, &needed, None).await?;
        self.history.lock.map_or(Ok(()), |lock| lock.check())?;
        Ok(repository.prune(surplus)?)
    }

    /// Returns the place of a backup, which need not be the spec's.
    pub(in crate::session) fn repository_of(&self, backup: &StoredBackup) -> Result<Repository, BackupError> {
        let located = Repository::locate(&backup.path, self.cluster.store_of(&backup.path))?;
        Ok(located.map_or_else(|| Repository::in_dir(&backup.path), |(repository, _)| repository))
    }

    pub(crate) fn backup_scope(&self) -> BackupScope {
        scope_of(self.cluster, self.known_record())
    }

    pub(crate) fn change_log(&self) -> ChangeLog {
        ChangeLog::of(self.cluster, &self.backup_scope()).trusting(self.trust_in_log())
    }
}

fn backups_of(state: &State, cluster: &Cluster, scope: &BackupScope) -> Result<Backups, SessionError> {
    let listing = Repository::of(&cluster.backup).list()?;
    let complete: Vec<_> = listing.complete.into_iter().filter(|kept| scope.may_own(&kept.manifest)).collect();
    let mut needed = needed_backups(state, cluster, scope, None)?;
    for kept in complete.iter().filter(|kept| !scope.owns(&kept.manifest)) {
        let why = "its cluster ID is not on record, so it may be of another cluster with this name";
        needed.insert(kept.manifest.id.clone(), why.to_owned());
    }
    if !scope.record.as_ref().is_some_and(IdentityRecord::knows_branch) {
        needed.extend(origins(&complete));
    }
    Ok(Backups {
        complete,
        broken: listing.broken.into_iter().map(|one| BrokenBackup { id: one.id, why: one.error.to_string() }).collect(),
        needed,
    })
}

/// Tells the backups of copies and of several branches apart, for a checkout that lists them all.
fn origins(backups: &[StoredBackup]) -> BTreeMap<String, String> {
    let branches: BTreeSet<_> = backups.iter().map(|kept| kept.manifest.branch()).collect();
    let mut origins = BTreeMap::new();
    for Manifest { id, identity, .. } in backups.iter().map(|kept| &kept.manifest) {
        let origin = match identity {
            Some(record) if record.is_namesake_copy() => "for a copy, whose data it has".to_owned(),
            Some(record) if branches.len() > 1 => format!("for {}, whose data it has", describe_branch(record)),
            _ => continue,
        };
        origins.insert(id.clone(), origin);
    }
    origins
}

/// Returns the backups that are also those of another branch, which the user has not given up.
fn shared_with_other_branches<'b>(
    cluster: &Cluster,
    scope: &BackupScope,
    taken: &'b [StoredBackup],
) -> Result<Vec<&'b StoredBackup>, BackupError> {
    let (Some(own), false) = (&scope.record, taken.is_empty()) else { return Ok(Vec::new()) };
    let published = BranchStore::of(cluster, scope).records(&Trust::of(cluster))?;
    let branches = Branches::gather(own, published.iter().chain([own]), &[]);
    let mut others = branches.open();
    others.retain(|other| other.branch() != own.branch());
    let is_inherited =
        |manifest: &Manifest| others.iter().any(|other| other.includes(manifest.branch(), manifest.known().taken_at));
    Ok(taken.iter().filter(|kept| !scope.may_prune(&kept.manifest) || is_inherited(&kept.manifest)).collect())
}

/// Returns the backups that may still be needed, and why:
///
/// - those needed by runs in this state
/// - those that anyone is restoring
/// - those that are unsigned or dated in the future, which count for nothing below
/// - the last one from before a loss of data, and those that undo a mass deletion or a restore
/// - those from before a rebuild, which the other branch needs if it still runs
/// - those taken before a change by a run with a different state, since only that state records whether the change
///   finished
/// - the bases of the change log, and those that `keep_hourly` and the like keep, counting one that is about to be taken at
///   `pending`
pub(in crate::session) fn needed_backups(
    state: &State,
    cluster: &Cluster,
    scope: &BackupScope,
    pending: Option<Timestamp>,
) -> Result<BTreeMap<String, String>, SessionError> {
    let mut needed = needed_runs_of(state, &cluster.name)?.why;
    let own: BTreeSet<String> = state.run_ids()?.into_iter().collect();
    let repository = Repository::of(&cluster.backup);
    let taken = match repository.list() {
        // The store may be back when the backups are pruned.
        Err(error @ BackupError::Store(_)) => return Err(error.into()),
        // Callers that need the directory report it if it is unreadable.
        listed => listed.map(|listing| scope.own(listing)).unwrap_or_default(),
    };
    for (id, record) in repository.unfinished_restores(&taken)? {
        needed.entry(id).or_insert_with(|| restored_by(Holder::read(&record).as_ref()));
    }
    let Sifted { credible: taken, doubtful } = repository.sift(taken, &Trust::of(cluster))?;
    for (backup, reason) in doubtful {
        needed.entry(backup.manifest.id).or_insert_with(|| why_not_counted(reason));
    }
    needed.extend(scope.record.as_ref().and_then(|record| retention::ahead(record, &taken)).map(|ahead| match ahead {
        retention::Ahead::OfLoss(id) => (id, "the last one from before the cluster lost data".to_owned()),
        retention::Ahead::OfLastObservation(id) => (id, "it has newer data than the cluster was seen with".to_owned()),
    }));
    for inherited in shared_with_other_branches(cluster, scope, &taken)? {
        let why = "it is from before a rebuild, and the other branch may still need it";
        needed.insert(inherited.manifest.id.clone(), why.to_owned());
    }
    let now = Timestamp::now();
    for id in ChangeLog::of(cluster, scope).needed_bases(&taken, now)? {
        needed.entry(id).or_insert_with(|| "a base of the change log".to_owned());
    }
    for (id, why) in undo_points::kept(&taken) {
        needed.entry(id).or_insert(why);
    }
    // The backups of runs would take the places of scheduled ones, if there are any.
    let has_scheduled = taken.iter().any(|kept| kept.manifest.is_scheduled());
    let mut counted = taken.clone();
    counted.retain(|kept| if has_scheduled { kept.manifest.is_scheduled() } else { !kept.manifest.precedes_restore });
    let stored = retention::times_of(&counted);
    let times: Vec<_> = pending.map(|now| ("", now)).into_iter().chain(stored.into_iter().rev()).collect();
    for (id, why) in retention::kept(cluster.backup.retention, &times) {
        needed.entry(id.to_owned()).or_insert(why);
    }
    for kept in taken {
        let Manifest { id, before: Some(version), .. } = kept.manifest else { continue };
        if !own.contains(&id) {
            let why = format!(
                "taken before a change to {version} by a run with a different state directory, which may still need it"
            );
            needed.entry(id).or_insert(why);
        }
    }
    Ok(needed)
}

fn restored_by(holder: Option<&Holder>) -> String {
    let who = holder.map_or_else(
        || "a restore from it was started".to_owned(),
        |holder| {
            let text = format!("{} on {} started a restore from it at {}", holder.who, holder.controller, holder.since);
            crate::etcd::quote_untrusted(text.as_bytes())
        },
    );
    format!("{who} and is unfinished")
}

/// Returns a cluster's runs that may still be needed. An unreadable run could be one of them.
pub(in crate::session) fn needed_runs_of(state: &State, cluster: &ClusterName) -> Result<NeededRuns, SessionError> {
    let past = |(id, run): (String, Result<StoredRun, StateError>)| match run {
        Ok(run) => PastRun::new(&id, run.plan.as_ref().ok(), has_succeeded(&run)),
        Err(_) => PastRun::new(&id, None, false),
    };
    Ok(needed_runs(changing_runs(state, cluster)?.map(past)))
}

/// Lazily reads the runs that may have changed a cluster, newest first. An unreadable run is included, because it could
/// belong to any cluster. Backup runs are skipped by their plan header, because there may be thousands.
pub(in crate::session) fn changing_runs<'a>(
    state: &'a State,
    cluster: &'a ClusterName,
) -> Result<impl Iterator<Item = (String, Result<StoredRun, StateError>)> + 'a, StateError> {
    let may_have_changed =
        |id: &String| state.run_head(id).is_none_or(|head| head.cluster == *cluster && !head.kind.only_reads());
    let read = |id: String| {
        let run = state.run(&id);
        let is_other = run.as_ref().ok().and_then(cluster_of).is_some_and(|name| name != *cluster);
        (!is_other).then_some((id, run))
    };
    Ok(state.run_ids()?.into_iter().rev().filter(may_have_changed).filter_map(read))
}

fn cluster_of(run: &StoredRun) -> Option<ClusterName> {
    match run.journal.lines.first().map(|line| &line.entry) {
        Some(Entry::RunStarted { cluster, .. }) => cluster.parse().ok(),
        _ => run.plan.as_ref().ok().map(|plan| plan.cluster.clone()),
    }
}

pub(in crate::session) fn has_succeeded(run: &StoredRun) -> bool {
    let last = run.journal.lines.last().map(|line| &line.entry);
    matches!(
        last,
        Some(Entry::RunEnded { ending: Ending::Succeeded | Ending::WindowClosed { .. } | Ending::Postponed { .. } })
    )
}

/// A spec's state, for commands that only read stored records. It needs no cluster selection and takes no lock.
pub struct Records {
    pub state: State,
    /// All declared clusters, or only the selected one.
    pub clusters: Vec<Cluster>,
    pub(in crate::session) named: Option<ClusterName>,
    /// `None` if the spec could not be loaded.
    pub(in crate::session) registry: Option<Registry>,
    pub warnings: Vec<Diagnostic>,
    /// The names of the variables whose values are never shown.
    pub sensitive: Vec<String>,
}

impl Records {
    /// Opens the records for reading runs. This works even with unset variables, as long as the state is in the default
    /// directory.
    pub fn of_runs(dir: &Path, inputs: &Inputs, cluster: Option<&str>) -> Result<Self, SessionError> {
        let opened = Self::open(dir, inputs, cluster);
        let Err(SessionError::Spec(found)) = &opened else { return opened };
        let is_harmless = |one: &Diagnostic| one.severity != Severity::Error || one.rule == SpecRule::VariableNotSet;
        let state_dir = default_state_dir(dir);
        if cluster.is_some() || !found.0.iter().all(is_harmless) || !State::is_local_in(&state_dir) {
            return opened;
        }
        // Without a fully loaded spec, treat every value as sensitive.
        let sensitive = inputs.given.iter().filter_map(|given| match given {
            VarArgument::Value { name, .. } => Some(name.clone()),
            _ => None,
        });
        Ok(Self {
            state: State::at(&state_dir),
            clusters: Vec::new(),
            named: None,
            registry: None,
            warnings: Vec::new(),
            sensitive: sensitive.collect(),
        })
    }

    pub fn open(dir: &Path, inputs: &Inputs, cluster: Option<&str>) -> Result<Self, SessionError> {
        let loaded = load_spec(dir, inputs)?;
        let registry = Registry::new(&loaded.spec);
        let mut state = registry.state.clone();
        let declared = loaded.spec.clusters.len();
        let undeclared = cluster.and_then(|name| name.parse().ok()).filter(|name| !registry.declared.contains(name));
        let stand_in = undeclared.and_then(|name| stand_in(&registry, &name, &loaded.spec.clusters).ok()?);
        let clusters = match (stand_in, cluster) {
            (Some(stand_in), _) => vec![stand_in],
            (None, Some(_)) => vec![take_cluster(loaded.spec.clusters, cluster)?],
            (None, None) => loaded.spec.clusters,
        };
        let named = cluster.and(clusters.first()).map(|cluster| cluster.name.clone());
        if let Some(name) = &named {
            state = state.for_one_of(name, declared);
        }
        let mut sensitive = loaded.sensitive;
        sensitive.extend(clusters.iter().flat_map(|cluster| possibly_secret_variables(&inputs.given, cluster)));
        Ok(Self { state, clusters, named, registry: Some(registry), warnings: loaded.warnings, sensitive })
    }
}
