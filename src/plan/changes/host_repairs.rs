//! Plans the repairs that restart no member: enabling units, and correcting modes.

use crate::facts::inventory::{HostFacts, Inventory, Observed};
use crate::facts::survey::Survey;
use crate::plan::base::draft::{Draft, Projected};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::transition::version_of;
use crate::plan::model::{ClusterOp, HostRepair, Kind, Step};
use crate::units::MemberName;

/// Returns the plan that corrects the modes, and the inventory that it leaves.
pub(in crate::plan) fn correct_modes(input: &Input<'_>) -> Projected {
    plan(input, "quorate has created these files with other modes", |member, host| {
        let modes = std::mem::take(&mut host.vitals.reverts.modes);
        let facts = host.member.as_mut()?;
        for change in &modes {
            facts.restart.denied.retain(|file| file.path != change.path);
            if change.path == facts.data_dir.path {
                facts.data_dir.mode.clone_from(&change.to);
            }
        }
        (!modes.is_empty()).then(|| HostRepair { member: member.clone(), enables: None, modes })
    })
}

/// Returns the plan that enables the units, and the inventory that it leaves.
pub(in crate::plan) fn enable_units(input: &Input<'_>) -> Projected {
    plan(input, "the member would stay down after a reboot", |member, host| {
        let unit = host.vitals.reverts.disabled_unit.take()?;
        "enabled".clone_into(&mut host.unit.as_mut()?.file_state);
        Some(HostRepair { member: member.clone(), enables: Some(unit), modes: Vec::new() })
    })
}

/// `repair` changes the facts of a host as its step will.
fn plan(input: &Input<'_>, why: &str, repair: impl Fn(&MemberName, &mut HostFacts) -> Option<HostRepair>) -> Projected {
    let mut after: Inventory = input.inventory.clone();
    let mut steps = Vec::new();
    for view in &mut after.members {
        let Observed::Known(host) = &mut view.host else { continue };
        steps.extend(repair(&view.name, host).map(|repair| Step::new(ClusterOp::RepairHost(repair), why)));
    }
    let survey = Survey::from_inventory(input.inventory);
    let version = survey.members.iter().filter_map(version_of).min().unwrap_or(&input.cluster.version);
    let draft = Draft::at(Kind::RepairHosts, version).steps(steps, Vec::new());
    Projected { plan: draft.finish(input, &survey, Findings::default()), after }
}
