//! Collects the outcomes and findings of the checks.

use crate::drift::{Check, CheckResult, Finding, Outcome};
use crate::facts::inventory::MemberView;
use crate::health::{Judged, NotMade};
use crate::spec::model::DriftPolicy;
use crate::units::{MemberName, Problem, one_line};

#[derive(Debug)]
pub struct Judge<'a> {
    policy: &'a DriftPolicy,
    checks: Vec<CheckResult>,
    findings: Vec<Finding>,
}

impl<'a> Judge<'a> {
    pub fn new(policy: &'a DriftPolicy) -> Self {
        Self { policy, checks: Vec::new(), findings: Vec::new() }
    }

    /// Records the result of a check for the member `view`, or for the cluster if that is `None`.
    pub fn record(&mut self, check: Check, view: Option<&MemberView>, judged: Judged) {
        let is_unknown = matches!(judged, Err(NotMade::Unknown(_)));
        let outcome = match judged {
            _ if self.policy.ignore.contains(check.name()) => Outcome::Ignored,
            _ if is_unknown && self.policy.ignore_unknown.contains(check.name()) => Outcome::Ignored,
            Err(NotMade::Unknown(why) | NotMade::NotApplicable(why)) => Outcome::NotMade { why: one_line(&why) },
            Ok(problems) if problems.is_empty() => Outcome::Holds,
            Ok(problems) => {
                self.findings.extend(problems.into_iter().map(|problem| finding(check, view, problem)));
                Outcome::Found
            }
        };
        let unknown = is_unknown && outcome != Outcome::Ignored;
        self.checks.push(CheckResult { check, member: view.map(|view| view.name.clone()), outcome, unknown });
    }

    /// Returns the recorded outcome of a check, for this member or for the cluster. Without a member, returns the first
    /// outcome in which the check does not pass, if there is one.
    pub fn outcome(&self, check: Check, member: Option<&MemberName>) -> Option<&Outcome> {
        let is_about =
            |result: &&CheckResult| member.is_none() || result.member.is_none() || result.member.as_ref() == member;
        let outcomes =
            self.checks.iter().filter(|result| result.check == check).filter(is_about).map(|result| &result.outcome);
        outcomes.min_by_key(|outcome| **outcome == Outcome::Holds)
    }

    pub fn has_critical_finding(&self) -> bool {
        self.findings.iter().any(|found| found.severity() == super::Severity::Critical)
    }

    pub(super) fn finish(self) -> (Vec<CheckResult>, Vec<Finding>) {
        (self.checks, self.findings)
    }
}

fn finding(check: Check, view: Option<&MemberView>, problem: Problem) -> Finding {
    Finding {
        member: view.map(|view| view.name.clone()),
        host: view.map(|view| view.host_label.clone()),
        observed: one_line(&problem.observed),
        ..problem.under(check)
    }
}
