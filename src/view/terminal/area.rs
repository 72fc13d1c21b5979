//! The live rows at the bottom of a terminal, which are redrawn in place below the permanent output.
//!
//! Between frames, the cursor rests at the start of an empty row above them. On a resize, terminals rewrap or truncate
//! lines in different ways, but they all keep the cursor on that row. Everything below the cursor is therefore ours,
//! however many rows it now takes. Echoed keys (`^C`, Enter) land in the empty row.
//!
//! A resize or an echoed key can also arrive in the middle of a frame. Line wrapping is therefore disabled while rows
//! are written, so that each stays on one line.

use console::truncate_str;

/// Marks the end of a row that is truncated to the terminal's width.
const ELLIPSIS: &str = "...";

/// Erases from the cursor to the end of the screen.
pub(in crate::view) const ERASE_BELOW: &str = "\u{1b}[J";
const ERASE_RIGHT: &str = "\u{1b}[K";
/// Disable and enable automatic line wrapping (DECAWM).
const WRAP_OFF: &str = "\u{1b}[?7l";
const WRAP_ON: &str = "\u{1b}[?7h";

/// The size assumed for a terminal that does not report one.
const DEFAULT_SIZE: Size = Size { columns: 80, rows: 24 };

/// The size of a terminal, in characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Size {
    pub columns: usize,
    pub rows: usize,
}

impl Size {
    /// Returns the current size of standard output.
    pub fn of_stdout() -> Self {
        let (rows, columns) = console::Term::stdout().size_checked().unwrap_or_default();
        // Some terminals report zero columns or rows.
        let known = |reported: u16, fallback| if reported == 0 { fallback } else { usize::from(reported) };
        Self { columns: known(columns, DEFAULT_SIZE.columns), rows: known(rows, DEFAULT_SIZE.rows) }
    }
}

/// The part of the terminal that is redrawn.
#[derive(Debug, Default)]
pub struct Area {
    /// The number of rows below the cursor in the last frame.
    drawn: usize,
    /// The terminal size of the last frame.
    size: Option<Size>,
}

impl Area {
    /// Returns whether the last frame was drawn for a different size.
    pub fn was_resized(&self, size: Size) -> bool {
        self.size.is_some_and(|drawn| drawn != size)
    }

    /// Returns a frame, to be written in one piece, that prints `said` permanently above the area and draws `rows` in
    /// it. Long rows are truncated with an ellipsis, and excess rows are dropped. `said` is printed in full and wrapped
    /// by the terminal.
    pub fn frame(&mut self, permanent: &str, rows: &[String], size: Size) -> String {
        // Limit the rows so that the cursor can return to the empty row above them. That row must not be the first on
        // the screen, because some terminals copy what is erased from there to the scrollback.
        let rows = &rows[..rows.len().min(size.rows.saturating_sub(2))];
        if permanent.is_empty() && rows.is_empty() && self.drawn == 0 {
            return String::new();
        }
        let mut out = String::from("\r");
        // Otherwise each row is overwritten in place, which avoids flicker.
        if !permanent.is_empty() || rows.len() < self.drawn || self.was_resized(size) {
            out.push_str(ERASE_BELOW);
        }
        for line in permanent.lines() {
            out.push_str(line);
            out.push('\n');
        }
        if !rows.is_empty() {
            out.push_str(ERASE_RIGHT);
            out.push_str(WRAP_OFF);
            for row in rows {
                // Leave the last column empty, because terminals differ on whether filling it wraps.
                let row = truncate_str(row, size.columns.saturating_sub(1), ELLIPSIS);
                out.push_str(&format!("\n{row}{ERASE_RIGHT}"));
            }
            out.push_str(&format!("{WRAP_ON}\u{1b}[{}A\r", rows.len()));
        }
        self.drawn = rows.len();
        self.size = Some(size);
        out
    }
}

#[cfg(test)]
pub(in crate::view) mod tests {
    use super::*;

    /// A terminal emulator for the few escape codes used here. It keeps its scrollback.
    #[derive(Debug)]
    pub(in crate::view) struct Screen {
        size: Size,
        lines: Vec<Vec<char>>,
        /// The first visible line, and the cursor's position in `lines`.
        top: usize,
        line: usize,
        column: usize,
        wraps: bool,
    }

    impl Screen {
        pub(in crate::view) fn new(size: Size) -> Self {
            Self { size, lines: vec![Vec::new()], top: 0, line: 0, column: 0, wraps: true }
        }

        /// Returns all text, including the scrollback.
        pub(in crate::view) fn text(&self) -> String {
            let lines: Vec<String> =
                self.lines.iter().map(|line| line.iter().collect::<String>().trim_end().to_owned()).collect();
            lines.join("\n").trim_end().to_owned()
        }

        pub(in crate::view) fn write(&mut self, text: &str) {
            let mut chars = text.chars();
            while let Some(c) = chars.next() {
                match c {
                    '\r' => self.column = 0,
                    '\n' => self.next_line(),
                    '\u{1b}' => {
                        assert_eq!(chars.next(), Some('['), "{text:?}");
                        let code: String = chars.by_ref().take_while_inclusive(|c| !c.is_ascii_alphabetic());
                        self.apply_code(&code);
                    }
                    c => self.put(c),
                }
            }
        }

        fn put(&mut self, c: char) {
            if self.column == self.size.columns {
                if self.wraps {
                    self.next_line();
                } else {
                    self.column -= 1;
                }
            }
            let line = &mut self.lines[self.line];
            line.resize(line.len().max(self.column + 1), ' ');
            line[self.column] = c;
            self.column += 1;
        }

        fn next_line(&mut self) {
            self.line += 1;
            self.column = 0;
            if self.line == self.lines.len() {
                self.lines.push(Vec::new());
            }
            self.top = self.top.max((self.line + 1).saturating_sub(self.size.rows));
        }

        fn apply_code(&mut self, code: &str) {
            let (number, what) = code.split_at(code.len() - 1);
            match what {
                "K" => self.lines[self.line].truncate(self.column),
                "J" => {
                    self.lines.truncate(self.line + 1);
                    self.lines[self.line].truncate(self.column);
                }
                "A" => self.line = self.line.saturating_sub(number.parse().unwrap()).max(self.top),
                "l" | "h" => {
                    assert_eq!(number, "?7");
                    self.wraps = what == "h";
                }
                "m" => {}
                other => panic!("{number}{other}"),
            }
        }

        /// Resizes like a terminal that rewraps its lines. The cursor stays on its line.
        pub(in crate::view) fn resize(&mut self, size: Size) {
            let mut lines = Vec::new();
            let mut line = 0;
            for (number, old) in self.lines.iter().enumerate() {
                if number == self.line {
                    line = lines.len();
                }
                lines.extend(old.chunks(size.columns).map(<[char]>::to_vec));
                if old.is_empty() {
                    lines.push(Vec::new());
                }
            }
            self.top = lines.len().saturating_sub(size.rows).min(line);
            self.lines = lines;
            self.line = line;
            self.size = size;
        }
    }

    trait TakeWhileInclusive: Iterator<Item = char> {
        /// Like `take_while`, but includes the first character that fails the test.
        fn take_while_inclusive(&mut self, fits: impl Fn(&char) -> bool) -> String {
            let mut out = String::new();
            for c in self {
                out.push(c);
                if !fits(&c) {
                    break;
                }
            }
            out
        }
    }

    impl<I: Iterator<Item = char>> TakeWhileInclusive for I {}

    const WIDE: Size = Size { columns: 40, rows: 8 };

    fn rows(texts: &[&str]) -> Vec<String> {
        texts.iter().map(|&text| text.to_owned()).collect()
    }

    #[test]
    fn permanent_lines_stay_above_the_rows() {
        let mut area = Area::default();
        let mut screen = Screen::new(WIDE);
        screen.write("$ quorate apply\n");
        screen.write(&area.frame("first", &rows(&["m1 ..", "m2 .."]), WIDE));
        screen.write(&area.frame("", &rows(&["m1 ...", "m2 ..x"]), WIDE));
        assert_eq!(screen.text(), "$ quorate apply\nfirst\n\nm1 ...\nm2 ..x");
        screen.write(&area.frame("second\n      below", &rows(&["m1 ...."]), WIDE));
        assert_eq!(screen.text(), "$ quorate apply\nfirst\nsecond\n      below\n\nm1 ....");
        screen.write(&area.frame("", &[], WIDE));
        assert_eq!(screen.text(), "$ quorate apply\nfirst\nsecond\n      below");
        assert_eq!(area.frame("", &[], WIDE), "");
    }

    #[test]
    fn scrolled_lines_stay_intact() {
        let mut area = Area::default();
        let mut screen = Screen::new(WIDE);
        let permanent: Vec<String> =
            (0..20).map(|number| format!("line {number} {}", "x".repeat(30 + number))).collect();
        for line in &permanent {
            screen.write(&area.frame(line, &rows(&["m1 ..", "m2 .."]), WIDE));
        }
        screen.write(&area.frame("", &[], WIDE));
        let broken = permanent.iter().flat_map(|line| line.as_bytes().chunks(WIDE.columns));
        let broken: Vec<&str> = broken.map(|part| std::str::from_utf8(part).unwrap()).collect();
        assert_eq!(screen.text(), broken.join("\n"));
    }

    #[test]
    fn a_resize_leaves_no_stale_rows() {
        let mut area = Area::default();
        let mut screen = Screen::new(WIDE);
        let long = ["m1 ..................................", "m2 .................................."];
        screen.write(&area.frame("first", &rows(&long), WIDE));
        for (columns, lines) in [(20, 8), (70, 30), (25, 6), (40, 4)] {
            let size = Size { columns, rows: lines };
            screen.resize(size);
            assert!(area.was_resized(size));
            screen.write(&area.frame("", &rows(&long), size));
            let cut = long.map(|row| match row.len() < columns {
                true => row.to_owned(),
                false => format!("{}...", &row[..columns - 4]),
            });
            assert_eq!(screen.text(), format!("first\n\n{}", cut.join("\n")), "{size:?}");
        }
        screen.write(&area.frame("last", &[], WIDE));
        assert_eq!(screen.text(), "first\nlast");
    }

    #[test]
    fn a_resize_during_a_frame_leaves_no_stale_rows() {
        let mut area = Area::default();
        let mut screen = Screen::new(WIDE);
        let long = ["m1 ...................................", "m2 ..................................."];
        let frame = area.frame("first", &rows(&long), WIDE);
        // Ctrl-C is echoed in the middle of a full-width row.
        let (before, after) = frame.split_at(frame.find("m2").unwrap());
        screen.write(&format!("{before}^C{after}"));
        // The terminal shrinks after its size was read.
        let narrow = Size { columns: 20, rows: 8 };
        let frame = area.frame("", &rows(&long), WIDE);
        screen.resize(narrow);
        screen.write(&frame);
        screen.write(&area.frame("last", &[], narrow));
        assert_eq!(screen.text(), "first\nlast");
    }

    #[test]
    fn echoed_keys_do_not_corrupt_the_area() {
        let mut area = Area::default();
        let mut screen = Screen::new(WIDE);
        screen.write(&area.frame("first", &rows(&["m1 ..", "m2 .."]), WIDE));
        screen.write("^C");
        screen.write(&area.frame("SIGINT", &rows(&["m1 ..", "m2 .."]), WIDE));
        screen.write("\n");
        screen.write(&area.frame("", &rows(&["m1 ..", "m2 .."]), WIDE));
        screen.write(&area.frame("last", &[], WIDE));
        assert_eq!(screen.text(), "first\nSIGINT\n\nlast");
    }

    #[test]
    fn rows_beyond_the_terminal_height_are_dropped() {
        let low = Size { columns: 40, rows: 4 };
        let mut area = Area::default();
        let mut screen = Screen::new(low);
        for _ in 0..3 {
            screen.write(&area.frame("", &rows(&["m1", "m2", "m3"]), low));
        }
        assert_eq!(screen.text(), "\nm1\nm2");
    }

    #[test]
    fn a_redraw_erases_nothing_before_it_is_written_over() {
        let mut area = Area::default();
        area.frame("first", &rows(&["m1 ..", "m2 .."]), WIDE);
        let frame = area.frame("", &rows(&["m1 .x", "m2 .."]), WIDE);
        assert_eq!(frame, "\r\u{1b}[K\u{1b}[?7l\nm1 .x\u{1b}[K\nm2 ..\u{1b}[K\u{1b}[?7h\u{1b}[2A\r");
    }
}
