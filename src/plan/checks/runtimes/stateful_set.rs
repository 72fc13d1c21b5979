//! What is special about planning for a StatefulSet: whether its volumes must be observed, who else changes it, and which of
//! its pods can come and go.

use super::RuntimePlanner;
use crate::diff::{Aspect, Diff, DiffInput};
use crate::facts::inventory::{HostFacts, Inventory, MemberView};
use crate::facts::pod::{PodHazard, SetFacts, SetManager};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::pods::template_kept;
use crate::knowledge::Knowledge;
use crate::plan::findings::Findings;
use crate::plan::images::images_for;
use crate::plan::model::{Action, Plan, Refusal};
use crate::plan::rules::PlanRule;
use crate::spec::capabilities::MemberAccess;
use crate::spec::listed;
use crate::spec::model::{Cluster, External, StatefulSet};
use crate::units::{Problem, fix, image, quorate};

impl RuntimePlanner for StatefulSet {
    fn check_member(
        &self,
        cluster: &Cluster,
        member: &SurveyedMember<'_>,
        knowledge: &Knowledge,
        findings: &mut Findings,
    ) {
        if member.view.access() == MemberAccess::EtcdApi {
            External::DIRECT.check_member(cluster, member, knowledge, findings);
        }
    }

    fn read_only_store_hint(&self, _store: &str, _host: &HostFacts) -> String {
        "let the pods' account write to the directory .quorate on the member's volume".to_owned()
    }

    fn review(&self, plan: &mut Plan, cluster: &Cluster, inventory: &Inventory) -> Result<(), Vec<Refusal>> {
        review(self, plan, cluster, inventory)
    }
}

/// Returns whether `apply` may have to change a member. `pods` is what the API server and etcd report.
pub(crate) fn needs_helpers(cluster: &Cluster, pods: &Inventory, knowledge: &Knowledge) -> bool {
    let diff = Diff::between(&DiffInput { cluster, inventory: pods, knowledge, certificates: None });
    let present = pods.without_absent(cluster);
    let is_unsettled = Survey::from_inventory(&present).members.iter().any(|member| {
        let is_down = member.view.pod.as_ref().is_some_and(|pod| !pod.is_running);
        is_down || template_kept(cluster, member).is_ok_and(|problems| !problems.is_empty())
    });
    let differs = diff.differences().any(|difference| difference.aspect != Aspect::Users);
    pods.stateful_set().is_some() && (is_unsettled || differs)
}

/// Refuses a StatefulSet whose pods must not be stopped at all.
pub(crate) fn check_changeable(pods: &Inventory) -> Result<(), Vec<Refusal>> {
    let mut findings = Findings::default();
    if let Some(SetManager::Operator { kind, name }) = pods.stateful_set().and_then(|set| set.manager.as_ref()) {
        findings.rule(PlanRule::StatefulSetOwner).refuse(
            Problem::observed(format!("an operator controls the StatefulSet, for {kind} {name}"))
                .expected("only one tool may stop the members")
                .fix(format!("make the change in {kind} {name}, and then update the spec")),
        );
    }
    if let Some(hazard) = pods.members.iter().find_map(|view| view.pod.as_ref()?.hazard) {
        let problem = match hazard {
            PodHazard::LeavesAtStop => Problem::observed("the pods' preStop hook removes a member whenever it stops")
                .fix(
                    "take a backup, and remove the hook. Each pod runs it once more when it is replaced. In Bitnami's chart, \
                     set removeMemberOnContainerTermination to false",
                ),
            PodHazard::RestoresAtStart => {
                Problem::observed("Bitnami's script deletes a member's data if too few peers respond at its start")
                    .fix("set disasterRecovery.enabled to false in the chart's values")
            }
            PodHazard::OwnScript => Problem::observed("the pods' start script changes members or deletes files")
                .fix("make etcd itself the command of the container"),
        };
        let expected = "no script may delete a member's data or change the member list during a run";
        findings.rule(PlanRule::StartScript).refuse(problem.expected(expected));
    }
    findings.stop_if_refused()
}

/// Checks a finished plan against the StatefulSet, and adds what its manager must be told.
fn review(
    declared: &StatefulSet,
    plan: &mut Plan,
    cluster: &Cluster,
    inventory: &Inventory,
) -> Result<(), Vec<Refusal>> {
    if inventory.access() == MemberAccess::EtcdApi {
        return Ok(());
    }
    let Some(set) = inventory.stateful_set() else { return Ok(()) };
    let mut findings = Findings::default();
    if plan.kind.only_changes_members() {
        check_size(cluster, declared, set, &mut findings);
    }
    for view in &inventory.members {
        check_pod(plan, view, &mut findings);
    }
    findings.stop_if_refused()?;
    if plan.is_empty() {
        let present = inventory.without_absent(cluster);
        let survey = Survey::from_inventory(&present);
        if let Some(problem) = survey.members.iter().find_map(|member| template_kept(cluster, member).ok()?.pop()) {
            let fix = problem.own_fix().unwrap_or_default();
            findings.rule(PlanRule::StatefulSetOwner).warn(format!("{}: {fix}", problem.observed));
            plan.differences_left += 1;
        }
    } else {
        warn_of_manager(plan, cluster, inventory, set, &mut findings);
        if declared.uid.is_none() && declared.context.is_none() {
            findings.rule(PlanRule::ClusterIdentity).warn(
                "this plan is for the current context, whichever that is. Set `uid` or `context` in the runtime block",
            );
        }
    }
    plan.warnings.extend(findings.warnings);
    Ok(())
}

fn check_size(cluster: &Cluster, declared: &StatefulSet, set: &SetFacts, findings: &mut Findings) {
    let wanted: Vec<&str> = cluster.members.iter().map(StatefulSet::pod_of).collect();
    let mut in_order = (set.first_ordinal..).take(wanted.len()).map(|ordinal| format!("{}-{ordinal}", declared.name));
    if let Some(gap) = in_order.find(|pod| !wanted.contains(&pod.as_str())) {
        findings.rule(PlanRule::StatefulSetSize).refuse(
            Problem::observed(format!("the spec has no member in pod {gap}, but one in a later pod"))
                .expected("a StatefulSet grows and shrinks only at its end")
                .fix(fix!(
                    "declare the members without a gap. To rebuild one from the others, run ",
                    quorate!("apply", "-replace=NAME")
                )),
        );
    }
    if set.deletes_claims && wanted.len() < set.pods.len() {
        findings.rule(PlanRule::StatefulSetSize).refuse(
            Problem::observed("Kubernetes would delete the volumes of the members that leave")
                .expected("data is moved aside, never deleted")
                .fix("set persistentVolumeClaimRetentionPolicy.whenScaled to Retain in the StatefulSet"),
        );
    }
}

fn check_pod(plan: &Plan, view: &MemberView, findings: &mut Findings) {
    let Some(pod) = &view.pod else { return };
    if pod.has_start_script && plan.kind.only_changes_members() && plan.removes(&view.name) {
        let problem = Problem::observed(format!("pod {} still has Bitnami's script", pod.name))
            .expected("no script may add a removed member again");
        findings.rule(PlanRule::StartScript).member(view).refuse(match view.etcd.known() {
            Some(_) => problem.fix(fix!("give the pods the present template first: ", quorate!("restart"))),
            None => problem.fix("delete that pod, but not its claim, so that it gets the present template"),
        });
    }
    let service = view.host.known().and_then(|host| host.launch.in_set.as_ref());
    if plan.kind.restores() && service.is_some_and(|service| service.lacks_claims) {
        findings.rule(PlanRule::StatefulSetSize).member(view).refuse(
            Problem::observed(format!("pod {} has no volume claim yet", pod.name))
                .expected("every member needs a volume for the restored data")
                .fix("scale the StatefulSet up to that pod, or create its claim"),
        );
    }
}

fn warn_of_manager(plan: &Plan, cluster: &Cluster, inventory: &Inventory, set: &SetFacts, findings: &mut Findings) {
    let pause = match &set.manager {
        Some(SetManager::Helm) => Some("Helm manages this StatefulSet. Do not upgrade its release during the run"),
        Some(SetManager::ArgoCd) => {
            Some("Argo CD manages this StatefulSet. Turn its automated sync off during the run")
        }
        Some(SetManager::Flux) => Some("Flux manages this StatefulSet. Use `flux suspend` during the run"),
        Some(SetManager::Operator { .. }) | None => None,
    };
    let changes = listed(changes_at_source(plan, cluster, inventory, set).iter().map(String::as_str));
    let text = match pause {
        None if changes.is_empty() => return,
        None => format!("applying the StatefulSet's manifest again undoes the run, unless you {changes} there"),
        Some(pause) if changes.is_empty() => pause.to_owned(),
        Some(pause) => {
            format!("{pause}. The next sync undoes the run, unless you then {changes} in its values or manifest")
        }
    };
    findings.rule(PlanRule::StatefulSetOwner).warn(text);
}

fn changes_at_source(plan: &Plan, cluster: &Cluster, inventory: &Inventory, set: &SetFacts) -> Vec<String> {
    let mut changes = Vec::new();
    let goal = plan.goal();
    let pinned = plan.releases.iter().filter(|pin| pin.version == *goal).find_map(|pin| pin.image()).map(str::to_owned);
    if plan.summary.from.as_ref() != Some(goal)
        && let Some(new) = pinned.or_else(|| images_for(cluster, inventory, goal).into_iter().next())
    {
        changes.push(match image::tag(&new) {
            Some(tag) if set.is_bitnami_chart => format!("set image.tag to {tag} (of {})", image::repository(&new)),
            _ => format!("set the image to {new}"),
        });
    }
    let size = cluster.members.len();
    if size != set.pods.len() {
        changes.push(match set.is_bitnami_chart {
            true => format!("set replicaCount to {size}"),
            false => format!("set replicas to {size} and list those members in initial-cluster"),
        });
    }
    let place = if set.is_bitnami_chart { " (by its own value, or extraEnvVars)" } else { "" };
    for step in plan.steps().chain(plan.later.iter().flat_map(|later| &later.rung.steps)) {
        let settings = match &step.action {
            Action::Member(action) => &action.settings,
            Action::ReplaceData(action) => &action.replacement.settings,
            _ => continue,
        };
        for hunk in settings.iter().flat_map(|change| &change.files).flat_map(|edit| &edit.hunks) {
            let only_in = |own: &[String], other: &[String]| -> Vec<String> {
                own.iter().filter(|line| !line.is_empty() && !other.contains(line)).cloned().collect()
            };
            let removed = only_in(&hunk.old, &hunk.new).into_iter().map(|line| format!("remove {line}"));
            let added = only_in(&hunk.new, &hunk.old).into_iter().map(|line| format!("add {line}{place}"));
            for change in removed.chain(added) {
                if !changes.contains(&change) {
                    changes.push(change);
                }
            }
        }
    }
    changes
}

/// Refuses because Kubernetes does not do what a change needs.
pub(crate) fn inaccessible(problem: Problem) -> Vec<Refusal> {
    let mut findings = Findings::default();
    findings.rule(PlanRule::StatefulSetAccess).refuse(problem);
    findings.refusals
}
