//! `quorate recover`: rebuilds a cluster that has lost its quorum from one survivor, after approval.

use clap::Args;

use crate::cli::again;
use crate::cli::approve::ApprovalRequest;
use crate::cli::args::RunOptions;
use crate::cli::command::{Example, SpecCommand, example};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::frontend::plan_and_run;
use crate::cli::source::{TrustOptions, parse_bump};
use crate::plan::commands::recover::{RecoveryRequest, StartFirst};
use crate::plan::rules::PlanRule;
use crate::session::Planner;
use crate::session::recover::plan_recovery;
use crate::units::MemberName;

/// Recover a cluster that has lost its quorum, from the member with the newest log.
#[derive(Debug, Args)]
pub(in crate::cli) struct RecoverArgs {
    /// Recover from this member, instead of the one with the newest log.
    #[arg(long, value_name = "NAME")]
    from: Option<MemberName>,
    /// Confirm that this member is not serving, although its host cannot be checked. Can be repeated.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    lost: Vec<MemberName>,
    /// Raise the revision by N and mark earlier revisions compacted, so that watchers reload. It defaults to a
    /// billion. With 0, the revision may go back.
    #[arg(long, value_name = "N", value_parser = parse_bump)]
    bump_revision: Option<u64>,
    #[command(flatten)]
    trust: TrustOptions,
    #[command(flatten)]
    run: RunOptions,
}

impl SpecCommand for RecoverArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate recover", "Recover the cluster from the member with the newest log."),
        example("quorate recover -lost=m2 -lost=m3", "Recover although these members' hosts cannot be reached."),
    ];
    const DOES_WORK: bool = true;

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        let from = self.from.iter().map(|name| format!("-from={name}"));
        let lost = self.lost.iter().map(|name| format!("-lost={name}"));
        let bump = self.bump_revision.map(|bump| format!("-bump-revision={bump}"));
        let trust = again::identity_options(&self.trust.key_files()).into_iter().chain(self.trust.option());
        let request = ApprovalRequest::new("recover", from.chain(lost).chain(bump).chain(trust), &self.run);
        let wants_start = !context.accepted.contains(&PlanRule::QuorumHasData.into());
        let start = if wants_start { StartFirst::Due } else { StartFirst::NotWanted };
        let mut asked =
            RecoveryRequest { from: self.from.clone(), lost: self.lost.clone(), start, ..Default::default() };
        loop {
            let mut only_starts = false;
            let exit = plan_and_run(context, &request, async |planner, events| {
                let planner = &Planner::new(planner.observer.clone().with_access(self.trust.access()));
                let planned = plan_recovery(planner, asked.clone(), self.bump_revision, events).await?;
                asked.has_moved_back = planned.plan.moves_back().is_some();
                only_starts = !planned.plan.kind.recovers();
                Ok(planned)
            })?;
            // The recovery itself is planned once the data is back in place, or the start has failed.
            match exit {
                Exit::Success if asked.has_moved_back && !self.run.dry_run => {}
                Exit::Error if only_starts => asked.start = StartFirst::Failed,
                _ => return Ok(exit),
            }
        }
    }
}
