//! Reads and writes objects as plain JSON, so that a write keeps the fields that only a newer Kubernetes knows.

use kube::Api;
use kube::api::{
    ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams, PostParams,
    Preconditions,
};
use serde_json::{Value, json};

use super::{KubeError, Namespace, send, shared_client};

const FIELD_MANAGER: &str = "quorate";

#[derive(Debug, Clone, Copy)]
pub(super) enum ObjectKind {
    Pod,
    Claim,
    StatefulSet,
    Revision,
    Lease,
}

impl Namespace {
    pub(super) async fn read(&self, kind: ObjectKind, name: &str) -> Result<Option<Value>, KubeError> {
        let api = self.untyped(kind).await?;
        let name = name.to_owned();
        send(move || async move { Ok(api.get_opt(&name).await?.map(|object| json!(object))) }).await
    }

    pub(super) async fn list(&self, kind: ObjectKind, labels: &str) -> Result<Vec<Value>, KubeError> {
        let api = self.untyped(kind).await?;
        let params = ListParams::default().labels(labels);
        send(move || async move { Ok(api.list(&params).await?.iter().map(|object| json!(object)).collect()) }).await
    }

    /// Replaces an object that was read, or creates a new one. It is a conflict if another writer came first.
    pub(super) async fn write(&self, kind: ObjectKind, object: Value) -> Result<Value, KubeError> {
        let api = self.untyped(kind).await?;
        let object: DynamicObject = serde_json::from_value(object)?;
        let params = PostParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PostParams::default() };
        send(move || async move {
            let written = match (&object.metadata.name, &object.metadata.resource_version) {
                (Some(name), Some(_)) => api.replace(name, &params, &object).await?,
                _ => api.create(&params, &object).await?,
            };
            Ok(json!(written))
        })
        .await
    }

    pub(super) async fn patch_pod(&self, name: &str, patch: Value) -> Result<(), KubeError> {
        let api = self.untyped(ObjectKind::Pod).await?;
        let name = name.to_owned();
        let adds_container = patch["spec"]["ephemeralContainers"].is_array();
        let patch = Patch::Strategic(patch);
        let params = PatchParams::apply(FIELD_MANAGER);
        send(move || async move {
            match adds_container {
                true => api.patch_subresource("ephemeralcontainers", &name, &params, &patch).await?,
                false => api.patch(&name, &params, &patch).await?,
            };
            Ok(())
        })
        .await
    }

    /// Leaves a later pod of the same name alone.
    pub(super) async fn delete_pod(&self, pod: &Value) -> Result<(), KubeError> {
        let api = self.untyped(ObjectKind::Pod).await?;
        let name = text(&pod["metadata"]["name"]).to_owned();
        let uid = Some(text(&pod["metadata"]["uid"]).to_owned());
        let params = DeleteParams::default().preconditions(Preconditions { uid, resource_version: None });
        let deleted = send(move || async move { Ok(api.delete(&name, &params).await?) }).await;
        unless_overtaken(deleted).map(drop)
    }

    async fn untyped(&self, kind: ObjectKind) -> Result<Api<DynamicObject>, KubeError> {
        let kind = match kind {
            ObjectKind::Pod => GroupVersionKind::gvk("", "v1", "Pod"),
            ObjectKind::Claim => GroupVersionKind::gvk("", "v1", "PersistentVolumeClaim"),
            ObjectKind::StatefulSet => GroupVersionKind::gvk("apps", "v1", "StatefulSet"),
            ObjectKind::Revision => GroupVersionKind::gvk("apps", "v1", "ControllerRevision"),
            ObjectKind::Lease => GroupVersionKind::gvk("coordination.k8s.io", "v1", "Lease"),
        };
        let client = shared_client(self.context.clone()).await?;
        Ok(Api::namespaced_with(client, &self.name, &ApiResource::from_gvk(&kind)))
    }
}

/// Returns `None` if another writer has created, changed or deleted the object first.
pub(super) fn unless_overtaken<T>(result: Result<T, KubeError>) -> Result<Option<T>, KubeError> {
    match result {
        Err(KubeError::Conflict(_)) => Ok(None),
        other => other.map(Some),
    }
}

/// Kubernetes omits empty texts and lists.
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Returns the entry of a list that has this name, or null.
pub(crate) fn named<'a>(list: &'a Value, name: &str) -> &'a Value {
    items(list).iter().find(|entry| entry["name"] == name).unwrap_or(&Value::Null)
}
