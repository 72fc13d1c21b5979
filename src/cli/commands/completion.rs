//! `quorate completion`: prints a shell completion script.

use clap::Args;

use crate::cli::command::{Command, Example, Invocation, example};
use crate::cli::completion::{Shell, script};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;

/// Generate a shell completion script.
#[derive(Debug, Args)]
pub(in crate::cli) struct CompletionArgs {
    /// The shell to generate completions for.
    #[arg(value_name = "bash|zsh|fish")]
    shell: Shell,
}

impl Command for CompletionArgs {
    const EXAMPLES: &[Example] = &[
        example("source <(quorate completion bash)", "Enable completion in the current bash session."),
        example(
            "quorate completion bash > /etc/bash_completion.d/quorate",
            "Install bash completion for all users, as root.",
        ),
        example(
            "quorate completion zsh > ~/.zfunc/_quorate",
            "Install zsh completion. Add ~/.zfunc to $fpath before compinit.",
        ),
        example("quorate completion fish > ~/.config/fish/completions/quorate.fish", "Install fish completion."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        invocation.screen.out.write(&script(self.shell, (invocation.definition)()));
        Ok(Exit::Success)
    }
}
