//! The cures for members that have their data, but have lost another part. None of them touches the data.

use super::{Cure, CureStep, DiagnosisInput, HostAction, names};
use crate::facts::missing_parts::MissingPart;
use crate::facts::survey::Survey;
use crate::health::missing_parts::{self, can_be_derived};
use crate::units::{MemberName, listed, quorate};

pub(super) fn cures(input: &DiagnosisInput<'_>, survey: &Survey<'_>, members: &[MemberName]) -> Vec<Cure> {
    let mut parts: Vec<&MissingPart> = Vec::new();
    for member in members.iter().filter_map(|name| survey.member(name)) {
        for part in missing_parts::of(input.inventory, survey, member) {
            if !parts.contains(&part) {
                parts.push(part);
            }
        }
    }
    // The members of one cause either all run or are all down. `apply` leaves the files of a running one alone.
    let are_running = members.iter().filter_map(|name| survey.member(name)).any(|member| member.has_process());
    let start = match are_running {
        true => CureStep::on_hosts(HostAction::Restart, members, format!("restart {}, one at a time", names(members))),
        false => CureStep::apply([]),
    };
    let from_backup = Cure::of([CureStep::command(quorate!("restore", "-missing-files")), start.clone()]);
    let has_backup = input.inventory.identity.as_ref().is_some_and(|found| found.own_backups().next().is_some());
    let (derived, others): (Vec<_>, Vec<_>) =
        parts.into_iter().partition(|part| can_be_derived(input.cluster, survey, part));
    if others.is_empty() && are_running {
        return vec![from_backup];
    }
    if others.is_empty() {
        let is_copied = !input.cluster.runtime.is_managed() && derived.iter().any(|part| part.has_options());
        let mut cures = vec![Cure::of([CureStep::apply([])])];
        if is_copied && has_backup {
            cures.push(from_backup.when("to use its own files from the backup, and not copies of another member's"));
        }
        return cures;
    }
    let lacks_tls_file = others.iter().any(|part| matches!(part, MissingPart::TlsFile { .. }));
    let action = if lacks_tls_file { HostAction::FixCertificates } else { HostAction::FixOptions };
    let text = format!("on {}, install {} again", names(members), listed(others.iter().map(ToString::to_string)));
    let by_hand = Cure::of([CureStep::on_hosts(action, members, text), start]);
    if has_backup && (!lacks_tls_file || input.cluster.backup.include_keys) {
        vec![from_backup, by_hand.when("if the backup lacks them")]
    } else {
        vec![by_hand]
    }
}
