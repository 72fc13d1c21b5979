//! One pod of a StatefulSet. No I/O.

use std::ops::Deref;

use serde_json::Value;

use super::Launch;
use super::object::REVISION_LABEL;
use crate::kubernetes::fields::{Container, ContainerStatus, Pod};
use crate::units::image::STOPPED_SUFFIX;

/// Keeps a stopped pod from being replaced by a running one, if it is evicted or deleted.
pub(super) const FINALIZER: &str = "quorate/stopped";

/// Kubernetes removes this one by itself, once the pod's holder is gone.
pub(super) const HELD_FINALIZER: &str = "foregroundDeletion";

/// The pod as it is or, if it does not exist, as it would be created.
#[derive(Debug, Clone)]
pub(crate) struct SetPod {
    pub pod: Pod,
    /// The name of the container that runs etcd.
    pub container: String,
}

impl Deref for SetPod {
    type Target = Pod;

    fn deref(&self) -> &Pod {
        &self.pod
    }
}

impl SetPod {
    pub fn exists(&self) -> bool {
        !self.uid().is_empty()
    }

    pub(super) fn ordinal(&self) -> u64 {
        self.name().rsplit('-').next().and_then(|ordinal| ordinal.parse().ok()).unwrap_or_default()
    }

    pub(super) fn revision(&self) -> &str {
        self.metadata().label(REVISION_LABEL).unwrap_or_default()
    }

    pub fn etcd(&self) -> Container<'_> {
        self.pod.container(&self.container)
    }

    pub fn etcd_status(&self) -> ContainerStatus<'_> {
        self.status_of(&self.container)
    }

    pub fn image(&self) -> &str {
        self.etcd().image().trim_end_matches(STOPPED_SUFFIX)
    }

    /// Whether a run has made the kubelet stop the member.
    pub fn is_stopped(&self) -> bool {
        self.etcd().image().ends_with(STOPPED_SUFFIX) || (self.has_finalizer() && self.is_terminating())
    }

    pub fn has_finalizer(&self) -> bool {
        self.metadata().has_finalizer(FINALIZER) || self.metadata().has_finalizer(HELD_FINALIZER)
    }

    pub fn is_running(&self) -> bool {
        self.etcd_status().is_running() && !self.has_ended()
    }

    /// Only the node controller marks a pod as not ready without giving a reason.
    pub fn has_lost_node(&self) -> bool {
        self.condition("Ready").is_some_and(|ready| !ready.is_met() && !ready.has_reason())
            && self.etcd_status().is_ready()
    }

    pub fn with_launch(mut self, launch: &Launch) -> Self {
        if let Some(container) = self.etcd_mut() {
            launch.write_to(container);
        }
        self
    }

    pub(super) fn etcd_mut(&mut self) -> Option<&mut Value> {
        let containers = self.pod.json["spec"]["containers"].as_array_mut()?;
        containers.iter_mut().find(|candidate| candidate["name"] == self.container)
    }

    pub(super) fn without_bootstrap(self) -> Self {
        let launch = self.etcd().launch().without_bootstrap();
        self.with_launch(&launch)
    }

    pub fn in_place_of(mut self, other: &Pod) -> Self {
        self.pod.json["spec"]["nodeName"] = other.json["spec"]["nodeName"].clone();
        self.pod.json["status"] = other.json["status"].clone();
        self
    }
}
