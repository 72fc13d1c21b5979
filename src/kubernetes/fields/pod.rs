//! A pod, or the template of one.

use std::time::Duration;

use serde_json::Value;

use super::status::Condition;
use super::volume::Volume;
use super::{Container, ContainerStatus, Metadata, items, named, text, time_since};

#[derive(Debug, Clone, Default)]
pub(crate) struct Pod {
    pub(in crate::kubernetes) json: Value,
}

impl From<Value> for Pod {
    fn from(json: Value) -> Self {
        Self { json }
    }
}

impl Pod {
    pub fn metadata(&self) -> Metadata<'_> {
        Metadata::of(&self.json)
    }

    pub fn name(&self) -> &str {
        self.metadata().name()
    }

    pub fn uid(&self) -> &str {
        self.metadata().uid()
    }

    pub fn age(&self) -> Duration {
        time_since(&self.json["metadata"]["creationTimestamp"]).unwrap_or_default()
    }

    pub fn is_terminating(&self) -> bool {
        self.json["metadata"]["deletionTimestamp"].is_string()
    }

    pub fn node(&self) -> Option<&str> {
        self.json["spec"]["nodeName"].as_str()
    }

    pub fn grace_period(&self) -> Duration {
        Duration::from_secs(self.json["spec"]["terminationGracePeriodSeconds"].as_u64().unwrap_or_default())
    }

    /// Returns a field that a variable can refer to, such as `status.podIP`.
    pub fn field(&self, path: &str) -> Option<&str> {
        let value_at = |path: &str| self.json.pointer(&format!("/{}", path.replace('.', "/")));
        match path.strip_suffix("']").and_then(|path| path.split_once("['")) {
            // A label or an annotation that is missing is empty.
            Some((map, key)) => Some(value_at(map).map_or("", |map| text(&map[key]))),
            None => value_at(path)?.as_str(),
        }
    }

    /// Returns its address, unless that is the node's. The next pod gets another one.
    pub fn own_address(&self) -> Option<&str> {
        if self.json["spec"]["hostNetwork"] == true {
            return None;
        }
        self.field("status.podIP")
    }

    pub fn containers(&self) -> impl Iterator<Item = Container<'_>> {
        items(&self.json["spec"]["containers"]).iter().map(Container)
    }

    pub fn container(&self, name: &str) -> Container<'_> {
        Container(named(&self.json["spec"]["containers"], name))
    }

    /// Ephemeral containers count too.
    pub fn has_container(&self, name: &str) -> bool {
        ["containers", "ephemeralContainers"].iter().any(|list| named(&self.json["spec"][list], name).is_object())
    }

    pub fn volumes(&self) -> impl Iterator<Item = Volume<'_>> {
        items(&self.json["spec"]["volumes"]).iter().map(Volume)
    }

    pub fn volume(&self, name: &str) -> Volume<'_> {
        Volume(named(&self.json["spec"]["volumes"], name))
    }

    pub fn claims(&self) -> Vec<&str> {
        self.volumes().filter_map(Volume::claim).collect()
    }

    /// Returns the user that the container runs as: the declared one, or that of its image.
    pub fn user_of(&self, container: &str) -> Option<u64> {
        self.declared_user_of(container).or(self.status_of(container).user())
    }

    pub fn declared_user_of(&self, container: &str) -> Option<u64> {
        self.security_setting(container, "runAsUser").as_u64()
    }

    /// Whether it has a setting that is meant for an image whose user is not root.
    pub fn expects_other_user_than_root(&self, container: &str) -> bool {
        self.security_setting(container, "runAsNonRoot") == true
            || self.json["spec"]["securityContext"]["fsGroup"].is_u64()
    }

    pub fn group_of(&self, container: &str) -> Option<u64> {
        self.security_setting(container, "runAsGroup").as_u64().or(self.status_of(container).group())
    }

    pub fn has_selinux_level(&self, container: &str) -> bool {
        !self.security_setting(container, "seLinuxOptions")["level"].is_null()
    }

    fn security_setting(&self, container: &str, name: &str) -> &Value {
        let of_pod = &self.json["spec"]["securityContext"][name];
        self.container(container).0["securityContext"].get(name).unwrap_or(of_pod)
    }

    /// Compares two templates.
    pub fn has_definition_of(&self, other: &Self) -> bool {
        ["/metadata/labels", "/metadata/annotations", "/spec"]
            .iter()
            .all(|part| self.json.pointer(part) == other.json.pointer(part))
    }

    pub fn status_of(&self, container: &str) -> ContainerStatus<'_> {
        match named(&self.json["status"]["containerStatuses"], container) {
            Value::Null => ContainerStatus(named(&self.json["status"]["ephemeralContainerStatuses"], container)),
            regular => ContainerStatus(regular),
        }
    }

    /// Returns the status of each init container, and then that of this container.
    pub fn statuses_up_to(&self, container: &str) -> Vec<ContainerStatus<'_>> {
        let mut statuses: Vec<_> =
            items(&self.json["status"]["initContainerStatuses"]).iter().map(ContainerStatus).collect();
        statuses.push(self.status_of(container));
        statuses
    }

    pub fn condition(&self, kind: &str) -> Option<Condition<'_>> {
        items(&self.json["status"]["conditions"]).iter().find(|condition| condition["type"] == kind).map(Condition)
    }

    pub fn is_ready(&self) -> bool {
        self.condition("Ready").is_some_and(Condition::is_met)
    }

    pub fn has_failed(&self) -> bool {
        self.json["status"]["phase"] == "Failed"
    }

    /// Whether none of its containers runs, or will run again.
    pub fn has_ended(&self) -> bool {
        self.has_failed()
            || self.json["status"]["phase"] == "Succeeded"
            || (self.is_terminating() && self.node().is_none())
    }

    /// Whether only finalizers keep the object.
    pub fn awaits_finalizers(&self) -> bool {
        self.has_ended() && self.json["metadata"]["deletionGracePeriodSeconds"] == 0
    }

    /// Whether the kubelet has turned it away for lack of a resource.
    pub fn exceeds_node(&self) -> bool {
        text(&self.json["status"]["reason"]).starts_with("OutOf")
    }

    pub fn status_message(&self) -> Option<&str> {
        self.json["status"]["message"].as_str()
    }
}
