//! `quorate apply`: plans and applies after approval, or applies a saved plan.

use std::path::Path;
use std::time::Duration;

use super::approve::Request;
use super::args::ApplyArgs;
use super::context::{Context, Format, Given};
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Live, Planned, Signals};
use super::{again, approve, fleet, report};
use crate::execute::event::Event;
use crate::journal::Ending;
use crate::plan::file::{self, Saved};
use crate::plan::model::Plan;
use crate::session::upgrade_path::{self, Completed, Frontend, PathEvent, PathOutcome};
use crate::session::{CommandRule, Session};
use crate::units::{MemberName, Span, Version};
use crate::view::{CompletedRungs, applying_text, json_line, plan_json, rung_text};

pub fn run(args: &ApplyArgs, context: &Context) -> Result<Exit, Failure> {
    let Some(path) = &args.plan_file else {
        if args.fleet.is_fleet(context)? {
            return fleet::apply::run(args, context);
        }
        if !args.auto_approve {
            approve::can_ask(context, &request(args))?;
        }
        return super::runtime()?.block_on(plan_and_apply(args, context));
    };
    let plan = match file::load_any(path)? {
        Saved::One(plan) => *plan,
        Saved::Fleet(plan) => return fleet::apply::saved(&plan, &args.fleet, context),
    };
    // Refuses -parallelism.
    args.fleet.is_fleet(context)?;
    let saved_with = Given { words: plan.given.clone(), untold: plan.untold.clone() };
    // Follow-up commands need the plan's spec directory, wherever this command was run.
    let elsewhere = plan.spec_dir.clone().filter(|dir| *dir != context.dir && !plan.declared.has_sealed());
    let context = &Context { saved_with, chdir: elsewhere.or(context.chdir.clone()), ..context.clone() };
    super::runtime()?.block_on(saved(plan, path, context)).map_err(|failure| again::in_failure(context, failure))
}

/// A saved plan takes variables only if it must read the spec again.
pub(super) fn check_no_variables(context: &Context, reads_spec: bool) -> Result<(), Failure> {
    if context.inputs.is_empty() || reads_spec {
        return Ok(());
    }
    let message = "-var and -var-file cannot be used with a saved plan, which already contains its variable values";
    Err(Failure::Usage(message.to_owned()))
}

fn request(args: &ApplyArgs) -> Request {
    let until = args.until.iter().map(|minor| format!("-until={minor}"));
    let options = until.chain(args.replace.iter().map(|name| format!("-replace={name}"))).collect();
    Request { command: "apply", planned_by: Some(&["plan"]), options }
}

/// Applies a saved plan, which needs no further approval.
async fn saved(plan: Plan, path: &Path, context: &Context) -> Result<Exit, Failure> {
    check_no_variables(context, plan.declared.has_sealed())?;
    let screen = &context.screen;
    match screen.format {
        Format::Json => screen.out.write(&json_line(&plan_json(&plan))),
        Format::Human => screen.out.write(&applying_text(&plan, path, screen.style())),
    }
    let mut session = session::open_for_saved(context, &plan)?;
    session::lock_for_run(context, &mut session, "apply")?;
    let reporter = screen.reporter(None);
    let events = |event| reporter.event(&event);
    let open = session::open_saved(&session, &plan, &events);
    let live = session::with_wait_notice(screen, &reporter, session.describe_timeouts(), open).await;
    reporter.close();
    let live = live?;
    // A saved plan is stale once interrupted, so the run continues from the spec.
    apply_all(context, &session, plan, live).await
}

async fn plan_and_apply(args: &ApplyArgs, context: &Context) -> Result<Exit, Failure> {
    let mut session = session::open(context)?;
    session.stop_at_minor(args.until);
    session::lock_for_run(context, &mut session, "apply")?;
    let Planned { mut plan, live } = super::plan::make(context, &session, &args.replace).await?;
    super::plan::stop_at(&mut plan, args.until)?;
    context.screen.show_plan(&plan);
    if plan.is_empty() && plan.later.is_empty() {
        let changed = session.accept_baseline(&live);
        if !changed.is_empty() {
            let names = changed.iter().map(MemberName::as_str).collect::<Vec<_>>().join(", ");
            notice(
                context,
                format!(
                    "the startup options of {names} changed since they were last approved, and are now the drift \
                     baseline"
                ),
            );
        }
    }
    if !plan.is_empty() && !args.auto_approve {
        approve::ask(context, &session, (&plan, &live), &request(args)).await?;
    }
    apply_all(context, &session, plan, live).await
}

async fn apply_all(context: &Context, session: &Session, plan: Plan, live: Live) -> Result<Exit, Failure> {
    Ok(Exit::of(&follow_path(context, session, &Signals::listen()?, plan, live).await?))
}

/// Executes an approved plan, and then its later rungs.
pub(super) async fn follow_path(
    context: &Context,
    session: &Session,
    signals: &Signals,
    plan: Plan,
    live: Live,
) -> Result<Ending, Failure> {
    match upgrade_path::apply(&Terminal { context, session, signals }, plan, live).await? {
        PathOutcome::Ended(ending) => Ok(ending),
        PathOutcome::Unapproved { approved, planned } => Err(unapproved_rung(&planned, &approved)),
    }
}

struct Terminal<'a> {
    context: &'a Context,
    session: &'a Session,
    signals: &'a Signals,
}

impl Frontend for Terminal<'_> {
    type Error = Failure;

    async fn plan(&self) -> Result<Planned, Failure> {
        super::plan::make(self.context, self.session, &[]).await
    }

    async fn run(&self, plan: &Plan, live: Live, Completed { rungs, took }: Completed) -> Result<Ending, Failure> {
        run_one(self.context, self.session, plan, live, self.signals, CompletedRungs { rungs, took }).await
    }

    fn report(&self, event: PathEvent<'_>) {
        let (context, screen) = (self.context, &self.context.screen);
        match event {
            PathEvent::Soaking { next, duration } => {
                notice(context, format!("the rung to {next} starts in {duration} (rung_soak)"));
            }
            PathEvent::NextRung(plan) => match screen.format {
                Format::Human if !screen.verbose => screen.out.write(&rung_text(plan, screen.style())),
                _ => screen.show_plan(plan),
            },
            PathEvent::Finished { goal, completed } => {
                let took = Span::from_secs(completed.took.as_secs());
                notice(context, format!("completed {} rungs to {goal} in {took}", completed.rungs));
            }
        }
    }

    async fn sleep(&self, duration: Duration) -> Option<String> {
        self.signals.sleep(duration).await
    }

    fn pending_signal(&self) -> Option<String> {
        self.signals.requested()
    }
}

/// Prints a notice between runs.
fn notice(context: &Context, text: String) {
    let reporter = context.screen.reporter(None);
    reporter.event(&Event::Notice { text });
    reporter.close();
}

/// The error for a rung that differs from the approved forecast.
fn unapproved_rung(planned: &Version, approved: &Version) -> Failure {
    Failure::Ruled {
        rule: CommandRule::Approved,
        message: format!(
            "the next rung was approved for {approved}, but now leads to {planned}, which is not approved"
        ),
        todo: vec!["run `quorate plan` to see the remaining work, then `quorate apply` to continue".to_owned()],
    }
}

/// Executes a single plan.
pub(super) async fn perform(context: &Context, session: &Session, plan: &Plan, live: Live) -> Result<Exit, Failure> {
    if plan.is_empty() {
        return Ok(Exit::Success);
    }
    Ok(Exit::of(&run_one(context, session, plan, live, &Signals::listen()?, CompletedRungs::default()).await?))
}

async fn run_one(
    context: &Context,
    session: &Session,
    plan: &Plan,
    live: Live,
    signals: &Signals,
    progress: CompletedRungs,
) -> Result<Ending, Failure> {
    let again = again::finish(context, plan, &session.sensitive);
    let reporter = context.screen.reporter(Some((plan, again.clone())));
    reporter.set_completed_rungs(progress);
    let result = session::execute(session, (plan, &again), &live, signals, &|event| reporter.event(&event)).await;
    signals.end_run_of(&plan.cluster);
    live.close().await;
    // Close before an error is printed too, so that the progress display does not overwrite it.
    reporter.close();
    let ran = result?;
    report::finish(context, session, &ran, &reporter, again);
    Ok(ran.ending)
}
