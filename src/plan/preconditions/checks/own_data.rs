//! Checks that each stopped member would start on its own data.

use crate::facts::inventory::{MemberView, RollbackPointFacts};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::member::FOREIGN_DATA_HINT;
use crate::plan::base::findings::Findings;
use crate::plan::rules::PlanRule;
use crate::units::{ClusterId, MemberId, Problem, fix, quorate};

/// Checks that each stopped member has its own data, not another member's or a copy of it.
pub fn check_own_data(survey: &Survey<'_>, findings: &mut Findings) {
    let owner = |member: &SurveyedMember<'_>| {
        let id_in_data = member.facts().and_then(|facts| facts.data_dir.member_id);
        member.etcd().map(|etcd| etcd.member_id).or(id_in_data)
    };
    for member in survey.stopped() {
        let name = &member.view.name;
        let Some(id) = member.facts().and_then(|facts| facts.data_dir.member_id) else { continue };
        let is_other = |other: &&SurveyedMember<'_>| other.view.name != *name && owner(other) == Some(id);
        let duplicate = survey.members.iter().find(is_other).map(|other| other.view.name.to_string());
        let list = survey.serving_in_cluster().next().map(|(_, etcd)| &etcd.members);
        let own = list.and_then(|list| member.entry_in(list)).filter(|own| own.id != id);
        let listed = own.and_then(|_| survey.listed_name(id)).map(str::to_owned);
        let has_id_in_points = |other: &&SurveyedMember<'_>| id_from_rollback_points(other) == Some(id);
        let swapped = id_from_rollback_points(&member)
            .filter(|own| *own != id)
            .and_then(|_| survey.members.iter().find(has_id_in_points))
            .map(|other| other.view.name.to_string());
        let Some(other) = duplicate.or(listed).or(swapped) else { continue };
        findings.rule(PlanRule::DataOfOneCluster).member(member.view).refuse(
            Problem::observed(format!("{name} is down, and its data belongs to {other} (member {id})"))
                .expected(
                    "a member must start on its own data, because two members with the same ID lock each other out",
                )
                .fix(fix!("restore the data of {name}. If it is lost, run ", quorate!("apply", "-replace={name}"))),
        );
    }
}

/// Returns the member ID recorded in the member's rollback points, which is available even if no member is serving.
fn id_from_rollback_points(member: &SurveyedMember<'_>) -> Option<MemberId> {
    let data = &member.facts()?.data_dir;
    let is_its_own =
        |point: &&RollbackPointFacts| point.member == member.view.name && point.cluster_id == data.cluster_id;
    data.rollback_points.iter().find(is_its_own)?.member_id
}

/// Checks that the data of stopped members belongs to the serving cluster, or to a single cluster if no member is
/// serving.
pub fn check_data_cluster_ids(survey: &Survey<'_>, findings: &mut Findings) {
    check_own_data(survey, findings);
    let data_ids = survey.stopped().filter_map(|member| Some((member.view, member.facts()?.data_dir.cluster_id?)));
    let data_ids: Vec<(&MemberView, ClusterId)> = data_ids.collect();
    let live_id = survey.cluster_id();
    let Some(expected) = live_id.or_else(|| data_ids.first().map(|(_, id)| *id)) else { return };
    if data_ids.iter().all(|(_, id)| *id == expected) {
        return;
    }
    let stopped =
        data_ids.iter().map(|(view, id)| format!("{} is down, and its data belongs to cluster {id}", view.name));
    let serving = live_id.map(|id| format!("the serving members belong to cluster {id}"));
    findings.rule(PlanRule::DataOfOneCluster).refuse(
        Problem::observed(serving.into_iter().chain(stopped).collect::<Vec<_>>().join("; "))
            .expected(
                "a member must start on its own cluster's data, or it would serve stale or wrong keys to \
                 clients, or fail to start",
            )
            .fix(FOREIGN_DATA_HINT()),
    );
}
