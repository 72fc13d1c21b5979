//! Opens what a command needs and calls the other modules in order: spec, knowledge, connections, observe, releases,
//! plan, execute.
//!
//! Takes the spec's location and inputs, and returns plans, outcomes, backups or a [`SessionError`]. It makes no
//! decisions of its own, and prints nothing.

mod apply;
mod backup;
mod backups_by_name;
mod baseline;
mod certificates;
pub(crate) mod change_log;
mod choose;
mod clean;
mod compat;
mod connect;
mod connector;
mod copy;
mod destroy;
mod diagnosis;
mod doctor;
mod drift;
mod error;
mod export;
pub(crate) mod fleet;
pub(crate) mod follow;
pub(crate) mod frontend;
mod history;
mod holds;
pub(crate) mod identity;
mod images;
mod import;
pub(crate) mod lock_wait;
mod locks;
pub(crate) mod maintain;
mod migrate;
mod needs;
mod neighbors;
mod observe;
mod packages;
mod passwords;
mod plan;
pub(crate) mod prepare_stop;
mod reboot;
mod rebuild;
mod records;
mod recover;
mod registry;
pub(crate) mod rehearse;
mod releases;
mod restore;
pub(crate) mod restore_keys;
mod rollback;
mod rules;
mod run;
mod salvage;
pub(crate) mod search_changes;
mod setup_records;
mod sources;
pub(crate) mod state_clusters;
mod stateful_set;
mod stored_ids;
mod tools;
mod unlisted;
pub(crate) mod upgrade_path;

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};

pub use backup::BackupSummary;
pub(crate) use certificates::ClientSubject;
use choose::choose_cluster;
pub use clean::{Cleaned, Cleaning, Place};
pub use compat::*;
pub use error::SessionError;
pub(crate) use export::Exported;
#[cfg(any(test, feature = "sim"))]
pub(crate) use history::outcome_after;
pub use import::{Imported, import};
pub(crate) use import::{NamedSet, import_any, import_stateful_set};
use lock_wait::LockWait;
pub use locks::{is_here, run_under_way, this_process};
pub(crate) use migrate::Migrated;
pub use observe::Live;
pub use plan::Planned;
pub(crate) use reboot::RebootScope;
pub use records::{Backups, BrokenBackup, Recorded, kept_backups, restored_at, rungs_before, unexpected_lines};
use registry::Registry;
pub(crate) use restore::RestoreRequest;
pub use rollback::RollbackPlanned;
#[cfg(any(test, feature = "sim"))]
pub(crate) use rollback::changes;
pub use rules::{CommandRule, RULES};
pub use run::Ran;
pub(crate) use sources::RestoreOrigin;
pub use stored_ids::StoredIds;

use crate::facts::identity::IdentityRecord;
use crate::knowledge::{Knowledge, KnowledgeError};
use crate::plan::checks::external::{HostCommand, check_command};
use crate::plan::model::Plan;
use crate::runtime::Templates;
use crate::spec::model::{Cluster, DriftPolicy};
use crate::spec::{Diagnostic, Inputs, Severity, SpecRule, VarArgument, declared_clusters, default_state_dir, load};
use crate::state::{State, StateLock};
use crate::units::{BranchId, ClusterName, Minor, Span};

/// The callback that receives a run's events.
pub type Events<'a> = &'a (dyn Fn(crate::execute::event::Event) + Send + Sync);

/// A loaded spec with one selected cluster, and its state directory.
pub struct Session {
    pub cluster: Cluster,
    pub warnings: Vec<Diagnostic>,
    /// The names of the variables whose values are never shown.
    pub sensitive: Vec<String>,
    /// What `drift` reports, and whom it notifies.
    pub drift: DriftPolicy,
    modules: Arc<Modules>,
    state: State,
    /// Held by commands that change something.
    lock: Option<StateLock>,
    pub(crate) lock_wait: LockWait,
    /// `None` without a spec, as for a saved plan.
    registry: Option<Arc<Registry>>,
    /// How long an observation waits for etcd to respond.
    etcd_timeout: Span,
    /// The minor version at which a multi-version upgrade stops.
    until: Option<Minor>,
    /// Shared by the sessions of one sweep.
    backups_by_name: Option<Arc<backups_by_name::BackupsByName>>,
    /// The cluster's record as of the latest observation.
    identified: Mutex<Option<IdentityRecord>>,
    /// The branch that the user has named, for when the members show none.
    pub(crate) chosen_branch: Option<BranchId>,
    /// The record of the copy that this session builds.
    new_copy: OnceLock<IdentityRecord>,
    /// It only reads the store, for a copy. It contacts no member, and marks no damaged file.
    is_copy_source: bool,
    /// The files with the age identities that decrypt a backup.
    pub(crate) identity_files: Vec<PathBuf>,
    /// Its backups are for a recorder, which makes them bases of the change log itself.
    pub(crate) is_for_recorder: bool,
    /// The user has said that the cluster exists, so it must not be created.
    pub(crate) must_exist: bool,
    /// The user has said that the cluster is new, although the store has backups with its name.
    pub(crate) is_new_cluster: bool,
    /// A plan may start helper pods.
    may_start_pods: bool,
}

/// The etcd knowledge and the templates for new members: built in, optionally overlaid with the user's directory.
struct Modules {
    /// Has the same layout as `modules/`: `etcd/` and `runtime/`.
    dir: Option<PathBuf>,
    knowledge: Knowledge,
    templates: Templates,
}

/// Loads the etcd knowledge, optionally overlaid with the user's directory.
pub fn knowledge_of(dir: Option<&Path>) -> Result<Knowledge, SessionError> {
    Ok(Modules::load(dir)?.knowledge)
}

impl Modules {
    fn load(dir: Option<&Path>) -> Result<Self, SessionError> {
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

impl Session {
    /// Makes subsequent plans stop at this minor version.
    pub fn stop_at_minor(&mut self, minor: Option<Minor>) {
        self.until = minor;
    }

    /// Refuses a command that the runtime cannot support, before anything is observed.
    fn check_supports(&self, command: HostCommand) -> Result<(), SessionError> {
        check_command(self.cluster.runtime.best_access(), command).map_err(SessionError::Refused)
    }

    /// Loads the spec and selects the named cluster, or the only one.
    pub fn open(dir: &Path, inputs: &Inputs, cluster: Option<&str>) -> Result<Self, SessionError> {
        let loaded = load(dir, inputs).map_err(SessionError::Spec)?;
        let registry = Arc::new(Registry::new(&loaded.spec));
        let cluster = choose(loaded.spec.clusters, cluster)?;
        let state = registry.state.clone().for_one_of(&cluster.name, registry.declared.len());
        let modules = Arc::new(Modules::load(loaded.spec.settings.modules_dir.as_deref())?);
        let drift = loaded.spec.drift.get(&cluster.name).cloned().unwrap_or_default();
        let mut sensitive = loaded.sensitive;
        sensitive.extend(possibly_secret_variables(&inputs.given, &cluster));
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
        let modules = Arc::new(Modules::load(plan.modules_dir.as_deref())?);
        Ok(Self::new(plan.declared.clone(), modules, state_of_saved(plan)))
    }

    fn new(cluster: Cluster, modules: Arc<Modules>, state: State) -> Self {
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
            etcd_timeout: observe::ETCD_DEADLINE,
            until: None,
            backups_by_name: None,
            identified: Mutex::default(),
            chosen_branch: None,
            new_copy: OnceLock::new(),
            is_copy_source: false,
            identity_files: Vec::new(),
            is_for_recorder: false,
            must_exist: false,
            is_new_cluster: false,
            may_start_pods: true,
        }
    }
}

fn state_of_saved(plan: &Plan) -> State {
    let shared = plan.declared.shared_state.as_ref();
    // With a shared state, the plan may come from a machine with other directories.
    let is_elsewhere = shared.is_some() && !plan.state_dir.is_dir();
    let here = default_state_dir(&std::env::current_dir().unwrap_or_default());
    State::new(if is_elsewhere { &here } else { &plan.state_dir }, shared).for_one_of(&plan.cluster, 1)
}

/// A spec's state, for commands that only read stored records. It needs no cluster selection and takes no lock.
pub struct Records {
    pub state: State,
    /// All declared clusters, or only the selected one.
    pub clusters: Vec<Cluster>,
    named: Option<ClusterName>,
    /// `None` if the spec could not be loaded.
    registry: Option<Registry>,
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
        let loaded = load(dir, inputs).map_err(SessionError::Spec)?;
        let registry = Registry::new(&loaded.spec);
        let mut state = registry.state.clone();
        let declared = loaded.spec.clusters.len();
        let undeclared = cluster.and_then(|name| name.parse().ok()).filter(|name| !registry.declared.contains(name));
        let stand_in =
            undeclared.and_then(|name| state_clusters::stand_in(&registry, &name, &loaded.spec.clusters).ok()?);
        let clusters = match (stand_in, cluster) {
            (Some(stand_in), _) => vec![stand_in],
            (None, Some(_)) => vec![choose(loaded.spec.clusters, cluster)?],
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

/// Shorter values are too short to be secrets.
const MIN_SECRET_LEN: usize = 4;

/// Returns the variables whose values do not appear in a plan of this cluster. However they were declared, they may be
/// part of a password or a URL token, so they are never repeated.
fn possibly_secret_variables(given: &[VarArgument], cluster: &Cluster) -> Vec<String> {
    let stored = serde_json::to_string(&cluster.sealed()).unwrap_or_default();
    let is_plain = |value: &str| value.parse::<bool>().is_ok() || value.chars().count() < MIN_SECRET_LEN;
    let hidden = given.iter().filter_map(|given| match given {
        VarArgument::Value { name, value } if !is_plain(value) && !stored.contains(value.as_str()) => {
            Some(name.clone())
        }
        _ => None,
    });
    hidden.collect()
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
    let mut each = fleet::alternatives(name).into_iter();
    each.try_for_each(|one| choose_cluster(&declared, Some(one)).map(drop)).map_err(SessionError::Cluster)
}

fn choose(clusters: Vec<Cluster>, wanted: Option<&str>) -> Result<Cluster, SessionError> {
    let names: Vec<ClusterName> = clusters.iter().map(|cluster| cluster.name.clone()).collect();
    let chosen = choose_cluster(&names, wanted).map_err(SessionError::Cluster)?;
    let found = clusters.into_iter().find(|cluster| &cluster.name == chosen);
    // Always found, because the name came from this list.
    found.ok_or_else(|| SessionError::Cluster("the spec declares no cluster".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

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
