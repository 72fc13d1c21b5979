//! Checks that going back takes nothing from clients: neither a lock, nor a login, nor a revision that they have seen.

use serde_json::Value;

use crate::quorate::Ran;
use crate::walk::{SECONDS_TO_CONFIRM, Walk};
use crate::{Checked, FailureKind, shell};

const LOCK: &str = "/walk-lock";

/// What clients hold, as etcd reports it.
pub struct Held {
    revision: u64,
    /// The lock's key, with its lease and its revisions.
    lock: Value,
    users: String,
    is_open: bool,
}

impl Walk<'_> {
    /// Gives the lock to a new holder. Returns `None` if the cluster takes no writes.
    pub fn hand_over_lock(&self) -> Option<Held> {
        let endpoint = self.client.any_healthy_endpoint().ok()?;
        let granted = self.client.etcdctl(&endpoint, &["lease", "grant", "3600"]).ok()?;
        let lease = granted.split_whitespace().nth(1)?;
        self.client.etcdctl(&endpoint, &["put", "--lease", lease, LOCK, lease]).ok()?;
        self.held().ok()
    }

    fn held(&self) -> Checked<Held> {
        let endpoint = self.client.any_healthy_endpoint()?;
        let found: Value = serde_json::from_str(&self.client.etcdctl(&endpoint, &["get", LOCK, "-w", "json"])?)?;
        Ok(Held {
            revision: found["header"]["revision"].as_u64().unwrap_or_default(),
            lock: found["kvs"].clone(),
            users: self.client.etcdctl(&endpoint, &["user", "list"])?,
            is_open: self.client.etcdctl_as(&endpoint, None, &["get", LOCK]).is_ok(),
        })
    }

    /// Only what the plan has asked about may differ.
    pub fn check_still_held(&self, before: Option<&Held>, ran: &Ran) -> Checked {
        let Some(before) = before.filter(|_| ran.is_done()) else { return Ok(()) };
        let after = shell::retry(SECONDS_TO_CONFIRM, || self.held())?;
        let differences = [
            ("revisions-go-back", after.revision < before.revision),
            ("locks-go-back", after.lock != before.lock),
            ("users-go-back", after.is_open && !before.is_open),
            // Without authentication, users open nothing.
            ("users-go-back", !before.is_open && after.users != before.users),
        ];
        match differences.into_iter().find(|(rule, differs)| *differs && !ran.has_decided(rule)) {
            Some((rule, _)) => Err(FailureKind::WentBack.because(format!("the plan lacked the decision {rule}"))),
            None => Ok(()),
        }
    }

    /// The backup that a restore names in the end must have a key that was written before that restore.
    pub fn check_can_be_brought_back(&self, key: &str, ran: &Ran) -> Checked {
        let after_hint = ran.output.split("bring it back").nth(1).unwrap_or_default();
        let Some(id) = after_hint.split_whitespace().skip_while(|word| *word != "restore").nth(1) else {
            return Err(FailureKind::WentBack.because("the restore names no backup of what it has replaced"));
        };
        let plan = self.quorate.run(&["restore", "-dry-run", &format!("-key={key}"), id.trim_end_matches('`')])?;
        if plan.says("1 key to create") {
            return Ok(());
        }
        Err(FailureKind::WentBack.because(format!("backup {id} does not bring back {key}")))
    }
}
