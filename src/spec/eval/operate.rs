//! Arithmetic, comparison and negation.

use hcl_edit::expr::{BinaryOp, BinaryOperator, UnaryOp, UnaryOperator};

use super::Evaluator;
use crate::spec::diagnostic::Failed;
use crate::spec::eval::EvalResult;
use crate::spec::number::Number;
use crate::spec::rule::SpecRule;
use crate::spec::source::Site;
use crate::spec::value::Value;

impl Evaluator<'_, '_> {
    pub(super) fn unary(&mut self, operation: &UnaryOp) -> EvalResult {
        let site = self.site(&operation.expr);
        let operand = self.eval(&operation.expr)?;
        let secret = operand.contains_secret();
        let result = match operation.operator.value() {
            UnaryOperator::Not => Value::Bool(!self.expect_bool(site, &operand, "The operand of !")?),
            UnaryOperator::Neg => Value::Number(self.expect_number(site, &operand)?.negated()),
        };
        Ok(result.marked(secret))
    }

    pub(super) fn binary(&mut self, operation: &BinaryOp) -> EvalResult {
        let operator = *operation.operator.value();
        let left_site = self.site(&operation.lhs_expr);
        let right_site = self.site(&operation.rhs_expr);
        if matches!(operator, BinaryOperator::And | BinaryOperator::Or) {
            return self.logic(operation);
        }
        // Evaluate both operands even if the first fails, to report the errors of each.
        let left = self.eval(&operation.lhs_expr);
        let right = self.eval(&operation.rhs_expr);
        let left = left?;
        let right = right?;
        let secret = left.contains_secret() || right.contains_secret();
        self.cx.spend_reading(self.outer, left.summary().weight.min(right.summary().weight))?;
        let result = match operator {
            BinaryOperator::Eq => Value::Bool(left.unmark().0 == right.unmark().0),
            BinaryOperator::NotEq => Value::Bool(left.unmark().0 != right.unmark().0),
            _ => {
                let left = self.expect_number(left_site, &left);
                let right = self.expect_number(right_site, &right);
                self.arithmetic(operator, &left?, &right?)?
            }
        };
        Ok(result.marked(secret))
    }

    fn expect_number(&mut self, site: Site, value: &Value) -> Result<Number, Failed> {
        value.to_number().ok_or_else(|| {
            self.error(
                SpecRule::Type,
                site,
                "Invalid operand",
                format!("Expected a number, but got {}.", value.describe()),
            )
        })
    }

    fn arithmetic(&mut self, operator: BinaryOperator, left: &Number, right: &Number) -> EvalResult {
        let result = match operator {
            BinaryOperator::Less => return Ok(Value::Bool(left < right)),
            BinaryOperator::LessEq => return Ok(Value::Bool(left <= right)),
            BinaryOperator::Greater => return Ok(Value::Bool(left > right)),
            BinaryOperator::GreaterEq => return Ok(Value::Bool(left >= right)),
            BinaryOperator::Div if *right == Number::ZERO => {
                return Err(self.error(SpecRule::Expression, self.outer, "Division by zero", "The divisor is zero."));
            }
            BinaryOperator::Plus => left.checked_add(right),
            BinaryOperator::Minus => left.checked_sub(right),
            BinaryOperator::Mul => left.checked_mul(right),
            BinaryOperator::Div => left.checked_div(right),
            _ => left.checked_rem(right),
        };
        result.map(Value::Number).ok_or_else(|| {
            self.error(SpecRule::Expression, self.outer, "Number out of range", "The result is too large or too small.")
        })
    }
}
