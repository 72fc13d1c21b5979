//! `quorate restart`: restarts all members in a rolling pass, after approval.

use clap::Args;

use crate::cli::approve::ApprovalRequest;
use crate::cli::args::RunOptions;
use crate::cli::command::{Command, Example, Invocation, example};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::fleet::args::FleetOptions;
use crate::cli::fleet::plan::FleetJob;
use crate::cli::fleet::{self};
use crate::cli::frontend::plan_and_run;
use crate::plan::maintenance::Job;

/// Restart all members, one at a time.
#[derive(Debug, Args)]
pub(in crate::cli) struct RestartArgs {
    /// Restart only the members whose raft counts stale voters, and correct them.
    #[arg(long)]
    correct_voters: bool,
    #[command(flatten)]
    run: RunOptions,
    #[command(flatten)]
    fleet: FleetOptions,
}

impl Command for RestartArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate restart", "Restart the followers, then the leader."),
        example("quorate restart -auto-approve", "Restart without asking, such as after renewing certificates."),
        example("quorate restart -all", "Restart every cluster of the spec, wave by wave."),
        example("quorate restart -correct-voters", "Make raft count the listed voters again, if `status` says so."),
    ];
    const DOES_WORK: bool = true;

    fn run(&self, invocation: &Invocation) -> Result<Exit, Failure> {
        let request =
            ApprovalRequest::new("restart", self.correct_voters.then(|| "-correct-voters".to_owned()), &self.run);
        invocation.on_spec(&self.run.declared, |context| {
            if self.fleet.is_fleet(context)? {
                if self.correct_voters {
                    return Err(Failure::Usage("-correct-voters works on one cluster: use -cluster=NAME".to_owned()));
                }
                let request = ApprovalRequest::new("restart", self.fleet.words(), &self.run);
                return fleet::change::run(FleetJob::Restart, &self.fleet, &request, context);
            }
            plan_and_run(context, &request, async |session, events| match self.correct_voters {
                true => session.plan_voter_correction(events).await,
                false => session.plan_maintenance(Job::Restart, events).await,
            })
        })
    }
}
