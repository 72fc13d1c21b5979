//! Replaces one pod of a StatefulSet with one that has its own launch.

use std::time::{Duration, Instant};

use super::{PodSet, REACTION_TIMEOUT, SetObject, SetPod, StartedBy};
use crate::clock::TimedWait;
use crate::kubernetes::KubeError;
use crate::kubernetes::objects::{ObjectKind, unless_overtaken};

/// How long the controller is given to create a pod by itself.
const CONTROLLER_DELAY: Duration = Duration::from_secs(2);

impl PodSet {
    /// `options` are those of a join. Scales up if that is needed.
    pub async fn recreate(&self, name: &str, options: &[String]) -> Result<(), KubeError> {
        let before = self.read().await?;
        let old = self.pod(&before, name).await?;
        let launch = before.launch_of(&old);
        // Any other pod that is created while the template has this launch would get it too, so the slow part comes first.
        if old.exists() {
            self.update(&|set| set.set_launch(&old, launch.clone())).await?;
            self.tear_down(&before, &old).await?;
        }

        let _only_one = self.template_lock.lock().await;
        let pods = self.pods(&before).await?;
        let prepare = |set: &mut SetObject| {
            set.keep_launches(&pods);
            set.set_template(&launch, options, StartedBy::Run);
            let ordinals = set.ordinals();
            set.set_replicas(ordinals.end.max(old.ordinal() + 1) - ordinals.start);
        };
        let set = self.update(&prepare).await?;
        self.remove_finalizer(&old).await?;
        self.await_successor(&set, &old).await?;
        let pods = self.pods(&set).await?;
        self.update(&|set| set.reset_template(&pods)).await?;
        self.ward_off_autoscalers(&pods).await
    }

    /// Deletes the pod, and waits until only its finalizer is left.
    async fn tear_down(&self, set: &SetObject, old: &SetPod) -> Result<(), KubeError> {
        if !old.is_terminating() {
            unless_overtaken(self.delete_with_finalizer(old).await)?;
        }
        let wait = TimedWait::up_to(old.grace_period() + REACTION_TIMEOUT);
        loop {
            let pod = self.pod(set, old.name()).await?;
            if !pod.has_finalizer() || pod.awaits_finalizers() {
                return Ok(());
            }
            wait.pause_or(|| format!("the kubelet has not removed pod {}", old.name())).await?;
        }
    }

    async fn await_successor(&self, set: &SetObject, old: &SetPod) -> Result<(), KubeError> {
        let wait = TimedWait::up_to(old.grace_period() + REACTION_TIMEOUT);
        let mut missing_since = None;
        let mut obstacle = format!("pod {} has not been replaced", old.name());
        loop {
            let pod = self.pod(set, old.name()).await?;
            if pod.exists() && pod.uid() != old.uid() {
                return Ok(());
            }
            // Under OrderedReady the controller waits for the lower pods to be ready, and they may need this one for that.
            if !pod.exists() && missing_since.get_or_insert_with(Instant::now).elapsed() > CONTROLLER_DELAY {
                match unless_overtaken(self.namespace.write(ObjectKind::Pod, &pod.json).await) {
                    Ok(_) => {}
                    // The old pod may still be counted.
                    Err(KubeError::OverQuota(why)) => obstacle = why,
                    Err(error) => return Err(error),
                }
            }
            wait.pause_or(|| obstacle.clone()).await?;
        }
    }
}
