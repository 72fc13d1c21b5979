//! Reports the differences that a plan leaves, so that it never passes for complete.

use super::End;
use crate::diff::{self, Aspect, Diff, Difference};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::{Plan, Refusal, StageSubject};
use crate::plan::rules::PlanRule;
use crate::units::{Fix, Problem};

fn rule(aspect: Aspect) -> PlanRule {
    match aspect {
        Aspect::Membership => PlanRule::MemberDeclared,
        Aspect::Running => PlanRule::MembersHealthy,
        Aspect::Version | Aspect::UnfinishedVersion => PlanRule::OneRelease,
        Aspect::Options | Aspect::ManualChange => PlanRule::SettingsAsDeclared,
        Aspect::Modes => PlanRule::ModesAsCreated,
        Aspect::Disabled => PlanRule::UnitEnabled,
        Aspect::DataDir => PlanRule::DataDirAsDeclared,
        Aspect::Certificates => PlanRule::CertificatesAsDeclared,
        Aspect::ListedUrls | Aspect::Urls(_) | Aspect::FixedUrls | Aspect::TlsAgreement | Aspect::UnusedAddress => {
            PlanRule::UrlsAsDeclared
        }
        Aspect::Users => PlanRule::AuthAsDeclared,
        Aspect::Tools => PlanRule::ToolsAsDeclared,
        Aspect::Kubeadm => PlanRule::KubeadmConfig,
    }
}

fn noun(aspect: Aspect) -> &'static str {
    match aspect {
        Aspect::Membership | Aspect::Running => "members",
        Aspect::Version | Aspect::UnfinishedVersion => "version",
        Aspect::Options | Aspect::DataDir | Aspect::ManualChange => "settings",
        Aspect::Modes => "modes",
        Aspect::Disabled => "disabled units",
        Aspect::Certificates => "certificates",
        Aspect::ListedUrls | Aspect::Urls(_) | Aspect::FixedUrls | Aspect::TlsAgreement | Aspect::UnusedAddress => {
            "URLs"
        }
        Aspect::Users => "users",
        Aspect::Tools => "tools",
        Aspect::Kubeadm => "configuration of kubeadm",
    }
}

fn hint(difference: &Difference<'_>) -> Fix {
    difference.problem.fix_or(rule(difference.aspect).definition().rule.fix)
}

/// Adds a warning for whatever the plan leaves. If it has nothing else to do, and the spec lets quorate change the members,
/// a difference that it cannot remove is a refusal.
pub(super) fn report(plan: &mut Plan, input: &Input<'_>, remaining: &Diff, end: End) -> Result<(), Vec<Refusal>> {
    let mut findings = Findings::default();
    match end {
        End::Stopped => {}
        End::Refused(refusals) => warn_of_refusals(plan, &refusals, &mut findings),
        End::Unforeseeable => warn_of_later_changes(remaining, &mut findings),
        End::Complete => {
            for difference in remaining.differences() {
                let Difference { aspect, member, problem } = difference;
                let violation = findings.rule(rule(aspect)).member(member);
                if plan.is_empty() && diff::may_edit(input.cluster) && aspect != Aspect::UnusedAddress {
                    let observed = &problem.observed;
                    let expected = format!("expected {}", problem.expected);
                    violation.refuse(Problem::observed(observed).expected(expected).fix(hint(&difference)));
                } else if matches!(aspect, Aspect::UnusedAddress | Aspect::TlsAgreement) {
                    violation.warn(Problem::observed(&problem.observed).fix(hint(&difference)));
                } else {
                    let observed = format!("{}, but expected {}", problem.observed, problem.expected);
                    violation.warn(Problem::observed(observed).fix(hint(&difference)));
                }
            }
            if let Some(why) = remaining.why_unknown(Aspect::Options)
                && !input.cluster.settings.is_empty()
            {
                findings.rule(PlanRule::SettingsAsDeclared).warn(format!("`settings` cannot be compared: {why}"));
                plan.differences_left += 1;
            }
            if let Some(why) = remaining.why_unknown(Aspect::Tools) {
                findings.rule(PlanRule::ToolsAsDeclared).warn(format!("the tools cannot be compared: {why}"));
                plan.differences_left += 1;
            }
        }
    }
    findings.stop_if_refused()?;
    plan.differences_left += remaining.differences().count();
    plan.warnings.extend(findings.warnings);
    Ok(())
}

fn warn_of_refusals(plan: &Plan, refusals: &[Refusal], findings: &mut Findings) {
    let (rule, part) = match plan.stages.last() {
        Some(StageSubject::Start) => (PlanRule::StartFirst, "only the stopped members are started"),
        Some(StageSubject::Members) => (PlanRule::MembershipFirst, "only the members change"),
        Some(StageSubject::Certificates) => (PlanRule::CertificatesManaged, "only certificates change"),
        Some(
            StageSubject::Version
            | StageSubject::Settings
            | StageSubject::Users
            | StageSubject::Data
            | StageSubject::Clients
            | StageSubject::Kubeadm
            | StageSubject::Hosts,
        ) => (PlanRule::StagesConverge, "the plan ends early"),
        _ => (PlanRule::UrlsAsDeclared, "only URLs change"),
    };
    let is_about_users = |refusal: &&Refusal| refusal.is(PlanRule::AuthAsDeclared) || refusal.is(PlanRule::AuthLockout);
    let (of_users, others): (Vec<&Refusal>, Vec<&Refusal>) = refusals.iter().partition(is_about_users);
    for refusal in of_users {
        findings
            .rule(PlanRule::AuthAsDeclared)
            .warn(format!("no user changes in this run, because {}", refusal.observed));
    }
    let describe = |refusal: &Refusal| match &refusal.member {
        Some(name) if !refusal.observed.contains(name.as_str()) => format!("{name}: {}", refusal.observed),
        _ => refusal.observed.clone(),
    };
    if let Some(first) = others.first() {
        let more = if others.len() > 1 { format!(" (and {} more)", others.len() - 1) } else { String::new() };
        findings.rule(rule).warn(format!("{part}, because the rest would be refused: {}{more}", describe(first)));
    }
}

fn warn_of_later_changes(remaining: &Diff, findings: &mut Findings) {
    let mut aspects: Vec<Aspect> = remaining.differences().map(|difference| difference.aspect).collect();
    aspects.dedup_by_key(|aspect| noun(*aspect));
    for aspect in aspects {
        findings.rule(rule(aspect)).warn(format!("the {} must change too; apply again after this run", noun(aspect)));
    }
    if let Some(why) = remaining.why_unknown(Aspect::Users) {
        findings
            .rule(PlanRule::AuthAsDeclared)
            .warn(format!("no user changes in this run, because the users cannot be read: {why}"));
    }
}

/// Refuses a spec whose stages undo each other, or make no progress. `cycle` has the differences before each of them.
pub(super) fn conflict<'d>(cycle: impl Iterator<Item = &'d Diff>) -> Vec<Refusal> {
    let mut wanted: Vec<String> = Vec::new();
    for difference in cycle.flat_map(Diff::differences) {
        let text = format!("{} (for the {})", difference.problem.expected, noun(difference.aspect));
        // Every member has much the same ones.
        if wanted.len() < 4 && !wanted.contains(&text) {
            wanted.push(text);
        }
    }
    PlanRule::StagesConverge.refusal(
        Problem::observed(format!("no order of stages reaches all that the spec asks for: {}", wanted.join("; ")))
            .expected("the parts of the spec must not contradict each other")
            .fix("remove the option from `settings`, or make it agree with `tls` and the members' addresses"),
    )
}
