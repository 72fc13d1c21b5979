//! Orders `locals`, `module` blocks and the `quorate` block. They can refer to each other in any order, as long as
//! there is no cycle.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use hcl_edit::expr::{Expression, Traversal, TraversalOperator};
use hcl_edit::structure::{Block, Structure};
use hcl_edit::visit::{Visit, visit_traversal};

use super::dynamic;
use super::eval::site_of;
use crate::erased::Order as _;
use crate::spec::diagnostic::Failed;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::source::{FileId, Site};
use crate::spec::text;

/// The maximum number of locals to start a cycle search from. Each search can visit all locals.
const MAX_CYCLE_SEARCHES: usize = 200;

/// The key of the `quorate` block. The others are `local.NAME` and `module.NAME`.
const TOOL: &str = "quorate";

/// Something to evaluate.
pub enum Node<'a> {
    Local {
        name: String,
        file: FileId,
        expression: &'a Expression,
    },
    Module {
        name: String,
        file: FileId,
        block: &'a Block,
    },
    /// The `quorate` block. Modules wait for it, because their clusters need its settings.
    Tool,
}

struct Local<'a> {
    node: Node<'a>,
    site: Option<Site>,
    needs: BTreeSet<String>,
}

/// Collects the dependencies of an expression: every `local.name` and `module.name` in it.
#[derive(Default)]
struct Dependencies(BTreeSet<String>);

impl Visit for Dependencies {
    fn visit_traversal(&mut self, node: &Traversal) {
        if let (Expression::Variable(root), Some(first)) = (&node.expr, node.operators.first())
            && matches!(root.as_str(), "local" | "module")
            && let TraversalOperator::GetAttr(name) = first.value()
        {
            self.0.insert(format!("{}.{}", root.as_str(), name.as_str()));
        }
        visit_traversal(self, node);
    }
}

/// Declares the locals and modules, and returns them in dependency order. Reports each cycle with its path.
pub fn order<'a>(
    blocks: &[(FileId, &'a Block)],
    tool: &[(FileId, &Block)],
    modules: &BTreeMap<String, (FileId, &'a Block)>,
    cx: &mut Cx,
) -> Vec<Node<'a>> {
    let mut nodes = collect(blocks, cx);
    let mut needs = Dependencies::default();
    tool.iter().for_each(|(_, block)| needs.visit_block(block));
    nodes.insert(TOOL.to_owned(), Local { node: Node::Tool, site: None, needs: needs.0 });
    for (name, &(file, block)) in modules {
        let mut needs = Dependencies([TOOL.to_owned()].into());
        needs.visit_block(block);
        let site = Some(site_of(file, &block.ident, cx.sources.whole(file)));
        let node = Node::Module { name: name.clone(), file, block };
        nodes.insert(format!("module.{name}"), Local { node, site, needs: needs.0 });
        cx.scope.modules.insert(name.clone(), None);
    }
    let mut order = sort(&nodes);
    report_cycles(&nodes, &order, cx);
    // The block may have other errors even if it depends on a cycle.
    order.push(TOOL.to_owned());
    order.iter().filter_map(|key| nodes.remove(key)).map(|local| local.node).collect()
}

fn collect<'a>(blocks: &[(FileId, &'a Block)], cx: &mut Cx) -> BTreeMap<String, Local<'a>> {
    let mut locals: BTreeMap<String, Local> = BTreeMap::new();
    for (file, block) in blocks {
        let outer = site_of(*file, &block.ident, cx.sources.whole(*file));
        if !block.labels.is_empty() {
            cx.reports.error(
                SpecRule::Label,
                outer,
                "Extraneous label for locals",
                "A locals block takes no labels: locals { name = value }.",
            );
        }
        for structure in &block.body {
            let attribute = match structure {
                Structure::Attribute(attribute) => attribute,
                Structure::Block(inner) => {
                    let site = site_of(*file, &inner.ident, outer);
                    let name = inner.ident.as_str();
                    let detail = match name {
                        dynamic::KEYWORD => {
                            "Blocks are not allowed in locals. Use a for expression instead.".to_owned()
                        }
                        _ => format!("Blocks are not allowed in locals. Use an argument instead: {name} = {{ … }}"),
                    };
                    cx.reports.error(SpecRule::UnknownSetting, site, "Unsupported block type", detail);
                    // Suppress follow-on errors for references to it.
                    cx.reports.mark_unread(name);
                    continue;
                }
            };
            let name = attribute.key.as_str().to_owned();
            let site = site_of(*file, &attribute.key, outer);
            let key = format!("local.{name}");
            if let Some(first) = locals.get(&key).and_then(|first| first.site) {
                let line = cx.sources.describe_line(*file, first);
                let detail = format!("A local value named {} was already defined on {line}.", text::quoted(&name));
                cx.reports.error(SpecRule::Duplicate, site, "Duplicate local value definition", detail);
                continue;
            }
            let mut needs = Dependencies::default();
            needs.visit_expr(&attribute.value);
            // Declare all names before evaluating, so that a reference into a cycle fails without a second error.
            cx.scope.locals.insert(name.clone(), None);
            let node = Node::Local { name, file: *file, expression: &attribute.value };
            locals.insert(key, Local { node, site: Some(site), needs: needs.0 });
        }
    }
    locals
}

/// Returns the names in dependency order, omitting locals that are in a cycle or depend on one.
fn sort(locals: &BTreeMap<String, Local>) -> Vec<String> {
    let mut waiting: BTreeMap<&str, usize> = BTreeMap::new();
    let mut needed_by: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, local) in locals {
        let needs = local.needs.iter().filter(|need| locals.contains_key(*need));
        waiting.insert(name, needs.clone().count());
        for need in needs {
            needed_by.entry(need).or_default().push(name);
        }
    }
    let mut ready: Vec<&str> = waiting.iter().filter(|(_, count)| **count == 0).map(|(name, _)| *name).collect();
    // Only the first errors in the source are shown, and only the first that are found get a hint.
    ready.order_by_key(|name| {
        let local = &locals[*name];
        let is_local = matches!(local.node, Node::Local { .. });
        (!is_local, is_local.then_some(Reverse(local.site)))
    });
    let mut order = Vec::new();
    while let Some(name) = ready.pop() {
        order.push(name.to_owned());
        for next in needed_by.get(name).into_iter().flatten() {
            if let Some(count) = waiting.get_mut(next) {
                *count -= 1;
                if *count == 0 {
                    ready.push(next);
                }
            }
        }
    }
    order
}

fn report_cycles(locals: &BTreeMap<String, Local>, order: &[String], cx: &mut Cx) {
    let done: BTreeSet<&String> = order.iter().collect();
    let mut reported: BTreeSet<&str> = BTreeSet::new();
    for (name, local) in locals.iter().filter(|(name, _)| !done.contains(name)).take(MAX_CYCLE_SEARCHES) {
        let Some(site) = local.site else { continue };
        if reported.contains(name.as_str()) {
            continue;
        }
        let cycle = find_cycle(name, locals, &done);
        // A local that only depends on a cycle is not itself an error.
        if cycle.first() != cycle.last() || cycle.first() != Some(&name.as_str()) {
            continue;
        }
        if cycle.iter().any(|member| reported.contains(member)) {
            continue;
        }
        reported.extend(&cycle);
        let _: Failed = report_cycle(site, &cycle, cx);
    }
}

fn report_cycle(site: Site, cycle: &[&str], cx: &mut Cx) -> Failed {
    const MAX_SHOWN: usize = 10;
    let mut path: Vec<String> = cycle.iter().take(MAX_SHOWN).map(|name| (*name).to_owned()).collect();
    if cycle.len() > MAX_SHOWN {
        path.push(format!("… ({} in total)", cycle.len() - 1));
    }
    if !cycle.iter().all(|key| key.starts_with("local.")) {
        let hint = if cycle.contains(&TOOL) { " The quorate block cannot use the outputs of a module." } else { "" };
        let detail = format!("These depend on each other: {}.{hint}", path.join(" -> "));
        return cx.reports.error(SpecRule::Expression, site, "Cycle in module references", detail);
    }
    let detail = format!("These local values depend on each other: {}.", path.join(" -> "));
    cx.reports.error(SpecRule::Expression, site, "Cycle in local values", detail)
}

/// Returns the dependency path from `start` back to itself, or an empty path if `start` is not in a cycle.
fn find_cycle<'a>(start: &'a str, locals: &'a BTreeMap<String, Local>, done: &BTreeSet<&String>) -> Vec<&'a str> {
    // Search breadth-first to find the shortest cycle.
    let mut came_from: BTreeMap<&str, &str> = BTreeMap::new();
    let mut queue = std::collections::VecDeque::from([start]);
    while let Some(name) = queue.pop_front() {
        let Some(local) = locals.get(name) else { continue };
        for need in local.needs.iter().filter(|need| locals.contains_key(*need) && !done.contains(need)) {
            if need == start {
                let mut path = vec![start, name];
                let mut at = name;
                while at != start {
                    let Some(before) = came_from.get(at) else { break };
                    at = before;
                    path.push(at);
                }
                path.reverse();
                return path;
            }
            if !came_from.contains_key(need.as_str()) {
                came_from.insert(need, name);
                queue.push_back(need);
            }
        }
    }
    Vec::new()
}
