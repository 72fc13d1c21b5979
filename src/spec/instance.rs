//! Evaluates the spec's own directory, and a module's directory once for each of its instances.
//!
//! The order is: variables; locals, the `quorate` block and `module` blocks, by their references; clusters; outputs.

use std::collections::BTreeMap;

use hcl_edit::structure::{Block, Structure};

use super::blocks::for_each::{self, Repeated};
use super::blocks::{self, DecodedCluster, MAX_CLUSTERS, output};
use super::dynamic;
use super::eval::{Each, site_of};
use super::load::{Blocks, Names};
use super::locals::{self, Node};
use super::model::ToolSettings;
use super::module_files::call_site;
use super::variables::{self, Argument, Declaration};
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::Section;
use crate::spec::source::{FileId, Site};
use crate::spec::value::Value;

/// All other arguments of a `module` block set the module's variables.
const META_ARGUMENTS: [&str; 2] = ["source", "for_each"];
const MODULES: Repeated = Repeated { plural: "modules", example: "{ name = { … } }", max: MAX_CLUSTERS };
/// Enough for every cluster to have a module that calls three more.
const MAX_INSTANCES: usize = 4 * MAX_CLUSTERS;

/// The results of evaluating a spec with all of its modules.
pub struct Evaluation<'a> {
    directories: &'a [Blocks<'a>],
    names: &'a Names,
    pub settings: ToolSettings,
    pub clusters: Vec<DecodedCluster>,
    /// Whether some clusters are unknown, because of an error or an unset variable.
    pub is_partial: bool,
    instances: usize,
}

impl<'a> Evaluation<'a> {
    pub fn new(directories: &'a [Blocks<'a>], names: &'a Names, cx: &mut Cx) -> Self {
        let settings = blocks::read_tool_settings(&[], cx);
        Self { directories, names, settings, clusters: Vec::new(), is_partial: false, instances: 0 }
    }

    /// Evaluates a directory whose variables are resolved. Returns its outputs, unless one of them failed.
    pub fn directory(
        &mut self,
        index: usize,
        declared: &[Declaration],
        cx: &mut Cx,
    ) -> Option<BTreeMap<String, Value>> {
        let directories = self.directories;
        let is_root = index == 0;
        let blocks = &directories[index];
        cx.scope.module_path = blocks.directory.path.display().to_string();
        let mut sites = BTreeMap::new();
        let mut calls = BTreeMap::new();
        for (file, block) in blocks.of_type("module") {
            let section = Section::from_block(*file, block, "module block", cx);
            let name = section.unique_name(block, "module", &mut sites, cx);
            calls.extend(name.map(|name| (name.to_owned(), (*file, *block))));
        }
        let tool = if is_root { blocks.of_type("quorate") } else { &[] };
        for node in locals::order(blocks.of_type("locals"), tool, &calls, cx) {
            match node {
                Node::Local { name, file, expression } => {
                    let value = cx.unless_absent(|cx| cx.eval(file, expression).ok());
                    let value = cx.scope.note_if_absent("local", &name, value);
                    cx.scope.locals.insert(name, value);
                }
                Node::Tool if is_root => self.tool_settings(tool, cx),
                Node::Tool => {}
                Node::Module { name, file, block } => {
                    let value = self.call(blocks, &name, file, block, cx);
                    cx.scope.modules.insert(name, value);
                }
            }
        }
        variables::validate(declared, cx);
        let has_outputs = !blocks.of_type("output").is_empty();
        let clusters = self.read_clusters(blocks, has_outputs, cx);
        cx.scope.clusters = Some(clusters);
        output::read(blocks.of_type("output"), is_root, cx)
    }

    fn tool_settings(&mut self, blocks: &[(FileId, &Block)], cx: &mut Cx) {
        self.settings = blocks::read_tool_settings(blocks, cx);
        cx.names.clone_from(self.names);
        // Custom modules may define options that the built-in ones do not know.
        if self.settings.modules_dir.is_some() {
            cx.names.options = Vec::new();
            cx.names.unfit = None;
        }
    }

    /// Decodes the `cluster` blocks. Returns the values of `cluster.LABEL` if there are outputs to read them.
    fn read_clusters(&mut self, blocks: &Blocks, has_outputs: bool, cx: &mut Cx) -> BTreeMap<String, Option<Value>> {
        let mut values = BTreeMap::new();
        let mut labels = BTreeMap::new();
        for (file, block) in blocks.of_type("cluster") {
            let group = blocks::read_clusters(*file, block, &self.settings, cx);
            self.is_partial |= group.is_partial;
            if let Some(label) = group.label {
                let is_name = group.is_named_by_label();
                // If both labels are names, the duplicate name is reported instead.
                if let Some((first, was_name)) = labels.insert(label, (group.site, is_name))
                    && !(is_name && was_name)
                {
                    let line = cx.sources.describe_line(*file, first);
                    let detail = format!("The cluster block on {line} has the same label. Rename one of them.");
                    cx.reports.error(SpecRule::Duplicate, group.site, "Duplicate cluster", detail);
                }
                values.insert(label.to_owned(), has_outputs.then(|| group.value()).flatten());
            }
            self.clusters.extend(group.clusters);
            if self.clusters.len() > MAX_CLUSTERS {
                cx.abort(
                    group.site,
                    "Too many clusters",
                    format!("A spec can declare at most {MAX_CLUSTERS} clusters."),
                );
            }
        }
        values
    }

    /// Evaluates a `module` block. Returns the value of `module.NAME`.
    fn call(&mut self, caller: &Blocks, name: &str, file: FileId, block: &Block, cx: &mut Cx) -> Option<Value> {
        let Some(&index) = caller.directory.calls.get(&call_site(file, block, cx.sources)) else {
            self.is_partial = true;
            return None;
        };
        let section = Section::from_block(file, block, "module block", cx);
        let call = Call { index, name, file, block, site: section.site };
        if !section.has("for_each") {
            return self.instance(&call, cx);
        }
        let Some(elements) = for_each::elements(&section, &MODULES, cx) else {
            // Check the module too, because it may have more errors.
            let count = self.clusters.len();
            for_each::with(Each::Unknown, cx, |cx| self.instance(&call, cx));
            self.clusters.truncate(count);
            self.is_partial = true;
            return None;
        };
        let instances = for_each::repeat(&elements, cx, |key, cx| Some((key.to_owned(), self.instance(&call, cx)?)));
        instances.into_iter().collect::<Option<_>>().map(Value::object)
    }

    fn instance(&mut self, call: &Call, cx: &mut Cx) -> Option<Value> {
        self.instances += 1;
        if self.instances > MAX_INSTANCES {
            cx.abort(
                call.site,
                "Too many modules",
                format!("A spec can have at most {MAX_INSTANCES} module instances."),
            );
        }
        if cx.budget.is_exhausted() {
            return None;
        }
        cx.budget.add_module();
        let directories = self.directories;
        let arguments = call.arguments(cx);
        let outer = std::mem::take(&mut cx.scope);
        let declared = variables::declarations(directories[call.index].of_type("variable"), cx);
        variables::resolve_arguments(&declared, arguments, call.site, cx);
        let before = cx.reports.count();
        let outputs = self.directory(call.index, &declared, cx);
        cx.reports.prefix_after(before, &format!("In module.{}: ", call.name));
        cx.scope = outer;
        outputs.map(Value::object)
    }
}

/// A `module` block and the index of its directory.
struct Call<'a> {
    index: usize,
    name: &'a str,
    file: FileId,
    block: &'a Block,
    site: Site,
}

impl Call<'_> {
    fn arguments(&self, cx: &mut Cx) -> BTreeMap<String, Argument> {
        let mut arguments = BTreeMap::new();
        for structure in &self.block.body {
            match structure {
                Structure::Attribute(attribute) if META_ARGUMENTS.contains(&attribute.key.as_str()) => {}
                Structure::Attribute(attribute) => {
                    let argument = Argument {
                        value: cx.unless_absent(|cx| cx.eval(self.file, &attribute.value).ok()),
                        name_site: site_of(self.file, &attribute.key, self.site),
                        site: site_of(self.file, &attribute.value, self.site),
                    };
                    arguments.insert(attribute.key.as_str().to_owned(), argument);
                }
                Structure::Block(inner) => {
                    let site = site_of(self.file, &inner.ident, self.site);
                    let detail = match inner.ident.as_str() {
                        dynamic::KEYWORD => format!("A module block takes only arguments. {}", dynamic::WHERE_ALLOWED),
                        name => format!("A module block takes only arguments. Write {name} = {{ … }}"),
                    };
                    cx.reports.error(SpecRule::UnknownSetting, site, "Unsupported block type", detail);
                }
            }
        }
        arguments
    }
}
