//! A helper pod is the host of a member of a StatefulSet. It has a shell, the member's volumes and the files of its images,
//! and stays while the member's own pod is replaced. It keeps nothing, so another can take its place at any time.

mod manifest;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use manifest::{Blueprint, LOCKED_LABEL, SET_LABEL, SHELL, SharedMount};
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::task::JoinHandle;

use super::objects::ObjectKind;
use super::{KubeError, Namespace, PodProcess, PodSet, SetObject, SetPod, Wait, finish_now, items, named, text};

const DEFAULT_IMAGE: &str = "docker.io/library/debian:13-slim";
/// Allows for pulling an image.
const START_TIMEOUT: Duration = Duration::from_secs(180);
const SCHEDULING_TIMEOUT: Duration = Duration::from_secs(15);
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(20);
/// A container that waits for any other reason has failed to start.
pub(crate) const PATIENT_REASONS: [&str; 3] = ["", "ContainerCreating", "PodInitializing"];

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
    json: Value,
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
        for pod in set.namespace.list(ObjectKind::Pod, &format!("{SET_LABEL}={}", set.declared.name)).await? {
            let has_ended = named(&pod["status"]["containerStatuses"], SHELL)["state"]["terminated"].is_object();
            if has_ended || pod["status"]["phase"] == "Failed" || pod["metadata"]["labels"][LOCKED_LABEL] == "true" {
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
        self.set.namespace.exec(name_of(&self.running_pod().await?), SHELL, words).await
    }

    /// Pulls an image on the member's node, makes its files visible to the scripts, and returns its ID.
    pub async fn open_image(&self, image: &str) -> Result<String, KubeError> {
        let pod = self.running_pod().await?;
        let name = manifest::container_name(image);
        if ["containers", "ephemeralContainers"].iter().all(|list| named(&pod["spec"][list], &name).is_null()) {
            let shell = named(&pod["spec"]["containers"], SHELL);
            let container = manifest::image_container(shell, &self.member_pod().await?, image);
            self.set.namespace.patch_pod(name_of(&pod), json!({"spec": {"ephemeralContainers": [container]}})).await?;
        }
        let pod = self.await_container(pod, &name).await.map_err(|error| match error {
            KubeError::Helper(why) => KubeError::Image { image: image.to_owned(), why },
            other => other,
        })?;
        Ok(text(&status_of(&pod, &name)["imageID"]).to_owned())
    }

    /// Frees the volume if the member's pod is on another node now, because most volumes attach to only one.
    pub async fn make_way_for(&self, member: &SetPod) {
        let Some(node) = member.json["spec"].get("nodeName") else { return };
        self.current.lock().await.take_if(|pod| pod.json["spec"]["nodeName"] != *node || pod.lacks_claims);
    }

    async fn running_pod(&self) -> Result<Value, KubeError> {
        let member = self.member_pod().await?;
        self.make_way_for(&member).await;
        let mut current = self.current.lock().await;
        if let Some(known) = current.as_ref()
            && let Some(pod) = self.set.namespace.read(ObjectKind::Pod, name_of(&known.json)).await?
            && status_of(&pod, SHELL)["state"]["running"].is_object()
            && pod["metadata"]["deletionTimestamp"].is_null()
        {
            return Ok(pod);
        }
        let mut new = self.create(&member).await?;
        new.json = self.await_container(new.json.clone(), SHELL).await?;
        Ok(current.insert(new).json.clone())
    }

    async fn create(&self, member: &SetPod) -> Result<HelperPod, KubeError> {
        if manifest::data_mount(member, &self.data_dir).is_none() {
            return Err(KubeError::NoVolume(self.data_dir.clone()));
        }
        let namespace = self.set.namespace.clone();
        let mut missing_claims = BTreeSet::new();
        for claim in items(&member.json["spec"]["volumes"]).iter().map(manifest::claim_of) {
            if !claim.is_empty() && namespace.read(ObjectKind::Claim, claim).await?.is_none() {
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
        let json = namespace.write(ObjectKind::Pod, blueprint.manifest()).await?;
        let heartbeat = super::background()?.spawn(keep_alive(namespace.clone(), name_of(&json).to_owned()));
        Ok(HelperPod { namespace, json, lacks_claims: !missing_claims.is_empty(), heartbeat })
    }

    async fn await_container(&self, mut pod: Value, container: &str) -> Result<Value, KubeError> {
        let namespace = &self.set.namespace;
        let wait = Wait::up_to(START_TIMEOUT);
        while !status_of(&pod, container)["state"]["running"].is_object() {
            let of_init = items(&pod["status"]["initContainerStatuses"]).iter().find_map(failure_in);
            if let Some(why) = of_init.or_else(|| failure_in(status_of(&pod, container))) {
                return Err(KubeError::Helper(why));
            }
            let is_unscheduled = pod["spec"]["nodeName"].is_null() && wait.elapsed() > SCHEDULING_TIMEOUT;
            if is_unscheduled || pod["status"]["phase"] == "Failed" || wait.pause(String::new).await.is_err() {
                let newest = namespace.warnings(text(&pod["metadata"]["uid"])).await?.pop();
                let why =
                    newest.and_then(|event| event.message).or(pod["status"]["message"].as_str().map(str::to_owned));
                return Err(KubeError::Helper(why.unwrap_or_else(|| "its node does not start it".to_owned())));
            }
            let found = namespace.read(ObjectKind::Pod, name_of(&pod)).await?;
            pod = found.ok_or_else(|| KubeError::Helper("it was deleted".to_owned()))?;
        }
        Ok(pod)
    }
}

impl Drop for HelperPod {
    fn drop(&mut self) {
        self.heartbeat.abort();
        let namespace = self.namespace.clone();
        let pod = self.json.take();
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

fn failure_in(status: &Value) -> Option<String> {
    let state = &status["state"];
    let failure = match state.get("terminated") {
        Some(exit) if exit["exitCode"] != 0 => exit,
        _ if !PATIENT_REASONS.contains(&text(&state["waiting"]["reason"])) => &state["waiting"],
        _ => return None,
    };
    Some(crate::units::host_text::sanitize(text(failure.get("message").unwrap_or(&failure["reason"])).as_bytes()))
}

fn name_of(pod: &Value) -> &str {
    text(&pod["metadata"]["name"])
}

fn status_of<'a>(pod: &'a Value, container: &str) -> &'a Value {
    let regular = named(&pod["status"]["containerStatuses"], container);
    if regular.is_null() { named(&pod["status"]["ephemeralContainerStatuses"], container) } else { regular }
}
