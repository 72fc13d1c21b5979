//! The session of one cluster: its spec, its state, and the knowledge.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;

use super::choose::{alternatives, choose_cluster};
use super::error::SessionError;
use super::lock_wait::LockWait;
use super::registry::Registry;
use super::{backups_by_name, secrets};
use crate::facts::identity::IdentityRecord;
use crate::knowledge::{Knowledge, KnowledgeError};
use crate::plan::model::Plan;
use crate::plan::preconditions::checks::external::{HostCommand, check_command};
use crate::runtime::Templates;
use crate::spec::model::{Cluster, DriftPolicy, WithheldDir};
use crate::spec::{Diagnostic, Inputs, declared_clusters, default_state_dir};
use crate::state::{State, StateLock};
use crate::units::{BranchId, ClusterName, MemberName, Minor, RuleId, Span};

/// The callback that receives a run's events.
pub type Events<'a> = &'a (dyn Fn(crate::execute::event::Event) + Send + Sync);

/// Marks a session that was opened from the spec, to apply a saved plan with `-check-spec`.
#[derive(Default)]
pub(crate) struct SpecCheck {
    /// The members that the command line asks to replace.
    pub replace: Vec<MemberName>,
}

/// A loaded spec with one selected cluster, and its state directory.
pub struct Session {
    pub cluster: Cluster,
    pub warnings: Vec<Diagnostic>,
    /// The names of the variables whose values are never shown.
    pub sensitive: Vec<String>,
    /// What `drift` reports, and whom it notifies.
    pub drift: DriftPolicy,
    pub(in crate::session) modules: Arc<Modules>,
    pub(in crate::session) state: State,
    /// Held by commands that change something.
    pub(in crate::session) lock: Option<StateLock>,
    pub(crate) lock_wait: LockWait,
    /// `None` without a spec, as for a saved plan.
    pub(in crate::session) registry: Option<Arc<Registry>>,
    /// How long an observation waits for etcd to respond.
    pub(in crate::session) etcd_timeout: Span,
    /// The last observation may have timed out only because this machine or the network is slow.
    pub(in crate::session) is_rechecking: AtomicBool,
    /// The minor version at which a multi-version upgrade stops.
    pub(in crate::session) until: Option<Minor>,
    pub(crate) spec_check: Option<SpecCheck>,
    /// Shared by the sessions of one sweep.
    pub(in crate::session) backups_by_name: Option<Arc<backups_by_name::BackupsByName>>,
    /// The cluster's record as of the latest observation.
    pub(in crate::session) identified: Mutex<Option<IdentityRecord>>,
    /// What the restart timers of earlier runs have done, until that has been reported.
    pub(in crate::session) timer_reports: Mutex<Vec<crate::runtime::restart_timer::TimerReport>>,
    /// The branch that the user has named, for when the members show none.
    pub(crate) chosen_branch: Option<BranchId>,
    /// The record of the copy that this session builds.
    pub(in crate::session) new_copy: OnceLock<IdentityRecord>,
    /// It only reads the store, for a copy. It contacts no member, and marks no damaged file.
    pub(in crate::session) is_copy_source: bool,
    /// The files with the age identities that decrypt a backup.
    pub(crate) identity_files: Vec<PathBuf>,
    /// The user accepts content of the store that no key in `signed_by` has signed.
    pub(crate) allows_unsigned: bool,
    /// The rules of the decisions that the user has accepted for this command.
    pub(in crate::session) accepted: Mutex<BTreeSet<RuleId>>,
    /// Its backups are for a recorder, which makes them bases of the change log itself.
    pub(crate) is_for_recorder: bool,
    /// It works for a service, which no person has just started.
    pub(crate) is_service: bool,
    /// The interval at which the backup service takes its backups.
    pub(crate) backup_interval: Option<Span>,
    /// The user has said that the cluster exists, so it must not be created.
    pub(crate) must_exist: bool,
    /// The user has said that the cluster is new, although the store has backups with its name.
    pub(crate) is_new_cluster: bool,
    /// A plan may start helper pods.
    pub(in crate::session) may_start_pods: bool,
}

impl Session {
    /// Makes subsequent plans stop at this minor version.
    pub fn stop_at_minor(&mut self, minor: Option<Minor>) {
        self.until = minor;
    }

    /// Accepts these decisions in every plan that this session runs.
    pub(crate) fn accept_decisions(&self, rules: impl IntoIterator<Item = impl Into<RuleId>>) {
        self.accepted.lock().extend(rules.into_iter().map(Into::into));
    }

    pub(crate) fn record_accepted(&self, plan: &mut Plan) {
        plan.accept(&self.accepted.lock());
    }

    /// Refuses a command that the runtime cannot support, before anything is observed.
    pub(in crate::session) fn check_supports(&self, command: HostCommand) -> Result<(), SessionError> {
        check_command(self.cluster.runtime.best_access(), command).map_err(SessionError::Refused)
    }

    /// Loads the spec and selects the named cluster, or the only one.
    pub fn open(dir: &Path, inputs: &Inputs, cluster: Option<&str>) -> Result<Self, SessionError> {
        let loaded = secrets::load_spec(dir, inputs)?;
        let registry = Arc::new(Registry::new(&loaded.spec));
        let cluster = take_cluster(loaded.spec.clusters, cluster)?;
        let state = registry.state.clone().for_one_of(&cluster.name, registry.declared.len());
        let modules = Arc::new(Modules::load(loaded.spec.settings.modules_dir.as_deref())?);
        let drift = loaded.spec.drift.get(&cluster.name).cloned().unwrap_or_default();
        let mut sensitive = loaded.sensitive;
        sensitive.extend(secrets::possibly_secret_variables(&inputs.given, &cluster));
        Ok(Self {
            warnings: loaded.warnings,
            sensitive,
            drift,
            registry: Some(registry),
            ..Self::new(cluster, modules, state)
        })
    }

    /// Opens a session for a saved plan, using the plan's declared cluster instead of the spec.
    pub fn of_saved(plan: &Plan) -> Result<Self, SessionError> {
        secrets::register_without_spec(plan);
        let modules = Arc::new(Modules::load(plan.modules_dir.as_deref())?);
        let state = state_of_saved(plan);
        let mut cluster = plan.declared.clone();
        cluster.backup.withheld_dir = WithheldDir::in_state(state.dir());
        Ok(Self::new(cluster, modules, state))
    }

    pub(in crate::session) fn new(cluster: Cluster, modules: Arc<Modules>, state: State) -> Self {
        Self {
            cluster,
            warnings: Vec::new(),
            sensitive: Vec::new(),
            drift: DriftPolicy::default(),
            modules,
            state,
            lock: None,
            lock_wait: LockWait::default(),
            registry: None,
            etcd_timeout: ETCD_DEADLINE,
            is_rechecking: AtomicBool::new(false),
            until: None,
            spec_check: None,
            backups_by_name: None,
            identified: Mutex::default(),
            timer_reports: Mutex::default(),
            chosen_branch: None,
            new_copy: OnceLock::new(),
            is_copy_source: false,
            identity_files: Vec::new(),
            accepted: Mutex::default(),
            allows_unsigned: false,
            is_for_recorder: false,
            is_service: false,
            backup_interval: None,
            must_exist: false,
            is_new_cluster: false,
            may_start_pods: true,
        }
    }
}

/// The etcd knowledge and the templates for new members: built in, optionally overlaid with the user's directory.
pub(in crate::session) struct Modules {
    /// Has the same layout as `modules/`: `etcd/` and `runtime/`.
    pub(in crate::session) dir: Option<PathBuf>,
    pub(in crate::session) knowledge: Knowledge,
    pub(in crate::session) templates: Templates,
}

impl Modules {
    pub(in crate::session) fn load(dir: Option<&Path>) -> Result<Self, SessionError> {
        let Some(dir) = dir else {
            let knowledge = Knowledge::embedded()?;
            let templates = Templates::default();
            return Ok(Self { dir: None, knowledge, templates });
        };
        let unreadable = |why: String| KnowledgeError::Folder { dir: dir.to_owned(), why };
        std::fs::read_dir(dir).map_err(|error| unreadable(error.to_string()))?;
        let etcd = dir.join("etcd");
        let runtime = dir.join("runtime");
        // Either subdirectory is enough. A directory with neither is probably a mistake, often `modules/etcd` itself.
        if !etcd.exists() && !runtime.exists() {
            let why = "it has no \"etcd\" subdirectory (knowledge) and no \"runtime\" subdirectory (templates)";
            return Err(unreadable(why.to_owned()).into());
        }
        let knowledge = Knowledge::load(etcd.exists().then_some(etcd.as_path()))?;
        let templates = Templates::from_dir(&runtime).map_err(SessionError::Template)?;
        Ok(Self { dir: Some(dir.to_owned()), knowledge, templates })
    }
}

/// Loads the etcd knowledge, optionally overlaid with the user's directory.
pub fn knowledge_of(dir: Option<&Path>) -> Result<Knowledge, SessionError> {
    Ok(Modules::load(dir)?.knowledge)
}

pub(in crate::session) fn state_of_saved(plan: &Plan) -> State {
    let shared = plan.declared.shared_state.as_ref();
    // With a shared state, the plan may come from a machine with other directories.
    let is_elsewhere = shared.is_some() && !plan.state_dir.is_dir();
    let here = default_state_dir(&std::env::current_dir().unwrap_or_default());
    State::new(if is_elsewhere { &here } else { &plan.state_dir }, shared).for_one_of(&plan.cluster, 1)
}

/// Checks that the spec in a directory declares the named cluster, without values for its variables.
pub fn check_cluster(dir: &Path, name: &str) -> Result<(), SessionError> {
    check_declared(dir, &Inputs::default(), name)
}

/// Checks that the spec declares the named cluster, unless that depends on an unset variable.
pub(crate) fn check_declared(dir: &Path, inputs: &Inputs, name: &str) -> Result<(), SessionError> {
    let found = declared_clusters(dir, inputs);
    if found.is_partial {
        return Ok(());
    }
    let declared: Vec<ClusterName> = found.names.iter().filter_map(|name| name.parse().ok()).collect();
    let mut each = alternatives(name).into_iter();
    each.try_for_each(|one| choose_cluster(&declared, Some(one)).map(drop))
        .map_err(|why| SessionError::Cluster(why.into()))
}

pub(in crate::session) fn take_cluster(clusters: Vec<Cluster>, wanted: Option<&str>) -> Result<Cluster, SessionError> {
    let names: Vec<ClusterName> = clusters.iter().map(|cluster| cluster.name.clone()).collect();
    let chosen = choose_cluster(&names, wanted).map_err(|why| SessionError::Cluster(why.into()))?;
    let found = clusters.into_iter().find(|cluster| &cluster.name == chosen);
    // Always found, because the name came from this list.
    found.ok_or_else(|| SessionError::Cluster("the spec declares no cluster".into()))
}

pub(in crate::session) const ETCD_DEADLINE: Span = Span::from_secs(5);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::Records;
    use crate::spec::VarArgument;

    #[test]
    fn values_absent_from_the_plan_are_sensitive() {
        let dir = tempfile::tempdir().unwrap();
        let spec = "variable \"pw\" {}\nvariable \"in\" {}\nvariable \"sig\" {}\nvariable \"release\" {}\nvariable \"on\" {}\n\
                    cluster \"p\" {\n  version = var.release\n  member \"m\" { address = \"a\" }\n  client {\n    user = \"root\"\n    \
                    password = \"${var.pw}-${jsondecode(var.in).x}\"\n  }\n  release {\n    url = \"https://a/b?s=${var.sig}\"\n  }\n}\n";
        std::fs::write(dir.path().join("p.hcl"), spec).unwrap();
        let value = |name: &str, value: &str| VarArgument::Value { name: name.to_owned(), value: value.to_owned() };
        let given = vec![
            value("pw", "hush-1"),
            value("in", "{\"x\":\"hush-2\"}"),
            value("sig", "hush-3"),
            value("release", "3.2.32"),
            value("on", "true"),
        ];
        let session = Session::open(dir.path(), &Inputs { given, ..Inputs::default() }, None).unwrap();
        assert_eq!(session.sensitive, ["pw", "in", "sig"]);
        // Runs can be opened without the other values.
        std::fs::create_dir_all(default_state_dir(dir.path())).unwrap();
        let some = Inputs { given: vec![value("pw", "hush-1")], ..Inputs::default() };
        assert_eq!(Records::of_runs(dir.path(), &some, None).unwrap().sensitive, ["pw"]);
    }
}
