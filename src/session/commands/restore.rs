//! On-demand restores. The backup is opened and test-restored, and the restore is then planned like any other
//! operation.

use std::ops::ControlFlow;

use super::copy::{Source, forget_destroyed_copy, open_for_copy};
use super::missing_parts::plan_missing_parts;
use super::rebuild::{Rebuild, prepare_rebuild};
use super::sources::{RestoreOrigin, is_named_by_path, open_source, report_reading};
use super::watchers::has_leases;
use crate::backup::{self, ExamineBy, Examined, Opened, Repository, Tools, TrialListens, packed_set};
use crate::etcd::{Record, SnapshotDb};
use crate::execute::interfaces::event::Event;
use crate::execute::world::RestoreWorld;
use crate::facts::identity::{KeySample, Ownership};
use crate::facts::survey::Survey;
use crate::health::cluster::is_without_data;
use crate::journal::Ending;
use crate::knowledge::Feature;
use crate::observe::declared_login;
use crate::plan::base::estimate;
use crate::plan::base::findings::Findings;
use crate::plan::commands::rebuild::{self, attempt, copy};
use crate::plan::commands::restore::foreign::{self, SnapshotTraits};
use crate::plan::commands::restore::{self, Begin, RestoreInput};
use crate::plan::model::{
    Action, ClusterPart, Command, CopyPlan, Fate, Kind, Note, Plan, Proof, Request, RestoreChoices, RestoreSource,
    StepId,
};
use crate::plan::preconditions::checks::external::{HostCommand, check_command};
use crate::plan::preconditions::data_swap::{self, Notes};
use crate::plan::preconditions::identity::{Intent, branches, check_source};
use crate::plan::preconditions::{origin, provenance};
use crate::plan::rules::PlanRule;
use crate::session::base::{Events, SessionError};
use crate::session::change::{ApplyProgress, Change, Frontend, note_former_client_urls};
use crate::session::observation::{Live, Observer, Scope};
use crate::session::planning::restore_outlook::restore_source;
use crate::session::planning::{Planned, Planner, check_ca_of_new_members};
use crate::session::stored::{BackupStore, ClusterHistory};
use crate::spec::model::{Cluster, Verify};
use crate::state::{State, StateError};
use crate::units::{ClusterName, Revision, Timestamp};
use std::path::PathBuf;

/// More than an identity record has, because keys have come and gone between the two.
const COMPARED_KEYS: usize = 256;

pub(crate) struct RestoreRequest {
    pub source: RestoreOrigin,
    pub begin: Begin,
    pub choices: RestoreChoices,
    pub omits_leased_keys: bool,
    /// The name of the cluster to build a separate copy of.
    pub copy_of: Option<ClusterName>,
}

/// What both runs of a restore are planned from.
struct OpenRestore<'a> {
    request: &'a RestoreRequest,
    opened: Opened,
    source: Option<Source>,
    started_at: Timestamp,
    /// Whether the plan is run, so that a test restore can be left to the run.
    is_run: bool,
}

impl RestoreRequest {
    /// Returns the request as it was given, for a plan that precedes the restore.
    fn as_given(&self) -> Request {
        let command = Command::Restore {
            source: self.source.argument(),
            from_scratch: self.begin == Begin::Anew,
            without_leased_keys: self.omits_leased_keys,
            copy_of: self.copy_of.clone(),
        };
        Request { command, choices: self.choices, ..Request::default() }
    }
}

/// Plans the restore of a rehearsal's clone. That has no clients, and must keep the history and the users of the original.
pub(crate) async fn plan_restore_of_clone(
    planner: &Planner<'_>,
    source: &RestoreOrigin,
    events: Events<'_>,
) -> Result<Planned, SessionError> {
    let choices =
        RestoreChoices { bump_revision: Some(0), skips_backup: true, restores_leases: true, restores_users: true };
    let request =
        RestoreRequest { source: source.clone(), begin: Begin::Anew, choices, omits_leased_keys: false, copy_of: None };
    let restore = open_restore(&planner.observer, &request, events).await?;
    let mut planned = plan_opened(planner, &restore, false, events).await?;
    planned.plan.accept(&planned.plan.open_rules());
    Ok(planned)
}

async fn open_restore<'a>(
    observer: &Observer<'_>,
    request: &'a RestoreRequest,
    events: Events<'_>,
) -> Result<OpenRestore<'a>, SessionError> {
    let started_at = Timestamp::now();
    check_command(observer.cluster.runtime.best_access(), HostCommand::Restore).map_err(SessionError::Refused)?;
    let Some(name) = &request.copy_of else {
        let opened = match open_large_file(observer.cluster, &request.source).await {
            Some(opened) => opened,
            None => Box::pin(open_source(observer, &request.source, events)).await?,
        };
        return Ok(OpenRestore { request, opened, source: None, started_at, is_run: false });
    };
    copy::check_runtime(observer.cluster).map_err(SessionError::Refused)?;
    let (opened, source) = Box::pin(open_for_copy(observer, name, &request.source, events)).await?;
    Ok(OpenRestore { request, opened, source: Some(source), started_at, is_run: false })
}

/// Each host verifies its copy before any member stops, so the plan need not wait for the checksum.
async fn open_large_file(cluster: &Cluster, source: &RestoreOrigin) -> Option<Opened> {
    match source {
        RestoreOrigin::Backup(path) if is_named_by_path(cluster, source) => {
            backup::open_unverified(path.as_ref()).await.filter(Opened::is_large)
        }
        _ => None,
    }
}

/// Restores the cluster after approval. Members whose hosts are empty are installed first, by a run of their own.
pub(crate) async fn restore_cluster<F: Frontend>(
    change: &Change<'_, F>,
    request: &RestoreRequest,
) -> Result<Ending, F::Error> {
    forget_destroyed_copy(&change.history);
    let frontend = change.frontend;
    let restore =
        frontend.show_slow_planning(async |events| open_restore(change.observer, request, events).await).await?;
    let restore = OpenRestore { is_run: !frontend.is_dry_run(), ..restore };
    let plan = async |may_install| {
        let planning =
            async |events: Events<'_>| Box::pin(plan_opened(change.planner, &restore, may_install, events)).await;
        frontend.show_slow_planning(planning).await
    };
    let first = match change.install_missing_parts(async || plan(true).await).await? {
        ControlFlow::Continue(planned) => planned,
        ControlFlow::Break(ending) => return Ok(ending),
    };
    let installs = first.plan.kind == Kind::Install;
    let copy = first.plan.copy.clone();
    let ending = change.apply_once(first).await?;
    if !installs || ending != Ending::Succeeded || frontend.is_dry_run() {
        return Ok(ending);
    }
    let mut second = plan(false).await?;
    second.plan.copy = copy;
    // The approval of the installation does not cover the replacement of any member's data.
    if !is_without_data(&Survey::from_inventory(&second.live.observation.inventory)) {
        return change.apply_once(second).await;
    }
    frontend.report(ApplyProgress::Planned(&second.plan));
    change.run_and_tell_clients(second).await
}

async fn plan_opened(
    planner: &Planner<'_>,
    restore: &OpenRestore<'_>,
    may_install: bool,
    events: Events<'_>,
) -> Result<Planned, SessionError> {
    let observer = &planner.observer;
    let Observer { cluster, state, modules, ref history, ref store, .. } = *observer;
    let request = restore.request;
    let opened = restore.opened.clone();
    let observing = observer.observe_hosts(Scope::Present, crate::spec::model::Toggle::Off);
    let progress = report_reading(opened.kept.manifest.size(), events);
    let (scan, live) = tokio::join!(backup::scan_keys(&opened, &progress), observing);
    let kubernetes = scan.is_kubernetes;
    let mut live = live?;
    live.intent = Intent::ReplaceData;
    Box::pin(observer.consult_backups(&mut live)).await;
    match restore.source {
        Some(_) => copy::check_hosts(&live.observation.inventory).map_err(SessionError::Refused)?,
        None => Box::pin(check_restores_own_cluster(observer, restore, &mut live)).await?,
    }
    if may_install && restore.source.is_none() {
        // Another cluster's data may seed this one, but its files must not.
        let own_backup = opened.stored().filter(|backup| store.backup_scope().may_own(&backup.manifest));
        let given = request.as_given();
        if let Some(plan) = Box::pin(plan_missing_parts(planner, &mut live, own_backup, &given, events)).await? {
            return Ok(Planned { plan, live });
        }
    }
    let quota = restore::quota::smallest(cluster, &live.observation.inventory, &modules.knowledge);
    let scratch = state.scratch_dir()?;
    let opened = match request.omits_leased_keys {
        true => backup::without_leased_keys(opened, &scratch).await.map_err(SessionError::NotRestorable)?,
        false => opened,
    };
    let fitted = backup::fit_quota(opened, quota, &scratch).await;
    let (opened, shrunk) = fitted.map_err(SessionError::NotRestorable)?;
    let packed_dir = packed_dir(state, cluster)?;

    let highest_revision = highest_known_revision(store, live.is_store_down());
    let holds = Holds::read(&opened, &live).await;
    live.gathered.watchers.has_leases = holds.has_leases;
    let why_foreign = why_foreign(cluster, restore, &live).await;
    let source = |examined: &Examined, proof| {
        let mut source = restore_source(cluster, &opened, examined, proof, kubernetes, shrunk, highest_revision);
        source.why_foreign.clone_from(&why_foreign);
        if let Some(v3) = &mut source.v3 {
            v3.has_authentication = holds.has_authentication;
        }
        source
    };
    let rebuild = if may_install { Box::pin(rebuild_for(store, restore, &mut live)).await? } else { None };
    // Skip the download and the test restore if the plan would be refused for other reasons.
    let mut examined = Examined::by_manifest(&opened.kept.manifest);
    let mut plan =
        decide_restore(planner, &mut live, &source(&examined, Proof::Manifest), request, rebuild.as_ref(), events)
            .await?;
    if plan.steps().any(|step| matches!(step.action, Action::LayRestored(_))) {
        let size = opened.snapshot.as_ref().map(|snapshot| snapshot.size).unwrap_or_default();
        restore::start_time::check(&live.observation.inventory, size, scan.records).map_err(SessionError::Refused)?;
    }
    let is_tested = cluster.backup.verify == Verify::Restore;
    // A cluster with v2 keys is assembled on this machine, also without a test restore.
    let runs_here = (is_tested || opened.v2_archive.is_some()).then_some(&cluster.version);
    let exposure = live.gathered.provenance.check_runs(cluster, runs_here).map_err(SessionError::Refused)?;
    let is_plain = is_as_its_manifest(&opened).await;
    let is_unedited = opened.snapshot == restore.opened.snapshot;
    // Nothing shows who has written a backup that is named by its path.
    let has_record = !is_named_by_path(cluster, &request.source) && opened.was_tested_by(&cluster.version);
    let is_recorded = is_tested && is_plain && is_unedited && has_record;
    let is_deferred = is_tested && !is_recorded && is_plain && restore.is_run && can_test_in_run(&opened, &plan);
    if !is_deferred {
        backup::verify_file(&mut opened.clone(), &progress).await.map_err(SessionError::NotRestorable)?;
    }
    if is_tested {
        if is_recorded {
            add_key_digest(&mut examined, &opened).await;
        } else if !is_deferred && opened.is_large() {
            events(Event::slow_operation(StepId(0), "test restore", None));
            examined = examine(history, ExamineBy::Start, &opened, &live).await?;
        } else if !is_deferred {
            examined = examine(history, ExamineBy::Keys, &opened, &live).await?;
        }
        let proof = if is_recorded { Proof::Recorded } else { Proof::Trial };
        plan = decide_restore(planner, &mut live, &source(&examined, proof), request, rebuild.as_ref(), events).await?;
        for action in plan.actions_mut() {
            if let Action::LayRestored(action) = action {
                action.tests_restore = is_deferred;
            }
        }
    }
    if plan.kind.restores() && request.copy_of.is_some() {
        let backup = source(&examined, Proof::Manifest);
        plan.request.command =
            Command::restoring(&backup, cluster, request.begin == Begin::Anew, request.copy_of.clone());
    }
    // Those of Kubernetes are not counted. They are large, and therefore few.
    estimate::add_indexing(&mut plan, scan.records);
    let inventory = &live.observation.inventory;
    // The run that began the restore has had its decisions.
    let is_resumed = request.begin == Begin::GoOn && data_swap::notes(inventory) != Notes::None;
    match (&restore.source, inventory.own_record()) {
        (Some(source), Some(own)) => {
            copy::check_member_list(&plan, &source.members).map_err(SessionError::Refused)?;
            let mut markers = inventory.members.iter().filter_map(|view| view.marker());
            let is_resumed = markers.any(|marker| own.is_same_cluster(&marker.record));
            let describe = |source| Box::new(CopyPlan { source, started_at: restore.started_at, is_resumed });
            plan.copy = own.copy_of.clone().map(describe);
        }
        _ if !cluster.runtime.has_hosts() || history.own_destruction().is_some() || is_resumed => {}
        _ => plan.warnings.extend(branches::warn_of_old_members(cluster, inventory)),
    }
    provenance::add_warnings(&mut plan, exposure);
    if request.omits_leased_keys {
        let text = "every key that has a lease is left out, whether it is a lock or data that expires";
        plan.warnings.push(Note::warning(PlanRule::KeysSkipped, text));
    }
    if plan.copy.is_none() {
        note_former_client_urls(observer, &mut plan, &restore.opened, inventory);
        plan.warnings.extend(inventory.own_record().and_then(copy::warn_that_it_stays));
    }
    if declared_login(cluster).is_none()
        && holds.has_authentication
        && plan.fate_of(ClusterPart::Users) != Fate::Stays
        && cluster.runtime.has_hosts()
    {
        let text = "authentication is on in the backup. Unless quorate's certificate names a user with the root role, \
                    set `user` and `password` in the `client` block, or it cannot check the restored members";
        plan.warnings.push(Note::warning(PlanRule::LetIn, text));
    }
    let mut doubts = opened.doubts.clone();
    let installs_files = live.installations.values().any(|setup| !setup.files.is_empty());
    if let Some(rebuild) = rebuild {
        doubts.add(rebuild.doubts);
    }
    plan.warnings.extend(if is_resumed {
        origin::warnings(&doubts)
    } else {
        origin::for_restore(&doubts, installs_files)
    });
    if live.evidence.chosen_branch != store.access.branch {
        plan.warnings.extend(inventory.identity.as_deref().and_then(branches::warn_of_choice_by_backup));
    }

    live.restore = Some(RestoreWorld { opened, examined, packed_dir });
    Ok(Planned { plan, live })
}

/// A backup from the cluster's own store has been identified already.
async fn why_foreign(cluster: &Cluster, restore: &OpenRestore<'_>, live: &Live) -> Option<String> {
    let inventory = &live.observation.inventory;
    let opened = &restore.opened;
    if !opened.is_snapshot_file() {
        let is_other = inventory.own_record()?.ownership(&opened.kept.manifest.known()) == Ownership::Other;
        let is_by_path = is_named_by_path(cluster, &restore.request.source) && restore.source.is_none();
        return (is_other && is_by_path).then(|| "its manifest has another identity".to_owned());
    }
    let read = |db: &SnapshotDb| Ok((db.peer_urls()?, db.first_keys(COMPARED_KEYS)?));
    let (peer_urls, keys) = SnapshotDb::read(&opened.snapshot.as_ref()?.path, read).await.ok()?;
    let revision = |number: i64| Revision(number.unsigned_abs());
    let sample =
        |key: &Record| KeySample::new(&key.key, &key.value, revision(key.create_revision), revision(key.mod_revision));
    foreign::why_foreign(&SnapshotTraits { peer_urls, first_keys: keys.iter().map(sample).collect() }, inventory)
}

/// Refuses the backup of another cluster or branch, and a cluster that still serves elsewhere.
async fn check_restores_own_cluster(
    observer: &Observer<'_>,
    restore: &OpenRestore<'_>,
    live: &mut Live,
) -> Result<(), SessionError> {
    let OpenRestore { request, opened, .. } = restore;
    let manifest = &opened.kept.manifest;
    let is_from_own_store = !is_named_by_path(observer.cluster, &request.source) && !opened.is_snapshot_file();
    if is_from_own_store {
        Box::pin(observer.adopt_identity_of(live, manifest)).await?;
    }
    Box::pin(observer.follow_branch_of(live, manifest)).await?;
    if is_from_own_store {
        observer.require_own_backup(live, &opened.kept)?;
        check_source(&live.observation.inventory, &manifest.known()).map_err(SessionError::Refused)?;
    }
    observer.require_identity(live, live.intent)?;
    Box::pin(observer.check_not_running_elsewhere(live)).await
}

/// Prepares the installation on the empty hosts, and on those of an earlier attempt that has to start over.
async fn rebuild_for(
    store: &BackupStore<'_>,
    restore: &OpenRestore<'_>,
    live: &mut Live,
) -> Result<Option<Rebuild>, SessionError> {
    let OpenRestore { request, opened, source, .. } = restore;
    let inventory = &live.observation.inventory;
    let moment = matches!(request.source, RestoreOrigin::Log(_)).then_some(opened.kept.manifest.id.as_str());
    let begin = attempt::how_to_begin(store.cluster, inventory, request.begin, moment);
    if begin != request.begin {
        let mut findings = Findings::default();
        attempt::check_no_writes_are_lost(inventory, &mut findings);
        findings.stop_if_refused().map_err(SessionError::Refused)?;
    }
    let owner = match source {
        Some(source) => &BackupStore::of_copy_source(&source.session, &store.access),
        None => store,
    };
    prepare_rebuild(store.cluster, opened, owner, begin, live).await
}

/// Returns the highest revision on record, for when no member can report its own. Whatever cannot be read is left out.
pub(super) fn highest_known_revision(store: &BackupStore<'_>, is_store_down: bool) -> Revision {
    let scope = store.backup_scope();
    let (logged, backups) = match is_store_down {
        true => (None, Vec::new()),
        false => (
            store.change_log().catalog().ok().and_then(|log| log.highest_revision()),
            Repository::of(&store.cluster.backup).list().map(|listing| listing.complete).unwrap_or_default(),
        ),
    };
    let own_backups = backups.iter().filter(|kept| scope.may_own(&kept.manifest));
    let saved = own_backups.filter_map(|kept| Some(kept.manifest.v3.as_ref()?.revision));
    let runs = crate::session::stored::records::changing_runs(store.state, &store.cluster.name).into_iter().flatten();
    let restored = runs.filter_map(|(_, run)| {
        let plan = run.ok()?.plan.ok()?;
        let backup = plan.restored_from()?;
        Some(Revision(backup.v3.as_ref()?.revision.0.saturating_add(backup.bump_revision?)))
    });
    saved.chain(restored).chain(logged).max().unwrap_or_default()
}

async fn decide_restore(
    planner: &Planner<'_>,
    live: &mut Live,
    backup: &RestoreSource,
    request: &RestoreRequest,
    rebuild: Option<&Rebuild>,
    events: Events<'_>,
) -> Result<Plan, SessionError> {
    let dir = packed_dir(planner.history.state, planner.cluster).ok();
    let packed = |run: &str| dir.as_ref().is_some_and(|dir| packed_set::load(dir, run).is_ok_and(|set| set.is_some()));
    let plan = planner
        .decide(live, events, |input, gathered| {
            let from = RestoreInput {
                input: *input,
                backup,
                begin: request.begin,
                choices: request.choices,
                omits_leased_keys: request.omits_leased_keys,
                is_copy: request.copy_of.is_some(),
                has_leases: gathered.watchers.has_leases,
                packed: &packed,
            };
            match rebuild {
                Some(Rebuild { installations, findings, .. }) => {
                    rebuild::decide(&from, installations, findings, &request.as_given(), gathered)
                }
                None => restore::decide(&from, gathered),
            }
        })
        .await?;
    Box::pin(check_ca_of_new_members(planner, &plan, live, events)).await?;
    Ok(plan)
}

/// Whether a test restore would find nothing that the plan needs and the manifest lacks.
async fn is_as_its_manifest(opened: &Opened) -> bool {
    let (Some(snapshot), Some(recorded), None) = (&opened.snapshot, &opened.kept.manifest.v3, &opened.v2_archive)
    else {
        return false;
    };
    let revision = recorded.revision;
    let is_as_recorded =
        move |db: &SnapshotDb| Ok(db.revisions()?.current == revision && !db.has_alarm_or_downgrade()?);
    SnapshotDb::read(&snapshot.path, is_as_recorded).await.unwrap_or(false)
}

/// Whether the test restore can overlap the transfer, before which no member stops.
fn can_test_in_run(opened: &Opened, plan: &Plan) -> bool {
    let has_transfer = plan.steps().any(|step| matches!(step.action, Action::LayRestored(_)));
    opened.is_large() && has_transfer && !opened.is_database()
}

/// The members of a small cluster are compared with the digest of all its keys.
async fn add_key_digest(examined: &mut Examined, opened: &Opened) {
    if let (Some(v3), Some(snapshot), false) = (&mut examined.v3, &opened.snapshot, opened.is_large())
        && let Ok(digest) = SnapshotDb::read(&snapshot.path, SnapshotDb::key_digest).await
    {
        v3.keys.get_or_insert(digest);
    }
}

async fn examine(
    history: &ClusterHistory<'_>,
    by: ExamineBy,
    opened: &Opened,
    live: &Live,
) -> Result<Examined, SessionError> {
    let version = &history.cluster.version;
    let own = crate::artifact::Platform::of_controller().arch;
    let release = live.archives.iter().chain(&live.releases).find(|release| release.platform.arch == own);
    let release = release.or(live.releases.first());
    let Some(release) = release else { return Err(SessionError::NoTools { missing: live.missing_releases() }) };
    let tools = Tools {
        version,
        host_etcdctl: None,
        local_release_dir: &release.dir,
        listens_on: if history.modules.knowledge.features(version).has(Feature::UnixClientSockets) {
            TrialListens::UnixSocket
        } else {
            TrialListens::Loopback
        },
        login: declared_login(history.cluster)
            .or_else(|| live.observation.clients.values().find_map(|client| client.login().cloned())),
    };
    let examined = backup::examine(by, opened, &tools, &history.state.scratch_dir()?).await;
    examined.map_err(SessionError::NotRestorable)
}

/// What clients hold in a backup or in today's cluster, as far as the plan needs it.
struct Holds {
    has_leases: bool,
    /// In the backup.
    has_authentication: bool,
}

impl Holds {
    async fn read(opened: &Opened, live: &Live) -> Self {
        let Some(snapshot) = &opened.snapshot else {
            return Self { has_leases: has_leases(live).await, has_authentication: false };
        };
        let read = |db: &SnapshotDb| Ok((db.has_leases()?, db.has_authentication()?));
        let (had_leases, has_authentication) = SnapshotDb::read(&snapshot.path, read).await.unwrap_or_default();
        Self { has_leases: had_leases || has_leases(live).await, has_authentication }
    }
}

/// Returns where the data directories of a v2 backup wait for their hosts. Those of an encrypted one do not outlast the process, so
/// an interrupted restore starts over.
fn packed_dir(state: &State, cluster: &Cluster) -> Result<PathBuf, StateError> {
    if cluster.backup.encrypt_to.is_empty() {
        return state.restores_dir(&cluster.name);
    }
    Ok(state.scratch_dir()?.join(format!("packed-{}", cluster.name)))
}
