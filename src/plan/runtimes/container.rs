//! Plans for members that Docker or podman runs.

use super::RuntimePlanner;
use crate::knowledge::Knowledge;
use crate::observe::inventory::HostFacts;
use crate::plan::checks::advice;
use crate::plan::checks::findings::{Findings, RefusalText};
use crate::plan::rules::PlanRule;
use crate::plan::survey::SurveyedMember;
use crate::runtime::{CreateSpec, RuntimeError};
use crate::spec::model::{Cluster, Container};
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

    fn service_definition(&self, _spec: &CreateSpec) -> Result<Option<String>, RuntimeError> {
        Ok(None)
    }
}

/// Returns whether the member's container has a problem.
pub(in crate::plan) fn refuse_launch_problem(member: &SurveyedMember<'_>, findings: &mut Findings) -> bool {
    let Some(problem) = member.host().and_then(|host| host.launch.problem.as_ref()) else { return false };
    let text = RefusalText {
        seen: problem.to_string(),
        must: "quorate must be able to replace the member's container, with another image and the same data".to_owned(),
        fix: problem.hints().join("; "),
    };
    findings.refuse(PlanRule::ContainerReplaceable, Some(member.view), text, None);
    true
}
