//! Converts the value or the default of a variable to its type, and reports what does not fit.

use super::{Assignment, Declaration, Origin, PREFIX, Raw, SCHEMA};
use crate::spec::diagnostic::Failed;
use crate::spec::eval::{Cx, site_of};
use crate::spec::mismatch::{LocatedError, Mismatch, TypeError};
use crate::spec::rule::SpecRule;
use crate::spec::section::Section;
use crate::spec::source::Site;
use crate::spec::types::Type;
use crate::spec::value::Value;
use crate::spec::{constant, scan, text};
use crate::units::Absent;

pub(super) fn value_of(declaration: &Declaration, given: Option<Assignment>, cx: &mut Cx) -> Result<Value, Failed> {
    let section = Section::from_block(declaration.file, declaration.block, "variable block", cx).with_schema(&SCHEMA);
    let secret = is_sensitive(&section, cx);
    if secret {
        cx.sensitive.push(declaration.name.clone());
    }
    let kind = match section.expression("type") {
        Some(expression) => Some(Type::read(declaration.file, expression, section.site, cx)?),
        None => None,
    };
    let nullable = section.flag("nullable", cx).is_none_or(|flag| flag.value);
    let Some(given) = given else {
        return default_of(declaration, &section, kind.as_ref(), secret, cx);
    };
    let value = raw_value(declaration, &given, kind.as_ref(), secret, cx)?;
    record_secrets(&value, secret, cx);
    let value = value.marked(secret);
    let converted = kind.unwrap_or(Type::Any).convert(value);
    let value = converted.map_err(|error| report_mismatch(&declaration.name, &given, &error, cx))?;
    record_secrets(&value, secret, cx);
    if value == Value::Null && !nullable {
        if matches!(given.raw, Raw::Argument(_)) && !section.has("default") {
            return Err(report_invalid_value(&declaration.name, &given.origin, "the value must not be null", cx));
        }
        return default_of(declaration, &section, None, secret, cx);
    }
    Ok(value)
}

pub(super) fn is_sensitive(section: &Section, cx: &mut Cx) -> bool {
    // If the flag cannot be evaluated, assume that the variable is sensitive.
    section.has("sensitive") && section.flag("sensitive", cx).is_none_or(|flag| flag.value)
}

fn record_secrets(value: &Value, secret: bool, cx: &mut Cx) {
    if secret {
        value.collect_texts(&mut cx.secrets);
    }
}

fn default_of(
    declaration: &Declaration,
    section: &Section,
    kind: Option<&Type>,
    secret: bool,
    cx: &mut Cx,
) -> Result<Value, Failed> {
    let name = &declaration.name;
    let Some(expression) = section.expression("default") else {
        if cx.unset_is_unknown && !cx.reports.may_be_unread(&[name, "default"]) {
            let summary = format!("Variable {} is not set", text::quoted(name));
            let detail = "The variable has no default, so the values that depend on it were not validated.";
            cx.reports.warning(SpecRule::VariableNotSet, Some(declaration.site), summary, detail);
            return Err(Failed);
        }
        let detail = format!(
            "The variable has no default. Set it with -var '{name}=…', with the environment variable \
             {PREFIX}{name}=…, or with {name} = … in a .auto.hclvars file or a -var-file."
        );
        let before = cx.reports.count();
        let message = (format!("Variable {} is not set", text::quoted(name)), detail);
        let failed = cx.reports.missing(SpecRule::VariableNotSet, declaration.site, &[name, "default"], message);
        if secret {
            cx.reports.mark_absent_after(before, &Absent::Variable(name.clone()));
        }
        return Err(failed);
    };
    let site = site_of(declaration.file, expression, section.site);
    let value = constant::evaluate(expression, site, secret, cx)?;
    record_secrets(&value, secret, cx);
    let value = value.marked(secret);
    kind.unwrap_or(&Type::Any).convert(value).map_err(|mismatch| {
        let site_of = |error: &TypeError| error.site_in(expression, site);
        report_parts(name, "Invalid default value for variable", site, &mismatch.located(site_of), cx)
    })
}

/// Evaluates a raw value. Command-line text is a literal string for string variables, and an expression for complex
/// types.
fn raw_value(
    declaration: &Declaration,
    given: &Assignment,
    kind: Option<&Type>,
    secret: bool,
    cx: &mut Cx,
) -> Result<Value, Failed> {
    let text = match &given.raw {
        Raw::Value(value) | Raw::Argument(value) => return Ok(value.clone()),
        Raw::Expression(file, expression) => {
            let site = site_of(*file, expression.as_ref(), cx.sources.whole(*file));
            return constant::evaluate(expression, site, secret, cx);
        }
        Raw::Text(text) => text,
    };
    if secret {
        cx.secrets.push(text.clone());
    }
    if matches!(kind, None | Some(Type::String)) {
        return Ok(Value::String(text.clone()));
    }
    // Numbers and bools are converted from strings. Lists and maps use HCL syntax.
    if matches!(kind, Some(Type::Number | Type::Bool)) {
        return Ok(Value::String(text.trim().to_owned()));
    }
    // A YAML block scalar leaves a trailing newline.
    let trimmed = text.trim();
    let parsed = if scan::scan(trimmed).faults.is_empty() { hcl_edit::parser::parse_expr(trimmed).ok() } else { None };
    match parsed {
        Some(expression) => {
            let value = constant::evaluate_text(&expression, trimmed, cx);
            value.ok_or_else(|| {
                let reason = "expected a literal HCL value, with strings in quotes and no references or function calls; wrap \
                     the argument in single quotes so that the shell keeps the double quotes: -var 'NAME=[\"a\", \
                     \"b\"]'";
                report_invalid_value(&declaration.name, &given.origin, reason, cx)
            })
        }
        None if matches!(kind, Some(Type::Any)) => Ok(Value::String(text.clone())),
        None => {
            let reason = "the value is not valid HCL; use a literal such as [\"a\", \"b\"] or { key = \"value\" }";
            Err(report_invalid_value(&declaration.name, &given.origin, reason, cx))
        }
    }
}

/// Reports each type error at its location, or all of them together if the value is not from a file.
fn report_mismatch(name: &str, given: &Assignment, mismatch: &Mismatch, cx: &mut Cx) -> Failed {
    let Origin::File { site } = given.origin else {
        return report_invalid_value(name, &given.origin, &mismatch.to_string(), cx);
    };
    let text = cx.sources.text(site.file);
    let errors = mismatch.located(|error| match &given.raw {
        Raw::Expression(_, expression) => error.site_in(expression, site),
        Raw::Argument(_) => site,
        Raw::Value(_) | Raw::Text(_) => error.site_in_json(text, site),
    });
    report_parts(name, "Invalid value for variable", site, &errors, cx)
}

fn report_parts(
    name: &str,
    summary: &str,
    whole: Site,
    (errors, more): &(Vec<LocatedError>, usize),
    cx: &mut Cx,
) -> Failed {
    let name = text::quoted(name);
    for LocatedError { site, text, missing } in errors {
        let detail = format!("For variable {name}: {text}.");
        match missing {
            // The attribute may be in source that could not be parsed.
            Some(missing) => cx.reports.missing(SpecRule::VariableValue, *site, &[missing], (summary, detail)),
            None => cx.reports.error(SpecRule::VariableValue, *site, summary, detail),
        };
    }
    if *more > 0 {
        let detail = format!("For variable {name}: {more} more elements are invalid.");
        cx.reports.error(SpecRule::VariableValue, whole, summary, detail);
    }
    Failed
}

fn report_invalid_value(name: &str, origin: &Origin, reason: &str, cx: &mut Cx) -> Failed {
    let name = text::quoted(name);
    match origin {
        Origin::Environment => cx.reports.error_outside(
            SpecRule::VariableValue,
            format!("Invalid value for variable {name} in the environment"),
            format!("For {PREFIX}{}: {reason}.", name.trim_matches('"')),
        ),
        Origin::CommandLine => cx.reports.error_outside(
            SpecRule::VariableValue,
            format!("Invalid -var value for variable {name}"),
            format!("For variable {name}: {reason}."),
        ),
        Origin::File { site } => cx.reports.error(
            SpecRule::VariableValue,
            *site,
            "Invalid value for variable",
            format!("For variable {name}: {reason}."),
        ),
    }
}
