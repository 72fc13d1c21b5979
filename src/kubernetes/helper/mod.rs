//! A helper pod is the host of a member of a StatefulSet. It has a shell, the member's volumes and the files of its images,
//! and stays while the member's own pod is replaced. It keeps nothing, so another can take its place at any time.

mod manifest;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use manifest::{Blueprint, LOCKED_LABEL, SET_LABEL, SHELL, SharedMount};
use tokio::sync::Mutex;
use tokio::task::JoinHandle;

use super::fields::{ContainerStatus, Pod};
use super::objects::ObjectKind;
use super::{KubeError, Namespace, PodProcess, PodSet, SetObject, SetPod, Wait, finish_now};

const DEFAULT_IMAGE: &str = "docker.io/library/debian:13-slim";
/// Allows for pulling an image.
const START_TIMEOUT: Duration = Duration::from_secs(180);
const SCHEDULING_TIMEOUT: Duration = Duration::from_secs(15);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(20);

pub(crate) struct Helper {
    pub set: Arc<PodSet>,
    pub member: String,
    data_dir: String,
    holds_lock: bool,
    /// The StatefulSet when the command began.
    first_read: SetObject,
    current: Mutex<Option<HelperPod>>,
}

/// It is deleted on drop.
struct HelperPod {
    namespace: Namespace,
    pod: Pod,
    lacks_claims: bool,
    heartbeat: JoinHandle<()>,
}

impl Helper {
    pub async fn start(set: Arc<PodSet>, member: &str, data_dir: &str, holds_lock: bool) -> Result<Self, KubeError> {
        let first_read = set.read().await?;
        let member = member.to_owned();
        let helper =
            Self { set, member, data_dir: data_dir.to_owned(), holds_lock, first_read, current: Mutex::new(None) };
        helper.running_pod().await?;
        Ok(helper)
    }

    /// Deletes the helpers of commands that were killed, and so ends their scripts. The caller must hold the lock.
    pub async fn delete_abandoned(set: &PodSet) -> Result<(), KubeError> {
        for pod in set.namespace.list_pods(&format!("{SET_LABEL}={}", set.declared.name)).await? {
            let has_ended = pod.status_of(SHELL).termination().is_some() || pod.has_failed();
            if has_ended || pod.metadata().label(LOCKED_LABEL) == Some("true") {
                set.namespace.delete_pod(&pod).await?;
            }
        }
        Ok(())
    }

    pub async fn member_pod(&self) -> Result<SetPod, KubeError> {
        self.set.pod(&self.first_read, &self.member).await
    }

    pub fn mounts(&self, member: &SetPod) -> Vec<SharedMount> {
        manifest::shared_mounts(member, &self.data_dir)
    }

    pub async fn lacks_claims(&self) -> bool {
        self.current.lock().await.as_ref().is_some_and(|pod| pod.lacks_claims)
    }

    pub async fn exec(&self, words: &[String]) -> Result<PodProcess, KubeError> {
        self.set.namespace.exec(self.running_pod().await?.name(), SHELL, words).await
    }

    /// Pulls an image on the member's node, makes its files visible to the scripts, and returns its ID.
    pub async fn open_image(&self, image: &str) -> Result<String, KubeError> {
        let pod = self.running_pod().await?;
        let name = manifest::container_name(image);
        if !pod.has_container(&name) {
            let container = manifest::image_container(pod.container(SHELL), &self.member_pod().await?, image);
            self.set.namespace.add_ephemeral_container(&pod, container).await?;
        }
        let pod = self.await_container(pod, &name).await.map_err(|error| match error {
            KubeError::Helper(why) => KubeError::Image { image: image.to_owned(), why },
            other => other,
        })?;
        Ok(pod.status_of(&name).image_id().to_owned())
    }

    /// Frees the volume if the member's pod is on another node now, because most volumes attach to only one.
    pub async fn make_way_for(&self, member: &SetPod) {
        let Some(node) = member.node() else { return };
        self.current.lock().await.take_if(|own| own.pod.node() != Some(node) || own.lacks_claims);
    }

    async fn running_pod(&self) -> Result<Pod, KubeError> {
        let member = self.member_pod().await?;
        self.make_way_for(&member).await;
        let mut current = self.current.lock().await;
        if let Some(known) = current.as_ref()
            && let Some(pod) = self.set.namespace.read_pod(known.pod.name()).await?
            && pod.status_of(SHELL).is_running()
            && !pod.is_terminating()
        {
            return Ok(pod);
        }
        let mut new = self.create(&member).await?;
        new.pod = self.await_container(new.pod.clone(), SHELL).await?;
        Ok(current.insert(new).pod.clone())
    }

    async fn create(&self, member: &SetPod) -> Result<HelperPod, KubeError> {
        if manifest::data_mount(member, &self.data_dir).is_none() {
            return Err(KubeError::NoVolume(self.data_dir.clone()));
        }
        let namespace = self.set.namespace.clone();
        let mut missing_claims = BTreeSet::new();
        for claim in member.claims() {
            if namespace.read(ObjectKind::Claim, claim).await?.is_none() {
                missing_claims.insert(claim.to_owned());
            }
        }
        let blueprint = Blueprint {
            set: &self.first_read,
            member,
            data_dir: &self.data_dir,
            image: self.set.declared.helper_image.as_deref().unwrap_or(DEFAULT_IMAGE),
            holds_lock: self.holds_lock,
            missing_claims: &missing_claims,
        };
        let pod = Pod::from(namespace.write(ObjectKind::Pod, &blueprint.manifest()).await?);
        let heartbeat = super::background()?.spawn(keep_alive(namespace.clone(), pod.name().to_owned()));
        Ok(HelperPod { namespace, pod, lacks_claims: !missing_claims.is_empty(), heartbeat })
    }

    async fn await_container(&self, mut pod: Pod, container: &str) -> Result<Pod, KubeError> {
        let namespace = &self.set.namespace;
        let wait = Wait::up_to(START_TIMEOUT);
        while !pod.status_of(container).is_running() {
            if let Some(why) = pod.statuses_up_to(container).into_iter().find_map(failure_in) {
                return Err(KubeError::Helper(why));
            }
            let is_unscheduled = pod.node().is_none() && wait.elapsed() > SCHEDULING_TIMEOUT;
            if is_unscheduled || pod.has_failed() || wait.pause(String::new).await.is_err() {
                let newest = namespace.warnings(pod.uid()).await?.pop();
                let why = newest.and_then(|event| event.message).or(pod.status_message().map(str::to_owned));
                return Err(KubeError::Helper(why.unwrap_or_else(|| "its node does not start it".to_owned())));
            }
            let found = namespace.read_pod(pod.name()).await?;
            pod = found.ok_or_else(|| KubeError::Helper("it was deleted".to_owned()))?;
        }
        Ok(pod)
    }
}

impl Drop for HelperPod {
    fn drop(&mut self) {
        self.heartbeat.abort();
        let namespace = self.namespace.clone();
        let pod = std::mem::take(&mut self.pod);
        finish_now(async move { namespace.delete_pod(&pod).await });
    }
}

async fn keep_alive(namespace: Namespace, pod: String) {
    let words = ["touch", "/quorate/alive"].map(str::to_owned);
    loop {
        tokio::time::sleep(HEARTBEAT_INTERVAL).await;
        if let Ok(process) = namespace.exec(&pod, SHELL, &words).await {
            // A helper that has ended is replaced at its next use.
            let _ = tokio::time::timeout(HEARTBEAT_INTERVAL, process.exit_code).await;
        }
    }
}

fn failure_in(status: ContainerStatus<'_>) -> Option<String> {
    let why = match status.termination() {
        Some(exit) if exit.exit_code() != 0 => exit.message().unwrap_or(exit.reason()),
        _ if status.has_failed_to_start() => status.why_waiting(),
        _ => return None,
    };
    Some(crate::units::host_text::sanitize(why.as_bytes()))
}
