//! A plan's decisions: the warnings that only a person can judge. The catalogue gives each rule its grade.

use std::collections::BTreeSet;

use super::{Note, Plan, Refusal};
use crate::plan::rules::PlanRule;
use crate::units::{Invocation, RuleId, RuleKind, fix};

impl PlanRule {
    pub(crate) fn is_decision(self) -> bool {
        self.definition().rule.kind == RuleKind::Decision
    }
}

impl Note {
    pub(crate) fn is_decision(&self) -> bool {
        self.plan_rule().is_some_and(PlanRule::is_decision)
    }
}

impl Plan {
    /// Returns the decisions, whether or not they are accepted. A plan without steps needs none.
    pub(crate) fn decisions(&self) -> impl Iterator<Item = &Note> {
        self.warnings.iter().filter(|note| note.is_decision() && !self.is_empty())
    }

    pub(crate) fn open_decisions(&self) -> impl Iterator<Item = &Note> {
        self.decisions().filter(|note| !self.accepted.contains(&note.rule))
    }

    pub(crate) fn open_rules(&self) -> BTreeSet<RuleId> {
        self.open_decisions().map(|note| note.rule.clone()).collect()
    }

    /// Records those of the rules that the plan has a decision for. `-bump-revision=0` counts as one.
    pub(crate) fn accept(&mut self, rules: &BTreeSet<RuleId>) {
        let open = self.open_rules();
        let by_option = (self.restore_choices.bump_revision == Some(0)).then(|| PlanRule::RevisionsGoBack.into());
        self.accepted.extend(by_option.filter(|rule| open.contains(rule)));
        self.accepted.extend(open.intersection(rules).cloned());
    }

    /// Returns the options that accept every decision of the plan.
    pub(crate) fn accept_options(&self) -> Vec<String> {
        accept_options(&self.decisions().map(|note| note.rule.clone()).collect())
    }

    /// Refuses each open decision. `command` must go ahead with all of them, so that one more command is enough.
    pub(crate) fn require_decided(&self, command: impl Fn() -> Invocation) -> Result<(), Vec<Refusal>> {
        let refuse = |note: &Note| {
            let rule = note.plan_rule().map(|rule| &rule.definition().rule);
            let mut refusal = note
                .clone()
                .expected(rule.map(|rule| rule.why.trim_end_matches('.')).unwrap_or_default())
                .or_fix(|| rule.map(|rule| (rule.fix)()).unwrap_or_default());
            refusal.extend_fix(fix!(". If you accept the risk, run ", command()));
            refusal
        };
        let refusals: Vec<Refusal> = self.open_decisions().map(refuse).collect();
        if refusals.is_empty() { Ok(()) } else { Err(refusals) }
    }
}

pub(crate) fn accept_options(rules: &BTreeSet<RuleId>) -> Vec<String> {
    rules.iter().map(|rule| format!("-accept={rule}")).collect()
}
