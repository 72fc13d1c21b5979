//! Evaluates the `validation` blocks of variables.

use super::{Declaration, SCHEMA};
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Schema, Section, check_prose};
use crate::spec::text;

const VALIDATION: Schema = Schema { attributes: &["condition", "error_message"], blocks: &[] };

/// Checks the `validation` blocks of all variables. Conditions may refer to other variables and to locals.
pub fn validate(declared: &[Declaration], cx: &mut Cx) {
    for declaration in declared {
        validate_one(declaration, cx);
    }
}

fn validate_one(declaration: &Declaration, cx: &mut Cx) {
    let whole = Section::from_block(declaration.file, declaration.block, "variable block", cx).with_schema(&SCHEMA);
    let _ = whole.prose("description", cx);
    for block in whole.blocks("validation") {
        let section =
            Section::from_block(declaration.file, block, "validation block", cx).checked_against(&VALIDATION, cx);
        section.require("condition", &format!("condition = length(var.{}) > 0", declaration.name), cx);
        section.require("error_message", "error_message = \"It must not be empty.\"", cx);
        if !matches!(cx.scope.variables.get(&declaration.name), Some(Some(_))) {
            continue;
        }
        let message = section.value("error_message", cx).and_then(|message| {
            let shown = if message.value.contains_secret() { None } else { message.value.to_text() };
            shown.and_then(|shown| check_prose(message.site, "error_message", &shown, cx).ok())
        });
        let Some(condition) = section.value("condition", cx) else { continue };
        match condition.value.to_bool() {
            Some(true) => {}
            Some(false) => {
                let summary = format!("Variable {} failed validation", text::quoted(&declaration.name));
                cx.reports.error(SpecRule::VariableCondition, condition.site, summary, message.unwrap_or_default());
            }
            None => {
                crate::spec::section::wrong_type(condition.site, "condition", "true or false", &condition.value, cx);
            }
        }
    }
}
