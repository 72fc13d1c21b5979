//! Import: generates the first spec of an existing cluster from one observation.
//!
//! The inputs are the hosts that the user named and an [`Inventory`]. The outputs are a draft spec to observe with,
//! what to observe next (another unit, or members that the user did not name), and the text of the spec. All functions
//! are pure: the session observes, and the CLI writes the file. Nothing is guessed: a value that differs between
//! members or could not be read is omitted, with a comment.

mod access;
pub(crate) mod ansible;
mod compat;
mod container;
mod draft;
mod runner;
mod settings;
mod text;

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use crate::facts::inventory::{Inventory, MemberView};
use crate::plan::survey::Survey;
use crate::units::{Advised, ClusterName, Version};

pub(crate) use access::missing_permissions;
pub use compat::*;
pub(crate) use draft::next_request;
pub use draft::{Target, TargetError, draft};
pub(crate) use text::write_spec;

/// How to reach the hosts, as in a `connection` block.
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

/// What runs the members.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum RunBy {
    /// The directory of plain processes that quorate started.
    Folder(String),
    /// The unit's name, which is the default until another is found. A host may have its own ([`Target::unit`]).
    Unit(String),
    /// The manifest of a static pod.
    StaticPod(String),
    /// A unit or a Compose file that starts a container. A host may have its own unit.
    Container(crate::spec::model::Container),
}

/// The sensitive variable that holds the etcd user's password in the spec.
pub const PASSWORD: &str = "etcd_password";

/// The parameters of an import.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ImportRequest {
    pub cluster: ClusterName,
    pub reach: Reach,
    pub run_by: RunBy,
    pub targets: Vec<Target>,
    /// The URL to download releases from, if not the upstream site.
    pub release_url: Option<String>,
    /// The user for etcd authentication. The password is the value of [`PASSWORD`].
    pub etcd_user: Option<String>,
    /// TLS files on the hosts for connecting to members, keyed by their attribute name in the `client` block.
    pub certificates: Vec<(&'static str, String)>,
}

/// The reasons why no spec can be generated, one sentence each.
#[derive(Debug)]
pub(crate) struct Obstacles(pub Vec<Advised>);

/// Returns the newest version that a member runs. If versions differ, as during an upgrade, also returns each member's
/// version.
fn version(request: &ImportRequest, inventory: &Inventory) -> Result<(Version, Option<String>), Obstacles> {
    let survey = Survey::from_inventory(inventory);
    let is_unresponsive = |(_, view): &(usize, &MemberView)| {
        view.etcd.known().is_none_or(|etcd| etcd.denied.is_some())
            || view.host.known().is_none_or(|host| host.member.is_none())
    };
    let unresponsive = inventory.members.iter().enumerate().filter(is_unresponsive);
    let unresponsive: Vec<Advised> = unresponsive
        .map(|(index, view)| {
            let cause = runner::explain_no_member(view, request.targets.get(index), request);
            Advised { seen: format!("{}: {cause}", view.name), ..cause }
        })
        .collect();
    if !unresponsive.is_empty() {
        return Err(Obstacles(unresponsive));
    }
    let each = survey.serving().map(|(view, etcd)| format!("{} runs {}", view.name, etcd.server_version));
    let each: Vec<String> = each.collect();
    let versions: BTreeSet<&Version> = survey.serving().map(|(_, etcd)| &etcd.server_version).collect();
    match versions.last() {
        Some(&newest) => Ok((newest.clone(), (versions.len() > 1).then(|| each.join(", ")))),
        None => Err(Obstacles(each.into_iter().map(Advised::from).collect())),
    }
}
