//! The downgrade trial. A lower version is declared for a fully upgraded cluster. Faults occur, controllers die, and
//! the operator may reverse the declaration halfway, more than once.

use crate::facts::settings::SettingsChange;
use crate::sim::choices::Choice;
use crate::sim::controller::{Applied, Halt, Sim};
use crate::sim::settings::will_accept_cluster_version;
use crate::sim::world::{MemberNo, ReleaseNo, TICK, World};

impl Sim {
    /// Runs a whole downgrade trial. Returns the rules that refused the downgrade, if any.
    pub(super) fn run_downgrade(&mut self) -> Vec<String> {
        let lowest = 0;
        let highest = self.world.releases.len() - 1;
        self.declare(lowest);
        for fuse in std::mem::take(&mut self.scenario.crash_points) {
            self.fuse = fuse;
            match self.apply() {
                Err(Halt::Died) => self.counts.deaths += 1,
                Err(Halt::Broken) => return Vec::new(),
                Ok(_) => {}
            }
            let pause = self.world.rng.between(1, 200) * TICK;
            self.world.advance(pause);
            if self.world.rng.chance(Choice::Reverses, 35) {
                self.declare(if self.world.declared == lowest { highest } else { lowest });
            }
        }
        self.world.heal();
        self.fuse = None;
        match self.apply_until_done() {
            Ok(true) => self.counts.completed += 1,
            Ok(false) | Err(Halt::Died) => {}
            Err(Halt::Broken) => return Vec::new(),
        }
        match &self.last {
            Some(Applied::Refused(refusals)) => {
                self.counts.refused += 1;
                refusals.iter().map(|refusal| refusal.rule.to_string()).collect()
            }
            _ => Vec::new(),
        }
    }
}

impl World {
    /// Checks that an older release will be able to start, just before a member is stopped to install it.
    pub fn check_downgrade_order(&mut self, no: MemberNo, to: ReleaseNo, change: Option<&SettingsChange>) {
        let minor = self.releases[to].version.minor();
        let Some(runs) = self.members[no].runs().map(|release| self.releases[release].version.minor()) else { return };
        if runs <= minor {
            return;
        }
        let name = self.members[no].name.clone();
        let storage = self.members[no].data.storage;
        let live = self.leader().map(|leader| self.members[leader].data.applied().cluster_version);
        if live.is_some_and(|live| live > minor && !will_accept_cluster_version(change, minor, live)) {
            self.violate("down-in-order", format!("{name} is stopped for {minor}, but the cluster version is higher"));
        } else if storage.is_some_and(|storage| storage > minor) {
            self.violate("down-in-order", format!("{name} is stopped for {minor}, but its storage version is higher"));
        }
    }
}
