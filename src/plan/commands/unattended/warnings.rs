//! Decides which warnings of a plan may pass when nobody reads them. Any other is a refusal.

use crate::facts::survey::SurveyedMember;
use crate::plan::base::findings::Findings;
use crate::plan::model::{Note, Plan, Refusal};
use crate::plan::preconditions::checks::restart;
use crate::plan::rules::PlanRule;
use crate::units::{Problem, fix, quorate};

/// Refuses a plan of `maintain` for each warning that needs a reader.
pub(crate) fn refuse_unread(plan: &Plan) -> Result<(), Vec<Refusal>> {
    let mut findings = Findings::default();
    for warning in plan.warnings.iter().filter(|warning| concerns(plan, warning) && !may_pass(warning)) {
        findings.rule(PlanRule::UnattendedWarning).member(warning.member.as_ref()).refuse(
            Problem::observed(format!("{} ({})", warning.observed.trim_end_matches('.'), warning.rule))
                .expected("a person must read this warning before the job is done")
                .fix(fix!("remove its cause, or do the job yourself with ", quorate!(plan.kind.command()))),
        );
    }
    findings.stop_if_refused()
}

/// Returns why the member's next start would differ from its last one, or why that cannot be ruled out.
pub(crate) fn doubt_about_next_start(member: &SurveyedMember<'_>) -> Option<String> {
    let mut findings = Findings::default();
    restart::check(member, &mut findings);
    findings.warnings.into_iter().next().map(|warning| warning.observed)
}

/// A job is planned as a pass over all members, and the steps of those that do not need it are dropped afterwards.
fn concerns(plan: &Plan, warning: &Note) -> bool {
    warning.member.as_ref().is_none_or(|member| plan.members_worked_on().contains(&member))
}

/// A new rule is not listed here, and neither is a fact from `modules/etcd`, so these need a reader.
fn may_pass(warning: &Note) -> bool {
    use PlanRule::*;
    match warning.plan_rule() {
        // The spec has accepted it.
        Some(QuorumWithoutMember | RollbackPoints | DataEqual | OddVoters) => true,
        // A defragmentation is the cure of a full database, and its gates cover the defect of older releases.
        Some(QuotaRoom | NoAlarm | DefragSafe) => true,
        // It is about a change of the version or the spec, which stays pending.
        Some(SettingsAsDeclared | ReleaseKnown | KubeadmConfig | EtcdctlStays | DiskRollbackPoint) => true,
        Some(BinaryOfPackage | BinaryLink | BinaryFolder | BinaryOfOthers) => true,
        // It is as true of the running member as of the restarted one.
        Some(OptionWithoutEffect | InitialCluster | ReleaseChecksum | SharedClientPort) => true,
        // It is as true of every scheduled backup, and the spec can forbid it.
        Some(HostPrograms) => true,
        // It is true of every restart or replacement in this cluster, and the gates wait for its effect.
        Some(UnitTakesAlong | StopTimeout | MembershipSupported | OneLeader) => true,
        _ => false,
    }
}
