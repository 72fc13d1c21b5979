//! A helper pod is the host of a member of a StatefulSet. It has a shell, the member's volumes and the files of its images,
//! and stays while the member's own pod is replaced. It keeps nothing, so another can take its place at any time.

mod holder;
mod manifest;
mod size;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use holder::Holder;
use manifest::{Blueprint, LOCKED_LABEL, SET_LABEL, SHELL, SharedMount};
use serde_json::Value;
pub(crate) use size::HelperSize;
use tokio::io::AsyncReadExt;
use tokio::sync::{Mutex, OnceCell};
use tokio::task::JoinHandle;

use super::Lease;
use super::fields::{ContainerStatus, Pod};
use super::objects::ObjectKind;
use super::{KubeError, Namespace, PodProcess, PodSet, SetObject, SetPod, finish_now};
use crate::clock::TimedWait;

const DEFAULT_IMAGE: &str = "docker.io/library/debian:13-slim";
/// Allows for pulling an image.
const START_TIMEOUT: Duration = Duration::from_secs(180);
const SCHEDULING_TIMEOUT: Duration = Duration::from_secs(15);
/// A restart timer expires after four of these.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy)]
pub(super) struct Account {
    user: u64,
    group: u64,
}

const NOBODY: Account = Account { user: 65534, group: 65534 };

pub(crate) struct HelperRequest<'a> {
    /// The name of the member's pod.
    pub member: &'a str,
    pub data_dir: &'a str,
    /// The holder in the Lease, if the command has taken that.
    pub lease_holder: Option<String>,
    pub size: HelperSize,
}

pub(crate) struct Helper {
    pub set: Arc<PodSet>,
    pub member: String,
    data_dir: String,
    lease_holder: Option<String>,
    size: HelperSize,
    /// The StatefulSet when the command began.
    first_read: SetObject,
    current: Mutex<Option<HelperPod>>,
    holder: Mutex<Option<Holder>>,
    holder_obstacle: OnceCell<Option<KubeError>>,
}

/// It is deleted on drop.
struct HelperPod {
    namespace: Namespace,
    pod: Pod,
    lacks_claims: bool,
    heartbeat: JoinHandle<()>,
}

impl Helper {
    /// The directory of the restart timer. It is on the member's volume, which the holder pod has too.
    pub const TIMER_DIR: &str = "/quorate/volume/timer";
    /// The file that the controller touches.
    pub const CONTACT_FILE: &str = "/quorate/alive";

    pub async fn start(set: Arc<PodSet>, request: HelperRequest<'_>) -> Result<Self, KubeError> {
        let HelperRequest { member, data_dir, lease_holder, size } = request;
        let first_read = set.read().await?;
        let member = member.to_owned();
        let helper = Self {
            set,
            member,
            data_dir: data_dir.to_owned(),
            lease_holder,
            size,
            first_read,
            current: Mutex::new(None),
            holder: Mutex::new(None),
            holder_obstacle: OnceCell::new(),
        };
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
            let member = self.member_pod().await?;
            self.set.check_image(&member, image).await?;
            let container = manifest::image_container(pod.container(SHELL), &member, image);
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
        // The next run deletes this run's helpers, which must not come back then.
        if let Some(holder) = &self.lease_holder {
            Lease::require_holder(&self.set.namespace, &Lease::name_for(&self.set.declared.name), holder).await?;
        }
        let new = self.create(&member).await?;
        Ok(current.insert(new).pod.clone())
    }

    async fn create(&self, member: &SetPod) -> Result<HelperPod, KubeError> {
        if manifest::data_mount(member, &self.data_dir).is_none() {
            return Err(KubeError::NoVolume(self.data_dir.clone()));
        }
        let namespace = &self.set.namespace;
        let mut missing_claims = BTreeSet::new();
        for claim in member.claims() {
            if namespace.read(ObjectKind::Claim, claim).await?.is_none() {
                missing_claims.insert(claim.to_owned());
            }
        }
        let mut pod = self.start_pod(self.blueprint(member, &missing_claims).await?.manifest()).await?;
        pod.lacks_claims = !missing_claims.is_empty();
        Ok(pod)
    }

    async fn blueprint<'a>(
        &'a self,
        member: &'a SetPod,
        missing_claims: &'a BTreeSet<String>,
    ) -> Result<Blueprint<'a>, KubeError> {
        let mut blueprint = Blueprint {
            set: &self.first_read,
            member,
            data_dir: &self.data_dir,
            image: self.set.declared.helper_image.as_deref().unwrap_or(DEFAULT_IMAGE),
            holds_lock: self.lease_holder.is_some(),
            size: self.size,
            account: NOBODY,
            missing_claims,
        };
        blueprint.account = self.account(&blueprint).await?;
        Ok(blueprint)
    }

    /// Returns the account that the member runs under. Only recent nodes report that of an image.
    async fn account(&self, blueprint: &Blueprint<'_>) -> Result<Account, KubeError> {
        let member = blueprint.member;
        let user = member.user_of(&member.container);
        if user.is_none() && member.expects_other_user_than_root(&member.container) {
            return self.set.image_account.get_or_try_init(|| self.find_image_account(blueprint)).await.copied();
        }
        Ok(Account { user: user.unwrap_or(0), group: member.group_of(&member.container).unwrap_or(0) })
    }

    async fn find_image_account(&self, blueprint: &Blueprint<'_>) -> Result<Account, KubeError> {
        let helper = self.start_pod(blueprint.manifest_to_find_account()).await?;
        let image = blueprint.set.launch_of(blueprint.member).image;
        self.await_container(helper.pod.clone(), &manifest::container_name(&image)).await?;
        let words = ["sh", "-c", include_str!("account.sh")].map(str::to_owned);
        let mut process = self.set.namespace.exec(helper.pod.name(), SHELL, &words).await?;
        let mut output = String::new();
        // Missing output is reported below.
        let _ = tokio::time::timeout(START_TIMEOUT, process.stdout.read_to_string(&mut output)).await;
        let numbers: Vec<u64> = output.lines().filter_map(|line| line.parse().ok()).collect();
        match numbers[..] {
            [user, group] => Ok(Account { user, group }),
            _ => Err(KubeError::Helper(format!("the user of {image} is unknown, so the pods need runAsUser"))),
        }
    }

    async fn start_pod(&self, mut manifest: Value) -> Result<HelperPod, KubeError> {
        let wait = TimedWait::up_to(size::QUOTA_DELAY);
        let mut has_requests = true;
        loop {
            match self.try_start_pod(&manifest).await {
                Err(KubeError::OverQuota(_)) if wait.pause_or(String::new).await.is_ok() => {}
                Err(KubeError::NodeFull(_)) if has_requests => {
                    size::drop_requests(&mut manifest);
                    has_requests = false;
                }
                other => return other,
            }
        }
    }

    async fn try_start_pod(&self, manifest: &Value) -> Result<HelperPod, KubeError> {
        let namespace = self.set.namespace.clone();
        let pod = Pod::from(namespace.write(ObjectKind::Pod, manifest).await?);
        let heartbeat = super::background()?.spawn(keep_alive(namespace.clone(), pod.name().to_owned()));
        let mut helper = HelperPod { namespace, pod, lacks_claims: false, heartbeat };
        helper.pod = self.await_container(helper.pod.clone(), SHELL).await?;
        Ok(helper)
    }

    async fn await_container(&self, mut pod: Pod, container: &str) -> Result<Pod, KubeError> {
        let namespace = &self.set.namespace;
        let wait = TimedWait::up_to(START_TIMEOUT);
        while !pod.status_of(container).is_running() {
            if pod.exceeds_node() {
                return Err(KubeError::NodeFull(pod.status_message().unwrap_or_default().to_owned()));
            }
            if let Some(why) = pod.statuses_up_to(container).into_iter().find_map(failure_in) {
                return Err(KubeError::Helper(why));
            }
            let is_unscheduled = pod.node().is_none() && wait.elapsed() > SCHEDULING_TIMEOUT;
            if is_unscheduled || pod.has_failed() || wait.pause_or(String::new).await.is_err() {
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
    let words = ["touch", Helper::CONTACT_FILE].map(str::to_owned);
    loop {
        tokio::time::sleep(HEARTBEAT_INTERVAL).await;
        let touch = async { namespace.exec(&pod, SHELL, &words).await?.exit_code.await };
        // A helper that has ended is replaced at its next use.
        let _ = tokio::time::timeout(HEARTBEAT_INTERVAL, touch).await;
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
