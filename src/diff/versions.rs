//! Compares the versions.

use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::member::etcd;
use crate::health::{Judged, one};
use crate::spec::model::Cluster;
use crate::units::{Problem, Version};

pub(super) fn running(cluster: &Cluster, member: &SurveyedMember<'_>) -> Judged {
    let declared = &cluster.version;
    let runs = &etcd(member)?.server_version;
    if runs != declared {
        return one(Some(Problem::new(declared.to_string(), runs.to_string())));
    }
    let moves = super::images::wanted_instead(cluster, member.view).zip(member.view.pod.as_ref());
    one(moves.map(|(wanted, pod)| Problem::new(wanted.join(" or "), &pod.image)))
}

/// Finds what a change of version has left undone, although every member may run the declared one.
pub(super) fn unfinished(survey: &Survey<'_>) -> Judged {
    let mut problems = Vec::new();
    if let Some(minor) = survey.downgrade_to() {
        problems.push(Problem::new("no downgrade is enabled", format!("a downgrade to {minor} is enabled")));
    }
    let minors = survey.agreed(|etcd| (etcd.server_version.minor(), etcd.cluster_version.as_ref().map(Version::minor)));
    if let Some((running, Some(decided))) = minors.filter(|(running, decided)| Some(*running) != *decided) {
        problems.push(Problem::new(format!("cluster version {running}"), format!("the cluster version is {decided}")));
    }
    for member in survey.members.iter().filter(|member| member.binary_was_replaced()) {
        let observed = format!("{} has another binary on disk than it runs", member.view.name);
        problems.push(Problem::new("a restart keeps the version", observed));
    }
    Ok(problems)
}
