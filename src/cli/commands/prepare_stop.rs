//! `quorate prepare-stop`: answers whether another tool may stop a member now.

use std::time::{Duration, Instant};

use clap::Args;

use crate::cli::args::{AcceptOptions, CommonOptions};
use crate::cli::command::{Example, SpecCommand, example};
use crate::cli::context::Context;
use crate::cli::exit::Exit;
use crate::cli::failure::{Failure, session_failure};
use crate::cli::session;
use crate::cli::session::runtime;
use crate::session::prepare_stop::prepare_member_stop;
use crate::session::{ClusterHistory, LockFor, Observer, Planner, Session};
use crate::units::{MemberName, Span};
use crate::view::output::Output;
use crate::view::upkeep::{holds_text, stop_prepared_text};

const RETRY_DELAY: Duration = Duration::from_secs(2);
const RELEASE_TIMEOUT: Duration = Duration::from_secs(60);
const REPORT_INTERVAL: Duration = Duration::from_secs(30);

/// Move leadership away from a member, and succeed only if it can stop now.
#[derive(Debug, Args)]
pub(in crate::cli) struct PrepareStopArgs {
    /// The member's name in the spec, or its address.
    #[arg(value_name = "MEMBER")]
    member: String,
    /// Keep trying for this long, such as 10m.
    #[arg(long, value_name = "DURATION")]
    wait: Option<Span>,
    /// Say no to every other member for this long, even once this one is back. By default, for 10m or until then.
    #[arg(long, value_name = "DURATION")]
    reserve: Option<Span>,
    /// Only end the member's reservation.
    #[arg(long, conflicts_with = "reserve")]
    release: bool,
    #[command(flatten)]
    accept: AcceptOptions,
    #[command(flatten)]
    common: CommonOptions,
}

impl SpecCommand for PrepareStopArgs {
    const EXAMPLES: &[Example] = &[
        example("quorate prepare-stop m2", "Exit with 0 only if the cluster can do without m2."),
        example("quorate prepare-stop -wait=10m m2", "Wait until the previous member is back and has caught up."),
        example(
            "quorate prepare-stop -reserve=30m m2",
            "Keep every other member from stopping, also after m2 has restarted.",
        ),
        example("quorate prepare-stop -release m2", "End that reservation, once m2 is back."),
    ];
    const DOES_WORK: bool = true;

    fn run(&self, context: &Context) -> Result<Exit, Failure> {
        runtime()?.block_on(prepare(self, context))
    }
}

async fn prepare(args: &PrepareStopArgs, context: &Context) -> Result<Exit, Failure> {
    let mut session = session::open(context)?;
    let member = find_member(&session.cluster, &args.member)?;
    if args.release {
        // Other callers hold the lock for a moment each time that they ask.
        let lock_timeout = args.wait.map_or(RELEASE_TIMEOUT, Span::duration);
        session::lock(&Context { lock_timeout, ..context.clone() }, &mut session, "prepare-stop", LockFor::Task)?;
        ClusterHistory::new(&session).release(&member)?;
        return show_holds(context, &session);
    }
    let started = Instant::now();
    let mut next_report = Duration::ZERO;
    let (leader, reservation) = loop {
        let attempt = match session::lock(context, &mut session, "prepare-stop", LockFor::Task) {
            Ok(()) => {
                let planner = Planner::new(Observer::new(&session));
                prepare_member_stop(&planner, &member, args.reserve, &context.accepted)
                    .await
                    .map_err(|error| session_failure(error, &session.cluster))
            }
            Err(locked) => Err(locked),
        };
        // The command that repairs the cluster needs the lock.
        session.unlock();
        let failure = match attempt {
            Ok(prepared) => break prepared,
            Err(failure) if started.elapsed() >= args.wait.unwrap_or_default().duration() => return Err(failure),
            Err(failure) => failure,
        };
        if started.elapsed() >= next_report {
            context.screen.notice(format!("{member} cannot stop yet: {}", failure.summarize().observed));
            next_report += REPORT_INTERVAL;
        }
        tokio::time::sleep(RETRY_DELAY).await;
    };
    let leader = leader.as_ref();
    let reservation = &reservation;
    let result = Output::StopPrepared { cluster: &session.cluster.name, member: &member, leader, reservation };
    context.screen.show(&result, |style| stop_prepared_text(&member, leader, reservation, style));
    Ok(Exit::Success)
}

pub(super) fn find_member(cluster: &crate::spec::model::Cluster, given: &str) -> Result<MemberName, Failure> {
    let named = cluster.members.iter().find(|member| member.name.as_str() == given);
    let at_address: Vec<_> = cluster.members.iter().filter(|member| member.address == given).collect();
    match (named, at_address.as_slice()) {
        (Some(member), _) | (None, &[member]) => Ok(member.name.clone()),
        _ => {
            let names = crate::units::listed(cluster.members.iter().map(|member| member.name.as_str()));
            Err(Failure::Usage(format!(
                "{given:?} does not name one member of cluster {}, which has {names}",
                cluster.name
            )))
        }
    }
}

/// Shows the holds in the state, as they are now.
pub(super) fn show_holds(context: &Context, session: &Session) -> Result<Exit, Failure> {
    let cluster = &session.cluster.name;
    let holds = &ClusterHistory::new(session).stored_holds()?;
    context.screen.show(&Output::Holds { cluster, holds }, |style| holds_text(cluster, holds, style));
    Ok(Exit::Success)
}
