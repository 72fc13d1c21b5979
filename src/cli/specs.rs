//! From the command line to the spec: what `validate` and `fmt` ask.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use super::context::{Context, VariableInput};
use super::failure::Failure;
use super::var_flag;
use crate::drift::Check;
use crate::knowledge::{Knowledge, option_types};
use crate::plan::checks::obsolete::is_obsolete;
use crate::plan::{Slip, slips_of_settings};
use crate::spec::{self, Diagnostic, Diagnostics, GivenOnLine, Inputs, Names, OptionName, Takes, UnfitSetting};
use crate::units::{Minor, Version, has_extension};

/// Checks the spec; talks to no host. Says what is worth knowing.
pub fn check(context: &Context) -> Result<Vec<Diagnostic>, Failure> {
    let mut inputs = inputs(context)?;
    inputs.names.unfit = Some(unfit);
    spec::check(&context.dir, &inputs).map_err(|Diagnostics(found)| failure(found))
}

/// The built-in knowledge of etcd, parsed on first use.
static KNOWN: LazyLock<Option<Knowledge>> = LazyLock::new(|| Knowledge::embedded().ok());

fn latest(minor: Minor) -> Option<Version> {
    KNOWN.as_ref()?.latest(minor).cloned()
}

/// The settings that a version would not start with.
fn unfit(settings: &BTreeMap<String, String>, version: &Version) -> Vec<UnfitSetting> {
    let Some(known) = KNOWN.as_ref().filter(|_| !settings.is_empty()) else { return Vec::new() };
    let slips = slips_of_settings(settings, version, known).into_iter();
    // An option that no version has may be of a build of its own: whether members have it, a plan looks.
    let slips = slips.filter(|slip| known.flag(&slip.option).is_some());
    let as_unfit = |Slip { option, must, fix, .. }: Slip| {
        let is_value = known.has_flag(&option, version);
        let detail = if is_value { format!("{must} {fix}") } else { format!("{must}. Instead, {fix}.") };
        let is_obsolete = settings.get(&option).is_some_and(|value| is_obsolete(&option, value, version, known));
        UnfitSetting { option, is_value, is_obsolete, detail }
    };
    slips.map(as_unfit).collect()
}

/// What is wrong with a spec.
pub fn failure(found: Vec<Diagnostic>) -> Failure {
    Failure::Spec(reports(found))
}

/// A path as the shell would have given it: behind a "=" it leaves `~/` alone.
pub fn at_home(path: &Path) -> PathBuf {
    let home = std::env::var_os("HOME").filter(|home| Path::new(home).is_absolute());
    match (path.strip_prefix("~"), home) {
        (Ok(rest), Some(home)) if !path.exists() => Path::new(&home).join(rest),
        _ => path.to_owned(),
    }
}

/// The text of one file in the usual form. `name` is for messages.
pub fn format(name: &str, text: &str) -> Result<String, Failure> {
    spec::format(text).map_err(|mut wrong| {
        if holds_values(name) {
            for one in &mut wrong {
                one.summary = spec::without_values(&one.summary, text);
                one.detail = spec::without_values(&one.detail, text);
            }
        }
        failure_in(name, wrong)
    })
}

/// What one file holds, as text.
pub fn text_of(name: &str, bytes: Vec<u8>) -> Result<String, Failure> {
    spec::text_of(bytes).map_err(|wrong| failure_in(name, wrong))
}

/// Whether a file is one of variable values, of which some may be secret: its lines are shown nowhere.
pub fn holds_values(name: &str) -> bool {
    ["hclvars", "tfvars"].iter().any(|extension| has_extension(Path::new(name), extension))
}

fn failure_in(name: &str, mut wrong: Vec<Diagnostic>) -> Failure {
    for place in wrong.iter_mut().filter_map(|one| one.place.as_mut()) {
        if holds_values(name) {
            place.hide();
        }
        name.clone_into(&mut place.file);
    }
    failure(wrong)
}

/// As the view takes them. Files below the current folder are called as a person there calls them.
pub fn reports(mut found: Vec<Diagnostic>) -> Vec<miette::Report> {
    // Only for messages: without it, names stay as long as they are.
    let here = std::env::current_dir().unwrap_or_default();
    for place in found.iter_mut().filter_map(|one| one.place.as_mut()) {
        if let Ok(short) = Path::new(&place.file).strip_prefix(&here) {
            place.file = short.display().to_string();
        }
    }
    found.into_iter().map(miette::Report::new).collect()
}

/// What was given to the variables of the spec.
pub fn inputs(context: &Context) -> Result<Inputs, Failure> {
    inputs_of(&context.inputs, context.environment.clone())
}

/// Options of etcd, as the spec holds `settings` against them.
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

/// The same, of what a command line gives and an environment.
pub fn inputs_of(given: &[VariableInput], env: Vec<(String, String)>) -> Result<Inputs, Failure> {
    let names =
        Names { options: options(), checks: Check::that_may_be_ignored().collect(), unfit: None, latest: Some(latest) };
    let mut inputs = Inputs { env, names, ..Inputs::default() };
    let mut values = 0;
    for input in given {
        inputs.given.push(match input {
            VariableInput::File(path) => GivenOnLine::File(at_home(path)),
            VariableInput::Piped(path, text) => GivenOnLine::Piped(path.clone(), text.clone()),
            VariableInput::Value(text) => {
                values += 1;
                let (name, value) = var_flag::split(text, values)?;
                GivenOnLine::Value { name: name.to_owned(), value: value.to_owned() }
            }
        });
    }
    Ok(inputs)
}
