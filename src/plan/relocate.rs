//! Adapts a saved plan to another checkout of its spec.

use std::path::{Path, PathBuf};

use super::model::{Action, Operation, Plan};
use crate::spec::hooks::{Hook, HookPlace};
use crate::spec::model::{Cluster, Connection, Pem, ReleaseSource};

/// Makes the paths on the controller that were relative to the spec relative to `to`. Paths on hosts stay.
pub(crate) fn relocate(plan: &mut Plan, to: &Path) {
    let Some(from) = plan.spec_dir.replace(to.to_owned()) else { return };
    let shift = Shift { from: &from, to };
    shift.path(&mut plan.state_dir);
    plan.modules_dir.iter_mut().for_each(|dir| shift.path(dir));
    plan.given.iter_mut().for_each(|word| shift.text(word));
    shift.cluster(&mut plan.declared);
    for step in plan.rungs.iter_mut().flat_map(|rung| &mut rung.steps) {
        let Action::Member(action) = &mut step.action else { continue };
        for operation in &mut action.operations {
            if let Operation::Hook(call) = operation {
                shift.hook(&mut call.hook);
            }
        }
    }
}

struct Shift<'a> {
    from: &'a Path,
    to: &'a Path,
}

impl Shift<'_> {
    fn cluster(&self, cluster: &mut Cluster) {
        self.path(&mut cluster.backup.dir);
        for member in cluster.members.iter_mut().chain(&mut cluster.absent) {
            if let Connection::Ssh(ssh) = &mut member.connection {
                let files = [&mut ssh.identity_file, &mut ssh.config_file, &mut ssh.known_hosts_file];
                files.into_iter().flatten().for_each(|file| self.path(file));
            }
        }
        for release in &mut cluster.releases {
            if let ReleaseSource::Url(source) = release {
                self.text(&mut source.url);
                source.sha256sums.iter_mut().for_each(|url| self.text(url));
            }
        }
        cluster.hooks.iter_mut().for_each(|hook| self.hook(hook));
        let Some(certificates) = &mut cluster.certificates else { return };
        for key in certificates.peer.iter_mut().map(|peer| &mut peer.ca_key).chain([&mut certificates.ca_key]) {
            if let Pem::SignCommand(words) = key {
                words.iter_mut().for_each(|word| self.text(word));
            }
        }
    }

    fn hook(&self, hook: &mut Hook) {
        if hook.on != HookPlace::Host {
            hook.command.iter_mut().for_each(|word| self.text(word));
        }
    }

    fn path(&self, path: &mut PathBuf) {
        if let Ok(rest) = path.strip_prefix(self.from) {
            *path = self.to.join(rest);
        }
    }

    /// For a word that is a path, a `file://` URL, or an option whose value is one of those.
    fn text(&self, text: &mut String) {
        if let Some((before, rest)) = text.split_once(&format!("{}/", self.from.display()))
            && (before.is_empty() || before.ends_with("file://") || before.ends_with(['=', ' ']))
        {
            *text = format!("{before}{}/{rest}", self.to.display());
        }
    }
}
