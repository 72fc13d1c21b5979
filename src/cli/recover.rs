//! `quorate recover`: rebuilds a cluster that has lost its quorum from one survivor, after approval.

use clap::Args;

use super::approve::{self, Request};
use super::args::MaintenanceArgs;
use super::context::Context;
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Planned};
use crate::units::MemberName;

#[derive(Debug, Args)]
pub struct RecoverArgs {
    /// Recover from this member, instead of the one with the newest log.
    #[arg(long, value_name = "NAME")]
    pub from: Option<MemberName>,
    /// Confirm that this member is not serving, although its host cannot be checked. Can be repeated.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub lost: Vec<MemberName>,
    #[command(flatten)]
    pub run: MaintenanceArgs,
}

pub(super) fn run(args: &RecoverArgs, context: &Context) -> Result<Exit, Failure> {
    super::runtime()?.block_on(async {
        let mut session = session::open(context)?;
        session::lock_for_run(context, &mut session, "recover")?;
        loop {
            let screen = &context.screen;
            let reporter = screen.reporter(None);
            let events = |event| reporter.event(&event);
            let planning = session.plan_recovery(args.from.clone(), args.lost.clone(), &events);
            let planning = async { planning.await.map_err(|error| session::session_failure(error, &session)) };
            let planned = session::with_wait_notice(screen, &reporter, session.describe_timeouts(), planning).await;
            reporter.close();
            let Planned { plan, live } = planned?;
            screen.show_plan(&plan);
            // Check for a terminal only now, so that the plan can be previewed without one.
            if !args.run.auto_approve {
                let from = args.from.iter().map(|name| format!("-from={name}"));
                let options = from.chain(args.lost.iter().map(|name| format!("-lost={name}"))).collect();
                let request = Request { command: "recover", planned_by: None, options };
                approve::can_ask(context, &request)?;
                approve::ask(context, &session, (&plan, &live), &request).await?;
            }
            let exit = super::apply::perform(context, &session, &plan, live).await?;
            // The recovery itself is planned once the data is back in place.
            if plan.moves_back().is_none() || exit != Exit::Success {
                return Ok(exit);
            }
        }
    })
}
