//! The progress, result and report of a rehearsal.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::{Value, json};

use crate::session::rehearse::{Phase, PhaseKind, Rehearsal};
use crate::view::prelude::*;
use crate::view::report::render;
use crate::view::terminal::words::milliseconds;

const TEMPLATE: &str = include_str!("report/rehearsal.html.j2");
/// The lines of a failed phase's output that a terminal shows. The report has more.
const OUTPUT_LINES: usize = 20;

fn title(kind: PhaseKind) -> &'static str {
    match kind {
        PhaseKind::Restore => "restore the clone",
        PhaseKind::Apply => "apply the change",
        PhaseKind::Rollback => "roll back",
        PhaseKind::CheckBefore => "check before the change",
        PhaseKind::CheckMixed => "check with mixed versions",
        PhaseKind::CheckRolledBack => "check after the rollback",
        PhaseKind::CheckAfter => "check after the change",
    }
}

/// For example "m1, m2 on 3.5.33; m3 on 3.4.45".
fn versions(phase: &Phase) -> String {
    let mut members: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for (name, version) in &phase.versions {
        members.entry(version).or_default().push(name.as_str());
    }
    let groups = members.iter().rev().map(|(version, names)| format!("{} on {version}", names.join(", ")));
    if members.is_empty() { "no member serves".to_owned() } else { groups.collect::<Vec<_>>().join("; ") }
}

fn outcome(phase: &Phase) -> String {
    match (&phase.failure, &phase.skipped) {
        (Some(why), _) => format!("failed: {why}"),
        (None, Some(why)) => format!("skipped: {why}"),
        (None, None) => "passed".to_owned(),
    }
}

fn verdict(rehearsal: &Rehearsal) -> String {
    let Rehearsal { from, to, phases, .. } = rehearsal;
    let change = if from == to { format!("on {to}") } else { format!("of {from} -> {to}") };
    if let Some(failed) = phases.iter().find(|phase| phase.failure.is_some()) {
        return format!("Rehearsal {change} failed at \"{}\" ({}).", title(failed.kind), versions(failed));
    }
    let checked = phases.iter().any(|phase| phase.kind.check_name().is_some());
    let rolled_back = phases.iter().any(|phase| phase.kind == PhaseKind::Rollback && phase.skipped.is_none());
    let scope = match (checked, rolled_back) {
        (true, true) => "with a check and a rollback",
        (true, false) => "with a check",
        (false, true) => "with a rollback but no check",
        (false, false) => "without a check",
    };
    let note = if rehearsal.changed_nothing() { " The spec declares no change, so none was tried." } else { "" };
    format!("Rehearsal {change} passed, {scope}.{note}")
}

fn tone(passed: bool) -> Tone {
    if passed { Tone::Good } else { Tone::Bad }
}

pub(crate) fn start_text(plan: &Plan, style: Style) -> String {
    let mut page = Page::new(style);
    let text = format!("Rehearsing on a private clone of cluster {}. The live cluster is only read.", plan.cluster);
    page.text(0, Tone::Strong, &text);
    page.finish()
}

pub(crate) fn phase_start_text(kind: PhaseKind, style: Style) -> String {
    let mut page = Page::new(style);
    page.blank();
    page.text(0, Tone::Strong, &format!("Clone: {}", title(kind)));
    page.finish()
}

pub(crate) fn phase_end_text(phase: &Phase, style: Style) -> String {
    let mut page = Page::new(style);
    if phase.failure.is_some() {
        let lines: Vec<&str> = phase.output.lines().collect();
        for line in &lines[lines.len().saturating_sub(OUTPUT_LINES)..] {
            page.verbatim(4, Tone::Plain, line);
        }
    }
    let text = format!("{} ({}; {})", outcome(phase), milliseconds(phase.took_ms), versions(phase));
    page.text(2, tone(phase.failure.is_none()), &text);
    page.finish()
}

fn script(dir: &Path, name: &str, arguments: &[&str]) -> Again {
    let arguments = arguments.iter().map(|&word| word.to_owned());
    Again {
        words: std::iter::once(dir.join(name).display().to_string()).chain(arguments).collect(),
        untold: Vec::new(),
    }
}

pub(crate) fn text(rehearsal: &Rehearsal, style: Style) -> String {
    let mut page = Page::new(style);
    page.blank();
    page.text(0, tone(rehearsal.passed), &verdict(rehearsal));
    if !rehearsal.omitted_options.is_empty() {
        page.text(0, Tone::Faint, &format!("The clone ran without {}.", rehearsal.omitted_options.join(", ")));
    }
    page.verbatim(0, Tone::Plain, &format!("Report: {}", rehearsal.report.display()));
    let Some(dir) = &rehearsal.kept else {
        page.text(0, Tone::Faint, "The clone is removed. The live cluster was not changed.");
        return page.finish();
    };
    page.blank();
    page.text(0, Tone::Plain, "The clone is still running, with a copy of the data. To run a command in its network:");
    script(dir, "run", &["etcdctl", "member", "list"]).write(&mut page);
    page.text(0, Tone::Plain, "To remove it:");
    script(dir, "remove", &[]).write(&mut page);
    page.finish()
}

/// What a plan says about the rehearsal of its change.
pub(crate) fn mention_text(rehearsal: &Rehearsal, style: Style) -> String {
    let mut page = Page::new(style);
    page.blank();
    let text = format!("{} It ran at {}.", verdict(rehearsal), rehearsal.at);
    page.text(0, tone(rehearsal.passed), &text);
    page.verbatim(0, Tone::Faint, &format!("Report: {}", rehearsal.report.display()));
    page.finish()
}

pub(crate) fn json(rehearsal: &Rehearsal) -> Value {
    Output::Rehearsal { rehearsal }.to_value()
}

/// Renders the report. Fails only if the built-in template is invalid.
pub(crate) fn html(rehearsal: &Rehearsal) -> Result<String, String> {
    let phase = |phase: &Phase| {
        let unexpected = phase
            .unexpected
            .iter()
            .flat_map(|log| log.lines.iter().map(move |line| format!("{}: {}\n", log.member, line.text)));
        json!({
            "title": title(phase.kind),
            "outcome": outcome(phase),
            "failed": phase.failure.is_some(),
            "versions": versions(phase),
            "took": milliseconds(phase.took_ms),
            "stall": phase.stall_ms.map(milliseconds).unwrap_or_default(),
            "output": { "verbatim": phase.output },
            "unexpected": { "verbatim": unexpected.collect::<String>() },
        })
    };
    let context = json!({
        "rehearsal": rehearsal,
        "verdict": verdict(rehearsal),
        "phases": rehearsal.phases.iter().map(phase).collect::<Vec<_>>(),
        "made_by": env!("CARGO_PKG_VERSION"),
    });
    render(TEMPLATE, context)
}
