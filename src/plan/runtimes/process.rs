//! Plans for members that Quorate runs as plain processes.

use super::RuntimePlanner;
use crate::knowledge::Knowledge;
use crate::observe::inventory::HostFacts;
use crate::plan::checks::findings::{Findings, RefusalText};
use crate::plan::rules::PlanRule;
use crate::plan::survey::{MemberState, SurveyedMember};
use crate::runtime::{CreateSpec, RuntimeError};
use crate::spec::model::{Cluster, Process};

impl RuntimePlanner for Process {
    /// Checks that a responding member is the process run from its directory.
    fn check_member(
        &self,
        _cluster: &Cluster,
        member: &SurveyedMember<'_>,
        _knowledge: &Knowledge,
        findings: &mut Findings,
    ) {
        if let MemberState::Serving { facts, running: None, .. } = member.standing {
            findings.refuse(
                PlanRule::MemberInFolder,
                Some(member.view),
                RefusalText {
                    seen: format!("{} responds, but no process is running {}", member.view.name, facts.binary.path),
                    must:
                        "the member must be run from its directory, because quorate stops it by stopping that process"
                            .to_owned(),
                    fix: "check `dir` in the runtime block, and the member's client URL".to_owned(),
                },
                None,
            );
        }
    }

    fn read_only_store_hint(&self, store: &str, _host: &HostFacts) -> String {
        format!("make {store} writable by quorate's account")
    }

    fn service_definition(&self, _spec: &CreateSpec) -> Result<Option<String>, RuntimeError> {
        Ok(None)
    }
}
