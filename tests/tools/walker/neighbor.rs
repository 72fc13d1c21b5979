//! A second cluster with the same name, which belongs to another team. Nothing in a walk may change it.

use std::path::{Path, PathBuf};

use crate::client::{Access, Client, Endpoint};
use crate::hosts::Slot;
use crate::quorate::Quorate;
use crate::spec::Spec;
use crate::{Checked, FailureKind, shell};

pub struct Neighbor<'a> {
    quorate: Quorate<'a>,
    client: Client<'a>,
    store: PathBuf,
    /// The IDs of its backups.
    pub backups: Vec<String>,
    /// Its description after its own team's last command.
    expected: String,
}

impl<'a> Neighbor<'a> {
    /// Creates or adopts it, from a checkout of its own.
    pub fn create(own: &Quorate<'a>, client: Client<'a>, releases: &Path, version: usize) -> Checked<Self> {
        let quorate = own.in_checkout(own.spec_dir.with_file_name("neighbor"));
        std::fs::create_dir(&quorate.spec_dir)?;
        std::fs::write(quorate.spec_dir.join("cluster.hcl"), Spec::of_neighbor(version).text(own.hosts, releases))?;
        quorate.record("## the second cluster")?;
        if !quorate.run(&["apply", "-auto-approve"])?.succeeded() {
            return Err(FailureKind::Setup.because("the second cluster cannot be created"));
        }
        let store = own.hosts.shared_store();
        let mut neighbor = Self { quorate, client, store, backups: Vec::new(), expected: String::new() };
        neighbor.etcdctl(&["put", "/neighbor", "its only key"])?;
        neighbor.expected = neighbor.describe()?;
        Ok(neighbor)
    }

    pub fn back_up(&mut self) -> Checked {
        self.check()?;
        self.quorate.record("# the second cluster takes a backup")?;
        self.quorate.run(&["backup"])?;
        let listing = self.quorate.run(&["backup", "list", "-json"])?.json();
        let listed = listing["backups"].as_array().into_iter().flatten();
        let ids: Vec<String> = listed.filter_map(|backup| Some(backup["id"].as_str()?.to_owned())).collect();
        if ids.iter().all(|id| self.backups.contains(id)) {
            return Err(FailureKind::OtherCluster.because("the second cluster cannot take a backup"));
        }
        self.backups = ids;
        self.expected = self.describe()?;
        Ok(())
    }

    pub fn check(&self) -> Checked {
        let changed = |how: String| Err(FailureKind::OtherCluster.because(format!("the second cluster {how}")));
        if let Some(id) = self.backups.iter().find(|id| !self.store.join(id).join("manifest.json").exists()) {
            return changed(format!("has lost its backup {id}"));
        }
        match shell::retry(5, || self.describe()) {
            Ok(found) if found == self.expected => Ok(()),
            Ok(found) => changed(format!("was\n{}\nand is now\n{found}", self.expected)),
            Err(failure) => changed(format!("no longer responds: {}", failure.detail)),
        }
    }

    /// Returns its process, its files, its member list, its users, and its keys with their revisions.
    fn describe(&self) -> Checked<String> {
        let files = r#"echo "$pid"; ls -d "$data"*; cat $files "$data.quorate.json""#;
        let on_host = self.client.hosts.run(Slot::NEIGHBOR, files)?;
        let members = self.etcdctl(&["member", "list"])?;
        let users = self.etcdctl(&["user", "list"])?;
        let keys = self.etcdctl(&["get", "--prefix", "", "--write-out=json"])?;
        Ok([on_host, members, users, keys].join("\n"))
    }

    fn etcdctl(&self, args: &[&str]) -> Checked<String> {
        let endpoint = Endpoint { place: self.client.hosts.place(Slot::NEIGHBOR, false), access: Access::Plain };
        self.client.etcdctl_as(&endpoint, None, args)
    }
}
