//! Asks autoscalers not to evict the members during a run.

use serde_json::{Value, json};

use super::{PodSet, SetPod};
use crate::kubernetes::KubeError;
use crate::kubernetes::objects::unless_overtaken;

/// The annotations of a pod for Cluster Autoscaler and Karpenter.
const DO_NOT_EVICT: [(&str, &str); 2] =
    [("cluster-autoscaler.kubernetes.io/safe-to-evict", "false"), ("karpenter.sh/do-not-disrupt", "true")];
/// Holds the values that the pod had before.
const PREVIOUS: &str = "quorate/previous-annotations";

impl PodSet {
    pub(super) async fn ward_off_autoscalers(&self, pods: &[SetPod]) -> Result<(), KubeError> {
        for pod in pods.iter().filter(|pod| pod.exists() && pod.metadata().annotation(PREVIOUS).is_none()) {
            let mut previous = json!({});
            let mut annotations = json!({});
            for (name, value) in DO_NOT_EVICT {
                previous[name] = json!(pod.metadata().annotation(name));
                annotations[name] = json!(value);
            }
            annotations[PREVIOUS] = previous.to_string().into();
            self.annotate(pod, annotations).await?;
        }
        Ok(())
    }

    pub(super) async fn admit_autoscalers(&self, pods: &[SetPod]) -> Result<(), KubeError> {
        for pod in pods {
            let Some(recorded) = pod.metadata().annotation(PREVIOUS) else { continue };
            let previous: Value = crate::erased::json::from_str(recorded).unwrap_or_default();
            let mut annotations = json!({PREVIOUS: null});
            for (name, _) in DO_NOT_EVICT {
                annotations[name] = previous[name].clone();
            }
            self.annotate(pod, annotations).await?;
        }
        Ok(())
    }

    async fn annotate(&self, pod: &SetPod, annotations: Value) -> Result<(), KubeError> {
        match self.namespace.patch_pod(pod.name(), json!({"metadata": {"annotations": annotations}})).await {
            // Some clusters forbid these annotations. The gates still notice an eviction.
            Err(KubeError::Rejected(_)) => Ok(()),
            other => unless_overtaken(other).map(drop),
        }
    }
}
