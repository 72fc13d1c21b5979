//! `quorate apply`: does what is planned now, after asking, or what a saved plan says.

use std::path::Path;
use std::time::{Duration, Instant};

use super::approve::Request;
use super::args::ApplyArgs;
use super::context::{Context, Format, Given};
use super::exit::Exit;
use super::failure::Failure;
use super::session::{self, Live, Planned, Signals};
use super::{again, approve, report};
use crate::execute::event::Event;
use crate::journal::Ending;
use crate::plan::file;
use crate::plan::model::Plan;
use crate::session::{CommandRule, Session};
use crate::units::{MemberName, Span, Version};
use crate::view::{Climbed, applying_text, json_line, plan_json, plan_text, rung_text};

pub fn run(args: &ApplyArgs, context: &Context) -> Result<Exit, Failure> {
    if args.plan_file.is_none() && !args.auto_approve {
        approve::can_ask(context, &request(args))?;
    }
    super::runtime()?.block_on(async {
        match &args.plan_file {
            Some(path) => {
                let plan = file::load(path)?;
                let saved_with = Given { words: plan.given.clone(), untold: plan.untold.clone() };
                // What goes on from it needs its spec, wherever this was typed.
                let elsewhere = plan.spec_dir.clone().filter(|dir| *dir != context.dir && !plan.declared.has_sealed());
                let context = &Context { saved_with, chdir: elsewhere.or(context.chdir.clone()), ..context.clone() };
                saved(plan, path, context).await.map_err(|failure| again::in_failure(context, failure))
            }
            None => fresh(args, context).await,
        }
    })
}

fn request(args: &ApplyArgs) -> Request {
    let options = args.until.iter().map(|minor| format!("-until={minor}")).collect();
    Request { command: "apply", planned_by: Some(&["plan"]), options }
}

/// Approved when it was saved.
async fn saved(plan: Plan, path: &Path, context: &Context) -> Result<Exit, Failure> {
    if !context.inputs.is_empty() && !plan.declared.has_sealed() {
        let message = "a saved plan holds the values of its variables: -var and -var-file have no place beside it";
        return Err(Failure::Usage(message.to_owned()));
    }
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
    let live = session::patiently(screen, &reporter, session.patience(), open).await;
    reporter.close();
    let live = live?;
    // A saved plan that was cut short no longer fits: what goes on is the spec.
    climb(context, &session, plan, live).await
}

async fn fresh(args: &ApplyArgs, context: &Context) -> Result<Exit, Failure> {
    let mut session = session::open(context)?;
    session.go_until(args.until);
    session::lock_for_run(context, &mut session, "apply")?;
    let Planned { mut plan, live } = super::plan::make(context, &session).await?;
    super::plan::stop_at(&mut plan, args.until)?;
    show(context, &plan);
    if plan.is_empty() && plan.later.is_empty() {
        let changed = session.approve_of(&live);
        if !changed.is_empty() {
            let names = changed.iter().map(MemberName::as_str).collect::<Vec<_>>().join(", ");
            say(
                context,
                format!(
                    "what {names} was started with is another than when it was last approved of: drift takes it as it is from now on"
                ),
            );
        }
    }
    if !plan.is_empty() && !args.auto_approve {
        approve::ask(context, &session, (&plan, &live), &request(args)).await?;
    }
    climb(context, &session, plan, live).await
}

fn show(context: &Context, plan: &Plan) {
    let screen = &context.screen;
    match screen.format {
        Format::Json => screen.out.write(&json_line(&plan_json(plan))),
        Format::Human => screen.out.write(&plan_text(plan, screen.style())),
    }
}

/// The plan, and then, one after the other, the rungs that it foresaw: each planned on a fresh look, under the one approval.
async fn climb(context: &Context, session: &Session, mut plan: Plan, mut live: Live) -> Result<Exit, Failure> {
    let signals = Signals::listen()?;
    let goal = plan.goal().clone();
    let began = Instant::now();
    let mut climbed = Climbed::default();
    loop {
        if plan.is_empty() {
            return Ok(Exit::Success);
        }
        let ending = run_one(context, session, &plan, live, &signals, climbed).await?;
        climbed = Climbed { rungs: climbed.rungs + 1, took: began.elapsed() };
        let (Ending::Succeeded, Some(next)) = (&ending, plan.later.first()) else {
            if ending == Ending::Succeeded && climbed.rungs > 1 {
                let took = Span::from(Duration::from_secs(climbed.took.as_secs()));
                say(context, format!("{} rungs to {goal} done in {took}", climbed.rungs));
            }
            return Ok(Exit::of(&ending));
        };
        let foreseen = next.to.clone();
        let soak = plan.declared.rollout.rung_soak;
        if !soak.is_zero() {
            say(context, format!("the rung to {foreseen} begins in {soak} (rung_soak)"));
            if let Some(signal) = signals.rest(soak.duration()).await {
                return Ok(Exit::of(&Ending::Interrupted { signal }));
            }
        }
        let Planned { plan: next, live: open } = super::plan::make(context, session).await?;
        (plan, live) = (next, open);
        plan.stop_at(goal.minor());
        if plan.summary.to != foreseen {
            live.close().await;
            return Err(another_way(&plan, &foreseen));
        }
        // Between two runs nothing is in hand.
        if let Some(signal) = signals.asked() {
            live.close().await;
            return Ok(Exit::of(&Ending::Interrupted { signal }));
        }
        match context.screen.format {
            Format::Json => show(context, &plan),
            Format::Human => context.screen.out.write(&rung_text(&plan, context.screen.style())),
        }
    }
}

/// Between runs.
fn say(context: &Context, text: String) {
    let reporter = context.screen.reporter(None);
    reporter.event(&Event::Notice { text });
    reporter.close();
}

/// Nobody has approved of this.
fn another_way(plan: &Plan, foreseen: &Version) -> Failure {
    Failure::Ruled {
        rule: CommandRule::Approved,
        message: format!(
            "the next rung was to lead to {foreseen}; by what is there now it leads to {}: nobody has approved that",
            plan.summary.to
        ),
        todo: vec!["`quorate plan` shows what is left; `quorate apply` goes on".to_owned()],
    }
}

/// One plan, from start to end.
pub(super) async fn perform(context: &Context, session: &Session, plan: &Plan, live: Live) -> Result<Exit, Failure> {
    if plan.is_empty() {
        return Ok(Exit::Success);
    }
    Ok(Exit::of(&run_one(context, session, plan, live, &Signals::listen()?, Climbed::default()).await?))
}

async fn run_one(
    context: &Context,
    session: &Session,
    plan: &Plan,
    live: Live,
    signals: &Signals,
    climbed: Climbed,
) -> Result<Ending, Failure> {
    let again = again::finish(context, plan, &session.sensitive);
    let reporter = context.screen.reporter(Some((plan, again.clone())));
    reporter.goes_on_after(climbed);
    let result = session::execute(session, (plan, &again), &live, signals, &|event| reporter.event(&event)).await;
    signals.run_is_over();
    live.close().await;
    // Before an error is shown as well: it must not be drawn over.
    reporter.close();
    let ran = result?;
    let summary = reporter.finish(&ran.ending);
    report::after(context, session, &ran, summary.as_ref(), again);
    Ok(ran.ending)
}
