//! The lines of one service in a Compose file.

use std::ops::Range;

use crate::facts::settings::FileEdit;
use crate::yaml::{Node, NodeKind};

pub(super) fn indent(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

fn is_code(line: &str) -> bool {
    !line.trim().is_empty() && !line.trim_start().starts_with('#')
}

/// A service that is written as a block.
pub(super) struct Block {
    /// Indexes into the file's lines, from that of the service's name.
    pub lines: Range<usize>,
    /// The indentation of its keys.
    pub depth: usize,
    /// The line of its own `image` key.
    pub image: Option<usize>,
}

impl Block {
    pub fn find(text: &str, service: &str) -> Option<Self> {
        let root = Node::parse(text).ok()?;
        let NodeKind::Map(services) = &root.get("services").kind else { return None };
        let first = services.iter().find(|(name, _)| name.text() == Some(service))?.0.line.checked_sub(1)?;
        let lines: Vec<&str> = text.split('\n').collect();
        let own = indent(lines.get(first)?);
        let code = (first + 1..lines.len()).filter(|&at| is_code(lines[at]));
        let inside: Vec<usize> = code.take_while(|&at| indent(lines[at]) > own).collect();
        let depth = indent(lines[*inside.first()?]);
        let image =
            inside.iter().copied().find(|&at| indent(lines[at]) == depth && lines[at][depth..].starts_with("image:"));
        Some(Self { lines: first..inside.last()? + 1, depth, image })
    }

    /// The lines that belong to this service alone, and do not change with its image.
    fn own_lines<'t>(&self, text: &'t str) -> Vec<(usize, &'t str)> {
        let is_alias =
            |line: &str| line.contains("<<:") || line.contains(": *") || line.trim_start().starts_with("- *");
        let all = text.split('\n').enumerate().filter(|(at, _)| self.lines.contains(at));
        all.filter(|(at, line)| Some(*at) != self.image && !is_alias(line)).collect()
    }
}

/// Returns a file with only the service's own lines. An edit of it stays valid while other members of the same file change.
pub(crate) fn section(text: &str, service: &str) -> Option<String> {
    let lines = Block::find(text, service)?.own_lines(text);
    Some(
        ["services:"]
            .into_iter()
            .chain(lines.into_iter().map(|(_, line)| line))
            .chain([""])
            .collect::<Vec<_>>()
            .join("\n"),
    )
}

/// Makes an edit of the service's [`section`] in the whole file.
pub(super) fn edit_section(text: &str, service: &str, edit: &FileEdit) -> Option<String> {
    let before = section(text, service)?;
    let after = edit.apply(&before)?;
    let hunks = edit.revealed_hunks(&before);
    let own = Block::find(text, service)?.own_lines(text);
    let mut lines: Vec<Vec<&str>> = text.split('\n').map(|line| vec![line]).collect();
    for hunk in &hunks {
        // Lines count from 1, and the first is `services:`.
        let first = (hunk.line as usize).checked_sub(2)?;
        for (at, _) in own.get(first..first + hunk.old.len())? {
            lines[*at].remove(0);
        }
        let (at, _) = own.get(if hunk.old.is_empty() { first.checked_sub(1)? } else { first })?;
        lines[*at].extend(hunk.new.iter().map(String::as_str));
    }
    let edited = lines.concat().join("\n");
    (section(&edited, service)? == after).then_some(edited)
}
