//! Evaluates variable values: expressions without references or function calls, such as `8 * 1024`.

use std::collections::BTreeSet;

use hcl_edit::Ident;
use hcl_edit::expr::{Expression, ForIntro, FuncCall};
use hcl_edit::template::ForTemplateExpr;
use hcl_edit::visit::{Visit, visit_expr, visit_for_intro, visit_for_template_expr};

use super::eval::site_of;
use super::source::Shown;
use crate::spec::diagnostic::{Failed, Reports};
use crate::spec::eval::{Cx, EvalResult};
use crate::spec::rule::SpecRule;
use crate::spec::source::{Site, Sources};
use crate::spec::text;
use crate::spec::value::Value;

const NOT_CONSTANT: &str = "A variable value cannot contain references or function calls. Use a local value instead.";
const HIDDEN_REASON: &str = "Strings must be quoted, and references and function calls are not allowed. The value is not shown because the \
     variable is sensitive.";

/// Evaluates a variable's value. Errors never quote any part of a sensitive value.
pub fn evaluate(expression: &Expression, site: Site, secret: bool, cx: &mut Cx) -> EvalResult {
    let before = cx.reports.count();
    if is_constant(expression) {
        let outcome = cx.eval(site.file, expression);
        // `3.4.23` also parses as a constant, but it is an unquoted string.
        if outcome.is_ok() || !(secret || text::is_unquoted(cx.sources.text_at(site))) {
            return outcome;
        }
        cx.reports.forget_after(before);
    }
    report_parts(expression, site, secret, cx);
    Err(Failed)
}

/// Evaluates an expression that was parsed from the command line or the environment.
pub fn evaluate_text(expression: &Expression, text: &str, cx: &Cx) -> Option<Value> {
    let mut sources = Sources::default();
    let file = sources.add("", text, Shown::No);
    is_constant(expression).then(|| Cx::new(cx.dir, &sources, Reports::default()).eval(file, expression).ok())?
}

/// Reports each non-constant element, or the whole expression if no element is at fault.
fn report_parts(expression: &Expression, site: Site, secret: bool, cx: &mut Cx) {
    let parts: Vec<&Expression> = match expression {
        Expression::Array(items) => items.iter().collect(),
        Expression::Object(items) => items.iter().map(|(_, value)| value.expr()).collect(),
        _ => Vec::new(),
    };
    let before = cx.reports.count();
    for part in parts {
        let _ = evaluate(part, site_of(site.file, part, site), secret, cx);
    }
    if cx.reports.count() > before {
        return;
    }
    let written = cx.sources.text_at(site);
    let detail = if secret {
        cx.secrets.push(written.to_owned());
        HIDDEN_REASON.to_owned()
    } else if matches!(expression, Expression::Variable(_)) || text::is_unquoted(written) {
        format!("Strings must be quoted: \"{written}\".")
    } else {
        NOT_CONSTANT.to_owned()
    };
    cx.reports.error(SpecRule::VariableValue, site, "Invalid constant value", detail);
}

fn is_constant(expression: &Expression) -> bool {
    let mut references = References::default();
    references.visit_expr(expression);
    !references.calls_function && references.used.is_subset(&references.bound)
}

#[derive(Default)]
struct References {
    calls_function: bool,
    used: BTreeSet<String>,
    /// The names that `for` expressions bind.
    bound: BTreeSet<String>,
}

impl References {
    fn bind(&mut self, key: Option<&Ident>, value: &Ident) {
        self.bound.extend(key.into_iter().chain([value]).map(|name| name.as_str().to_owned()));
    }
}

impl Visit for References {
    fn visit_expr(&mut self, node: &Expression) {
        self.used.extend(node.as_variable().map(|name| name.as_str().to_owned()));
        visit_expr(self, node);
    }

    fn visit_func_call(&mut self, _: &FuncCall) {
        self.calls_function = true;
    }

    fn visit_for_intro(&mut self, node: &ForIntro) {
        self.bind(node.key_var.as_deref(), &node.value_var);
        visit_for_intro(self, node);
    }

    fn visit_for_template_expr(&mut self, node: &ForTemplateExpr) {
        self.bind(node.key_var.as_deref(), &node.value_var);
        visit_for_template_expr(self, node);
    }
}
