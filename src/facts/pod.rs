//! What Kubernetes reports of a member of a StatefulSet.

use std::collections::BTreeSet;

use super::inventory::OptionFact;
use crate::units::image::STOPPED_SUFFIX;
use crate::units::{Problem, Sha256};

/// The process ID of etcd in its container.
pub(crate) const POD_PID: u32 = 1;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MemberPod {
    pub(crate) name: String,
    pub(crate) container: String,
    pub(crate) node: Option<String>,
    pub(crate) is_running: bool,
    pub(crate) trouble: Option<PodTrouble>,
    /// Those that its etcd reports or, if that does not run, those of the pod's definition.
    pub(crate) options: Vec<OptionFact>,
    /// The etcd user whose password the pod has.
    pub(crate) user: Option<String>,
    /// The Secrets that were read to connect to the member.
    pub(crate) secrets: BTreeSet<String>,
    pub(crate) set: SetFacts,
    /// What would take its place, if the template has changed since it was created.
    pub(crate) successor: Option<Successor>,
    pub(crate) hazard: Option<PodHazard>,
    /// The image of its next start, before admission may rewrite it.
    pub(crate) image: String,
    /// The options whose values at its next start are unknown.
    pub(crate) unresolved: BTreeSet<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct SetFacts {
    pub uid: String,
    pub manager: Option<SetManager>,
    /// The names of the pods that it is to have.
    pub pods: Vec<String>,
    pub first_ordinal: u64,
    pub is_bitnami_chart: bool,
    /// That of the template, before any unfinished run.
    pub original_image: String,
    /// `None` unless the template needs Bitnami's image.
    pub scripts: Option<ChartScripts>,
    /// A run has set its strategy to `OnDelete`.
    pub is_taken_over: bool,
    /// The options that the run has changed for only some of the pods.
    pub uneven_options: std::collections::BTreeSet<String>,
    /// Kubernetes deletes a pod's claims when it is scaled down.
    pub deletes_claims: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum SetManager {
    Operator { kind: String, name: String },
    Helm,
    ArgoCd,
    Flux,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Successor {
    pub image: String,
    pub options: Vec<OptionFact>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ChartScripts {
    /// The root password is in a variable that etcd would log.
    pub hides_password: bool,
    /// A CronJob runs a script of the same image.
    pub takes_snapshots: bool,
}

/// What a pod's preStop hook does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StopHook {
    Harmless,
    /// It takes the ID from a file, which a run moves aside before a stop.
    RemovesRecordedMember,
    RemovesMember,
    DeletesFiles,
}

/// A script that makes a start of a pod unsafe, and that a run cannot bypass.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PodHazard {
    ConfigFromScript,
    RestoresAtStart,
    OwnScript,
}

/// The pod as the service of a member whose host is a helper pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PodService {
    pub pod: String,
    pub set_id: Sha256,
    /// It exists, and no run has stopped it.
    pub is_enabled: bool,
    pub lacks_claims: bool,
    /// Why Kubernetes would not admit the pod that its restart timer needs.
    pub timer_obstacle: Option<Problem>,
    pub stop_hook: StopHook,
}

/// Why a pod is not ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PodTrouble {
    pub kind: PodTroubleKind,
    /// In the words of Kubernetes or etcd.
    pub evidence: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PodTroubleKind {
    Missing,
    StoppedByRun,
    NodeLost,
    Terminating,
    Pending,
    ImageNotPulled,
    OutOfMemory,
    VolumeFull,
    /// The cluster has removed its member.
    Removed,
    CrashLoop,
    ProbeFails,
}

impl MemberPod {
    /// Kubernetes has no command for this.
    pub fn how_to_stop(&self) -> String {
        format!("stop it: edit pod {}, and append {STOPPED_SUFFIX} to etcd's image", self.name)
    }

    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.iter().find(|option| option.name == name).map(|option| option.value.as_str())
    }
}
