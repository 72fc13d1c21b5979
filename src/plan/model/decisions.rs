//! A plan's decisions: the warnings that only a person can judge. The catalogue gives each rule its grade.

use std::collections::BTreeSet;

use super::{Note, Plan, Refusal};
use crate::plan::rules::PlanRule;
use crate::units::{Invocation, RuleId, RuleKind, fix};

impl PlanRule {
    pub(crate) fn is_decision(self) -> bool {
        self.definition().rule.kind == RuleKind::Decision
    }

    pub(crate) fn may_warn(self) -> bool {
        self.is_decision() || self.definition().rule.harmless.is_some()
    }
}

impl Note {
    pub(crate) fn is_decision(&self) -> bool {
        self.plan_rule().is_some_and(PlanRule::is_decision)
    }

    /// Returns the refusal for this open decision. `command` accepts it.
    pub(in crate::plan) fn undecided(&self, command: Invocation) -> Refusal {
        let rule = self.plan_rule().map(|rule| &rule.definition().rule);
        let mut refusal = self
            .clone()
            .expected(rule.map(|rule| rule.why.trim_end_matches('.')).unwrap_or_default())
            .or_fix(|| rule.map(|rule| (rule.fix)()).unwrap_or_default());
        refusal.extend_fix(fix!(". If you accept the risk, run ", command));
        if rule.is_some_and(|rule| rule.standing) {
            refusal.extend_fix(format!(", or add \"{}\" to `accept` in the cluster block", self.rule));
        }
        refusal
    }
}

impl Plan {
    /// Returns the decisions, whether or not they are accepted. A plan without steps needs none.
    pub(crate) fn decisions(&self) -> impl Iterator<Item = &Note> {
        self.warnings.iter().filter(|note| note.is_decision() && !self.is_empty())
    }

    pub(crate) fn open_decisions(&self) -> impl Iterator<Item = &Note> {
        self.decisions().filter(|note| !self.is_accepted(&note.rule))
    }

    /// Whether the user or the spec has accepted the decisions of this rule.
    pub(crate) fn is_accepted(&self, rule: &RuleId) -> bool {
        self.request.accepted.contains(rule) || self.declared.accepts(rule)
    }

    /// Turns the decisions of a rule into warnings of another, where the plan makes them harmless.
    pub(in crate::plan) fn regrade(&mut self, decision: PlanRule, warning: PlanRule) {
        for note in self.warnings.iter_mut().filter(|note| note.is(decision)) {
            note.rule = warning.into();
        }
    }

    pub(crate) fn open_rules(&self) -> BTreeSet<RuleId> {
        self.open_decisions().map(|note| note.rule.clone()).collect()
    }

    /// Records those of the rules that the plan has a decision for. `-bump-revision=0` counts as one.
    pub(crate) fn accept(&mut self, rules: &BTreeSet<RuleId>) {
        let open = self.open_rules();
        let by_option = (self.request.choices.bump_revision == Some(0)).then(|| PlanRule::RevisionsGoBack.into());
        self.request.accepted.extend(by_option.filter(|rule| open.contains(rule)));
        self.request.accepted.extend(open.intersection(rules).cloned());
    }

    /// Returns the rules that a command has to accept in order to go ahead with the plan.
    pub(crate) fn rules_to_accept(&self) -> BTreeSet<RuleId> {
        &self.request.accepted | &self.open_rules()
    }

    /// Refuses each open decision. `command` must go ahead with all of them, so that one more command is enough.
    pub(crate) fn require_decided(&self, command: impl Fn() -> Invocation) -> Result<(), Vec<Refusal>> {
        let refusals: Vec<Refusal> = self.open_decisions().map(|note| note.undecided(command())).collect();
        if refusals.is_empty() { Ok(()) } else { Err(refusals) }
    }
}

pub(crate) fn accept_options(rules: &BTreeSet<RuleId>) -> Vec<String> {
    rules.iter().map(|rule| format!("-accept={rule}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::model::StandingDecision;

    #[test]
    fn what_a_spec_accepts_is_a_decision() {
        for decision in StandingDecision::ALL {
            assert!(
                PlanRule::from_id(&RuleId::named(decision.name())).is_some_and(PlanRule::is_decision),
                "{decision:?}"
            );
        }
    }
}
