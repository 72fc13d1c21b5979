//! A lock in a Lease. It expires when it has not been renewed for a while. The next run measures that on its own clock,
//! so the clocks of two controllers need not agree.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::fields::text;
use super::objects::{ObjectKind, unless_overtaken};
use super::{KubeError, Namespace, finish_now};

const DURATION: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// It is released on drop.
#[derive(Debug)]
pub(crate) struct Lease {
    namespace: Namespace,
    name: String,
    holder: String,
}

pub(crate) enum LeaseOutcome {
    Acquired(Lease),
    HeldBy(String),
}

impl Lease {
    pub fn name_for(stateful_set: &str) -> String {
        format!("quorate-{stateful_set}")
    }

    pub async fn require_holder(namespace: &Namespace, name: &str, holder: &str) -> Result<(), KubeError> {
        match namespace.read(ObjectKind::Lease, name).await? {
            Some(lease) if holder_of(&lease) == holder => Ok(()),
            _ => Err(KubeError::Failed(format!("another run has taken Lease {name}"))),
        }
    }

    /// `has_ended` recognizes a holder whose Lease need not expire first.
    pub async fn acquire(
        namespace: &Namespace,
        name: &str,
        holder: &str,
        has_ended: impl Fn(&str) -> bool,
    ) -> Result<LeaseOutcome, KubeError> {
        let new = || json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": name}});
        let first = namespace.read(ObjectKind::Lease, name).await?.unwrap_or_else(new);
        let since = Instant::now();
        let mut current = first.clone();
        loop {
            let other = holder_of(&current);
            let is_free = other.is_empty() || other == holder || has_ended(other);
            if !is_free && was_renewed(&first, &current) {
                return Ok(LeaseOutcome::HeldBy(other.to_owned()));
            }
            if is_free || since.elapsed() > DURATION {
                let written = namespace.write(ObjectKind::Lease, &held_by(current, holder)).await;
                if unless_overtaken(written)?.is_some() {
                    let lease = Self { namespace: namespace.clone(), name: name.to_owned(), holder: holder.to_owned() };
                    return Ok(LeaseOutcome::Acquired(lease));
                }
            }
            if since.elapsed() > DURATION * 2 {
                return Err(KubeError::Failed(format!("Lease {name} cannot be written")));
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            current = namespace.read(ObjectKind::Lease, name).await?.unwrap_or_else(new);
        }
    }

    /// Returns whether it is still held.
    pub async fn renew(&self) -> Result<bool, KubeError> {
        pass_on(&self.namespace, &self.name, &self.holder, &self.holder).await
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let namespace = self.namespace.clone();
        let name = self.name.clone();
        let holder = self.holder.clone();
        finish_now(async move { pass_on(&namespace, &name, &holder, "").await.map(drop) });
    }
}

async fn pass_on(namespace: &Namespace, name: &str, from: &str, to: &str) -> Result<bool, KubeError> {
    let current = namespace.read(ObjectKind::Lease, name).await?;
    let Some(current) = current.filter(|lease| holder_of(lease) == from) else { return Ok(false) };
    namespace.write(ObjectKind::Lease, &held_by(current, to)).await?;
    Ok(true)
}

fn was_renewed(before: &Value, after: &Value) -> bool {
    before["spec"] != after["spec"]
}

fn holder_of(lease: &Value) -> &str {
    text(&lease["spec"]["holderIdentity"])
}

fn held_by(mut lease: Value, holder: &str) -> Value {
    let now = format!("{:.6}", jiff::Timestamp::now());
    lease["spec"] = json!({"holderIdentity": holder, "leaseDurationSeconds": DURATION.as_secs(), "renewTime": now});
    lease
}
