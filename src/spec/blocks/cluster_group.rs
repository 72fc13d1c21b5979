//! The clusters that one `cluster` block declares. With `for_each`, its label names the group, and each cluster is
//! named after its key unless `name` is set.

use hcl_edit::structure::Block;

use super::super::eval::Each;
use super::super::model::ToolSettings;
use super::super::section::sentence;
use super::cluster::{self, DecodedCluster, SCHEMA};
use super::for_each::{self, Repeated};
use super::output::attributes;
use crate::erased::CollectMap as _;
use crate::spec::dynamic;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::Section;
use crate::spec::source::{FileId, Site};
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::{ClusterName, NameError};

/// The maximum number of clusters in a spec.
pub const MAX_CLUSTERS: usize = 50_000;
const CLUSTERS: Repeated = Repeated { plural: "clusters", example: "{ name = { … } }", max: MAX_CLUSTERS };

pub struct Group<'a> {
    pub label: Option<&'a str>,
    pub site: Site,
    pub clusters: Vec<DecodedCluster>,
    /// Whether `for_each` or a name is unknown, because of an error or an unset variable.
    pub is_partial: bool,
    /// The keys of `for_each`, in the order of `clusters`.
    keys: Option<Vec<String>>,
}

impl Group<'_> {
    pub fn is_named_by_label(&self) -> bool {
        self.keys.is_none() && self.clusters.iter().all(|one| one.name.as_ref().map(ClusterName::as_str) == self.label)
    }

    /// Returns the value of `cluster.LABEL`, unless a cluster has errors.
    pub fn value(&self) -> Option<Value> {
        let values = self.clusters.iter().map(|one| one.cluster.as_ref().map(attributes));
        let mut values = values.collect::<Option<Vec<_>>>()?.into_iter();
        match &self.keys {
            _ if self.is_partial => None,
            Some(keys) => Some(Value::object(keys.iter().cloned().zip(values).collect_map())),
            None => values.next(),
        }
    }
}

pub fn read<'a>(file: FileId, block: &'a Block, tool: &ToolSettings, cx: &mut Cx) -> Group<'a> {
    let section = Section::from_block(file, block, "cluster block", cx).with_schema(&SCHEMA);
    let label = section.name_label(block, "Cluster", "cluster \"prod\" { … }", cx);
    let one = |default_name: Option<&str>, cx: &mut Cx| {
        cx.budget.add_cluster();
        let name = name(&section, default_name, cx);
        read_one(&section, name, tool, cx)
    };
    let (clusters, keys) = if section.has("for_each") {
        for_each::with(Each::Unknown, cx, |cx| section.expect(cx));
        let Some(elements) = for_each::elements(&section, &CLUSTERS, cx) else {
            // Check the rest of the body too, because it may have more errors.
            for_each::with(Each::Unknown, cx, |cx| one(None, cx));
            return Group { label, site: section.site, clusters: Vec::new(), is_partial: true, keys: Some(Vec::new()) };
        };
        let clusters = for_each::repeat(&elements, cx, |key, cx| one(Some(key), cx));
        (clusters, Some(elements.into_iter().map(|(key, _)| key).collect()))
    } else {
        section.expect(cx);
        (vec![one(label, cx)], None)
    };
    let is_partial = clusters.iter().any(|one| one.name.is_none());
    Group { label, site: section.site, clusters, is_partial, keys }
}

fn read_one(section: &Section, name: Option<ClusterName>, tool: &ToolSettings, cx: &mut Cx) -> DecodedCluster {
    let (decoded, are_blocks_known) = dynamic::with_certain_errors(cx, |cx| {
        dynamic::expanded(section, cx, |section, cx| cluster::read(*section, name, tool, cx))
    });
    if are_blocks_known {
        return decoded;
    }
    // Neither outputs nor the comparison with other clusters may rely on a part of the blocks.
    DecodedCluster { cluster: None, taken: Vec::new(), ..decoded }
}

fn name(section: &Section, default: Option<&str>, cx: &mut Cx) -> Option<ClusterName> {
    if let Some(expression) = section.expression("name")
        && cx.eval(section.file, expression).ok()? != Value::Null
    {
        return section.parsed("name", SpecRule::Name, "Invalid cluster name", cx).map(|name| name.value);
    }
    let default = default?;
    let invalid = |error: NameError| {
        let detail = format!("{}: {}", text::quoted(default), sentence(&error.to_string()));
        cx.reports.error(SpecRule::Name, section.site, "Invalid cluster name", detail)
    };
    default.parse().map_err(invalid).ok()
}
