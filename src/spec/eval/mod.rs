//! Evaluates expressions. The inputs are a syntax tree with source locations and a scope. The result is a value, or a
//! diagnostic at the exact expression that failed. Time and memory are limited, and nothing here reads the clock, the
//! environment or the network.

mod branch;
mod budget;
mod literals;
mod operate;
mod scope;
mod template;
mod template_file;
mod traverse;
mod unused;

use std::collections::BTreeMap;
use std::path::Path;

pub use budget::{Budget, MAX_WEIGHT};
use hcl_edit::expr::{Array, Expression, ForExpr, FuncCall, Object, ObjectKey};
use hcl_edit::{Formatted, Span};
pub use scope::{Each, Iterators, Scope};
pub use traverse::RELEASE_NAMES;

use super::dynamic::Origins;
use super::functions::{self, Arguments};
use super::load::Names;
use super::shared::Summary;
use super::value::MAX_DEPTH;
use crate::erased::CollectMap as _;
use crate::spec::diagnostic::{Failed, Report, Reports};
use crate::spec::number::Number;
use crate::spec::rule::SpecRule;
use crate::spec::source::{FileId, Site, Sources};
use crate::spec::text;
use crate::spec::value::Value;

/// The fixed cost of a reference or function call, in addition to the size of its value.
const STEP: u64 = 16;

pub type EvalResult = Result<Value, Failed>;

/// The evaluation context, which also collects diagnostics.
pub struct Cx<'a> {
    /// The directory of the spec.
    pub dir: &'a Path,
    /// The home directory that `~` expands to in local paths.
    pub home: Option<String>,
    pub sources: &'a Sources,
    pub reports: Reports,
    pub scope: Scope,
    /// Strings that must never be shown.
    pub secrets: Vec<String>,
    /// Names of the variables that are declared sensitive.
    pub sensitive: Vec<String>,
    pub names: Names,
    /// Whether unset variables are treated as unknown instead of as errors.
    pub unset_is_unknown: bool,
    /// Whether the command connects to neither the hosts nor etcd.
    pub is_offline: bool,
    /// The errors of the [absent values](super::absent) that were used.
    pub needed: Vec<Report>,
    pub budget: Budget,
    pub origins: Origins,
    /// Whether a `dynamic` block of the current cluster has an error or depends on an unset variable.
    pub has_unknown_blocks: bool,
    /// The number of enclosing calls of `templatefile`.
    templates: usize,
}

impl<'a> Cx<'a> {
    pub fn new(dir: &'a Path, sources: &'a Sources, reports: Reports) -> Self {
        Self {
            dir,
            home: None,
            sources,
            reports,
            scope: Scope::default(),
            secrets: Vec::new(),
            sensitive: Vec::new(),
            names: Names::default(),
            unset_is_unknown: false,
            is_offline: false,
            needed: Vec::new(),
            budget: Budget::new(sources.texts().map(str::len).sum()),
            origins: Origins::default(),
            has_unknown_blocks: false,
            templates: 0,
        }
    }

    /// Evaluates an expression in `file`.
    pub fn eval(&mut self, file: FileId, expression: &Expression) -> EvalResult {
        let whole = self.sources.whole(file);
        Evaluator { cx: self, file, outer: whole, splats: 0 }.eval(expression)
    }

    /// Reports the unknown names in an expression, without evaluating it.
    pub fn check_names(&mut self, file: FileId, expression: &Expression) {
        let whole = self.sources.whole(file);
        let _ = Evaluator { cx: self, file, outer: whole, splats: 0 }.check_names(expression);
    }

    /// Runs `work` with these iterators in scope, instead of the current ones.
    pub fn with_iterators<T>(&mut self, iterators: &Iterators, work: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::replace(&mut self.scope.iterators, iterators.clone());
        let result = work(self);
        self.scope.iterators = outer;
        result
    }
}

/// Returns the location of `node`, or `fallback` if it has none.
pub fn site_of(file: FileId, node: &impl Span, fallback: Site) -> Site {
    node.span().map_or(fallback, |span| Site { file, start: span.start, end: span.end })
}

struct Evaluator<'e, 'a> {
    cx: &'e mut Cx<'a>,
    file: FileId,
    /// The location of the enclosing expression.
    outer: Site,
    /// The number of enclosing `[*]` splats. Each one uses stack space.
    splats: usize,
}

impl Evaluator<'_, '_> {
    fn site(&self, node: &impl Span) -> Site {
        site_of(self.file, node, self.outer)
    }

    fn error(&mut self, rule: SpecRule, site: Site, summary: impl Into<String>, detail: impl Into<String>) -> Failed {
        self.cx.reports.error(rule, site, summary, detail)
    }

    fn eval(&mut self, expression: &Expression) -> EvalResult {
        let site = self.site(expression);
        let outer = std::mem::replace(&mut self.outer, site);
        let result = self.eval_inner(expression).and_then(|value| self.charge(site, value));
        self.outer = outer;
        result
    }

    fn eval_inner(&mut self, expression: &Expression) -> EvalResult {
        match expression {
            Expression::Null(_) => Ok(Value::Null),
            Expression::Bool(value) => Ok(Value::Bool(*value.value())),
            Expression::Number(number) => self.number(number),
            Expression::String(value) => Ok(Value::String(value.value().clone())),
            Expression::Array(array) => self.array(array),
            Expression::Object(object) => self.object(object),
            Expression::StringTemplate(template) => self.string_template(template),
            Expression::HeredocTemplate(heredoc) => self.heredoc(heredoc),
            Expression::Parenthesis(inner) => self.eval(inner.inner()),
            Expression::Variable(name) => self.bare_name(name.value().as_str()),
            Expression::Conditional(conditional) => self.conditional(conditional),
            Expression::FuncCall(call) => self.call(call),
            Expression::Traversal(traversal) => self.traversal(traversal),
            Expression::UnaryOp(operation) => self.unary(operation),
            Expression::BinaryOp(operation) => self.binary(operation),
            Expression::ForExpr(for_expr) => self.for_expr(for_expr),
        }
    }

    /// Charges the cost of a value to the budget, and rejects values that are nested too deeply.
    fn charge(&mut self, site: Site, value: Value) -> EvalResult {
        let Summary { weight, depth, .. } = value.summary();
        if depth > MAX_DEPTH {
            return Err(self.error(
                SpecRule::Limits,
                site,
                "Nesting too deep",
                format!("Lists and maps can be nested at most {MAX_DEPTH} levels deep."),
            ));
        }
        self.spend(site, if weight > budget::MAX_WEIGHT { u64::MAX } else { value.own_weight() + STEP })?;
        Ok(value)
    }

    fn spend(&mut self, site: Site, cost: u64) -> Result<(), Failed> {
        self.cx.spend(site, cost)
    }

    /// Parses the literal again, because the parser keeps only 64 bits of it.
    fn number(&mut self, number: &Formatted<hcl_edit::Number>) -> EvalResult {
        let written = number.as_repr().map_or_else(|| number.value().to_string(), |repr| repr.to_string());
        // Spaces and comments may separate a minus from its digits.
        let digits = written.rsplit([' ', '\t', '/']).next().unwrap_or_default();
        let is_detached = written.starts_with('-') && !digits.starts_with('-');
        Number::parse(digits)
            .map(|number| if is_detached { number.negated() } else { number })
            .map(Value::Number)
            .ok_or_else(|| {
                self.error(
                    SpecRule::Expression,
                    self.outer,
                    "Number out of range",
                    "The number is too large or too small.",
                )
            })
    }

    fn array(&mut self, array: &Array) -> EvalResult {
        let items: Vec<EvalResult> = array.iter().map(|item| self.eval(item)).collect();
        // Collect in two steps so that every failing element is reported, not only the first.
        Ok(Value::tuple(items.into_iter().collect::<Result<_, _>>()?))
    }

    fn object(&mut self, object: &Object) -> EvalResult {
        let mut items = BTreeMap::new();
        let mut failed = false;
        for (key, value) in object {
            let key_text = self.object_key(key);
            let value = self.eval(value.expr());
            match (key_text, value) {
                (Ok(key_text), Ok(value)) => {
                    if items.insert(key_text.clone(), value).is_some() {
                        let site = self.site(key);
                        let detail = format!(
                            "The key {} was already set in this object. Each key may be set only once.",
                            text::quoted(&key_text)
                        );
                        self.error(SpecRule::Duplicate, site, "Duplicate object key", detail);
                        failed = true;
                    }
                }
                _ => failed = true,
            }
        }
        if failed { Err(Failed) } else { Ok(Value::object(items)) }
    }

    fn object_key(&mut self, key: &ObjectKey) -> Result<String, Failed> {
        match key {
            ObjectKey::Ident(name) => Ok(name.as_str().to_owned()),
            ObjectKey::Expression(Expression::Null(_)) => Ok("null".to_owned()),
            ObjectKey::Expression(expression) => {
                let value = self.eval(expression)?;
                let site = self.site(expression);
                self.key_text(site, &value)
            }
        }
    }

    /// Converts a map key to a string. Keys are sorted and shown in messages, so they must not be sensitive.
    fn key_text(&mut self, site: Site, value: &Value) -> Result<String, Failed> {
        if value.contains_secret() {
            return Err(self.error(
                SpecRule::Secret,
                site,
                "Sensitive key",
                "A map key cannot be a sensitive value, because keys are shown in messages.",
            ));
        }
        let detail = || format!("A map key must be a string, but got {}.", value.describe());
        value.to_text().ok_or_else(|| self.error(SpecRule::Type, site, "Incorrect key type", detail()))
    }

    fn expect_bool(&mut self, site: Site, value: &Value, what: &str) -> Result<bool, Failed> {
        value.to_bool().ok_or_else(|| {
            self.error(
                SpecRule::Type,
                site,
                "Incorrect value type",
                format!("{what} must be true or false, but got {}.", value.describe()),
            )
        })
    }

    fn call(&mut self, call: &FuncCall) -> EvalResult {
        if !call.name.is_namespaced() {
            match call.name.name.as_str() {
                "try" => return self.try_each(call),
                "can" => return self.can(call),
                "nonsensitive" => return self.nonsensitive(call),
                "templatefile" => return self.template_file(call),
                _ => {}
            }
        }
        let function = self.function(call);
        // Evaluate the arguments even if the function is unknown, to report their errors too.
        let arguments = self.arguments(call);
        let function = function?;
        let arguments = arguments?;
        let site = self.site(call);
        let secret = arguments.secret;
        let result = functions::call(function, arguments, site, self.cx)?;
        Ok(result.marked(secret))
    }

    fn only_argument<'c>(&mut self, call: &'c FuncCall) -> Result<&'c Expression, Failed> {
        let only = if call.args.len() == 1 { call.args.get(0) } else { None };
        only.ok_or_else(|| {
            let detail = format!("{}() takes exactly one argument.", call.name.name.as_str());
            self.error(SpecRule::Expression, self.site(call), "Wrong number of arguments", detail)
        })
    }

    fn nonsensitive(&mut self, call: &FuncCall) -> EvalResult {
        let argument = self.only_argument(call)?;
        Ok(self.eval(argument)?.unmark_outer().0)
    }

    fn function(&mut self, call: &FuncCall) -> Result<&'static functions::Function, Failed> {
        let name = call.name.name.as_str();
        let detail = if call.name.is_namespaced() {
            "Namespaced functions (\"::\") are not supported.".to_owned()
        } else if let Some(function) = functions::find(name) {
            return Ok(function);
        } else {
            let hint = match text::did_you_mean(name, functions::names()) {
                Some(near) => format!(" Did you mean {near}()?"),
                None => String::new(),
            };
            format!("There is no function named {}.{hint}", text::quoted(name))
        };
        let site = self.site(&call.name.name);
        Err(self.error(SpecRule::UnknownName, site, "Call to unknown function", detail))
    }

    fn arguments(&mut self, call: &FuncCall) -> Result<Arguments, Failed> {
        let mut values = Vec::new();
        let mut sites = Vec::new();
        let mut failed = false;
        let mut any_secret = false;
        let keeps_marks = functions::KEEP_MARKS.contains(&call.name.name.as_str()) && !call.args.expand_final();
        let last = call.args.len().saturating_sub(1);
        for (index, argument) in call.args.iter().enumerate() {
            let site = self.site(argument);
            let Ok(value) = self.eval(argument) else {
                failed = true;
                continue;
            };
            let (value, secret) =
                if keeps_marks && !value.has_secret_keys() { (value, false) } else { self.unmark(site, value)? };
            any_secret |= secret;
            match value {
                Value::List(items, _) | Value::Set(items) if index == last && call.args.expand_final() => {
                    sites.extend(std::iter::repeat_n(site, items.len()));
                    values.extend(items);
                }
                other if index == last && call.args.expand_final() => {
                    let detail = format!(
                        "Only a list can be expanded with \"...\", but got {}.",
                        other.marked(secret).describe()
                    );
                    self.error(SpecRule::Type, site, "Invalid expanding argument value", detail);
                    failed = true;
                }
                value => {
                    sites.push(site);
                    values.push(value);
                }
            }
        }
        if failed { Err(Failed) } else { Ok(Arguments { values, sites, secret: any_secret }) }
    }

    /// Removes all sensitive marks. That copies a collection if the marks are on its elements.
    fn unmark(&mut self, site: Site, value: Value) -> Result<(Value, bool), Failed> {
        if matches!(value, Value::Secret(_)) || !value.contains_secret() {
            return Ok(value.unmark_outer());
        }
        // The range is reversed to differ from that of a call or conditional here.
        let key = Site { start: site.end, end: site.start, ..site };
        let plain = self.cx.reuse(key, vec![value], |_, mut values| Ok(values.remove(0).unmark().0))?;
        Ok((plain, true))
    }

    fn for_expr(&mut self, expression: &ForExpr) -> EvalResult {
        let intro = &expression.intro;
        let collection_site = self.site(&intro.collection_expr);
        let collection = self.eval(&intro.collection_expr)?;
        let secret = collection.has_secret_keys();
        let pairs = self.pairs_of(collection_site, collection)?;
        if pairs.is_empty() {
            self.check_for_body_names(expression)?;
        }
        let mut rows = Vec::new();
        let mut is_filtered_by_secret = false;
        for (key, value) in pairs {
            self.spend(collection_site, value.own_weight())?;
            let names = (intro.key_var.as_deref(), &*intro.value_var);
            let mark = self.cx.scope.bind_loop(names, key.marked(secret), value.marked(secret));
            let row = self.for_row(expression, &mut is_filtered_by_secret);
            self.cx.scope.unbind_to(mark);
            // Stop at the first failing iteration, because the others would fail the same way.
            rows.extend(row?);
        }
        let whole_secret = is_filtered_by_secret || (secret && expression.key_expr.is_some());
        Ok(self.for_result(expression, rows)?.marked(whole_secret))
    }

    fn for_row(
        &mut self,
        expression: &ForExpr,
        is_filtered_by_secret: &mut bool,
    ) -> Result<Option<(Value, Value)>, Failed> {
        if let Some(condition) = &expression.cond {
            let site = self.site(&condition.expr);
            let wanted = self.eval(&condition.expr)?;
            *is_filtered_by_secret |= wanted.contains_secret();
            if !self.expect_bool(site, &wanted, "The if condition")? {
                return Ok(None);
            }
        }
        let key = match &expression.key_expr {
            Some(key) => self.eval(key)?,
            None => Value::Null,
        };
        Ok(Some((key, self.eval(&expression.value_expr)?)))
    }

    fn for_result(&mut self, expression: &ForExpr, rows: Vec<(Value, Value)>) -> EvalResult {
        let Some(key_expr) = &expression.key_expr else {
            return Ok(Value::tuple(rows.into_iter().map(|(_, value)| value).collect()));
        };
        let site = self.site(key_expr);
        let mut grouped: BTreeMap<String, Vec<Value>> = BTreeMap::new();
        for (key, value) in rows {
            let key = self.key_text(site, &key)?;
            let group = grouped.entry(key.clone()).or_default();
            if !group.is_empty() && !expression.grouping {
                let detail = format!(
                    "Two elements produced the key {}. To group them, add \"...\" after the value expression.",
                    text::quoted(&key)
                );
                return Err(self.error(SpecRule::Duplicate, site, "Duplicate object key", detail));
            }
            group.push(value);
        }
        let items = grouped.into_iter().map(|(key, mut group)| match expression.grouping {
            true => (key, Value::tuple(group)),
            false => (key, group.remove(0)),
        });
        Ok(Value::object(items.collect_map()))
    }

    /// Returns the keys and values that `for` iterates over.
    fn pairs_of(&mut self, site: Site, collection: Value) -> Result<Vec<(Value, Value)>, Failed> {
        let shown = collection.describe();
        collection.unmark_outer().0.into_pairs().ok_or_else(|| {
            let detail = format!("\"for\" requires a list, set or map, but got {shown}.");
            self.error(SpecRule::Type, site, "Iteration over non-iterable value", detail)
        })
    }
}
