//! Parses one YAML document into a tree. Scalars stay text, because OpenTofu and Ansible give them different types.

use std::collections::BTreeMap;
use std::rc::Rc;

use saphyr_parser::{Event, Parser, ScalarStyle};

use super::text;
use super::value::MAX_DEPTH;

/// The maximum size of a document with its aliases expanded, in nodes plus bytes of text.
const MAX_SIZE: usize = 32 * 1024 * 1024;
/// The size of a node without its text.
const NODE_SIZE: usize = 8;

#[derive(Debug)]
pub(crate) struct Node {
    pub kind: Kind,
    pub tag: Option<Tag>,
    pub line: usize,
    size: usize,
    depth: usize,
}

#[derive(Debug)]
pub(crate) enum Kind {
    Scalar {
        text: String,
        is_plain: bool,
    },
    List(Vec<Rc<Node>>),
    /// Keys and values in the order of the text.
    Map(Vec<(Rc<Node>, Rc<Node>)>),
}

#[derive(Debug, PartialEq, Eq)]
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
    pub fn error(&self, reason: impl Into<String>) -> Error {
        Error { line: self.line, reason: reason.into() }
    }

    /// Returns the text of a scalar without quotes or a tag.
    pub fn plain(&self) -> Option<&str> {
        match &self.kind {
            Kind::Scalar { text, is_plain: true } if self.tag.is_none() => Some(text),
            _ => None,
        }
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
    children: Vec<Rc<Node>>,
}

impl Open {
    fn close(self) -> Node {
        let size = NODE_SIZE + self.children.iter().map(|child| child.size).sum::<usize>();
        let depth = 1 + self.children.iter().map(|child| child.depth).max().unwrap_or(0);
        let kind = if self.is_map {
            Kind::Map(self.children.as_chunks().0.iter().map(|[key, value]| (key.clone(), value.clone())).collect())
        } else {
            Kind::List(self.children)
        };
        Node { kind, tag: self.tag, line: self.line, size, depth }
    }
}

/// Returns `None` if the text has no document.
pub(crate) fn parse(content: &str) -> Result<Option<Rc<Node>>, Error> {
    let (mut open, mut anchors, mut root) = (Vec::<Open>::new(), BTreeMap::new(), None);
    let tag_of = |tag: &saphyr_parser::Tag| {
        if tag.is_yaml_core_schema() { Tag::Core(tag.suffix.clone()) } else { Tag::Custom(tag.suffix.clone()) }
    };
    for event in Parser::new_from_str(text::without_bom(content)) {
        let (event, span) =
            event.map_err(|error| Error { line: error.marker().line(), reason: error.info().to_owned() })?;
        let line = span.start.line();
        let error = |reason: &str| Error { line, reason: reason.to_owned() };
        let is_map = matches!(event, Event::MappingStart(..));
        let (anchor, node) = match event {
            Event::DocumentStart(_) if root.is_some() => return Err(error("only one document is allowed")),
            Event::SequenceStart(anchor, tag) | Event::MappingStart(anchor, tag) => {
                open.push(Open { is_map, anchor, tag: tag.as_deref().map(tag_of), line, children: Vec::new() });
                continue;
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let Some(last) = open.pop() else { continue };
                (last.anchor, Rc::new(last.close()))
            }
            Event::Scalar(text, style, anchor, tag) => {
                let size = NODE_SIZE + text.len();
                let kind = Kind::Scalar { text: text.into_owned(), is_plain: style == ScalarStyle::Plain };
                (anchor, Rc::new(Node { kind, tag: tag.as_deref().map(tag_of), line, size, depth: 0 }))
            }
            Event::Alias(anchor) => {
                (0, anchors.get(&anchor).cloned().ok_or_else(|| error("an alias is inside its own anchor"))?)
            }
            _ => continue,
        };
        if node.size > MAX_SIZE || node.depth > MAX_DEPTH {
            return Err(error("the document is too large or too deeply nested"));
        }
        if anchor != 0 {
            anchors.insert(anchor, node.clone());
        }
        match open.last_mut() {
            Some(parent) => parent.children.push(node),
            None => root = Some(node),
        }
    }
    Ok(root)
}
