//! Describes availability and elapsed time during a run.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::execute::event::MemberStrip;
use crate::execute::interfaces::availability::{Answers, Measured, Strip};
use crate::journal::RunState;
use crate::plan::model::{Plan, StepId};
use crate::session::frontend::Completed;
use crate::spec::model::Probe;
use crate::units::escape::escape;
use crate::units::{MemberName, Span};
use crate::view::progress::members::MemberLabel;
use crate::view::progress::summary::RunSummary;
use crate::view::terminal::page::{Style, Tone, paint};
use crate::view::terminal::words::{count, grouped, milliseconds, span};

/// Shorter stalls are not reported while the run is in progress.
const MIN_STALL_MS: u64 = 1000;

/// Width of a member's state in the live view.
const STATE_WIDTH: usize = 24;
/// Width of the longest description of a response.
const RESPONSE_WIDTH: usize = 24;

fn noun(probe: Probe) -> &'static str {
    match probe {
        Probe::Read | Probe::Off => "reads",
        Probe::Write => "writes",
    }
}

/// `1,204 reads through 3 members, 41 failed (m1 12, m2 14, m3 15); p50 2 ms, p99 14 ms`.
pub(in crate::view) fn answers_sentence(answers: &Answers) -> String {
    sentence(answers, &BTreeMap::new())
}

/// The same for a whole run. A member is down on purpose during its own turn, so its failures there do not count.
pub(in crate::view) fn run_sentence(run: &RunState, answers: &Answers) -> String {
    let mut intended: BTreeMap<&MemberName, u64> = BTreeMap::new();
    for step in run.plan.steps().filter(|step| run.has_done(step.id)) {
        let Some(member) = step.action.subject() else { continue };
        *intended.entry(member).or_default() += run.step(step.id).failed_requests.get(member).unwrap_or(&0);
    }
    sentence(answers, &intended)
}

fn sentence(answers: &Answers, intended: &BTreeMap<&MemberName, u64>) -> String {
    let Answers { probe, cluster, members, .. } = answers;
    let through = count(members.len(), "member");
    let failed = members.iter().filter_map(|(name, measured)| {
        let errors = measured.errors.saturating_sub(*intended.get(name).unwrap_or(&0));
        (errors > 0).then_some((name, errors))
    });
    let failed: Vec<(&MemberName, u64)> = failed.collect();
    let each: Vec<String> = failed.iter().map(|(name, errors)| format!("{name} {}", grouped(*errors))).collect();
    let except = if intended.values().any(|errors| *errors > 0) { " outside a member's own turn" } else { "" };
    let failures = match failed.iter().map(|(_, errors)| errors).sum() {
        0 => format!("none failed{except}"),
        errors => format!("{} failed{except} ({})", grouped(errors), each.join(", ")),
    };
    let latency = latency(cluster).map(|latency| format!("; {latency}")).unwrap_or_default();
    let unknown = match answers.strip.as_ref().map_or(0, Strip::unknown_ms) {
        short if short < MIN_STALL_MS => String::new(),
        long => format!("; unknown for about {}, in which the controller could not measure", milliseconds(long)),
    };
    format!("{} {} through {through}, {failures}{latency}{unknown}", grouped(cluster.tries), noun(*probe))
}

fn latency(measured: &Measured) -> Option<String> {
    let p50 = measured.p50_ms?;
    let p99 = measured.p99_ms?;
    Some(format!("p50 {}, p99 {}", milliseconds(p50), milliseconds(p99)))
}

/// `longest cluster-wide stall 131 ms, 12.4 s after the start, in step 6`.
pub(in crate::view) fn stall_sentence(summary: &RunSummary, answers: &Answers) -> Option<String> {
    let at = answers.cluster.stalled_at_ms?;
    let has_stall = |step: &&crate::view::progress::summary::StepSummary| {
        step.availability.as_ref().is_some_and(|measured| measured.stalled_at_ms == Some(at))
    };
    let steps = summary.steps();
    let longest =
        steps.iter().filter(has_stall).max_by_key(|step| step.availability.as_ref().map(|measured| measured.stall_ms));
    let step = longest.map(|step| format!(", in step {}", step.step.0)).unwrap_or_default();
    Some(format!(
        "longest cluster-wide stall {}, {} after the start{step}",
        milliseconds(answers.cluster.stall_ms),
        milliseconds(at)
    ))
}

/// Describes a step's availability if the whole cluster stalled, or if a member other than `current` failed requests.
pub(in crate::view) fn unusual(answers: &Answers, current: Option<&MemberName>) -> Option<String> {
    let others = answers.members.iter().filter(|(name, measured)| Some(*name) != current && measured.errors > 0);
    let others: Vec<String> = others
        .map(|(name, measured)| format!("{name} {} of {}", grouped(measured.errors), grouped(measured.tries)))
        .collect();
    let stall = answers.cluster.stall_ms;
    let stalled = (stall >= MIN_STALL_MS).then(|| format!("no member responded for {}", milliseconds(stall)));
    let failed = (!others.is_empty()).then(|| format!("failed {}: {}", noun(answers.probe), others.join(", ")));
    let parts: Vec<String> = stalled.into_iter().chain(failed).collect();
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// Reports that a stall exceeded `max_stall`.
pub(in crate::view) fn stall_too_long(step: Option<StepId>, stalled_ms: u64, bound_ms: u64) -> String {
    let step = step.map(|step| format!(" in step {}", step.0)).unwrap_or_default();
    format!(
        "no member responded for {stalled_ms} ms{step}, and max_stall is {}: stopping at the next safe point",
        milliseconds(bound_ms)
    )
}

/// The estimates of the current run and of the later rungs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Expected {
    pub(in crate::view) before: Completed,
    run: Span,
    rungs_after: usize,
    after: Span,
}

impl Expected {
    pub(in crate::view) fn new(plan: &Plan) -> Self {
        let after = plan.later.iter().map(|later| later.estimate.duration()).sum::<Duration>();
        Self {
            before: Completed::default(),
            run: plan.summary.estimate,
            rungs_after: plan.later.len(),
            after: Span::from(after),
        }
    }
}

/// The elapsed and estimated time. A multi-version upgrade shows its total first, then the current rung.
pub(in crate::view) fn time_line(elapsed: Duration, expected: &Expected, style: Style) -> String {
    let Expected { before, run, rungs_after, after } = *expected;
    let of_about =
        |took: Duration, expected| format!("{} of about {}", milliseconds(took.as_secs() * 1000), span(expected));
    let mut text = of_about(elapsed, run);
    if before.rungs + rungs_after > 0 {
        let all = Span::from(before.took + run.duration() + after.duration());
        let rung = before.rungs + 1;
        let rungs = before.rungs + 1 + rungs_after;
        text = format!("{}; stage {rung} of {rungs}: {text}", of_about(before.took + elapsed, all));
    }
    paint(style.color, Tone::Faint, &text)
}

/// Shortens a name to `width` columns. Its start and end are kept, because either may distinguish it.
pub(in crate::view) fn short_name(member: &MemberName, width: usize) -> String {
    const BETWEEN: &str = "..";
    let name: Vec<char> = escape(member.as_str()).chars().collect();
    if name.len() <= width {
        return name.into_iter().collect();
    }
    let kept = width.saturating_sub(BETWEEN.len());
    let end = &name[name.len() - kept / 2..];
    name[..kept - kept / 2].iter().chain(&BETWEEN.chars().collect::<Vec<_>>()).chain(end).collect()
}

/// One member in the live view: its name, its state, and how it responds to the availability probe.
pub(super) fn member_line(name: &str, state: &MemberLabel, probe: Option<&MemberStrip>, style: Style) -> String {
    let is_last_seen = state.is_last_seen;
    let state = state.text.as_str();
    let Some(probe) = probe else { return format!("{name}  {state}") };
    let (tone, response) = match (probe.silent_ms, probe.took_ms) {
        (Some(silent), _) if silent >= MIN_STALL_MS => {
            (Tone::Bad, format!("no response for {}", milliseconds(silent / 1000 * 1000)))
        }
        (Some(_), Some(took)) => (Tone::Good, format!("responds in {}", milliseconds(took))),
        _ => (Tone::Faint, "no response yet".to_owned()),
    };
    // The version that a member last ran says nothing once it has stopped responding.
    let state = if tone == Tone::Bad && is_last_seen { "" } else { state };
    let response = paint(style.color, tone, &response);
    if style.width >= name.chars().count() + STATE_WIDTH + RESPONSE_WIDTH + 6 {
        format!("{name}  {state:<STATE_WIDTH$}  {response}")
    } else if tone == Tone::Bad || state.is_empty() {
        format!("{name}  {response}")
    } else {
        format!("{name}  {state}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::name;
    use crate::view::terminal::page::Color;

    fn measured(tries: u64, errors: u64, stall_ms: u64) -> Measured {
        Measured {
            tries,
            errors,
            p50_ms: Some(2),
            p99_ms: Some(14),
            stall_ms,
            stalled_at_ms: Some(12_400),
            ..Default::default()
        }
    }

    fn answers(of: &[(&str, u64)], stall_ms: u64) -> Answers {
        let members: BTreeMap<_, _> =
            of.iter().map(|(member, errors)| (name(member), measured(40, *errors, 900))).collect();
        let errors = of.iter().map(|(_, errors)| errors).sum();
        Answers { probe: Probe::Read, cluster: measured(40 * of.len() as u64, errors, stall_ms), members, strip: None }
    }

    #[test]
    fn the_figures_make_one_sentence() {
        assert_eq!(
            answers_sentence(&answers(&[("m1", 0), ("m2", 12), ("m3", 3)], 131)),
            "120 reads through 3 members, 15 failed (m2 12, m3 3); p50 2 ms, p99 14 ms"
        );
        assert_eq!(
            answers_sentence(&answers(&[("m1", 0)], 131)),
            "40 reads through 1 member, none failed; p50 2 ms, p99 14 ms"
        );
    }

    #[test]
    fn failures_during_a_member_s_own_turn_are_not_counted() {
        let measured = answers(&[("m1", 9), ("m2", 12)], 131);
        let text = |of_m2| sentence(&measured, &[(&name("m1"), 9), (&name("m2"), of_m2)].into());
        assert!(text(12).contains("members, none failed outside a member's own turn; p50"), "{}", text(12));
        assert!(text(10).contains("members, 2 failed outside a member's own turn (m2 2); p50"), "{}", text(10));
    }

    #[test]
    fn failures_of_the_current_member_are_not_unusual() {
        let quiet = answers(&[("m1", 9), ("m2", 0)], 999);
        assert_eq!(unusual(&quiet, Some(&name("m1"))), None);
        assert_eq!(unusual(&quiet, Some(&name("m2"))).unwrap(), "failed reads: m1 9 of 40");
        let stalled = answers(&[("m1", 9), ("m2", 1)], 1_300);
        assert_eq!(
            unusual(&stalled, Some(&name("m1"))).unwrap(),
            "no member responded for 1.3 s; failed reads: m2 1 of 40"
        );
    }

    fn probe(silent_ms: Option<u64>) -> MemberStrip {
        MemberStrip { member: name("m1"), letters: String::new(), cell_ms: 500, took_ms: Some(12), silent_ms }
    }

    #[test]
    fn a_member_line_describes_the_response_in_words() {
        let line = |silent, style| member_line("m1", &"stopping".to_owned().into(), Some(&probe(silent)), style);
        assert_eq!(line(Some(9), Style::plain(80)), "m1  stopping                  responds in 12 ms");
        assert!(line(None, Style::plain(80)).ends_with("  no response yet"));
        let plain = line(Some(2_300), Style::plain(80));
        assert!(plain.ends_with("  no response for 2 s"), "{plain}");
        let colored = line(Some(2_300), Style { width: 80, color: Color::On });
        assert_ne!(colored, plain);
        assert_eq!(console::strip_ansi_codes(&colored), plain);
    }

    #[test]
    fn a_narrow_line_shows_the_state_unless_the_member_is_unresponsive() {
        let line = |silent| member_line("m1", &"runs 3.2.32".to_owned().into(), Some(&probe(silent)), Style::plain(40));
        assert_eq!(line(Some(9)), "m1  runs 3.2.32");
        assert_eq!(line(Some(2_300)), "m1  no response for 2 s");
    }

    #[test]
    fn a_long_name_keeps_its_start_and_end() {
        assert_eq!(short_name(&name("etcd-1.production.eu-central-1.example.com"), 24), "etcd-1.prod..example.com");
        assert_eq!(short_name(&name("etcd-1"), 6), "etcd-1");
    }

    #[test]
    fn a_multi_version_upgrade_shows_its_total_and_its_rung() {
        let line = |before, rungs_after| {
            let expected = Expected { before, run: Span::from_secs(40), rungs_after, after: Span::from_secs(120) };
            time_line(Duration::from_millis(12_900), &expected, Style::plain(80))
        };
        assert_eq!(line(Completed::default(), 0), "12 s of about 40 s");
        let first = line(Completed::default(), 2);
        assert_eq!(first, "12 s of about 2 min 40 s; stage 1 of 3: 12 s of about 40 s");
        let third = line(Completed { rungs: 2, took: Duration::from_secs(200) }, 1);
        assert_eq!(third, "3 min 32 s of about 6 min; stage 3 of 4: 12 s of about 40 s");
    }
}
