//! Root causes with their evidence and cures.

use crate::health::causes::{Cause, Cure, CureAction};
use crate::view::suggested::Line;
use crate::view::terminal::page::{Page, Style, Tone, cell};

/// Without `-verbose`, a cause shows this many pieces of evidence, and this many characters of each.
const MAX_EVIDENCE: usize = 3;
const MAX_EVIDENCE_LENGTH: usize = 170;

pub(crate) fn causes_text(causes: &[Cause], style: Style) -> String {
    let mut page = Page::new(style);
    write_causes(&mut page, causes, false);
    page.finish()
}

/// Causes that follow each other and have the same cures show them once.
pub(in crate::view) fn write_causes(page: &mut Page, causes: &[Cause], verbose: bool) {
    for group in causes.chunk_by(|one, next| one.cures == next.cures) {
        page.paragraph_break();
        for cause in group {
            page.hanging(0, Tone::Bad, "Cause:", &format!("{}.", cause.summary));
            for evidence in cause.evidence.iter().take(if verbose { usize::MAX } else { MAX_EVIDENCE }) {
                let end = evidence.char_indices().nth(MAX_EVIDENCE_LENGTH).filter(|_| !verbose);
                page.text(
                    2,
                    Tone::Faint,
                    &end.map_or_else(|| evidence.clone(), |(end, _)| format!("{}…", &evidence[..end])),
                );
            }
        }
        page.blank();
        write_cures(page, &group[0].cures);
    }
}

pub(in crate::view) fn write_cures(page: &mut Page, cures: &[Cure]) {
    for (index, cure) in cures.iter().enumerate() {
        page.advice(2, cell(Tone::Strong, if index == 0 { "Fix:" } else { "Or:" }, 5), cure_lines(cure));
    }
}

/// Returns the cure as prose, with each command of quorate on a line of its own.
pub(super) fn cure_lines(cure: &Cure) -> Vec<Line> {
    let mut lines = Vec::new();
    let mut clauses = Vec::from_iter(cure.when.clone());
    for (index, step) in cure.steps.iter().enumerate() {
        let then = if index == 0 { "" } else { "then " };
        match (&step.action, &step.command) {
            (CureAction::Command { .. }, Some(command)) => {
                clauses.push(format!("{then}run "));
                lines.extend([Line::Prose(clauses.join(", ")), Line::Command(command.clone())]);
                clauses = Vec::from_iter(step.note.clone());
            }
            _ => clauses.push(format!("{then}{}", step.text)),
        }
    }
    let sentence = (!clauses.is_empty()).then(|| format!("{}.", clauses.join(", ")));
    let rest: Vec<String> = sentence.into_iter().chain(cure.risk.clone()).collect();
    lines.extend((!rest.is_empty()).then(|| Line::Prose(rest.join(" "))));
    if let Some(Line::Prose(text)) = lines.first_mut()
        && let Some(first) = text.get_mut(..1)
    {
        first.make_ascii_uppercase();
    }
    lines
}
