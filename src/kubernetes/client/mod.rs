//! The connection to the API server, made with `kube`.

mod errors;
mod login;
mod retry;
mod streams;

use std::time::Duration;

use futures_util::future::BoxFuture;
use kube::api::{DeleteParams, GetParams, ListParams, LogParams, Patch, PatchParams, PostParams, Preconditions};
use login::shared_client;
use retry::send;
use tokio::sync::oneshot;

use super::fields::Metadata;
use super::objects::{ObjectKind, Request};
use super::{ContainerRun, FIELD_MANAGER, KubeError, Namespace, background};

const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
const MAX_LOG_BYTES: i64 = 1 << 20;
const MAX_LOG_START_BYTES: i64 = 32 << 10;

impl Namespace {
    pub async fn default_of(context: Option<String>) -> Result<Self, KubeError> {
        let name = shared_client(context.clone()).await?.default_namespace().to_owned();
        Ok(Self { context, name })
    }

    /// Returns the body of the response.
    pub(super) fn request(&self, kind: ObjectKind, request: Request<'_>) -> BoxFuture<'_, Result<String, KubeError>> {
        let request = to_http(&self.collection(kind), request);
        Box::pin(async move {
            let request = request.map_err(kube::Error::BuildRequest)?;
            let client = shared_client(self.context.clone()).await?;
            send(move || async move { Ok(client.request_text(request).await?) }).await
        })
    }

    fn collection(&self, kind: ObjectKind) -> kube::core::Request {
        let (group, plural) = match kind {
            ObjectKind::Pod => ("api", "pods"),
            ObjectKind::Claim => ("api", "persistentvolumeclaims"),
            ObjectKind::ConfigMap => ("api", "configmaps"),
            ObjectKind::Secret => ("api", "secrets"),
            ObjectKind::Event => ("api", "events"),
            ObjectKind::StatefulSet => ("apis/apps", "statefulsets"),
            ObjectKind::Revision => ("apis/apps", "controllerrevisions"),
            ObjectKind::Lease => ("apis/coordination.k8s.io", "leases"),
        };
        kube::core::Request::new(format!("/{group}/v1/namespaces/{}/{plural}", self.name))
    }
}

fn to_http(
    collection: &kube::core::Request,
    request: Request<'_>,
) -> Result<http::Request<Vec<u8>>, kube::core::request::Error> {
    let patch_params = PatchParams::apply(FIELD_MANAGER);
    match request {
        Request::Get { name } => collection.get(name, &GetParams::default()),
        Request::ListByLabels { selector } => collection.list(&ListParams::default().labels(selector)),
        Request::ListByFields { selector, limit } => {
            collection.list(&ListParams::default().fields(selector).limit(limit))
        }
        Request::Write { object, is_dry_run } => {
            let params = PostParams { field_manager: Some(FIELD_MANAGER.to_owned()), dry_run: is_dry_run };
            let metadata = Metadata::of(object);
            let body = object.to_string().into();
            let is_stored = object["metadata"]["resourceVersion"].is_string();
            if is_stored {
                collection.replace(metadata.name(), &params, body)
            } else {
                collection.create(&params, body)
            }
        }
        Request::LogStart { pod, container } => {
            let params = LogParams {
                container: Some(container.to_owned()),
                limit_bytes: Some(MAX_LOG_START_BYTES),
                ..LogParams::default()
            };
            collection.logs(pod, &params)
        }
        Request::Patch { name, part: None, patch } => collection.patch(name, &patch_params, &Patch::Strategic(patch)),
        Request::Patch { name, part: Some(part), patch } => {
            collection.patch_subresource(part, name, &patch_params, &Patch::Strategic(patch))
        }
        Request::Delete { name, uid, awaits_dependents } => {
            let same_object = Preconditions { uid: Some(uid.to_owned()), resource_version: None };
            let params = if awaits_dependents { DeleteParams::foreground() } else { DeleteParams::default() };
            collection.delete(name, &params.preconditions(same_object))
        }
        Request::Log { pod, container, run, max_lines, has_times } => {
            let params = LogParams {
                container: Some(container.to_owned()),
                previous: run == ContainerRun::Previous,
                tail_lines: Some(max_lines.into()),
                timestamps: has_times,
                limit_bytes: Some(MAX_LOG_BYTES),
                ..LogParams::default()
            };
            collection.logs(pod, &params)
        }
    }
}

async fn run<T: Send + 'static>(
    timeout: Duration,
    request: impl Future<Output = Result<T, KubeError>> + Send + 'static,
) -> Result<T, KubeError> {
    let (sender, receiver) = oneshot::channel();
    background()?.spawn(async move {
        // The caller may no longer want the result.
        let _ = sender.send(tokio::time::timeout(timeout, request).await);
    });
    // An exec plugin blocks the task, so the caller has a timer too.
    match tokio::time::timeout(timeout, receiver).await {
        Ok(Ok(Ok(result))) => result,
        Ok(Err(_)) => Err(KubeError::Failed("the request ended without a result".to_owned())),
        _ => Err(KubeError::Failed(format!("no response within {} s", timeout.as_secs()))),
    }
}
