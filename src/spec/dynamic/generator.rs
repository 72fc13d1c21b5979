//! Decodes one `dynamic` block: its block type, `for_each`, `iterator`, `labels` and `content`.

use hcl_edit::expr::Expression;
use hcl_edit::structure::Block;

use crate::erased::CollectMap as _;
use crate::spec::blocks::example_label;
use crate::spec::diagnostic::Failed;
use crate::spec::eval::Cx;
use crate::spec::names::DYNAMIC_BLOCK;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section, wrong_type};
use crate::spec::source::FileId;
use crate::spec::value::Value;

const SCHEMA: Schema = Schema { attributes: &["for_each", "iterator", "labels"], blocks: &["content"] };
/// As many as the `for_each` of a `user` or `role` block may have.
const MAX_ELEMENTS: usize = 10_000;

/// A well-formed `dynamic` block.
pub struct Generator<'a> {
    pub section: Section<'a>,
    /// The type of the generated blocks, such as `member`.
    pub block_type: &'a str,
    /// The name by which the content refers to its element.
    pub iterator: &'a str,
    pub for_each: &'a Expression,
    pub content: &'a Block,
}

impl<'a> Generator<'a> {
    pub fn read(file: FileId, block: &'a Block, cx: &mut Cx) -> Result<Self, Failed> {
        let section = Section::from_block(file, block, DYNAMIC_BLOCK, cx).with_schema(&SCHEMA);
        let [block_type] = block.labels.as_slice() else {
            let detail = "A dynamic block takes one label, the type of the blocks that it generates, as in dynamic \
                          \"member\" { … }. Set their own labels with labels = […].";
            return Err(cx.reports.error(SpecRule::Label, section.site, "Invalid dynamic block", detail));
        };
        let block_type = block_type.as_str();
        // Without content, its arguments are probably here instead, and need no errors of their own.
        let content = content(&section, cx)?;
        section.without_dynamic_blocks().expect(cx);
        let for_each = section.expression("for_each").ok_or_else(|| {
            let detail =
                "A dynamic block requires the argument for_each. For example: for_each = var.enabled ? [1] : []";
            cx.reports.error(SpecRule::Missing, section.site, "Missing required argument", detail)
        });
        let iterator = iterator(&section, cx)?.unwrap_or(block_type);
        if let Some(example) = example_label(block_type)
            && !section.has("labels")
        {
            let detail = format!(
                "Each {block_type} block needs a label. Add labels = [\"{example}\"] or labels = [{iterator}.key] to \
                 the dynamic block."
            );
            return Err(cx.reports.error(SpecRule::Label, section.site, "Missing labels", detail));
        }
        Ok(Self { section, block_type, iterator, for_each: for_each?, content })
    }

    /// Evaluates `for_each`, and returns the value of the iterator for each element.
    pub fn elements(&self, cx: &mut Cx) -> Result<Vec<Value>, Failed> {
        let site = self.section.site_of_attribute("for_each");
        let collection = self.section.eval(self.for_each, cx)?;
        if collection.has_secret_keys() {
            collection.collect_texts(&mut cx.secrets);
            let detail = "for_each cannot be sensitive, because plans show which blocks there are. Only the values in \
                          a list or map can be. For an optional block, write for_each = var.NAME[*], or wrap the \
                          condition in nonsensitive().";
            return Err(cx.reports.error(SpecRule::Secret, site, "Sensitive value not allowed", detail));
        }
        if collection == Value::Null {
            let detail = "for_each is null. Use [] to generate no block. VALUE[*] is [] if VALUE is null, and \
                          otherwise a list.";
            return Err(cx.reports.error(SpecRule::Type, site, "Invalid for_each argument", detail));
        }
        let Some(pairs) = collection.clone().into_pairs() else {
            let wanted = match collection {
                Value::Bool(_) => "a collection, such as CONDITION ? [1] : []",
                _ => "a list, set or map",
            };
            return Err(wrong_type(site, "for_each", wanted, &collection, cx));
        };
        if pairs.len() > MAX_ELEMENTS {
            let detail = format!("for_each has {} elements, but the limit is {MAX_ELEMENTS}.", pairs.len());
            // Evaluation ends here, because an enclosing block may repeat this one thousands of times.
            return Err(cx.abort(site, "Too many blocks", detail));
        }
        cx.spend(site, pairs.iter().map(|(key, value)| key.own_weight() + value.own_weight()).sum())?;
        Ok(pairs.into_iter().map(|(key, value)| iterator_value(key, value)).collect())
    }

    /// Evaluates the labels of one generated block. The iterator must be in scope.
    pub fn labels(&self, cx: &mut Cx) -> Result<Vec<String>, Failed> {
        if !self.section.has("labels") {
            return Ok(Vec::new());
        }
        let site = self.section.site_of_attribute("labels");
        if self.section.is_null("labels", cx) {
            return Err(wrong_type(site, "labels", "a list of strings", &Value::Null, cx));
        }
        let Placed { value, .. } = self.section.plain_value("labels", cx).ok_or(Failed)?;
        let Value::List(items, _) = &value else {
            return Err(wrong_type(site, "labels", "a list of strings", &value, cx));
        };
        if example_label(self.block_type).is_some() && items.len() != 1 {
            let detail = format!("Each {} block takes one label, but labels has {}.", self.block_type, items.len());
            return Err(cx.reports.error(SpecRule::Label, site, "Wrong number of labels", detail));
        }
        cx.spend(site, value.summary().weight)?;
        let to_label = |item: &Value| item.to_text().ok_or_else(|| wrong_type(site, "A label", "a string", item, cx));
        items.iter().map(to_label).collect()
    }
}

fn content<'a>(section: &Section<'a>, cx: &mut Cx) -> Result<&'a Block, Failed> {
    let Some(content) = section.block("content", cx) else {
        let detail = "A dynamic block requires a content { … } block, with the body of each block that it generates.";
        return Err(cx.reports.error(SpecRule::Missing, section.site, "Missing content block", detail));
    };
    if content.is_labeled() {
        let site = Section::from_block(section.file, content, "content block", cx).site;
        let detail = "A content block takes no labels. Set labels = […] in the dynamic block instead.";
        return Err(cx.reports.error(SpecRule::Label, site, "Extraneous label for content", detail));
    }
    Ok(content)
}

fn iterator<'a>(section: &Section<'a>, cx: &mut Cx) -> Result<Option<&'a str>, Failed> {
    match section.expression("iterator") {
        None => Ok(None),
        Some(Expression::Variable(name)) => Ok(Some(name.as_str())),
        Some(_) => {
            let detail = "iterator must be a single name without quotes, as in iterator = item.";
            Err(cx.reports.error(SpecRule::Name, section.site_of_attribute("iterator"), "Invalid iterator", detail))
        }
    }
}

fn iterator_value(key: Value, value: Value) -> Value {
    Value::object([("key".to_owned(), key), ("value".to_owned(), value)].into_iter().collect_map())
}
