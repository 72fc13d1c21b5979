//! Finds quorate's leftover files on the hosts and the controller, and removes those that are no longer needed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use crate::backup;
use crate::backup::{Identities, StoredBackup};
use crate::diff::data::destination;
use crate::erased::{Order as _, join_all};
use crate::execute::world::{facts_of, site};
use crate::facts::data_move::{DataPart, MoveRecord, MoveSide};
use crate::facts::inventory::EtcdProcess;
use crate::facts::log_end::AsideData;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::host::Host;
use crate::observe::wal::read_aside;
use crate::plan::commands::leftovers::{CleanupFacts, Extent, why_kept};
use crate::plan::commands::sole_copies::{BackupEnd, DataReplacement, ReplacedData, replaced_by, sole_copies};
use crate::plan::model::Kind;
use crate::plan::preconditions::checks::external::{HostCommand, check_command};
use crate::runtime::{Leftover, LeftoverKind, Site, leftovers, remove_leftovers};
use crate::session::base::SessionError;
use crate::session::observation::{Live, Observer, Scope};
use crate::session::stored::{BackupStore, ClusterHistory, changing_runs, has_succeeded, kept_backups, needed_runs_of};
use crate::spec::model::{Cluster, Toggle};
use crate::units::{Bytes, Hinted, MemberName, Problem, Version};

/// The location of a leftover.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    Controller,
    Host { member: MemberName, host: String },
}

/// A leftover, with the reason to keep it, if any.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FoundLeftover {
    pub place: Place,
    pub path: String,
    pub size: Bytes,
    pub kind: &'static str,
    pub kept: Option<String>,
}

/// The leftovers on all hosts and the controller.
pub struct Cleaning {
    pub found: Vec<FoundLeftover>,
    /// The hosts that could not be checked, and why.
    pub unseen: Vec<Problem>,
    live: Live,
    sites: Vec<SearchedSite>,
}

/// Where a member is, or was before its latest move.
struct SearchedSite {
    member: MemberName,
    host: Host,
    site: Site,
    paths: Vec<String>,
}

/// The result of cleaning.
#[derive(Debug, Default)]
pub struct Cleaned {
    pub gone: Vec<(Place, String)>,
    pub size: Bytes,
    /// One message for each item that could not be removed.
    pub left: Vec<Problem>,
}

/// Checks the hosts and the state, and decides what can be removed. Requires the lock.
pub async fn find_leftovers(observer: &Observer<'_>, extent: Extent) -> Result<Cleaning, SessionError> {
    check_command(observer.cluster.runtime.best_access(), HostCommand::Clean).map_err(SessionError::Refused)?;
    let live = observer.observe_hosts(Scope::Present, Toggle::Off).await?;
    observer.require_identity(&live, live.intent)?;
    let mut unseen = live.locks.missing.clone();
    let mut sites = Vec::new();
    let survey = Survey::from_inventory(&live.observation.inventory);
    for member in &observer.cluster.members {
        let facts = facts_of(&live.observation.inventory, &member.name);
        match live.hosts.get(&member.name) {
            Some(Ok(host)) => {
                let own = site(observer.cluster, &member.name, facts)?;
                for site in with_former_sites(own, observer.cluster, survey.member(&member.name)) {
                    sites.push(SearchedSite {
                        member: member.name.clone(),
                        host: host.clone(),
                        site,
                        paths: Vec::new(),
                    });
                }
            }
            Some(Err(error)) => unseen.push(error.clone().under(()).context(&member.name)),
            None => {}
        }
    }
    let store = observer.cluster.runtime.store();
    let lists = join_all(sites.iter().map(|searched| leftovers(&searched.host, &searched.site, &store))).await;
    let mut listed: Vec<(MemberName, String, Leftover)> = Vec::new();
    let mut seen = BTreeSet::new();
    for (SearchedSite { member: name, host, paths, .. }, list) in sites.iter_mut().zip(lists) {
        match list {
            // Members that share a host share its store.
            Ok(list) => {
                for leftover in list {
                    let host = host.label().to_owned();
                    let is_new = seen.insert((host.clone(), leftover.path.clone()));
                    if is_new {
                        paths.push(leftover.path.clone());
                        listed.push((name.clone(), host, leftover));
                    }
                }
            }
            Err(error) => unseen.push(error.problem().context(name)),
        }
    }
    let may_be_restoring = !unseen.is_empty() || listed.iter().any(|(_, _, left)| left.kind == LeftoverKind::Note);
    let mut found = controller_leftovers(&observer.history, may_be_restoring)?;
    found.extend(classify_leftovers(&observer.store, &live, listed, extent).await?);
    found.order_by(|one, other| (&one.place, &one.path).cmp(&(&other.place, &other.path)));
    Ok(Cleaning { found, unseen, live, sites })
}

async fn classify_leftovers(
    store: &BackupStore<'_>,
    live: &Live,
    listed: Vec<(MemberName, String, Leftover)>,
    extent: Extent,
) -> Result<Vec<FoundLeftover>, SessionError> {
    let mut needed = needed_runs_of(store.state, &store.cluster.name)?;
    // A cluster that had a different name in the spec has a separate history here.
    let is_own = |id: &String| store.state.run_head(id).is_none_or(|head| head.cluster == store.cluster.name);
    let own: BTreeSet<String> = store.state.run_ids()?.into_iter().filter(is_own).collect();
    // Keep the binaries needed by rollback points that another state's runs created.
    let foreign_versions = listed.iter().filter_map(|(_, _, left)| match &left.kind {
        LeftoverKind::RollbackPoint { run, version } if !own.contains(run) => Some(version.clone()),
        _ => None,
    });
    needed.versions.extend(foreign_versions);
    let inventory = &live.observation.inventory;
    let mut versions: BTreeSet<Version> = BTreeSet::new();
    let mut shared_store = BTreeSet::new();
    let processes = inventory.members.iter().filter_map(|view| Some((&view.host_label, view.host.known()?)));
    let processes = processes.flat_map(|(host, facts)| facts.processes.iter().map(move |one| (host, one)));
    let own_processes: BTreeSet<(&String, u32)> =
        processes.filter(|(_, one)| one.is_declared_member).map(|(host, one)| (host, one.pid)).collect();
    let uses_store = |host: &String, process: &EtcdProcess| {
        store.cluster.runtime.may_share_store_with(Path::new(&process.exe))
            && !own_processes.contains(&(host, process.pid))
    };
    for member in &store.cluster.members {
        let Some(view) = inventory.member(&member.name) else { continue };
        versions.extend(view.etcd.known().map(|etcd| etcd.server_version.clone()));
        versions.extend(facts_of(inventory, &member.name).and_then(|facts| facts.binary.version.clone()));
        if view.host.known().is_some_and(|host| host.processes.iter().any(|one| uses_store(&view.host_label, one))) {
            shared_store.insert(member.name.clone());
        }
    }
    // The version of an unobserved member is unknown.
    let is_observed = |member: &MemberName| {
        let runs = inventory.member(member).is_some_and(|view| view.etcd.known().is_some());
        runs || facts_of(inventory, member).is_some_and(|facts| facts.binary.version.is_some())
    };
    let is_mixed = versions.len() > 1 || !store.cluster.members.iter().all(|member| is_observed(&member.name));
    versions.insert(store.cluster.version.clone());
    let being_replaced =
        listed.iter().filter(|(_, _, left)| left.kind == LeftoverKind::Note).map(|(name, _, _)| name.clone()).collect();
    let of_members: Vec<_> = listed.iter().map(|(member, _, left)| (member, left)).collect();
    let sole_copies = find_sole_copies(store, live, &of_members).await?;
    let known = CleanupFacts {
        sole_copies: &sole_copies,
        needed: &needed,
        own: &own,
        versions: &versions,
        being_replaced: &being_replaced,
        is_mixed,
        shared_store: &shared_store,
        extent,
    };
    let judge = |(member, host, left): (MemberName, String, Leftover)| FoundLeftover {
        kept: why_kept(&member, &left, &known),
        place: Place::Host { member, host },
        kind: kind_label(&left.kind),
        path: left.path,
        size: left.size,
    };
    Ok(listed.into_iter().map(judge).collect())
}

/// Lists what test restores, abandoned restores and interrupted backups left on the controller. The lock ensures that none of it is in
/// use.
fn controller_leftovers(
    history: &ClusterHistory<'_>,
    may_be_restoring: bool,
) -> Result<Vec<FoundLeftover>, SessionError> {
    let scratch = history.state.lasting_scratch_dir()?;
    let mut dirs = vec![scratch];
    if !may_be_restoring {
        dirs.push(history.state.restores_dir(&history.cluster.name)?);
    }
    let entries = dirs.iter().filter_map(|dir| fs::read_dir(dir).ok()).flatten().flatten();
    let entries =
        entries.map(|entry| (entry.path(), "scratch")).filter(|(path, _)| !crate::state::is_scratch_in_use(path));
    let incomplete =
        backup::Repository::of(&history.cluster.backup).orphans().into_iter().map(|path| (path, "half of a backup"));
    let found = entries.chain(incomplete).map(|(path, kind)| FoundLeftover {
        place: Place::Controller,
        size: size_of(&path),
        path: path.display().to_string(),
        kind,
        kept: None,
    });
    Ok(found.collect())
}

/// Removes the leftovers that are not needed.
pub async fn remove_unneeded(cluster: &Cluster, cleaning: &Cleaning) -> Result<Cleaned, SessionError> {
    let locks = &cleaning.live.locks;
    locks.held.check().await.map_err(|lost| SessionError::HostsNotLocked(lost.into()))?;
    let store = cluster.runtime.store();
    let mut cleaned = Cleaned::default();
    for found in cleaning.removable().filter(|found| found.place == Place::Controller) {
        match remove_local(Path::new(&found.path), found.kind) {
            Ok(()) => cleaned.record_removed(found),
            Err(why) => cleaned.left.push(why),
        }
    }
    for SearchedSite { member: name, host, site, paths: listed } in &cleaning.sites {
        let for_member = || {
            cleaning
                .removable()
                .filter(|found| matches!(&found.place, Place::Host { member, .. } if member == name))
                .filter(|found| listed.contains(&found.path))
        };
        let paths: Vec<String> = for_member().map(|found| found.path.clone()).collect();
        if paths.is_empty() {
            continue;
        }
        match remove_leftovers(host, site, &store, &paths).await {
            Ok(removed) => {
                for found in for_member().filter(|found| removed.gone.contains(&found.path)) {
                    cleaned.record_removed(found);
                }
                cleaned.left.extend(removed.kept.into_iter().map(|why| Problem::observed(why).context(name)));
            }
            Err(error) => cleaned.left.push(error.problem().context(name)),
        }
    }
    Ok(cleaned)
}

impl Cleaning {
    pub fn removable(&self) -> impl Iterator<Item = &FoundLeftover> {
        self.found.iter().filter(|found| found.kept.is_none())
    }

    pub async fn close(self) {
        // Release the locks before closing the connections.
        drop(self.sites);
        self.live.close().await;
    }
}

impl Cleaned {
    fn record_removed(&mut self, found: &FoundLeftover) {
        self.gone.push((found.place.clone(), found.path.clone()));
        self.size = Bytes(self.size.0.saturating_add(found.size.0));
    }
}

fn kind_label(kind: &LeftoverKind) -> &'static str {
    match kind {
        LeftoverKind::Release { .. } | LeftoverKind::UsedRelease => "release",
        LeftoverKind::RollbackPoint { .. } => "rollback point",
        LeftoverKind::Replaced { .. } => "replaced data",
        LeftoverKind::Incoming { .. } => "data to be put in place",
        LeftoverKind::Note => "note",
        LeftoverKind::Part => "half of something",
        LeftoverKind::Trial => "temporary file",
        LeftoverKind::Unknown => "unknown",
    }
}

fn remove_local(path: &Path, kind: &str) -> Result<(), Problem> {
    if kind == "scratch" {
        let removed =
            if path.is_dir() && !path.is_symlink() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
        return removed.map_err(|error| Problem::observed(format!("{}: {error}", path.display())));
    }
    backup::remove_orphan(path).map_err(|error| error.problem())
}

/// Returns the total size of the files under a path. Unreadable entries count as zero.
fn size_of(path: &Path) -> Bytes {
    let mut total = 0u64;
    let mut pending: Vec<PathBuf> = vec![path.to_owned()];
    while let Some(path) = pending.pop() {
        match fs::symlink_metadata(&path) {
            Ok(meta) if meta.is_dir() => {
                pending.extend(fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()));
            }
            Ok(meta) => total = total.saturating_add(meta.len()),
            Err(_) => {}
        }
    }
    Bytes(total)
}

/// Adds the directories that the member has moved from, and those of a move that the spec has given up.
fn with_former_sites(own: Site, cluster: &Cluster, member: Option<&SurveyedMember<'_>>) -> Vec<Site> {
    let mut former: Vec<&str> = Vec::new();
    for part in DataPart::ALL {
        let Some((member, (record, side))) =
            member.and_then(|member| Some((member, MoveRecord::of(member.host()?, part)?)))
        else {
            continue;
        };
        let goes_on = destination(cluster, member, part).is_some_and(|declared| declared.on_host == record.to);
        if record.is_finished {
            former.extend([record.from.as_str(), record.origin.as_str()]);
        } else if side == MoveSide::Source && !goes_on {
            former.push(&record.to);
        }
    }
    let directories =
        former.into_iter().filter(|path| path.starts_with('/')).map(|path| path.trim_end_matches("/member/wal"));
    let mut sites = vec![own.clone()];
    sites.extend(directories.map(|path| Site { data_dir: path.to_owned(), wal_dir: None, ..own.clone() }));
    sites
}

/// Returns the paths of the leftovers that may have the only copy of some writes.
async fn find_sole_copies(
    store: &BackupStore<'_>,
    live: &Live,
    leftovers: &[(&MemberName, &Leftover)],
) -> Result<BTreeSet<String>, SessionError> {
    let runs = data_replacements(&store.history)?;
    let each = leftovers.iter().map(async |&(member, leftover)| {
        let run = replaced_by(leftover, &runs)?;
        let host = live.hosts.get(member)?.as_ref().ok()?;
        Some(ReplacedData { run, member, path: &leftover.path, data: read_aside(host, &leftover.path).await })
    });
    let found: Vec<ReplacedData<'_>> = join_all(each).await.into_iter().flatten().collect();
    let mut kept = sole_copies(&found, &runs);

    // So far, only the manifests say that the backups have the rest.
    let mut checked = runs.clone();
    let covered = found.iter().filter(|one| one.data != AsideData::Empty && !kept.contains(one.path));
    for run in covered.map(|one| one.run).collect::<BTreeSet<_>>() {
        checked.insert(run.to_owned(), DataReplacement::AfterBackups(intact_backups(store, run).await?));
    }
    kept.extend(sole_copies(&found, &checked));
    Ok(kept)
}

/// Reads the backups of a run. One that cannot be read covers nothing, whatever the reason.
async fn intact_backups(store: &BackupStore<'_>, run: &str) -> Result<Vec<BackupEnd>, SessionError> {
    let mut intact = Vec::new();
    for backup in kept_backups(&store.state.run(run)?) {
        let Ok(repository) = store.repository_of(&backup) else { continue };
        if repository.verify(&backup, &Identities::default()).await.is_ok() {
            intact.push(end_of(&backup));
        }
    }
    Ok(intact)
}

/// Returns the runs that have replaced the cluster's data, by their IDs. An unreadable run may be one of them.
fn data_replacements(history: &ClusterHistory<'_>) -> Result<BTreeMap<String, DataReplacement>, SessionError> {
    let newest_first: Vec<_> = changing_runs(history.state, &history.cluster.name)?.collect();
    let mut replacements = BTreeMap::new();
    let mut is_recovery_unfinished = false;
    for (id, run) in newest_first.into_iter().rev() {
        let Some((run, plan)) = run.as_ref().ok().and_then(|run| Some((run, run.plan.as_ref().ok()?))) else {
            replacements.insert(id, DataReplacement::AfterBackups(Vec::new()));
            continue;
        };
        let backup_ends = || kept_backups(run).iter().map(end_of).collect();
        if let Some(replacement) = DataReplacement::of_run(plan, is_recovery_unfinished, backup_ends) {
            replacements.insert(id, replacement);
        }
        if plan.kind.changes_members() && has_succeeded(run) {
            is_recovery_unfinished = false;
        } else if plan.kind == Kind::Recover {
            is_recovery_unfinished = true;
        }
    }
    Ok(replacements)
}

fn end_of(backup: &StoredBackup) -> BackupEnd {
    BackupEnd { cluster_id: backup.manifest.cluster_id, index: backup.manifest.raft_index }
}
