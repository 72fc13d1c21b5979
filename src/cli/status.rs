//! `quorate status`: shows the current state of the cluster.

use super::again;
use super::context::{Context, Format};
use super::exit::Exit;
use super::failure::Failure;
use super::session;
use crate::view::{json_line, status_json, status_text, under_way_text, verbose_status_text};

pub fn run(context: &Context) -> Result<Exit, Failure> {
    let session = session::open(context)?.in_a_hurry();
    let reporter = context.screen.reporter(None);
    let look = session::patiently(&context.screen, &reporter, session.patience(), session::status(&session));
    let looked = super::runtime()?.block_on(look);
    reporter.close();
    let mut status = looked?;
    again::in_findings(context, &mut status.wrong, &session.sensitive);
    let screen = &context.screen;
    if let (Format::Human, Some(run)) = (screen.format, &status.under_way) {
        screen.err.write(&under_way_text(run, screen.err_terminal.style));
    }
    screen.out.write(&match screen.format {
        Format::Json => json_line(&status_json(&status)),
        Format::Human if screen.verbose => verbose_status_text(&status, screen.style()),
        Format::Human => status_text(&status, screen.style()),
    });
    Ok(if status.is_well() { Exit::Success } else { Exit::Found })
}
