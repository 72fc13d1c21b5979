//! `output` blocks, and the attributes of a cluster that they can read.

use std::collections::BTreeMap;

use hcl_edit::structure::Block;

use super::super::json;
use super::super::model::{Cluster, Member};
use crate::erased::CollectMap as _;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Schema, Section};
use crate::spec::source::FileId;
use crate::spec::value::Value;

const SCHEMA: Schema = Schema { attributes: &["value", "description", "sensitive"], blocks: &[] };

/// The value of an `output` block of the spec.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OutputValue {
    pub is_sensitive: bool,
    /// The value as `jsonencode` writes it.
    pub json: String,
    /// The value as a string, unless it is null or a collection.
    pub text: Option<String>,
}

impl From<&Value> for OutputValue {
    fn from(value: &Value) -> Self {
        Self { is_sensitive: value.contains_secret(), json: json::encode(value), text: value.to_text() }
    }
}

/// Evaluates the outputs of one module. Returns `None` if any of them failed.
pub fn read(blocks: &[(FileId, &Block)], is_root: bool, cx: &mut Cx) -> Option<BTreeMap<String, Value>> {
    let mut sites = BTreeMap::new();
    let mut values = Vec::new();
    for (file, block) in blocks {
        let section = Section::from_block(*file, block, "output block", cx).checked_against(&SCHEMA, cx);
        let name = section.unique_name(block, "output", &mut sites, cx);
        let value = value(&section, is_root, cx);
        values.push(name.map(str::to_owned).zip(value));
    }
    values.into_iter().collect()
}

fn value(section: &Section, is_root: bool, cx: &mut Cx) -> Option<Value> {
    section.prose("description", cx);
    let is_sensitive = section.has("sensitive") && section.flag("sensitive", cx).is_none_or(|flag| flag.value);
    let Some(expression) = section.expression("value") else {
        section.require("value", "value = cluster.prod.endpoints", cx);
        return None;
    };
    let value = cx.eval(section.file, expression).ok()?;
    if is_root && !is_sensitive && value.contains_secret() {
        let detail =
            "The value is derived from a sensitive one. To confirm that it may be exported, add sensitive = true.";
        cx.reports.error(SpecRule::Secret, section.site_of_attribute("value"), "Output is sensitive", detail);
        return None;
    }
    Some(value.marked(is_sensitive))
}

/// Returns the value of `cluster.NAME`.
pub fn attributes(cluster: &Cluster) -> Value {
    fn object<const N: usize>(entries: [(&str, Value); N]) -> Value {
        Value::object(entries.into_iter().map(|(name, value)| (name.to_owned(), value)).collect_map())
    }
    let member = |member: &Member| {
        let attributes = object([
            ("address", member.address.as_str().into()),
            ("client_url", cluster.client_url(member).into()),
            ("peer_url", cluster.peer_url(member).into()),
        ]);
        (member.name.to_string(), attributes)
    };
    object([
        ("name", cluster.name.as_str().into()),
        ("version", cluster.version.to_string().into()),
        ("endpoints", Value::list(cluster.members.iter().map(|member| cluster.client_url(member).into()).collect())),
        ("members", Value::object(cluster.members.iter().map(member).collect_map())),
    ])
}
