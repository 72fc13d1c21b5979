//! `quorate backup` on many clusters. A backup disrupts no member, so waves and shared hosts do not apply.

use super::args::FleetOptions;
use super::driver::{Driver, RUNS};
use super::report::{self, Report};
use crate::cli::context::{Context, Format};
use crate::cli::exit::Exit;
use crate::cli::failure::Failure;
use crate::cli::{backup, session};
use crate::journal::Ending;
use crate::session::fleet::pool;
use crate::session::fleet::waves::Skip;
use crate::view::fleet::{FleetCommand, Outcome, Row, cluster_heading};
use crate::view::{backup_json, json_line, unexpected_text};

pub(in crate::cli) fn run(options: &FleetOptions, context: &Context) -> Result<Exit, Failure> {
    let fleet = super::open(options, context)?;
    let driver = Driver::new(context, options, fleet.clusters.iter().map(|selected| &selected.cluster))?;
    let signals = driver.listen()?;
    let (screen, progress) = (&context.screen, driver.progress(fleet.clusters.len()));
    let reports = pool::each(&fleet.clusters, driver.parallelism(RUNS), |selected| {
        let name = &selected.cluster.name;
        if let Some(signal) = signals.requested() {
            return Report::new(Row::of_skip(name, &Skip::Signal(signal)), String::new()).finished(&progress, screen);
        }
        progress.start(name);
        let (mut session, context) = (fleet.session(selected), driver.context_of(name, &progress));
        let reporter = context.screen.reporter(None);
        let taken = driver.run(async {
            session::lock_for_run(&context, &mut session, "backup")?;
            // The table has what a person needs from the events.
            let events = |event| {
                if screen.format == Format::Json {
                    reporter.event(&event);
                }
            };
            backup::take(&context, &session, &signals, &events).await
        });
        let report = match taken {
            Ok((backup, unexpected)) => {
                let out = match screen.format {
                    Format::Json => json_line(&backup_json(&backup)),
                    Format::Human if unexpected.is_empty() => String::new(),
                    Format::Human => {
                        cluster_heading(name, screen.style()) + &unexpected_text(&unexpected, screen.style())
                    }
                };
                Report::new(Row::of_backup(&backup), out)
            }
            Err(failure) => {
                let mut report = Report::of_failure(name, failure, &context, &session.sensitive);
                if signals.requested().is_some() {
                    report.row.outcome = Outcome::Interrupted;
                }
                report
            }
        };
        report.finished(&progress, screen)
    });
    let rows = report::show(screen, FleetCommand::Backup, reports, None);
    Ok(signals.requested().map_or_else(|| report::exit_of(&rows), |signal| Exit::of(&Ending::Interrupted { signal })))
}
