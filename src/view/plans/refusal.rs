//! Why there is no plan, and other reasons to stop before the first step: all of them at once.

use crate::plan::model::Refusal;
use crate::view::plans::step::diff_tone;
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::{count, whom};

const LABEL: usize = 8;
/// The rule that a saved plan is held to.
pub(in crate::view) const STALE: &str = "saved-plan-holds";

/// Every reason why there is no plan.
#[must_use]
pub fn refusals_text(cluster: &str, refusals: &[Refusal], style: Style) -> String {
    let mut page = Page::new(style);
    let mut reasons: Vec<&Refusal> = refusals.iter().collect();
    reasons.sort();
    page.text(0, Tone::Bad, &format!("Refused: there is no safe plan for cluster {cluster}."));
    let grouped = grouped(&reasons);
    for (place, group) in grouped.iter().enumerate() {
        page.blank();
        write_refusals(&mut page, place + 1, group);
    }
    page.blank();
    let last = format!("{} Nothing was changed.", sentence(grouped.len()));
    page.text(0, Tone::Strong, &last);
    page.finish() + &more_about(reasons.iter().map(|reason| reason.rule.as_str()), style)
}

/// Where to read on: the first of the rules, and that there are others. Nothing where there is none.
#[must_use]
pub fn more_about<'a>(rules: impl IntoIterator<Item = &'a str>, style: Style) -> String {
    let mut rules = rules.into_iter();
    let Some(first) = rules.next() else { return String::new() };
    let (of, other) = if rules.any(|rule| rule != first) { ("each", ", and so on") } else { ("it", "") };
    let mut page = Page::new(style);
    page.text(0, Tone::Faint, &format!("More about {of}: quorate explain {first}{other}"));
    page.finish()
}

fn sentence(number: usize) -> String {
    format!("{} to refuse, listed above.", count(number, "reason", "reasons"))
}

/// Those that say the same of several members, or of several options, together: what is to be done stands there once.
fn grouped<'r>(reasons: &[&'r Refusal]) -> Vec<Vec<&'r Refusal>> {
    let mut groups: Vec<Vec<&Refusal>> = Vec::new();
    for reason in reasons {
        let says_the_same = |group: &&mut Vec<&Refusal>| {
            group.first().is_some_and(|first| {
                (&first.rule, &first.must, &first.fix, &first.source)
                    == (&reason.rule, &reason.must, &reason.fix, &reason.source)
                    && first.diff.is_empty()
                    && reason.diff.is_empty()
            })
        };
        match groups.iter_mut().find(says_the_same) {
            Some(group) => group.push(reason),
            None => groups.push(vec![reason]),
        }
    }
    groups
}

fn write_refusals(page: &mut Page, number: usize, group: &[&Refusal]) {
    let Some(refusal) = group.first() else { return };
    let whom = |refusal: &Refusal| whom(refusal.member.as_ref(), refusal.host.as_deref());
    let number = number.to_string();
    let head = match group.len() {
        1 => format!("{}: {}", whom(refusal), refusal.rule),
        times => format!("{}, {times} times", refusal.rule),
    };
    page.row(2, &[cell(Tone::Bad, &number, 4)], Tone::Strong, &head);
    for (place, one) in group.iter().enumerate() {
        let label = if place == 0 { "seen" } else { "" };
        let seen = if group.len() == 1 { one.seen.clone() } else { format!("{}: {}", whom(one), one.seen) };
        page.row(6, &[cell(Tone::Faint, label, LABEL)], Tone::Plain, &seen);
    }
    for (label, text) in [("rule", &refusal.must), ("do", &refusal.fix)] {
        page.row(6, &[cell(Tone::Faint, label, LABEL)], Tone::Plain, text);
    }
    for line in &refusal.diff {
        page.verbatim(6 + LABEL, diff_tone(line), line);
    }
    if let Some(source) = &refusal.source {
        page.row(6, &[cell(Tone::Faint, "source", LABEL)], Tone::Faint, source);
    }
}

/// A saved plan that no longer fits what is there.
#[must_use]
pub fn stale_text(differences: &[String], anew: &str, style: Style) -> String {
    let mut page = Page::new(style);
    page.text(0, Tone::Bad, "Refused: the saved plan was made for another state of the cluster.");
    page.blank();
    for difference in differences {
        page.row(2, &[cell(Tone::Warn, "-", 2)], Tone::Plain, difference);
    }
    page.blank();
    let last = format!(
        "{} since the plan was made. Nothing was changed. Make a new one: {anew}",
        count(differences.len(), "difference", "differences")
    );
    page.text(0, Tone::Strong, &last);
    page.finish() + &more_about([STALE], style)
}

/// An error with a rule behind it, which `explain` knows.
#[must_use]
pub fn ruled_error_text(message: &str, todo: &[String], rule: &str, style: Style) -> String {
    let mut page = Page::new(style);
    page.text(2, Tone::Faint, &format!("More about it: quorate explain {rule}"));
    error_text(message, todo, style) + &page.finish()
}

/// An error with what to do about it.
#[must_use]
pub fn error_text(message: &str, todo: &[String], style: Style) -> String {
    let mut page = Page::new(style);
    let mut lines = message.lines();
    page.row(0, &[cell(Tone::Bad, "Error:", 7)], Tone::Plain, lines.next().unwrap_or("no message"));
    for line in lines {
        page.text(2, Tone::Plain, line);
    }
    for what in todo {
        page.row(2, &[cell(Tone::Strong, "do:", 4)], Tone::Plain, what);
    }
    page.finish()
}
