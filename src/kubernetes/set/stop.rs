//! Stops one pod of a StatefulSet, for which Kubernetes has no command.
//!
//! An invalid image stops etcd's container, while the pod keeps its node and its address. Where a policy rejects such an image,
//! the pod is deleted instead. In both cases a finalizer keeps the controller from replacing it.
//!
//! Only a run can undo either. So the pod of a rolling pass is deleted in the foreground, and lasts as long as its holder pod.

use std::time::Duration;

use serde_json::json;

use super::pod::{FINALIZER, HELD_FINALIZER};
use super::{Launch, PodSet, REACTION_TIMEOUT, SetPod};
use crate::clock::TimedWait;
use crate::kubernetes::KubeError;
use crate::kubernetes::objects::{ObjectKind, unless_overtaken};
use crate::units::image::STOPPED_SUFFIX;

/// A container that has not started after this is not about to.
const MAX_CREATION_TIME: Duration = Duration::from_secs(15);

impl PodSet {
    /// Stops etcd's container, and keeps it stopped.
    pub async fn stop(&self, pod: &SetPod) -> Result<(), KubeError> {
        let set = self.update(&|set| set.set_launch(pod, set.launch_of(pod))).await?;
        self.ward_off_autoscalers(&self.pods(&set).await?).await?;
        let wait = TimedWait::up_to(pod.grace_period() + REACTION_TIMEOUT);
        loop {
            let pod = self.pod(&set, pod.name()).await?;
            if !pod.exists() {
                if !set.ordinals().contains(&pod.ordinal()) {
                    return Ok(());
                }
                // The controller could otherwise start it at any moment.
                unless_overtaken(self.create_stopped(&pod).await)?;
            } else if pod.is_stopped() && pod.has_finalizer() {
                if stays_stopped(&pod, wait.elapsed()) {
                    return Ok(());
                }
            } else if !pod.is_terminating() {
                unless_overtaken(self.request_stop(&pod).await)?;
            }
            wait.pause_or(|| format!("the kubelet has not stopped {}", pod.name())).await?;
        }
    }

    /// Deletes a pod that has a holder, and waits until its containers have ended.
    pub async fn stop_while_held(&self, pod: &SetPod) -> Result<(), KubeError> {
        let set = self.update(&|set| set.set_launch(pod, set.launch_of(pod))).await?;
        self.ward_off_autoscalers(&self.pods(&set).await?).await?;
        self.namespace.delete_pod_after_dependents(pod).await?;
        let wait = TimedWait::up_to(pod.grace_period() + REACTION_TIMEOUT);
        loop {
            let current = self.pod(&set, pod.name()).await?;
            if current.uid() != pod.uid() {
                return Err(KubeError::Failed(format!("pod {} was replaced while it was to stay stopped", pod.name())));
            }
            if current.has_ended() {
                return Ok(());
            }
            wait.pause_or(|| format!("the kubelet has not stopped {}", pod.name())).await?;
        }
    }

    async fn request_stop(&self, pod: &SetPod) -> Result<(), KubeError> {
        let patch = json!({
            "metadata": {"finalizers": [FINALIZER]},
            "spec": {"containers": [{"name": pod.container, "image": stopped_image(pod)}]},
        });
        match self.namespace.patch_pod(pod.name(), patch).await {
            Err(KubeError::Rejected(_)) => self.delete_with_finalizer(pod).await,
            other => other,
        }
    }

    async fn create_stopped(&self, pod: &SetPod) -> Result<(), KubeError> {
        let stopped = pod.clone().with_launch(&Launch { image: stopped_image(pod), ..pod.etcd().launch() });
        let mut created = self.namespace.write(ObjectKind::Pod, &stopped.json).await;
        if matches!(created, Err(KubeError::Rejected(_))) {
            let mut gated = pod.json.clone();
            gated["spec"]["schedulingGates"] = json!([{"name": FINALIZER}]);
            created = self.namespace.write(ObjectKind::Pod, &gated).await;
        }
        created.map(drop)
    }

    pub(super) async fn delete_with_finalizer(&self, pod: &SetPod) -> Result<(), KubeError> {
        if !pod.has_finalizer() {
            self.namespace.patch_pod(pod.name(), json!({"metadata": {"finalizers": [FINALIZER]}})).await?;
        }
        self.namespace.delete_pod(pod).await
    }

    pub(super) async fn remove_finalizer(&self, pod: &SetPod) -> Result<(), KubeError> {
        let patch = json!({"metadata": {"$deleteFromPrimitiveList/finalizers": [FINALIZER, HELD_FINALIZER]}});
        unless_overtaken(self.namespace.patch_pod(pod.name(), patch).await).map(drop)
    }
}

fn stopped_image(pod: &SetPod) -> String {
    format!("{}{STOPPED_SUFFIX}", pod.image())
}

fn stays_stopped(pod: &SetPod, waited: Duration) -> bool {
    if pod.is_terminating() {
        return pod.has_ended();
    }
    let status = pod.etcd_status();
    // Between its attempts with the invalid name, the kubelet reports only its back-off.
    let is_idle = status.container_id().is_none() || status.is_backing_off();
    status.has_invalid_image_name() || (is_idle && waited > MAX_CREATION_TIME)
}
