//! The trials that give members other peer URLs on their hosts. Two members are connected if either can dial the other.

use crate::sim::choices::Choice;
use crate::sim::controller::{Command, Sim};
use crate::sim::member_list::{moved_peer_url, peer_url};
use crate::sim::world::{MemberNo, TICK, World};
use crate::spec::model::SettingsPolicy;

/// In entries per tick.
const FAST_REPLICATION: usize = 100;

impl World {
    /// The files change only while the member is down, so they show what its process has.
    fn listens_at_moved_url(&self, no: MemberNo) -> bool {
        self.members[no].settings.text.contains("--listen-peer-urls=http://10.2.")
    }

    pub fn listens_at(&self, no: MemberNo) -> String {
        if self.listens_at_moved_url(no) { moved_peer_url(no) } else { peer_url(no) }
    }

    pub fn can_dial(&self, from: MemberNo, to: MemberNo) -> bool {
        !self.moves_members
            || self.members[from].data.commit == 0
            || self.members[from].data.applied().list.seats[to].is_some_and(|seat| seat.is_moved)
                == self.listens_at_moved_url(to)
    }
}

impl Sim {
    pub(super) fn run_moves(&mut self) -> Vec<String> {
        self.prepare_founders();
        self.world.moves_members = true;
        self.scenario.cluster.rollout.settings = SettingsPolicy::Rewrite;
        for no in 0..self.world.members.len() {
            let settings = &mut self.world.members[no].settings;
            settings.is_config_file = false;
            settings.text.push_str(&format!("--listen-peer-urls={}\n", peer_url(no)));
            if no == 0 || self.world.rng.chance(Choice::GetsNewUrl, 70) {
                self.scenario.cluster.members[no].peer_url = Some(moved_peer_url(no));
            }
        }
        self.declare(self.scenario.targets[0]);
        self.world.advance(50 * TICK);
        self.activate_membership_faults();
        let has_faults = !self.world.faults.is_empty();
        if !has_faults {
            // A crash can leave a member down for a minute, and it must then catch up within one attempt's ready_timeout.
            self.world.rate = FAST_REPLICATION;
        }
        self.run_with_faults(Command::Apply);
        self.world.heal();
        self.fuse = None;
        if self.change_until_done(has_faults).is_ok() {
            self.check_moved();
            self.counts.completed += 1;
        }
        Vec::new()
    }

    fn check_moved(&mut self) {
        let list = self.world.list();
        for (no, declared) in self.scenario.cluster.members.iter().enumerate() {
            let is_moved = declared.peer_url.is_some();
            if self.world.listens_at_moved_url(no) != is_moved
                || list.seats[no].is_none_or(|seat| seat.is_moved != is_moved)
            {
                self.world.violate(
                    "done-is-done",
                    format!("there is nothing to do, but {} is not at its declared URL", declared.name),
                );
            }
        }
    }
}
