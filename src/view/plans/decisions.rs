//! A plan's decisions, apart from its warnings.

use serde::Serialize;

use crate::plan::model::{Note, Plan};
use crate::units::{MemberName, RuleId};
use crate::view::plans::merge::{merged_notes, write_diffs_of};
use crate::view::terminal::page::{Page, Tone};

#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Decision"))]
pub(crate) struct DecisionEntry<'a> {
    /// The name that `-accept` takes.
    rule: &'a RuleId,
    member: Option<&'a MemberName>,
    text: String,
    accepted: bool,
    /// The file changes that quorate would make if the spec allowed them, in `diff -u` format.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    diff: &'a [String],
}

pub(in crate::view) fn entries(plan: &Plan) -> Vec<DecisionEntry<'_>> {
    let entries = plan.decisions().map(|note| DecisionEntry {
        rule: &note.rule,
        member: note.member.as_ref(),
        text: note.paragraph().to_plain_text(),
        accepted: plan.is_accepted(&note.rule),
        diff: &note.diff,
    });
    entries.collect()
}

/// Returns the warnings that need no acceptance.
pub(super) fn plain_warnings(plan: &Plan) -> Vec<Note> {
    plan.warnings.iter().filter(|note| plan.is_empty() || !note.is_decision()).cloned().collect()
}

/// Returns the label and the text of each decision.
pub(super) fn labeled(plan: &Plan) -> Vec<(&'static str, String)> {
    let decisions: Vec<Note> = plan.decisions().cloned().collect();
    let line = |(text, note): (String, &Note)| (label(plan, note), format!("{text} ({})", note.rule));
    merged_notes(&decisions).into_iter().map(line).collect()
}

fn label(plan: &Plan, decision: &Note) -> &'static str {
    if plan.is_accepted(&decision.rule) { "Accepted:" } else { "Decision:" }
}

pub(super) fn write_decisions(page: &mut Page, plan: &Plan) {
    let decisions: Vec<Note> = plan.decisions().cloned().collect();
    for (text, note) in merged_notes(&decisions) {
        page.hanging(0, Tone::Bad, label(plan, note), &format!("{text} ({})", note.rule));
        write_diffs_of(page, note, &decisions);
    }
}

/// Returns what the user accepts with the name of this rule.
pub(crate) fn decision_text(plan: &Plan, rule: &RuleId) -> String {
    let notes: Vec<Note> = plan.decisions().filter(|note| note.rule == *rule).cloned().collect();
    let texts: Vec<String> = merged_notes(&notes).into_iter().map(|(text, _)| text).collect();
    let text = texts.join(". ");
    let begins_with_name = plan.declared.members.iter().any(|member| text.starts_with(member.name.as_str()));
    if begins_with_name { text } else { crate::view::terminal::words::sentence(&text) }
}
