//! `quorate restart`: restarts all members in a rolling pass, after approval.

use crate::cli::approve::ApprovalRequest;
use crate::cli::frontend::plan_and_run;
use crate::cli::prelude::*;
use crate::plan::maintenance::Job;

/// Restart all members, one at a time.
#[derive(Debug, Args)]
pub(in crate::cli) struct RestartArgs {
    #[command(flatten)]
    run: RunOptions,
}

impl Command for RestartArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate restart", "Restart the followers, then the leader."),
        example("quorate restart -auto-approve", "Restart without asking, such as after renewing certificates."),
    ];
    const DOES_WORK: bool = true;

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        let request = ApprovalRequest::new("restart", [], &self.run);
        invocation.on_spec(&self.run.declared, |context| {
            plan_and_run(context, &request, async |session, events| {
                session.plan_maintenance(Job::Restart, events).await
            })
        })
    }
}
