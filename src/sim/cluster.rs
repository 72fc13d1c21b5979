//! Cluster-level behavior: client writes, the cluster version, and leadership transfer.

use crate::sim::member::Member;
use crate::sim::raft::{Payload, VERSION_CHECK_INTERVAL};
use crate::sim::world::{MemberNo, TICK, World};
use crate::testing::KNOWLEDGE;
use crate::units::Minor;

/// The interval in ticks at which a member compares its storage version with the cluster version.
const STORAGE_CHECK_INTERVAL: u64 = 40;

impl World {
    /// Sends one client write to the leader.
    pub fn write(&mut self) {
        let Some(leader) = self.leader() else { return };
        if self.alarm.is_some() || !self.members[leader].serves() {
            return;
        }
        self.written += 1;
        let id = self.written;
        let data = &mut self.members[leader].data;
        data.append(data.term, Payload::Write(id));
        self.pending.push_back((data.log.len(), data.term));
    }

    /// Acknowledges the writes that the leader has committed.
    pub fn acknowledge(&mut self) {
        let Some(leader) = self.leader() else { return };
        let data = &self.members[leader].data;
        while let Some(&(index, term)) = self.pending.front() {
            if data.log.get(index - 1).is_none_or(|entry| entry.term != term) {
                // The entry was overwritten or is not there yet, so the client got no response.
                if data.term > term {
                    self.pending.pop_front();
                    continue;
                }
                break;
            }
            if index > data.commit {
                break;
            }
            let entry = data.log[index - 1];
            self.acknowledged = (index, entry.revision, entry.digest);
            self.pending.pop_front();
        }
    }

    /// Has the leader set the cluster version to the lowest member version, once every listed member reports its
    /// version.
    pub fn watch_versions(&mut self) {
        let Some(leader) = self.leader() else { return };
        let now = self.now;
        let Some(node) = self.members[leader].node_mut() else { return };
        if node.next_version_check > now {
            return;
        }
        node.next_version_check = now + VERSION_CHECK_INTERVAL;
        if self.added_voters + self.added_learners > 0 {
            // A member that never started does not respond.
            return;
        }
        let mut lowest: Option<Minor> = None;
        let list = self.members[leader].data.applied().list;
        for no in (0..self.members.len()).filter(|&no| list.seats[no].is_some()) {
            let responds =
                self.members[no].serves() && self.connected(leader, no) && now >= self.version_hidden_until[no];
            if !responds {
                return;
            }
            let Some(release) = self.members[no].runs() else { return };
            let minor = self.releases[release].version.minor();
            lowest = Some(lowest.map_or(minor, |lowest| lowest.min(minor)));
        }
        if let Some(to) = self.members[leader].data.last().downgrade {
            self.advance_downgrade(leader, to);
            return;
        }
        let data = &mut self.members[leader].data;
        let run_upgrade = data.last().cluster_version;
        // Before 3.6, the cluster version also follows a member down, if that member has the compatibility option.
        let follows_down =
            |minor: Minor| KNOWLEDGE.rung(minor, run_upgrade).is_some_and(|rung| rung.compatibility_option().is_some());
        if let Some(minor) = lowest.filter(|minor| *minor > run_upgrade || follows_down(*minor)) {
            data.append(data.term, Payload::ClusterVersion(minor));
            self.log(|_| format!("the cluster version moves to {minor}"));
        }
    }

    /// Moves the cluster version to the target of an enabled downgrade. The leader ends the downgrade when all members
    /// run that minor version. A leader without the downgrade API compares cluster versions instead, and so ends it
    /// early.
    fn advance_downgrade(&mut self, leader: MemberNo, to: Minor) {
        let supports_it = self.members[leader].runs().is_some_and(|release| self.releases[release].downgrade_api);
        let has_arrived = |member: &Member| match supports_it {
            true => member.runs().is_some_and(|release| self.releases[release].version.minor() == to),
            false => member.data.applied().cluster_version == to,
        };
        let all_have = self.members.iter().all(has_arrived);
        let data = &mut self.members[leader].data;
        if data.last().cluster_version != to {
            data.append(data.term, Payload::ClusterVersion(to));
            self.log(|_| format!("the cluster version drops to {to}"));
        } else if all_have {
            data.append(data.term, Payload::Downgrade(None));
            self.log(|_| format!("the leader ends the downgrade to {to}"));
        }
    }

    /// Has each member move its storage version to the cluster version, on its own schedule.
    pub fn move_storage(&mut self) {
        let now = self.now / TICK;
        let releases = &self.releases;
        for (no, member) in self.members.iter_mut().enumerate().filter(|(_, member)| member.serves()) {
            let supports_it = member.runs().is_some_and(|release| releases[release].storage_version);
            let wanted = member.data.applied().cluster_version;
            if !supports_it {
                member.data.storage = None;
            } else if member.data.storage.is_none() || (now + no as u64 * 7).is_multiple_of(STORAGE_CHECK_INTERVAL) {
                member.data.storage = Some(wanted);
            }
        }
    }

    /// Sends `downgrade enable` (with a minor version) or `downgrade cancel` through a member. Returns false if etcd
    /// rejects it.
    pub fn request_downgrade(&mut self, through: MemberNo, to: Option<Minor>) -> bool {
        let Some(leader) = self.leader().filter(|&leader| self.connected(leader, through)) else { return false };
        let last = self.members[leader].data.last();
        let ladder = &self.ladder;
        let at = ladder.iter().position(|minor| *minor == last.cluster_version);
        let below = at.and_then(|at| ladder.get(at.checked_sub(1)?)).copied();
        let is_valid = match to {
            Some(to) => last.downgrade.is_none() && below == Some(to),
            None => last.downgrade.is_some(),
        };
        if is_valid {
            let data = &mut self.members[leader].data;
            data.append(data.term, Payload::Downgrade(to));
        }
        is_valid
    }

    /// Transfers leadership. Returns false if the transferee cannot become leader, for example because its log is
    /// behind.
    pub fn transfer_leadership(&mut self, to: MemberNo) -> bool {
        self.handing_over = true;
        let transferred = self.members[to].takes_part() && self.campaign(to);
        self.handing_over = false;
        transferred
    }
}
