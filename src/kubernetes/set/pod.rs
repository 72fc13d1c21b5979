//! One pod of a StatefulSet. No I/O.

use std::ops::Deref;

use super::Launch;
use super::object::{REVISION_LABEL, write_launch};
use crate::kubernetes::fields::{Container, ContainerStatus, Pod};
use crate::units::image::STOPPED_SUFFIX;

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
        self.etcd().image().ends_with(STOPPED_SUFFIX)
    }

    pub fn is_running(&self) -> bool {
        self.etcd_status().is_running()
    }

    pub fn with_launch(mut self, launch: &Launch) -> Self {
        write_launch(&mut self.pod.json, &self.container, launch);
        self
    }

    pub(super) fn without_bootstrap(self) -> Self {
        let launch = self.etcd().launch().without_bootstrap();
        self.with_launch(&launch)
    }

    pub fn with_status_of(mut self, other: &Pod) -> Self {
        self.pod.json["status"] = other.json["status"].clone();
        self
    }
}
