//! Ends a run's takeover of the rollout. Each part can be repeated.

use serde_json::{Value, json};

use super::object::{REVISION_LABEL, write_launch};
use super::{Launch, PodSet, REACTION_TIMEOUT, SetObject, SetPod};
use crate::kubernetes::{KubeError, Wait, named};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Settled {
    /// The StatefulSet has its own strategy.
    Wholly,
    /// A pod is stopped, or the pods differ. Under its own strategy, Kubernetes would replace them without any gate.
    NotYet,
}

impl PodSet {
    /// Scales down past the last pods for which `has_left` holds, and returns the rollout to Kubernetes if that is safe.
    pub async fn settle(&self, has_left: impl Fn(&SetPod) -> bool) -> Result<Settled, KubeError> {
        let mut set = self.read().await?;
        let mut pods = self.pods(&set).await?;
        while pods.len() > 1
            && !set.deletes_claims()
            && let Some(last) = pods.pop_if(|pod| has_left(pod))
        {
            set = self.update(|set| set.json["spec"]["replicas"] = json!(pods.len())).await?;
            // Under OrderedReady the controller keeps it while another pod is not ready.
            if last.exists() {
                self.namespace.delete_pod(&last.json).await?;
            }
        }
        if !set.is_taken_over() {
            return Ok(Settled::Wholly);
        }
        let launch = pods.first().map_or_else(|| set.template(), |pod| set.launch_of(pod));
        let differs = |pod: &SetPod| set.launch_of(pod).without_bootstrap() != launch.without_bootstrap();
        if pods.iter().any(|pod| pod.is_stopped() || differs(pod)) {
            return Ok(Settled::NotYet);
        }
        let set = self.update(|set| set.set_template(&launch, &[])).await?;
        for pod in pods.iter().filter(|pod| pod.exists() && !set.is_current(pod)) {
            self.mark_current_if_equivalent(&set, pod).await?;
        }
        self.update(SetObject::hand_back).await?;
        Ok(Settled::Wholly)
    }

    /// Spares a restart to a pod whose template differs only in options that etcd no longer reads.
    async fn mark_current_if_equivalent(&self, set: &SetObject, pod: &SetPod) -> Result<(), KubeError> {
        let essence = |mut template: Value| {
            let launch = Launch::of(named(&template["spec"]["containers"], &set.container));
            write_launch(&mut template, &set.container, &launch.without_bootstrap());
            json!([template["metadata"]["labels"], template["metadata"]["annotations"], template["spec"]])
        };
        if essence(self.template_of(pod).await?) != essence(set.json["spec"]["template"].clone()) {
            return Ok(());
        }
        let labels = json!({REVISION_LABEL: set.json["status"]["updateRevision"]});
        self.namespace.patch_pod(pod.name(), json!({"metadata": {"uid": pod.uid(), "labels": labels}})).await?;
        // The controller learns of pods and of the StatefulSet separately, and must know the label before the strategy.
        let current = self.pods(set).await?.iter().filter(|pod| pod.exists() && set.is_current(pod)).count();
        let wait = Wait::up_to(REACTION_TIMEOUT);
        while self.read().await?.json["status"]["updatedReplicas"].as_u64() < Some(current as u64) {
            wait.pause(|| format!("the controller does not count {} as updated", pod.name())).await?;
        }
        Ok(())
    }

    /// Waits until every pod that runs gets clients.
    pub async fn await_readiness(&self) -> Result<(), KubeError> {
        let set = self.read().await?;
        let pods = self.pods(&set).await?;
        let wait = Wait::up_to(pods.iter().map(SetPod::probe_delay).max().unwrap_or_default() + REACTION_TIMEOUT);
        for mut pod in pods {
            while pod.is_running() && !pod.is_ready() {
                wait.pause(|| format!("pod {} is not ready", pod.name())).await?;
                pod = self.pod(&set, pod.name()).await?;
            }
        }
        Ok(())
    }
}
