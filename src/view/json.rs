//! What programs read. Every object has a `type`, and a `format` that is raised when an old reader would misread it.

use serde::Serialize;
use serde_json::Value;

use crate::plan::model::{Plan, Refusal};
use crate::units::escape::escape_json;
use crate::view::output::Output;

/// Format of everything in this file.
pub const JSON_FORMAT: u32 = 1;

/// A plan and what it comes to.
#[must_use]
pub fn plan_json(plan: &Plan) -> Value {
    Output::Plan {
        cluster: &plan.cluster,
        changes: !plan.is_empty(),
        members_changed: plan.members_changed(),
        sha256: plan.digest(),
        plan,
    }
    .to_value()
}

/// Every reason why there is no plan, sorted.
#[must_use]
pub fn refusals_json(cluster: &str, refusals: &[Refusal]) -> Value {
    let mut reasons: Vec<&Refusal> = refusals.iter().collect();
    reasons.sort();
    Output::Refused { cluster, count: reasons.len(), refusals: reasons }.to_value()
}

/// A saved plan that no longer fits.
#[must_use]
pub fn stale_json(differences: &[String]) -> Value {
    Output::Stale { rule: crate::view::plans::refusal::STALE, count: differences.len(), differences }.to_value()
}

/// Any other error, and the rule behind it, where there is one.
#[must_use]
pub fn error_json(message: &str, todo: &[String], rule: Option<&str>) -> Value {
    Output::Error { rule, message, todo }.to_value()
}

/// One object on one line, with its line break, safe on a terminal.
#[must_use]
pub fn json_line(value: &impl Serialize) -> String {
    #[cfg(test)]
    tests::hold_to_its_schema(value);
    // Only maps with keys that are not strings, and sealed secrets, do not serialize: none is shown.
    match serde_json::to_string(value) {
        Ok(text) => escape_json(&text) + "\n",
        Err(error) => {
            escape_json(&error_json(&format!("cannot be shown as JSON: {error}"), &[], None).to_string()) + "\n"
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::view::testing::schema;

    /// All JSON that tests of the rooms see is as the schemas in docs/reference/schema say.
    pub fn hold_to_its_schema(value: &impl Serialize) {
        let value = serde_json::to_value(value).unwrap();
        // What goes to an Alertmanager is a list, in the form that it asks for.
        if value.is_object()
            && let Some(why) = schema::fault(&value)
        {
            panic!("not as its schema says: {why}\n{value}");
        }
    }

    #[test]
    #[should_panic(expected = "not as its schema says")]
    fn what_no_schema_knows_is_found() {
        let _ = json_line(
            &json!({ "type": "error", "format": JSON_FORMAT, "rule": null, "message": "m", "todo": [], "more": 1 }),
        );
    }
}
