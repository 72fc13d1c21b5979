//! Members that are down because their hosts have lost a part of them, and where such a part can come from.

use crate::facts::inventory::Inventory;
use crate::facts::missing_parts::MissingPart;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::member_list;
use crate::spec::model::Cluster;

/// Returns nothing if a disk may only hide the parts, or if what is left may not be this cluster's.
pub(crate) fn of<'a>(inventory: &Inventory, survey: &Survey<'_>, member: &SurveyedMember<'a>) -> &'a [MissingPart] {
    let Some(vitals) = member.host().map(|host| &host.vitals) else { return &[] };
    let is_unmounted = member.view.data_dir().is_some_and(|data| data.unmounted.is_some())
        || vitals.surroundings.runner_fault.as_ref().is_some_and(|fault| fault.is_mount());
    let lacks_unit = vitals.missing_parts.iter().any(|part| matches!(part, MissingPart::Unit { .. }));
    if is_unmounted || (lacks_unit && !has_own_data(inventory, survey, member)) {
        return &[];
    }
    &vitals.missing_parts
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
    let has_model =
        || survey.members.iter().any(|member| member.facts().is_some_and(|facts| facts.data_dir.has_member));
    match part {
        MissingPart::Account { .. } | MissingPart::Binary { .. } => true,
        MissingPart::Unit { .. } => cluster.runtime.is_managed() || has_model(),
        MissingPart::Options { .. } => !cluster.runtime.is_managed() && has_model(),
        MissingPart::TlsFile { .. } => cluster.certificates.is_some(),
    }
}
