//! One round of maintenance: checks the clusters in parallel, and then changes them one at a time, so that two runs never meet on
//! a shared host.

use std::time::Instant;

use crate::cli::approve::ApprovalRequest;
use crate::cli::fleet::driver::{Driver, READS};
use crate::cli::fleet::report::Report;
use crate::cli::frontend::TerminalFrontend;
use crate::cli::prelude::*;
use crate::cli::signals::Signals;
use crate::journal::Ending;
use crate::plan::unattended::{Agenda, Chore, DueChore, Hindrance};
use crate::session::Session;
use crate::session::fleet::waves::Skip;
use crate::session::fleet::{Fleet, Selected, pool};
use crate::session::frontend::Frontend as _;
use crate::session::maintain::{Cadence, MaintenanceCheck};
use crate::view::fleet::{Outcome, Row};
use crate::view::upkeep::maintenance_row;

pub(super) struct Round<'a> {
    pub driver: Driver<'a>,
    pub signals: Signals,
    pub request: ApprovalRequest,
    pub cadence: Cadence,
    pub is_fleet: bool,
}

/// What a round finds and does in one cluster.
pub(super) struct Visit<'f> {
    pub selected: &'f Selected,
    check: MaintenanceCheck,
    pub done: Vec<DueChore>,
    pub failed: Vec<Chore>,
    /// Set if something has gone wrong, or the cluster was skipped.
    report: Option<Report>,
}

impl Visit<'_> {
    fn agenda(&self) -> Option<&Agenda> {
        match &self.check {
            MaintenanceCheck::Agenda(agenda) => Some(agenda),
            MaintenanceCheck::NotDeclared | MaintenanceCheck::RunUnderWay { .. } => None,
        }
    }

    fn due(&self, chore: Chore) -> Option<&DueChore> {
        self.agenda()?.due.iter().find(|due| due.chore == chore)
    }

    pub fn pending(&self) -> Vec<Chore> {
        let needed = self.agenda().into_iter().flat_map(|agenda| agenda.due.iter().chain(&agenda.waiting));
        needed.filter(|due| !self.done.contains(due)).map(|due| due.chore).collect()
    }

    /// Whether the same chore may go wrong in the clusters of later waves, as after a bad patch.
    fn holds_later_waves(&self, chore: Chore) -> bool {
        let is_warning = |hindrance: &Hindrance| match hindrance {
            Hindrance::FailedBefore { chore: failed, .. } => *failed == chore,
            Hindrance::Fault { .. } | Hindrance::NotServing(_) => chore == Chore::Reboot,
            _ => false,
        };
        self.failed.contains(&chore) || self.agenda().is_some_and(|agenda| agenda.hindrances.iter().any(is_warning))
    }

    pub fn into_report(self) -> Report {
        let row = || maintenance_row(&self.selected.cluster.name, &self.done, &self.check);
        let mut report = self.report.unwrap_or_else(|| Report::new(row(), String::new()));
        report.row.wave = self.selected.wave.0;
        report
    }
}

impl Round<'_> {
    /// The most urgent chore is done in all clusters before the next one begins.
    pub fn run<'f>(&self, fleet: &'f Fleet) -> Vec<Visit<'f>> {
        let selected: Vec<&Selected> = fleet.clusters.iter().collect();
        let mut visits = pool::each(&selected, self.driver.parallelism(READS), |selected| self.check(fleet, selected));
        visits.sort_by_key(|visit| visit.selected.wave);
        for chore in Chore::ALL {
            let mut blocker: Option<&Selected> = None;
            for visit in &mut visits {
                // A repair and a renewal cannot wait for another cluster.
                let waits = matches!(chore, Chore::Defrag | Chore::Reboot);
                let earlier = blocker.filter(|blocker| waits && blocker.wave < visit.selected.wave);
                let skip = earlier.map(|earlier| Skip::EarlierWave(earlier.cluster.name.clone()));
                self.visit(fleet, visit, chore, skip);
                if visit.holds_later_waves(chore) {
                    blocker = blocker.or(Some(visit.selected));
                }
            }
        }
        visits
    }

    fn context_of(&self, selected: &Selected) -> Context {
        let mut context = self.driver.context.clone();
        if self.is_fleet {
            context.cluster = Some(selected.cluster.name.to_string());
            context.screen.label = Some(selected.cluster.name.clone());
        }
        context
    }

    fn check<'f>(&self, fleet: &Fleet, selected: &'f Selected) -> Visit<'f> {
        let (name, session) = (&selected.cluster.name, fleet.session(selected));
        let mut visit = Visit {
            selected,
            check: MaintenanceCheck::NotDeclared,
            done: Vec::new(),
            failed: Vec::new(),
            report: None,
        };
        if let Some(signal) = self.signals.requested() {
            visit.report = Some(Report::new(Row::of_skip(name, &Skip::Signal(signal)), String::new()));
            return visit;
        }
        let checking =
            async { session.check_maintenance(self.cadence).await.map_err(|error| session_failure(error, &session)) };
        match self.driver.run(checking) {
            Ok(check) => visit.check = check,
            Err(failure) => {
                visit.report = Some(Report::of_failure(name, failure, &self.context_of(selected), &session.sensitive))
            }
        }
        visit
    }

    fn visit(&self, fleet: &Fleet, visit: &mut Visit<'_>, chore: Chore, skip: Option<Skip>) {
        // A refusal has changed nothing, so it does not keep the other chores from being done.
        let has_failed = visit.report.as_ref().is_some_and(|report| report.row.outcome == Outcome::Failed);
        let Some(due) = visit.due(chore).filter(|_| !has_failed).cloned() else { return };
        let name = &visit.selected.cluster.name;
        if let Some(skip) = self.signals.requested().map(Skip::Signal).or(skip) {
            visit.report.get_or_insert_with(|| Report::new(Row::of_skip(name, &skip), String::new()));
            return;
        }
        let (mut session, context) = (fleet.session(visit.selected), self.context_of(visit.selected));
        if let Err(failure) = self.driver.run(Box::pin(self.perform(&context, &mut session, due, visit))) {
            visit.failed.push(chore);
            visit.report = Some(Report::of_failure(name, failure, &context, &session.sensitive));
        }
    }

    async fn perform(
        &self,
        context: &Context,
        session: &mut Session,
        due: DueChore,
        visit: &mut Visit<'_>,
    ) -> Result<(), Failure> {
        session.lock_wait.stop = Some(self.signals.stop());
        session::lock_for_run(context, session, self.request.command)?;
        let terminal = TerminalFrontend::new(context, session, Some(&self.request)).with_signals(&self.signals);
        let planned = match terminal
            .show_planning(async |events| session.plan_chore(due.chore, self.cadence, events).await)
            .await?
        {
            Ok(planned) => planned,
            Err(agenda) => {
                visit.check = MaintenanceCheck::Agenda(agenda);
                return Ok(());
            }
        };
        let (plan, started) = (planned.plan.clone(), Instant::now());
        match (session.apply_once(planned, &terminal).await?, &mut visit.check) {
            (Ending::Succeeded, _) => visit.done.push(due),
            (Ending::WindowClosed { .. }, MaintenanceCheck::Agenda(agenda)) => {
                agenda.waiting.push(DueChore { members: Vec::new(), ..due });
                agenda.waiting.extend(agenda.due.extract_if(.., |later| later.chore > due.chore));
            }
            (ending, _) => {
                visit.failed.push(due.chore);
                visit.report = Some(Report::new(Row::of_run(&plan, &ending, started.elapsed()), String::new()));
            }
        }
        Ok(())
    }
}
