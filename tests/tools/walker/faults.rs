//! The faults of the fault matrix that need no particular host, and the changes that people make by hand.

use crate::client::{Client, Endpoint, Listed};
use crate::hosts::{Port, Slot};
use crate::load::VALUE;
use crate::manual::ManualChange;
use crate::spec::{APP, GIB};
use crate::steps::{Fault, HandChange};
use crate::{Checked, shell};

const DAMAGE: &str = include_str!("../../matrix/damage.sh");

/// The healthy members. Harm is done only to these, and never to the last of them, so that some data always survives.
pub struct Targets {
    members: Vec<(Slot, Endpoint)>,
    list: Vec<Listed>,
}

impl Targets {
    pub fn find(client: Client<'_>) -> Self {
        let mut members: Vec<_> = Slot::all().filter_map(|slot| Some((slot, client.healthy_endpoint(slot)?))).collect();
        let list = members.first().and_then(|(slot, _)| client.member_list(*slot)).unwrap_or_default();
        members.retain(|(slot, _)| list.iter().any(|entry| entry.name == slot.to_string() && !entry.is_learner));
        Self { members, list }
    }

    fn take(&mut self, number: usize) -> Option<Slot> {
        (self.members.len() > 1).then(|| self.members.remove(number % self.members.len()).0)
    }

    /// etcd refuses changes of the member list for five seconds after a member has connected.
    fn etcdctl(&self, client: Client<'_>, args: &[&str]) -> bool {
        self.members.first().is_some_and(|(_, endpoint)| shell::retry(8, || client.etcdctl(endpoint, args)).is_ok())
    }

    fn entry(&self, slot: Slot) -> Option<&Listed> {
        self.list.iter().find(|entry| entry.name == slot.to_string())
    }

    /// Returns whether the cluster's state allowed the fault.
    pub fn inject(&mut self, client: Client<'_>, fault: Fault, number: usize) -> Checked<bool> {
        let damage = match fault {
            Fault::UnstartedVoter | Fault::LeftoverLearner => {
                return Ok(self.add_stray(client, fault == Fault::LeftoverLearner));
            }
            Fault::SmallMtu => return self.drop_large_packets(client, number),
            Fault::Stopped => "true".to_owned(),
            Fault::DataGone => r#"lose_data "$data""#.to_owned(),
            Fault::DbTruncated => r#"truncate_database "$data""#.to_owned(),
            Fault::WalCorrupt => format!(r#"corrupt_log "$data" {VALUE}"#),
        };
        let Some(slot) = self.take(number) else { return Ok(false) };
        client.hosts.kill(slot)?;
        client.hosts.run(slot, &format!("{DAMAGE}\n{damage}"))?;
        // A crash or a power cut ends with a start.
        if matches!(fault, Fault::DbTruncated | Fault::WalCorrupt) {
            client.hosts.start_member(slot)?;
        }
        Ok(true)
    }

    /// A follower falls behind at the first large value. A leader never receives one from a follower, and cannot commit one of
    /// its own.
    fn drop_large_packets(&mut self, client: Client<'_>, number: usize) -> Checked<bool> {
        if !client.hosts.is_adopted() {
            return Ok(false);
        }
        let Some(slot) = self.take(number) else { return Ok(false) };
        let own_endpoint = client.healthy_endpoint(slot);
        client.hosts.drop_large_packets(slot)?;
        let put_large_value = |endpoint| client.etcdctl(endpoint, &["put", "/large", &"x".repeat(9000)]);
        // It times out if this member leads, or if the others are no majority.
        if put_large_value(&self.members[0].1).is_err()
            && let Some(endpoint) = &own_endpoint
        {
            let _ = put_large_value(endpoint);
        }
        Ok(true)
    }

    fn add_stray(&self, client: Client<'_>, is_learner: bool) -> bool {
        let is_listed = |slot: Slot| {
            let mut urls = self.list.iter().flat_map(|entry| &entry.peer_urls);
            urls.any(|url| client.hosts.find_address(url).is_some_and(|(own, _)| own == slot))
        };
        let Some(spare) = Slot::all().filter(|slot| !is_listed(*slot)).last() else { return false };
        let Some((scheme, _)) = self.list.first().and_then(|entry| entry.peer_urls.first()?.split_once(':')) else {
            return false;
        };
        let url = format!("--peer-urls={}", client.hosts.place(spare, false).url(scheme, Port::Peer));
        self.etcdctl(client, &["member", "add", &spare.to_string(), &url, &format!("--learner={is_learner}")])
    }

    /// Returns the member, if the cluster's state allowed the change.
    pub fn change(&mut self, client: Client<'_>, change: HandChange, number: usize) -> Checked<Option<Slot>> {
        let Some(slot) = self.take(number) else { return Ok(None) };
        let Some(entry) = self.entry(slot) else { return Ok(None) };
        let id = format!("{:x}", entry.id);
        let is_made = match change {
            // This is what a restore by hand leaves.
            HandChange::WrongPeerUrl => {
                self.etcdctl(client, &["member", "update", &id, "--peer-urls=http://localhost:12380"])
            }
            HandChange::RemoveMember => self.list.len() > 2 && self.etcdctl(client, &["member", "remove", &id]),
            HandChange::ChangePassword => {
                let endpoint = &self.members[0].1;
                let is_deleted = client.etcdctl(endpoint, &["user", "delete", APP]).is_ok();
                is_deleted && self.etcdctl(client, &["user", "add", &format!("{APP}:set-by-hand")])
            }
            HandChange::ChangeQuota => {
                let edit = format!(r#"sed -i -E 's/(quota.backend.bytes[=: "]+)[0-9]+/\1{}/I' $files"#, 5 * GIB);
                client.hosts.kill(slot)?;
                client.hosts.run(slot, &edit)?;
                client.hosts.start_member(slot)?;
                true
            }
            HandChange::Undeclared(tweak) => ManualChange { slot, tweak }.make(client)?,
        };
        Ok(is_made.then_some(slot))
    }
}
