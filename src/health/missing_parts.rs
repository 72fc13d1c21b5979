//! Members whose hosts have lost a part of them, and where such a part can come from.

use crate::facts::inventory::Inventory;
use crate::facts::missing_parts::MissingPart;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::url_list::LISTEN_PEER;
use crate::health::member_list;
use crate::spec::model::Cluster;
use crate::units::{Problem, fix, quorate};

/// Returns nothing if a disk may only hide the parts, or if what is left may not be this cluster's.
pub(crate) fn of<'a>(inventory: &Inventory, survey: &Survey<'_>, member: &SurveyedMember<'a>) -> &'a [MissingPart] {
    let Some(vitals) = member.host().map(|host| &host.vitals) else { return &[] };
    let is_unmounted = member.view.data_dir().is_some_and(|data| data.unmounted.is_some())
        || vitals.surroundings.runner_fault.as_ref().is_some_and(|fault| fault.is_mount());
    if is_unmounted || (member.facts().is_none() && lacks_unit(member) && !has_own_data(inventory, survey, member)) {
        return &[];
    }
    &vitals.missing_parts
}

/// Whether the member was started without its optional environment file, so that it listens only on localhost.
pub(crate) fn runs_without_options(member: &SurveyedMember<'_>) -> bool {
    let lacks_file = |part: &MissingPart| matches!(part, MissingPart::Options { .. });
    member.has_process()
        && member.host().is_some_and(|host| host.vitals.missing_parts.iter().any(lacks_file))
        && member.facts().is_some_and(|facts| facts.option(LISTEN_PEER).is_none())
}

/// Whether the member's files can stand for those of another.
pub(crate) fn has_all_options(member: &SurveyedMember<'_>) -> bool {
    member.host().is_some_and(|host| !host.vitals.missing_parts.iter().any(MissingPart::has_options))
}

pub(crate) fn lacks_unit(member: &SurveyedMember<'_>) -> bool {
    let is_unit = |part: &MissingPart| matches!(part, MissingPart::Unit { .. });
    member.host().is_some_and(|host| host.vitals.missing_parts.iter().any(is_unit))
}

/// For a unit that systemd still has. A reload would discard it.
pub(crate) fn deleted_unit(name: &str) -> Problem {
    Problem::new(format!("{name} is on disk"), "its file was deleted, so the member would not start after a reboot")
        .fix(fix!("run ", quorate!("restore", "-missing-files"), ", which changes no data"))
}

/// Data without a unit is also what the removal of an unrelated etcd leaves behind.
fn has_own_data(inventory: &Inventory, survey: &Survey<'_>, member: &SurveyedMember<'_>) -> bool {
    let Some(data) = member.view.data_dir() else { return false };
    if let Some(list) = member_list::newest(survey) {
        let is_of_entry = member.entry_in(list).is_some_and(|entry| data.member_id.is_none_or(|id| id == entry.id));
        return is_of_entry && data.cluster_id.is_none_or(|id| Some(id) == survey.cluster_id());
    }
    inventory.own_record().is_some_and(|record| {
        let is_recorded = record.members.iter().any(|known| known.name == member.view.name.as_str());
        // With the options, the place of a separate WAL is unknown too, and only that has the ID.
        is_recorded && data.cluster_id.map_or(data.marker.is_some(), |id| record.cluster_ids.contains(&id))
    })
}

/// Whether the part follows from the spec, a release or another member. Otherwise only a backup has it.
pub(crate) fn can_be_derived(cluster: &Cluster, survey: &Survey<'_>, part: &MissingPart) -> bool {
    let has_model = || {
        survey
            .members
            .iter()
            .any(|member| has_all_options(member) && member.facts().is_some_and(|facts| facts.data_dir.has_member))
    };
    match part {
        MissingPart::Account { .. } | MissingPart::Binary { .. } => true,
        MissingPart::Unit { .. } => cluster.runtime.is_managed() || has_model(),
        MissingPart::Options { .. } => !cluster.runtime.is_managed() && has_model(),
        MissingPart::TlsFile { .. } => cluster.certificates.is_some(),
    }
}
