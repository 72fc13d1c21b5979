//! Expands `dynamic` blocks. The result is a copy of a body with one ordinary block for each element, so the decoders
//! in `blocks` read generated and written blocks alike.
//!
//! Only `for_each` and `labels` are evaluated here. The content stays a syntax tree with its source locations, and
//! [`Section::eval`] finds its iterators in [`Origins`].

mod generator;
mod origins;
mod unused;

use hcl_edit::structure::{Block, BlockLabel, Body, Structure};
use hcl_edit::{Ident, Span as _};

use self::generator::Generator;
use self::origins::Origin;
pub use self::origins::Origins;
use crate::spec::diagnostic::Failed;
use crate::spec::eval::{Cx, Iterators};
use crate::spec::rule::SpecRule;
use crate::spec::section::Section;
use crate::spec::source::FileId;
use crate::spec::value::Value;

pub const KEYWORD: &str = "dynamic";
/// The hint for a `dynamic` block anywhere else.
pub const WHERE_ALLOWED: &str = "A dynamic block must be in a cluster block, in one of its nested blocks, or in the \
                                 content of another dynamic block.";

/// What a generated block costs of the evaluation budget, before its content is counted.
const COST_PER_BLOCK: u64 = 512;
/// What each byte of its content costs. A syntax tree is many times larger than its text.
const COST_PER_BYTE: u64 = 16;

/// Runs `read` on a section in which the `dynamic` blocks are expanded at every depth.
///
/// A nested block that sets `for_each` is left as it is, because its `dynamic` blocks may refer to its `each`. Its
/// decoder calls this function again for each element.
pub fn expanded<T>(section: &Section, cx: &mut Cx, read: impl FnOnce(&Section, &mut Cx) -> T) -> T {
    let origin = cx.origins.of(section.body()).cloned().unwrap_or_default();
    if origin.is_expanded || !has_dynamic_block(section.body()) {
        return read(section, cx);
    }
    let mark = cx.origins.mark();
    let mut copy = Body::new();
    expand(section.file, section.body(), origin, &mut copy, cx);
    let result = read(&section.with_body(&copy), cx);
    cx.origins.forget_after(mark);
    result
}

/// Runs `read`, which decodes a cluster, and returns whether all of the cluster's blocks are known.
///
/// They are not if a `dynamic` block has an error or depends on an unset variable. An error such as "Cluster has no
/// members" may then be false, so only those that hold for any set of blocks are kept.
pub fn with_certain_errors<T>(cx: &mut Cx, read: impl FnOnce(&mut Cx) -> T) -> (T, bool) {
    let before = cx.reports.count();
    let result = read(cx);
    let is_known = !std::mem::take(&mut cx.has_unknown_blocks);
    if !is_known {
        cx.reports.forget_rules_after(before, &RULES_ACROSS_BLOCKS);
    }
    (result, is_known)
}

/// The rules under which one block is judged by the presence or content of another.
const RULES_ACROSS_BLOCKS: [SpecRule; 6] =
    [SpecRule::Missing, SpecRule::Duplicate, SpecRule::Value, SpecRule::Hosts, SpecRule::Release, SpecRule::NoEffect];

fn has_dynamic_block(body: &Body) -> bool {
    body.blocks().any(|block| block.has_ident(KEYWORD) || has_dynamic_block(&block.body))
}

/// A block of the copy whose body is yet to be filled.
struct Pending<'a> {
    header: Block,
    source: Option<&'a Body>,
    origin: Origin,
}

/// Fills `copy`, which must not move afterwards, from `source`.
fn expand(file: FileId, source: &Body, origin: Origin, copy: &mut Body, cx: &mut Cx) {
    let inherited = Origin { iterators: origin.iterators.clone(), ..Origin::default() };
    let mut pending = Vec::new();
    for structure in source {
        match structure {
            Structure::Attribute(attribute) => copy.push(attribute.clone()),
            Structure::Block(block) if block.has_ident(KEYWORD) => {
                // The header stays, so that the schema can reject its block type even if there are no elements.
                pending.push(Pending { header: header_of(block), source: None, origin: inherited.clone() });
                let before = cx.reports.count();
                pending.extend(cx.with_iterators(&origin.iterators, |cx| generate(file, block, cx)));
                cx.reports.pin_after(before);
            }
            Structure::Block(block) => {
                pending.push(Pending {
                    header: header_of(block),
                    source: Some(&block.body),
                    origin: inherited.clone(),
                });
            }
        }
    }
    cx.origins.add(copy, Origin { is_expanded: true, ..origin });

    // Adding a block moves the earlier ones, so all are added before the first is filled.
    let mut bodies = Vec::new();
    for Pending { header, source, origin } in pending {
        copy.push(header);
        bodies.push((source, origin));
    }
    for (block, (source, origin)) in copy.blocks_mut().zip(bodies) {
        match source {
            Some(source) if source.has_attribute("for_each") => {
                block.body = source.clone();
                cx.origins.add(&block.body, origin);
            }
            Some(source) => expand(file, source, origin, &mut block.body, cx),
            None => {}
        }
    }
}

fn header_of(block: &Block) -> Block {
    let mut header = Block::new(block.ident.clone());
    header.labels.clone_from(&block.labels);
    header
}

/// Returns the blocks that one `dynamic` block generates.
fn generate<'a>(file: FileId, block: &'a Block, cx: &mut Cx) -> Vec<Pending<'a>> {
    let Ok(generator) = Generator::read(file, block, cx) else {
        cx.has_unknown_blocks = true;
        return Vec::new();
    };
    let elements: Vec<Option<Value>> = match generator.elements(cx) {
        Ok(elements) => elements.into_iter().map(Some).collect(),
        Err(Failed) => {
            // One block with an unknown iterator stands for all, because the content may have errors too.
            cx.has_unknown_blocks = true;
            vec![None]
        }
    };
    let mut blocks = Vec::new();
    for element in elements {
        let iterators = cx.scope.iterators.with(generator.iterator, element);
        let Ok(block) = generate_one(&generator, iterators, cx) else {
            // The other elements would most likely fail in the same way.
            cx.has_unknown_blocks = true;
            break;
        };
        blocks.push(block);
    }
    if blocks.is_empty() {
        unused::check_names(&generator, cx);
    }
    blocks
}

fn generate_one<'a>(generator: &Generator<'a>, iterators: Iterators, cx: &mut Cx) -> Result<Pending<'a>, Failed> {
    let site = generator.section.site;
    let content_bytes = generator.content.span().map_or(0, |span| span.len());
    let copied_bytes = content_bytes + generator.block_type.len() + generator.iterator.len();
    cx.spend(site, COST_PER_BLOCK + COST_PER_BYTE * copied_bytes as u64)?;
    let labels = cx.with_iterators(&iterators, |cx| generator.labels(cx))?;
    let mut header = Block::new(Ident::new_sanitized(generator.block_type));
    header.labels = labels.into_iter().map(BlockLabel::from).collect();
    let origin = Origin { iterators, generated_at: Some(site), is_expanded: false };
    Ok(Pending { header, source: Some(&generator.content.body), origin })
}
