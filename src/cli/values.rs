//! Prompts for unset variables in an interactive session.

use std::io::{BufRead as _, Read as _};

use super::approve::prompt_output;
use super::args::VariableInput;
use super::context::Context;
use super::failure::Failure;
use super::{approve, specs};
use crate::spec::unset_variables;

/// The maximum length of a typed value, in bytes.
const MAX_VALUE_BYTES: u64 = 64 * 1024;

/// Prompts for each unset variable, and treats the answer like a `-var`. Without an answer, loading the spec reports
/// the missing value.
pub fn prompt_for_unset(mut context: Context) -> Result<Context, Failure> {
    if approve::why_cannot_prompt(&context.screen).is_some() {
        return Ok(context);
    }
    let unset = unset_variables(&context.dir, &specs::inputs(&context)?);
    for variable in unset {
        let out = prompt_output(&context.screen).unwrap_or(&context.screen.err);
        let description = variable.description.as_deref().unwrap_or_default().replace(['\n', '\t'], " ");
        out.write(&crate::view::variable_text(&variable.name, &description, context.screen.style()));
        let answer = if variable.is_sensitive { read_hidden_answer() } else { read_answer() };
        let Some(answer) = answer else { break };
        // The command may not need this secret.
        if variable.is_sensitive && answer.is_empty() {
            continue;
        }
        context.inputs.push(VariableInput::Value(format!("{}={answer}", variable.name)));
    }
    Ok(context)
}

/// The same for a command that connects to nothing, unless the spec lacks only the secrets for connecting.
pub(super) fn prompt_for_offline(context: Context) -> Result<Context, Failure> {
    let is_needless = approve::why_cannot_prompt(&context.screen).is_some()
        || crate::spec::load(&context.dir, &specs::offline_inputs(&context)?).is_ok();
    if is_needless { Ok(context) } else { prompt_for_unset(context) }
}

pub(super) fn prompt_for_sudo(parsed: &super::args::Parsed, screen: &super::screen::Screen) -> Result<(), Failure> {
    if !parsed.global.ask_become_pass {
        return Ok(());
    }
    let mut password = None;
    // Unlike an approval, this works with -json, because it uses standard error.
    if screen.input && console::Term::stderr().is_term() {
        screen.err.write("Password for sudo: ");
        password = read_hidden_answer().filter(|password| !password.is_empty() && !password.contains(['\n', '\r']));
    }
    let message = "-ask-become-pass got no password from a terminal; without one, set become_password from a variable";
    crate::host::sudo::use_typed_password(password.ok_or_else(|| Failure::Usage(message.to_owned()))?);
    Ok(())
}

fn read_answer() -> Option<String> {
    let mut answer = String::new();
    let read = std::io::stdin().lock().take(MAX_VALUE_BYTES).read_line(&mut answer).ok()?;
    (read > 0).then(|| answer.trim_end_matches(['\r', '\n']).to_owned())
}

fn read_hidden_answer() -> Option<String> {
    console::Term::stderr().read_secure_line().ok()
}
