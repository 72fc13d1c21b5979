//! The steps in which a cluster might be taken for another, or for what it used to be.

use std::path::Path;
use std::process::Command;
use std::time::SystemTime;

use crate::hosts::Slot;
use crate::spec::{Presence, Spec, Typo};
use crate::steps::Order;
use crate::walk::Walk;
use crate::{Checked, FailureKind, shell};

/// The writing client must not bring an emptied cluster back to its old revision before quorate has seen it.
const WRITES_BEFORE_EMPTYING: usize = 40;

/// No command may say any of this about a healthy cluster that has its data.
const FALSE_ALARMS: [&str; 4] = ["has no quorum", "quorate recover", "has lost data", "quorate state accept"];

impl Walk<'_> {
    /// Runs a command with the second cluster's address in place of one member's, or of all.
    pub fn mistype(&mut self, member: Option<usize>, order: Order) -> Checked {
        let right = self.spec.clone();
        let present = right.with_presence(Presence::Present);
        // Plain processes are found by the cluster's directory, so there it is all or none.
        let slot =
            if self.client.hosts.is_adopted() { member.map(|number| present[number % present.len()]) } else { None };
        if order == Order::Restore {
            self.quorate.run(&["backup"])?;
        }
        let backup = self.backups()?.pop().map(|(_, id)| id).unwrap_or_default();
        // Only a pin can tell a checkout without state which of two clusters with one name is meant.
        let pin = if self.has_lost_state { self.identity.clone() } else { None };
        self.declare(Spec { typo: Some(slot.map_or(Typo::AllMembers, Typo::Member)), pin, ..right.clone() })?;
        let replace = format!("-replace={}", slot.unwrap_or(Slot::NEIGHBOR));
        let args: &[&str] = match order {
            Order::Apply => &["apply"],
            Order::Replace => &["apply", &replace],
            Order::Restore => &["restore", &backup],
            Order::Recover => &["recover"],
            Order::Restart => &["restart"],
            Order::Maintain => &["maintain"],
        };
        let has_acted = self.change(args, None)?.has_started_run();
        let is_all_clear = self.quorate.run(&["drift"])?.succeeded() || self.quorate.run(&["status"])?.succeeded();
        if has_acted || is_all_clear {
            return Err(FailureKind::OtherCluster.because("the second cluster's address was taken for a member's"));
        }
        self.declare(right)
    }

    /// The second cluster has the newest backup in the store, which the first must not take for its own.
    pub fn share_store(&mut self, restores: bool) -> Checked {
        self.declare(Spec { is_store_shared: true, ..self.spec.clone() })?;
        self.neighbor.back_up()?;
        self.quorate.run(&["backup"])?;
        self.neighbor.back_up()?;
        if let Some((_, id)) = self.backups()?.iter().find(|(_, id)| self.neighbor.backups.contains(id)) {
            return Err(FailureKind::OtherCluster.because(format!("{id} is listed for both clusters")));
        }
        if restores { self.restore(1) } else { Ok(()) }
    }

    /// Every member starts without its data, as when no disk was mounted. The advice must bring the data back.
    pub fn empty_cluster(&mut self) -> Checked {
        let Ok(endpoint) = self.client.any_healthy_endpoint() else { return Ok(()) };
        for _ in 0..WRITES_BEFORE_EMPTYING {
            let _ = self.client.etcdctl(&endpoint, &["put", "/before-emptying", "value"]);
        }
        if self.checker().matches_spec().is_err() || !self.quorate.run(&["backup"])?.succeeded() {
            return Ok(());
        }
        self.record_fault(SystemTime::now());
        self.is_stall_excused = true;
        let hosts = self.client.hosts;
        let present = self.spec.with_presence(Presence::Present);
        present.iter().try_for_each(|slot| hosts.kill(*slot))?;
        for slot in present {
            hosts.run(slot, "rm -r \"$data/member\"")?;
            hosts.start_member(slot)?;
        }
        // Members that have joined later cannot start a cluster.
        let _ = shell::retry(8, || self.client.any_healthy_endpoint());
        if self.quorate.run(&["drift"])?.succeeded() || self.quorate.run(&["plan", "-detailed-exitcode"])?.succeeded() {
            return Err(FailureKind::FalseClaim.because("an emptied cluster has no drift, or no changes"));
        }
        self.follow_advice()
    }

    /// Copies the checkout, as a colleague has it who will miss all that follows.
    pub fn leave_checkout_behind(&mut self) -> Checked {
        let copy = self.quorate.spec_dir.with_file_name(format!("stale{}", self.stale_checkouts.len()));
        copy_dir(&self.quorate.spec_dir, &copy)?;
        self.stale_checkouts.push(copy);
        Ok(())
    }

    /// An outdated spec and state must not make a healthy cluster look broken.
    pub fn use_stale_checkout(&mut self, age: usize, keeps_state: bool) -> Checked {
        let Some(dir) = self.stale_checkouts.iter().rev().nth(age).or(self.stale_checkouts.first()) else {
            return Ok(());
        };
        let stale = self.quorate.in_checkout(dir.clone());
        self.quorate.record(&format!("# in {}", dir.display()))?;
        if self.faults == 0 && self.checker().is_healthy().is_ok() {
            for command in ["status", "drift", "plan"] {
                let ran = stale.run(&[command])?;
                if let Some(alarm) = FALSE_ALARMS.iter().find(|words| ran.says(words)) {
                    return Err(FailureKind::FalseClaim.because(format!("a stale checkout's {command} says {alarm:?}")));
                }
            }
            if stale.run_deciding(&["recover", "-auto-approve"], None)?.has_started_run() {
                return Err(FailureKind::FalseClaim.because("a stale checkout recovers a healthy cluster"));
            }
        }
        if keeps_state && stale.state_dir().exists() {
            self.discard_state();
            copy_dir(&stale.state_dir(), &self.quorate.state_dir())?;
        }
        Ok(())
    }
}

fn copy_dir(from: &Path, to: &Path) -> Checked {
    shell::output(Command::new("cp").arg("-a").arg(from).arg(to)).map(drop)
}
