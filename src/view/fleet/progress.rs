//! The progress of a command on many clusters: a row that is redrawn on a terminal, or a line for each finished cluster.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::sync::Arc;

use parking_lot::Mutex;

use crate::units::{ClusterName, Timestamp};
use crate::view::ProgressFormat;
use crate::view::fleet::Row;
use crate::view::terminal::area::{Area, Size};
use crate::view::terminal::output::Output;
use crate::view::terminal::page::Tone;

/// Clones report to the same display.
#[derive(Clone)]
pub(crate) struct FleetProgress(Arc<Mutex<Display>>);

struct Display {
    format: ProgressFormat,
    out: Output,
    /// Where lines go, because a program may be reading the table from `out`.
    err: Output,
    area: Area,
    total: usize,
    done: usize,
    /// The finished clusters that are unhealthy or have failed.
    bad: usize,
    active: BTreeSet<ClusterName>,
}

impl FleetProgress {
    pub(crate) fn new(total: usize, format: ProgressFormat, out: Output, err: Output) -> Self {
        let area = Area::default();
        let active = BTreeSet::new();
        Self(Arc::new(Mutex::new(Display { format, out, err, area, total, done: 0, bad: 0, active })))
    }

    pub(crate) fn start(&self, cluster: &ClusterName) {
        let mut display = self.0.lock();
        display.active.insert(cluster.clone());
        display.draw("");
    }

    pub(crate) fn finish(&self, row: &Row) {
        let mut display = self.0.lock();
        display.active.remove(&row.cluster);
        display.done += 1;
        display.bad += usize::from(row.outcome.tone() == Tone::Bad);
        if display.format == ProgressFormat::Lines {
            let done = display.done;
            let total = display.total;
            let word = row.outcome.word();
            display.err.write(&format!("{} {}: {word} ({done}/{total})\n", Timestamp::now(), row.cluster));
        }
        display.draw("");
    }

    /// Returns a stream for whole lines of standard output, which stay above the redrawn row.
    pub(crate) fn output(&self) -> Output {
        Output::to(self.clone())
    }
}

impl Display {
    /// Prints `permanent`, and redraws the row. The row disappears when the last cluster is done.
    fn draw(&mut self, permanent: &str) {
        if self.format != ProgressFormat::Live {
            return self.out.write(permanent);
        }
        let bad = if self.bad > 0 { format!(", {} with problems", self.bad) } else { String::new() };
        let active: Vec<&str> = self.active.iter().map(ClusterName::as_str).collect();
        let row = format!("Clusters: {} of {} done{bad}. In progress: {}", self.done, self.total, active.join(", "));
        let rows = if self.done < self.total { vec![row] } else { Vec::new() };
        self.out.write(&self.area.frame(permanent, &rows, Size::of_stdout()));
    }
}

impl Write for FleetProgress {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        self.0.lock().draw(&String::from_utf8_lossy(text));
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
