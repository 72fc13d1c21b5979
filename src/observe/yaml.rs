//! A YAML document whose scalars know their place in the text, so that they can be changed without touching anything else.

use std::ops::Range;

use saphyr_parser::{Event, Parser};

const MAX_DEPTH: usize = 32;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Node {
    Scalar(Scalar),
    List(Vec<Node>),
    Map(Vec<(String, Node)>),
    /// A missing key, or an alias.
    Unknown,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scalar {
    pub text: String,
    /// In bytes, including any quotes.
    pub span: Range<usize>,
}

impl Node {
    /// Parses the first document. The error is a sentence for the user.
    pub fn parse(text: &str) -> Result<Self, String> {
        let offsets: Vec<usize> = text.char_indices().map(|(at, _)| at).collect();
        let offset = |index: usize| offsets.get(index).copied().unwrap_or(text.len());
        let mut open: Vec<Vec<Self>> = Vec::new();
        for event in Parser::new_from_str(text) {
            let (event, span) = event.map_err(|error| {
                format!("line {}: {}", error.marker().line(), super::text::sanitize(error.info().as_bytes()))
            })?;
            let node = match event {
                Event::SequenceStart(..) | Event::MappingStart(..) if open.len() == MAX_DEPTH => {
                    return Err(format!("it is nested more than {MAX_DEPTH} levels deep"));
                }
                Event::SequenceStart(..) | Event::MappingStart(..) => {
                    open.push(Vec::new());
                    continue;
                }
                Event::SequenceEnd => Self::List(open.pop().unwrap_or_default()),
                Event::MappingEnd => Self::from_pairs(open.pop().unwrap_or_default()),
                Event::Scalar(value, ..) => {
                    let start = offset(span.start.index());
                    // The parser's span of a quoted scalar may include what follows it on the line.
                    let spellings = [format!("\"{value}\""), format!("'{value}'"), value.to_string()];
                    let spelling = spellings.iter().find(|raw| text[start..].starts_with(raw.as_str()));
                    let end = spelling.map_or_else(|| offset(span.end.index()), |raw| start + raw.len());
                    Self::Scalar(Scalar { text: value.into_owned(), span: start..end.max(start) })
                }
                Event::Alias(_) => Self::Unknown,
                _ => continue,
            };
            match open.last_mut() {
                Some(parent) => parent.push(node),
                None => return Ok(node),
            }
        }
        Ok(Self::Unknown)
    }

    fn from_pairs(nodes: Vec<Self>) -> Self {
        let (mut nodes, mut entries) = (nodes.into_iter(), Vec::new());
        while let (Some(key), Some(value)) = (nodes.next(), nodes.next()) {
            entries.push((key.text().unwrap_or_default().to_owned(), value));
        }
        Self::Map(entries)
    }

    pub fn get(&self, key: &str) -> &Self {
        static MISSING: Node = Node::Unknown;
        let Self::Map(entries) = self else { return &MISSING };
        entries.iter().rfind(|(name, _)| name == key).map_or(&MISSING, |(_, value)| value)
    }

    pub fn items(&self) -> &[Self] {
        if let Self::List(items) = self { items } else { &[] }
    }

    pub fn scalar(&self) -> Option<&Scalar> {
        if let Self::Scalar(scalar) = self { Some(scalar) } else { None }
    }

    pub fn text(&self) -> Option<&str> {
        self.scalar().map(|scalar| scalar.text.as_str())
    }
}

/// Replaces each scalar by its new values. Only the item of a list may get none or several. Parse the result to verify it.
pub fn replace(text: &str, mut changes: Vec<(&Scalar, Vec<String>)>) -> String {
    let mut edited = text.to_owned();
    changes.sort_by_key(|(scalar, _)| std::cmp::Reverse(scalar.span.start));
    for (scalar, values) in changes {
        let Range { start, end } = scalar.span;
        let (before, raw, after) = (&edited[..start], &text[start..end], &edited[end..]);
        let line_start = before.rfind('\n').map_or(0, |at| at + 1);
        let line_end = after.find('\n').map_or(edited.len(), |at| end + at + 1);
        let prefix = &before[line_start..];
        let is_block_item = prefix.trim() == "-";
        let is_in_flow = !is_block_item && after.trim_start().starts_with([',', ']', '}']);
        let spell = |value: &String| if *value == scalar.text { raw.to_owned() } else { spell(value, raw, is_in_flow) };
        let values: Vec<String> = values.iter().map(spell).collect();
        let (range, new) = match values.split_first() {
            None if is_block_item => (line_start..line_end, String::new()),
            None => match after.trim_start().strip_prefix(',') {
                Some(rest) => (start..edited.len() - rest.trim_start().len(), String::new()),
                None => {
                    // The last item takes the comma before it along.
                    (before.trim_end().trim_end_matches(',').len()..end, String::new())
                }
            },
            // A comment stays on the line of the first value.
            Some((first, more)) if is_block_item && !more.is_empty() => {
                let rest = &edited[end..line_end];
                let comment = rest.trim_end_matches(['\r', '\n']);
                let newline = if rest.ends_with("\r\n") { "\r\n" } else { "\n" };
                let lines: Vec<String> = more.iter().map(|value| format!("{newline}{prefix}{value}")).collect();
                (start..end + comment.len(), format!("{first}{comment}{}", lines.concat()))
            }
            Some(_) => (start..end, values.join(", ")),
        };
        edited.replace_range(range, &new);
    }
    edited
}

/// Writes a value in the style of the scalar `like`, with quotes if it needs them.
fn spell(value: &str, like: &str, is_in_flow: bool) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_=./:@+?&".contains(c) || (c == ',' && !is_in_flow);
    let is_safe = value.len() > 1 && value.chars().all(is_plain) && !value.ends_with(':');
    if like.starts_with('\'') && !value.contains(|c: char| c == '\'' || c.is_control()) {
        format!("'{value}'")
    } else if is_safe && !like.starts_with('"') && !value.starts_with(['@', '&', '?', ',']) {
        value.to_owned()
    } else {
        serde_json::Value::from(value).to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edit(text: &str, changes: &[(usize, &[&str])]) -> String {
        let root = Node::parse(text).unwrap();
        let change = |(index, values): &(usize, &[&str])| {
            (root.get("a").items()[*index].scalar().unwrap(), values.iter().map(|&value| value.to_owned()).collect())
        };
        replace(text, changes.iter().map(change).collect())
    }

    #[test]
    fn a_block_list_keeps_its_comments_and_quotes() {
        let text = "# é\na:\n  - '--x' # why\n  - --y\n  - --z # last\n";
        let edited = edit(text, &[(0, &["--w"]), (1, &[]), (2, &["--z", "--v=a b"])]);
        assert_eq!(edited, "# é\na:\n  - '--w' # why\n  - --z # last\n  - \"--v=a b\"\n");
    }

    #[test]
    fn a_flow_list_keeps_its_commas() {
        assert_eq!(edit("a: [ab, \"cd\", ef]", &[(0, &["u,v", "xy"]), (1, &[]), (2, &[])]), "a: [\"u,v\", xy]");
    }
}
