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
    /// A member that answers is run by the process that its folder names.
    fn check_member(&self, _cluster: &Cluster, member: &Surveyed<'_>, _knowledge: &Knowledge, findings: &mut Findings) {
        if let Standing::Serving { facts, running: None, .. } = member.standing {
            findings.refuse(
                PlanRule::MemberInFolder,
                Some(member.view),
                Words {
                    seen: format!("{} answers, and no process of {} runs", member.view.name, facts.binary.path),
                    must: "the member is run from its folder: stopping that process stops the member".to_owned(),
                    fix: "check `dir` in the runtime block, and the member's client URL".to_owned(),
                },
                None,
            );
        }
    }

    fn read_only_store_hint(&self, store: &str, _host: &HostFacts) -> String {
        format!("make {store} writable for the account that quorate uses")
    }

    fn service_definition(&self, _spec: &CreateSpec) -> Result<Option<String>, RuntimeError> {
        Ok(None)
    }
}
