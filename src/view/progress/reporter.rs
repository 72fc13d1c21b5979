//! Tells of a run while it goes on: live lines on a terminal, plain lines with times in a log, or JSON.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use time::OffsetDateTime;

use crate::execute::event::Event;
use crate::journal::{Ending, Entry, Line};
use crate::plan::model::Plan;
use crate::units::escape::escape;
use crate::view::again::Again;
use crate::view::json::json_line;
use crate::view::output;
use crate::view::progress::availability::{Climbed, Expected, answers_sentence};
use crate::view::progress::live::Live;
use crate::view::progress::members::Members;
use crate::view::progress::narrate::{Narrator, Pace, Place, Utterance};
use crate::view::progress::summary::{RunSummary, summary_text};
use crate::view::records::history::{RunState, ended};
use crate::view::terminal::output::Output;
use crate::view::terminal::page::{Style, paint};

/// A wait that is shorter is not told of in a log.
const WORTH_A_LINE: Duration = Duration::from_secs(1);
/// How often something that goes on is told of in a log.
const LINE_EVERY: Duration = Duration::from_secs(10);
/// How often bytes that move are told of in JSON.
const OBJECT_EVERY: Duration = Duration::from_secs(1);

/// How a run is told of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Face {
    /// Lines that are drawn over, on the terminal of standard output.
    Live,
    /// One finished line after the other, each with its time.
    Lines,
    /// One JSON object a line.
    Json,
}

/// What time it is. Time comes in from outside, so that tests see the same text each time.
pub struct Clock {
    /// For people.
    pub now: Box<dyn Fn() -> OffsetDateTime + Send + Sync>,
    /// Since the reporter was made; never jumps.
    pub elapsed: Box<dyn Fn() -> Duration + Send + Sync>,
}

impl Clock {
    #[must_use]
    pub fn system() -> Self {
        let start = Instant::now();
        Self { now: Box::new(OffsetDateTime::now_utc), elapsed: Box::new(move || start.elapsed()) }
    }

    fn stamp(&self) -> String {
        crate::state::stamp_of((self.now)())
    }
}

/// Receives the events of one run. Never fails and never blocks on anything but its output.
pub struct Reporter {
    clock: Clock,
    output: Output,
    style: Style,
    inner: Mutex<Inner>,
}

struct Inner {
    narrator: Narrator,
    /// Of a run that follows a plan.
    summary: Option<RunSummary>,
    /// Likewise.
    members: Option<Members>,
    face: Drawn,
}

enum Drawn {
    Live(Live),
    /// When each place was last told of, and with what.
    Lines(BTreeMap<Place, Told>),
    /// When each transfer was last told of.
    Json(BTreeMap<Place, Told>),
}

/// What was last said of a place.
struct Told {
    at: Duration,
    /// What went on there: when that is something else, it is told at once.
    what: Option<String>,
}

impl Told {
    fn of(event: &Event, at: Duration) -> Self {
        let what = if let Event::Progress { what, .. } = event { Some(what.clone()) } else { None };
        Self { at, what }
    }

    /// Whether it is time to say something again.
    fn is_due(last: Option<&Self>, now: &Self, every: Duration) -> bool {
        last.is_none_or(|last| last.what != now.what || now.at.saturating_sub(last.at) >= every)
    }
}

impl Reporter {
    /// For a run that follows a plan; without one, for a single task such as `backup`.
    #[must_use]
    pub fn new(plan: Option<(&Plan, Again)>, face: Face, style: Style, output: Output, clock: Clock) -> Self {
        let face = match face {
            Face::Live => {
                let expected = plan.as_ref().map(|(plan, _)| Expected::of(plan));
                Drawn::Live(Live::on_stdout(style, output.clone(), expected))
            }
            Face::Lines => Drawn::Lines(BTreeMap::new()),
            Face::Json => Drawn::Json(BTreeMap::new()),
        };
        let narrator = Narrator::new(plan.as_ref().map(|(plan, _)| *plan));
        let members = plan.as_ref().map(|(plan, _)| Members::new(plan));
        let inner = Inner { narrator, summary: plan.map(|(plan, again)| RunSummary::new(plan, again)), members, face };
        Self { clock, output, style, inner: Mutex::new(inner) }
    }

    /// The run is a rung of a climb, after these.
    pub fn goes_on_after(&self, climbed: Climbed) {
        if let Drawn::Live(live) = &self.inner().face {
            live.goes_on_after(climbed);
        }
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        // A panic while drawing must not stop the work: what is drawn next may look odd, no more.
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn event(&self, event: &Event) {
        let elapsed = (self.clock.elapsed)();
        let mut guard = self.inner();
        let Inner { narrator, summary, members, face } = &mut *guard;
        if let Some(summary) = summary {
            summary.add(event);
        }
        if let Event::Strip { members } = event {
            if let Drawn::Live(live) = face {
                live.show_strips(members);
            }
            return;
        }
        match face {
            Drawn::Json(told) => {
                let said = narrator.tell(event, elapsed);
                if is_due(event, told, elapsed) {
                    self.output.write(&json_line(&self.event_json(event, &said)));
                }
            }
            Drawn::Live(live) => {
                if let Some(states) = members.as_mut().and_then(|members| members.tell(event)) {
                    live.show_states(states);
                }
                for utterance in narrator.tell(event, elapsed) {
                    live.show(&utterance);
                }
            }
            Drawn::Lines(told) => {
                let short_wait = matches!(event, Event::Waiting { waited_ms, .. }
                    if Duration::from_millis(*waited_ms) < WORTH_A_LINE);
                for utterance in narrator.tell(event, elapsed) {
                    if !short_wait {
                        self.line(&utterance, told, elapsed, event);
                    }
                }
            }
        }
    }

    /// Ends the telling: clears what was live, and says what came of it all. Without a plan there is no more to say.
    pub fn finish(&self, ending: &Ending) -> Option<RunSummary> {
        self.close();
        let mut guard = self.inner();
        let Inner { summary, face, .. } = &mut *guard;
        let summary = summary.as_mut()?;
        summary.end(ending, (self.clock.elapsed)());
        match face {
            Drawn::Json(_) => self.output.write(&json_line(&summary.json())),
            Drawn::Live(live) => self.output.write(&format!("\n{}", summary_text(summary, live.style()))),
            Drawn::Lines(_) => self.output.write(&format!("\n{}", summary_text(summary, self.style))),
        }
        Some(summary.clone())
    }

    /// Clears what was live, where a run ends by an error that is told elsewhere.
    pub fn close(&self) {
        if let Drawn::Live(live) = &self.inner().face {
            live.clear();
        }
    }

    /// `message` is what a person would read in a log; empty where that says nothing.
    fn event_json(&self, event: &Event, said: &[Utterance]) -> serde_json::Value {
        let at = match event {
            Event::Journal(line) => line.at.clone(),
            _ => self.clock.stamp(),
        };
        let texts = said.iter().filter_map(|utterance| match utterance {
            Utterance::Said { text, .. } | Utterance::Doing { text, .. } => Some(text.as_str()),
            Utterance::Over(_) => None,
        });
        let mut message = texts.collect::<Vec<_>>().join("; ");
        if let (true, Event::Journal(Line { entry, .. })) = (message.is_empty(), event) {
            message = match entry {
                Entry::RunEnded { ending } => {
                    format!("the run has ended: {}", ended(&RunState::Ended { ending: ending.clone() }).1)
                }
                Entry::Availability { answers, .. } => answers_sentence(answers),
                _ => message,
            };
        }
        output::Output::Event { at, message, event }.to_value()
    }

    fn line(&self, utterance: &Utterance, told: &mut BTreeMap<Place, Told>, elapsed: Duration, event: &Event) {
        let at = match event {
            Event::Journal(line) => escape(&line.at),
            _ => self.clock.stamp(),
        };
        match utterance {
            Utterance::Said { tone, text, below } => {
                let mut lines = format!("{at} {}\n", paint(self.style.color, *tone, &escape(text)));
                for line in below {
                    lines.push_str(&format!("{at}     {}\n", escape(line)));
                }
                self.output.write(&lines);
            }
            Utterance::Doing { place, pace, text } => {
                let now = Told::of(event, elapsed);
                if *pace == Pace::Once || Told::is_due(told.get(place), &now, LINE_EVERY) {
                    told.insert(place.clone(), now);
                    self.output.write(&format!("{at} {}\n", escape(text)));
                }
            }
            Utterance::Over(place) => {
                told.retain(|other, _| other.step != place.step || (place.member.is_some() && other != place));
            }
        }
    }
}

/// Bytes that move are told of when they begin to, once in a while, and when all are there.
fn is_due(event: &Event, told: &mut BTreeMap<Place, Told>, elapsed: Duration) -> bool {
    let Event::Progress { step, member, done, total, .. } = event else { return true };
    let place = Place { step: *step, member: member.clone() };
    let now = Told::of(event, elapsed);
    let is_due = total.is_some_and(|total| *done >= total) || Told::is_due(told.get(&place), &now, OBJECT_EVERY);
    if is_due {
        told.insert(place, now);
    }
    is_due
}
