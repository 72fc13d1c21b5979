//! `quorate show FILE`: prints a saved plan as it was first shown, or as Markdown for a pull request.

use std::path::PathBuf;

use crate::cli::fleet;
use crate::cli::prelude::*;
use crate::state::plan_file::{self, Saved};
use crate::view::plan_markdown;

/// Show a saved plan.
#[derive(Debug, Args)]
pub(in crate::cli) struct ShowArgs {
    /// A plan saved by `plan -out`.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Produce GitHub Markdown, for a pull request.
    #[arg(long, conflicts_with = "json")]
    markdown: bool,
    /// Also show gates, timeouts, digests, sources and passed checks.
    #[arg(long)]
    verbose: bool,
    #[command(flatten)]
    json: Json,
}

impl Command for ShowArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate show prod.plan", "Show a saved plan."),
        example("quorate show -markdown prod.plan", "Format a saved plan for a pull request."),
    ];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        let screen = &invocation.screen;
        match plan_file::load_any(&self.file)? {
            Saved::One(plan) if self.markdown => screen.out.write(&plan_markdown(&plan)),
            Saved::One(plan) => screen.show_plan(&plan),
            Saved::Fleet(plan) => fleet::plan::show(&plan, self.markdown, screen),
        }
        Ok(Exit::Success)
    }
}
