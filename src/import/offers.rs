//! The line that a minor upgrade will ask for, if something else owns the members' files. It is written as a comment, because
//! only a person can say that the owner is taken care of.

use crate::facts::inventory::Inventory;
use crate::facts::kubeadm::is_stacked;
use crate::facts::pod::SetManager;
use crate::plan::base::managed_files::managing_tool;
use crate::spec::model::StandingDecision;

/// Returns comment lines for the cluster block, or nothing.
pub(super) fn accept(inventory: &Inventory) -> String {
    let Some(owner) = owner(inventory) else { return String::new() };
    format!(
        "  # {owner} would undo a minor upgrade. Once you have taken care of that, remove the # below.\n  # accept = [\"{}\"]\n\n",
        StandingDecision::UndoneByOwner.name()
    )
}

fn owner(inventory: &Inventory) -> Option<String> {
    let of_set = match inventory.stateful_set().and_then(|set| set.manager.as_ref()) {
        Some(SetManager::Helm) => Some("Helm"),
        Some(SetManager::ArgoCd) => Some("Argo CD"),
        Some(SetManager::Flux) => Some("Flux"),
        Some(SetManager::Operator { .. }) | None => None,
    };
    let members = || inventory.members.iter().filter_map(|view| view.host.known()?.member.as_ref());
    let tool = members().flat_map(|facts| &facts.files).find_map(|file| managing_tool(&file.text));
    let package = members().filter_map(|facts| facts.binary.package.as_ref()).find(|package| !package.is_protected);
    let package = package.map(|package| format!("The package {}", super::text::comment(&package.name)));
    package.or(of_set.or(tool).map(str::to_owned))
}

/// Returns a comment line for the runtime block, or nothing.
pub(super) fn update_kubeadm(inventory: &Inventory) -> &'static str {
    if !inventory.members.iter().filter_map(|view| view.host.known()).any(is_stacked) {
        return "";
    }
    "    # update_kubeadm = true # needed for a minor upgrade, or false if you edit kubeadm-config yourself\n"
}
