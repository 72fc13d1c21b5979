//! `quorate version`.

use crate::cli::prelude::*;
use crate::view::{version_json, version_text};

/// Show the current quorate version.
#[derive(Debug, Args)]
pub(in crate::cli) struct VersionArgs {
    #[command(flatten)]
    json: Json,
}

impl Command for VersionArgs {
    const EXAMPLES: &[Example] = &[example("quorate version -json", "Show the version as JSON.")];

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        invocation.screen.print(version_json, |_| version_text());
        Ok(Exit::Success)
    }
}
