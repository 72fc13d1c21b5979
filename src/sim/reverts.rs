//! A manual change that `apply` reverts: a disabled unit.

use crate::drift::{self, Memory};
use crate::facts::inventory::Inventory;
use crate::sim::controller::Sim;
use crate::spec::model::{DriftPolicy, Runtime, SettingsPolicy};
use crate::testing::KNOWLEDGE;

impl Sim {
    pub(super) fn disable_a_unit(&mut self) {
        if matches!(self.scenario.cluster.runtime, Runtime::Systemd(_)) {
            self.scenario.cluster.rollout.settings = SettingsPolicy::Rewrite;
            self.world.members[0].unit_enabled = false;
            self.reverts = true;
        }
    }

    /// Adds the reverts to an observation, as a session does for `apply`.
    pub(super) fn find_reverts(&self, inventory: &mut Inventory) {
        if !self.reverts {
            return;
        }
        let memory = Memory {
            last_run: Ok(None),
            newest_backup: Ok(None),
            backup_hints: Vec::new(),
            log_until: None,
            log_damage: None,
            as_left: None,
        };
        *inventory = drift::with_reverts(&drift::Input {
            cluster: &self.scenario.cluster,
            policy: &DriftPolicy::default(),
            inventory,
            knowledge: &KNOWLEDGE,
            releases: &self.scenario.pins,
            unit_template: None,
            memory: &memory,
            now: inventory.taken_at,
        });
    }

    /// For an `apply` that has nothing to do.
    pub(super) fn check_units_enabled(&mut self) {
        if !self.reverts {
            return;
        }
        self.counts.reverted += 1;
        if let Some(member) = self.world.members.iter().find(|member| !member.unit_enabled) {
            let what = format!("`apply` has nothing to do, but the unit of {} is disabled", member.name);
            self.world.violate("reverted", what);
        }
    }
}
