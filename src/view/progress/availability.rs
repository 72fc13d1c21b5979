//! What clients met during a run, in words and as a strip.

use std::time::Duration;

use crate::execute::availability::{Answers, Mark, Measured};
use crate::execute::event::MemberStrip;
use crate::plan::model::{Plan, StepId};
use crate::spec::model::Probe;
use crate::units::escape::escape;
use crate::units::{MemberName, Span};
use crate::view::progress::members::{Activity, MemberState};
use crate::view::progress::summary::RunSummary;
use crate::view::terminal::page::{Style, Tone, paint};
use crate::view::terminal::words::{grouped, lasting, milliseconds, span};

/// A stall of the cluster that is told of while a run goes on.
const WORTH_A_LINE_MS: u64 = 1000;

/// Letters of a strip on the terminal, at most, and beside it.
const MOST_LETTERS: usize = 60;
const BESIDE: usize = 26;
/// Room for what is said of the last answer, and for the state of a member.
const LAST_ANSWER: usize = 17;
const STATE: usize = 18;
/// The same where only one of them is shown.
const STATE_ALONE: usize = 28;
/// Columns of a usual terminal.
const USUAL: usize = 80;

fn noun(probe: Probe) -> &'static str {
    match probe {
        Probe::Read | Probe::Off => "reads",
        Probe::Write => "writes",
    }
}

/// `1,204 reads through 3 members, 41 not answered (m1 12, m2 14, m3 15); half within 2 ms, 99 of 100 within 14 ms`.
pub(in crate::view) fn answers_sentence(answers: &Answers) -> String {
    let Answers { probe, cluster, members, .. } = answers;
    let through = match members.len() {
        1 => "1 member".to_owned(),
        number => format!("{number} members"),
    };
    let failed = members.iter().filter(|(_, seen)| seen.errors > 0);
    let each: Vec<String> = failed.map(|(name, seen)| format!("{name} {}", grouped(seen.errors))).collect();
    let not_answered = match cluster.errors {
        0 => "all answered".to_owned(),
        errors => format!("{} not answered ({})", grouped(errors), each.join(", ")),
    };
    let times = times(cluster).map(|times| format!("; {times}")).unwrap_or_default();
    format!("{} {} through {through}, {not_answered}{times}", grouped(cluster.tries), noun(*probe))
}

fn times(seen: &Measured) -> Option<String> {
    let (half, most) = (seen.p50_ms?, seen.p99_ms?);
    Some(format!("half within {}, 99 of 100 within {}", milliseconds(half), milliseconds(most)))
}

/// `longest stall of the cluster 131 ms, 12.4 s after the start, in step 6`.
pub(in crate::view) fn stall_sentence(summary: &RunSummary, answers: &Answers) -> Option<String> {
    let at = answers.cluster.stalled_at_ms?;
    let of_it = |step: &&crate::view::progress::summary::StepSummary| {
        step.availability.as_ref().is_some_and(|seen| seen.stalled_at_ms == Some(at))
    };
    let longest =
        summary.steps.iter().filter(of_it).max_by_key(|step| step.availability.as_ref().map(|seen| seen.stall_ms));
    let step = longest.map(|step| format!(", in step {}", step.step.0)).unwrap_or_default();
    Some(format!(
        "longest stall of the cluster {}, {} after the start{step}",
        milliseconds(answers.cluster.stall_ms),
        milliseconds(at)
    ))
}

/// What is worth a line at the end of a step: members that had nothing done to them did not answer, or nobody did for a while.
pub(in crate::view) fn unusual(answers: &Answers, in_hand: Option<&MemberName>) -> Option<String> {
    let others = answers.members.iter().filter(|(name, seen)| Some(*name) != in_hand && seen.errors > 0);
    let others: Vec<String> =
        others.map(|(name, seen)| format!("{name} {} of {}", grouped(seen.errors), grouped(seen.tries))).collect();
    let stall = answers.cluster.stall_ms;
    let stalled = (stall >= WORTH_A_LINE_MS).then(|| format!("no member answered for {}", milliseconds(stall)));
    let failed = (!others.is_empty()).then(|| format!("{} not answered: {}", noun(answers.probe), others.join(", ")));
    let told: Vec<String> = stalled.into_iter().chain(failed).collect();
    (!told.is_empty()).then(|| told.join("; "))
}

/// No member answered for longer than is borne.
pub(in crate::view) fn stall_too_long(step: Option<StepId>, stalled_ms: u64, bound_ms: u64) -> String {
    let step = step.map(|step| format!(" in step {}", step.0)).unwrap_or_default();
    format!(
        "no member answered for {stalled_ms} ms{step}, and the spec bears {}: the operation in hand is brought to a safe end, \
         then the run stops",
        milliseconds(bound_ms)
    )
}

/// Above the strips of the terminal.
pub(in crate::view) fn legend(style: Style) -> String {
    let whole = ". answered  o 0.1 s  O 0.5 s or more  x not answered  - no answer yet";
    // The last column of a terminal stays free.
    let text =
        if style.width > whole.len() { whole } else { ". answered  o 0.1 s  O 0.5 s  x not answered  - not yet" };
    paint(style.color, Tone::Faint, text)
}

/// The rungs of a climb that are done, and how long they took.
#[derive(Debug, Clone, Copy, Default)]
pub struct Climbed {
    pub rungs: usize,
    pub took: Duration,
}

/// How long a run was thought to take, and those of the rungs that follow.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Expected {
    pub(in crate::view) before: Climbed,
    run: Span,
    rungs_after: usize,
    after: Span,
}

impl Expected {
    pub(in crate::view) fn of(plan: &Plan) -> Self {
        let after = plan.later.iter().map(|later| later.estimate.duration()).sum::<Duration>();
        Self {
            before: Climbed::default(),
            run: plan.summary.estimate,
            rungs_after: plan.later.len(),
            after: Span::from(after),
        }
    }
}

/// How long a run has gone on, and how long it was thought to take; of one of several rungs, the whole climb first.
pub(in crate::view) fn time_line(elapsed: Duration, expected: &Expected, style: Style) -> String {
    let Expected { before, run, rungs_after, after } = *expected;
    let of_about = |took: Duration, expected| format!("{} of about {}", lasting(whole_seconds(took)), span(expected));
    let mut text = of_about(elapsed, run);
    if before.rungs + rungs_after > 0 {
        let all = Span::from(before.took + run.duration() + after.duration());
        let (rung, rungs) = (before.rungs + 1, before.rungs + 1 + rungs_after);
        text = format!("{}; rung {rung} of {rungs}: {text}", of_about(before.took + elapsed, all));
    }
    paint(style.color, Tone::Faint, &text)
}

fn whole_seconds(duration: Duration) -> Duration {
    Duration::from_secs(duration.as_secs())
}

/// A name of at most so many columns. Of a long one begin and end stay: either may be what tells it from the others.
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

/// One member on the terminal: how it answered, when last, and what it is or what is done to it.
pub(in crate::view) fn strip_line(strip: &MemberStrip, name_width: usize, state: &MemberState, style: Style) -> String {
    let (activity, state) = (state.activity, state.text.as_str());
    let name = short_name(&strip.member, name_width);
    let is_silent = strip.silent_ms.is_some_and(|silent| silent >= WORTH_A_LINE_MS);
    // Where there is no room for both, how fast it answers says less than what is done to it.
    let is_narrow = style.width < USUAL && !state.is_empty();
    let beside = match (state.is_empty(), is_narrow) {
        (true, _) => BESIDE,
        (_, true) => STATE_ALONE,
        _ => BESIDE + STATE,
    };
    // What it ran when it was last touched is no news of one that is silent now.
    let state = if is_silent && activity == Activity::Running { "" } else { state };
    let room = style.width.saturating_sub(name_width + beside).clamp(4, MOST_LETTERS);
    let letters: Vec<Mark> = strip.letters.chars().filter_map(Mark::of_letter).collect();
    let shown = &letters[letters.len().saturating_sub(room)..];
    let mut line = format!("{name:<name_width$} {}", " ".repeat(room - shown.len()));
    for same in shown.chunk_by(|one, next| one == next) {
        let text: String = same.iter().map(|mark| mark.letter()).collect();
        line.push_str(&paint(style.color, tone(same[0]), &text));
    }
    line.push(' ');
    let last = last_answer(strip);
    match is_narrow {
        true if is_silent => line + &last,
        true => line + state,
        false if state.is_empty() => line + &last,
        false => format!("{line}{last:<LAST_ANSWER$} {state}"),
    }
}

fn tone(mark: Mark) -> Tone {
    match mark {
        Mark::NotAsked => Tone::Faint,
        Mark::Answered => Tone::Good,
        Mark::Slow | Mark::VerySlow => Tone::Warn,
        Mark::Failed => Tone::Bad,
    }
}

fn last_answer(strip: &MemberStrip) -> String {
    match (strip.silent_ms, strip.took_ms) {
        (Some(silent), _) if silent >= WORTH_A_LINE_MS => {
            format!("no answer for {}", milliseconds(silent / 1000 * 1000))
        }
        (Some(_), Some(took)) => milliseconds(took),
        _ => "no answer yet".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::plan::testing::name;
    use crate::view::terminal::page::Color;

    fn seen(tries: u64, errors: u64, stall_ms: u64) -> Measured {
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
            of.iter().map(|(member, errors)| (name(member), seen(40, *errors, 900))).collect();
        let errors = of.iter().map(|(_, errors)| errors).sum();
        Answers { probe: Probe::Read, cluster: seen(40 * of.len() as u64, errors, stall_ms), members, strip: None }
    }

    #[test]
    fn figures_are_told_in_one_sentence() {
        assert_eq!(
            answers_sentence(&answers(&[("m1", 0), ("m2", 12), ("m3", 3)], 131)),
            "120 reads through 3 members, 15 not answered (m2 12, m3 3); half within 2 ms, 99 of 100 within 14 ms"
        );
        assert_eq!(
            answers_sentence(&answers(&[("m1", 0)], 131)),
            "40 reads through 1 member, all answered; half within 2 ms, 99 of 100 within 14 ms"
        );
    }

    #[test]
    fn a_member_in_hand_that_does_not_answer_is_not_unusual() {
        let quiet = answers(&[("m1", 9), ("m2", 0)], 999);
        assert_eq!(unusual(&quiet, Some(&name("m1"))), None);
        assert_eq!(unusual(&quiet, Some(&name("m2"))).unwrap(), "reads not answered: m1 9 of 40");
        let stalled = answers(&[("m1", 9), ("m2", 1)], 1_300);
        assert_eq!(
            unusual(&stalled, Some(&name("m1"))).unwrap(),
            "no member answered for 1.3 s; reads not answered: m2 1 of 40"
        );
    }

    fn strip(letters: &str, silent_ms: Option<u64>) -> MemberStrip {
        MemberStrip { member: name("m1"), letters: letters.to_owned(), cell_ms: 500, took_ms: Some(12), silent_ms }
    }

    #[test]
    fn a_strip_says_the_same_without_colour() {
        let plain = strip_line(&strip("..oOxx-.", Some(100)), 3, &"".to_owned().into(), Style::plain(40));
        assert_eq!(plain, "m1     ..oOxx-. 12 ms");
        let colour =
            strip_line(&strip("..oOxx-.", Some(100)), 3, &"".to_owned().into(), Style { width: 40, color: Color::On });
        assert!(colour.contains("\u{1b}[1;31mxx\u{1b}[0m"), "{colour:?}");
        assert_eq!(console::strip_ansi_codes(&colour), plain);
    }

    #[test]
    fn what_is_done_to_a_member_stands_beside_its_strip() {
        let line =
            |silent| strip_line(&strip("..xx", silent), 2, &"rollback point".to_owned().into(), Style::plain(80));
        assert!(line(Some(2_300)).ends_with("..xx no answer for 2 s rollback point"));
        assert!(line(Some(9)).ends_with("..xx 12 ms             rollback point"));
        let name = "etcd-prod-eu-west-01";
        let running = MemberState { text: "runs 3.2.32".to_owned(), activity: Activity::Running };
        let narrow = |silent| strip_line(&strip(&".".repeat(30), silent), name.len(), &running, Style::plain(60));
        assert_eq!(narrow(Some(9)), format!("{:<20} {} runs 3.2.32", "m1", ".".repeat(12)));
        assert!(narrow(Some(2_300)).ends_with(". no answer for 2 s"));
    }

    #[test]
    fn a_long_name_leaves_room_for_the_rest() {
        let long = name("etcd-1.production.eu-central-1.example.com");
        assert_eq!(short_name(&long, 24), "etcd-1.prod..example.com");
        assert_eq!(short_name(&name("etcd-1"), 6), "etcd-1");
        let strip = MemberStrip { member: long, ..strip(&".".repeat(60), Some(9)) };
        for width in [60, 80, 100, 160] {
            let line = strip_line(&strip, 24, &"copies its data".to_owned().into(), Style::plain(width));
            assert!(line.len() <= width && line.ends_with("copies its data"), "{width}: {line}");
        }
    }

    #[test]
    fn a_narrow_terminal_shows_the_newest() {
        let letters = format!("{}x", ".".repeat(59));
        let line = strip_line(&strip(&letters, Some(2_300)), 2, &"".to_owned().into(), Style::plain(40));
        assert_eq!(line, "m1 ...........x no answer for 2 s");
        let wide = strip_line(&strip(&letters, None), 2, &"".to_owned().into(), Style::plain(200));
        assert_eq!(wide, format!("m1 {letters} no answer yet"));
    }

    #[test]
    fn what_is_no_letter_of_a_strip_is_left_out() {
        let line = strip_line(&strip(".\u{1b}[2Jx", Some(1)), 2, &"".to_owned().into(), Style::plain(40));
        assert!(!line.contains('\u{1b}') && line.contains(".x"), "{line:?}");
    }

    #[test]
    fn a_climb_is_told_as_a_whole_and_by_its_rung() {
        let told = |before, rungs_after| {
            let expected = Expected { before, run: Span::from_secs(40), rungs_after, after: Span::from_secs(120) };
            time_line(Duration::from_millis(12_900), &expected, Style::plain(80))
        };
        assert_eq!(told(Climbed::default(), 0), "12 s of about 40 s");
        let first = told(Climbed::default(), 2);
        assert_eq!(first, "12 s of about 2 min 40 s; rung 1 of 3: 12 s of about 40 s");
        let third = told(Climbed { rungs: 2, took: Duration::from_secs(200) }, 1);
        assert_eq!(third, "3 min 32 s of about 6 min; rung 3 of 4: 12 s of about 40 s");
    }
}
