//! The rollback trial. An upgrade is interrupted or completed. Then faults occur, controllers die, and the operator
//! rolls back or resumes the upgrade.

use crate::sim::controller::{Applied, Halt, Sim};
use crate::sim::world::TICK;

impl Sim {
    /// Runs a whole rollback trial. Returns the rules that refused the rollback, if any.
    pub(super) fn live_through_a_rollback(&mut self) -> Vec<String> {
        if let Some(refused) = self.upgrade_undisturbed() {
            return refused;
        }
        let span = self.world.rng.between(1, 300) * TICK;
        self.world.pass(span);
        self.let_faults_loose();
        for fuse in std::mem::take(&mut self.scenario.fuses) {
            self.fuse = fuse;
            let goes_back = self.world.rng.percent(80);
            let said = if goes_back { self.roll_back() } else { self.apply() };
            match said {
                Err(Halt::Died) => self.counts.deaths += 1,
                Err(Halt::Broken) => return Vec::new(),
                Ok(_) => {}
            }
            let span = self.world.rng.between(1, 200) * TICK;
            self.world.pass(span);
        }
        self.world.heal();
        self.fuse = None;
        match self.until_back() {
            Ok(true) => self.counts.completed += 1,
            Ok(false) | Err(Halt::Died) => {}
            Err(Halt::Broken) => return Vec::new(),
        }
        if let Some(Applied::Refused(refusals)) = &self.last {
            self.counts.refused += 1;
            return refusals.iter().map(|refusal| refusal.rule.clone()).collect();
        }
        if self.world.rng.percent(30) && self.until_done().is_ok_and(|done| done) {
            self.counts.completed += 1;
        }
        Vec::new()
    }

    /// Runs the upgrade without faults, although its controller may die. Returns `Some` if the upgrade is refused or an
    /// invariant is violated.
    fn upgrade_undisturbed(&mut self) -> Option<Vec<String>> {
        let target = self.scenario.targets[0];
        self.declare(target);
        let ended = if self.scenario.upgrade_dies_at.is_some() {
            self.fuse = self.scenario.upgrade_dies_at;
            self.apply().map(|applied| !matches!(applied, Applied::Refused(_)))
        } else {
            self.until_done()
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
    pub(super) fn let_faults_loose(&mut self) {
        let by_now = self.world.instructions;
        self.world.faults =
            std::mem::take(&mut self.scenario.later_faults).into_iter().map(|one| one.later(by_now)).collect();
        if self.world.rng.percent(60) {
            self.world.brought = 0;
        }
    }

    /// Repeats `rollback` after the faults are over, until it finishes. Returns false if it is permanently refused.
    fn until_back(&mut self) -> Result<bool, Halt> {
        self.last = None;
        for attempt in 0..super::MOST_TRIES {
            self.world.pass(if attempt < 3 { 100 } else { 900 } * TICK);
            if attempt > 1 {
                // Restore a saved binary that was removed externally, as the failure's hint says.
                self.world.members.iter_mut().for_each(|member| member.put_in_store(0));
            }
            let said = self.roll_back()?;
            match &said {
                Applied::NothingToDo => return Ok(true),
                Applied::Refused(refusals) if refusals.iter().any(|refusal| self.is_of_the_way(&refusal.rule)) => {
                    self.last = Some(said);
                    return Ok(false);
                }
                Applied::Refused(refusals) => {
                    let refusals = refusals.clone();
                    self.follow(&refusals);
                }
                // Only a restore is still possible.
                Applied::Choices { .. } => return Ok(false),
                Applied::Stale | Applied::Locked | Applied::Ended(_) => {}
            }
        }
        self.world.break_promise("finishes", format!("the work is not done after {} rollbacks", super::MOST_TRIES));
        Err(Halt::Broken)
    }
}
