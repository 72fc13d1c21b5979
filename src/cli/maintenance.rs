//! `quorate restart` and `quorate defrag`: a rolling pass over all members, after approval.

use super::approve::{self, Request};
use super::args::MaintenanceArgs;
use super::context::Context;
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Planned};
use crate::plan::maintenance::Job;

pub(super) fn run(job: Job, args: &MaintenanceArgs, context: &Context) -> Result<Exit, Failure> {
    let (command, options) = match job {
        Job::Restart => ("restart", Vec::new()),
        Job::Defrag { compact } => ("defrag", Vec::from_iter(compact.then(|| "-compact".to_owned()))),
    };
    super::runtime()?.block_on(async {
        let mut session = session::open(context)?;
        session::lock_for_run(context, &mut session, command)?;
        let screen = &context.screen;
        let reporter = screen.reporter(None);
        let events = |event| reporter.event(&event);
        let planning = session::make_maintenance(&session, job, &events);
        let planned = session::with_wait_notice(screen, &reporter, session.describe_timeouts(), planning).await;
        reporter.close();
        let Planned { plan, live } = planned?;
        screen.show_plan(&plan);
        // Check for a terminal only now, so that the plan can be previewed without one.
        if !args.auto_approve {
            let request = Request { command, planned_by: None, options };
            approve::can_ask(context, &request)?;
            approve::ask(context, &session, (&plan, &live), &request).await?;
        }
        super::apply::perform(context, &session, &plan, live).await
    })
}
