//! Ends a run's takeover of the rollout. Each part can be repeated.

use serde_json::json;

use super::object::REVISION_LABEL;
use super::{PodSet, REACTION_TIMEOUT, SetObject, SetPod, StartedBy};
use crate::clock::TimedWait;
use crate::kubernetes::KubeError;

/// The update strategy of a StatefulSet after a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// The StatefulSet has its own strategy.
    Restored,
    /// A pod is stopped, or the pods differ. Under its own strategy, Kubernetes would replace them without any gate.
    StillOnDelete,
}

impl PodSet {
    /// Scales down past the last pods for which `has_left` holds, and returns the rollout to Kubernetes if that is safe.
    pub async fn settle(&self, has_left: impl Fn(&SetPod) -> bool) -> Result<Strategy, KubeError> {
        let mut set = self.read().await?;
        let mut pods = self.pods(&set).await?;
        while pods.len() > 1
            && !set.deletes_claims()
            && let Some(last) = pods.pop_if(|pod| has_left(pod))
        {
            set = self
                .update(&|set| {
                    set.keep_launches(std::slice::from_ref(&last));
                    set.set_replicas(pods.len() as u64);
                })
                .await?;
        }
        if !set.is_taken_over() {
            return Ok(Strategy::Restored);
        }
        self.delete_surplus_pods(&set).await?;
        let launch = pods.first().map_or_else(|| set.template(), |pod| set.launch_of(pod));
        let differs = |pod: &SetPod| set.launch_of(pod).without_bootstrap() != launch.without_bootstrap();
        if pods.iter().any(|pod| pod.is_stopped() || differs(pod)) {
            self.update(&|set| set.reset_template(&pods)).await?;
            return Ok(Strategy::StillOnDelete);
        }
        let set = self.update(&|set| set.set_template(&launch, &[], StartedBy::Kubernetes)).await?;
        for pod in pods.iter().filter(|pod| pod.exists() && !set.is_current(pod)) {
            self.mark_current_if_equivalent(&set, pod).await?;
        }
        // A run may have been killed just before it deleted one.
        for pod in pods.iter().filter(|pod| pod.has_finalizer()) {
            self.remove_finalizer(pod).await?;
        }
        self.admit_autoscalers(&pods).await?;
        self.update(&SetObject::restore_strategy).await?;
        self.update(&SetObject::end_takeover).await?;
        Ok(Strategy::Restored)
    }

    /// Deletes the pods that a run has scaled away. Under OrderedReady the controller keeps them while another is not ready.
    async fn delete_surplus_pods(&self, set: &SetObject) -> Result<(), KubeError> {
        for name in set.surplus_pods() {
            let pod = self.pod(set, &name).await?;
            if pod.exists() {
                self.namespace.delete_pod(&pod).await?;
                self.remove_finalizer(&pod).await?;
            }
        }
        Ok(())
    }

    /// Spares a restart to a pod whose template differs only in options that etcd no longer reads, or in the bypass of a script.
    async fn mark_current_if_equivalent(&self, set: &SetObject, pod: &SetPod) -> Result<(), KubeError> {
        let own = self.template_of(set, pod).await?.without_bootstrap();
        let equivalents = [set.pod_template(), set.template_for(&set.launch_of(pod), StartedBy::Run)];
        if !equivalents.into_iter().any(|template| own.has_definition_of(&template.without_bootstrap())) {
            return Ok(());
        }
        let labels = json!({REVISION_LABEL: set.update_revision()});
        self.namespace.patch_pod(pod.name(), json!({"metadata": {"uid": pod.uid(), "labels": labels}})).await?;
        // The controller learns of pods and of the StatefulSet separately, and must know the label before the strategy.
        let current = self.pods(set).await?.iter().filter(|pod| pod.exists() && set.is_current(pod)).count();
        let wait = TimedWait::up_to(REACTION_TIMEOUT);
        while self.read().await?.updated_replicas() < current as u64 {
            wait.pause_or(|| format!("the controller does not count {} as updated", pod.name())).await?;
        }
        Ok(())
    }

    /// Waits until every pod that runs gets clients.
    pub async fn await_readiness(&self) -> Result<(), KubeError> {
        let set = self.read().await?;
        let pods = self.pods(&set).await?;
        let wait = TimedWait::up_to(
            pods.iter().map(|pod| pod.etcd().probe_delay()).max().unwrap_or_default() + REACTION_TIMEOUT,
        );
        for mut pod in pods {
            while pod.is_running() && !pod.is_ready() {
                wait.pause_or(|| format!("pod {} is not ready", pod.name())).await?;
                pod = self.pod(&set, pod.name()).await?;
            }
        }
        Ok(())
    }
}
