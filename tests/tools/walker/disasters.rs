//! The steps that build the cluster again from its backups: on its own hosts, as a copy, or at another site.

use std::path::PathBuf;
use std::process::Command;
use std::time::SystemTime;

use crate::hosts::Slot;
use crate::quorate::Quorate;
use crate::spec::{Presence, Spec};
use crate::steps::{Cut, Edit};
use crate::walk::{SECONDS_TO_CONFIRM, Walk};
use crate::{Checked, FailureKind, shell};

const KEY: &str = "/before-the-disaster";

fn require(is_true: bool, otherwise: &str) -> Checked {
    if is_true { Ok(()) } else { Err(FailureKind::FalseClaim.because(otherwise)) }
}

impl<'a> Walk<'a> {
    /// The newest backup must bring the cluster back onto erased hosts, as the spec declares it after the edit.
    pub fn rebuild(&mut self, edit: Option<Edit>, cut: Option<Cut>) -> Checked {
        if self.back_up_for_disaster()?.is_none() {
            return Ok(());
        }
        if let Some(edit) = edit {
            let mut spec = self.spec.clone();
            spec.edit(edit);
            self.declare(spec)?;
            self.follow_advice()?;
        }
        let Some(id) = self.restorable_backup()? else { return Ok(()) };
        self.counts.disasters += 1;
        self.kill_all()?;
        for slot in self.spec.with_presence(Presence::Present) {
            self.client.hosts.erase(slot)?;
        }
        let mut ran = self.change(&["restore", &id], cut)?;
        if ran.was_cut {
            ran = self.change(&["restore", &id, "-lock-timeout=60s"], None)?;
        }
        require(ran.is_done(), "drift was clear, but the backup cannot be restored")?;
        require(
            self.quorate.run(&["plan", "-detailed-exitcode"])?.succeeded(),
            "the rebuilt cluster has changes to apply",
        )
    }

    /// The copy must have the data, and leave the source's processes, files and store as they are.
    pub fn drill(&mut self, cut: Option<Cut>) -> Checked {
        let Some(id) = self.back_up_for_disaster()? else { return Ok(()) };
        self.counts.disasters += 1;
        let before = self.describe_source()?;
        let args = ["restore", "-as-copy", "-auto-approve", "-lock-timeout=60s", &id];
        let mut ran = self.spare_checkout()?.run_deciding(&args, cut)?;
        if ran.was_cut {
            ran = self.spare_checkout()?.run_deciding(&args, None)?;
        }
        require(ran.is_done() && ran.says("data age"), "drift was clear, but the drill has failed")?;
        self.check_spare_has_key()?;
        require(self.quorate.run(&["drift"])?.succeeded(), "a copy counts as drift of its source")?;
        let destroyed = self.spare_checkout()?.run(&["destroy", "-copy", "-auto-approve"])?;
        let is_gone = self.client.healthy_endpoint(Slot::SPARE).is_none();
        require(destroyed.is_done() && is_gone, "the copy is not destroyed")?;
        let after = self.describe_source()?;
        if after != before {
            return Err(FailureKind::OtherCluster.because(format!("the source was\n{before}\nand is now\n{after}")));
        }
        Ok(())
    }

    /// Both sides must report the fork, and keep their own backups. The team then keeps the old site.
    pub fn let_old_hosts_return(&mut self) -> Checked {
        let Some(id) = self.back_up_for_disaster()? else { return Ok(()) };
        self.counts.disasters += 1;
        self.kill_all()?;
        let new_site = self.spare_checkout()?;
        let rebuilt = new_site.run_deciding(&["restore", "-auto-approve", &id], None)?;
        require(rebuilt.is_done() && rebuilt.says("Keep them off"), "the rebuild fails, or names no old member")?;
        self.check_spare_has_key()?;
        let own_backups = self.backups()?;
        require(new_site.run(&["backup"])?.succeeded(), "the rebuilt cluster cannot be backed up")?;
        require(self.backups()? == own_backups, "the rebuilt cluster has changed the backups of the old one")?;

        for slot in self.spec.with_presence(Presence::Present) {
            self.client.hosts.start_member(slot)?;
        }
        shell::retry(60, || self.checker().is_healthy()).map_err(|why| FailureKind::Setup.because(why))?;
        require(self.quorate.run(&["backup"])?.succeeded(), "the old site cannot be backed up")?;
        for site in [self.quorate, &new_site] {
            let drift = site.run(&["drift"])?;
            require(
                drift.status == Some(2) && drift.says("has forked"),
                "two clusters serve, and drift reports no fork",
            )?;
            require(!drift.says("lost data") && !drift.says("quorate restore"), "a fork is taken for lost data")?;
        }
        require(!self.change(&["maintain"], None)?.has_started_run(), "maintain works on a forked cluster")?;

        self.client.hosts.erase_spare()?;
        let status = self.quorate.run(&["status", "-json"])?.json();
        let accept: Vec<String> =
            serde_json::from_value(status["status"]["causes"][0]["cures"][0]["steps"][1]["args"].clone())?;
        self.quorate.run(&accept.iter().map(String::as_str).collect::<Vec<_>>())?;
        require(!self.quorate.run(&["drift"])?.says("has forked"), "the advice does not settle the fork")
    }

    /// Brings the cluster to its spec, and returns a new backup with [`KEY`].
    fn back_up_for_disaster(&mut self) -> Checked<Option<String>> {
        if self.checker().matches_spec().is_err() || !self.changes_in_effect().is_empty() {
            self.follow_advice()?;
        }
        let client = self.client;
        shell::retry(SECONDS_TO_CONFIRM, || client.etcdctl(&client.any_healthy_endpoint()?, &["put", KEY, "value"]))?;
        if !self.quorate.run(&["backup"])?.succeeded() {
            return Ok(None);
        }
        self.restorable_backup()
    }

    /// Returns the newest backup, unless `drift` has an objection.
    fn restorable_backup(&self) -> Checked<Option<String>> {
        let drift = self.quorate.run(&["drift"])?;
        if !drift.succeeded() || drift.says("restore-possible") {
            return Ok(None);
        }
        Ok(self.backups()?.pop().map(|(_, id)| id))
    }

    fn kill_all(&mut self) -> Checked {
        self.record_fault(SystemTime::now());
        self.is_stall_excused = true;
        self.spec.with_presence(Presence::Present).into_iter().try_for_each(|slot| self.client.hosts.kill(slot))
    }

    fn store(&self) -> PathBuf {
        if self.spec.is_store_shared {
            self.client.hosts.shared_store()
        } else {
            self.quorate.state_dir().join("backups")
        }
    }

    /// Returns a new checkout without state, whose spec has the cluster's name, pin and store.
    fn spare_checkout(&self) -> Checked<Quorate<'a>> {
        let dir = self.quorate.spec_dir.with_file_name("site");
        let script = r#"rm -rf "$1" && mkdir "$1" && cp "$0"/*.pem "$1""#;
        shell::output(Command::new("sh").args(["-c", script]).arg(&self.quorate.spec_dir).arg(&dir))?;
        let spec = Spec { on_spare_host: Some(self.store()), pin: self.identity.clone(), ..self.spec.clone() };
        std::fs::write(dir.join("cluster.hcl"), self.text_of(&spec))?;
        self.quorate.record("# in a new checkout for the spare host")?;
        Ok(self.quorate.in_checkout(dir))
    }

    fn check_spare_has_key(&self) -> Checked {
        let endpoint = shell::retry(SECONDS_TO_CONFIRM, || self.client.healthy_endpoint(Slot::SPARE).ok_or(()));
        let found = endpoint.ok().and_then(|endpoint| self.client.etcdctl(&endpoint, &["get", KEY]).ok());
        require(found.is_some_and(|found| found.contains(KEY)), "the spare host does not serve the backup's data")
    }

    fn describe_source(&self) -> Checked<String> {
        let mut description = shell::output(Command::new("find").arg(self.store()).args(["-printf", "%P %s %T@\n"]))?;
        for slot in self.spec.with_presence(Presence::Present) {
            description += &self.client.hosts.run(slot, r#"echo "$pid"; cat $files "$data.quorate.json""#)?;
        }
        Ok(description)
    }
}
