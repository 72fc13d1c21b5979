//! Checks of the pods of a StatefulSet.

use std::collections::{BTreeMap, BTreeSet};

use super::{Judged, NotMade, one};
use crate::facts::inventory::BOOTSTRAP_OPTIONS;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::spec::model::Cluster;
use crate::units::{MemberName, Problem, fix, image, quorate};

pub(crate) fn ready(member: &SurveyedMember<'_>) -> Judged {
    let pod = member.view.pod.as_ref().ok_or_else(|| NotMade::unknown("its pod was not observed"))?;
    one(pod.trouble.as_ref().map(|trouble| Problem::new("its pod is ready", &trouble.evidence)))
}

/// Checks that a new pod would be like the present one, and that the StatefulSet has a pod for each member and no other.
pub(crate) fn template_kept(cluster: &Cluster, member: &SurveyedMember<'_>) -> Judged {
    let pod = member.view.pod.as_ref().ok_or_else(|| NotMade::unknown("its pod was not observed"))?;
    if pod.set.is_taken_over {
        let problem = Problem::new("the StatefulSet has its own strategy", "a run has left the strategy at OnDelete");
        let uneven = crate::units::listed(pod.set.uneven_options.iter().map(String::as_str));
        return one(Some(problem.fix(match pod.set.uneven_options.is_empty() {
            true => fix!("finish that run, or run ", quorate!("apply")),
            false => fix!(
                "the pods differ in {uneven}. Declare the new value, the old one or etcd's default in `settings`, and run ",
                quorate!("apply")
            ),
        })));
    }
    let mut problems = Vec::new();
    let at_source = "correct the StatefulSet, and the values or the manifest that it comes from";
    if pod.set.pods.len() != cluster.members.len() {
        let observed = format!("the StatefulSet has {} replicas", pod.set.pods.len());
        problems.push(Problem::new(format!("{} replicas", cluster.members.len()), observed).fix(
            match pod.set.pods.len() > cluster.members.len() {
                true => fix!("declare the other members, or declare them absent, and run ", quorate!("apply")),
                false => fix!("run ", quorate!("apply")),
            },
        ));
    }
    let (Some(next), Some(etcd)) = (&pod.successor, member.etcd()) else { return Ok(problems) };
    if image::version(&next.image).is_some_and(|version| version != etcd.server_version) {
        let observed = format!("its next pod would run {}", next.image);
        problems.push(Problem::new(format!("an image of etcd {}", etcd.server_version), observed).fix(at_source));
    }
    let value_next = |name: &str| next.options.iter().find(|option| option.name == name).map(|option| &*option.value);
    let all = pod.options.iter().chain(&next.options).map(|option| option.name.as_str());
    let changed: BTreeSet<&str> =
        all.filter(|name| !BOOTSTRAP_OPTIONS.contains(name) && pod.option(name) != value_next(name)).collect();
    if !changed.is_empty() {
        let observed = format!("its next pod would differ in {}", crate::units::listed(changed));
        let fix = fix!("{at_source}. If the change is meant, run ", quorate!("restart"));
        problems.push(Problem::new("the template has the pod's options", observed).fix(fix));
    }
    Ok(problems)
}

/// A node without which the cluster has no quorum.
pub(crate) struct CrowdedNode<'a> {
    pub name: &'a str,
    pub members: Vec<MemberName>,
}

pub(crate) fn crowded_node<'a>(survey: &Survey<'a>) -> Option<CrowdedNode<'a>> {
    let mut by_node: BTreeMap<&str, Vec<MemberName>> = BTreeMap::new();
    for member in survey.members.iter().filter(|member| member.etcd().is_none_or(|etcd| !etcd.is_learner)) {
        if let Some(node) = member.view.pod.as_ref().and_then(|pod| pod.node.as_deref()) {
            by_node.entry(node).or_default().push(member.view.name.clone());
        }
    }
    let tolerated = survey.voters().saturating_sub(survey.quorum());
    let mut nodes = by_node.into_iter().map(|(name, members)| CrowdedNode { name, members });
    nodes.find(|node| node.members.len() > tolerated.max(1))
}
