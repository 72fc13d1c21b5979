//! Members that are down with a binary that no run has installed.

use crate::facts::survey::{Survey, SurveyedMember};
use crate::spec::model::Cluster;
use crate::units::Version;

/// Whether the member does not serve, and its binary does not run, or is of a newer minor version than any that serves.
pub(crate) fn is_unfit(survey: &Survey<'_>, member: &SurveyedMember<'_>) -> bool {
    let Some((host, facts)) = member.host().zip(member.facts()) else { return false };
    let is_down = !member.has_process() || host.vitals.is_restarting;
    if !is_down
        || member.etcd().is_some()
        || facts.binary.unseen
        || !facts.has_binary_on_host()
        || !facts.data_dir.has_member
    {
        return false;
    }
    let Some(installed) = &facts.binary.version else { return true };
    let is_staged = host.staged.get(installed).is_some_and(|staged| Some(*staged) == facts.binary.sha256);
    let serving = survey.serving_in_cluster().map(|(_, etcd)| etcd.server_version.minor()).max();
    !is_staged && serving.is_some_and(|serving| installed.minor() > serving)
}

/// Returns the version that `apply` installs in the place of an unfit binary: that of the others, if the spec allows it.
pub(crate) fn replacement<'a>(
    cluster: &Cluster,
    survey: &Survey<'a>,
    member: &SurveyedMember<'_>,
) -> Option<&'a Version> {
    let binary = &member.facts()?.binary;
    let serving = survey.serving_in_cluster().map(|(_, etcd)| &etcd.server_version).max()?;
    // A member that is only stopped may be part of an upgrade by hand, which the spec continues.
    let is_intended = member.host()?.crash.is_none()
        && binary.version.as_ref().is_some_and(|installed| installed.minor() <= cluster.version.minor());
    (is_unfit(survey, member) && !is_intended && binary.sha256.is_some() && *serving <= cluster.version)
        .then_some(serving)
}
