//! `quorate show FILE`: prints a saved plan as it was first shown, or as Markdown for a pull request.

use std::path::PathBuf;

use clap::Args;

use crate::cli::args::Json;
use crate::cli::command::{Command, Example, Invocation, example};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::fleet;
use crate::plan::model::Plan;
use crate::session::rehearse::latest_of_saved;
use crate::state::plan_file::{self, Saved};
use crate::view::plans::markdown::plan_markdown;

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
        // A shared state is not contacted, because a job that only shows a plan may have no credentials.
        let is_local = |plan: &&Plan| plan.declared.shared_state.is_none();
        match plan_file::load_any(&self.file)? {
            Saved::One(plan) => {
                let latest = latest_of_saved(Some(&*plan).filter(is_local)).next().flatten();
                screen.out.write(&match self.markdown {
                    true => plan_markdown(&plan, latest.as_ref()),
                    false => screen.render_plan(&plan, latest.as_ref()),
                });
            }
            Saved::Fleet(plan) => {
                let latest = latest_of_saved(plan.clusters.iter().map(|cluster| &cluster.plan).take_while(is_local));
                fleet::plan::show(&plan, latest, self.markdown, screen);
            }
        }
        Ok(Exit::Success)
    }
}
