//! The results of the checks: all refusals, warnings and passes, not only the first.

use crate::observe::inventory::MemberView;
use crate::plan::model::{Check, CheckOutcome, Note, Refusal};
use crate::plan::rules::RuleName;
use crate::units::{MemberName, one_line};

/// Collects the results of the checks during planning.
#[derive(Debug, Default)]
pub struct Findings {
    pub refusals: Vec<Refusal>,
    pub checks: Vec<Check>,
    pub warnings: Vec<Note>,
}

/// The text of a refusal, in display order: what was observed, what is expected, and the fix.
pub struct RefusalText {
    pub seen: String,
    pub must: String,
    pub fix: String,
}

impl RefusalText {
    /// Prefers the underlying error's hints, if there are any, to the rule's default.
    pub fn with_hints(self, hints: &[String]) -> Self {
        if hints.is_empty() { self } else { Self { fix: format!("{}; then plan again", hints.join("; ")), ..self } }
    }
}

/// Joins names with the matching verb form: `m1 is`, `m1 and m2 are`.
pub fn names_with_verb(names: &[MemberName], singular: &str, plural: &str) -> String {
    match names {
        [] => format!("no member {singular}"),
        [only] => format!("{only} {singular}"),
        [rest @ .., last] => {
            let rest: Vec<&str> = rest.iter().map(MemberName::as_str).collect();
            format!("{} and {last} {plural}", rest.join(", "))
        }
    }
}

impl Findings {
    pub(crate) fn refuse(
        &mut self,
        rule: impl RuleName,
        view: Option<&MemberView>,
        words: RefusalText,
        source: Option<&str>,
    ) {
        let refusal = Refusal {
            rule: rule.rule_name().to_owned(),
            member: view.map(|view| view.name.clone()),
            host: view.map(|view| view.host_label.clone()),
            seen: one_line(&words.seen),
            must: words.must,
            fix: words.fix,
            source: source.map(str::to_owned),
            diff: Vec::new(),
        };
        if !self.refusals.contains(&refusal) {
            self.refusals.push(refusal);
        }
    }

    /// Appends to a refusal, by index, the change that quorate would make if the spec allowed it.
    pub fn propose(&mut self, index: usize, instead: &str, diff: impl Iterator<Item = String>) {
        if let Some(refusal) = self.refusals.get_mut(index) {
            // The addition continues the sentence.
            refusal.fix.truncate(refusal.fix.trim_end_matches('.').len());
            refusal.fix.push_str(instead);
            refusal.diff.extend(diff);
        }
    }

    pub(crate) fn pass(&mut self, rule: impl RuleName, text: impl Into<String>) {
        self.check(rule, CheckOutcome::Passed, text.into());
    }

    pub(crate) fn later(&mut self, rule: impl RuleName, text: impl Into<String>) {
        self.check(rule, CheckOutcome::Later, text.into());
    }

    pub(crate) fn warn(
        &mut self,
        rule: impl RuleName,
        member: Option<&MemberName>,
        text: impl Into<String>,
        source: Option<&str>,
    ) {
        let text = text.into();
        self.warnings.push(Note {
            rule: rule.rule_name().to_owned(),
            member: member.cloned(),
            text,
            source: source.map(str::to_owned),
        });
    }

    fn check(&mut self, rule: impl RuleName, outcome: CheckOutcome, text: String) {
        self.checks.push(Check { rule: rule.rule_name().to_owned(), outcome, text });
    }
}
