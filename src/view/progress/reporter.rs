//! Reports a run's progress as live lines on a terminal, as timestamped lines, or as JSON.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::execute::event::Event;
use crate::journal::{Ending, Entry, Line};
use crate::plan::model::{Plan, StepId};
use crate::session::frontend::Completed;
use crate::units::escape::escape;
use crate::units::{Bytes, ClusterName, Timestamp};
use crate::view::again::Again;
use crate::view::json::json_line;
use crate::view::output;
use crate::view::progress::availability::{Expected, answers_sentence};
use crate::view::progress::brief::Brief;
use crate::view::progress::live::Live;
use crate::view::progress::members;
use crate::view::progress::narrate::{ActivityId, Narrator, Pace, ProgressLine};
use crate::view::progress::summary::RunSummary;
use crate::view::progress::summary_text::summary_text;
use crate::view::records::history::describe_ending;
use crate::view::terminal::output::Output;
use crate::view::terminal::page::{Style, Tone, paint};

/// Shorter waits get no line.
const MIN_WAIT: Duration = Duration::from_secs(1);
/// How often `-verbose` repeats the line of a wait or a transfer.
const LINE_INTERVAL: Duration = Duration::from_secs(10);
/// Without `-verbose`, work in progress gets a line only after this long without any output. A wait reports at least every
/// few seconds, so a run is never silent for 30.
const MAX_SILENCE: Duration = Duration::from_secs(20);
/// A transfer of this size gets its lines even without `-verbose`.
const LONG_TRANSFER: Bytes = Bytes::mebi(128);
/// How often a transfer's progress is reported in JSON.
const JSON_INTERVAL: Duration = Duration::from_secs(1);

/// How progress is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProgressFormat {
    /// Lines that are redrawn in place on a terminal.
    Live,
    /// Timestamped lines.
    Lines,
    /// One JSON object on each line.
    Json,
}

/// The source of time, which tests replace to get repeatable output.
pub struct Clock {
    /// Wall-clock time, for timestamps.
    pub now: Box<dyn Fn() -> Timestamp + Send + Sync>,
    /// Monotonic time since the reporter was created.
    pub elapsed: Box<dyn Fn() -> Duration + Send + Sync>,
}

impl Clock {
    pub fn system() -> Self {
        let start = Instant::now();
        Self { now: Box::new(Timestamp::now), elapsed: Box::new(move || start.elapsed()) }
    }
}

/// Receives the events of one run. It never fails, and blocks only on its output.
pub struct Reporter {
    clock: Clock,
    output: Output,
    style: Style,
    /// Set if other clusters report to the same output.
    cluster: Option<ClusterName>,
    inner: Mutex<Inner>,
}

struct Inner {
    narrator: Narrator,
    /// Present if the run follows a plan.
    summary: Option<RunSummary>,
    /// Present if the run follows a plan, and the output is text without `-verbose`.
    brief: Option<Brief>,
    /// When the last line was printed.
    printed_at: Duration,
    sink: Sink,
}

enum Sink {
    Live(Live),
    /// Holds the last report of each activity.
    Lines(BTreeMap<ActivityId, LastReport>),
    /// Holds the last report of each transfer.
    Json(BTreeMap<ActivityId, LastReport>),
}

/// The last progress report of an activity.
struct LastReport {
    at: Duration,
    /// What was in progress. A change is reported immediately.
    what: Option<String>,
}

impl LastReport {
    fn new(event: &Event, at: Duration) -> Self {
        let what = if let Event::Progress { what, .. } = event { Some(what.clone()) } else { None };
        Self { at, what }
    }

    /// Whether the next report is due.
    fn is_due(last: Option<&Self>, now: &Self, every: Duration) -> bool {
        last.is_none_or(|last| last.what != now.what || now.at.saturating_sub(last.at) >= every)
    }
}

impl Reporter {
    /// `plan` is `None` for a single task such as `backup`.
    pub fn new(
        plan: Option<(&Plan, Again)>,
        progress_format: ProgressFormat,
        style: Style,
        output: Output,
        clock: Clock,
    ) -> Self {
        let brief = if progress_format == ProgressFormat::Json {
            None
        } else {
            plan.as_ref().map(|(plan, _)| Brief::new(plan))
        };
        let sink = match progress_format {
            ProgressFormat::Live => {
                let expected = plan.as_ref().map(|(plan, _)| Expected::new(plan));
                Sink::Live(Live::on_stdout(style, output.clone(), expected))
            }
            ProgressFormat::Lines => Sink::Lines(BTreeMap::new()),
            ProgressFormat::Json => Sink::Json(BTreeMap::new()),
        };
        let narrator = Narrator::new(plan.as_ref().map(|(plan, _)| *plan));
        let summary = plan.map(|(plan, again)| RunSummary::new(plan, again));
        let inner = Inner { narrator, summary, brief, printed_at: Duration::ZERO, sink };
        Self { clock, output, style, cluster: None, inner: Mutex::new(inner) }
    }

    /// Names the cluster in every line and event.
    pub(crate) fn labeled(self, cluster: Option<ClusterName>) -> Self {
        Self { cluster, ..self }
    }

    /// With `verbose`, reports every operation instead of one line for each step.
    pub(crate) fn verbose(self, verbose: bool) -> Self {
        if verbose {
            self.inner.lock().brief = None;
        }
        self
    }

    /// Marks the run as a rung of a multi-version upgrade that has completed `completed` so far.
    pub fn set_completed_rungs(&self, completed: Completed) {
        if let Sink::Live(live) = &self.inner.lock().sink {
            live.set_completed_rungs(completed);
        }
    }

    pub fn event(&self, event: &Event) {
        let elapsed = (self.clock.elapsed)();
        let mut guard = self.inner.lock();
        let Inner { narrator, summary, brief, printed_at, sink } = &mut *guard;
        if let Some(summary) = summary {
            summary.add(event);
        }
        if let Event::Strip { members } = event {
            if let Sink::Live(live) = sink {
                live.show_responses(members);
            }
            return;
        }
        let mut narration = narrator.narrate(event, elapsed);
        if let (Some(brief), Some(summary)) = (brief.as_ref(), summary.as_ref()) {
            brief.shorten(event, summary, &mut narration);
        }
        match sink {
            Sink::Json(reported) => {
                if is_due(event, reported, elapsed) {
                    self.output.write(&json_line(&self.event_json(event, &narration)));
                }
            }
            Sink::Live(live) => {
                if let Some(states) = summary.as_ref().and_then(|summary| members::states_after(&summary.run, event)) {
                    live.show_states(&states);
                }
                // A log needs to say who has started which plan. At a terminal, that would only overflow the line.
                if let (Some(_), Event::Journal(Line { entry: Entry::RunStarted { run, .. }, .. })) = (brief, event) {
                    let text = format!("run {run} started");
                    narration = vec![ProgressLine::Finished { tone: Tone::Strong, text, below: Vec::new() }];
                }
                narration.iter().for_each(|progress_line| live.show(progress_line));
            }
            Sink::Lines(reported) => {
                if matches!(event, Event::Waiting { waited_ms, .. } if Duration::from_millis(*waited_ms) < MIN_WAIT) {
                    return;
                }
                for progress_line in &narration {
                    let is_progress = matches!(progress_line, ProgressLine::Active { .. });
                    let is_long =
                        matches!(event, Event::Progress { total: Some(total), .. } if *total >= LONG_TRANSFER);
                    if is_progress && !is_long && brief.is_some() && elapsed.saturating_sub(*printed_at) < MAX_SILENCE {
                        continue;
                    }
                    if !matches!(progress_line, ProgressLine::Ended(_)) {
                        *printed_at = elapsed;
                    }
                    self.line(progress_line, reported, elapsed, event);
                }
            }
        }
    }

    /// Like [`Self::finish`]. `write_report` runs before anything is printed, so that the outcome stays the last output.
    pub(crate) fn finish(
        &self,
        ending: &Ending,
        write_report: impl FnOnce(&RunSummary) -> Option<PathBuf>,
    ) -> Option<RunSummary> {
        self.close();
        let mut guard = self.inner.lock();
        let Inner { summary, sink, brief, .. } = &mut *guard;
        let summary = summary.as_mut()?;
        summary.end(ending, (self.clock.elapsed)());
        let report = write_report(summary);
        let text = |style| {
            let text = summary_text(summary, brief.is_none(), report.as_deref(), style);
            match &self.cluster {
                Some(cluster) => format!("\n{}{text}\n", crate::view::fleet::cluster_heading(cluster, style)),
                None => format!("\n{text}"),
            }
        };
        self.output.write(&match sink {
            Sink::Json(_) => json_line(&summary.json()),
            Sink::Live(live) => text(live.style()),
            Sink::Lines(_) => text(self.style),
        });
        Some(summary.clone())
    }

    /// Clears the live lines, for example before an error is shown.
    pub fn close(&self) {
        if let Sink::Live(live) = &self.inner.lock().sink {
            live.clear();
        }
    }

    fn time_of(&self, event: &Event) -> Timestamp {
        if let Event::Journal(line) = event { line.at } else { (self.clock.now)() }
    }

    /// `message` holds the text of `-verbose` output, and is empty if the event has none.
    fn event_json(&self, event: &Event, narration: &[ProgressLine]) -> serde_json::Value {
        let at = self.time_of(event);
        let texts = narration.iter().filter_map(|progress_line| match progress_line {
            ProgressLine::Finished { text, .. } | ProgressLine::Active { text, .. } => Some(text.as_str()),
            ProgressLine::Ended(_) => None,
        });
        let mut message = texts.collect::<Vec<_>>().join("; ");
        if let (true, Event::Journal(Line { entry, .. })) = (message.is_empty(), event) {
            message = match entry {
                Entry::RunEnded { ending } => format!("the run has ended: {}", describe_ending(ending).1),
                Entry::Availability { answers, .. } => answers_sentence(answers),
                _ => message,
            };
        }
        output::Output::Event { cluster: self.cluster.as_ref(), at, message, event }.to_value()
    }

    fn line(
        &self,
        progress_line: &ProgressLine,
        reported: &mut BTreeMap<ActivityId, LastReport>,
        elapsed: Duration,
        event: &Event,
    ) {
        let at = self.time_of(event).to_string();
        let at = self.cluster.as_ref().map_or(at.clone(), |cluster| format!("{at} {cluster}:"));
        match progress_line {
            ProgressLine::Finished { tone, text, below } => {
                let mut lines = format!("{at} {}\n", paint(self.style.color, *tone, &escape(text)));
                for line in below {
                    lines.push_str(&format!("{at}     {}\n", escape(line)));
                }
                self.output.write(&lines);
            }
            ProgressLine::Active { place, pace, text } => {
                let now = LastReport::new(event, elapsed);
                // The first line of a command has no rate yet.
                let is_early = reported.get(place).is_some_and(|last| last.at < MIN_WAIT) && place.step == StepId(0);
                let interval = if is_early { MIN_WAIT } else { LINE_INTERVAL };
                if *pace == Pace::Once || LastReport::is_due(reported.get(place), &now, interval) {
                    reported.insert(place.clone(), now);
                    self.output.write(&format!("{at} {}\n", escape(text)));
                }
            }
            ProgressLine::Ended(over) => reported.retain(|place, _| !place.is_part_of(over)),
        }
    }
}

/// A transfer is reported when it starts, at intervals, and when it completes.
fn is_due(event: &Event, reported: &mut BTreeMap<ActivityId, LastReport>, elapsed: Duration) -> bool {
    let Event::Progress { step, member, done, total, .. } = event else { return true };
    let place = ActivityId { step: *step, member: member.clone() };
    let now = LastReport::new(event, elapsed);
    let is_due =
        total.is_some_and(|total| *done >= total) || LastReport::is_due(reported.get(&place), &now, JSON_INTERVAL);
    if is_due {
        reported.insert(place, now);
    }
    is_due
}
