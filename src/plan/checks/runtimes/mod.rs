//! The runtime-specific part of planning.

mod container;
mod process;
pub(in crate::plan) mod static_pod;
mod systemd;

pub(in crate::plan) use container::{check_start_scripts, check_untried_starts, refuse_launch_problem};

use crate::facts::inventory::HostFacts;
use crate::facts::survey::SurveyedMember;
use crate::knowledge::Knowledge;
use crate::plan::findings::Findings;
use crate::site::{CreateSpec, SiteError};
use crate::spec::model::{Cluster, External, Runtime};

pub(in crate::plan) trait RuntimePlanner {
    /// Checks that this runtime runs the member, and can stop and start it safely.
    fn check_member(
        &self,
        cluster: &Cluster,
        member: &SurveyedMember<'_>,
        knowledge: &Knowledge,
        findings: &mut Findings,
    );

    /// What to do when releases cannot be staged in `store` on this host.
    fn read_only_store_hint(&self, store: &str, host: &HostFacts) -> String;

    /// The text of the file that defines a new member's service, if the runtime needs one.
    fn service_definition(&self, _spec: &CreateSpec) -> Result<Option<String>, SiteError> {
        Ok(None)
    }
}

pub(in crate::plan) fn planner(runtime: &Runtime) -> &dyn RuntimePlanner {
    match runtime {
        Runtime::Systemd(systemd) => systemd,
        Runtime::Process(process) => process,
        Runtime::StaticPod(pod) => pod,
        Runtime::Container(container) => container,
        Runtime::External(external) => external,
        Runtime::StatefulSet(set) => set,
    }
}

/// Its checks concern all members at once, and are in [`crate::plan::stateful_set`].
impl RuntimePlanner for crate::spec::model::StatefulSet {
    fn check_member(
        &self,
        cluster: &Cluster,
        member: &SurveyedMember<'_>,
        knowledge: &Knowledge,
        findings: &mut Findings,
    ) {
        if member.view.is_external {
            External::DIRECT.check_member(cluster, member, knowledge, findings);
        }
    }

    fn read_only_store_hint(&self, _store: &str, _host: &HostFacts) -> String {
        "let the pods' account write to the directory .quorate on the member's volume".to_owned()
    }
}

impl RuntimePlanner for External {
    fn check_member(&self, _: &Cluster, member: &SurveyedMember<'_>, _: &Knowledge, findings: &mut Findings) {
        findings.refusals.push(super::external::refusal(format!("{} would be restarted", member.view.name)));
    }

    fn read_only_store_hint(&self, _store: &str, _host: &HostFacts) -> String {
        super::external::HINT.to_owned()
    }
}
