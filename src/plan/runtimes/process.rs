//! Plans for members that Quorate runs as plain processes.

use super::RuntimePlanner;
use crate::knowledge::Knowledge;
use crate::observe::inventory::HostFacts;
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::rules::PlanRule;
use crate::plan::survey::{Standing, Surveyed};
use crate::runtime::{CreateSpec, RuntimeError};
use crate::spec::model::{Cluster, Process};

impl RuntimePlanner for Process {
    /// Checks that a responding member is the process run from its directory.
    fn check_member(&self, _cluster: &Cluster, member: &Surveyed<'_>, _knowledge: &Knowledge, findings: &mut Findings) {
        if let Standing::Serving { facts, running: None, .. } = member.standing {
            findings.refuse(
                PlanRule::MemberInFolder,
                Some(member.view),
                Words {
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
