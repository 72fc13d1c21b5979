//! A StatefulSet as it was read, and the edits of a run. No I/O.
//!
//! A StatefulSet has one template, but a run changes one member at a time. So a run takes over the rollout: it sets the
//! strategy to `OnDelete`, and records in an annotation what each pod is to be started with. The annotation and the template
//! change in one write, so they agree wherever the controller dies.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Launch, SetPod};
use crate::kubernetes::fields::{Metadata, Pod, items};

const CLIENT_PORT: u16 = 2379;
const ANNOTATION: &str = "quorate/rollout";
pub(super) const REVISION_LABEL: &str = "controller-revision-hash";

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Takeover {
    /// The StatefulSet's own `updateStrategy`.
    strategy: Value,
    /// The template as the run has left it. If another tool has changed it since, that change is meant for every pod.
    template: Launch,
    pods: BTreeMap<String, OwnLaunch>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct OwnLaunch {
    /// Empty for a pod that does not exist. A later pod comes from the template.
    uid: String,
    launch: Launch,
}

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

    fn replaces_only_deleted_pods(&self) -> bool {
        self.json["spec"]["updateStrategy"]["type"] == "OnDelete"
    }

    pub(super) fn set_replicas(&mut self, replicas: u64) {
        self.json["spec"]["replicas"] = json!(replicas);
    }

    pub(super) fn pod_template(&self) -> SetPod {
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

    /// Returns what the next start of this pod runs.
    pub fn launch_of(&self, pod: &SetPod) -> Launch {
        let own = self.takeover().pods.remove(pod.name()).filter(|own| own.uid == pod.uid());
        own.map_or_else(|| self.template(), |own| own.launch)
    }

    pub fn is_taken_over(&self) -> bool {
        self.metadata().annotation(ANNOTATION).is_some()
    }

    /// Returns the options that a run has changed for only some of the pods.
    pub fn uneven_options(&self) -> BTreeSet<String> {
        let Takeover { template, pods, .. } = self.takeover();
        let mut names = BTreeSet::new();
        for own in pods.values() {
            names.extend(own.launch.options_not_in(&template));
            names.extend(template.options_not_in(&own.launch));
        }
        names
    }

    pub(super) fn set_launch(&mut self, pod: &SetPod, launch: Launch) {
        let mut takeover = self.takeover();
        takeover.pods.insert(pod.name().to_owned(), OwnLaunch { uid: pod.uid().to_owned(), launch });
        self.record(&takeover);
    }

    /// Changes the template, but not the next start of these pods.
    pub(super) fn set_template(&mut self, launch: &Launch, unaffected: &[SetPod]) {
        for pod in unaffected {
            self.set_launch(pod, self.launch_of(pod));
        }
        let takeover = Takeover { template: launch.clone(), ..self.takeover() };
        write_launch(&mut self.json["spec"]["template"], &self.container, launch);
        self.record(&takeover);
    }

    /// Returns the rollout to Kubernetes.
    pub(super) fn hand_back(&mut self) {
        self.json["spec"]["updateStrategy"] = self.takeover().strategy;
        if let Some(annotations) = self.json["metadata"]["annotations"].as_object_mut() {
            annotations.remove(ANNOTATION);
        }
    }

    /// Returns the recorded one, with what other tools have changed since, or a new one.
    fn takeover(&self) -> Takeover {
        let strategy = self.json["spec"]["updateStrategy"].clone();
        let mut takeover = Takeover { strategy, template: self.template(), pods: BTreeMap::new() };
        if let Ok(recorded) =
            crate::erased::json::from_str::<Takeover>(self.metadata().annotation(ANNOTATION).unwrap_or_default())
        {
            if self.replaces_only_deleted_pods() {
                takeover.strategy = recorded.strategy;
            }
            if takeover.template == recorded.template {
                takeover.pods = recorded.pods;
            }
        }
        takeover
    }

    fn record(&mut self, takeover: &Takeover) {
        self.json["metadata"]["annotations"][ANNOTATION] = json!(takeover).to_string().into();
        self.json["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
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

/// `pod` may also be a template.
pub(super) fn write_launch(pod: &mut Value, container: &str, launch: &Launch) {
    let mut containers = pod["spec"]["containers"].as_array_mut().into_iter().flatten();
    if let Some(own) = containers.find(|candidate| candidate["name"] == container) {
        launch.write_to(own);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn image(name: &str) -> Launch {
        Launch { image: name.to_owned(), ..Launch::default() }
    }

    fn half_upgraded() -> SetObject {
        let json = json!({"spec": {
            "updateStrategy": {"type": "RollingUpdate", "rollingUpdate": {"partition": 1}},
            "template": {"spec": {"containers": [{"name": "etcd", "image": "old"}]}},
        }});
        let mut set = SetObject { json, container: "etcd".to_owned() };
        set.set_template(&image("new"), &[set.new_pod("kv-0")]);
        set
    }

    #[test]
    fn a_pod_keeps_its_own_launch_until_it_is_replaced() {
        let set = half_upgraded();
        let mut pod = set.new_pod("kv-0");
        assert_eq!(set.launch_of(&pod), image("old"));
        pod.pod.json["metadata"]["uid"] = json!("later");
        assert_eq!(set.launch_of(&pod), image("new"));
    }

    #[test]
    fn a_template_from_another_tool_applies_to_every_pod_and_the_strategy_returns() {
        let mut set = half_upgraded();
        assert_eq!(set.json["spec"]["updateStrategy"], json!({"type": "OnDelete"}));
        write_launch(&mut set.json["spec"]["template"], "etcd", &image("by-helm"));
        assert_eq!(set.launch_of(&set.new_pod("kv-0")), image("by-helm"));
        set.hand_back();
        assert_eq!(set.json["spec"]["updateStrategy"]["rollingUpdate"]["partition"], 1);
        assert!(!set.is_taken_over());
    }
}
