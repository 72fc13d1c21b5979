//! `quorate destroy`: removes a cluster that quorate created, after the user has typed its name.

use clap::Args;

use super::approve::{self, Request};
use super::args::MaintenanceArgs;
use super::context::Context;
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Planned};

#[derive(Debug, Args)]
pub struct DestroyArgs {
    /// Take no final backup, such as for a cluster that cannot form a quorum.
    #[arg(long)]
    pub skip_backup: bool,
    #[command(flatten)]
    pub run: MaintenanceArgs,
}

pub(super) fn run(args: &DestroyArgs, context: &Context) -> Result<Exit, Failure> {
    super::runtime()?.block_on(async {
        let mut session = session::open(context)?;
        session::lock_for_run(context, &mut session, "destroy")?;
        let screen = &context.screen;
        let reporter = screen.reporter(None);
        let events = |event| reporter.event(&event);
        let planning = async {
            let planned = session.plan_destroy(args.skip_backup, &events).await;
            planned.map_err(|error| session::session_failure(error, &session))
        };
        let planned = session::with_wait_notice(screen, &reporter, session.describe_timeouts(), planning).await;
        reporter.close();
        let Planned { plan, live } = planned?;
        screen.show_plan(&plan);
        // Check for a terminal only now, so that the plan can be previewed without one.
        if !plan.is_empty() && !args.run.auto_approve {
            let options = Vec::from_iter(args.skip_backup.then(|| "-skip-backup".to_owned()));
            let request = Request { command: "destroy", planned_by: None, options };
            approve::can_ask(context, &request)?;
            approve::ask(context, &session, (&plan, &live), &request).await?;
        }
        let exit = super::apply::perform(context, &session, &plan, live).await?;
        if exit == Exit::Success {
            session.forget_destroyed().map_err(|error| session::session_failure(error, &session))?;
        }
        Ok(exit)
    })
}
