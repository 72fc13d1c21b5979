//! Import: the first spec of a cluster that is there, from what one look saw of it.
//!
//! In come the hosts that were named and an [`Inventory`]; out go a draft to look with, what to look at next (another
//! unit, members that nobody named), and the text of the spec. Pure functions: the session looks, the command line writes
//! the file. Nothing is guessed: what differs between members or could not be read is left out, with a comment.

mod access;
mod draft;
mod runner;
mod settings;
mod text;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use crate::observe::inventory::{Inventory, MemberView};
use crate::plan::survey::Survey;
use crate::units::{Advised, ClusterName, Hinted, Version};

pub(crate) use access::missing_rights;
pub use draft::{Target, TargetError, draft, follow};
pub use text::spec_text;

/// How the hosts are reached, as a `connection` block says it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reach {
    Local,
    Ssh {
        user: Option<String>,
        become_sudo: BecomeSudo,
        /// Paths on the controller.
        config_file: Option<String>,
        identity_file: Option<String>,
    },
}

/// Whether commands on the hosts go through `sudo -n`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BecomeSudo {
    Yes,
    No,
}

/// How members are run.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum RunBy {
    /// The folder of plain processes that quorate made.
    Folder(String),
    /// The unit's name; the default one, until another is found. A host may have its own ([`Target::unit`]).
    Unit(String),
}

/// The sensitive variable that the spec takes the user's password from.
pub const PASSWORD: &str = "etcd_password";

/// What was asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Asked {
    pub cluster: ClusterName,
    pub reach: Reach,
    pub run_by: RunBy,
    pub targets: Vec<Target>,
    /// Where releases are taken from, where it is not upstream's site.
    pub release_url: Option<String>,
    /// A user of etcd's own authentication. The password is the value of [`PASSWORD`].
    pub etcd_user: Option<String>,
    /// Files on the hosts by which members are asked, by their name in the `client` block.
    pub certificates: Vec<(&'static str, String)>,
}

/// Why there is no spec, a sentence each; one may bring its own advice.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("no spec can be made of what was seen: {}", together(.0))]
pub struct ImportError(pub Vec<String>);

fn together(reasons: &[String]) -> String {
    reasons.iter().map(|reason| Advised::of(reason).seen).collect::<Vec<_>>().join("; ")
}

impl Hinted for ImportError {
    fn hints(&self) -> Vec<String> {
        let hints: BTreeSet<String> = self.0.iter().flat_map(|reason| Advised::of(reason).advice).collect();
        hints.into_iter().collect()
    }
}

/// The newest version that a member runs; and who runs what, where that is not all one: an upgrade was begun.
fn version(asked: &Asked, inventory: &Inventory) -> Result<(Version, Option<String>), ImportError> {
    let survey = Survey::of(inventory);
    let is_silent = |(_, view): &(usize, &MemberView)| {
        view.etcd.known().is_none_or(|etcd| etcd.denied.is_some())
            || view.host.known().is_none_or(|host| host.member.is_none())
    };
    let silent = inventory.members.iter().enumerate().filter(is_silent);
    let silent: Vec<String> = silent
        .map(|(place, view)| format!("{}: {}", view.name, runner::nobody(view, asked.targets.get(place), asked)))
        .collect();
    if !silent.is_empty() {
        return Err(ImportError(silent));
    }
    let each = survey.serving().map(|(view, etcd)| format!("{} runs {}", view.name, etcd.server_version));
    let each: Vec<String> = each.collect();
    let versions: BTreeSet<&Version> = survey.serving().map(|(_, etcd)| &etcd.server_version).collect();
    match versions.last() {
        Some(&newest) => Ok((newest.clone(), (versions.len() > 1).then(|| each.join(", ")))),
        None => Err(ImportError(each)),
    }
}
