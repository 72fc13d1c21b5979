//! Stops and replaces single pods of a StatefulSet, and returns the rollout to Kubernetes afterwards.

mod launch;
mod object;
mod pod;
mod settle;

use std::time::{Duration, Instant};

pub(crate) use launch::Launch;
pub(crate) use object::SetObject;
pub(crate) use pod::SetPod;
use serde_json::json;
pub(crate) use settle::Strategy;
use tokio::sync::Mutex;

use super::fields::Metadata;
use super::objects::{ObjectKind, unless_overtaken};
use super::{KubeError, Namespace, Wait};
use crate::erased::try_join_all;
use crate::spec::model::StatefulSet;
use crate::units::image::STOPPED_SUFFIX;

/// How long a controller or a kubelet may take to react.
const REACTION_TIMEOUT: Duration = Duration::from_secs(60);
/// A container that has not started after this is not about to.
const MAX_CREATION_TIME: Duration = Duration::from_secs(15);
/// How long the controller is given to create a pod by itself.
const CONTROLLER_DELAY: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct PodSet {
    pub namespace: Namespace,
    pub(super) declared: StatefulSet,
    /// Held while the template is set for one pod.
    template_lock: Mutex<()>,
}

impl PodSet {
    pub fn new(declared: &StatefulSet) -> Self {
        let namespace = Namespace { context: declared.context.clone(), name: declared.namespace.clone() };
        Self { namespace, declared: declared.clone(), template_lock: Mutex::new(()) }
    }

    pub async fn read(&self) -> Result<SetObject, KubeError> {
        let StatefulSet { namespace, name, uid, container, .. } = &self.declared;
        let found = self.namespace.read(ObjectKind::StatefulSet, name).await?;
        let json = found.ok_or_else(|| KubeError::NoSet { namespace: namespace.clone(), name: name.clone() })?;
        let found_uid = Metadata::of(&json).uid();
        if uid.as_ref().is_some_and(|uid| uid != found_uid) {
            return Err(KubeError::OtherSet { name: name.clone(), uid: found_uid.to_owned() });
        }
        SetObject::new(json, container.as_deref()).ok_or(KubeError::NoContainer)
    }

    pub async fn pod(&self, set: &SetObject, name: &str) -> Result<SetPod, KubeError> {
        Ok(match self.namespace.read(ObjectKind::Pod, name).await? {
            Some(json) => set.pod_of(json),
            None => set.new_pod(name),
        })
    }

    pub async fn pods(&self, set: &SetObject) -> Result<Vec<SetPod>, KubeError> {
        try_join_all(set.pod_names().iter().map(|name| self.pod(set, name))).await
    }

    /// Changes what the pod's next start runs, without a restart.
    pub async fn set_launch(&self, pod: &SetPod, launch: &Launch) -> Result<(), KubeError> {
        self.update(&|set| set.set_launch(pod, launch.clone())).await.map(drop)
    }

    /// Stops etcd's container, and keeps it stopped.
    pub async fn stop(&self, pod: &SetPod) -> Result<(), KubeError> {
        let set = self.update(&|set| set.set_launch(pod, set.launch_of(pod))).await?;
        let wait = Wait::up_to(pod.grace_period() + REACTION_TIMEOUT);
        loop {
            let pod = self.pod(&set, pod.name()).await?;
            let image = format!("{}{STOPPED_SUFFIX}", pod.image());
            if pod.is_stopped() {
                let status = pod.etcd_status();
                // Between its attempts with the invalid name, the kubelet reports only its back-off.
                let is_idle = status.container_id().is_none() || status.is_backing_off();
                let is_refused = status.has_invalid_image_name() || (is_idle && wait.elapsed() > MAX_CREATION_TIME);
                if is_refused && !pod.is_terminating() {
                    return Ok(());
                }
            } else if pod.exists() {
                let patch = json!({"spec": {"containers": [{"name": pod.container, "image": image}]}});
                unless_overtaken(self.namespace.patch_pod(pod.name(), patch).await)?;
            } else if set.ordinals().contains(&pod.ordinal()) {
                // The controller could otherwise start it at any moment.
                let stopped = pod.clone().with_launch(&Launch { image, ..set.template() });
                unless_overtaken(self.namespace.write(ObjectKind::Pod, &stopped.json).await)?;
            } else {
                return Ok(());
            }
            wait.pause(|| format!("the kubelet has not stopped {}", pod.name())).await?;
        }
    }

    /// Whether the pod runs what its next start would.
    pub async fn runs_its_launch(&self, set: &SetObject, pod: &SetPod) -> Result<bool, KubeError> {
        if !pod.is_running() || pod.is_stopped() || pod.is_terminating() {
            return Ok(false);
        }
        let running = self.template_of(set, pod).await?.etcd().launch();
        Ok(running.without_bootstrap() == set.launch_of(pod).without_bootstrap())
    }

    /// Replaces the pod with one that has its launch and these bootstrap options. Scales up if that is needed.
    pub async fn recreate(&self, name: &str, options: &[String]) -> Result<(), KubeError> {
        let _only_one = self.template_lock.lock().await;
        let before = self.read().await?;
        let old = self.pod(&before, name).await?;
        let pods = self.pods(&before).await?;
        let launch = before.launch_of(&old);
        let prepare = |set: &mut SetObject| {
            set.set_template(&launch.clone().with_options(options), &pods);
            let ordinals = set.ordinals();
            set.set_replicas(ordinals.end.max(old.ordinal() + 1) - ordinals.start);
        };
        let set = self.update(&prepare).await?;
        if old.exists() {
            self.namespace.delete_pod(&old).await?;
        }
        self.await_successor(&set, &old).await?;
        if !options.is_empty() {
            self.update(&|set| set.set_template(&launch, &[])).await?;
        }
        Ok(())
    }

    async fn await_successor(&self, set: &SetObject, old: &SetPod) -> Result<(), KubeError> {
        let wait = Wait::up_to(old.grace_period() + REACTION_TIMEOUT);
        let mut missing_since = None;
        loop {
            let pod = self.pod(set, old.name()).await?;
            if pod.exists() && pod.uid() != old.uid() {
                return Ok(());
            }
            // Under OrderedReady the controller waits for the lower pods to be ready, and they may need this one for that.
            if !pod.exists() && missing_since.get_or_insert_with(Instant::now).elapsed() > CONTROLLER_DELAY {
                unless_overtaken(self.namespace.write(ObjectKind::Pod, &pod.json).await)?;
            }
            wait.pause(|| format!("pod {} has not been replaced", old.name())).await?;
        }
    }

    /// Returns the template that the pod was made from. The pod itself also has what admission has added.
    async fn template_of(&self, set: &SetObject, pod: &SetPod) -> Result<SetPod, KubeError> {
        let revision = self.namespace.read(ObjectKind::Revision, pod.revision()).await?;
        Ok(set.template_in(&revision.unwrap_or_default()))
    }

    /// Writes an edit, and waits until the controller has seen it.
    async fn update(&self, edit: &(dyn Fn(&mut SetObject) + Sync)) -> Result<SetObject, KubeError> {
        let wait = Wait::up_to(REACTION_TIMEOUT);
        let generation = loop {
            let mut set = self.read().await?;
            edit(&mut set);
            if let Some(written) = unless_overtaken(self.namespace.write(ObjectKind::StatefulSet, &set.json).await)? {
                break Metadata::of(&written).generation();
            }
            wait.pause(|| "another tool keeps changing the StatefulSet".to_owned()).await?;
        };
        loop {
            let set = self.read().await?;
            if set.observed_generation() >= generation {
                return Ok(set);
            }
            wait.pause(|| "the controller of StatefulSets has not reacted".to_owned()).await?;
        }
    }
}
