//! A holder pod keeps a deleted pod from being replaced, for as long as the member's restart timer wants that.
//!
//! The member's pod owns it, and is deleted in the foreground. Kubernetes then keeps that pod until the holder is gone, and the holder
//! ignores its own deletion. So Kubernetes brings the member back by itself, and no pod needs any rights for that.

use serde_json::{Value, json};

use super::size::QUOTA_DELAY;
use super::{Helper, HelperPod, KubeError, SetPod};
use crate::clock::TimedWait;
use crate::kubernetes::objects::ObjectKind;

pub(super) struct Holder {
    /// It is deleted on drop.
    _pod: HelperPod,
    /// The UID of the member's pod, until the run replaces that itself.
    held: Option<String>,
}

impl Helper {
    /// Returns why Kubernetes would not admit a holder, by a dry run. The helpers must run already, because they share its quota.
    pub async fn holder_obstacle(&self, member: &SetPod) -> Option<KubeError> {
        if !member.exists() {
            return None;
        }
        let ask = async || match self.try_holder(member).await {
            Ok(()) => Ok(None),
            Err(error @ (KubeError::Forbidden(_) | KubeError::Rejected(_) | KubeError::OverQuota(_))) => {
                Ok(Some(error))
            }
            // The next observation asks again.
            Err(error) => Err(error),
        };
        self.holder_obstacle.get_or_try_init(ask).await.cloned().unwrap_or_else(Some)
    }

    async fn try_holder(&self, member: &SetPod) -> Result<(), KubeError> {
        let mut manifest = self.holder_manifest(member).await?;
        // A generated name would make each plan differ from the last.
        manifest["metadata"]["name"] = json!(format!("quorate-hold-{}", member.name()));
        let wait = TimedWait::up_to(QUOTA_DELAY);
        loop {
            match self.set.namespace.check_admission(ObjectKind::Pod, &manifest).await {
                Err(KubeError::OverQuota(_)) if wait.pause_or(String::new).await.is_ok() => {}
                other => return other,
            }
        }
    }

    async fn holder_manifest(&self, member: &SetPod) -> Result<Value, KubeError> {
        Ok(self.blueprint(member, &Default::default()).await?.holder_manifest())
    }

    /// Starts a holder for the member's present pod, in place of any earlier one. The restart timer must run already.
    pub async fn start_holder(&self) -> Result<(), KubeError> {
        let member = self.member_pod().await?;
        if !member.exists() || member.is_terminating() {
            return Err(KubeError::Helper(format!("pod {} is being replaced", member.name())));
        }
        let pod = self.start_pod(self.holder_manifest(&member).await?).await?;
        *self.holder.lock().await = Some(Holder { _pod: pod, held: Some(member.uid().to_owned()) });
        Ok(())
    }

    pub async fn is_holding(&self, member: &SetPod) -> bool {
        self.held_uid().await.as_deref() == Some(member.uid())
    }

    async fn held_uid(&self) -> Option<String> {
        self.holder.lock().await.as_ref()?.held.clone()
    }

    /// Returns whether the held pod is gone. A second deletion, such as `kubectl delete pod`, ends its wait for the holder.
    pub async fn has_lost_held_pod(&self) -> Result<bool, KubeError> {
        let Some(held) = self.held_uid().await else { return Ok(false) };
        Ok(self.member_pod().await?.uid() != held)
    }

    /// Notes that the run is about to replace the held pod itself.
    pub async fn expect_new_pod(&self) {
        if let Some(holder) = self.holder.lock().await.as_mut() {
            holder.held = None;
        }
    }

    pub async fn drop_holder(&self) {
        *self.holder.lock().await = None;
    }
}
