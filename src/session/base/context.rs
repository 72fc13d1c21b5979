//! The session of one cluster: its spec, its state, and the knowledge.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use super::choose::{alternatives, choose_cluster};
use super::error::SessionError;
use super::locks::LockWait;
use super::registry::Registry;
use super::{backups_by_name, secrets};
use crate::facts::identity::IdentityRecord;
use crate::knowledge::{Knowledge, KnowledgeError};
use crate::plan::model::Plan;
use crate::runtime::Templates;
use crate::spec::model::{Cluster, DriftPolicy, WithheldDir};
use crate::spec::{Diagnostic, Inputs, declared_clusters, default_state_dir};
use crate::state::{State, StateLock};
use crate::units::ClusterName;

/// The callback that receives a run's events.
pub type Events<'a> = &'a (dyn Fn(crate::execute::event::Event) + Send + Sync);

/// A loaded spec with one selected cluster, its state, and the lock on that. The parts that do the work borrow from it.
pub struct Session {
    pub cluster: Cluster,
    pub warnings: Vec<Diagnostic>,
    /// The names of the variables whose values are never shown.
    pub sensitive: Vec<String>,
    /// What `drift` reports, and whom it notifies.
    pub drift: DriftPolicy,
    pub(in crate::session) modules: Arc<Modules>,
    pub(crate) state: State,
    /// Held by commands that change something.
    pub(in crate::session) lock: Option<StateLock>,
    pub(crate) lock_wait: LockWait,
    /// `None` without a spec, as for a saved plan.
    pub(in crate::session) registry: Option<Arc<Registry>>,
    /// Shared by the sessions of one sweep.
    pub(in crate::session) backups_by_name: Option<Arc<backups_by_name::BackupsByName>>,
    /// The cluster's record as of the latest observation.
    pub(in crate::session) identified: Mutex<Option<IdentityRecord>>,
}

impl Session {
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
        let drift = DriftPolicy { ignore: plan.ignored.clone(), ..DriftPolicy::default() };
        Ok(Self { drift, ..Self::new(cluster, modules, state) })
    }

    /// Makes a session for a saved plan lock only its own cluster, so that others can run beside it.
    pub(crate) fn in_fleet(self) -> Self {
        Self { state: self.state.for_cluster(&self.cluster.name), ..self }
    }

    /// Opens a session for a cluster that has no spec files, with a local state of its own.
    pub(in crate::session) fn private(
        cluster: Cluster,
        state_dir: &Path,
        modules_dir: Option<&Path>,
    ) -> Result<Self, SessionError> {
        Ok(Self::new(cluster, Arc::new(Modules::load(modules_dir)?), State::at(state_dir)))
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
            backups_by_name: None,
            identified: Mutex::default(),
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
            return Ok(Self { dir: None, knowledge: Knowledge::embedded()?, templates: Templates::default() });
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
