//! Finds what a plan of `apply` leaves of the drift, and what `apply -refresh-only` would accept.

use super::change::Key;
use super::{Check, Extras, Finding, Input, find, manual};
use crate::health::catalogue::Remedy;
use crate::plan::model::{Note, Plan};
use crate::units::{Problem, RuleId};

/// Adds a warning for each finding that the plan does not repair. `input.inventory` has the reverts that it was made with.
pub(crate) fn add_to_plan(plan: &mut Plan, input: &Input<'_>, extras: &Extras<'_>) {
    // A plan that is empty or ends early does not get to the repair.
    let is_incomplete =
        plan.steps_of_all_stages().next().is_none() || plan.differences_left > 0 || plan.precedes_refusal;
    let named: Vec<_> = plan.warnings.iter().map(|note| (note.rule.clone(), note.member.clone())).collect();
    for finding in find(input, extras).findings {
        let host = finding.member.as_ref().and_then(|name| input.inventory.member(name)?.host.known());
        let stays = match finding.rule.remedy() {
            Remedy::Repairs => false,
            Remedy::RepairsIf(_) => is_incomplete,
            Remedy::Reverts(_) => host.is_none_or(|host| !manual::is_reverted(&finding, &host.vitals.reverts)),
            Remedy::Leaves(_) => true,
        };
        if !stays {
            continue;
        }
        plan.differences_left += usize::from(finding.rule.is_difference());
        let rule = RuleId::named(finding.rule.name());
        if !named.contains(&(rule.clone(), finding.member.clone())) {
            let observed = format!("{}. Expected: {}", finding.observed, finding.expected);
            let problem = Problem::observed(observed).fix(finding.joined_fix()).under(rule);
            plan.warnings.push(Note { member: finding.member, diff: finding.diff, ..problem });
        }
    }
}

/// The manual changes of a cluster.
#[derive(Debug)]
pub(crate) struct Refresh {
    /// Those that become the baseline.
    pub accepted: Vec<Finding>,
    /// Those that a new baseline would not end, because they differ from the spec or their member does not respond.
    pub remaining: Vec<Finding>,
}

impl Refresh {
    const CHECKS: [Check; 6] = [
        Check::BaselineIntact,
        Check::OptionsUnchanged,
        Check::UnitUnchanged,
        Check::ManifestUnchanged,
        Check::PeerUrlsUnchanged,
        Check::BinaryOfRelease,
    ];

    /// `after` is the same input, as the acceptance would leave it.
    pub fn between(before: &Input<'_>, after: &Input<'_>) -> Self {
        let left: Vec<Key> = Self::findings(after).iter().map(Key::of).collect();
        let (remaining, accepted) =
            Self::findings(before).into_iter().partition(|found| left.contains(&Key::of(found)));
        Self { accepted, remaining }
    }

    fn findings(input: &Input<'_>) -> Vec<Finding> {
        let mut findings = find(input, &Extras::default()).findings;
        findings.retain(|finding| Self::CHECKS.contains(&finding.rule));
        findings
    }

    /// Returns the options among the accepted changes.
    pub fn options(&self) -> Vec<&str> {
        let of_options = self.accepted.iter().filter(|finding| finding.rule == Check::OptionsUnchanged);
        of_options.map(|finding| finding.subject.as_str()).collect()
    }
}
