//! Finds the values that are not known to be harmless, in a unit, a script, an environment file, YAML or JSON.
//!
//! These formats nest: a directive has a command, which has a flag, which has an assignment. So there is one scanner for all,
//! which looks for names with their values, and judges any other word by its form.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;

use super::harmless;

const QUOTES: [char; 2] = ['"', '\''];

/// The first line of the built-in unit, which has the member's name.
const OWN_COMMENT: &str = "# Made by quorate for member ";

fn pattern(text: &str) -> Regex {
    // The patterns are constant, and the tests compile them.
    Regex::new(text).expect("a valid pattern")
}

static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| pattern(r"^\((?:hidden|sha256:[0-9a-f]{8})\)"));
static NAME: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"^(-{0,2}[A-Za-z_][A-Za-z0-9_./-]*)(?:(=)|["']:\s*|:(?:\s+|$))"#));
static FLAG: LazyLock<Regex> = LazyLock::new(|| pattern("^(?:--[a-z][a-z-]*|-[A-Za-z][A-Za-z0-9]{0,3})$"));
static LOGIN_IN_URL: LazyLock<Regex> = LazyLock::new(|| pattern(r#"://([^/\s"']+)@"#));
static PATH_WITH_SPACES: LazyLock<Regex> = LazyLock::new(|| pattern(r#"^(/[\w./-]*(?: [\w.][\w./-]*)+)(?:$|["'])"#));
static END_OF_SCALAR: LazyLock<Regex> = LazyLock::new(|| pattern(r", |\s#|\s*\}?\s*$"));

/// Returns where the unknown values are, in order.
pub(super) fn unknown_values(text: &str) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut names_harmless_variable = false;
    let mut offset = 0;
    for line in text.split('\n') {
        if !line.starts_with(OWN_COMMENT) {
            let mut scanner = LineScanner { line, names_harmless_variable, ..LineScanner::default() };
            scanner.scan();
            names_harmless_variable = scanner.names_harmless_variable;
            found.extend(scanner.unknown.into_iter().map(|value| value.start + offset..value.end + offset));
        }
        offset += line.len() + 1;
    }
    found
}

#[derive(Default)]
struct LineScanner<'a> {
    line: &'a str,
    at: usize,
    is_in_comment: bool,
    /// The current command takes only names.
    is_in_names: bool,
    /// The last `name:` of a manifest was that of a harmless variable, whose `value:` follows.
    names_harmless_variable: bool,
    unknown: Vec<Range<usize>>,
}

impl<'a> LineScanner<'a> {
    fn rest(&self) -> &'a str {
        &self.line[self.at..]
    }

    fn scan(&mut self) {
        self.is_in_comment = self.line.trim_start().starts_with(';');
        while let Some(first) = self.rest().chars().next() {
            if let Some(placeholder) = PLACEHOLDER.find(self.rest()) {
                self.at += placeholder.end();
            } else if first.is_whitespace() || "\"'[]{}(),;|&<>\\#".contains(first) {
                self.is_in_comment |= first == '#';
                self.is_in_names &= !";|&".contains(first);
                self.at += first.len_utf8();
            } else if let Some(name) = NAME.captures(self.rest()) {
                let start = self.at;
                self.at += name[0].len();
                match name.get(2) {
                    Some(_) => self.assignment(&name[1], start),
                    None => self.mapping(&name[1]),
                }
            } else {
                self.word();
            }
        }
    }

    /// Reads the value of `NAME=`, which began at `start`.
    fn assignment(&mut self, name: &str, start: usize) {
        if harmless::has_parts(name) {
            return;
        }
        let before = &self.line[..start];
        let starts_line = before.trim_start_matches([' ', '\t', '#', ';']).is_empty();
        if starts_line && harmless::is_directive(name) {
            let value = self.take(self.rest().len());
            return self.keep(value);
        }
        let is_harmless = match name.strip_prefix('-') {
            Some(flag) => harmless::is_flag(flag.trim_start_matches('-')),
            None => harmless::is_variable(name),
        };
        if is_harmless {
            // An assignment that is a line or a quoted string of its own needs no further quotes around a path with spaces.
            let is_alone = starts_line || before.ends_with(QUOTES);
            let value = match PATH_WITH_SPACES.captures(self.rest()) {
                Some(path) if is_alone => self.take(path[1].len()),
                _ => self.take_quoted().unwrap_or_else(|| self.take_word()),
            };
            return self.keep(value);
        }
        if self.has_options_next() {
            return;
        }
        // In "NAME=a b", the value ends with the quote.
        let enclosing = before.chars().next_back().filter(|quote| QUOTES.contains(quote));
        let value = match enclosing.and_then(|quote| closing_quote(self.rest(), quote)) {
            Some(length) => self.take(length),
            None => self.take_quoted().unwrap_or_else(|| self.take_token()),
        };
        self.judge(value);
    }

    /// Reads the value of `name:`.
    fn mapping(&mut self, name: &str) {
        let is_prose = self.is_in_comment && harmless::is_prose(name) && name != "value";
        if harmless::has_parts(name) || self.rest().starts_with(['[', '{']) || self.has_options_next() || is_prose {
            return;
        }
        let value = self.take_quoted().unwrap_or_else(|| {
            let end = END_OF_SCALAR.find(self.rest());
            self.take(end.map_or(self.rest().len(), |end| end.start()))
        });
        let is_harmless = match name {
            "value" => self.names_harmless_variable,
            _ => harmless::is_key(name) || harmless::is_variable(name),
        };
        if name == "name" {
            self.names_harmless_variable = harmless::is_variable(&self.line[value.clone()]);
        }
        if is_harmless { self.keep(value) } else { self.judge(value) }
    }

    /// Whether the value is a command line, as in `DAEMON_ARGS="--name m1"`.
    fn has_options_next(&self) -> bool {
        self.rest().trim_start_matches(QUOTES).starts_with("--")
    }

    fn word(&mut self) {
        let taken = self.take_word();
        let word = self.line[taken.clone()].trim_end_matches([',', ';', ')', ']', '\\']);
        let flag = word.strip_prefix('-').map(|name| name.trim_start_matches('-'));
        if flag.is_some_and(harmless::is_flag) {
            self.value_of_flag();
        } else if harmless::takes_names(word) {
            self.is_in_names = true;
        } else if self.is_in_names && !self.is_in_comment {
            self.keep(taken.clone());
        } else if !(FLAG.is_match(word) || (self.is_in_comment && harmless::is_prose(word))) {
            self.judge(taken.start..taken.start + word.len());
        }
        self.is_in_names &= !self.line[taken].ends_with(';');
    }

    /// Skips the word after a harmless flag, unless the flag is a switch and something else follows.
    fn value_of_flag(&mut self) {
        let next = self.rest().trim_start();
        let is_assignment = NAME.captures(next).is_some_and(|name| !name[1].contains(char::is_lowercase));
        if next.starts_with(['-', '\\', ';', '&', '|', '#']) || next.len() == self.rest().len() || is_assignment {
            return;
        }
        self.at = self.line.len() - next.len();
        let value = self.take_quoted().unwrap_or_else(|| self.take_word());
        self.keep(value);
    }

    fn take(&mut self, length: usize) -> Range<usize> {
        self.at += length;
        self.at - length..self.at
    }

    /// Takes the text up to a space or a quote.
    fn take_word(&mut self) -> Range<usize> {
        let end = self.rest().find(|next: char| next.is_whitespace() || QUOTES.contains(&next));
        self.take(end.unwrap_or(self.rest().len()))
    }

    /// Takes the text up to a space. A password may have a quote in it, but one at the end belongs to what encloses it.
    fn take_token(&mut self) -> Range<usize> {
        let token = self.rest().split(char::is_whitespace).next().unwrap_or_default();
        self.take(token.trim_end_matches(QUOTES).len())
    }

    /// Takes what is between the quotes that follow, if any do.
    fn take_quoted(&mut self) -> Option<Range<usize>> {
        let quote = self.rest().chars().next().filter(|quote| QUOTES.contains(quote))?;
        self.at += 1;
        let length = closing_quote(self.rest(), quote).unwrap_or(self.rest().len());
        let value = self.take(length);
        self.at += usize::from(!self.rest().is_empty());
        Some(value)
    }

    /// Keeps a harmless value, apart from the login in a URL.
    fn keep(&mut self, value: Range<usize>) {
        for login in LOGIN_IN_URL.captures_iter(&self.line[value.clone()]).filter_map(|url| url.get(1)) {
            if !super::is_redacted(login.as_str()) {
                self.unknown.push(value.start + login.start()..value.start + login.end());
            }
        }
    }

    fn judge(&mut self, value: Range<usize>) {
        let text = &self.line[value.clone()];
        let is_placeholder = PLACEHOLDER.find(text).is_some_and(|placeholder| placeholder.end() == text.len());
        if !is_placeholder && !harmless::is_value(text) {
            self.unknown.push(value);
        }
    }
}

/// Returns the position of the first such quote that is not escaped.
fn closing_quote(text: &str, quote: char) -> Option<usize> {
    text.match_indices(quote).map(|(at, _)| at).find(|&at| !text[..at].ends_with('\\'))
}
