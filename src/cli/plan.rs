//! `quorate plan`: shows the planned changes, and optionally saves them.

use super::again;
use super::args::PlanArgs;
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::rollback::{self, RollbackPlanning};
use super::session::{self, Planned};
use crate::plan::file;
use crate::plan::model::Plan;
use crate::session::{Session, run_under_way};
use crate::units::{MemberName, Minor};
use crate::view::{active_run_text, json_line, rehearsal, rehearsed_plan_json, saved_text};

pub fn run(args: &PlanArgs, context: &Context) -> Result<Exit, Failure> {
    if args.fleet.is_fleet(context)? {
        return super::fleet::plan::run(args, context);
    }
    if !args.rollback && (args.back.points || args.back.to.is_some()) {
        return Err(Failure::Usage("-points and -to require -rollback".to_owned()));
    }
    if args.rollback && args.until.is_some() {
        return Err(Failure::Usage("-until cannot be used with -rollback".to_owned()));
    }
    if let Some(path) = &args.out {
        file::check_place(path)?;
    }
    let mut session = session::open(context)?;
    session.stop_at_minor(args.until);
    let again = |plan: &Plan| match &args.out {
        Some(path) => again::apply_saved(context, path, plan.declared.has_sealed(), &session.sensitive),
        None => again::perform(context, plan, &session.sensitive),
    };
    let screen = &context.screen;
    // Print this first, because the active run may cause a refusal.
    if let (Format::Human, Ok(Some(run))) = (screen.format, run_under_way(session.state())) {
        screen.err.write(&active_run_text(&run, screen.err_terminal.style));
    }
    let made = super::runtime()?.block_on(async {
        let Planned { plan, live } = if args.rollback {
            match rollback::make(&args.back, context, &session).await? {
                RollbackPlanning::Plan(planned) => *planned,
                RollbackPlanning::Reported(exit) => return Ok(Err(exit)),
            }
        } else {
            let mut planned = make(context, &session, &args.replace).await?;
            stop_at(&mut planned.plan, args.until)?;
            planned
        };
        tracing::info!(round_trips = ?live.round_trips(), "observed the hosts");
        live.close().await;
        Ok::<_, Failure>(Ok(plan))
    })?;
    let mut plan = match made {
        Ok(plan) => plan,
        Err(exit) => return Ok(exit),
    };
    // Save before printing, so that the file exists once the output says so.
    if let Some(path) = &args.out {
        let spec_options = again::given(context, &session.sensitive);
        (plan.given, plan.untold) = (spec_options.words, spec_options.untold);
        plan.spec_dir = Some(context.dir.clone());
        file::save(&plan, path)?;
    }
    match (screen.format, session.rehearsal_of(&plan)) {
        (_, None) => screen.show_plan(&plan),
        (Format::Json, Some(latest)) => screen.out.write(&json_line(&rehearsed_plan_json(&plan, Some(&latest)))),
        (Format::Human, Some(latest)) => {
            screen.show_plan(&plan);
            screen.out.write(&rehearsal::mention_text(&latest, screen.style()));
        }
    }
    if screen.format == Format::Human {
        screen.out.write(&saved_text(&plan, args.out.as_deref(), &again(&plan), screen.style()));
    }
    Ok(if args.detailed_exitcode && !plan.is_empty() { Exit::Changes } else { Exit::Success })
}

/// Applies `-until` by dropping the rungs after that minor version.
pub(super) fn stop_at(plan: &mut Plan, until: Option<Minor>) -> Result<(), Failure> {
    let Some(minor) = until else { return Ok(()) };
    if plan.stop_at(minor) {
        return Ok(());
    }
    let mut minors = vec![plan.summary.to.minor().to_string()];
    minors.extend(plan.later.iter().map(|later| later.to.minor().to_string()));
    minors.dedup();
    let message = format!("-until {minor}: this plan has no rung to {minor}, only to {}", minors.join(", "));
    Err(Failure::Usage(message))
}

/// Creates a plan, and reports download progress.
pub(super) async fn make(context: &Context, session: &Session, replace: &[MemberName]) -> Result<Planned, Failure> {
    let reporter = context.screen.reporter(None);
    let events = |event| reporter.event(&event);
    let planned = session::with_wait_notice(
        &context.screen,
        &reporter,
        session.describe_timeouts(),
        session::make_plan(session, replace, &events),
    )
    .await;
    reporter.close();
    planned
}
