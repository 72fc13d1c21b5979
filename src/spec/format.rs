//! The formatter behind `quorate fmt`. It follows `tofu fmt`: two-space indentation, normalized spacing, and `=` and
//! trailing comments aligned across consecutive lines. It changes only the whitespace between tokens, and verifies that
//! comments and meaning are preserved.

use super::diagnostic::{Diagnostic, Reports};
use super::parse;
use super::rule::SpecRule;
use super::scan::{self, Token, TokenKind};
use super::source::{self, Shown, Sources};
use super::text::graphemes;

/// The maximum number of spaces that alignment adds to a file. One long line widens all lines that are aligned with it.
const MAX_PADDING: usize = 16 * 1024 * 1024;

struct TooMuchPadding;

/// Decodes a file's contents as UTF-8. Error locations have no file name.
pub fn text_of(bytes: Vec<u8>) -> Result<String, Vec<Diagnostic>> {
    String::from_utf8(bytes).map_err(|error| {
        let mut sources = Sources::default();
        let mut reports = Reports::default();
        let file = sources.add("", String::from_utf8_lossy(error.as_bytes()), Shown::Yes);
        source::not_utf8(file, error.as_bytes(), error.utf8_error(), &mut reports);
        reports.finish(&sources, &[])
    })
}

/// Formats `text`, or returns all of its syntax errors. Error locations have no file name.
pub fn format(text: &str) -> Result<String, Vec<Diagnostic>> {
    parse::with_stack(|| format_on_current_stack(text)).map_err(|diagnostic| vec![diagnostic])?
}

fn format_on_current_stack(text: &str) -> Result<String, Vec<Diagnostic>> {
    let unmarked = text.strip_prefix('\u{feff}').unwrap_or(text);
    let plain = unmarked.replace("\r\n", "\n");
    let before = parse_body(&plain)?;
    let formatted = format_tokens(&plain).map_err(|TooMuchPadding| padding_error())?;
    let after = parse_body(&formatted)?;
    if before != after || significant_tokens(&plain) != significant_tokens(&formatted) {
        return Err(vec![Diagnostic::internal(
            "Failed to format file",
            "Formatting would change the meaning of the file. This is a bug in quorate. Please report it and \
                 include the file.",
        )]);
    }
    Ok(if unmarked.contains("\r\n") { formatted.replace('\n', "\r\n") } else { formatted })
}

fn padding_error() -> Vec<Diagnostic> {
    let detail = format!(
        "Aligning its lines would add more than {} MB of spaces. Put blank lines around its longest line.",
        MAX_PADDING / 1024 / 1024
    );
    let mut sources = Sources::default();
    let file = sources.add("", "", Shown::No);
    let mut reports = Reports::default();
    reports.error(SpecRule::Limits, sources.whole(file), "File too large to format", detail);
    reports.finish(&sources, &[])
}

fn parse_body(text: &str) -> Result<hcl::Body, Vec<Diagnostic>> {
    let mut sources = Sources::default();
    let file = sources.add("", text, Shown::Yes);
    let mut reports = Reports::default();
    let body = parse::parse(file, &sources, &mut reports);
    let diagnostics = reports.finish(&sources, &[]);
    if diagnostics.is_empty() { Ok(hcl::Body::from(body)) } else { Err(diagnostics) }
}

/// Returns all tokens except newlines. Formatting must not change them.
fn significant_tokens(text: &str) -> Vec<(TokenKind, &str)> {
    let tokens = scan::scan(text).tokens.into_iter().filter(|token| token.kind != TokenKind::Newline);
    tokens.map(|token| (token.kind, text[token.range].trim_end())).collect()
}

/// A formatted line in three parts: the text before `=`, the text from `=` on, and a trailing comment.
#[derive(Default)]
struct Line {
    indent: usize,
    lead: String,
    assign: Option<String>,
    comment: Option<String>,
}

impl Line {
    fn is_blank(&self) -> bool {
        self.lead.is_empty() && self.comment.is_none()
    }

    fn lead_width(&self) -> usize {
        self.indent + width(&self.lead)
    }

    fn code_width(&self) -> usize {
        self.lead_width() + self.assign.as_ref().map_or(0, |assign| 1 + width(assign))
    }
}

fn width(text: &str) -> usize {
    graphemes(text).count()
}

fn format_tokens(text: &str) -> Result<String, TooMuchPadding> {
    let tokens = scan::scan(text).tokens;
    let mut levels = Vec::new();
    let mut lines: Vec<Line> = tokens
        .split(|token| token.kind == TokenKind::Newline)
        .map(|tokens| {
            let indent = indent(tokens, &mut levels);
            line(text, tokens, indent)
        })
        .collect();
    while lines.last().is_some_and(Line::is_blank) {
        lines.pop();
    }
    let mut spaces_left = MAX_PADDING;
    align_assignments(&mut lines, &mut spaces_left)?;
    align_comments(&mut lines, &mut spaces_left)?;
    let mut out = String::new();
    for line in &lines {
        if !line.is_blank() {
            out.push_str(&" ".repeat(line.indent));
        }
        out.push_str(&line.lead);
        for part in [&line.assign, &line.comment].into_iter().flatten() {
            if !line.lead.is_empty() {
                out.push(' ');
            }
            out.push_str(part);
        }
        out.push('\n');
    }
    Ok(out)
}

/// Returns the number of opening brackets minus the number of closing brackets.
fn net_brackets(tokens: &[Token]) -> isize {
    let change = |token: &Token| match token.kind {
        TokenKind::Open(_) => 1,
        TokenKind::Close(_) => -1,
        _ => 0,
    };
    tokens.iter().map(change).sum()
}

/// Returns the indentation of a line. `levels` holds the number of open brackets for each indentation level.
fn indent(tokens: &[Token], levels: &mut Vec<isize>) -> usize {
    let mut net = net_brackets(tokens);
    while net < 0
        && let Some(open) = levels.pop()
    {
        net += open;
        if net > 0 {
            levels.push(std::mem::take(&mut net));
        }
    }
    let indent = 2 * levels.len();
    if net > 0 {
        levels.push(net);
    }
    indent
}

fn line(text: &str, tokens: &[Token], indent: usize) -> Line {
    let is_line_comment = |token: &Token| token.kind == TokenKind::Comment && !token.word(text).starts_with("/*");
    let (tokens, comment) = match tokens.split_last() {
        Some((last, rest)) if is_line_comment(last) && !rest.is_empty() => {
            (rest, Some(last.word(text).trim_end().to_owned()))
        }
        _ => (tokens, None),
    };
    // An `=` is aligned with its neighbors only if its value ends on the same line.
    let equals = tokens.iter().position(|token| token.word(text) == "=");
    let (lead, assign) = match equals.filter(|at| *at > 0 && net_brackets(&tokens[*at..]) == 0) {
        Some(at) => (join(text, &tokens[..at]), Some(join(text, &tokens[at..]))),
        None => (join(text, tokens), None),
    };
    Line { indent, lead, assign, comment }
}

fn join(text: &str, tokens: &[Token]) -> String {
    let mut out = String::new();
    for (index, token) in tokens.iter().enumerate() {
        if index > 0 && needs_space(text, tokens, index) {
            out.push(' ');
        }
        out.push_str(text[token.range.clone()].trim_end());
    }
    out
}

/// Returns whether a space belongs before the token at `index`, which must not be 0.
fn needs_space(text: &str, tokens: &[Token], index: usize) -> bool {
    let word = |index: usize| &text[tokens[index].range.clone()];
    let before = &tokens[index - 1];
    let current = &tokens[index];
    let before_word = word(index - 1);
    let current_word = word(index);
    let is_number = |index: usize| tokens.get(index).is_some_and(|token| token.kind == TokenKind::Number);
    let earlier = index.checked_sub(2).map(|index| &tokens[index]);
    match (before.kind, current.kind) {
        // Keep the space around the dot of a numeric index. Without it, the tokens would merge into a different number.
        (TokenKind::Number, TokenKind::Operator) if current_word == "." && is_number(index + 1) => true,
        (TokenKind::Operator, TokenKind::Number) if before_word == "." && index >= 2 && is_number(index - 2) => true,
        (TokenKind::Ident, TokenKind::Open(b'(')) => false,
        _ if matches!(current_word, "," | "." | "..." | "::") || matches!(before_word, "." | "::" | "!") => false,
        _ if before_word == "," => true,
        _ if before_word == "in" && earlier.is_some_and(|token| token.kind == TokenKind::Ident) => true,
        (TokenKind::Ident | TokenKind::Number | TokenKind::Close(_), TokenKind::Open(b'[')) => false,
        // A minus is a sign unless an operand precedes it.
        _ if before_word == "-" => earlier.is_some_and(|token| {
            !matches!(token.kind, TokenKind::Open(_) | TokenKind::Operator) || token.word(text) == "=>"
        }),
        (TokenKind::Open(b'{'), TokenKind::Close(b'}')) => false,
        (TokenKind::Open(b'{'), _) | (_, TokenKind::Close(b'}')) => true,
        (TokenKind::Open(_), _) | (_, TokenKind::Close(_)) => false,
        _ => true,
    }
}

/// Aligns the `=` of consecutive assignment lines.
fn align_assignments(lines: &mut [Line], spaces_left: &mut usize) -> Result<(), TooMuchPadding> {
    for run in lines.chunk_by_mut(|a, b| a.assign.is_some() && b.assign.is_some()) {
        let widest = run.iter().map(Line::lead_width).max().unwrap_or(0);
        for line in run {
            let missing = padding(widest - line.lead_width(), spaces_left)?;
            line.lead.push_str(&missing);
        }
    }
    Ok(())
}

fn align_comments(lines: &mut [Line], spaces_left: &mut usize) -> Result<(), TooMuchPadding> {
    for run in lines.chunk_by_mut(|a, b| a.comment.is_some() && b.comment.is_some()) {
        let widest = run.iter().map(Line::code_width).max().unwrap_or(0);
        for line in run {
            let missing = padding(widest - line.code_width(), spaces_left)?;
            line.assign.as_mut().unwrap_or(&mut line.lead).push_str(&missing);
        }
    }
    Ok(())
}

fn padding(count: usize, spaces_left: &mut usize) -> Result<String, TooMuchPadding> {
    *spaces_left = spaces_left.checked_sub(count).ok_or(TooMuchPadding)?;
    Ok(" ".repeat(count))
}
