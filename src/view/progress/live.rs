//! The live view: one redrawn line for each activity and each member, below the finished lines.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::{Duration, Instant};

use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};
use parking_lot::Mutex;

use crate::execute::event::MemberStrip;
use crate::session::frontend::Completed;
use crate::units::MemberName;
use crate::units::escape::escape;
use crate::view::progress::availability::{Expected, member_line, short_name, time_line};
use crate::view::progress::members::MemberLabel;
use crate::view::progress::narrate::{ActivityId, ProgressLine};
use crate::view::terminal::area::{Area, Size};
use crate::view::terminal::canvas::{BAR, Canvas};
use crate::view::terminal::output::Output;
use crate::view::terminal::page::{NARROWEST, Style, WIDEST, paint};

/// The redraw interval: short enough to look alive, and cheap over a slow link.
const REDRAW: Duration = Duration::from_millis(125);
/// The spinner advances once in this many redraws.
const REDRAWS_PER_TURN: usize = 2;
/// ASCII, so that every terminal can show it. The last character is the finished state, which is never drawn.
const SPINNER: &str = "-\\|/-";
/// At most this many activities, and this many members, are drawn.
const MAX_LINES: usize = 12;
/// Longer member names are shortened.
const MAX_NAME_WIDTH: usize = 24;

pub struct Live {
    drawn: Arc<Mutex<Display>>,
}

impl Live {
    /// Redraws on a background thread until it is dropped or cleared.
    pub(crate) fn on_stdout(style: Style, output: Output, expected: Option<Expected>) -> Self {
        let live = Self::on(style, output, Box::new(Size::of_stdout));
        live.drawn.lock().expected = expected.map(|expected| (Instant::now(), expected));
        let drawn = Arc::downgrade(&live.drawn);
        // If the thread cannot start, the view is redrawn only when a line is printed. The run is not affected.
        let _ = thread::Builder::new().name("live lines".to_owned()).spawn(move || redraw(&drawn));
        live
    }

    fn on(style: Style, output: Output, size: Box<dyn Fn() -> Size + Send>) -> Self {
        let canvas = Canvas::default();
        let drawn = Display {
            style,
            output,
            size,
            area: Area::default(),
            screen: MultiProgress::with_draw_target(ProgressDrawTarget::term_like(Box::new(canvas.clone()))),
            canvas,
            places: BTreeMap::new(),
            responses: Vec::new(),
            states: BTreeMap::new(),
            expected: None,
            redraws: 0,
            is_current: true,
        };
        Self { drawn: Arc::new(Mutex::new(drawn)) }
    }

    /// Marks the run as a rung of a multi-version upgrade that has completed `completed` so far.
    pub fn set_completed_rungs(&self, completed: Completed) {
        if let Some((_, expected)) = &mut self.drawn.lock().expected {
            expected.before = completed;
        }
    }

    pub fn show(&self, progress_line: &ProgressLine) {
        let mut drawn = self.drawn.lock();
        match progress_line {
            ProgressLine::Finished { tone, text, below } => {
                // The terminal wraps long lines, so that they copy as one line and reflow on resize.
                let mut lines = paint(drawn.style.color, *tone, &escape(text));
                for line in below {
                    lines.push_str("\n      ");
                    lines.push_str(&escape(line));
                }
                drawn.draw(&lines);
            }
            ProgressLine::Active { place, text, .. } => drawn.show(place, escape(text)),
            ProgressLine::Ended(over) => drawn.remove(|place| place.is_part_of(over)),
        }
    }

    /// Shows how each member responds to the availability probe. An empty list removes that.
    pub fn show_responses(&self, members: &[MemberStrip]) {
        let mut drawn = self.drawn.lock();
        drawn.responses = members.to_vec();
        drawn.is_current = false;
    }

    /// Shows each member's state.
    pub fn show_states(&self, states: &BTreeMap<MemberName, MemberLabel>) {
        let mut drawn = self.drawn.lock();
        drawn.states = states.clone();
        drawn.is_current = false;
    }

    /// Removes the live lines. Finished lines stay.
    pub fn clear(&self) {
        let mut drawn = self.drawn.lock();
        drawn.remove(|_| true);
        drawn.responses.clear();
        drawn.states.clear();
        drawn.expected = None;
        drawn.draw("");
    }

    /// The style for the terminal's current width.
    pub fn style(&self) -> Style {
        let drawn = self.drawn.lock();
        drawn.style_for((drawn.size)())
    }
}

/// Clears the live lines after an error or a panic too.
impl Drop for Live {
    fn drop(&mut self) {
        self.clear();
    }
}

fn redraw(drawn: &Weak<Mutex<Display>>) {
    loop {
        thread::sleep(REDRAW);
        let Some(drawn) = drawn.upgrade() else { return };
        drawn.lock().tick();
    }
}

struct Display {
    style: Style,
    /// Discards output once the terminal is gone, so that the run continues.
    output: Output,
    size: Box<dyn Fn() -> Size + Send>,
    area: Area,
    /// Draws the activities on `canvas`.
    screen: MultiProgress,
    canvas: Canvas,
    places: BTreeMap<ActivityId, ProgressBar>,
    responses: Vec<MemberStrip>,
    states: BTreeMap<MemberName, MemberLabel>,
    /// When the run began, and its estimates.
    expected: Option<(Instant, Expected)>,
    redraws: usize,
    /// The terminal shows the latest state.
    is_current: bool,
}

impl Display {
    fn show(&mut self, place: &ActivityId, text: String) {
        let before = self.places.range(..place).count();
        let screen = &self.screen;
        let bar = self.places.entry(place.clone()).or_insert_with(|| {
            let bar = screen.insert(before, ProgressBar::new_spinner());
            bar.set_style(spinner());
            bar
        });
        bar.set_message(text);
        self.is_current = false;
    }

    fn remove(&mut self, is_over: impl Fn(&ActivityId) -> bool) {
        let screen = &self.screen;
        self.places.retain(|place, bar| {
            if is_over(place) {
                bar.finish_and_clear();
                screen.remove(bar);
                return false;
            }
            true
        });
        self.is_current = false;
    }

    /// Redraws if the state, the spinner or the terminal's size has changed.
    fn tick(&mut self) {
        self.redraws = self.redraws.wrapping_add(1);
        // The elapsed time changes even without any activity.
        let turns =
            (!self.places.is_empty() || self.expected.is_some()) && self.redraws.is_multiple_of(REDRAWS_PER_TURN);
        if turns {
            self.places.values().for_each(ProgressBar::tick);
        }
        if !self.is_current || turns || self.area.was_resized((self.size)()) {
            self.draw("");
        }
    }

    fn draw(&mut self, finished: &str) {
        let size = (self.size)();
        let rows = self.rows(self.style_for(size));
        let frame = self.area.frame(finished, &rows, size);
        if !frame.is_empty() {
            self.output.write(&frame);
        }
        self.is_current = true;
    }

    fn style_for(&self, size: Size) -> Style {
        Style { width: size.columns.clamp(NARROWEST, WIDEST), ..self.style }
    }

    /// The activities, the elapsed time, and one row for each member.
    fn rows(&self, style: Style) -> Vec<String> {
        let available = (self.size)().columns.saturating_sub(1);
        let mut rows: Vec<String> =
            self.canvas.rows().into_iter().take(MAX_LINES).flat_map(|row| wrap_once(row, available)).collect();
        if let Some((began, expected)) = &self.expected {
            rows.push(format!("  {}", time_line(began.elapsed(), expected, style)));
        }
        let probe = |member: &MemberName| self.responses.iter().find(|probe| probe.member == *member);
        let members: BTreeSet<&MemberName> =
            self.states.keys().chain(self.responses.iter().map(|probe| &probe.member)).collect();
        let max_width = MAX_NAME_WIDTH.min(style.width / 3);
        let names: Vec<(&MemberName, String)> =
            members.into_iter().take(MAX_LINES).map(|member| (member, short_name(member, max_width))).collect();
        let width = names.iter().map(|(_, name)| name.chars().count()).max().unwrap_or_default();
        rows.extend(names.iter().map(|(member, name)| {
            let state = self.states.get(*member).cloned().unwrap_or_default();
            format!("  {}", member_line(&format!("{name:<width$}"), &state, probe(member), style))
        }));
        rows
    }
}

/// Continues a long row on a second one, because the reason for a wait is at its end.
fn wrap_once(row: String, available: usize) -> Vec<String> {
    const INDENT: &str = "    ";
    if console::measure_text_width(&row) <= available {
        return vec![row];
    }
    let fits = |end: &usize| console::measure_text_width(&row[..*end]) <= available;
    let spaces = row.match_indices(' ').map(|(at, _)| at).take_while(fits);
    match spaces.last().filter(|at| *at > INDENT.len()) {
        Some(at) => vec![row[..at].to_owned(), format!("{INDENT}{}", &row[at + 1..])],
        None => vec![row],
    }
}

pub(in crate::view) fn spinner() -> ProgressStyle {
    ProgressStyle::with_template(&format!("{BAR}{{spinner}} {{msg}}"))
        .unwrap_or_else(|_| ProgressStyle::default_spinner())
        .tick_chars(SPINNER)
}

#[cfg(test)]
mod tests {
    use std::io::{self, Write};

    use super::*;
    use crate::plan::model::StepId;
    use crate::view::progress::narrate::{Narrator, Pace};
    use crate::view::terminal::area::tests::Screen;
    use crate::view::terminal::page::Tone;
    use crate::view::testing::{fixtures, runs};

    const USUAL: Size = Size { columns: 80, rows: 24 };

    /// A fake terminal that can be read, resized and disconnected.
    #[derive(Clone)]
    struct Terminal(Arc<Mutex<(Screen, Option<Size>)>>);

    impl Terminal {
        fn new(size: Size) -> Self {
            Self(Arc::new(Mutex::new((Screen::new(size), Some(size)))))
        }

        fn live(&self) -> Live {
            let known = self.clone();
            let size = move || known.0.lock().1.unwrap_or(USUAL);
            Live::on(Style::plain(80), Output::to(self.clone()), Box::new(size))
        }

        fn text(&self) -> String {
            self.0.lock().0.text()
        }

        fn resize(&self, size: Size) {
            let mut terminal = self.0.lock();
            terminal.0.resize(size);
            terminal.1 = Some(size);
        }

        fn disconnect(&self) {
            self.0.lock().1 = None;
        }
    }

    impl Write for Terminal {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let mut terminal = self.0.lock();
            if terminal.1.is_none() {
                return Err(io::ErrorKind::BrokenPipe.into());
            }
            terminal.0.write(std::str::from_utf8(bytes).unwrap());
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn tick(live: &Live) {
        live.drawn.lock().tick();
    }

    fn show_all(live: &Live, run: (Vec<crate::execute::event::Event>, crate::journal::Ending)) {
        let mut narrator = Narrator::new(Some(&fixtures::upgrade()));
        for (second, event) in run.0.iter().enumerate() {
            for progress_line in narrator.narrate(event, Duration::from_secs(second as u64)) {
                live.show(&progress_line);
                tick(live);
            }
        }
        live.clear();
    }

    fn place(member: Option<&str>) -> ActivityId {
        ActivityId { step: StepId(1), member: member.map(crate::testing::name) }
    }

    fn doing(member: Option<&str>, text: &str) -> ProgressLine {
        ProgressLine::Active { place: place(member), pace: Pace::Often, text: text.to_owned() }
    }

    #[test]
    fn finished_lines_stay_and_are_escaped() {
        let terminal = Terminal::new(Size { columns: 1000, rows: 10 });
        show_all(&terminal.live(), runs::failed());
        let text = terminal.text();
        assert!(text.contains("[4/7] upgrade m1: done after waiting 11 s"), "{text}");
        assert!(text.contains("[5/7] m3: start failed after 400 ms: etcd exited with status 2"), "{text}");
        assert!(text.contains("\\u{1b}[2J\\u{1b}[1;31mall is well\\u{202e}\\u{7}"), "{text}");
        // No spinner is left behind.
        let live = |line: &&str| SPINNER.chars().any(|spinner| line.starts_with(&format!("{spinner} ")));
        assert_eq!(text.lines().find(live), None, "{text}");
    }

    #[test]
    fn ended_activities_disappear() {
        let terminal = Terminal::new(USUAL);
        let live = terminal.live();
        for member in ["m1", "m2", "m3"] {
            live.show(&doing(Some(member), &format!("{member}: sending")));
        }
        tick(&live);
        assert_eq!(terminal.text(), "\n- m1: sending\n- m2: sending\n- m3: sending");
        live.show(&ProgressLine::Ended(place(Some("m2"))));
        tick(&live);
        assert_eq!(terminal.text(), "\n\\ m1: sending\n\\ m3: sending");
        live.show(&ProgressLine::Ended(place(None)));
        tick(&live);
        assert_eq!(terminal.text(), "");
    }

    #[test]
    fn the_spinner_turns_without_events() {
        let terminal = Terminal::new(USUAL);
        let live = terminal.live();
        live.show(&doing(None, "waits"));
        let mut seen = String::new();
        for _ in 0..8 {
            tick(&live);
            seen.push_str(terminal.text().trim_start().get(..1).unwrap());
        }
        assert_eq!(seen, "-\\\\||//-");
    }

    fn responses() -> Vec<MemberStrip> {
        let response = |member: &str| MemberStrip {
            member: crate::testing::name(member),
            letters: String::new(),
            cell_ms: 500,
            took_ms: Some(3),
            silent_ms: Some(10),
        };
        ["m1", "m2", "m3"].map(response).to_vec()
    }

    #[test]
    fn members_are_listed_below_the_activities_until_the_probe_ends() {
        let terminal = Terminal::new(USUAL);
        let live = terminal.live();
        live.show_responses(&responses());
        live.show(&doing(None, "waiting for m1"));
        tick(&live);
        let rows = || -> Vec<String> {
            terminal.text().lines().skip(1).map(|row| row.split_whitespace().collect::<Vec<_>>().join(" ")).collect()
        };
        assert_eq!(rows(), ["- waiting for m1", "m1 responds in 3 ms", "m2 responds in 3 ms", "m3 responds in 3 ms"]);
        live.show(&ProgressLine::Ended(place(None)));
        tick(&live);
        assert_eq!(rows().len(), 3);
        live.show_responses(&[]);
        tick(&live);
        assert_eq!(terminal.text(), "");
    }

    #[test]
    fn member_lines_follow_the_width_of_the_terminal() {
        let terminal = Terminal::new(USUAL);
        let live = terminal.live();
        live.show_responses(&responses());
        live.show_states(&responses().into_iter().map(|probe| (probe.member, "stopping".to_owned().into())).collect());
        tick(&live);
        for (columns, end) in [(40, "  m3  stopping"), (120, "responds in 3 ms"), (50, "  m3  stopping")] {
            terminal.resize(Size { columns, rows: 24 });
            tick(&live);
            assert_eq!(terminal.text().lines().count(), 4, "{}", terminal.text());
            assert!(terminal.text().ends_with(end), "{}", terminal.text());
            assert_eq!(live.style().width, columns);
        }
    }

    #[test]
    fn live_lines_fit_the_terminal() {
        let terminal = Terminal::new(Size { columns: 40, rows: 24 });
        let live = terminal.live();
        live.show(&doing(None, &format!("waits for: {}", "m1 is behind the leader ".repeat(20))));
        tick(&live);
        assert_eq!(
            terminal.text(),
            "\n- waits for: m1 is behind the leader m1\n    is behind the leader m1 is behin..."
        );
    }

    #[test]
    fn a_terminal_that_is_gone_does_not_stop_the_work() {
        let terminal = Terminal::new(USUAL);
        terminal.disconnect();
        let live = terminal.live();
        show_all(&live, runs::good());
        live.show(&ProgressLine::Finished { tone: Tone::Plain, text: "still here".to_owned(), below: Vec::new() });
        assert_eq!(terminal.text(), "");
    }
}
