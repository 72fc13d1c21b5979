//! Builds suggested commands that repeat the options of the current one.

use std::path::Path;

use super::args::VariableInput;
use super::context::{Context, Given};
use super::failure::Failure;
use super::specs;
use crate::drift::Finding;
use crate::health::causes::Cause;
use crate::plan::model::Plan;
use crate::session::Records;
use crate::session::fleet::{alternatives, is_glob};
use crate::view::Again;

/// Returns the command that finishes this plan if its run is interrupted. `sensitive` lists the variables whose values
/// are never shown.
pub fn finish(context: &Context, plan: &Plan, sensitive: &[String]) -> Again {
    command(context, &plan.finishing_arguments(), sensitive)
}

/// Builds a command with the current options. `words` are the command's name and the arguments that follow the options.
pub fn command(context: &Context, words: &[impl AsRef<str>], sensitive: &[String]) -> Again {
    let mut again = program(context.chdir.as_deref());
    let mut words = words.iter().map(|word| word.as_ref().to_owned());
    again.words.extend(words.next());
    let Given { words: options, untold } = given(context, sensitive);
    again.words.extend(options.into_iter().chain(words));
    Again { untold, ..again }
}

/// Returns the `apply` command for a saved plan. Variables are included only if the plan needs to read the spec again.
pub fn apply_saved(context: &Context, file: &Path, reads_spec: bool, sensitive: &[String]) -> Again {
    let path = file.display().to_string();
    let path = if path.starts_with('-') { format!("./{path}") } else { path };
    let Given { words: options, untold } = if reads_spec { given(context, sensitive) } else { Given::default() };
    Again { words: [program(context.chdir.as_deref()).words, vec!["apply".to_owned(), path], options].concat(), untold }
}

/// Replaces the `-chdir` of an earlier command with the current one.
pub fn from_here(context: &Context, earlier: Again) -> Again {
    let mut again = program(context.chdir.as_deref());
    let own = earlier.words.iter().position(|word| !word.starts_with('-') && word != "quorate").unwrap_or_default();
    again.words.extend(earlier.words.into_iter().skip(own));
    Again { untold: earlier.untold, ..again }
}

/// Returns the program name with its `-chdir` option.
pub fn program(chdir: Option<&Path>) -> Again {
    let chdir = chdir.map(|dir| format!("-chdir={}", dir.display()));
    let ask = crate::host::sudo::has_typed_password().then(|| "-ask-become-pass".to_owned());
    Again { words: ["quorate".to_owned()].into_iter().chain(chdir).chain(ask).collect(), untold: Vec::new() }
}

/// Returns the variable and cluster options of the saved plan, followed by those of this command.
pub fn given(context: &Context, sensitive: &[String]) -> Given {
    let mut options = Vec::new();
    let mut untold = Vec::new();
    for input in &context.inputs {
        match input {
            VariableInput::Piped(..) => untold.push("-var-file".to_owned()),
            VariableInput::File(path) => options.push(vec![format!("-var-file={}", path.display())]),
            VariableInput::Value(text) => {
                let name = text.split('=').next().unwrap_or_default().trim();
                if sensitive.iter().any(|secret| secret == name) {
                    untold.push(format!("-var {name}"));
                } else {
                    options.push(vec!["-var".to_owned(), text.clone()]);
                }
            }
        }
    }
    options.extend(context.cluster.iter().flat_map(|it| alternatives(it)).map(|one| vec![format!("-cluster={one}")]));
    let saved = &context.saved_with;
    options.retain(|option| !saved.words.windows(option.len()).any(|words| words == option));
    untold.retain(|option| !saved.untold.contains(option));
    Given { words: [saved.words.clone(), options.concat()].concat(), untold: [saved.untold.clone(), untold].concat() }
}

/// A pipe cannot be read again, and anything but a file could be a key that was passed by mistake.
pub(super) fn identity_options(files: &[std::path::PathBuf]) -> Vec<String> {
    files.iter().filter(|path| path.is_file()).map(|path| format!("-age-key={}", path.display())).collect()
}

/// Returns a command with the current options, which completes the commands that a result suggests.
pub fn options(context: &Context, sensitive: &[String]) -> Again {
    command(context, &["plan"], sensitive)
}

/// Adds the options of `again` to the commands that findings and their causes suggest.
pub(super) fn in_diagnosis<'f>(
    again: &Again,
    findings: impl IntoIterator<Item = &'f mut Finding>,
    causes: &mut [Cause],
) {
    findings.into_iter().for_each(|finding| again.complete_problem(finding));
    causes.iter_mut().for_each(|cause| again.complete_cures(&mut cause.cures));
}

/// Adds this command's options to the commands that a failure suggests. If the spec cannot be read, any value might be
/// sensitive, so none is repeated.
pub fn in_failure(context: &Context, failure: Failure) -> Failure {
    let sensitive = match failure {
        Failure::Spec(_) | Failure::Usage(_) => None,
        _ if context.inputs.is_empty() => Some(Vec::new()),
        _ => sensitive(context),
    };
    match sensitive {
        Some(sensitive) => failure.with_options(&options(context, &sensitive)),
        None => failure,
    }
}

/// Returns the sensitive variables, if the spec can be read. Prints no diagnostics.
pub fn sensitive(context: &Context) -> Option<Vec<String>> {
    let cluster = context.cluster.as_deref().filter(|name| !is_glob(name));
    Some(Records::open(&context.dir, &specs::offline_inputs(context).ok()?, cluster).ok()?.sensitive)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::definition::parse;
    use crate::cli::screen::Screen;

    fn context(line: &str) -> Context {
        let argv = line.split(' ').map(std::ffi::OsString::from).collect();
        let (_, parsed) = parse(&crate::cli::argv::with_double_dashes(argv)).ok().unwrap();
        let screen = Screen::of_process(&parsed);
        Context::new(&parsed, screen).ok().unwrap()
    }

    #[test]
    fn suggested_commands_repeat_the_current_options() {
        let context = context("-chdir=prod plan -var a=1 -var pw=x -cluster=main");
        let advice =
            "see `journalctl`; then `quorate apply`, or `quorate restore BACKUP`; `quorate explain x` has details";
        let rewritten = command(&context, &["plan"], &["pw".to_owned()]).complete_hint(advice);
        let secret = "(and -var pw as before; possible secrets are not shown)";
        let apply = format!("`quorate apply -var a=1 -cluster=main` {secret}");
        let restore = format!("`quorate restore BACKUP -var a=1 -cluster=main` {secret}");
        assert_eq!(rewritten, format!("see `journalctl`; then {apply}, or {restore}; `quorate explain x` has details"));
    }

    #[test]
    fn follow_up_commands_repeat_the_options_of_a_saved_plan() {
        let secret = ["pw".to_owned()];
        let saved_with = given(&context("quorate plan -var v=2 -var pw=x -cluster=main"), &secret);
        for line in ["quorate plan", "quorate plan -var pw=x -cluster=main"] {
            let again = command(&Context { saved_with: saved_with.clone(), ..context(line) }, &["apply"], &secret);
            assert_eq!(again.command(), "quorate apply -var v=2 -cluster=main");
            assert_eq!(again.untold, ["-var pw"]);
        }
    }

    #[test]
    fn the_backup_argument_follows_all_options() {
        let given = context("quorate -chdir=prod plan -var a=1 -cluster=main");
        assert_eq!(
            command(&given, &["restore", "/srv/my backups/b1"], &[]).command(),
            "quorate -chdir=prod restore -var a=1 -cluster=main '/srv/my backups/b1'"
        );
    }

    #[test]
    fn repeats_chdir_variables_and_cluster() {
        let plain = context("quorate plan -detailed-exitcode");
        assert_eq!(command(&plain, &["apply"], &[]).command(), "quorate apply");
        let all = context("quorate -chdir=prod plan -var a=1 -var-file=f.hclvars -var b=x;y -cluster=main");
        assert_eq!(
            command(&all, &["apply"], &[]).command(),
            "quorate -chdir=prod apply -var a=1 -var-file=f.hclvars -var 'b=x;y' -cluster=main"
        );
        let file = std::path::Path::new("a plan");
        assert_eq!(apply_saved(&all, file, false, &[]).command(), "quorate -chdir=prod apply 'a plan'");
    }

    #[test]
    fn repeats_until_for_a_partial_upgrade_path() {
        let mut plan = crate::view::testing::fixtures::paused_upgrade();
        assert_eq!(finish(&context("quorate plan"), &plan, &[]).command(), "quorate apply");
        let goal = plan.goal().minor();
        plan.request.command =
            crate::plan::model::Command::Apply { replace: Vec::new(), until: Some(goal), new_cluster: false };
        assert_eq!(
            finish(&context("quorate plan -var a=1"), &plan, &[]).command(),
            format!("quorate apply -var a=1 -until={goal}")
        );
    }

    #[test]
    fn an_earlier_command_gets_the_current_chdir() {
        let earlier = command(&context("quorate -chdir=prod plan -var a=1"), &["apply"], &[]);
        let here = from_here(&context("quorate -chdir=../prod plan"), earlier.clone());
        assert_eq!(here.command(), "quorate -chdir=../prod apply -var a=1");
        assert_eq!(from_here(&context("quorate plan"), earlier).command(), "quorate apply -var a=1");
    }

    #[test]
    fn a_sensitive_variable_is_named_without_its_value() {
        let given = context("quorate plan -var token=hunter2 -var a=1");
        let again = command(&given, &["apply"], &["token".to_owned()]);
        assert_eq!((again.command().as_str(), again.untold), ("quorate apply -var a=1", vec!["-var token".to_owned()]));
    }
}
