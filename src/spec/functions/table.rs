//! `csvdecode`. It reads RFC 4180 as OpenTofu does, and also what spreadsheets save: a byte order mark, semicolons or
//! tabs, a `sep=` line, and blank rows and columns. Errors name lines and columns, but never quote a cell.

use std::collections::BTreeMap;

use super::too_large;
use crate::erased::CollectMap as _;
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::ValueCount;

/// In order of precedence, if the header has equally many of each.
const DELIMITERS: [(u8, &str); 3] = [(b',', "commas"), (b';', "semicolons"), (b'\t', "tabs")];

const MAX_NAME_BYTES: usize = 64 * 1024 * 1024;

struct Row {
    line: usize,
    cells: csv::StringRecord,
}

pub fn decode(content: &str) -> Result<Value, String> {
    let content = text::without_bom(content).replace("\r\n", "\n").replace('\r', "\n");
    // PowerShell writes this line first. Its newline stays, so that lines keep their numbers.
    let content = match content.find('\n') {
        Some(end) if content.starts_with("#TYPE ") => &content[end..],
        _ => &content,
    };
    let (delimiter, content) = match content.as_bytes() {
        // The newline stays, so that lines keep their numbers.
        [b's', b'e', b'p', b'=', delimiter, b'\n', ..] => (*delimiter, &content[5..]),
        _ => (detect_delimiter(content), content),
    };
    check_quotes(content, delimiter)?;
    let rows = rows(content, delimiter)?;
    let Some((header, rows)) = rows.split_first() else {
        return Err("The CSV text is empty. Its first line must name the columns.".to_owned());
    };
    let title_hint = format!("Line {} must name the columns. If it is a title or a comment, remove it.", header.line);
    if let Some(row) = rows.iter().find(|row| row.cells.len() != header.cells.len()) {
        let separators =
            DELIMITERS.iter().find(|(known, _)| *known == delimiter).map_or("separators", |(_, name)| name);
        let hint = match header.cells.len() {
            1 => title_hint,
            _ => format!("Cells are separated by {separators}, and a cell that contains one must be in double quotes."),
        };
        let line = row.line;
        let count = row.cells.len();
        let wanted = header.cells.len();
        return Err(format!("The number of cells is {count} on line {line}, but {wanted} in the header. {hint}"));
    }
    let mut columns = BTreeMap::new();
    for (index, name) in header.cells.iter().enumerate() {
        let is_blank = name.trim().is_empty();
        if is_blank && rows.iter().all(|row| row.cells[index].trim().is_empty()) {
            continue;
        }
        if let Some(first) = columns.insert(name, index) {
            let fault = if is_blank { "have no name" } else { "have the same name" };
            return Err(format!("Columns {} and {} {fault}. {title_hint}", first + 1, index + 1));
        }
    }
    // Every row gets its own copy of the names.
    if columns.keys().map(|name| name.len()).sum::<usize>().saturating_mul(rows.len()) > MAX_NAME_BYTES {
        return Err(format!("The table is too large: {} rows would each repeat its header. {title_hint}", rows.len()));
    }
    let object = |row: &Row| {
        Value::object(columns.iter().map(|(name, index)| ((*name).to_owned(), row.cells[*index].into())).collect_map())
    };
    Ok(Value::list(rows.iter().map(object).collect()))
}

/// Returns the most frequent delimiter outside quotes in the first line that is not blank.
fn detect_delimiter(content: &str) -> u8 {
    let unquoted = content.trim_start_matches([' ', '\n']).split('"').step_by(2).flat_map(str::bytes);
    let header: Vec<u8> = unquoted.take_while(|byte| *byte != b'\n').collect();
    let count = |delimiter: &u8| header.iter().filter(|byte| *byte == delimiter).count();
    // `max_by_key` returns the last of several equal maxima.
    DELIMITERS.iter().rev().map(|(delimiter, _)| *delimiter).max_by_key(count).unwrap_or(b',')
}

/// The `csv` crate accepts any quoting, so an unclosed quote would silently swallow the rows after it.
fn check_quotes(content: &str, delimiter: u8) -> Result<(), String> {
    let bytes = content.as_bytes();
    let is_edge =
        |at: Option<usize>| at.and_then(|at| bytes.get(at)).is_none_or(|byte| [delimiter, b'\n', b'"'].contains(byte));
    let mut quotes = memchr::memchr_iter(b'"', bytes);
    while let Some(open) = quotes.next() {
        if !is_edge(open.checked_sub(1)) || !quotes.next().is_some_and(|close| is_edge(Some(close + 1))) {
            return Err(format!(
                "Line {} has an unclosed or misplaced quote. Put the whole cell in quotes, and double the quotes in it.",
                content[..open].matches('\n').count() + 1
            ));
        }
    }
    Ok(())
}

/// Returns the rows that are not blank.
fn rows(content: &str, delimiter: u8) -> Result<Vec<Row>, String> {
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(delimiter)
        .has_headers(false)
        .flexible(true)
        .from_reader(content.as_bytes());
    let mut rows = Vec::new();
    let mut count = ValueCount::default();
    for cells in reader.records() {
        let cells = cells.map_err(|error| format!("The text is not valid CSV: {error}."))?;
        // A record's position is before the empty lines that precede it.
        let (line, start) = cells.position().map_or((1, 0), |at| (at.line() as usize, at.byte() as usize));
        let skipped = content.as_bytes().iter().skip(start).take_while(|byte| **byte == b'\n').count();
        if cells.iter().any(|cell| !cell.trim().is_empty()) {
            count.add_values(cells.len()).and_then(|()| count.add_map()).map_err(|error| too_large(&error))?;
            rows.push(Row { line: line + skipped, cells });
        }
    }
    Ok(rows)
}
