//! Parses a source file. A syntax error ends the file: only the first is reported, with its location and a hint.

use std::ops::Range;

use hcl_edit::structure::Body;

use super::diagnostic::{Diagnostic, Reports, Severity};
use super::rule::SpecRule;
use super::scan::{self, Kind, Token};
use super::source::{self, FileId, Site, Sources};
use super::text;

/// The stack that parsing and evaluation get: the depth of both is bounded, and this is several times what it needs.
const STACK_BYTES: usize = 32 * 1024 * 1024;

/// Does something in a thread of its own, because the caller's stack may be a small one.
pub fn with_stack<T: Send>(work: impl FnOnce() -> T + Send) -> Result<T, Diagnostic> {
    let worker = std::thread::Builder::new().name("spec".to_owned()).stack_size(STACK_BYTES);
    std::thread::scope(|scope| match worker.spawn_scoped(scope, work) {
        Ok(handle) => Ok(handle.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))),
        Err(error) => Err(Diagnostic {
            severity: Severity::Error,
            rule: SpecRule::Internal,
            summary: "Cannot start a thread to read the spec".to_owned(),
            detail: format!("{error}."),
            place: None,
        }),
    })
}

/// Parses one source. After a syntax error the body is empty, and nothing that the file may declare is reported as missing.
pub fn parse(file: FileId, sources: &Sources, reports: &mut Reports) -> Body {
    let text = sources.text(file);
    let site = |range: &Range<usize>| Site { file, start: range.start, end: range.end };
    let scan = scan::scan(text);
    if let Some(marker) = conflict_marker(text, &scan.tokens) {
        let detail = "Choose one of the two versions, and remove the conflict markers.";
        reports.error(SpecRule::Syntax, site(&marker), "Merge conflict", detail);
    } else if let Some(fault) = scan.faults.first() {
        reports.error(fault.rule, site(&fault.range), fault.summary, fault.detail.as_str());
    } else {
        match hcl_edit::parser::parse_body(text) {
            Ok(body) => return body,
            Err(error) => {
                // At the end of a text the parser names its last byte, which may be inside a character.
                let offset = place_of(text, error.message(), source::floor_boundary(text, error.location().offset()));
                report(file, text, &error, offset, innermost(&items_of(&scan.tokens), offset).as_ref(), reports);
            }
        }
    }
    reports.mark_unread(text);
    Body::new()
}

/// The first `<<<<<<<` that git has left at the start of a line, outside strings and comments.
fn conflict_marker(text: &str, tokens: &[Token]) -> Option<Range<usize>> {
    const MARKER: &str = "<<<<<<<";
    let is_quoted = |at: usize| {
        let holds = |token: &Token| token.range.start < at && at < token.range.end;
        tokens.iter().any(|token| matches!(token.kind, Kind::Heredoc | Kind::Comment) && holds(token))
    };
    let (at, _) = text.match_indices(MARKER).find(|(at, _)| *at == 0 || text[..*at].ends_with('\n'))?;
    (!is_quoted(at)).then_some(at..at + MARKER.len())
}

/// An attribute, a block, or something that is neither, and how deep it is nested.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Item {
    range: Range<usize>,
    /// Where what follows it begins: what is missing at its end is missed there.
    until: usize,
    /// The attribute's name; empty for the others.
    name: Range<usize>,
    /// Which body it is in: attributes with the same name in the same body are doubles.
    body: usize,
}

/// The smallest item around an offset.
fn innermost(items: &[Item], offset: usize) -> Option<Item> {
    items
        .iter()
        .filter(|item| item.range.start <= offset && offset <= item.until)
        .min_by_key(|item| (item.range.len(), item.range.start))
        .cloned()
}

const NEITHER: &str = "This is neither an attribute (name = value) nor a block (name \"label\" { … }).";
/// What the parser says where neither an attribute nor a block nor the end of a block follows.
const NO_ITEM: &str = "invalid block body";
/// What the parser says where a key has no value.
const NO_VALUE: &str = "invalid object value assignment";

/// Of a value without "=" the parser has read some of it, and what follows, before it says so.
fn place_of(text: &str, message: &str, offset: usize) -> usize {
    if !message.starts_with(NO_VALUE) {
        return offset;
    }
    let is_part = |c: char| !c.is_whitespace() && !"{[(,".contains(c);
    text[..offset].trim_end().trim_end_matches(is_part).len()
}

/// What the parser says where an element follows another one without a comma.
fn is_between_elements(message: &str) -> bool {
    matches!(message, "expected `]`" | "expected `)` or expression")
        || message.starts_with("invalid object item; expected `}`")
}

enum Frame {
    /// The body of a block; the block began at this offset in that body.
    Body {
        start: usize,
        outer: usize,
    },
    Bracket,
}

/// Finds all items. The tokens come from a scan without faults, so brackets match.
fn items_of(tokens: &[Token]) -> Vec<Item> {
    let mut items = Vec::new();
    let mut frames: Vec<Frame> = Vec::new();
    let (mut body, mut bodies) = (0, 0);
    // The item that is being read: where it starts, its name if it is an attribute, at which depth.
    let mut current: Option<(usize, Range<usize>)> = None;
    let mut last_end = 0;
    for (index, token) in tokens.iter().enumerate() {
        let in_expression = matches!(frames.last(), Some(Frame::Bracket));
        match token.kind {
            Kind::Comment => continue,
            Kind::Newline => {
                if !in_expression && let Some((start, name)) = current.take() {
                    items.push(Item { range: start..last_end, until: token.range.start, name, body });
                }
                continue;
            }
            Kind::Open(b'{') if !in_expression && current.as_ref().is_some_and(|(_, name)| name.is_empty()) => {
                let start = current.take().map_or(token.range.start, |(start, _)| start);
                frames.push(Frame::Body { start, outer: body });
                bodies += 1;
                body = bodies;
            }
            Kind::Open(_) => {
                current.get_or_insert((token.range.start, 0..0));
                frames.push(Frame::Bracket);
            }
            Kind::Close(_) => match frames.pop() {
                Some(Frame::Body { start, outer }) => {
                    if let Some((start, name)) = current.take() {
                        items.push(Item { range: start..last_end, until: token.range.start, name, body });
                    }
                    body = outer;
                    items.push(Item { range: start..token.range.end, until: token.range.end, name: 0..0, body });
                }
                Some(Frame::Bracket) | None => {}
            },
            _ if current.is_none() => {
                let assigned =
                    tokens.get(index + 1).is_some_and(|next| next.kind == Kind::Operator && next.range.len() == 1);
                let name = if token.kind == Kind::Ident && assigned { token.range.clone() } else { 0..0 };
                current = Some((token.range.start, name));
            }
            _ => {}
        }
        last_end = token.range.end;
    }
    if let Some((start, name)) = current {
        items.push(Item { range: start..last_end, until: usize::MAX, name, body });
    }
    items
}

fn report(
    file: FileId,
    text: &str,
    error: &hcl_edit::parser::Error,
    offset: usize,
    item: Option<&Item>,
    reports: &mut Reports,
) {
    let message = error.message();
    let offset = source::floor_boundary(text, better_place(text, message, offset, item));
    let here = Site { file, start: offset, end: end_of_word(text, offset) };
    if message.contains("found redefined attribute") {
        let name = text[here.start..here.end].trim();
        let detail = format!("{} was set before in this block. Keep one of the two.", text::quoted(name));
        reports.error(SpecRule::Duplicate, here, "Attribute set twice", detail);
    } else if message.contains("found redefined object key") {
        let key = text[here.start..here.end].trim().trim_matches('"');
        reports.error(
            SpecRule::Duplicate,
            here,
            "Key set twice",
            format!("{} was set before in this map. Keep one of the two.", text::quoted(key)),
        );
    } else if message.contains("nested levels") {
        reports.error(
            SpecRule::Limits,
            here,
            "Nested too deep",
            "Expressions and blocks may be nested 64 deep, no deeper.",
        );
    } else if message.contains("chained binary operators") {
        reports.error(
            SpecRule::Limits,
            here,
            "Expression too long",
            "At most 128 operators may be chained in one expression.",
        );
    } else if message == "unexpected token" {
        let site = item.map_or(here, |item| Site { file, start: item.range.start, end: item.range.end });
        reports.error(SpecRule::Syntax, site, "Syntax error", NEITHER);
    } else {
        let seen = match text[here.start..here.end].chars().next() {
            None => "the end of the file".to_owned(),
            Some('\n') => "the end of the line".to_owned(),
            Some(_) => text::quoted(&text[here.start..here.end]),
        };
        let detail = advice(text, message, here, item);
        reports.error(SpecRule::Syntax, here, format!("Syntax error at {seen}"), detail);
    }
}

/// The parser goes back to the name of an attribute whose value begins as none can, and stops behind an escape that there is not.
fn better_place(text: &str, message: &str, offset: usize, item: Option<&Item>) -> usize {
    if message.starts_with("invalid escape") {
        return text[..source::floor_boundary(text, offset)].rfind('\\').unwrap_or(offset);
    }
    let is_name = |item: &&Item| !item.name.is_empty() && item.name.start == offset;
    match item.filter(is_name).filter(|_| message.starts_with(NO_ITEM) && begins_line(text, offset)) {
        Some(item) => {
            let value = text[item.name.end..].trim_start_matches(|c: char| c.is_whitespace() || c == '=');
            text.len() - value.len()
        }
        None => offset,
    }
}

/// What was expected, or better what is to be done.
fn advice(text: &str, message: &str, here: Site, item: Option<&Item>) -> String {
    if message.starts_with("invalid escape") {
        return "A \"\\\" in a text is written twice: \"\\\\\".".to_owned();
    }
    if let Some(word) = unquoted(text, here.start) {
        return format!("Text stands in quotes: \"{word}\".");
    }
    if is_between_elements(message) {
        return "Between two elements stands a comma.".to_owned();
    }
    if message.starts_with("invalid expression") {
        return "A value is expected here: a string, number, list, map or name.".to_owned();
    }
    if message.starts_with("invalid structure") && text[here.start..].starts_with(':') {
        return "Write \"=\" in place of \":\".".to_owned();
    }
    if message.starts_with(NO_VALUE) {
        return "Between a key and its value stands \"=\".".to_owned();
    }
    let is_body = message.starts_with(NO_ITEM);
    if is_body && let Some(directive) = item.and_then(|item| open_directive(&text[item.range.clone()])) {
        return format!("A text holds %{{ {directive} … }} without its %{{ end{directive} }}.");
    }
    let begins_value = |item: &Item| text.get(item.name.end..here.start).is_some_and(|between| between.trim() == "=");
    if is_body && item.is_some_and(begins_value) {
        let value = text[here.start..].lines().next().unwrap_or_default();
        let placeholder = value.find('>').filter(|_| value.starts_with('<')).map(|end| &value[..=end]);
        return match placeholder {
            Some(it) => format!("{it} stands for something: put that here, in quotes."),
            None => "A value is expected here: a string, number, list, map or name.".to_owned(),
        };
    }
    if is_body && begins_line(text, here.start) {
        return NEITHER.to_owned();
    }
    let mut detail = format!("{}.", sentence(message));
    if message.starts_with("expected newline") && text[here.start..].starts_with('}') {
        detail.push_str(" The brace that ends a block of several lines has its own.");
    }
    if message == "expected `{`" {
        detail.push_str(" For an attribute, write \"=\" before its value.");
    }
    if is_body && on_one_line(text, item) {
        detail.push_str(" A block on one line holds one attribute; give each its own line.");
    }
    detail
}

/// A value that lacks its quotes: a path, or a word that starts with a digit, such as `10s` or `8GB`.
fn unquoted(text: &str, offset: usize) -> Option<&str> {
    if text[offset..].starts_with('/') {
        let length = text[offset..].find(|c: char| c.is_whitespace() || "\",;)]}".contains(c));
        return Some(&text[offset..length.map_or(text.len(), |length| offset + length)]).filter(|path| path.len() > 1);
    }
    let is_part = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let start = text[..offset].trim_end_matches(is_part).len();
    let length = text[start..].find(|c| !is_part(c)).unwrap_or(text.len() - start);
    let word = &text[start..start + length];
    // The parser has read the number, and stopped at a letter.
    let goes_on = text[offset..].starts_with(|c: char| c.is_ascii_alphabetic());
    (goes_on && start < offset && word.starts_with(|c: char| c.is_ascii_digit())).then_some(word)
}

/// `if` or `for` where a template has more of them than ends.
fn open_directive(text: &str) -> Option<&'static str> {
    let count = |word: &str| {
        let parts = text.split("%{").skip(1);
        parts.filter(|part| part.trim_start_matches(['~', ' ']).starts_with(word)).count()
    };
    ["if", "for"].into_iter().find(|word| count(word) > count(&format!("end{word}")))
}

fn begins_line(text: &str, offset: usize) -> bool {
    text[..offset].trim_end_matches([' ', '\t']).ends_with('\n')
}

fn on_one_line(text: &str, item: Option<&Item>) -> bool {
    item.is_some_and(|item| !text[item.range.clone()].contains('\n'))
}

/// The parser's message as a sentence: `invalid expression; expected …` becomes `Invalid expression: expected …`.
fn sentence(message: &str) -> String {
    let message =
        message.replacen("; ", ": ", 1).replace("'\\n'", "a line end").replace(" or eof", " or the end of the file");
    let mut chars = message.chars();
    chars.next().map(|first| first.to_uppercase().chain(chars).collect()).unwrap_or_default()
}

/// The end of what starts at an offset: a word, or one character.
fn end_of_word(text: &str, offset: usize) -> usize {
    let rest = &text[offset..];
    let word = rest.find(|c: char| !(c.is_alphanumeric() || "_-".contains(c))).unwrap_or(rest.len());
    offset + if word > 0 { word } else { rest.chars().next().map_or(0, char::len_utf8) }
}
