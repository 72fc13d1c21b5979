//! Rewrites options in etcd's config file. Only the keys and values that change are touched, so comments, order and
//! quoting are preserved. The result is parsed again, and returned only if it has exactly the intended options.

use crate::erased::{Order as _, json};
use crate::formats::config_file::{Entry, Location, options, parse, parse_with_locations};
use crate::knowledge::{ConfigRuleKind, Knowledge};
use crate::settings::config_value::{self, is_of_wrong_type, section_and_leaf};
use crate::settings::decide::{Decision, Setting, is_same};
use crate::units::Version;

/// etcd reads JSON as YAML, but other programs may need the file to stay JSON.
const NOT_JSON: &str = "it is JSON, and would no longer be after the change";

fn stays_json(before: &str, after: &str) -> Result<(), String> {
    let is_json = |text: &str| json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    if is_json(before) && !is_json(after) { Err(NOT_JSON.to_owned()) } else { Ok(()) }
}

/// Why a file is not edited.
const UNSUPPORTED_SYNTAX: &str =
    "it uses a syntax that quorate does not edit (only one `key: value` per line is supported)";

/// Returns the options of a config file as a version reads them, one for each entry.
pub fn settings(entries: &[Entry], version: &Version, knowledge: &Knowledge) -> Vec<Setting> {
    let all = options(entries, Some(version), knowledge).into_iter();
    all.map(|set| Setting { name: set.name, value: set.value, effective: set.effective }).collect()
}

/// Adjusts the decisions to the file format. A value is rewritten in the type that the version expects. A key without a
/// value is removed if another option takes its name, or if the version rejects it.
pub fn fit_to_file(entries: &[Entry], decisions: &mut [Decision], to: &Version, knowledge: &Knowledge) {
    for (at, (entry, setting)) in entries.iter().zip(settings(entries, to, knowledge)).enumerate() {
        let reuses_name = |decision: &Decision| matches!(decision, Decision::Becomes(new) if new.iter().any(|(name, _)| *name == setting.name));
        if decisions[at] != Decision::Stays {
            continue;
        }
        if is_of_wrong_type(entry, to, knowledge) {
            decisions[at] = Decision::Becomes(vec![(setting.name, setting.value)]);
        } else if entry.is_null() && (decisions.iter().any(reuses_name) || needs_value(&entry.key, to, knowledge)) {
            decisions[at] = Decision::Becomes(Vec::new());
        }
    }
}

fn needs_value(key: &str, version: &Version, knowledge: &Knowledge) -> bool {
    knowledge.config_rules(version).any(|rule| match &rule.rule {
        ConfigRuleKind::ConfigKeysHaveValues { keys } => keys.iter().any(|known| known == key),
        _ => false,
    })
}

/// Adds an option to the file: after its key if that exists without a value, otherwise in its section or at the end.
pub fn add_option(
    text: &str,
    (name, value): (&str, &str),
    to: &Version,
    knowledge: &Knowledge,
) -> Result<String, String> {
    let key = config_value::key(name, to, knowledge)?;
    let mut before = parse(text).map_err(|error| error.to_string())?;
    if let Some(empty) = before.iter().rposition(|entry| entry.key == key) {
        let mut decisions = vec![Decision::Stays; before.len()];
        decisions[empty] = Decision::Becomes(vec![(name.to_owned(), value.to_owned())]);
        return edited(text, &decisions, to, knowledge);
    }
    let (section, leaf) = section_and_leaf(key);
    let line = format!("{leaf}: {}", config_value::format_value(name, value, to, knowledge)?);
    let out = insert_line(text, section, &line).ok_or(UNSUPPORTED_SYNTAX)?;
    let mut after = parse(&out).map_err(|_| UNSUPPORTED_SYNTAX)?;
    let is_added = |set: &Setting| set.effective && set.name == name && is_same(&set.value, value);
    after.remove(settings(&after, to, knowledge).iter().position(is_added).ok_or(UNSUPPORTED_SYNTAX)?);
    // A section that was empty no longer counts as an entry.
    before.retain(|entry| entry.key != section);
    if after != before {
        return Err(UNSUPPORTED_SYNTAX.to_owned());
    }
    stays_json(text, &out).map(|()| out)
}

/// Inserts a line at the start of a section, or at the end of the file. Returns `None` if the section's header is
/// ambiguous, because etcd reads only the second of two sections with the same name.
fn insert_line(text: &str, section: &str, line: &str) -> Option<String> {
    let end = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let whole = if text.is_empty() || text.ends_with('\n') { text.to_owned() } else { format!("{text}{end}") };
    if section.is_empty() {
        return Some(format!("{whole}{line}{end}"));
    }
    let lines: Vec<&str> = whole.split_inclusive('\n').collect();
    let mentions: Vec<usize> =
        (0..lines.len()).filter(|&at| lines[at].contains(section) && !is_comment(lines[at])).collect();
    match mentions[..] {
        [] if !section.contains('.') => Some(format!("{whole}{section}:{end}  {line}{end}")),
        [head] if lines[head].starts_with(section) => {
            let (above, below) = lines.split_at(head + 1);
            let next = below.iter().find(|line| !is_comment(line)).filter(|line| line.starts_with(' '));
            let indent = next.map_or(2, |line| line.len() - line.trim_start_matches(' ').len());
            Some([&above.concat(), &" ".repeat(indent), line, end, &below.concat()].concat())
        }
        _ => None,
    }
}

/// A replacement for a range of characters.
struct TextEdit {
    from: usize,
    to: usize,
    text: String,
}

/// Returns the file with the decisions applied.
pub fn edited(text: &str, decisions: &[Decision], to: &Version, knowledge: &Knowledge) -> Result<String, String> {
    let (entries, locations): (Vec<_>, Vec<_>) =
        parse_with_locations(text).map_err(|error| error.to_string())?.into_iter().unzip();
    let before = settings(&entries, to, knowledge);
    let bom_len = usize::from(text.starts_with('\u{feff}'));
    let characters: Vec<char> = text.chars().collect();
    let writer = Writer { characters: &characters, bom_len, to, knowledge };
    let mut changes = Vec::new();
    for ((old, location), decision) in entries.iter().zip(&before).zip(&locations).zip(decisions) {
        if let Decision::Becomes(new) = decision {
            writer.change(old, location, new, &mut changes)?;
        }
    }
    changes.order_by_key(|change| change.from);
    let mut out = String::with_capacity(text.len());
    let mut at = 0;
    for change in &changes {
        if change.from < at {
            return Err(UNSUPPORTED_SYNTAX.to_owned());
        }
        out.extend(&characters[at..change.from]);
        out.push_str(&change.text);
        at = change.to;
    }
    out.extend(&characters[at..]);
    verify_edit(&settings(&parse(&out).map_err(|_| UNSUPPORTED_SYNTAX)?, to, knowledge), &before, decisions)?;
    stays_json(text, &out)?;
    Ok(out)
}

struct Writer<'a> {
    characters: &'a [char],
    bom_len: usize,
    to: &'a Version,
    knowledge: &'a Knowledge,
}

impl Writer<'_> {
    fn change(
        &self,
        (entry, setting): (&Entry, &Setting),
        location: &Location,
        new: &[(String, String)],
        changes: &mut Vec<TextEdit>,
    ) -> Result<(), String> {
        let key = self.file_range(&location.key);
        let mut value = self.file_range(&location.value);
        // The parser includes the rest of the line in the range of a quoted value.
        value.1 = self.end_of_quotes(value.0).map_or(value.1, |end| end.min(value.1));
        let (start, end) = self.line(key.0);
        // For a key without a value, such as `discovery:`, the parser reports a location elsewhere.
        if entry.value.is_empty() && (value.0 == value.1 || value.1 > end) {
            let colon = self.characters[key.1.min(end)..end].iter().position(|&c| c == ':');
            let after_colon = colon.map_or(value.0, |colon| key.1 + colon + 1);
            value = (after_colon, after_colon);
        }
        let on_one_line = value.1 <= end && value.0 > key.1;
        let starts_line = self.characters[start..key.0].iter().all(|&c| c == ' ');
        let Some(((name, new_value), more)) = new.split_first() else {
            let rest = &self.characters[value.1.min(end)..end];
            if !on_one_line || !starts_line || !is_comment(&String::from_iter(rest)) {
                return Err(UNSUPPORTED_SYNTAX.to_owned());
            }
            // Remove the line break too, so that no empty line is left.
            changes.push(TextEdit { from: start, to: (end + 1).min(self.characters.len()), text: String::new() });
            return Ok(());
        };
        let (parent, _) = section_and_leaf(&entry.key);
        let leaf = self.leaf(name, parent)?;
        // Keep the quotes around the key, which JSON requires.
        let is_quoted = self.characters.get(key.0) == Some(&'"') && self.characters.get(key.1 - 1) == Some(&'"');
        changes.push(TextEdit { from: key.0, to: key.1, text: if is_quoted { format!("\"{leaf}\"") } else { leaf } });
        if entry.is_null() || *new_value != setting.value || is_of_wrong_type(entry, self.to, self.knowledge) {
            if !on_one_line {
                return Err(UNSUPPORTED_SYNTAX.to_owned());
            }
            let gap = if value.0 == value.1 { " " } else { "" };
            changes.push(TextEdit {
                from: value.0,
                to: value.1,
                text: format!("{gap}{}", self.format_value(name, new_value)?),
            });
        }
        if more.is_empty() {
            return Ok(());
        }
        if !on_one_line || !starts_line {
            return Err(UNSUPPORTED_SYNTAX.to_owned());
        }
        let indent: String = self.characters[start..key.0].iter().collect();
        let line_end = if end > start && self.characters[end - 1] == '\r' { "\r\n" } else { "\n" };
        for (name, new_value) in more {
            let line =
                format!("{line_end}{indent}{}: {}", self.leaf(name, parent)?, self.format_value(name, new_value)?);
            let at = if line_end == "\r\n" { end - 1 } else { end };
            changes.push(TextEdit { from: at, to: at, text: line });
        }
        Ok(())
    }

    fn file_range(&self, range: &std::ops::Range<usize>) -> (usize, usize) {
        let len = self.characters.len();
        ((range.start + self.bom_len).min(len), (range.end + self.bom_len).min(len))
    }

    /// Returns the position after the closing quote, if a quoted value starts at `from`.
    fn end_of_quotes(&self, from: usize) -> Option<usize> {
        let quote = *self.characters.get(from).filter(|c| ['"', '\''].contains(c))?;
        let mut at = from + 1;
        loop {
            let next = self.characters.get(at + 1);
            match *self.characters.get(at)? {
                '\\' if quote == '"' => at += 2,
                c if c == quote && quote == '\'' && next == Some(&quote) => at += 2,
                c if c == quote => return Some(at + 1),
                _ => at += 1,
            }
        }
    }

    /// Returns the start and end of the line that contains a character. The end is its line break, or the end of the
    /// file.
    fn line(&self, at: usize) -> (usize, usize) {
        let start = self.characters[..at].iter().rposition(|&c| c == '\n').map_or(0, |index| index + 1);
        let length = self.characters[at..].iter().position(|&c| c == '\n').unwrap_or(self.characters.len() - at);
        (start, at + length)
    }

    /// Returns the last part of an option's key, which must be in the same section as the key that it replaces.
    fn leaf(&self, name: &str, parent: &str) -> Result<String, String> {
        let key = config_value::key(name, self.to, self.knowledge)?;
        let (section, leaf) = section_and_leaf(key);
        if section != parent {
            return Err(format!("its replacement {key} belongs in another section of the file"));
        }
        Ok(leaf.to_owned())
    }

    fn format_value(&self, name: &str, value: &str) -> Result<String, String> {
        config_value::format_value(name, value, self.to, self.knowledge)
    }
}

/// Whether the text is a comment or blank.
fn is_comment(text: &str) -> bool {
    text.trim_start().chars().next().is_none_or(|first| first == '#')
}

/// Checks that the edited file has the same options as before, apart from the intended changes.
fn verify_edit(after: &[Setting], before: &[Setting], decisions: &[Decision]) -> Result<(), String> {
    let expected = |(old, decision): (&Setting, &Decision)| match decision {
        Decision::Becomes(new) => new.clone(),
        Decision::Stays | Decision::Unfit(_) => vec![(old.name.clone(), old.value.clone())],
    };
    let wanted: Vec<(String, String)> = before.iter().zip(decisions).flat_map(expected).collect();
    let agree =
        after.iter().zip(&wanted).all(|(actual, (name, value))| actual.name == *name && is_same(&actual.value, value));
    if agree && after.len() == wanted.len() { Ok(()) } else { Err(UNSUPPORTED_SYNTAX.to_owned()) }
}
