//! The rollback trial. An upgrade is interrupted or completed. Then faults occur, controllers die, and the operator
//! rolls back or resumes the upgrade.

use crate::sim::choices::Choice;
use crate::sim::controller::{Applied, Halt, Sim};
use crate::sim::world::TICK;

impl Sim {
    /// Runs a whole rollback trial. Returns the rules that refused the rollback, if any.
    pub(super) fn run_rollback(&mut self) -> Vec<String> {
        if let Some(refused) = self.upgrade_without_faults() {
            return refused;
        }
        let pause = self.world.rng.between(1, 300) * TICK;
        self.world.advance(pause);
        self.activate_faults();
        for fuse in std::mem::take(&mut self.scenario.crash_points) {
            self.fuse = fuse;
            let rolls_back = self.world.rng.chance(Choice::Reverses, 80);
            let result = if rolls_back { self.roll_back() } else { self.apply() };
            match result {
                Err(Halt::Died) => self.counts.deaths += 1,
                Err(Halt::Broken) => return Vec::new(),
                Ok(_) => {}
            }
            let pause = self.world.rng.between(1, 200) * TICK;
            self.world.advance(pause);
        }
        self.world.heal();
        self.fuse = None;
        match self.roll_back_until_done() {
            Ok(true) => self.counts.completed += 1,
            Ok(false) | Err(Halt::Died) => {}
            Err(Halt::Broken) => return Vec::new(),
        }
        if let Some(Applied::Refused(refusals)) = &self.last {
            self.counts.refused += 1;
            return refusals.iter().map(|refusal| refusal.rule.to_string()).collect();
        }
        if self.world.rng.chance(Choice::GoesOnAfterwards, 30) && self.apply_until_done().is_ok_and(|done| done) {
            self.counts.completed += 1;
        }
        Vec::new()
    }

    /// Runs the upgrade without faults, although its controller may die. Returns `Some` if the upgrade is refused or an
    /// invariant is violated.
    fn upgrade_without_faults(&mut self) -> Option<Vec<String>> {
        let target = self.scenario.targets[0];
        self.declare(target);
        let ended = if self.scenario.upgrade_dies_at.is_some() {
            self.fuse = self.scenario.upgrade_dies_at;
            self.apply().map(|applied| !matches!(applied, Applied::Refused(_)))
        } else {
            self.apply_until_done()
        };
        self.fuse = None;
        match ended {
            Ok(true) | Err(Halt::Died) => None,
            Ok(false) => {
                self.counts.refused += 1;
                Some(Vec::new())
            }
            Err(Halt::Broken) => Some(Vec::new()),
        }
    }

    /// Activates the seed's faults. A bad-binary fault may now affect the old release, which the hosts are about to
    /// get.
    pub(super) fn activate_faults(&mut self) {
        let by_now = self.world.instructions;
        self.world.faults =
            std::mem::take(&mut self.scenario.later_faults).into_iter().map(|one| one.later(by_now)).collect();
        if self.world.rng.chance(Choice::BadBinaryIsTheOldOne, 60) {
            self.world.installing = 0;
        }
    }

    /// Repeats `rollback` after the faults are over, until it finishes. Returns false if it is permanently refused.
    fn roll_back_until_done(&mut self) -> Result<bool, Halt> {
        self.last = None;
        for attempt in 0..super::MAX_ATTEMPTS {
            self.world.advance(if attempt < 3 { 100 } else { 900 } * TICK);
            if attempt > 1 {
                // Restore a saved binary that was removed externally, as the failure's hint says.
                self.world.members.iter_mut().for_each(|member| member.put_in_store(0));
            }
            let result = self.roll_back()?;
            match &result {
                Applied::NothingToDo => return Ok(true),
                Applied::Refused(refusals)
                    if refusals.iter().any(|refusal| self.is_permanent_refusal(refusal.rule.as_str())) =>
                {
                    self.last = Some(result);
                    return Ok(false);
                }
                Applied::Refused(refusals) => {
                    let refusals = refusals.clone();
                    self.follow_hints(&refusals);
                }
                // Only a restore is still possible.
                Applied::Choices { .. } => return Ok(false),
                Applied::Stale | Applied::Locked | Applied::Ended(_) => {}
            }
        }
        self.world.violate("finishes", format!("the work is not done after {} rollbacks", super::MAX_ATTEMPTS));
        Err(Halt::Broken)
    }
}
