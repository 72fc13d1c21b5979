//! Availability over time, as one mark for each interval. One strip covers the whole run in bounded memory, and another
//! covers the last few seconds for the terminal.

use std::collections::VecDeque;
use std::time::Duration;

/// The latencies at which a response is marked as slow or very slow.
const SLOW: Duration = Duration::from_millis(100);
const VERY_SLOW: Duration = Duration::from_millis(500);

/// The interval of one mark in the terminal's strip, and the number of marks that are kept.
pub const LIVE_CELL: Duration = Duration::from_millis(500);
const MAX_LIVE_CELLS: usize = 60;

/// The number of marks that are kept for a whole run. When a run outgrows them, each mark's interval doubles.
pub const MAX_CELLS: usize = 240;
const FIRST_CELL: Duration = Duration::from_millis(500);

/// The outcome of the requests in one interval. Worse outcomes compare greater.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mark {
    /// No request was sent, or none has completed yet.
    #[default]
    NotAsked,
    Answered,
    Slow,
    VerySlow,
    Failed,
}

impl Mark {
    pub const ALL: [Self; 5] = [Self::NotAsked, Self::Answered, Self::Slow, Self::VerySlow, Self::Failed];

    pub fn of_answer(took: Duration) -> Self {
        if took >= VERY_SLOW {
            Self::VerySlow
        } else if took >= SLOW {
            Self::Slow
        } else {
            Self::Answered
        }
    }

    pub fn letter(self) -> char {
        match self {
            Self::NotAsked => '-',
            Self::Answered => '.',
            Self::Slow => 'o',
            Self::VerySlow => 'O',
            Self::Failed => 'x',
        }
    }

    pub fn of_letter(letter: char) -> Option<Self> {
        Self::ALL.into_iter().find(|mark| mark.letter() == letter)
    }
}

/// The strip of a whole run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunStrip {
    cell: Duration,
    marks: Vec<Mark>,
}

impl Default for RunStrip {
    fn default() -> Self {
        Self { cell: FIRST_CELL, marks: Vec::new() }
    }
}

impl RunStrip {
    /// Records a mark for the time between `from` and `to`.
    pub fn note(&mut self, mark: Mark, from: Duration, to: Duration) {
        while index(to, self.cell) >= MAX_CELLS {
            self.fold();
        }
        let from = index(from, self.cell);
        let to = index(to, self.cell);
        if self.marks.len() <= to {
            self.marks.resize(to + 1, Mark::NotAsked);
        }
        for cell in &mut self.marks[from.min(to)..=to] {
            *cell = mark.max(*cell);
        }
    }

    pub fn cell(&self) -> Duration {
        self.cell
    }

    /// Renders the strip with one letter for each `cell`, which must be this strip's interval times a power of two.
    pub fn letters(&self, cell: Duration) -> String {
        let mut folded = self.clone();
        while folded.cell < cell {
            folded.fold();
        }
        folded.marks.iter().map(|mark| mark.letter()).collect()
    }

    fn fold(&mut self) {
        self.cell = self.cell.saturating_mul(2);
        self.marks = self.marks.chunks(2).map(|two| two.iter().copied().max().unwrap_or_default()).collect();
    }
}

/// The strip of the last few seconds.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecentStrip {
    /// The index of the first mark, counted from the start of the run.
    first: usize,
    marks: VecDeque<Mark>,
}

impl RecentStrip {
    pub fn note(&mut self, mark: Mark, from: Duration, to: Duration) {
        let from = index(from, LIVE_CELL);
        let to = index(to, LIVE_CELL);
        self.advance_to(to);
        for place in from.max(self.first)..=to {
            if let Some(cell) = self.marks.get_mut(place.saturating_sub(self.first)) {
                *cell = mark.max(*cell);
            }
        }
    }

    /// Renders the strip up to the last completed interval.
    pub fn letters(&mut self, now: Duration) -> String {
        let current = index(now, LIVE_CELL);
        self.advance_to(current);
        self.marks.iter().take(current.saturating_sub(self.first)).map(|mark| mark.letter()).collect()
    }

    fn advance_to(&mut self, index: usize) {
        let last = self.first + self.marks.len();
        if index >= last + MAX_LIVE_CELLS {
            self.marks.clear();
            self.first = index + 1 - MAX_LIVE_CELLS;
        }
        while self.first + self.marks.len() <= index {
            self.marks.push_back(Mark::NotAsked);
        }
        while self.marks.len() > MAX_LIVE_CELLS {
            self.marks.pop_front();
            self.first += 1;
        }
    }
}

fn index(at: Duration, cell: Duration) -> usize {
    usize::try_from(at.as_millis() / cell.as_millis().max(1)).unwrap_or(usize::MAX)
}
