//! Checks the names in expressions that are not evaluated: an untaken branch, or the body of a `for` with no elements.
//! An undeclared name is reported now rather than when the condition changes.

use hcl_edit::expr::{Expression, ForExpr, FuncCall, Traversal, TraversalOperator};
use hcl_edit::template::{ForDirective, Template};
use hcl_edit::visit::{Visit, visit_expr, visit_for_cond, visit_func_args, visit_template, visit_traversal_operator};
use hcl_edit::{Decorated, Ident};

use super::super::diagnostic::Failed;
use super::super::value::Value;
use super::{Each, Evaluator, STEP};

impl Evaluator<'_, '_> {
    /// Reports the unknown names in an expression that is not evaluated.
    pub(super) fn pass_over(&mut self, expression: &Expression) -> Result<(), Failed> {
        self.look(|names| names.visit_expr(expression))
    }

    pub(super) fn pass_over_template(&mut self, template: &Template) -> Result<(), Failed> {
        self.look(|names| visit_template(names, template))
    }

    /// Reports the unknown names in the body of a `for` that has no iterations.
    pub(super) fn pass_over_turns(&mut self, expression: &ForExpr) -> Result<(), Failed> {
        self.look(|names| names.turns(expression))
    }

    pub(super) fn pass_over_directive(&mut self, directive: &ForDirective) -> Result<(), Failed> {
        self.look(|names| names.visit_for_directive(directive))
    }

    fn look(&mut self, visit: impl FnOnce(&mut Names<'_, '_, '_>)) -> Result<(), Failed> {
        let outer = self.outer;
        let mut names = Names { evaluator: self, result: Ok(()) };
        visit(&mut names);
        let result = names.result;
        self.outer = outer;
        result
    }

    /// Returns whether a reference such as `var.x` is declared, without evaluating it.
    fn is_declared(&self, root: &str, operators: &[Decorated<TraversalOperator>]) -> bool {
        let Some(TraversalOperator::GetAttr(name)) = operators.first().map(Decorated::value) else { return false };
        match root {
            "var" => self.cx.scope.variables.contains_key(name.as_str()),
            "local" => self.cx.scope.locals.contains_key(name.as_str()),
            "each" => {
                matches!(name.as_str(), "key" | "value")
                    && matches!(self.cx.scope.each, Some(Each::Element { .. } | Each::Unknown))
            }
            _ => false,
        }
    }
}

struct Names<'n, 'e, 'a> {
    evaluator: &'n mut Evaluator<'e, 'a>,
    result: Result<(), Failed>,
}

impl Names<'_, '_, '_> {
    fn note<T>(&mut self, found: Result<T, Failed>) {
        self.result = self.result.and(found.map(drop));
    }

    /// Runs `visit` with the variables of a `for` bound to null.
    fn with(&mut self, key: Option<&Ident>, value: &Ident, visit: impl FnOnce(&mut Self)) {
        let scope = &mut self.evaluator.cx.scope;
        let mark = scope.mark();
        for name in key.into_iter().chain([value]) {
            scope.bind(name.as_str(), Value::Null);
        }
        visit(self);
        self.evaluator.cx.scope.unbind_to(mark);
    }

    fn turns(&mut self, node: &ForExpr) {
        let key = node.intro.key_var.as_ref().map(Decorated::value);
        self.with(key, node.intro.value_var.value(), |names| {
            node.key_expr.iter().chain([&node.value_expr]).for_each(|part| names.visit_expr(part));
            node.cond.iter().for_each(|condition| visit_for_cond(names, condition));
        });
    }
}

impl Visit for Names<'_, '_, '_> {
    fn visit_expr(&mut self, node: &Expression) {
        let site = self.evaluator.site(node);
        let outer = std::mem::replace(&mut self.evaluator.outer, site);
        let paid = self.evaluator.spend(site, STEP);
        self.note(paid);
        match node {
            _ if paid.is_err() => {}
            Expression::Variable(name) if self.evaluator.cx.scope.lookup(name.as_str()).is_none() => {
                let unknown = self.evaluator.bare_name(name.as_str());
                self.note(unknown);
            }
            Expression::Variable(_) => {}
            _ => visit_expr(self, node),
        }
        self.evaluator.outer = outer;
    }

    fn visit_traversal(&mut self, node: &Traversal) {
        match &node.expr {
            Expression::Variable(root) if self.evaluator.cx.scope.lookup(root.as_str()).is_none() => {
                if !self.evaluator.is_declared(root.as_str(), &node.operators) {
                    let operators: Vec<&Decorated<TraversalOperator>> = node.operators.iter().collect();
                    let site = self.evaluator.site(root);
                    let unknown = self.evaluator.rooted(root.as_str(), site, &operators).map(drop);
                    self.note(unknown);
                }
            }
            other => self.visit_expr(other),
        }
        node.operators.iter().for_each(|operator| visit_traversal_operator(self, operator.value()));
    }

    fn visit_func_call(&mut self, node: &FuncCall) {
        if node.name.is_namespaced() || !matches!(node.name.name.as_str(), "try" | "can") {
            let known = self.evaluator.function(node).map(drop);
            self.note(known);
        }
        visit_func_args(self, &node.args);
    }

    fn visit_for_expr(&mut self, node: &ForExpr) {
        self.visit_expr(&node.intro.collection_expr);
        self.turns(node);
    }

    fn visit_for_directive(&mut self, node: &ForDirective) {
        let opening = &node.for_expr;
        self.visit_expr(&opening.collection_expr);
        let key = opening.key_var.as_ref().map(Decorated::value);
        self.with(key, opening.value_var.value(), |names| visit_template(names, &opening.template));
    }
}
