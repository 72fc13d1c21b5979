//! Connects the command line to the spec module, mainly for `validate` and `fmt`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use super::args::VariableInput;
use super::context::Context;
use super::failure::Failure;
use super::var_flag;
use crate::diff::obsolete::is_obsolete;
use crate::drift::Check;
use crate::knowledge::{Knowledge, option_types};
use crate::plan::InvalidSetting;
use crate::session::CommandRule;
use crate::spec::{self, Diagnostic, Diagnostics, Inputs, Names, OptionName, Takes, UnfitSetting, VarArgument};
use crate::units::{Minor, Version, has_extension};

/// Validates the spec without contacting any host, and returns its warnings.
pub fn check(context: &Context) -> Result<Vec<Diagnostic>, Failure> {
    let mut inputs = inputs(context)?;
    inputs.names.unfit = Some(invalid_settings);
    spec::check(&context.dir, &inputs).map_err(|Diagnostics(found)| Failure::of_spec(found))
}

/// The built-in knowledge of etcd, parsed on first use.
static KNOWLEDGE: LazyLock<Option<Knowledge>> = LazyLock::new(|| Knowledge::embedded().ok());

fn latest(minor: Minor) -> Option<Version> {
    KNOWLEDGE.as_ref()?.latest(minor).cloned()
}

/// Returns the settings that would prevent this version from starting.
fn invalid_settings(settings: &BTreeMap<String, String>, version: &Version) -> Vec<UnfitSetting> {
    if settings.is_empty() {
        return Vec::new();
    }
    let Some(known) = KNOWLEDGE.as_ref() else { return Vec::new() };
    let slips = crate::plan::invalid_settings(settings, version, known).into_iter();
    // An option that no known version has may belong to a custom build. The planner checks whether the members have it.
    let slips = slips.filter(|slip| known.flag(&slip.option).is_some());
    let as_unfit = |InvalidSetting { option, must, fix, assumes_default, .. }: InvalidSetting| {
        let is_value = known.has_flag(&option, version);
        let detail = if is_value { format!("{must} {fix}") } else { format!("{must}, so {fix}.") };
        let is_obsolete = settings.get(&option).is_some_and(|value| is_obsolete(&option, value, version, known));
        UnfitSetting { option, is_value, is_obsolete, assumes_default, detail }
    };
    slips.map(as_unfit).collect()
}

/// Expands a leading `~/`, which the shell does not do after an "=".
pub fn expand_home(path: &Path) -> PathBuf {
    let home = std::env::var_os("HOME").filter(|home| Path::new(home).is_absolute());
    match (path.strip_prefix("~"), home) {
        (Ok(rest), Some(home)) if !path.exists() => Path::new(&home).join(rest),
        _ => path.to_owned(),
    }
}

/// Returns a path as a spec needs it.
pub fn absolute(path: &Path) -> Result<String, Failure> {
    let absolute = std::path::absolute(path)
        .map_err(|error| Failure::ruled(CommandRule::FileUsable, format!("{}: {error}", path.display())))?;
    let text = absolute.to_str().map(str::to_owned);
    text.ok_or_else(|| {
        Failure::ruled(CommandRule::FileUsable, format!("{}: paths in a spec must be valid UTF-8", path.display()))
    })
}

/// Formats the text of one file. `name` is used in messages.
pub fn format(name: &str, text: &str) -> Result<String, Failure> {
    spec::format(text).map_err(|mut diagnostics| {
        if is_variable_file(name) {
            for one in &mut diagnostics {
                one.summary = spec::without_values(&one.summary, text);
                one.detail = spec::without_values(&one.detail, text);
            }
        }
        failure_in(name, diagnostics)
    })
}

/// Decodes a file's content as text.
pub fn text_of(name: &str, bytes: Vec<u8>) -> Result<String, Failure> {
    spec::text_of(bytes).map_err(|diagnostics| failure_in(name, diagnostics))
}

/// Returns whether this is a variable file. Its lines are never shown, because the values may be sensitive.
pub fn is_variable_file(name: &str) -> bool {
    ["hclvars", "tfvars"].iter().any(|extension| has_extension(Path::new(name), extension))
}

fn failure_in(name: &str, mut diagnostics: Vec<Diagnostic>) -> Failure {
    for place in diagnostics.iter_mut().filter_map(|one| one.place.as_mut()) {
        if is_variable_file(name) {
            place.hide();
        }
        name.clone_into(&mut place.file);
    }
    Failure::of_spec(diagnostics)
}

/// Returns the variable inputs of the spec.
pub fn inputs(context: &Context) -> Result<Inputs, Failure> {
    inputs_of(&context.inputs, context.environment.clone())
}

/// The same for a command that connects to neither the hosts nor etcd.
pub(super) fn offline_inputs(context: &Context) -> Result<Inputs, Failure> {
    Ok(Inputs { is_offline: true, ..inputs(context)? })
}

/// Returns the etcd options that `settings` is validated against.
fn options() -> Vec<OptionName> {
    let takes = |kind: &str| match kind {
        "bool" => Takes::Bool,
        "int" | "int64" => Takes::Whole { below_zero: true },
        "uint" | "uint64" => Takes::Whole { below_zero: false },
        "duration" => Takes::Duration,
        _ => Takes::Text,
    };
    option_types().into_iter().map(|(name, kind)| OptionName { name, takes: takes(kind) }).collect()
}

/// Builds the spec's inputs from command-line options and an environment.
pub fn inputs_of(given: &[VariableInput], env: Vec<(String, String)>) -> Result<Inputs, Failure> {
    let names = Names {
        options: options(),
        checks: Check::ignorable_names().collect(),
        all_checks: Check::ALL.map(Check::name).to_vec(),
        unfit: None,
        latest: Some(latest),
    };
    let mut inputs = Inputs { env, names, ..Inputs::default() };
    let mut values = 0;
    for input in given {
        inputs.given.push(match input {
            VariableInput::File(path) => VarArgument::File(expand_home(path)),
            VariableInput::Piped(path, text) => VarArgument::Piped(path.clone(), text.clone()),
            VariableInput::Value(text) => {
                values += 1;
                let (name, value) = var_flag::split(text, values)?;
                VarArgument::Value { name: name.to_owned(), value: value.to_owned() }
            }
        });
    }
    Ok(inputs)
}
