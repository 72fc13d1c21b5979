//! Session: opens what a command needs and calls the rooms in order: spec, knowledge, connections, observe, releases,
//! plan, execute.
//!
//! In comes where the spec is and what was given to it; out come plans, endings, backups, or a [`SessionError`]. It has
//! no rules of its own, and prints nothing.

mod backup;
mod baseline;
mod choose;
mod clean;
mod connect;
mod drift;
mod error;
mod history;
mod import;
mod locks;
mod packages;
mod passwords;
mod plan;
mod records;
mod releases;
mod restore;
mod rollback;
mod rules;
mod run;
mod shelves;
pub(crate) mod upgrade_path;

use std::path::{Path, PathBuf};

use crate::knowledge::{Knowledge, KnowledgeError};
use crate::plan::model::Plan;
use crate::runtime::Templates;
use crate::spec::model::{Cluster, DriftPolicy};
use crate::spec::{Diagnostic, GivenOnLine, Inputs, Severity, SpecRule, cluster_names, default_state_dir, load};
use crate::state::{State, StateLock};
use crate::units::{ClusterName, Minor, Span};
pub use backup::BackupSummary;
use choose::choose_cluster;

pub use clean::{Cleaned, Cleaning, Place};
pub use error::SessionError;
pub use import::{Imported, import};
pub use locks::{is_here, run_under_way, this_process};
pub use plan::{Live, Planned};
pub use records::{Backups, BrokenBackup, Recorded, kept_backups, restored_at, rungs_before, unexpected_lines};
pub use rollback::RollbackPlanned;
#[cfg(any(test, feature = "sim"))]
pub(crate) use rollback::changes;
pub use rules::{CommandRule, RULES};
pub use run::Ran;
pub use shelves::Shelves;

/// Where events of a run go.
pub type Events<'a> = &'a (dyn Fn(crate::execute::event::Event) + Send + Sync);

/// A spec that was read, with one cluster chosen, and its state directory.
pub struct Session {
    pub cluster: Cluster,
    pub warnings: Vec<Diagnostic>,
    /// Names of the spec's variables whose values are never shown.
    pub sensitive: Vec<String>,
    /// What `drift` counts, and whom it tells.
    pub drift: DriftPolicy,
    modules: Modules,
    state: State,
    /// Held by commands that change something.
    lock: Option<StateLock>,
    /// How long a look waits for an answer of etcd.
    patience: Span,
    /// A way over several rungs ends with the one to this minor.
    until: Option<Minor>,
}

/// What is known of etcd, and the templates of new members: built in, or with a folder of the user's own over it.
struct Modules {
    /// Laid out as `modules/`: `etcd/` and `runtime/`.
    dir: Option<PathBuf>,
    knowledge: Knowledge,
    templates: Templates,
}

/// What is known of etcd, with a folder of the user's own over it.
pub fn knowledge_of(dir: Option<&Path>) -> Result<Knowledge, SessionError> {
    Ok(Modules::load(dir)?.knowledge)
}

impl Modules {
    fn load(dir: Option<&Path>) -> Result<Self, SessionError> {
        let Some(dir) = dir else {
            let (knowledge, templates) = (Knowledge::embedded()?, Templates::default());
            return Ok(Self { dir: None, knowledge, templates });
        };
        let unread = |why: String| KnowledgeError::Folder { dir: dir.to_owned(), why };
        std::fs::read_dir(dir).map_err(|error| unread(error.to_string()))?;
        let (etcd, runtime) = (dir.join("etcd"), dir.join("runtime"));
        // Knowledge without templates is enough, and the other way round; a folder with neither is another one than was meant, often
        // `modules/etcd` itself.
        if !etcd.exists() && !runtime.exists() {
            let why = "it has neither a folder \"etcd\", with knowledge, nor \"runtime\", with templates";
            return Err(unread(why.to_owned()).into());
        }
        let knowledge = Knowledge::load(etcd.exists().then_some(etcd.as_path()))?;
        let templates = Templates::from_dir(&runtime).map_err(SessionError::Template)?;
        Ok(Self { dir: Some(dir.to_owned()), knowledge, templates })
    }
}

impl Session {
    /// Plans from now on end with the rung to this minor.
    pub fn go_until(&mut self, minor: Option<Minor>) {
        self.until = minor;
    }

    /// Reads the spec and chooses the cluster: the named one, or the only one.
    pub fn open(dir: &Path, inputs: &Inputs, cluster: Option<&str>) -> Result<Self, SessionError> {
        let loaded = load(dir, inputs).map_err(SessionError::Spec)?;
        let cluster = choose(loaded.spec.clusters, cluster)?;
        let state = State::at(&loaded.spec.settings.state_dir);
        let modules = Modules::load(loaded.spec.settings.modules_dir.as_deref())?;
        let drift = loaded.spec.drift.get(&cluster.name).cloned().unwrap_or_default();
        let mut sensitive = loaded.sensitive;
        sensitive.extend(not_in_plans(&inputs.given, &cluster));
        Ok(Self {
            cluster,
            warnings: loaded.warnings,
            sensitive,
            drift,
            modules,
            state,
            lock: None,
            patience: plan::ETCD_DEADLINE,
            until: None,
        })
    }

    /// For a saved plan: what it declares stands for the spec.
    pub fn of_saved(plan: &Plan) -> Result<Self, SessionError> {
        let state = State::at(&plan.state_dir);
        let modules = Modules::load(plan.modules_dir.as_deref())?;
        Ok(Self {
            cluster: plan.declared.clone(),
            warnings: Vec::new(),
            sensitive: Vec::new(),
            drift: DriftPolicy::default(),
            modules,
            state,
            lock: None,
            patience: plan::ETCD_DEADLINE,
            until: None,
        })
    }
}

/// The state of a spec, for commands that only look at what was kept: no cluster has to be named, and nothing is locked.
pub struct Records {
    pub state: State,
    /// The clusters that are declared, or the one that was named.
    pub clusters: Vec<Cluster>,
    named: Option<ClusterName>,
    pub warnings: Vec<Diagnostic>,
    /// Names of the spec's variables whose values are never shown.
    pub sensitive: Vec<String>,
}

impl Records {
    /// For who only looks at runs: these are told also where nobody gave the spec the values of its variables, as long as they are in
    /// the usual folder.
    pub fn of_runs(dir: &Path, inputs: &Inputs, cluster: Option<&str>) -> Result<Self, SessionError> {
        let opened = Self::open(dir, inputs, cluster);
        let Err(SessionError::Spec(found)) = &opened else { return opened };
        let is_harmless = |one: &Diagnostic| one.severity != Severity::Error || one.rule == SpecRule::VariableNotSet;
        let state_dir = default_state_dir(dir);
        if cluster.is_some() || !found.0.iter().all(is_harmless) || !state_dir.is_dir() {
            return opened;
        }
        // Which of them are secret only the whole spec tells.
        let sensitive = inputs.given.iter().filter_map(|given| match given {
            GivenOnLine::Value { name, .. } => Some(name.clone()),
            _ => None,
        });
        Ok(Self {
            state: State::at(&state_dir),
            clusters: Vec::new(),
            named: None,
            warnings: Vec::new(),
            sensitive: sensitive.collect(),
        })
    }

    pub fn open(dir: &Path, inputs: &Inputs, cluster: Option<&str>) -> Result<Self, SessionError> {
        let loaded = load(dir, inputs).map_err(SessionError::Spec)?;
        let state = State::at(&loaded.spec.settings.state_dir);
        let clusters = match cluster {
            Some(_) => vec![choose(loaded.spec.clusters, cluster)?],
            None => loaded.spec.clusters,
        };
        let named = cluster.and(clusters.first()).map(|cluster| cluster.name.clone());
        let mut sensitive = loaded.sensitive;
        sensitive.extend(clusters.iter().flat_map(|cluster| not_in_plans(&inputs.given, cluster)));
        Ok(Self { state, clusters, named, warnings: loaded.warnings, sensitive })
    }
}

/// Values that are shorter are no secret that could be kept.
const SHORTEST_SECRET: usize = 4;

/// The variables whose values a plan of this cluster does not hold: they may have become a password, or a part of one, or a token in
/// a URL, whatever they were declared as. So they are not repeated.
fn not_in_plans(given: &[GivenOnLine], cluster: &Cluster) -> Vec<String> {
    let stored = serde_json::to_string(&cluster.sealed()).unwrap_or_default();
    let is_plain = |value: &str| value.parse::<bool>().is_ok() || value.chars().count() < SHORTEST_SECRET;
    let hidden = given.iter().filter_map(|given| match given {
        GivenOnLine::Value { name, value } if !is_plain(value) && !stored.contains(value.as_str()) => {
            Some(name.clone())
        }
        _ => None,
    });
    hidden.collect()
}

/// Whether the spec in a folder declares the cluster of a name, whatever its values are.
pub fn check_cluster(dir: &Path, name: &str) -> Result<(), SessionError> {
    let declared: Vec<ClusterName> = cluster_names(dir).iter().filter_map(|name| name.parse().ok()).collect();
    choose_cluster(&declared, Some(name)).map(drop).map_err(SessionError::Cluster)
}

fn choose(clusters: Vec<Cluster>, wanted: Option<&str>) -> Result<Cluster, SessionError> {
    let names: Vec<ClusterName> = clusters.iter().map(|cluster| cluster.name.clone()).collect();
    let chosen = choose_cluster(&names, wanted).map_err(SessionError::Cluster)?;
    let found = clusters.into_iter().find(|cluster| &cluster.name == chosen);
    // It is one of them: its name was taken from there.
    found.ok_or_else(|| SessionError::Cluster("the spec declares no cluster".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_plan_does_not_hold_is_not_repeated() {
        let dir = tempfile::tempdir().unwrap();
        let spec = "variable \"pw\" {}\nvariable \"in\" {}\nvariable \"sig\" {}\nvariable \"release\" {}\nvariable \"on\" {}\n\
                    cluster \"p\" {\n  version = var.release\n  member \"m\" { address = \"a\" }\n  client {\n    user = \"root\"\n    \
                    password = \"${var.pw}-${jsondecode(var.in).x}\"\n  }\n  release {\n    url = \"https://a/b?s=${var.sig}\"\n  }\n}\n";
        std::fs::write(dir.path().join("p.hcl"), spec).unwrap();
        let value = |name: &str, value: &str| GivenOnLine::Value { name: name.to_owned(), value: value.to_owned() };
        let given = vec![
            value("pw", "hush-1"),
            value("in", "{\"x\":\"hush-2\"}"),
            value("sig", "hush-3"),
            value("release", "3.2.32"),
            value("on", "true"),
        ];
        let session = Session::open(dir.path(), &Inputs { given, ..Inputs::default() }, None).unwrap();
        assert_eq!(session.sensitive, ["pw", "in", "sig"]);
        // Runs are told without the other values as well.
        std::fs::create_dir_all(default_state_dir(dir.path())).unwrap();
        let some = Inputs { given: vec![value("pw", "hush-1")], ..Inputs::default() };
        assert_eq!(Records::of_runs(dir.path(), &some, None).unwrap().sensitive, ["pw"]);
    }
}
