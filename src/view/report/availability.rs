//! Client availability in the report: a strip for each member over the whole run, and figures for each step.

use serde_json::{Value, json};

use crate::execute::interfaces::availability::{Mark, Measured, Strip};
use crate::view::progress::availability::{run_sentence, stall_sentence};
use crate::view::progress::summary::RunSummary;
use crate::view::terminal::words::{grouped, milliseconds};

const STEPS_ONLY_NOTE: &str =
    "The run ended before its overall figures were recorded. These figures cover only the completed steps.";

/// Returns null if availability was not probed. For a run that died, only the completed steps are available.
pub fn availability(summary: &RunSummary, took_ms: u64) -> Value {
    let steps = summary.steps().into_iter().filter_map(|step| {
        let observed = step.availability.as_ref()?;
        Some(json!({ "number": step.step.0, "title": step.title, "seen": figures(observed) }))
    });
    let steps: Vec<Value> = steps.collect();
    let Some(answers) = &summary.run.availability else {
        let steps_only = json!({
            "text": STEPS_ONLY_NOTE, "stall": null, "lanes": [], "key": [], "marks": [],
            "steps": steps, "members": [], "whole": null,
        });
        return if steps.is_empty() { Value::Null } else { steps_only };
    };
    let strips = answers.strip.as_ref().map(|strip| lanes(strip, took_ms)).unwrap_or_default();
    let members = answers.members.iter().map(|(name, observed)| json!({ "name": name, "seen": figures(observed) }));
    let key = Mark::ALL.into_iter().filter(|mark| *mark != Mark::NotAsked);
    let key = key.map(legend).map(|(kind, text)| json!({ "kind": kind, "text": text }));
    json!({
        "text": run_sentence(&summary.run, answers),
        "stall": stall_sentence(summary, answers),
        "lanes": strips,
        "key": key.collect::<Vec<_>>(),
        "marks": (0..=4u64).map(|quarter| milliseconds(took_ms * quarter / 4)).collect::<Vec<_>>(),
        "steps": steps,
        "members": members.collect::<Vec<_>>(),
        "whole": figures(&answers.cluster),
    })
}

fn figures(observed: &Measured) -> Value {
    let time = |ms: Option<u64>| ms.map_or_else(|| "–".to_owned(), milliseconds);
    json!({
        "tries": grouped(observed.tries),
        "errors": grouped(observed.errors),
        "half": time(observed.p50_ms),
        "most": time(observed.p99_ms),
        "stall": milliseconds(observed.stall_ms),
    })
}

fn lanes(strip: &Strip, took_ms: u64) -> Vec<Value> {
    // The strip and the journal both start with the run. Anything after the last entry is not drawn.
    let percent = |ms: u64| (ms.min(took_ms) as f64) * 100.0 / (took_ms.max(1) as f64);
    let lane = |(name, letters): (&crate::units::MemberName, &String)| {
        // Unknown time stays blank.
        let marks: Vec<Mark> = letters.chars().map(|letter| Mark::of_letter(letter).unwrap_or_default()).collect();
        let mut spans = Vec::new();
        let mut place = 0;
        for same in marks.chunk_by(|one, next| one == next) {
            let from = place as u64 * strip.cell_ms;
            let to = (place + same.len()) as u64 * strip.cell_ms;
            place += same.len();
            let left = percent(from);
            let width = percent(to) - percent(from);
            if same[0] != Mark::NotAsked && width >= 0.01 {
                let (kind, label) = legend(same[0]);
                spans.push(json!({
                    "kind": kind,
                    "left": format!("{left:.2}"),
                    "width": format!("{width:.2}"),
                    "text": format!("{label}, from {} to {}", milliseconds(from), milliseconds(to)),
                }));
            }
        }
        json!({ "name": name, "spans": spans })
    };
    strip.members.iter().map(lane).collect()
}

/// Returns the CSS class and the label of a mark.
fn legend(mark: Mark) -> (&'static str, &'static str) {
    match mark {
        Mark::NotAsked => ("", "not probed"),
        Mark::Answered => ("answered", "under 100 ms"),
        Mark::Slow => ("slow", "100 ms or more"),
        Mark::VerySlow => ("slower", "500 ms or more"),
        Mark::Failed => ("none", "no response"),
    }
}
