//! Plans for members that Docker or podman runs.

use super::RuntimePlanner;
use crate::plan::checks::advice;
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
        if !refuse_launch_problem(member, findings)
            && let Some(systemd) = self.as_systemd()
        {
            systemd.check_member(cluster, member, knowledge, findings);
        }
    }

    fn read_only_store_hint(&self, _store: &str, host: &HostFacts) -> String {
        if host.unprivileged {
            return advice::BECOME_ROOT.to_owned();
        }
        "set `store_dir` in the runtime block to a writable directory that allows running programs".to_owned()
    }
}

/// Returns whether the member's container has a problem.
pub(in crate::plan) fn refuse_launch_problem(member: &SurveyedMember<'_>, findings: &mut Findings) -> bool {
    let Some(problem) = member.host().and_then(|host| host.launch.problem.as_ref()) else { return false };
    findings.rule(PlanRule::ContainerReplaceable).member(member.view).refuse(Finding {
        observed: problem.to_string(),
        expected: "quorate must be able to replace the member's container, with another image and the same data",
        hint: problem.hints().join("; "),
    });
    true
}
