//! The steps that run a command other than `apply`. Each checks that the command has done its own job.

use std::collections::BTreeMap;

use crate::checker::Verdict;
use crate::hosts::Slot;
use crate::quorate::Ran;
use crate::steps::Cut;
use crate::walk::{SECONDS_TO_CONFIRM, Walk};
use crate::{Checked, FailureKind, shell};

const WRITTEN_AFTER_BACKUP: &str = "/written-after-the-backup";
const WRITTEN_WITHOUT_MEMBER: &str = "/written-without";

impl Walk<'_> {
    pub fn restart(&mut self) -> Checked {
        self.renew_on_each_member("restart", "echo $pid")
    }

    pub fn reboot(&mut self, cut: Option<Cut>) -> Checked {
        self.change(&["reboot"], cut)?;
        self.client.hosts.await_boots()
    }

    /// A defragmentation writes a new file, and renames it over the old one.
    pub fn defrag(&mut self) -> Checked {
        self.renew_on_each_member("defrag", "stat -c '%i %w' \"$data/member/snap/db\"")
    }

    /// Runs a command after which `probe` must print something new on the host of each member that was healthy.
    fn renew_on_each_member(&mut self, command: &str, probe: &str) -> Checked {
        let hosts = self.client.hosts;
        let before: Vec<_> = self.versions().into_keys().map(|slot| (slot, hosts.run(slot, probe).ok())).collect();
        if !self.change(&[command], None)?.is_done() {
            return Ok(());
        }
        match before.into_iter().find(|(slot, before)| hosts.run(*slot, probe).ok() == *before) {
            Some((slot, _)) => Err(FailureKind::FalseClaim.because(format!("{command} is done, but left out {slot}"))),
            None => Ok(()),
        }
    }

    pub fn roll_back(&mut self, by_points: bool) -> Checked {
        let args: &[&str] = if by_points { &["rollback", "-points"] } else { &["rollback"] };
        let held = self.hand_over_lock();
        let key = format!("{WRITTEN_AFTER_BACKUP}/{}", self.counts.changes);
        let put = |endpoint| self.client.etcdctl(&endpoint, &["put", &key, "value"]);
        let is_written = by_points && self.client.any_healthy_endpoint().and_then(put).is_ok();
        let ran = self.change(args, None)?;
        self.check_still_held(held.as_ref(), &ran)?;
        if is_written && ran.is_done() && ran.says("replace the data") {
            self.check_can_be_brought_back(&key, &ran)?;
        }
        self.check_named_version(&ran)
    }

    /// Takes a backup, and restores that or an older one.
    pub fn restore(&mut self, age: usize) -> Checked {
        self.hand_over_lock();
        self.quorate.run(&["backup"])?;
        let backups = self.backups()?;
        let Some((_, id)) = backups.iter().rev().nth(age).or(backups.first()) else { return Ok(()) };
        let client = self.client;
        let etcdctl = |args: &[&str]| client.etcdctl(&client.any_healthy_endpoint()?, args);
        let key = format!("{WRITTEN_AFTER_BACKUP}/{}", self.counts.changes);
        let is_written = etcdctl(&["put", &key, "value"]).is_ok();
        let held = self.hand_over_lock();
        let ran = self.change(&["restore", id], None)?;
        self.check_still_held(held.as_ref(), &ran)?;
        if is_written && ran.is_done() {
            self.check_can_be_brought_back(&key, &ran)?;
        }
        if is_written && ran.is_done() && shell::retry(SECONDS_TO_CONFIRM, || etcdctl(&["get", &key]))?.contains(&key) {
            return Err(FailureKind::FalseClaim.because("the restored cluster has a key that is newer than the backup"));
        }
        self.check_named_version(&ran)
    }

    /// Every member must run the version that the command has named in the end.
    fn check_named_version(&self, ran: &Ran) -> Checked {
        let mut claims = ran.claims_of_success();
        // After a restore, a further run may set the declared users.
        if claims.len() > 1 {
            claims.pop_if(|claim| claim.ends_with("has the planned users and roles."));
        }
        let Some(claim) = claims.last() else { return Ok(()) };
        match self.versions().into_iter().find(|(_, version)| !claim.contains(version.as_str())) {
            Some((slot, version)) => Err(FailureKind::FalseClaim.because(format!("{claim} But {slot} runs {version}"))),
            None => Ok(()),
        }
    }

    /// Whatever the spec has pending, `maintain` must leave each member's version alone.
    pub fn maintain(&mut self, cut: Option<Cut>) -> Checked {
        let before = self.versions();
        self.change(&["maintain"], cut)?;
        for (slot, after) in self.versions() {
            if before.get(&slot).is_some_and(|before| *before != after) {
                return Err(FailureKind::FalseClaim.because(format!("maintain changed the version of {slot}")));
            }
        }
        Ok(())
    }

    /// The stop counts as no fault, so the writing client must not notice it.
    pub fn stop_if_allowed(&mut self, number: usize) -> Checked {
        let serving: Vec<Slot> = Slot::all().filter(|slot| self.client.healthy_endpoint(*slot).is_some()).collect();
        let Some(&slot) = serving.get(number % serving.len().max(1)) else { return Ok(()) };
        if !self.quorate.run(&["prepare-stop", &slot.to_string()])?.succeeded() {
            return Ok(());
        }
        self.client.hosts.kill(slot)?;
        self.write_without(slot)
            .map_err(|why| FailureKind::FalseClaim.because(format!("{slot} could stop, but {why}")))?;
        self.client.hosts.start_member(slot)?;
        let is_back =
            || self.client.healthy_endpoint(slot).map(drop).ok_or(format!("{slot} could stop, but does not come back"));
        shell::retry(SECONDS_TO_CONFIRM, is_back).map_err(|why| FailureKind::FalseClaim.because(why))
    }

    /// If `status` says that a failure is tolerated, suspends a healthy member and writes. That leaves the member as it was,
    /// whereas a restart would apply what an interrupted run has changed.
    pub fn test_tolerance(&mut self) -> Checked {
        let status = self.quorate.run(&["status", "-json"])?.json();
        let quorum = &status["status"]["quorum"];
        if quorum["may_fail"].as_u64().is_none_or(|number| number == 0) || quorum["held"] != true {
            return Ok(());
        }
        let healthy: Vec<Slot> = self.versions().into_keys().collect();
        let Some(&slot) = healthy.get(self.tolerance_tests_left % healthy.len().max(1)) else { return Ok(()) };
        self.tolerance_tests_left -= 1;
        self.is_stall_excused = true;
        self.quorate.record(&format!("# suspending {slot}, because a failure is tolerated"))?;
        self.client.hosts.run(slot, "kill -STOP $pid")?;
        let written = self.write_without(slot);
        self.client.hosts.run(slot, "kill -CONT $pid")?;
        let _ = shell::retry(SECONDS_TO_CONFIRM, || self.client.healthy_endpoint(slot).ok_or(()));
        written.map_err(|why| FailureKind::FalseClaim.because(format!("a failure is tolerated, but {why}")))
    }

    fn write_without(&self, slot: Slot) -> Verdict {
        let write = || {
            let endpoint =
                Slot::all().filter(|other| *other != slot).find_map(|other| self.client.healthy_endpoint(other))?;
            self.client.etcdctl(&endpoint, &["put", WRITTEN_WITHOUT_MEMBER, &slot.to_string()]).ok()
        };
        // The others may first have to elect a leader.
        let written = shell::retry(3 * SECONDS_TO_CONFIRM, || write().ok_or(()));
        written.map(drop).map_err(|()| format!("the others take no write without {slot}"))
    }

    /// Returns the version of each healthy member.
    fn versions(&self) -> BTreeMap<Slot, String> {
        let version_of = |slot| {
            let versions = self.client.get(&self.client.healthy_endpoint(slot)?, "/version").ok()?;
            Some(serde_json::from_str::<serde_json::Value>(&versions).ok()?["etcdserver"].as_str()?.to_owned())
        };
        Slot::all().filter_map(|slot| Some((slot, version_of(slot)?))).collect()
    }
}
