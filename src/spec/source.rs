//! The texts a spec is made of, and places in them.

use std::io::{ErrorKind, Read as _};
use std::ops::Range;
use std::os::unix::fs::FileTypeExt as _;
use std::path::Path;
use std::str::Utf8Error;
use std::sync::mpsc;
use std::time::Duration;

use super::diagnostic::{Place, Reports};
use super::rule::SpecRule;
use super::text;

/// The largest file that is read as spec or variable file.
pub const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;
/// A pipe of variable values is read for so long: who decrypts them may have to ask somebody, or a service, for the key.
const LONGEST_PIPE: Duration = Duration::from_secs(120);
/// How much of one line is shown under an error.
const MAX_SNIPPET_CHARS: usize = 160;
/// How many lines of an expression are shown under an error.
const MAX_SNIPPET_LINES: usize = 3;

/// One text among the sources.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileId(usize);

/// A range of bytes in one source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Site {
    pub file: FileId,
    pub start: usize,
    pub end: usize,
}

/// Whether the lines of a source may be shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shown {
    Yes,
    /// It holds, or may hold, values of sensitive variables: places are given, text is not.
    No,
}

#[derive(Debug)]
struct Source {
    name: String,
    text: String,
    shown: Shown,
}

/// All texts that were read, so that places can be shown when everything is over.
#[derive(Debug, Default)]
pub struct Sources {
    files: Vec<Source>,
}

impl Sources {
    pub fn add(&mut self, name: impl Into<String>, text: impl Into<String>, shown: Shown) -> FileId {
        self.files.push(Source { name: name.into(), text: text.into(), shown });
        FileId(self.files.len() - 1)
    }

    pub fn texts(&self) -> impl Iterator<Item = &str> {
        self.files.iter().map(|file| file.text.as_str())
    }

    pub fn text(&self, file: FileId) -> &str {
        &self.files[file.0].text
    }

    /// What stands at a site. Mended text has the bytes of the original, and other characters: a place in it may be inside of one here.
    pub fn written(&self, Site { file, start, end }: Site) -> &str {
        let text = self.text(file);
        let start = floor_boundary(text, start);
        &text[start..floor_boundary(text, end).max(start)]
    }

    /// The whole lines that a site touches.
    pub fn lines_around(&self, site: Site) -> Range<usize> {
        let text = self.text(site.file);
        let (start, end) = (floor_boundary(text, site.start), floor_boundary(text, site.end));
        text[..start].rfind('\n').map_or(0, |at| at + 1)..text[end..].find('\n').map_or(text.len(), |at| end + at)
    }

    /// The line, from 1, that a byte is on.
    pub fn line_of(&self, file: FileId, offset: usize) -> usize {
        let text = self.text(file).as_bytes();
        text[..offset.min(text.len())].iter().filter(|byte| **byte == b'\n').count() + 1
    }

    /// The line of a place, as it is said of one in `from`: with the file's name where that is another one.
    pub fn line_seen_from(&self, from: FileId, site: Site) -> String {
        let line = self.line_of(site.file, site.start);
        if site.file == from {
            format!("line {line}")
        } else {
            format!("line {line} of {}", self.files[site.file.0].name)
        }
    }

    pub fn whole(&self, file: FileId) -> Site {
        Site { file, start: 0, end: 0 }
    }

    /// Turns a range of bytes into what a person reads: lines and columns from 1, columns in characters.
    pub fn place(&self, site: Site) -> Place {
        let source = &self.files[site.file.0];
        let text = source.text.as_str();
        let start = floor_boundary(text, site.start);
        let end = floor_boundary(text, site.end.max(start));
        let (line, column) = position(text, start);
        let (end_line, end_column) = position(text, end);
        let (snippet, window, label) = match source.shown {
            Shown::Yes => snippet(text, start..end),
            Shown::No => (String::new(), 0, 0..0),
        };
        Place { file: source.name.clone(), line, column, end_line, end_column, snippet, window, label }
    }
}

fn position(text: &str, offset: usize) -> (usize, usize) {
    let before = &text[..offset];
    let line_start = before.rfind('\n').map_or(0, |at| at + 1);
    (before.bytes().filter(|byte| *byte == b'\n').count() + 1, before[line_start..].chars().count() + 1)
}

/// The lines of a range, cut to what fits a screen; the column the first line was cut at; the range in the snippet.
fn snippet(text: &str, range: Range<usize>) -> (String, usize, Range<usize>) {
    let line_start = text[..range.start].rfind('\n').map_or(0, |at| at + 1);
    let before = text[line_start..range.start].chars().count();
    let skipped = before.saturating_sub(MAX_SNIPPET_CHARS / 2);
    let from = text[line_start..].char_indices().nth(skipped).map_or(line_start, |(at, _)| line_start + at);
    let mut shown = String::new();
    let mut label = None;
    let mut label_end = None;
    let mut at = from;
    for line in text[from..].split('\n').take(MAX_SNIPPET_LINES) {
        if !shown.is_empty() || at > from {
            shown.push('\n');
        }
        for (offset, c) in line.char_indices().take(MAX_SNIPPET_CHARS) {
            if at + offset == range.start {
                label = Some(shown.len());
            }
            if at + offset == range.end {
                label_end = Some(shown.len());
            }
            shown.push(if c != '\t' && text::is_treacherous(c) { '\u{fffd}' } else { c });
        }
        if at + line.len() == range.start && label.is_none() {
            label = Some(shown.len());
        }
        if at + line.len() == range.end {
            label_end = Some(shown.len());
        }
        at += line.len() + 1;
        if at > range.end {
            break;
        }
    }
    let start = label.unwrap_or(0);
    let end = label_end.unwrap_or(shown.len()).max(start);
    (shown, skipped, start..end)
}

/// The nearest offset at or before one that is between two characters.
pub fn floor_boundary(text: &str, offset: usize) -> usize {
    let mut at = offset.min(text.len());
    while !text.is_char_boundary(at) {
        at -= 1;
    }
    at
}

/// Reads one text file into the sources: bounded, UTF-8, without a byte order mark, line ends as `\n`.
///
/// `None` when it could not be read; why is in the reports.
pub fn read(path: &Path, shown: Shown, sources: &mut Sources, reports: &mut Reports) -> Option<FileId> {
    add(path, read_bounded(path), shown, sources, reports)
}

/// The same for what was read already.
pub fn add(
    path: &Path,
    read: Result<Vec<u8>, String>,
    shown: Shown,
    sources: &mut Sources,
    reports: &mut Reports,
) -> Option<FileId> {
    let name = shown_path(path);
    let bytes = match read {
        Ok(bytes) => bytes,
        Err(why) => {
            reports.error_outside(SpecRule::Files, format!("Cannot read {name}"), why);
            return None;
        }
    };
    let bytes = bytes.strip_prefix(b"\xef\xbb\xbf").map_or(bytes.as_slice(), |rest| rest);
    match std::str::from_utf8(bytes) {
        Ok(text) => Some(sources.add(name, text.replace("\r\n", "\n"), shown)),
        Err(error) => {
            let file = sources.add(name, String::from_utf8_lossy(bytes), shown);
            not_utf8(file, bytes, error, reports);
            None
        }
    }
}

/// Says where a text stops to be one.
pub fn not_utf8(file: FileId, bytes: &[u8], error: Utf8Error, reports: &mut Reports) {
    let at = error.valid_up_to();
    let site = Site { file, start: at, end: at + '\u{fffd}'.len_utf8() };
    let detail = if bytes.starts_with(b"\xff\xfe") || bytes.starts_with(b"\xfe\xff") {
        "It is UTF-16. Save the file as UTF-8.".to_owned()
    } else {
        format!(
            "Byte 0x{:02x} is no part of a UTF-8 text. Save the file as UTF-8.",
            bytes.get(at).copied().unwrap_or_default()
        )
    };
    reports.error(SpecRule::Files, site, "Not UTF-8", detail);
}

/// Reads a regular file whole if it is not larger than [`MAX_FILE_BYTES`].
pub fn read_bounded(path: &Path) -> Result<Vec<u8>, String> {
    // Asked before opening: opening a named pipe would wait for its writer.
    let about = std::fs::metadata(path).map_err(described)?;
    if !about.is_file() {
        return Err("It is not a regular file.".to_owned());
    }
    read_whole(path)
}

/// What comes through a pipe, as `-var-file=<(sops -d secrets.hclvars)` makes one; `None` where the path is none. It can be read
/// only once.
pub fn read_pipe(path: &Path) -> Option<Result<Vec<u8>, String>> {
    if !std::fs::metadata(path).is_ok_and(|about| about.file_type().is_fifo()) {
        return None;
    }
    let (done, read) = mpsc::channel();
    let from = path.to_owned();
    // Opening it waits for its writer already.
    std::thread::spawn(move || done.send(read_whole(&from)));
    let late = || format!("It is a pipe, whose end did not come within {} s.", LONGEST_PIPE.as_secs());
    Some(read.recv_timeout(LONGEST_PIPE).unwrap_or_else(|_| Err(late())))
}

fn read_whole(path: &Path) -> Result<Vec<u8>, String> {
    let file = std::fs::File::open(path).map_err(described)?;
    let mut bytes = Vec::new();
    file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes).map_err(described)?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        let limit = MAX_FILE_BYTES / 1024 / 1024;
        return Err(format!("It is larger than {limit} MB, the limit for one file; no spec needs that much."));
    }
    Ok(bytes)
}

#[expect(clippy::needless_pass_by_value, reason = "as `map_err` gives it")]
fn described(error: std::io::Error) -> String {
    match error.kind() {
        ErrorKind::NotFound => "There is no such file.".to_owned(),
        ErrorKind::PermissionDenied => "This user may not read it.".to_owned(),
        _ => format!("{error}."),
    }
}

/// A path as it is shown: without a leading `./`.
pub fn shown_path(path: &Path) -> String {
    let short = path.strip_prefix("./").ok().filter(|short| !short.as_os_str().is_empty());
    short.unwrap_or(path).display().to_string()
}
