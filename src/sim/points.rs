//! Restores the rollback points after a completed rung. All members are stopped, and each gets its old binary and its
//! data from when it was stopped. The safe start order is a quorum that includes the newest copy, then the others one
//! by one, and it loses nothing up to the last copy. Starting all at once, the obvious approach, can leave members with
//! different data.

use crate::sim::controller::Sim;
use crate::sim::member::Point;
use crate::sim::mutation::Mutation;
use crate::sim::world::{MemberNo, TICK};

/// The timeout for a quorum to start and elect the newest copy, and for a member to catch up.
const WAIT_TIMEOUT: u64 = 900_000;

/// How long writes continue afterward, so that any divergence shows.
const SETTLE_TIME: u64 = 30_000;

impl Sim {
    /// Restores the rollback points of the last completed rung, if every member has one.
    pub fn restore_points(&mut self) {
        let Some(points) = self.points_of_last_rung() else { return };
        let rank = |point: &Point| (point.data.last().term, point.data.log.len());
        let Some(newest) = (0..points.len()).max_by_key(|&no| rank(&points[no])) else { return };
        self.world.log(|world| format!("restoring rollback points; {} has the newest", world.members[newest].name));
        for (no, point) in points.iter().enumerate() {
            let member = &mut self.world.members[no];
            member.process = None;
            member.cancel_restart();
            member.binary = Some(point.version);
            member.data = point.data.clone();
        }
        // Writes that were acknowledged after the last copy are lost by design.
        let kept = &points[newest].data;
        self.world.pending.clear();
        self.world.acknowledged = (kept.commit, kept.applied().revision, kept.applied().digest);
        self.world.writes = 50;
        self.world.rate = self.world.rng.pick(&[1, 4, 20]);
        let lost_host = self.world.rng.percent(50);
        self.counts.points_put_back += 1;
        if self.mutated(Mutation::PointsAllAtOnce) {
            (0..points.len()).for_each(|no| self.world.start(no));
        } else if !self.start_in_order(newest, lost_host) {
            // A wait timed out, so nothing more is started.
            return;
        }
        self.world.advance(SETTLE_TIME);
        self.check_points();
    }

    fn points_of_last_rung(&self) -> Option<Vec<Point>> {
        let world = &self.world;
        let minor = world.releases[world.declared].version.minor();
        let mut points = Vec::new();
        for member in &world.members {
            let last = member.points.last().filter(|point| {
                let version = &world.releases[point.version].version;
                version.minor() != minor && point.version + 1 == world.declared
            })?;
            points.push(last.clone());
        }
        (points.len() >= 3 && world.invariants.changed_externally.iter().all(|changed| !changed)).then_some(points)
    }

    /// Starts the members in the safe order. Returns false if a wait timed out.
    fn start_in_order(&mut self, newest: MemberNo, dies: bool) -> bool {
        let others = (0..self.world.members.len()).filter(|&no| no != newest);
        let (with_newest, later): (Vec<_>, Vec<_>) =
            others.enumerate().partition(|(position, _)| position + 2 <= self.world.quorum());
        self.world.start(newest);
        with_newest.iter().for_each(|(_, no)| self.world.start(*no));
        let target_index = self.world.acknowledged.0;
        let waits_for_catch_up = !self.mutated(Mutation::PointsWithoutCatchUp);
        let is_ready = |sim: &Self, no: MemberNo| {
            sim.world.is_healthy(no) && (!waits_for_catch_up || sim.world.members[no].data.commit >= target_index)
        };
        // The whole quorum must catch up with the newest copy before another member can vote. Otherwise the others
        // could form a majority without its entries.
        let leads =
            |sim: &Self| sim.world.leader() == Some(newest) && with_newest.iter().all(|(_, no)| is_ready(sim, *no));
        if !self.wait_until(leads) {
            return false;
        }
        for (turn, (_, no)) in later.into_iter().enumerate() {
            self.world.start(no);
            if dies && turn == 0 {
                // The host of the newest copy fails. By now a quorum has its entries.
                self.world.advance(5 * TICK);
                self.world.die(newest);
                self.world.advance(30 * TICK);
                self.world.start(newest);
            }
            if !self.wait_until(|sim| is_ready(sim, no)) {
                return false;
            }
        }
        true
    }

    fn wait_until(&mut self, condition: impl Fn(&Self) -> bool) -> bool {
        let end = self.world.now + WAIT_TIMEOUT;
        while !condition(self) && self.world.now < end && self.world.invariants.broken.is_none() {
            self.world.advance(TICK);
        }
        condition(self)
    }

    /// Checks that all members are healthy.
    fn check_points(&mut self) {
        let down = (0..self.world.members.len()).find(|&no| !self.world.is_healthy(no));
        if let Some(no) = down {
            let what =
                format!("{} is not serving after the rollback points were restored", self.world.members[no].name);
            self.world.violate("points-put-back", what);
        }
    }
}
