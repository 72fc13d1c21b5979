//! Reads and writes objects as plain JSON, so that a write keeps the fields that only a newer Kubernetes knows.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};

use super::fields::{ConfigSource, Event, Pod, items, text};
use super::{ContainerRun, KubeError, Namespace};
use crate::erased::Order as _;

const MAX_LOG_LINES: u32 = 200;
const MAX_EVENTS: u32 = 100;

#[derive(Debug, Clone, Copy)]
pub(super) enum ObjectKind {
    Pod,
    Claim,
    ConfigMap,
    Secret,
    Event,
    StatefulSet,
    Revision,
    Lease,
}

#[allow(dead_code, reason = "a build without the client reads no field")]
pub(super) enum Request<'a> {
    Get {
        name: &'a str,
    },
    ListByLabels {
        selector: &'a str,
    },
    ListByFields {
        selector: &'a str,
        limit: u32,
    },
    /// Replaces an object that was read, or creates a new one.
    Write {
        object: &'a Value,
        is_dry_run: bool,
    },
    LogStart {
        pod: &'a str,
        container: &'a str,
    },
    /// A strategic merge patch of the object, or of the subresource `part`.
    Patch {
        name: &'a str,
        part: Option<&'a str>,
        patch: Value,
    },
    Delete {
        name: &'a str,
        uid: &'a str,
        awaits_dependents: bool,
    },
    Log {
        pod: &'a str,
        container: &'a str,
        run: ContainerRun,
        max_lines: u32,
        has_times: bool,
    },
}

impl Namespace {
    /// Returns the entries that are text. An object that does not exist has none, because it may be optional.
    pub async fn texts_of(&self, source: &ConfigSource) -> Result<BTreeMap<String, String>, KubeError> {
        let object = match source {
            ConfigSource::ConfigMap(name) => self.read(ObjectKind::ConfigMap, name).await?,
            ConfigSource::Secret(name) => self.read(ObjectKind::Secret, name).await?,
        };
        let mut texts = BTreeMap::new();
        for (key, stored) in object.unwrap_or_default()["data"].as_object().into_iter().flatten() {
            let value = match source {
                ConfigSource::ConfigMap(_) => Some(text(stored).to_owned()),
                ConfigSource::Secret(_) => {
                    BASE64_STANDARD.decode(text(stored)).ok().and_then(|bytes| String::from_utf8(bytes).ok())
                }
            };
            if let Some(value) = value {
                texts.insert(key.clone(), value);
            }
        }
        Ok(texts)
    }

    /// Returns the warnings about the object with this UID, oldest first.
    pub async fn warnings(&self, uid: &str) -> Result<Vec<Event>, KubeError> {
        let selector = &format!("involvedObject.uid={uid},type=Warning");
        let list = self.request_json(ObjectKind::Event, Request::ListByFields { selector, limit: MAX_EVENTS }).await?;
        let mut events: Vec<Event> = items(&list["items"]).iter().map(Event::of).collect();
        events.order_by_key(|event| event.last_seen);
        Ok(events)
    }

    /// Returns the last lines of a container's log.
    pub async fn log(&self, pod: &str, container: &str, run: ContainerRun) -> Result<Vec<String>, KubeError> {
        self.request_lines(Request::Log { pod, container, run, max_lines: MAX_LOG_LINES, has_times: false }).await
    }

    /// Returns the oldest lines that the kubelet still has of a running container.
    pub async fn log_start(&self, pod: &str, container: &str) -> Result<Vec<String>, KubeError> {
        self.request_lines(Request::LogStart { pod, container }).await
    }

    /// Like [`Self::log`], with the time at the start of each line.
    pub async fn timed_log(&self, pod: &str, container: &str, max_lines: u32) -> Result<Vec<String>, KubeError> {
        self.request_lines(Request::Log { pod, container, run: ContainerRun::Current, max_lines, has_times: true })
            .await
    }

    /// Returns `None` if the object does not exist.
    pub(super) async fn read(&self, kind: ObjectKind, name: &str) -> Result<Option<Value>, KubeError> {
        unless_overtaken(self.request_json(kind, Request::Get { name }).await)
    }

    pub(super) async fn read_pod(&self, name: &str) -> Result<Option<Pod>, KubeError> {
        Ok(self.read(ObjectKind::Pod, name).await?.map(Pod::from))
    }

    pub(super) async fn list_pods(&self, selector: &str) -> Result<Vec<Pod>, KubeError> {
        let list = self.request_json(ObjectKind::Pod, Request::ListByLabels { selector }).await?;
        Ok(items(&list["items"]).iter().cloned().map(Pod::from).collect())
    }

    /// Replaces an object that was read, or creates a new one. It is a conflict if another writer came first.
    pub(super) async fn write(&self, kind: ObjectKind, object: &Value) -> Result<Value, KubeError> {
        self.request_json(kind, Request::Write { object, is_dry_run: false }).await
    }

    /// Asks whether admission would allow the write. It decides before the name or the version can conflict.
    pub(super) async fn check_admission(&self, kind: ObjectKind, object: &Value) -> Result<(), KubeError> {
        unless_overtaken(self.request(kind, Request::Write { object, is_dry_run: true }).await).map(drop)
    }

    pub(super) async fn patch_pod(&self, name: &str, patch: Value) -> Result<(), KubeError> {
        self.request(ObjectKind::Pod, Request::Patch { name, part: None, patch }).await.map(drop)
    }

    pub(super) async fn add_ephemeral_container(&self, pod: &Pod, container: Value) -> Result<(), KubeError> {
        let patch = json!({"spec": {"ephemeralContainers": [container]}});
        let request = Request::Patch { name: pod.name(), part: Some("ephemeralcontainers"), patch };
        self.request(ObjectKind::Pod, request).await.map(drop)
    }

    /// Leaves a later pod of the same name alone.
    pub(super) async fn delete_pod(&self, pod: &Pod) -> Result<(), KubeError> {
        let request = Request::Delete { name: pod.name(), uid: pod.uid(), awaits_dependents: false };
        unless_overtaken(self.request(ObjectKind::Pod, request).await).map(drop)
    }

    /// The containers stop at once, but the object stays for as long as one that it owns.
    pub(super) async fn delete_pod_after_dependents(&self, pod: &Pod) -> Result<(), KubeError> {
        let request = Request::Delete { name: pod.name(), uid: pod.uid(), awaits_dependents: true };
        unless_overtaken(self.request(ObjectKind::Pod, request).await).map(drop)
    }

    async fn request_json(&self, kind: ObjectKind, request: Request<'_>) -> Result<Value, KubeError> {
        Ok(serde_json::from_slice(self.request(kind, request).await?.as_bytes())?)
    }

    async fn request_lines(&self, request: Request<'_>) -> Result<Vec<String>, KubeError> {
        Ok(self.request(ObjectKind::Pod, request).await?.lines().map(str::to_owned).collect())
    }
}

/// Returns `None` if another writer has created, changed or deleted the object first.
pub(super) fn unless_overtaken<T>(result: Result<T, KubeError>) -> Result<Option<T>, KubeError> {
    match result {
        Err(KubeError::Conflict(_)) => Ok(None),
        other => other.map(Some),
    }
}
