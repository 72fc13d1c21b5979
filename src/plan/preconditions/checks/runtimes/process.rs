//! Plans for members that Quorate runs as plain processes.

use super::RuntimePlanner;
use crate::facts::inventory::HostFacts;
use crate::facts::survey::{MemberState, SurveyedMember};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::rules::PlanRule;
use crate::spec::model::Process;
use crate::units::Problem;

impl RuntimePlanner for Process {
    /// Checks that a responding member is the process run from its directory.
    fn check_member(&self, _input: &Input<'_>, member: &SurveyedMember<'_>, findings: &mut Findings) {
        if let MemberState::Serving { facts: Some(facts), running: None, .. } = member.status {
            findings.rule(PlanRule::MemberInFolder).member(member.view).refuse(
                Problem::observed(format!(
                    "{} responds, but no process is running {}",
                    member.view.name, facts.binary.path
                ))
                .expected(
                    "the member must be run from its directory, because quorate stops it by stopping that process",
                )
                .fix("check `dir` in the runtime block, and the member's client URL"),
            );
        }
    }

    fn read_only_store_hint(&self, store: &str, _host: &HostFacts) -> String {
        format!("make {store} writable by quorate's account")
    }
}
