//! The YAML tree of specs, inventories, config files, manifests and Compose files. Scalars stay text, because
//! OpenTofu, Ansible and etcd give them different types.

mod edit;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

pub(crate) use edit::{prepend_item, replace};
use granit_parser::{Event, Parser, ScalarStyle};

use crate::units::host_text::sanitize;
use crate::units::{TooManyValues, ValueCount};

const CORE_TAGS: &str = "tag:yaml.org,2002:";
const MAX_DEPTH: usize = 64;
/// The maximum size of a document with its aliases expanded, in nodes plus bytes of text.
const MAX_SIZE: usize = 32 * 1024 * 1024;
/// The size of a node without its text.
const NODE_SIZE: usize = 8;

#[derive(Debug, Clone)]
pub(crate) struct Node {
    pub kind: NodeKind,
    pub tag: Option<Tag>,
    pub line: usize,
    /// As the parser reports it, in characters.
    pub chars: Range<usize>,
    size: usize,
    depth: usize,
}

#[derive(Debug, Clone)]
pub(crate) enum NodeKind {
    Scalar(Scalar),
    List(Vec<Arc<Node>>),
    /// Keys and values in the order of the text.
    Map(Vec<(Arc<Node>, Arc<Node>)>),
    /// A missing key, or an alias in a document that is read for editing.
    Unknown,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Scalar {
    pub text: String,
    pub is_plain: bool,
    /// In bytes, including any quotes. It is set only in a document that is read for editing.
    pub span: Range<usize>,
}

static MISSING: Node = Node { kind: NodeKind::Unknown, tag: None, line: 0, chars: 0..0, size: 0, depth: 0 };

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Tag {
    /// Such as `!!str`, without the exclamation marks.
    Core(String),
    /// Such as `!vault`, without the exclamation mark.
    Custom(String),
}

/// The reason never quotes the document.
#[derive(Debug, thiserror::Error)]
#[error("line {line}: {reason}")]
pub(crate) struct Error {
    pub line: usize,
    pub reason: String,
}

impl Node {
    /// Reads the first document for editing. Aliases are not followed, because an edit must affect only one place.
    pub fn parse(text: &str) -> Result<Self, Error> {
        Self::with_spans(text, false)
    }

    /// Like [`Self::parse`], but an alias is the node of its anchor, with the spans that it has there.
    pub fn parse_expanded(text: &str) -> Result<Self, Error> {
        Self::with_spans(text, true)
    }

    fn with_spans(text: &str, follows_aliases: bool) -> Result<Self, Error> {
        let offsets: Vec<usize> = text.char_indices().map(|(at, _)| at).collect();
        Ok(read(text, Some(&offsets), follows_aliases)?.map_or_else(|| MISSING.clone(), Arc::unwrap_or_clone))
    }

    /// Like [`Self::get`], but also searches the maps that `<<` merges into this one.
    pub fn inherited(&self, key: &str) -> &Self {
        if self.get(key).is_known() || !self.get("<<").is_known() {
            return self.get(key);
        }
        let merged = self.get("<<");
        [merged]
            .into_iter()
            .chain(merged.items())
            .map(|map| map.inherited(key))
            .find(|it| it.is_known())
            .unwrap_or(&MISSING)
    }

    pub fn is_known(&self) -> bool {
        !matches!(self.kind, NodeKind::Unknown)
    }

    pub fn entries(&self) -> impl DoubleEndedIterator<Item = (&str, &Self)> {
        let pairs = if let NodeKind::Map(pairs) = &self.kind { pairs.as_slice() } else { &[] };
        pairs.iter().map(|(key, value)| (key.text().unwrap_or_default(), &**value))
    }

    pub fn get(&self, key: &str) -> &Self {
        self.entries().rfind(|(name, _)| *name == key).map_or(&MISSING, |(_, value)| value)
    }

    pub fn items(&self) -> impl Iterator<Item = &Self> {
        let items = if let NodeKind::List(items) = &self.kind { items.as_slice() } else { &[] };
        items.iter().map(|item| &**item)
    }

    pub fn scalar(&self) -> Option<&Scalar> {
        if let NodeKind::Scalar(scalar) = &self.kind { Some(scalar) } else { None }
    }

    pub fn text(&self) -> Option<&str> {
        self.scalar().map(|scalar| scalar.text.as_str())
    }

    pub fn error(&self, reason: impl Into<String>) -> Error {
        Error { line: self.line, reason: reason.into() }
    }

    /// Returns the text of a scalar without quotes or a tag.
    pub fn plain(&self) -> Option<&str> {
        self.scalar().filter(|scalar| scalar.is_plain && self.tag.is_none()).map(|scalar| scalar.text.as_str())
    }

    pub fn is_null(&self) -> bool {
        matches!(self.plain(), Some("" | "~" | "null" | "Null" | "NULL"))
    }
}

/// A list or map whose end has not been read yet.
struct Open {
    is_map: bool,
    anchor: usize,
    tag: Option<Tag>,
    line: usize,
    start: usize,
    children: Vec<Arc<Node>>,
}

impl Open {
    fn close(self, end: usize) -> Node {
        let size = NODE_SIZE + self.children.iter().map(|child| child.size).sum::<usize>();
        let depth = 1 + self.children.iter().map(|child| child.depth).max().unwrap_or(0);
        let kind = if self.is_map {
            NodeKind::Map(self.children.as_chunks().0.iter().map(|[key, value]| (key.clone(), value.clone())).collect())
        } else {
            NodeKind::List(self.children)
        };
        Node { kind, tag: self.tag, line: self.line, chars: self.start..end, size, depth }
    }
}

/// Reads the only document, with its aliases expanded. Returns `None` if the text has none.
pub(crate) fn parse(text: &str) -> Result<Option<Arc<Node>>, Error> {
    read(text.trim_start_matches('\u{feff}'), None, true)
}

/// Returns where a scalar is written. The parser's span of a quoted one may include what follows it on the line.
fn byte_span(text: &str, offsets: &[usize], value: &str, chars: &Range<usize>) -> Range<usize> {
    let [start, end] = [chars.start, chars.end].map(|index| offsets.get(index).copied().unwrap_or(text.len()));
    let spellings = [format!("\"{value}\""), format!("'{value}'"), value.to_owned()];
    let spelling = spellings.iter().find(|raw| text[start..].starts_with(raw.as_str()));
    start..spelling.map_or(end.max(start), |raw| start + raw.len())
}

/// A key counts as a value, because it takes as much memory.
fn count_node(node: &Node, count: &mut ValueCount) -> Result<(), TooManyValues> {
    if matches!(node.kind, NodeKind::Map(_)) {
        count.add_map()?;
    }
    count.add_values(1)
}

/// `offsets` has the byte offset of each character, if the document is read for editing.
fn read(content: &str, offsets: Option<&[usize]>, follows_aliases: bool) -> Result<Option<Arc<Node>>, Error> {
    let mut open = Vec::<Open>::new();
    let mut anchors = BTreeMap::new();
    let mut root = None;
    let mut count = ValueCount::default();
    let tag_of = |tag: &granit_parser::Tag| match tag.suffix_in_namespace(CORE_TAGS) {
        Some(suffix) => Tag::Core(suffix.into_owned()),
        None => Tag::Custom(tag.suffix().to_owned()),
    };
    for event in Parser::new_from_str(content) {
        let (event, span) =
            event.map_err(|error| Error { line: error.marker().line(), reason: sanitize(error.info().as_bytes()) })?;
        let line = span.start.line();
        let chars = span.start.index()..span.end.index();
        let error = |reason: &str| Error { line, reason: reason.to_owned() };
        let is_map = matches!(event, Event::MappingStart { .. });
        let (anchor, node) = match event {
            Event::DocumentStart { .. } if root.is_some() => return Err(error("only one document is allowed")),
            Event::SequenceStart { anchor_id: anchor, tag, .. }
            | Event::MappingStart { anchor_id: anchor, tag, .. } => {
                let tag = tag.as_deref().map(tag_of);
                open.push(Open { is_map, anchor, tag, line, start: chars.start, children: Vec::new() });
                continue;
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                let Some(last) = open.pop() else { continue };
                (last.anchor, Arc::new(last.close(chars.end)))
            }
            Event::Scalar { value: text, style, anchor_id: anchor, tag, .. } => {
                let size = NODE_SIZE + text.len();
                let span = offsets.map(|offsets| byte_span(content, offsets, &text, &chars)).unwrap_or_default();
                let kind = NodeKind::Scalar(Scalar {
                    text: text.into_owned(),
                    is_plain: matches!(style, ScalarStyle::Plain { .. }),
                    span,
                });
                (anchor, Arc::new(Node { kind, tag: tag.as_deref().map(tag_of), line, chars, size, depth: 0 }))
            }
            Event::Alias { .. } if !follows_aliases => (0, Arc::new(Node { line, chars, ..MISSING.clone() })),
            Event::Alias { anchor_id: anchor, .. } => {
                (0, anchors.get(&anchor).cloned().ok_or_else(|| error("an alias is inside its own anchor"))?)
            }
            _ => continue,
        };
        if node.size > MAX_SIZE || node.depth > MAX_DEPTH {
            return Err(error("the document is too large or too deeply nested"));
        }
        count_node(&node, &mut count).map_err(|excess| error(&format!("the document has {excess}")))?;
        if anchor != 0 {
            anchors.insert(anchor, node.clone());
        }
        match open.last_mut() {
            Some(parent) => parent.children.push(node),
            None if offsets.is_some() => return Ok(Some(node)),
            None => root = Some(node),
        }
    }
    Ok(root)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loose_indentation_and_tabs_are_accepted_as_by_libyaml() {
        let root = parse("names: [\n  \"a\",\n  \"b\"\n]\nip:\t10.0.0.1\nopts: \"--one\n--two\"\n").unwrap().unwrap();
        assert_eq!(root.get("names").items().filter_map(Node::text).collect::<Vec<_>>(), ["a", "b"]);
        assert_eq!(root.get("ip").text(), Some("10.0.0.1"));
        assert_eq!(root.get("opts").text(), Some("--one --two"));
    }
}
