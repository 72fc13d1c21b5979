//! One pod of a StatefulSet. No I/O.

use std::time::Duration;

use serde_json::Value;

use super::Launch;
use super::object::{REVISION_LABEL, write_launch};
use crate::kubernetes::{items, named, text};
use crate::units::image::STOPPED_SUFFIX;

fn time_since(time: &Value) -> Duration {
    let now = jiff::Timestamp::now();
    let time = text(time).parse().unwrap_or(now);
    Duration::try_from(now.duration_since(time)).unwrap_or_default()
}

/// The pod as it is or, if it does not exist, as it would be created.
#[derive(Debug, Clone)]
pub(crate) struct SetPod {
    pub json: Value,
    pub container: String,
}

impl SetPod {
    pub fn name(&self) -> &str {
        text(&self.json["metadata"]["name"])
    }

    pub fn uid(&self) -> &str {
        text(&self.json["metadata"]["uid"])
    }

    pub fn exists(&self) -> bool {
        !self.uid().is_empty()
    }

    pub(super) fn ordinal(&self) -> u64 {
        self.name().rsplit('-').next().and_then(|ordinal| ordinal.parse().ok()).unwrap_or_default()
    }

    pub(super) fn revision(&self) -> &str {
        text(&self.json["metadata"]["labels"][REVISION_LABEL])
    }

    /// The definition of etcd's container.
    pub fn etcd(&self) -> &Value {
        named(&self.json["spec"]["containers"], &self.container)
    }

    pub fn etcd_status(&self) -> &Value {
        named(&self.json["status"]["containerStatuses"], &self.container)
    }

    pub fn image(&self) -> &str {
        text(&self.etcd()["image"]).trim_end_matches(STOPPED_SUFFIX)
    }

    /// Whether a run has told the kubelet to stop the member.
    pub fn is_stopped(&self) -> bool {
        text(&self.etcd()["image"]).ends_with(STOPPED_SUFFIX)
    }

    pub fn is_running(&self) -> bool {
        self.etcd_status()["state"]["running"].is_object()
    }

    pub fn is_terminating(&self) -> bool {
        self.json["metadata"]["deletionTimestamp"].is_string()
    }

    pub fn age(&self) -> Duration {
        time_since(&self.json["metadata"]["creationTimestamp"])
    }

    pub fn uptime(&self) -> Duration {
        time_since(&self.etcd_status()["state"]["running"]["startedAt"])
    }

    pub fn is_ready(&self) -> bool {
        let conditions = items(&self.json["status"]["conditions"]);
        conditions.iter().any(|condition| condition["type"] == "Ready" && condition["status"] == "True")
    }

    /// How long the probes may take to notice that etcd is healthy.
    pub fn probe_delay(&self) -> Duration {
        let mut seconds = 0;
        for probe in ["startupProbe", "readinessProbe"] {
            let field = |name: &str| self.etcd()[probe][name].as_u64().unwrap_or(0);
            seconds += field("initialDelaySeconds") + field("periodSeconds") * field("successThreshold");
        }
        Duration::from_secs(seconds)
    }

    pub fn with_launch(mut self, launch: &Launch) -> Self {
        write_launch(&mut self.json, &self.container, launch);
        self
    }
}
