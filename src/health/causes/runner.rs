//! Causes below etcd: the kubelet, a container engine or systemd does not start the member.

use super::member_fault::{MemberFault, Outlook};
use super::repair::Repair;
use super::{CauseKind, HostAction};
use crate::facts::surroundings::{RunnerFault, RunnerState};
use crate::facts::survey::SurveyedMember;

pub(super) fn of<'a>(member: &SurveyedMember<'a>) -> Option<&'a RunnerFault> {
    member.host()?.vitals.surroundings.runner_fault.as_ref()
}

/// An engine that is down hides its containers, and a disk that is not mounted hides its files.
pub(super) fn may_hide_data(member: &SurveyedMember<'_>) -> bool {
    of(member).is_some_and(|runner| runner.is_mount() || member.facts().is_none())
}

/// `kind` is what the member alone suggests.
pub(super) fn fault<'a>(member: &SurveyedMember<'a>, kind: CauseKind) -> Option<MemberFault<'a>> {
    let runner = of(member)?;
    let RunnerFault { unit, state, error } = runner;
    let has_image = member.facts().is_some_and(|facts| !facts.has_binary_on_host());
    let is_explained = match kind {
        CauseKind::Stopped | CauseKind::MemberMissing => true,
        CauseKind::BinaryUnfit => has_image,
        CauseKind::Crashed => *state != RunnerState::Refusing,
        CauseKind::PortInUse => *state == RunnerState::Conflicting,
        CauseKind::DataMissing | CauseKind::WalDamaged => runner.is_mount(),
        _ => false,
    };
    if !is_explained {
        return None;
    }
    let repair = |text: String| Repair::new(HostAction::RepairRunner, text);
    let (verb, repair) = match state {
        RunnerState::Stopped => {
            ("is stopped", repair(format!("start {unit}")).with_command(&["systemctl", "start", unit]))
        }
        RunnerState::Masked => ("is masked", repair(format!("unmask and start {unit}"))),
        RunnerState::Conflicting => (
            "conflicts with its unit, and runs",
            repair(format!("stop and mask {unit}, unless that has become the member's unit")),
        ),
        RunnerState::Failed => {
            ("fails", repair(format!("correct what {unit} reports (`journalctl -u {unit}`), and start it")))
        }
        RunnerState::Refusing => {
            ("cannot start it", repair(format!("correct what {unit} reports (`journalctl -u {unit}`)")))
        }
    };
    let error = error.as_ref().map(|error| format!(": {error}")).unwrap_or_default();
    Some(MemberFault {
        member: &member.view.name,
        kind: CauseKind::RunnerFails,
        outlook: Outlook::Startable,
        evidence: Some(format!("{unit} {verb}{error}")),
        repair: Some(repair),
    })
}
