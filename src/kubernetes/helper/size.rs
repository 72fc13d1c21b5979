//! Chooses the resources of the helper pods, so that the whole run fits into the namespace's quota.

use std::time::Duration;

use serde_json::{Value, json};

use crate::clock::TimedWait;
use crate::kubernetes::fields::{Container, set_field};
use crate::kubernetes::objects::ObjectKind;
use crate::kubernetes::{KubeError, PodSet, SetObject};

/// The helpers of the last command count until they are gone.
pub(super) const QUOTA_DELAY: Duration = Duration::from_secs(10);

#[derive(Clone, Copy)]
struct Amounts {
    millicores: usize,
    mebibytes: usize,
}

const REQUEST: Amounts = Amounts { millicores: 10, mebibytes: 32 };
const SMALL_LIMIT: Amounts = Amounts { millicores: 200, mebibytes: 192 };
const IDLE_LIMIT: Amounts = Amounts { millicores: 50, mebibytes: 64 };

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HelperSize {
    /// The scripts have the member's limits, so a trial start has as much memory as the real one.
    Usual,
    /// For a tight quota.
    Small,
    /// Every container has the member's requests and limits, for a LimitRange with a minimum.
    LikeMember,
}

impl Amounts {
    fn to_json(self) -> Value {
        json!({"cpu": format!("{}m", self.millicores), "memory": format!("{}Mi", self.mebibytes)})
    }
}

impl HelperSize {
    /// Finds a size at which the namespace admits a helper for each member, and the pods that do not exist yet.
    pub async fn choose(pods: &PodSet, helpers: usize, new_pods: usize) -> Result<Self, KubeError> {
        let set = pods.read().await?;
        let wait = TimedWait::up_to(QUOTA_DELAY);
        let mut size = Self::Usual;
        loop {
            let whole_run = size.pod_for_whole_run(&set, helpers, new_pods);
            match (pods.namespace.check_admission(ObjectKind::Pod, &whole_run).await, size) {
                (Err(KubeError::OverQuota(_)), Self::Usual) => size = Self::Small,
                (Err(KubeError::OverQuota(why)), _) => {
                    if wait.pause_or(String::new).await.is_err() {
                        return Err(KubeError::QuotaTooSmall { why, needed: size.describe(helpers, new_pods) });
                    }
                }
                (Err(KubeError::Rejected(why)), Self::Usual) if why.contains("per Container") => {
                    size = Self::LikeMember
                }
                // Any other obstacle is reported for the real pod.
                _ => return Ok(size),
            }
        }
    }

    /// Returns one pod that takes as much as all that a run creates. It is only for a dry run.
    fn pod_for_whole_run(self, set: &SetObject, helpers: usize, new_pods: usize) -> Value {
        let mut pod = set.new_pod(&format!("{}-0", set.name()));
        let etcd = pod.etcd();
        let mut all = vec![self.for_scripts(etcd); helpers];
        // Smaller helpers are better than no holder pod. If even they leave no room for one, the plan asks.
        let holders = usize::from(self == Self::Usual);
        all.extend(vec![self.for_idle_container(etcd); helpers + holders]);
        for container in pod.containers() {
            all.extend(vec![container.0["resources"].clone(); new_pods]);
        }
        let containers = all.iter().enumerate().map(|(number, resources)| {
            json!({
                "name": format!("c{number}"),
                "image": etcd.image(),
                "securityContext": etcd.0["securityContext"],
                "resources": resources,
            })
        });
        pod.pod.json["spec"]["containers"] = containers.collect();
        pod.pod.json
    }

    pub fn describe(self, helpers: usize, new_pods: usize) -> String {
        let mut text = match self {
            Self::LikeMember => format!("{helpers} helper pods, each with twice a member's requests and limits"),
            Self::Usual | Self::Small => format!(
                "{}Mi of memory and {}m of CPU in limits, {}Mi and {}m in requests, and {helpers} helper pods",
                helpers * (SMALL_LIMIT.mebibytes + IDLE_LIMIT.mebibytes),
                helpers * (SMALL_LIMIT.millicores + IDLE_LIMIT.millicores),
                helpers * 2 * REQUEST.mebibytes,
                helpers * 2 * REQUEST.millicores,
            ),
        };
        if new_pods > 0 {
            text.push_str(&format!(", besides {new_pods} more of the StatefulSet's own pods"));
        }
        text
    }

    pub(super) fn for_scripts(self, etcd: Container<'_>) -> Value {
        let limits = if self == Self::Small { SMALL_LIMIT.to_json() } else { etcd.0["resources"]["limits"].clone() };
        self.resources(etcd, &limits)
    }

    pub(super) fn for_idle_container(self, etcd: Container<'_>) -> Value {
        self.resources(etcd, &IDLE_LIMIT.to_json())
    }

    fn resources(self, etcd: Container<'_>, limits: &Value) -> Value {
        // Any request would put the helper ahead of a member that has none, which then waits for the processor.
        if self == Self::LikeMember || (self == Self::Usual && !etcd.requests_resources()) {
            return etcd.0["resources"].clone();
        }
        let mut resources = json!({"requests": REQUEST.to_json(), "limits": {}});
        for name in ["cpu", "memory"] {
            if self == Self::Small || !etcd.0["resources"]["limits"][name].is_null() {
                set_field(&mut resources["limits"], name, limits[name].clone());
            }
        }
        resources
    }
}

/// Makes a helper fit on a node whose resources are all requested. It has a fixed node, so it cannot preempt another pod.
pub(super) fn drop_requests(manifest: &mut Value) {
    for list in ["initContainers", "containers"] {
        for container in manifest["spec"][list].as_array_mut().into_iter().flatten() {
            container["resources"]["requests"] = json!({"cpu": "0", "memory": "0"});
        }
    }
}
