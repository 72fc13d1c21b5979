//! Lists a member's [`Reverts`](crate::facts::reverts::Reverts) as differences.

use super::Aspect;
use super::options::describe;
use crate::facts::survey::SurveyedMember;
use crate::units::Problem;

pub(super) fn differences(member: &SurveyedMember<'_>) -> Vec<(Aspect, Vec<Problem>)> {
    let Some(reverts) = member.host().map(|host| &host.vitals.reverts) else { return Vec::new() };
    let mut manual = Vec::new();
    for (name, value) in &reverts.options {
        manual.push(Problem::new(describe(name, Some(value)), format!("{name} differs")).about(name));
    }
    if reverts.definition.is_some() {
        manual.push(Problem::new("the unit or manifest that quorate has created", "it was changed"));
    }
    if reverts.running_binary || reverts.binary_file {
        manual.push(Problem::new("the binary of the declared release", "it has another binary"));
    }
    let mut modes = Vec::new();
    for change in &reverts.modes {
        modes.push(Problem::new(format!("mode {}", change.to), format!("{} has mode {}", change.path, change.from)));
    }
    let disabled =
        reverts.disabled_unit.iter().map(|unit| Problem::new("an enabled unit", format!("{unit} is disabled")));
    vec![(Aspect::ManualChange, manual), (Aspect::Modes, modes), (Aspect::Disabled, disabled.collect())]
}
