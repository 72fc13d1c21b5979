//! Plans for members that Docker or podman runs.

use super::RuntimePlanner;
use crate::facts::inventory::{LaunchProblem, StartScript};
use crate::health::traces;
use crate::plan::prelude::*;
use crate::spec::model::Container;
use crate::units::Hinted as _;

impl RuntimePlanner for Container {
    fn check_member(
        &self,
        cluster: &Cluster,
        member: &SurveyedMember<'_>,
        knowledge: &Knowledge,
        findings: &mut Findings,
    ) {
        check_shared_image(cluster, member, findings);
        if member.host().and_then(|host| host.launch.start_script).is_some_and(|script| script.recovers) {
            refuse_script(
                member,
                "ETCD_DISASTER_RECOVERY makes it delete the data if too few peers respond at a start",
                "turn that variable off",
                findings,
            );
        }
        if !refuse_launch_problem(member, findings)
            && let Some(systemd) = self.as_systemd()
        {
            systemd.check_member(cluster, member, knowledge, findings);
        }
    }

    fn read_only_store_hint(&self, _store: &str, host: &HostFacts) -> String {
        if host.unprivileged {
            return traces::BECOME_ROOT.to_owned();
        }
        "set `store_dir` in the runtime block to a writable directory that allows running programs".to_owned()
    }
}

/// Returns whether the member's container has a problem.
pub(in crate::plan) fn refuse_launch_problem(member: &SurveyedMember<'_>, findings: &mut Findings) -> bool {
    let problem = member.host().and_then(|host| host.launch.problem.as_ref());
    problem.map(|problem| refuse(member, problem, findings)).is_some()
}

fn refuse(member: &SurveyedMember<'_>, problem: &LaunchProblem, findings: &mut Findings) {
    findings.rule(PlanRule::ContainerReplaceable).member(member.view).refuse(Finding {
        observed: problem.to_string(),
        expected: "quorate must be able to replace the member's container, with another image and the same data",
        hint: problem.hints().join("; "),
    });
}

/// Members may share the definition of their image, but other services must not change with them.
fn check_shared_image(cluster: &Cluster, member: &SurveyedMember<'_>, findings: &mut Findings) {
    let Some((host, container)) = member.host().zip(member.facts().and_then(|facts| facts.container.as_ref())) else {
        return;
    };
    let is_member = |service: &String| {
        cluster.members.iter().chain(&cluster.absent).any(|it| it.container.as_ref() == Some(service))
    };
    let changes = member.facts().is_some_and(|facts| facts.binary.version.as_ref() != Some(&cluster.version));
    if let Some(other) = host.launch.shares_image_with.iter().find(|service| changes && !is_member(service)) {
        refuse(member, &LaunchProblem::ImageShared { image: container.image.clone(), other: other.clone() }, findings);
    }
}

fn refuse_script(member: &SurveyedMember<'_>, danger: &str, hint: &str, findings: &mut Findings) {
    findings.rule(PlanRule::StartScript).member(member.view).refuse(Finding {
        observed: format!("{} is started by Bitnami's script, and {danger}", member.view.name),
        expected: "no script may delete a member's data or change the member list during a run",
        hint,
    });
}

/// Refuses to change the member list, or the cluster's identity if `is_restore`, under a script that reacts to that.
pub(in crate::plan) fn check_start_scripts(survey: &Survey<'_>, is_restore: bool, findings: &mut Findings) {
    let is_in_the_way = |script: StartScript| script.has_peers || !is_restore;
    let mut members = survey.members.iter();
    if let Some(member) =
        members.find(|it| it.host().and_then(|host| host.launch.start_script).is_some_and(is_in_the_way))
    {
        let danger =
            "that deletes its data and adds it to the cluster again if a peer rejects its member or cluster ID";
        let hint = "have the containers run etcd itself, with a command such as `etcd --data-dir=/bitnami/etcd/data` and without \
                    ETCD_DATA_DIR. Keys can be restored as it is, with `quorate restore -prefix=PREFIX BACKUP`";
        refuse_script(member, danger, hint, findings);
    }
}
