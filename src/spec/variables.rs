//! Input variables: their declarations and values. In increasing precedence, values come from the environment, variable
//! files and the command line. On the command line, the last `-var` or `-var-file` wins.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use hcl_edit::Ident;
use hcl_edit::structure::Structure;

use super::constant;
use super::eval::site_of;
use super::json;
use super::load::VarArgument;
use super::mismatch::{LocatedError, Mismatch, Step, TypeError};
use super::parse;
use super::scan;
use super::section::check_prose;
use super::source::{self, Shown};
use super::types::Type;
use crate::spec::prelude::*;
use crate::units::has_extension;

/// The prefix of environment variables that set input variables.
const PREFIX: &str = "QUORATE_VAR_";

const SCHEMA: Schema =
    Schema { attributes: &["type", "default", "description", "sensitive", "nullable"], blocks: &["validation"] };
const VALIDATION: Schema = Schema { attributes: &["condition", "error_message"], blocks: &[] };

/// One `variable` block.
pub struct Declaration<'a> {
    name: String,
    file: FileId,
    block: &'a Block,
    site: Site,
}

/// Where a value was set.
#[derive(Clone)]
enum Origin {
    Environment,
    CommandLine,
    File { site: Site },
}

/// A value that has not yet been converted to its variable's type.
enum Raw {
    /// Text from the command line or the environment.
    Text(String),
    /// An expression from a variable file.
    Expression(FileId, Box<Expression>),
    Value(Value),
    /// An argument of a `module` block.
    Argument(Value),
}

struct Assignment {
    raw: Raw,
    origin: Origin,
}

/// Values by variable name; later ones replace earlier ones.
type Values = BTreeMap<String, Assignment>;

/// The sources of variable values. They are read before declarations are evaluated, because reading them adds to the
/// set of source files.
#[derive(Default)]
pub struct Files {
    read: Vec<ValueSource>,
}

/// One source of values. Sources are applied in order.
enum ValueSource {
    File(FileId, FileKind),
    Argument { name: String, value: String },
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum FileKind {
    Hcl,
    Json,
}

/// Returns whether any `variable` block has a `sensitive` attribute. The check is syntactic, so it works before
/// evaluation.
pub fn declares_secrets<'a>(blocks: impl Iterator<Item = &'a Block>) -> bool {
    blocks.into_iter().any(|block| block.body.has_attribute("sensitive"))
}

/// Reads the directory's `*.auto.hclvars` and `*.auto.hclvars.json` files, then the command-line arguments in order.
pub fn read_files(
    auto: &[PathBuf],
    given: &[VarArgument],
    shown: Shown,
    sources: &mut Sources,
    reports: &mut Reports,
) -> Files {
    let mut files = Files::default();
    let mut read = |path: &Path, piped: Option<&Result<Vec<u8>, String>>| {
        let has_json_extension = has_extension(path, "json");
        // A pipe has no file extension, so detect JSON from its contents.
        let is_json = |text: &Vec<u8>| text.trim_ascii_start().starts_with(b"{");
        let looks_like_json = piped.is_some_and(|text| text.as_ref().is_ok_and(is_json));
        let kind = if has_json_extension || looks_like_json { FileKind::Json } else { FileKind::Hcl };
        let file = match piped {
            Some(text) => source::add(path, text.clone(), shown, sources, reports),
            None => source::read(path, shown, sources, reports),
        };
        if file.is_none() {
            // The unreadable file could have set any variable.
            reports.mark_incomplete();
        }
        file.map(|file| ValueSource::File(file, kind))
    };
    files.read.extend(auto.iter().filter_map(|path| read(path, None)));
    files.read.extend(given.iter().filter_map(|given| match given {
        VarArgument::File(path) => read(path, None),
        VarArgument::Piped(path, text) => read(path, Some(text)),
        VarArgument::Value { name, value } => Some(ValueSource::Argument { name: name.clone(), value: value.clone() }),
    }));
    files
}

/// Collects the `variable` blocks, and reports duplicates and invalid names.
pub fn declarations<'a>(blocks: &[(FileId, &'a Block)], cx: &mut Cx) -> Vec<Declaration<'a>> {
    let mut found: Vec<Declaration> = Vec::new();
    for (file, block) in blocks {
        let section = Section::from_block(*file, block, "variable block", cx).checked_against(&SCHEMA, cx);
        let Some(name) = section.name_label(block, "Variable", "variable \"name\" { … }", cx) else { continue };
        if Ident::try_new(name).is_err() || name.contains(text::is_unsafe_char) {
            let detail = format!(
                "{} is not a valid name. A name must start with a letter and may contain only letters, digits, _ \
                     and -.",
                text::quoted(name)
            );
            cx.reports.error(SpecRule::Name, section.site, "Invalid variable name", detail);
        } else if let Some(first) = found.iter().find(|other| other.name == name) {
            let line = cx.sources.describe_line(*file, first.site);
            let detail = format!("A variable named {} was already declared on {line}.", text::quoted(name));
            cx.reports.error(SpecRule::Duplicate, section.site, "Duplicate variable declaration", detail);
        } else {
            found.push(Declaration { name: name.to_owned(), file: *file, block, site: section.site });
        }
    }
    found
}

/// A variable without a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unset {
    pub name: String,
    pub description: Option<String>,
    pub is_sensitive: bool,
}

/// Returns the variables that have neither a default nor a value.
pub fn unset(declared: &[Declaration], files: &Files, environment: &[(String, String)], cx: &mut Cx) -> Vec<Unset> {
    let names: BTreeSet<String> = declared.iter().map(|declaration| declaration.name.clone()).collect();
    let mut values = Values::new();
    let mut given: BTreeSet<&str> = environment.iter().filter_map(|(name, _)| name.strip_prefix(PREFIX)).collect();
    for source in &files.read {
        match source {
            ValueSource::File(file, kind) => from_file(*file, *kind, &names, &mut values, cx),
            ValueSource::Argument { name, .. } => drop(given.insert(name)),
        }
    }
    let mut unset = Vec::new();
    for declaration in declared {
        let section =
            Section::from_block(declaration.file, declaration.block, "variable block", cx).with_schema(&SCHEMA);
        let name = &declaration.name;
        if section.has("default") || values.contains_key(name) || given.contains(name.as_str()) {
            continue;
        }
        let description = section.prose("description", cx).map(|given| given.value);
        unset.push(Unset { name: name.clone(), description, is_sensitive: is_sensitive(&section, cx) });
    }
    unset
}

/// Resolves the value of every declared variable, and reports those that have none.
pub fn resolve(declared: &[Declaration], files: &Files, environment: &[(String, String)], cx: &mut Cx) {
    let names: BTreeSet<String> = declared.iter().map(|declaration| declaration.name.clone()).collect();
    let mut values = Values::new();
    for (name, value) in environment {
        if let Some(name) = name.strip_prefix(PREFIX).filter(|name| names.contains(*name)) {
            let given = Assignment { raw: Raw::Text(value.clone()), origin: Origin::Environment };
            values.insert(name.to_owned(), given);
        }
    }
    for source in &files.read {
        match source {
            ValueSource::File(file, kind) => from_file(*file, *kind, &names, &mut values, cx),
            ValueSource::Argument { name, value } if names.contains(name) => {
                values.insert(name.clone(), Assignment { raw: Raw::Text(value.clone()), origin: Origin::CommandLine });
            }
            // It may be declared in source that could not be parsed.
            ValueSource::Argument { name, .. } if cx.reports.may_be_unread(&[name]) => {}
            ValueSource::Argument { name, .. } => {
                let summary = format!("-var sets undeclared variable {}", text::quoted(name));
                cx.reports.error_outside(
                    SpecRule::VariableUndeclared,
                    summary,
                    undeclared_variable_detail(name, &names),
                );
            }
        }
    }
    let read: Vec<FileId> = files
        .read
        .iter()
        .filter_map(|source| match source {
            ValueSource::File(file, _) => Some(*file),
            ValueSource::Argument { .. } => None,
        })
        .collect();
    super::unread_variables::warn(&read, |name| names.contains(name), cx);
    let for_terraform = environment.iter().filter_map(|(name, _)| name.strip_prefix("TF_VAR_"));
    for name in for_terraform.filter(|name| names.contains(*name) && !values.contains_key(*name)) {
        let detail = format!("TF_VAR_{name} is not read. Set {PREFIX}{name} instead.");
        cx.reports.warning(SpecRule::VariableFile, None, "Environment variable is ignored", detail);
    }
    let mut resolved = BTreeMap::new();
    for declaration in declared {
        let value = value_of(declaration, values.remove(&declaration.name), cx);
        resolved.insert(declaration.name.clone(), value.ok());
    }
    cx.scope.variables = resolved;
}

/// An argument of a `module` block.
pub struct Argument {
    /// `None` if it failed to evaluate.
    pub value: Option<Value>,
    pub name_site: Site,
    pub site: Site,
}

/// Resolves a module's variables from the arguments of the `module` block at `call`.
pub fn resolve_arguments(declared: &[Declaration], mut arguments: BTreeMap<String, Argument>, call: Site, cx: &mut Cx) {
    let names = || declared.iter().map(|declaration| declaration.name.as_str());
    let mut misspelled = BTreeSet::new();
    for (name, argument) in arguments.iter().filter(|(name, _)| !names().any(|known| known == name.as_str())) {
        let near = text::did_you_mean(name, names());
        misspelled.extend(near);
        let hint = match near {
            Some(near) => format!("Did you mean {near}?"),
            None if name == "count" => "To repeat a module, use for_each.".to_owned(),
            None if declared.is_empty() => "It has no variables.".to_owned(),
            None => format!("It has {}.", text::listed(names())),
        };
        let message = ("Unsupported argument", format!("The module has no variable {}. {hint}", text::quoted(name)));
        cx.reports.missing(SpecRule::VariableUndeclared, argument.name_site, &[name], message);
    }
    // Only the spec's own variables can be set on the command line.
    let sensitive = cx.sensitive.len();
    let mut resolved = BTreeMap::new();
    for declaration in declared {
        let name = &declaration.name;
        let value = match arguments.remove(name) {
            Some(Argument { value, name_site, site }) => value.ok_or(Failed).and_then(|value| {
                cx.reuse(name_site, vec![value], |cx, mut values| {
                    let given = Assignment { raw: Raw::Argument(values.remove(0)), origin: Origin::File { site } };
                    value_of(declaration, Some(given), cx)
                })
            }),
            None if declaration.block.body.has_attribute("default") => value_of(declaration, None, cx),
            None if misspelled.contains(name.as_str()) => Err(Failed),
            None => {
                let detail = format!("The module's variable {name} has no default. Add {name} = … to this block.");
                Err(cx.reports.error(SpecRule::Missing, call, "Missing required argument", detail))
            }
        };
        resolved.insert(name.clone(), value.ok());
    }
    cx.sensitive.truncate(sensitive);
    cx.scope.variables = resolved;
}

/// Checks the `validation` blocks of all variables. Conditions may refer to other variables and to locals.
pub fn validate(declared: &[Declaration], cx: &mut Cx) {
    for declaration in declared {
        validate_one(declaration, cx);
    }
}

fn from_file(file: FileId, kind: FileKind, names: &BTreeSet<String>, values: &mut Values, cx: &mut Cx) {
    let found = if kind == FileKind::Json { json_values(file, cx) } else { hcl_values(file, cx) };
    for (name, given) in found {
        if names.contains(&name) {
            values.insert(name, given);
        } else if let Origin::File { site } = given.origin
            && !cx.reports.may_be_unread(&[&name])
        {
            let detail = format!("{}{}", undeclared_variable_detail(&name, names), " The value is ignored.");
            cx.reports.warning(SpecRule::VariableUndeclared, Some(site), "Value for undeclared variable", detail);
        }
    }
}

fn undeclared_variable_detail(name: &str, names: &BTreeSet<String>) -> String {
    match text::did_you_mean(name, names.iter().map(String::as_str)) {
        Some(near) => format!("No variable named {} is declared. Did you mean {near}?", text::quoted(name)),
        None => format!("No variable named {} is declared in this spec.", text::quoted(name)),
    }
}

fn value_of(declaration: &Declaration, given: Option<Assignment>, cx: &mut Cx) -> Result<Value, Failed> {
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

fn is_sensitive(section: &Section, cx: &mut Cx) -> bool {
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
        return Err(cx.reports.missing(
            SpecRule::VariableNotSet,
            declaration.site,
            &[name, "default"],
            (format!("Variable {} is not set", text::quoted(name)), detail),
        ));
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

fn hcl_values(file: FileId, cx: &mut Cx) -> Vec<(String, Assignment)> {
    let before = cx.reports.count();
    let body = parse::parse(file, cx.sources, &mut cx.reports);
    // The parser does not know which values are sensitive, so redact all of them.
    cx.reports.hide_after(before, cx.sources.text(file));
    let mut values = Vec::new();
    for structure in body {
        match structure {
            Structure::Attribute(attribute) => {
                let site = site_of(file, &attribute.value, cx.sources.whole(file));
                let name = attribute.key.as_str().to_owned();
                let raw = Raw::Expression(file, Box::new(attribute.value));
                values.push((name, Assignment { raw, origin: Origin::File { site } }));
            }
            Structure::Block(block) => {
                let site = site_of(file, &block.ident, cx.sources.whole(file));
                let detail = "A variable file can contain only name = value lines. Move blocks to the spec.";
                cx.reports.error(SpecRule::VariableFile, site, "Unexpected block in variable file", detail);
            }
        }
    }
    values
}

fn json_values(file: FileId, cx: &mut Cx) -> Vec<(String, Assignment)> {
    let text = cx.sources.text(file);
    match serde_json::from_str::<serde_json::Value>(text) {
        Ok(serde_json::Value::Object(_)) => {
            let places: BTreeMap<String, Range<usize>> = json::parts(text).into_iter().filter_map(named).collect();
            let given = |place: Range<usize>| {
                let origin = Origin::File { site: Site { file, start: place.start, end: place.end } };
                Assignment { raw: Raw::Value(json::decode(&text[place])), origin }
            };
            places.into_iter().map(|(name, place)| (name, given(place))).collect()
        }
        Ok(_) => {
            let detail = "A JSON variable file must contain a single object: { \"name\": value }.";
            cx.reports.error(SpecRule::VariableFile, cx.sources.whole(file), "Root value must be an object", detail);
            Vec::new()
        }
        Err(error) => {
            let start = offset_of(text, error.line(), error.column());
            let site = Site { file, start, end: start };
            let (summary, description) = match error.classify() {
                _ if super::json::is_too_deep(&error) => {
                    ("Nested too deeply", "Use fewer levels of lists and objects.")
                }
                serde_json::error::Category::Eof => ("Invalid JSON", "The file ends unexpectedly."),
                _ => ("Invalid JSON", describe_json_error(text, start, &error.to_string())),
            };
            cx.reports.error(SpecRule::VariableFile, site, summary, description);
            cx.reports.mark_incomplete();
            Vec::new()
        }
    }
}

fn named((step, place): (Step, Range<usize>)) -> Option<(String, Range<usize>)> {
    if let Step::Key(key) = step { Some((key, place)) } else { None }
}

/// Describes the JSON syntax error at offset `at`.
fn describe_json_error(text: &str, at: usize, message: &str) -> &'static str {
    let rest = text.get(at.saturating_sub(1)..).unwrap_or_default().trim_start();
    if rest.starts_with(['/', '#']) {
        "JSON does not allow comments."
    } else if message.starts_with("trailing comma") {
        "JSON does not allow a trailing comma after the last element."
    } else if message.starts_with("key must be a string") {
        "Property names must be in double quotes: \"name\": value."
    } else if message.starts_with("expected `,`") {
        "A comma is missing before this element."
    } else {
        "The JSON syntax is invalid here."
    }
}

/// Returns the byte offset of a 1-based line and column. The column counts bytes.
fn offset_of(text: &str, line: usize, column: usize) -> usize {
    let before: usize = text.split_inclusive('\n').take(line.saturating_sub(1)).map(str::len).sum();
    (before + column.saturating_sub(1)).min(text.len())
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
            let shown = message.value.to_text().filter(|_| !message.value.contains_secret());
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
                super::section::wrong_type(condition.site, "condition", "true or false", &condition.value, cx);
            }
        }
    }
}

const AUTO: [&str; 2] = [".auto.hclvars", ".auto.hclvars.json"];

/// Returns whether `path` is a variable file that is loaded automatically.
pub fn is_auto_file(path: &Path) -> bool {
    path.file_name()
        .and_then(|name| name.to_str())
        .is_some_and(|name| AUTO.iter().any(|ending| name.to_ascii_lowercase().ends_with(ending)))
}
