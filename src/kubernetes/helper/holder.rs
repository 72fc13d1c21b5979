//! A holder pod keeps a deleted pod from being replaced, for as long as the member's restart timer wants that.
//!
//! The member's pod owns it, and is deleted in the foreground. Kubernetes then keeps that pod until the holder is gone, and the holder
//! ignores its own deletion. So Kubernetes brings the member back by itself, and no pod needs any rights for that.

use super::{Helper, KubeError, SetPod};

impl Helper {
    /// Starts a holder for the member's present pod, in place of any earlier one. The restart timer must run already.
    pub async fn start_holder(&self) -> Result<(), KubeError> {
        let member = self.member_pod().await?;
        if !member.exists() || member.is_terminating() {
            return Err(KubeError::Helper(format!("pod {} is being replaced", member.name())));
        }
        let missing_claims = Default::default();
        let blueprint = self.blueprint(&member, &missing_claims).await?;
        let holder = self.start_pod(blueprint.holder_manifest()).await?;
        *self.holder.lock().await = Some(holder);
        Ok(())
    }

    pub async fn is_holding(&self, member: &SetPod) -> bool {
        let holder = self.holder.lock().await;
        holder.as_ref().is_some_and(|holder| holder.pod.json["metadata"]["ownerReferences"][0]["uid"] == member.uid())
    }

    pub async fn drop_holder(&self) {
        *self.holder.lock().await = None;
    }
}
