//! The one catalogue of checks, from which `plan`, `status`, `drift` and `doctor` select. The entries are in `table.rs`.

mod define;
mod drift;
mod remedy;
mod table;

pub use drift::{Nature, Severity};
pub(crate) use remedy::Remedy;
use serde::Serialize;
use table::DEFINITIONS;
pub(crate) use table::{Check, DoctorCheck, PlanRule};

use crate::erased::Order as _;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::Judged;
use crate::health::causes::Symptom;
use crate::knowledge::Knowledge;
use crate::units::Rule;

/// An entry of the catalogue.
pub(crate) struct Definition {
    pub rule: Rule,
    drift: Option<Check>,
    symptom: Option<Symptom>,
    test: Option<Test>,
    required: Option<fn() -> String>,
}

/// The function that judges a check, by what it needs.
#[derive(Clone, Copy)]
enum Test {
    Cluster(fn(&Survey<'_>) -> Judged),
    Member(fn(&SurveyedMember<'_>) -> Judged),
    AmongPeers(fn(&Survey<'_>, &SurveyedMember<'_>) -> Judged),
    ByVersion(fn(&Survey<'_>, &SurveyedMember<'_>, &Knowledge) -> Judged),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum DoctorSeverity {
    Critical,
    Warning,
    /// The cluster is not affected yet. It does not change the exit code.
    Advice,
}

impl Definition {
    /// Returns `None` unless the entry has a test of the whole cluster.
    pub fn judge_cluster(&self, survey: &Survey<'_>) -> Option<Judged> {
        let Test::Cluster(test) = self.test? else { return None };
        Some(test(survey))
    }

    /// Returns `None` unless the entry has a test of each member.
    pub fn judge_member(
        &self,
        survey: &Survey<'_>,
        member: &SurveyedMember<'_>,
        knowledge: &Knowledge,
    ) -> Option<Judged> {
        match self.test? {
            Test::Cluster(_) => None,
            Test::Member(test) => Some(test(member)),
            Test::AmongPeers(test) => Some(test(survey, member)),
            Test::ByVersion(test) => Some(test(survey, member, knowledge)),
        }
    }

    /// Returns why every rolling pass needs the check, if it does.
    pub fn requirement(&self) -> Option<String> {
        self.required.map(|describe| describe())
    }
}

impl PlanRule {
    /// The stable name in plans, in JSON and for `quorate explain`.
    pub const fn name(self) -> &'static str {
        self.definition().rule.name
    }

    pub(crate) fn symptom(self) -> Option<Symptom> {
        self.definition().symptom
    }

    /// Returns the same check as `drift` makes it, if it does.
    pub(crate) fn in_drift(self) -> Option<Check> {
        self.definition().drift
    }
}

/// Returns the explanations of all checks, by kind and then by name.
pub(crate) fn rules() -> Vec<&'static Rule> {
    let mut rules: Vec<&Rule> = DEFINITIONS.iter().map(|definition| &definition.rule).collect();
    rules.order_by_key(|rule| (rule.kind as u8, rule.name));
    rules
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::units::{Grade, RuleKind};

    #[test]
    fn each_name_is_declared_once() {
        let names: BTreeSet<&str> = rules().iter().map(|rule| rule.name).collect();
        assert_eq!(names.len(), DEFINITIONS.len());
    }

    #[test]
    fn a_warning_says_why_it_is_harmless() {
        for rule in rules() {
            match rule.grade {
                Some(Grade::Warning) => assert!(rule.harmless.is_some(), "{}", rule.name),
                Some(Grade::Refusal) => {}
                _ => assert_eq!(rule.harmless, None, "{}", rule.name),
            }
        }
    }

    #[test]
    fn each_drift_check_has_a_fix() {
        for check in Check::ALL {
            assert!(!(check.definition().rule.fix)().is_empty(), "{check:?}");
        }
    }

    #[test]
    fn a_required_check_has_a_test_and_is_the_planners() {
        for definition in DEFINITIONS.iter().filter(|definition| definition.required.is_some()) {
            assert!(definition.test.is_some(), "{}", definition.rule.name);
            assert_eq!(definition.rule.kind, RuleKind::Check);
        }
    }
}
