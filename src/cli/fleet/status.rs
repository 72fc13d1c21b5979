//! `quorate status` on many clusters.

use super::args::FleetOptions;
use super::driver::{Driver, READS};
use super::report::{self, Report};
use crate::cli::context::{Context, Format};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::{again, session};
use crate::session::fleet::pool;
use crate::view::fleet::{FleetCommand, Row};
use crate::view::{json_line, status_json, status_text, verbose_status_text};

pub(in crate::cli) fn run(options: &FleetOptions, context: &Context) -> Result<Exit, Failure> {
    let fleet = super::open(options, context)?;
    let driver = Driver::new(context, options, fleet.clusters.iter().map(|selected| &selected.cluster))?;
    let (screen, progress) = (&context.screen, driver.progress(fleet.clusters.len()));
    let reports = pool::each(&fleet.clusters, driver.parallelism(READS), |selected| {
        let name = &selected.cluster.name;
        progress.start(name);
        let (session, context) = (fleet.session(selected).with_short_timeout(), driver.context_of(name, &progress));
        let report = match driver.run(session::status(&session)) {
            Ok(mut status) => {
                again::in_findings(&context, &mut status.wrong, &session.sensitive);
                let out = match screen.format {
                    Format::Json => json_line(&status_json(&status)),
                    Format::Human if screen.verbose => verbose_status_text(&status, screen.style()),
                    Format::Human if status.is_healthy() => String::new(),
                    Format::Human => status_text(&status, screen.style()),
                };
                Report::new(Row::of_status(&status), out)
            }
            Err(failure) => Report::of_failure(name, failure, &context, &session.sensitive),
        };
        report.finished(&progress, screen)
    });
    Ok(report::exit_of(&report::show(screen, FleetCommand::Status, reports, None)))
}
