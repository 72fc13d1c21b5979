//! A StatefulSet as it was read. No I/O.

use std::ops::Range;

use serde_json::{Value, json};

use super::{Launch, SetPod};
use crate::kubernetes::fields::{Metadata, Pod, items};

pub(super) const CLIENT_PORT: u16 = 2379;
pub(super) const REVISION_LABEL: &str = "controller-revision-hash";

#[derive(Debug, Clone)]
pub(crate) struct SetObject {
    pub(super) json: Value,
    /// The name of the container that runs etcd.
    pub container: String,
}

impl SetObject {
    /// Finds etcd's container, unless one is declared. Returns `None` if the declared one does not exist.
    pub(super) fn new(json: Value, declared: Option<&str>) -> Option<Self> {
        let template = Pod::from(json["spec"]["template"].clone());
        let by_name = |name: &str| template.containers().find(|container| container.name() == name);
        let by_port = template.containers().find(|container| container.has_port(CLIENT_PORT));
        let etcd = match declared {
            Some(name) => by_name(name),
            None => by_name("etcd").or(by_port).or(template.containers().next()),
        };
        Some(Self { json, container: etcd?.name().to_owned() })
    }

    pub fn metadata(&self) -> Metadata<'_> {
        Metadata::of(&self.json)
    }

    pub fn name(&self) -> &str {
        self.metadata().name()
    }

    pub fn uid(&self) -> &str {
        self.metadata().uid()
    }

    pub(super) fn observed_generation(&self) -> Option<u64> {
        self.json["status"]["observedGeneration"].as_u64()
    }

    /// The revision of the present template.
    pub(super) fn update_revision(&self) -> Option<&str> {
        self.json["status"]["updateRevision"].as_str()
    }

    pub(super) fn updated_replicas(&self) -> u64 {
        self.json["status"]["updatedReplicas"].as_u64().unwrap_or_default()
    }

    pub(super) fn replaces_only_deleted_pods(&self) -> bool {
        self.json["spec"]["updateStrategy"]["type"] == "OnDelete"
    }

    pub(super) fn set_replicas(&mut self, replicas: u64) {
        self.json["spec"]["replicas"] = json!(replicas);
    }

    pub fn pod_template(&self) -> SetPod {
        self.pod_of(self.json["spec"]["template"].clone())
    }

    /// Returns the earlier template that a ControllerRevision holds.
    pub(super) fn template_in(&self, revision: &Value) -> SetPod {
        self.pod_of(revision["data"]["spec"]["template"].clone())
    }

    pub(super) fn pod_of(&self, json: Value) -> SetPod {
        SetPod { pod: json.into(), container: self.container.clone() }
    }

    pub fn ordinals(&self) -> Range<u64> {
        let first = self.json["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
        first..first + self.json["spec"]["replicas"].as_u64().unwrap_or(1)
    }

    pub fn pod_names(&self) -> Vec<String> {
        self.ordinals().map(|ordinal| format!("{}-{ordinal}", self.name())).collect()
    }

    pub fn deletes_claims(&self) -> bool {
        self.json["spec"]["persistentVolumeClaimRetentionPolicy"]["whenScaled"] == "Delete"
    }

    /// Whether the pod was made from the present template.
    pub fn is_current(&self, pod: &SetPod) -> bool {
        self.update_revision() == Some(pod.revision())
    }

    pub fn template(&self) -> Launch {
        self.pod_template().etcd().launch()
    }

    pub(in crate::kubernetes) fn owner_reference(&self, is_controller: bool) -> Value {
        json!({
            "apiVersion": "apps/v1",
            "kind": "StatefulSet",
            "name": self.name(),
            "uid": self.uid(),
            "controller": is_controller,
        })
    }

    /// Returns the pod that the controller of StatefulSets would create under this name.
    pub fn new_pod(&self, name: &str) -> SetPod {
        let spec = &self.json["spec"];
        let mut pod = spec["template"].clone();
        pod["apiVersion"] = json!("v1");
        pod["kind"] = json!("Pod");
        let metadata = &mut pod["metadata"];
        metadata["name"] = json!(name);
        metadata["namespace"] = self.json["metadata"]["namespace"].clone();
        metadata["ownerReferences"] = json!([self.owner_reference(true)]);
        metadata["labels"]["statefulset.kubernetes.io/pod-name"] = json!(name);
        metadata["labels"]["apps.kubernetes.io/pod-index"] = json!(name.rsplit('-').next());
        metadata["labels"][REVISION_LABEL] = self.json["status"]["updateRevision"].clone();
        let mut volumes = items(&pod["spec"]["volumes"]).to_vec();
        for claim in items(&spec["volumeClaimTemplates"]) {
            let claim = Metadata::of(claim).name();
            volumes.retain(|volume| volume["name"] != claim);
            volumes.push(json!({"name": claim, "persistentVolumeClaim": {"claimName": format!("{claim}-{name}")}}));
        }
        pod["spec"]["volumes"] = json!(volumes);
        pod["spec"]["hostname"] = json!(name);
        pod["spec"]["subdomain"] = spec["serviceName"].clone();
        self.pod_of(pod)
    }
}
