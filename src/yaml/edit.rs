//! Changes scalars without touching the rest of the text.

use std::ops::Range;

use super::{Node, Scalar};
use crate::erased::Order as _;

/// Replaces each scalar by its new values. Only the item of a list may get none or several. Parse the result to verify it.
pub(crate) fn replace(text: &str, mut changes: Vec<(&Scalar, Vec<String>)>) -> String {
    let mut edited = text.to_owned();
    changes.order_by_key(|(scalar, _)| std::cmp::Reverse(scalar.span.start));
    for (scalar, values) in changes {
        let Range { start, end } = scalar.span;
        let before = &edited[..start];
        let raw = &text[start..end];
        let after = &edited[end..];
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

/// Adds an item with these lines at the start of a list. Returns `None` unless the list is written as a block.
pub(crate) fn prepend_item(text: &str, list: &Node, item: &[String]) -> Option<String> {
    let at = list.items().next()?.line.checked_sub(1)?;
    let mut lines: Vec<String> = text.split('\n').map(str::to_owned).collect();
    let (indent, _) = lines.get(at)?.split_once("- ").filter(|(indent, _)| indent.trim().is_empty())?;
    let markers = ["- "].into_iter().chain(std::iter::repeat("  "));
    let new: Vec<String> = markers.zip(item).map(|(marker, line)| format!("{indent}{marker}{line}")).collect();
    lines.splice(at..at, new);
    Some(lines.join("\n"))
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
            (
                root.get("a").items().nth(*index).unwrap().scalar().unwrap(),
                values.iter().map(|&value| value.to_owned()).collect(),
            )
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
