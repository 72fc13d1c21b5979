//! The restore trial. A backup is followed by writes, and possibly an upgrade or a disaster. Then faults occur,
//! controllers die, and the operator restores the whole cluster.

use std::collections::BTreeSet;

use crate::plan::commands::restore::Begin;
use crate::plan::model::{Proof, RestoreSource, SavedV2, SavedV3};
use crate::sim::backups::Saved;
use crate::sim::choices::Choice;
use crate::sim::controller::{Applied, Command, Halt, Sim};
use crate::sim::world::TICK;
use crate::units::timestamp::time;
use crate::units::{Bytes, Revision};

const BACKUP: &str = "backup-1";

impl Sim {
    /// Runs a whole restore trial. Returns the rules that refused the restore, if any.
    pub(super) fn run_restore(&mut self) -> Vec<String> {
        self.declare(0);
        if self.apply_until_done().is_err() {
            return Vec::new();
        }
        self.take_backup();
        if self.world.rng.chance(Choice::UpgradesFirst, 40) {
            self.declare(1);
            match self.apply_until_done() {
                Ok(true) => {}
                Ok(false) => self.counts.refused += 1,
                Err(_) => return Vec::new(),
            }
            // Restore to either the previous version or the new one.
            let into = self.world.rng.choose(Choice::RestoredRelease, |rng| rng.pick(&[0, 0, 1]));
            self.declare(into);
        }
        let pause = self.world.rng.between(1, 300) * TICK;
        self.world.advance(pause);
        self.disaster();
        self.activate_faults();
        for fuse in std::mem::take(&mut self.scenario.crash_points) {
            self.fuse = fuse;
            if self.world.rng.chance(Choice::UsesAnotherController, 15) {
                // Simulate a different controller machine, which has no packed data.
                self.packed.clear();
            }
            let command = match self.world.rng.choose(Choice::Command, |rng| rng.below(10)) {
                0 => Command::Apply,
                1 => Command::Restore(Begin::Anew),
                _ => Command::Restore(Begin::GoOn),
            };
            match self.run_command(command) {
                Err(Halt::Died) => self.counts.deaths += 1,
                Err(Halt::Broken) => return Vec::new(),
                Ok(_) => {}
            }
            let pause = self.world.rng.between(1, 200) * TICK;
            self.world.advance(pause);
        }
        self.world.heal();
        self.fuse = None;
        match self.restore_until_done() {
            Ok(true) => self.counts.completed += 1,
            Ok(false) | Err(Halt::Died) => {}
            Err(Halt::Broken) => return Vec::new(),
        }
        if let Some(Applied::Refused(refusals)) = &self.last {
            self.counts.refused += 1;
            return refusals.iter().map(|refusal| refusal.rule.to_string()).collect();
        }
        if self.world.rng.chance(Choice::GoesOnAfterwards, 30) {
            // A restored cluster must work like any other.
            let _done = self.apply_until_done();
        }
        Vec::new()
    }

    fn take_backup(&mut self) {
        let Some(leader) = self.world.leader() else { return };
        let applied = self.world.members[leader].data.applied();
        let version = self.world.members[leader].runs().unwrap_or(0);
        self.saved = Some(Saved {
            version,
            revision: applied.revision,
            digest: applied.digest,
            cluster_version: applied.cluster_version,
        });
    }

    /// Applies the reason for the restore: none, stopped members, or lost data.
    fn disaster(&mut self) {
        let kind = self.world.rng.choose(Choice::Disaster, |rng| rng.below(4));
        let mut lost = 0;
        for no in 0..self.world.members.len() {
            if kind == 0 || self.world.rng.chance(Choice::IsSpared, 50) {
                continue;
            }
            let member = &mut self.world.members[no];
            member.process = None;
            member.cancel_restart();
            if kind == 1 {
                member.lose_data();
                lost += 1;
            }
        }
        self.world.invariants.data_gone = lost >= self.world.quorum();
        self.world.log(|_| format!("disaster {kind}"));
    }

    /// Returns the backup as the controller's inspection would describe it.
    pub(super) fn source(&self) -> Option<RestoreSource> {
        let saved = self.saved?;
        let release = &self.world.releases[saved.version];
        let member = self.scenario.cluster.members.first()?;
        Some(RestoreSource {
            id: BACKUP.to_owned(),
            path: self.scenario.cluster.backup.dir.join(BACKUP),
            cluster: self.scenario.cluster.name.clone(),
            cluster_id: None,
            taken_at: time("2026-01-01T00:00:00Z"),
            member: member.name.clone(),
            version: release.version.clone(),
            proof: Proof::Trial,
            v3: release.v3.then_some(SavedV3 {
                size: Bytes::mebi(20),
                revision: Revision(saved.revision),
                keys: None,
                hash_kv: None,
                alarms: BTreeSet::new(),
                told_down_to: None,
                kubernetes: false,
                without_history: false,
                has_authentication: false,
                highest_revision: Revision(0),
                without_no_space_alarm: false,
            }),
            snapshot_file: None,
            why_foreign: None,
            bump_revision: None,
            v2: (self.scenario.saves_v2 || !release.v3).then_some(SavedV2 { size: Bytes::mebi(2), keys: None }),
        })
    }

    /// Restores the declared binary where another was installed externally, as the failure's hint says.
    fn fix_binaries(&mut self) {
        let declared = Some(self.world.declared);
        for no in 0..self.world.members.len() {
            let member = &mut self.world.members[no];
            if self.world.invariants.changed_externally[no] && member.binary != declared {
                member.process = None;
                member.binary = declared;
                self.world.start(no);
            }
        }
    }

    /// Repeats `restore` after the faults are over, until it finishes. Returns false if it is permanently refused.
    fn restore_until_done(&mut self) -> Result<bool, Halt> {
        self.last = None;
        let mut begin = Begin::GoOn;
        for attempt in 0..super::MAX_ATTEMPTS {
            self.world.advance(if attempt < 3 { 100 } else { 900 } * TICK);
            if attempt > 1 {
                self.fix_binaries();
            }
            let result = self.run_command(Command::Restore(begin))?;
            begin = Begin::GoOn;
            match &result {
                Applied::Ended(crate::journal::Ending::Succeeded) => return Ok(true),
                Applied::Refused(refusals)
                    if refusals.iter().any(|refusal| self.is_permanent_refusal(refusal.rule.as_str())) =>
                {
                    self.last = Some(result);
                    return Ok(false);
                }
                Applied::Refused(refusals) => {
                    // A restore from scratch was interrupted while writing the marker files, so the hosts name
                    // different restores.
                    if refusals.iter().any(|refusal| refusal.joined_fix().contains("-from-scratch")) {
                        begin = Begin::Anew;
                    }
                    let refusals = refusals.clone();
                    self.follow_hints(&refusals);
                }
                Applied::NothingToDo
                | Applied::Choices { .. }
                | Applied::Stale
                | Applied::Locked
                | Applied::Ended(_) => {}
            }
        }
        self.world.violate("finishes", format!("the work is not done after {} restores", super::MAX_ATTEMPTS));
        Err(Halt::Broken)
    }
}
