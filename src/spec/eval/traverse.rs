//! References, attributes, indexes and splats: `var.x`, `each.value.address`, `list[0]`, `members[*].name`.

use hcl_edit::Decorated;
use hcl_edit::expr::{Expression, Traversal, TraversalOperator};

use super::super::value::MAX_DEPTH;
use super::{Each, Evaluator};
use crate::spec::diagnostic::Failed;
use crate::spec::eval::EvalResult;
use crate::spec::rule::SpecRule;
use crate::spec::source::Site;
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::listed;

/// The root names, which must be followed by `.name`.
const ROOTS: [&str; 5] = ["var", "local", "each", "path", "module"];
/// Common mistakes for the root names.
const ROOT_ALIASES: [(&str, &str); 5] =
    [("vars", "var"), ("variable", "var"), ("variables", "var"), ("locals", "local"), ("local", "local")];
/// The literal keywords.
const KEYWORDS: [&str; 3] = ["true", "false", "null"];

/// YAML's boolean keywords and their HCL equivalents.
const YAML_BOOLS: [(&str, &str); 4] = [("yes", "true"), ("no", "false"), ("on", "true"), ("off", "false")];
/// The names that are available only in a release URL.
pub const RELEASE_NAMES: [&str; 3] = ["version", "os", "arch"];

/// Root names that Terraform users may try, with hints.
const TERRAFORM_ROOTS: [(&str, &str); 6] = [
    ("count", "To declare several members, use for_each with each.key and each.value."),
    ("self", "To reuse a value, use a local value, or each.value with for_each."),
    ("member", "To reuse a value, use a local value, or each.value with for_each."),
    ("cluster", "Only an output can refer to a cluster. To reuse a value, define it in locals { … }."),
    ("terraform", "Workspaces are not supported. Use a variable such as var.env instead."),
    ("data", "Data sources are not supported. Pass inputs as variables: var.NAME."),
];

impl Evaluator<'_, '_> {
    /// Evaluates a name that has no attribute or index after it.
    pub(super) fn bare_name(&mut self, name: &str) -> EvalResult {
        if let Some(value) = self.cx.scope.lookup(name) {
            return Ok(value.clone());
        }
        if self.cx.scope.iterators.is_unknown(name) {
            return Err(Failed);
        }
        let site = self.outer;
        if self.is_root(name) {
            let detail = format!("{name} cannot be used on its own. Write {name}.NAME.");
            return Err(self.error(SpecRule::UnknownName, site, "Invalid reference", detail));
        }
        Err(self.unknown_name(site, name))
    }

    fn is_root(&self, name: &str) -> bool {
        self.cx.templates == 0 && (ROOTS.contains(&name) || (name == "cluster" && self.cx.scope.clusters.is_some()))
    }

    fn unknown_name(&mut self, site: Site, name: &str) -> Failed {
        let known: Vec<String> = self.cx.scope.bound_names().map(str::to_owned).collect();
        let mut detail = format!("The name {} is not defined here.", text::quoted(name));
        let whole = self.cx.sources.text_at(self.outer);
        let lower = name.to_ascii_lowercase();
        if self.cx.templates > 0 {
            detail.push_str(" Pass it in the second argument of templatefile().");
        } else if KEYWORDS.contains(&lower.as_str()) {
            detail.push_str(&format!(" Use {lower}."));
        } else if let Some((_, keyword)) = YAML_BOOLS.iter().find(|(word, _)| *word == lower && whole == name) {
            detail.push_str(&format!(" Use {keyword}."));
        } else if RELEASE_NAMES.contains(&name) {
            detail.push_str(&format!(" ${{{name}}} is available only in the url of a release block."));
        } else if name.len() > 2 && name.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_') {
            let variable = name.to_ascii_lowercase();
            detail.push_str(&format!(
                " Expressions cannot read environment variables. Declare variable \"{variable}\" {{ }}, refer to it as \
                 var.{variable}, and set QUORATE_VAR_{variable}."
            ));
        } else if let Some(root) = self.intended_root(&lower, whole) {
            detail.push_str(&format!(" Did you mean {root}{}?", whole.strip_prefix(name).unwrap_or_default()));
        } else if let Some(hint) = self.iterator_hint(name, whole) {
            detail.push_str(&hint);
        } else if let Some((_, hint)) = TERRAFORM_ROOTS.iter().find(|(root, _)| *root == name && whole != name) {
            detail.push_str(&format!(" {hint}"));
        } else if text::is_unquoted(whole) && whole.starts_with(name) && !self.is_in_template() {
            detail.push_str(&format!(" Strings must be quoted: \"{whole}\"."));
        } else if self.cx.scope.variables.contains_key(name) {
            detail.push_str(&format!(" To refer to the variable, use var.{name}."));
        } else if self.cx.scope.locals.contains_key(name) {
            detail.push_str(&format!(" To refer to the local value, use local.{name}."));
        } else if let Some(near) = text::did_you_mean(name, known.iter().map(String::as_str).chain(KEYWORDS)) {
            detail.push_str(&format!(" Did you mean {near}?"));
        } else if self.is_in_template() {
            detail.push_str(" If it is literal text, move it out of the ${…} or the index.");
        } else {
            detail.push_str(&format!(" If it is a string, quote it: \"{name}\"."));
        }
        self.error(SpecRule::UnknownName, site, "Unknown name", detail)
    }

    /// Returns whether the current expression is inside `${…}` or an index, where suggesting quotes would be wrong.
    fn is_in_template(&self) -> bool {
        let before = self.cx.sources.text_at(Site { start: 0, end: self.outer.start, ..self.outer }).trim_end();
        let is_index = || {
            let name = before.strip_suffix('[');
            name.is_some_and(|name| name.ends_with(|c: char| c.is_alphanumeric() || "_])".contains(c)))
        };
        before.ends_with("${") || is_index()
    }

    /// Returns the intended root name for a mistake such as `locals.ip`. A merely similar name counts only if the name
    /// after it is declared, because it could otherwise be a host name.
    fn intended_root(&self, name: &str, whole: &str) -> Option<&'static str> {
        if let Some((_, root)) = ROOT_ALIASES.iter().find(|(word, _)| *word == name) {
            return Some(root);
        }
        let next = whole.split(['.', '[']).nth(1)?;
        let is_declared = |root: &&&str| match **root {
            "var" => self.cx.scope.variables.contains_key(next),
            "local" => self.cx.scope.locals.contains_key(next),
            "each" => matches!(next, "key" | "value"),
            _ => false,
        };
        let near = |root: &&&str| strsim::damerau_levenshtein(name, root) <= 1;
        ROOTS.iter().filter(near).find(is_declared).copied()
    }

    /// Returns a hint if an unknown name is used like the iterator of a `dynamic` block, as in `item.value`.
    fn iterator_hint(&self, name: &str, whole: &str) -> Option<String> {
        let rest = whole.strip_prefix(name)?;
        if !matches!(rest.split(['.', '[']).nth(1), Some("key" | "value")) {
            return None;
        }
        let scope = &self.cx.scope;
        Some(match text::did_you_mean(name, scope.bound_names()).or(scope.iterators.innermost_name()) {
            Some(intended) => format!(" Did you mean {intended}{rest}?"),
            None => " The iterator of a dynamic block is available only in its labels and content.".to_owned(),
        })
    }

    pub(super) fn traversal(&mut self, traversal: &Traversal) -> EvalResult {
        let operators: Vec<&Decorated<TraversalOperator>> = traversal.operators.iter().collect();
        let (value, rest) = match &traversal.expr {
            Expression::Variable(name) if self.cx.scope.lookup(name.as_str()).is_none() => {
                let root_site = self.site(name);
                self.resolve_root(name.as_str(), root_site, &operators)?
            }
            other => (self.eval(other)?, operators.as_slice()),
        };
        self.walk(value, rest)
    }

    /// Resolves a reference such as `var.x`, and returns its value and the remaining operators.
    pub(super) fn resolve_root<'o>(
        &mut self,
        root: &str,
        root_site: Site,
        operators: &'o [&'o Decorated<TraversalOperator>],
    ) -> Result<(Value, &'o [&'o Decorated<TraversalOperator>]), Failed> {
        if self.cx.scope.iterators.is_unknown(root) {
            return Err(Failed);
        }
        if !self.is_root(root) {
            return Err(self.unknown_name(root_site, root));
        }
        let Some((first, rest)) = operators.split_first() else { return Err(self.unknown_name(root_site, root)) };
        // The label of a cluster need not be an identifier.
        if let ("cluster", TraversalOperator::Index(Expression::String(label))) = (root, first.value()) {
            return Ok((self.root_value(root, label.as_str(), self.outer)?, rest));
        }
        let TraversalOperator::GetAttr(name) = first.value() else {
            let detail = format!("{root} must be followed by a dot and a name: {root}.NAME.");
            return Err(self.error(SpecRule::UnknownName, root_site, "Invalid reference", detail));
        };
        let name_site = self.site(name);
        let site = Site { end: name_site.end, ..root_site };
        let value = self.root_value(root, name.as_str(), site)?;
        Ok((value, rest))
    }

    fn root_value(&mut self, root: &str, name: &str, site: Site) -> EvalResult {
        match root {
            "each" => self.each_value(name, site),
            "module" | "cluster" => self.block_value(root, name, site),
            "path" if name == "module" => Ok(Value::String(self.cx.scope.module_path.clone())),
            "path" if name == "root" => Ok(Value::String(self.cx.dir.display().to_string())),
            "path" => Err(self.error(
                SpecRule::UnknownName,
                site,
                "Invalid \"path\" attribute",
                "Use path.module, which is the spec directory.",
            )),
            _ => self.declared(root, name, site),
        }
    }

    /// Returns `module.NAME` or `cluster.LABEL`.
    fn block_value(&mut self, root: &str, name: &str, site: Site) -> EvalResult {
        let scope = &self.cx.scope;
        let table = match scope.clusters.as_ref() {
            Some(clusters) if root == "cluster" => clusters,
            _ => &scope.modules,
        };
        if let Some(value) = table.get(name) {
            return value.clone().ok_or(Failed);
        }
        let labels = || table.keys().map(String::as_str);
        let hint = match text::did_you_mean(name, self.cx.reports.names_for_hint(table.keys())) {
            Some(near) => format!(" Did you mean {root}.{near}?"),
            None if table.is_empty() => String::new(),
            None => format!(" The labels are {}.", listed(labels().take(20))),
        };
        let detail = format!("No {root} block in this directory has the label {}.{hint}", text::quoted(name));
        Err(self.cx.reports.missing(
            SpecRule::UnknownName,
            site,
            &[name],
            (format!("Reference to undeclared {root}"), detail),
        ))
    }

    fn declared(&mut self, root: &str, name: &str, site: Site) -> EvalResult {
        let table = if root == "var" { &self.cx.scope.variables } else { &self.cx.scope.locals };
        match table.get(name) {
            Some(Some(value)) => Ok(value.clone()),
            Some(None) => {
                if let Some(absence) = self.cx.scope.absent.get(&format!("{root}.{name}")) {
                    self.cx.need(absence.clone());
                }
                Err(Failed)
            }
            None => {
                let what = if root == "var" { "variable" } else { "local" };
                let other = if root == "var" { "local" } else { "var" };
                let others = if root == "var" { &self.cx.scope.locals } else { &self.cx.scope.variables };
                let has_affix =
                    |known: &&str| known.ends_with(&format!("_{name}")) || known.starts_with(&format!("{name}_"));
                let names = self.cx.reports.names_for_hint(table.keys());
                let longer = || names.iter().copied().find(has_affix);
                let hint = match text::did_you_mean(name, names.iter().copied()).or_else(longer) {
                    _ if self.cx.scope.lookup(name).is_some() => format!("Use ${{{name}}} here."),
                    _ if others.contains_key(name) => format!("Did you mean {other}.{name}?"),
                    Some(near) => format!("Did you mean {root}.{near}?"),
                    None if root == "var" => format!("Declare it: variable \"{name}\" {{ }}."),
                    None => format!("Declare it: locals {{ {name} = … }}."),
                };
                let detail = format!("No {what} named {} is declared. {hint}", text::quoted(name));
                let message = (format!("Reference to undeclared {what}"), detail);
                Err(self.cx.reports.missing(SpecRule::UnknownName, site, &[name], message))
            }
        }
    }

    fn each_value(&mut self, name: &str, site: Site) -> EvalResult {
        match (&self.cx.scope.each, name) {
            (Some(Each::Element { key, .. }), "key") => Ok(Value::String(key.clone())),
            (Some(Each::Element { value, .. }), "value") => Ok(value.clone()),
            (Some(Each::Unknown), "key" | "value") => Err(Failed),
            (Some(_), _) => Err(self.error(
                SpecRule::UnknownName,
                site,
                "Invalid \"each\" attribute",
                "Use each.key or each.value.",
            )),
            (None, _) if let Some(iterator) = self.cx.scope.iterators.innermost_name() => {
                let detail = format!("A dynamic block does not set each. Use {iterator}.key or {iterator}.value.");
                Err(self.error(SpecRule::UnknownName, site, "Reference to \"each\" in a dynamic block", detail))
            }
            // The key may be in source that could not be parsed.
            (None, _) => Err(self.cx.reports.missing(
                SpecRule::UnknownName,
                site,
                &["for_each"],
                (
                    "Reference to \"each\" without for_each",
                    "each is available only in a cluster, member or module block that sets for_each.",
                ),
            )),
        }
    }

    fn walk(&mut self, value: Value, operators: &[&Decorated<TraversalOperator>]) -> EvalResult {
        let mut value = value;
        let mut rest = operators;
        while let Some((operator, after)) = rest.split_first() {
            let site = self.site(*operator);
            rest = after;
            value = match operator.value() {
                TraversalOperator::GetAttr(name) => self.attribute(site, value, name.as_str())?,
                TraversalOperator::LegacyIndex(number) => {
                    let number = *number.value();
                    self.element(site, value, &Value::Number(i128::from(number).into()))?
                }
                TraversalOperator::Index(expression) => {
                    let key = self.eval(expression)?;
                    let secret = key.contains_secret();
                    let key_site = self.site(expression);
                    self.element(key_site, value, &key)?.marked(secret)
                }
                TraversalOperator::FullSplat(_) => return self.splat(site, value, rest),
                // The legacy `.*` applies only `.name` and `.0` to each element. A `[0]` indexes the result.
                TraversalOperator::AttrSplat(_) => {
                    let is_dotted = |operator: &&&Decorated<TraversalOperator>| {
                        matches!(operator.value(), TraversalOperator::GetAttr(_) | TraversalOperator::LegacyIndex(_))
                    };
                    let each;
                    (each, rest) = rest.split_at(rest.iter().take_while(is_dotted).count());
                    let values = self.splat(site, value, each)?;
                    self.charge(site, values)?
                }
            };
        }
        Ok(value)
    }

    fn splat(&mut self, site: Site, value: Value, rest: &[&Decorated<TraversalOperator>]) -> EvalResult {
        if self.splats == MAX_DEPTH {
            let detail = format!("An expression can chain at most {MAX_DEPTH} splats ([*] or .*).");
            return Err(self.error(SpecRule::Limits, site, "Nesting too deep", detail));
        }
        let (value, secret) = value.unmark_outer();
        let typing = value.typing();
        let items = match value {
            Value::List(items, _) | Value::Set(items) => items.into_inner(),
            Value::Null => Vec::new(),
            single => vec![single],
        };
        self.spend(site, items.iter().map(Value::own_weight).sum())?;
        self.splats += 1;
        let items: Result<Vec<Value>, Failed> =
            items.into_iter().map(|item| self.walk(item.marked(secret), rest)).collect();
        self.splats -= 1;
        Ok(Value::List(items?.into(), typing))
    }

    fn attribute(&mut self, site: Site, value: Value, name: &str) -> EvalResult {
        let (value, secret) = value.unmark_outer();
        match value {
            Value::Map(items, _) => match items.get(name) {
                Some(item) => Ok(item.clone().marked(secret)),
                None => Err(self.no_such_key(site, name, items.keys().map(String::as_str), secret)),
            },
            other => {
                let shown = other.marked(secret).describe();
                let detail = format!("Accessing .{name} requires a map, but got {shown}.");
                Err(self.error(SpecRule::Type, site, "Unsupported attribute", detail))
            }
        }
    }

    fn no_such_key<'k>(&mut self, site: Site, name: &str, keys: impl Iterator<Item = &'k str>, secret: bool) -> Failed {
        let keys: Vec<&str> = keys.take(20).collect();
        let hint = match text::did_you_mean(name, keys.iter().copied()) {
            _ if secret => String::new(),
            // Such as the CSV header `name, address`.
            _ if let Some(padded) = keys.iter().find(|key| key.trim() == name) => {
                format!(" It has {}. Remove the spaces around that name.", text::quoted(padded))
            }
            Some(near) => format!(" Did you mean {near}?"),
            None if keys.is_empty() => " The map is empty.".to_owned(),
            None => format!(" It contains {}.", listed(keys)),
        };
        // The key may be in source that could not be parsed.
        let message = ("Unknown key", format!("The map has no key {}.{hint}", text::quoted(name)));
        self.cx.reports.missing(SpecRule::UnknownName, site, &[name], message)
    }

    fn element(&mut self, site: Site, value: Value, key: &Value) -> EvalResult {
        let (value, secret) = value.unmark_outer();
        match value {
            Value::List(items, _) => {
                let index = key.to_number().and_then(|number| number.to_integer::<usize>());
                let found = index.filter(|index| *index < items.len());
                match found {
                    Some(index) => Ok(items[index].clone().marked(secret)),
                    None => {
                        let detail = format!(
                            "The list has length {} and indexes start at 0, so {} is not a valid index.",
                            items.len(),
                            key.describe()
                        );
                        Err(self.error(SpecRule::UnknownName, site, "Invalid index", detail))
                    }
                }
            }
            Value::Map(items, _) => {
                let name = self.key_text(site, key)?;
                match items.get(&name) {
                    Some(item) => Ok(item.clone().marked(secret)),
                    None => Err(self.no_such_key(site, &name, items.keys().map(String::as_str), secret)),
                }
            }
            // An unquoted version, such as `version = 3.4.23`.
            Value::Number(_) if !secret && key.to_number().is_some() => {
                let whole = self.cx.sources.text_at(self.outer);
                let detail = format!(
                    "A number cannot have two decimal points. Strings must be quoted: \"{}\".",
                    text::plain(whole)
                );
                Err(self.error(SpecRule::Type, site, "Invalid index", detail))
            }
            other => {
                let detail = format!("Only a list or map can be indexed, but got {}.", other.marked(secret).describe());
                Err(self.error(SpecRule::Type, site, "Invalid index", detail))
            }
        }
    }
}
