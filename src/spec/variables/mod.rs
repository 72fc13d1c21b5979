//! Input variables: their declarations and values. In increasing precedence, values come from the environment, variable
//! files and the command line. On the command line, the last `-var` or `-var-file` wins.

mod convert;
mod files;

use std::collections::{BTreeMap, BTreeSet};

use hcl_edit::Ident;
use hcl_edit::expr::Expression;
use hcl_edit::structure::Block;

use self::convert::{is_sensitive, value_of};
pub use self::files::{Files, is_auto_file, read_files};
use self::files::{ValueSource, from_file};
use crate::spec::absent::Absence;
use crate::spec::diagnostic::Failed;
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Schema, Section, check_prose};
use crate::spec::source::{FileId, Site};
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::listed;

/// The prefix of environment variables that set input variables.
const PREFIX: &str = "QUORATE_VAR_";

const VALIDATION: Schema = Schema { attributes: &["condition", "error_message"], blocks: &[] };
const SCHEMA: Schema =
    Schema { attributes: &["type", "default", "description", "sensitive", "nullable"], blocks: &["validation"] };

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

/// Returns whether any `variable` block has a `sensitive` attribute. The check is syntactic, so it works before
/// evaluation.
pub fn declares_secrets<'a>(blocks: impl Iterator<Item = &'a Block>) -> bool {
    blocks.into_iter().any(|block| block.body.has_attribute("sensitive"))
}

/// Collects the `variable` blocks, and reports duplicates and invalid names.
pub fn declarations<'a>(blocks: &[(FileId, &'a Block)], cx: &mut Cx) -> Vec<Declaration<'a>> {
    let mut found = Vec::new();
    let mut sites = BTreeMap::new();
    for (file, block) in blocks {
        let section = Section::from_block(*file, block, "variable block", cx)
            .without_dynamic_blocks()
            .checked_against(&SCHEMA, cx);
        let Some(name) = section.name_label(block, "Variable", "variable \"name\" { … }", cx) else { continue };
        if Ident::try_new(name).is_err() || name.contains(text::is_unsafe_char) {
            let detail = format!(
                "{} is not a valid name. A name must start with a letter and may contain only letters, digits, _ \
                     and -.",
                text::quoted(name)
            );
            cx.reports.error(SpecRule::Name, section.site, "Invalid variable name", detail);
        } else if let Some(first) = sites.get(name) {
            let line = cx.sources.describe_line(*file, *first);
            let detail = format!("A variable named {} was already declared on {line}.", text::quoted(name));
            cx.reports.error(SpecRule::Duplicate, section.site, "Duplicate variable declaration", detail);
        } else {
            sites.insert(name, section.site);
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
                let detail = undeclared_variable_detail(name, &names, cx);
                cx.reports.error_outside(SpecRule::VariableUndeclared, summary, detail);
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
    files::warn_of_unread(&read, |name| names.contains(name), cx);
    let for_terraform = environment.iter().filter_map(|(name, _)| name.strip_prefix("TF_VAR_"));
    for name in for_terraform.filter(|name| names.contains(*name) && !values.contains_key(*name)) {
        let detail = format!("TF_VAR_{name} is not read. Set {PREFIX}{name} instead.");
        cx.reports.warning(SpecRule::VariableFile, None, "Environment variable is ignored", detail);
    }
    let mut resolved = BTreeMap::new();
    for declaration in declared {
        let name = &declaration.name;
        let value = cx.unless_absent(|cx| value_of(declaration, values.remove(name), cx).ok());
        resolved.insert(name.clone(), cx.scope.note_if_absent("var", name, value));
    }
    cx.scope.variables = resolved;
}

/// An argument of a `module` block.
pub struct Argument {
    /// `Ok(None)` if it failed to evaluate.
    pub value: Result<Option<Value>, Absence>,
    pub name_site: Site,
    pub site: Site,
}

/// Resolves a module's variables from the arguments of the `module` block at `call`.
pub fn resolve_arguments(declared: &[Declaration], mut arguments: BTreeMap<String, Argument>, call: Site, cx: &mut Cx) {
    let names = || declared.iter().map(|declaration| &declaration.name);
    let known: BTreeSet<&String> = names().collect();
    let mut misspelled = BTreeSet::new();
    for (name, argument) in arguments.iter().filter(|(name, _)| !known.contains(name)) {
        let near = text::did_you_mean(name, cx.reports.names_for_hint(names()));
        misspelled.extend(near);
        let hint = match near {
            Some(near) => format!("Did you mean {near}?"),
            None if name == "count" => "To repeat a module, use for_each.".to_owned(),
            None if declared.is_empty() => "It has no variables.".to_owned(),
            None => format!("It has {}.", listed(names().take(20).map(String::as_str))),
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
            Some(Argument { value, name_site, site }) => {
                cx.scope.note_if_absent("var", name, value).ok_or(Failed).and_then(|value| {
                    cx.reuse(name_site, vec![value], |cx, mut values| {
                        let given = Assignment { raw: Raw::Argument(values.remove(0)), origin: Origin::File { site } };
                        value_of(declaration, Some(given), cx)
                    })
                })
            }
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

fn undeclared_variable_detail(name: &str, names: &BTreeSet<String>, cx: &Cx) -> String {
    match text::did_you_mean(name, cx.reports.names_for_hint(names)) {
        Some(near) => format!("No variable named {} is declared. Did you mean {near}?", text::quoted(name)),
        None => format!("No variable named {} is declared in this spec.", text::quoted(name)),
    }
}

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
