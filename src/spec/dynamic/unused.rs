//! Checks the names in a `dynamic` block that generates nothing. An undeclared name is reported now rather than when
//! `for_each` gets an element.

use hcl_edit::structure::{Block, Structure};

use super::KEYWORD;
use super::generator::Generator;
use crate::spec::eval::{Cx, Each, RELEASE_NAMES};
use crate::spec::source::FileId;
use crate::spec::value::Value;

pub fn check_names(generator: &Generator, cx: &mut Cx) {
    let file = generator.section.file;
    let iterators = cx.scope.iterators.with(generator.iterator, Some(Value::Null));
    cx.with_iterators(&iterators, |cx| {
        if let Some(labels) = generator.section.expression("labels") {
            cx.check_names(file, labels);
        }
        check_block(file, generator.block_type, generator.content, cx);
    });
}

fn check_block(file: FileId, block_type: &str, block: &Block, cx: &mut Cx) {
    // These blocks define names of their own.
    let mark = cx.scope.mark();
    if block_type == "release" {
        RELEASE_NAMES.into_iter().for_each(|name| cx.scope.bind(name, Value::Null));
    }
    let outer_each = cx.scope.each.clone();
    if block.body.has_attribute("for_each") {
        cx.scope.each = Some(Each::Unknown);
    }
    for structure in &block.body {
        match structure {
            Structure::Attribute(attribute) => cx.check_names(file, &attribute.value),
            Structure::Block(inner) if inner.has_ident(KEYWORD) => {
                if let Ok(generator) = Generator::read(file, inner, cx) {
                    cx.check_names(file, generator.for_each);
                    check_names(&generator, cx);
                }
            }
            Structure::Block(inner) => check_block(file, inner.ident.as_str(), inner, cx),
        }
    }
    cx.scope.each = outer_each;
    cx.scope.unbind_to(mark);
}
