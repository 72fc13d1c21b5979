//! Prompts for unset variables in an interactive session.

use std::io::{BufRead as _, Read as _};

use super::approve::question_goes_to;
use super::context::{Context, VariableInput};
use super::failure::Failure;
use super::{approve, specs};
use crate::spec::{default_state_dir, unset_variables};

/// The maximum length of a typed value, in bytes.
const LONGEST_VALUE: u64 = 64 * 1024;

/// Prompts for each unset variable, and treats the answer like a `-var`. Without an answer, loading the spec reports
/// the missing value.
pub fn asked_for(mut context: Context) -> Result<Context, Failure> {
    if approve::nobody_to_ask(&context.screen).is_some() {
        return Ok(context);
    }
    let unset = unset_variables(&context.dir, &specs::inputs(&context)?);
    for variable in unset {
        let out = question_goes_to(&context.screen).unwrap_or(&context.screen.err);
        let description = variable.description.as_deref().unwrap_or_default().replace(['\n', '\t'], " ");
        out.write(&crate::view::variable_text(&variable.name, &description, context.screen.style()));
        let answer = if variable.is_sensitive { typed_unseen() } else { typed() };
        let Some(answer) = answer else { break };
        context.inputs.push(VariableInput::Value(format!("{}={answer}", variable.name)));
    }
    Ok(context)
}

/// Skips the prompts if the default state directory exists, because its runs can be shown without the values.
pub fn asked_for_runs(context: Context) -> Result<Context, Failure> {
    if default_state_dir(&context.dir).is_dir() { Ok(context) } else { asked_for(context) }
}

fn typed() -> Option<String> {
    let mut answer = String::new();
    let read = std::io::stdin().lock().take(LONGEST_VALUE).read_line(&mut answer).ok()?;
    (read > 0).then(|| answer.trim_end_matches(['\r', '\n']).to_owned())
}

fn typed_unseen() -> Option<String> {
    console::Term::stderr().read_secure_line().ok()
}
