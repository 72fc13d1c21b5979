//! `quorate rollback`: rolls back to the previous version after approval, or lists the options and their costs.

use super::again;
use super::approve::{self, Request};
use super::args::{RollbackArgs, RollbackOptions};
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Planned, RollbackPlanned};
use crate::plan::rollback::{RollbackMethod, RollbackRequest};
use crate::session::Session;
use crate::view::{choices_json, choices_text, json_line, nothing_json, nothing_text};

pub fn run(args: &RollbackArgs, context: &Context) -> Result<Exit, Failure> {
    super::runtime()?.block_on(async {
        let mut session = session::open(context)?;
        session::lock_for_run(context, &mut session, "rollback")?;
        let Planned { plan, live } = match make(&args.back, context, &session).await? {
            RollbackPlanning::Plan(planned) => *planned,
            RollbackPlanning::Reported(exit) => return Ok(exit),
        };
        let screen = &context.screen;
        screen.show_plan(&plan);
        // Check for a terminal only now, because none is needed when there is no plan to approve.
        if !args.auto_approve {
            let planned_by = Some(["plan", "-rollback"].as_slice());
            let request = Request { command: "rollback", planned_by, options: rollback_args(&args.back) };
            approve::can_ask(context, &request)?;
            approve::ask(context, &session, (&plan, &live), &request).await?;
        }
        super::apply::perform(context, &session, &plan, live).await
    })
}

fn rollback_args(back: &RollbackOptions) -> Vec<String> {
    let points = back.points.then(|| "-points".to_owned());
    let cancel = back.cancel.then(|| "-cancel".to_owned());
    points.into_iter().chain(cancel).chain(back.to.as_ref().map(|to| format!("-to={to}"))).collect()
}

/// The result of planning a rollback.
pub(super) enum RollbackPlanning {
    Plan(Box<Planned>),
    /// There is no plan, and the reason has been printed.
    Reported(Exit),
}

/// Plans a rollback. If the user must choose between options first, prints them and changes nothing.
pub(super) async fn make(
    back: &RollbackOptions,
    context: &Context,
    session: &Session,
) -> Result<RollbackPlanning, Failure> {
    let by = match back {
        RollbackOptions { cancel: true, .. } => RollbackMethod::Cancel,
        RollbackOptions { points: true, .. } => RollbackMethod::Points,
        RollbackOptions { .. } => RollbackMethod::Swap,
    };
    let request = RollbackRequest { to: back.to.clone(), by };
    let screen = &context.screen;
    let reporter = screen.reporter(None);
    let events = |event| reporter.event(&event);
    let planning = session::make_rollback(session, &request, &events);
    let planned = session::with_wait_notice(screen, &reporter, session.describe_timeouts(), planning).await;
    reporter.close();
    match planned? {
        RollbackPlanned::Plan(planned) => Ok(RollbackPlanning::Plan(planned)),
        RollbackPlanned::Nothing { why } => {
            let cluster = session.cluster.name.as_str();
            screen.out.write(&match screen.format {
                Format::Json => json_line(&nothing_json(cluster, &why)),
                Format::Human => nothing_text(cluster, &why, screen.style()),
            });
            Ok(RollbackPlanning::Reported(Exit::Success))
        }
        RollbackPlanned::Choices(choices) => {
            screen.out.write(&match screen.format {
                Format::Json => json_line(&choices_json(&choices)),
                Format::Human => {
                    let again = |words: &[&str]| again::command(context, words, &session.sensitive);
                    choices_text(&choices, &again, screen.style())
                }
            });
            Ok(RollbackPlanning::Reported(Exit::Error))
        }
    }
}
