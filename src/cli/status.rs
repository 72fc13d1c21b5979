//! `quorate status`: shows the current state of the cluster.

use super::again;
use super::args::StatusArgs;
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::session;
use crate::view::{active_run_text, json_line, status_json, status_text, verbose_status_text};

pub fn run(args: &StatusArgs, context: &Context) -> Result<Exit, Failure> {
    if args.fleet.is_fleet(context)? {
        return super::fleet::status::run(&args.fleet, context);
    }
    let session = session::open(context)?.with_short_timeout();
    let reporter = context.screen.reporter(None);
    let observation =
        session::with_wait_notice(&context.screen, &reporter, session.describe_timeouts(), session::status(&session));
    let observed = super::runtime()?.block_on(observation);
    reporter.close();
    let mut status = observed?;
    again::in_findings(context, &mut status.wrong, &session.sensitive);
    let screen = &context.screen;
    if let (Format::Human, Some(run)) = (screen.format, &status.under_way) {
        screen.err.write(&active_run_text(run, screen.err_terminal.style));
    }
    screen.out.write(&match screen.format {
        Format::Json => json_line(&status_json(&status)),
        Format::Human if screen.verbose => verbose_status_text(&status, screen.style()),
        Format::Human => status_text(&status, screen.style()),
    });
    Ok(if status.is_healthy() { Exit::Success } else { Exit::Found })
}
