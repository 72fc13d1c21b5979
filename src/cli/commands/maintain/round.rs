//! One round of maintenance: checks the clusters in parallel, and then changes them one at a time, so that two runs never meet on
//! a shared host.

use std::sync::Mutex;
use std::sync::PoisonError;
use std::time::Instant;

use super::visit::Visit;
use crate::cli::approve::ApprovalRequest;
use crate::cli::fleet::driver::Driver;
use crate::cli::fleet::driver::READS;
use crate::cli::fleet::report::Report;
use crate::cli::fleet::sweep::show_troubles;
use crate::cli::frontend::TerminalFrontend;
use crate::cli::command::Command;
use crate::cli::command::Subcommands;
use crate::cli::context::Context;
use crate::cli::failure::Failure;
use crate::cli::failure::session_failure;
use crate::cli::session;
use crate::cli::signals::Signals;
use crate::journal::Ending;
use crate::plan::rules::PlanRule;
use crate::plan::unattended::Agenda;
use crate::plan::unattended::Cadence;
use crate::plan::unattended::Chore;
use crate::plan::unattended::Delay;
use crate::plan::unattended::DueChore;
use crate::session::Session;
use crate::session::fleet::Fleet;
use crate::session::fleet::Selected;
use crate::session::fleet::pool;
use crate::session::fleet::waves::Skip;
use crate::session::frontend::Frontend as _;
use crate::session::maintain::MaintenanceCheck;
use crate::view::fleet::Outcome;
use crate::view::fleet::Row;
use crate::view::health::notice::JobNotice;
use crate::view::upkeep::maintenance_row;
use crate::watch::jobs::JobNotifier;

pub(super) struct Round<'a> {
    pub driver: Driver<'a>,
    pub signals: Signals,
    pub request: ApprovalRequest,
    pub cadence: Cadence,
    pub notifier: Mutex<JobNotifier>,
    pub is_fleet: bool,
}

/// What has become of a chore that was due.
enum Attempt {
    NoLongerDue,
    Done(DueChore),
    /// Nothing is wrong, and the rest is tried again in the next round.
    Yielded(DueChore, Delay),
    Failed(Box<Report>),
}

impl Round<'_> {
    /// The most urgent chore is done in all clusters before the next one begins.
    pub fn run<'f>(&self, fleet: &'f Fleet) -> Vec<Visit<'f>> {
        let selected: Vec<&Selected> = fleet.clusters.iter().collect();
        let mut visits = pool::each(&selected, self.driver.parallelism(READS), |selected| {
            let mut visit = Visit::new(selected);
            self.check(fleet, &mut visit);
            visit
        });
        visits.sort_by_key(|visit| visit.selected.wave);
        for chore in Chore::ALL {
            let mut blocker: Option<&Selected> = None;
            for visit in &mut visits {
                let earlier = blocker.filter(|blocker| blocker.wave < visit.selected.wave);
                self.visit(fleet, visit, chore, earlier);
                if visit.holds_later_waves(chore) {
                    blocker = blocker.or(Some(visit.selected));
                }
            }
        }
        visits.iter().for_each(|visit| self.notify_of_rest(visit));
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

    fn check(&self, fleet: &Fleet, visit: &mut Visit<'_>) {
        let name = &visit.selected.cluster.name;
        let session = fleet.session(visit.selected);
        if let Some(signal) = self.signals.requested() {
            visit.report.get_or_insert_with(|| Report::new(Row::of_skip(name, &Skip::Signal(signal)), String::new()));
            return;
        }
        let checking =
            async { session.check_maintenance(self.cadence).await.map_err(|error| session_failure(error, &session)) };
        match self.driver.run(checking) {
            Ok(check) => visit.check = Some(check),
            Err(failure) => {
                let context = self.context_of(visit.selected);
                visit.check = None;
                visit.report = Some(Report::of_failure(name, failure, &context, &session.sensitive));
            }
        }
    }

    /// `earlier` is a cluster of an earlier wave that still needs the chore.
    fn visit(&self, fleet: &Fleet, visit: &mut Visit<'_>, chore: Chore, earlier: Option<&Selected>) {
        let Some(due) = visit.due(chore) else { return };
        let name = &visit.selected.cluster.name;
        let wave = earlier.filter(|_| due.waits_for_earlier_waves());
        let wave = wave.map(|earlier| Skip::EarlierWave(earlier.cluster.name.clone()));
        if let Some(skip) = self.signals.requested().map(Skip::Signal).or(wave) {
            visit.report.get_or_insert_with(|| Report::new(Row::of_skip(name, &skip), String::new()));
            return;
        }
        let row_of = |done: &[DueChore], agenda| maintenance_row(name, done, &MaintenanceCheck::Agenda(agenda));
        match self.attempt(fleet, visit, chore) {
            Attempt::NoLongerDue => {}
            Attempt::Done(done) => {
                self.notify(visit, Some(chore), &row_of(std::slice::from_ref(&done), Agenda::default()));
                visit.done.push(done);
                if chore == Chore::Finish {
                    // The other chores have waited for this one.
                    self.check(fleet, visit);
                }
            }
            Attempt::Yielded(rest, delay) => {
                let waiting = vec![(rest.clone(), delay.clone())];
                self.notify(visit, Some(chore), &row_of(&[], Agenda { waiting, ..Agenda::default() }));
                if rest.members.is_empty() {
                    // The run may have yielded after the hooks that take a member out of service.
                    self.check(fleet, visit);
                    self.visit(fleet, visit, Chore::Finish, None);
                }
                visit.postpone(rest, delay);
            }
            Attempt::Failed(report) => {
                self.notify(visit, Some(chore), &report.row);
                visit.failed.push(chore);
                if chore == Chore::Finish && report.row.outcome == Outcome::Failed && report.row.error.is_none() {
                    // Nothing has changed: the turn is still owed.
                    visit.keep_owed();
                } else {
                    visit.report = Some(*report);
                }
            }
        }
    }

    fn attempt(&self, fleet: &Fleet, visit: &mut Visit<'_>, chore: Chore) -> Attempt {
        let mut session = fleet.session(visit.selected);
        let context = self.context_of(visit.selected);
        self.driver.run(Box::pin(self.perform(&context, &mut session, chore, visit))).unwrap_or_else(|failure| {
            let report = Report::of_failure(&session.cluster.name, failure, &context, &session.sensitive);
            Attempt::Failed(Box::new(report))
        })
    }

    async fn perform(
        &self,
        context: &Context,
        session: &mut Session,
        chore: Chore,
        visit: &mut Visit<'_>,
    ) -> Result<Attempt, Failure> {
        session.lock_wait.stop = Some(self.signals.stop());
        session::lock_for_run(context, session, self.request.command)?;
        let terminal = TerminalFrontend::new(context, session, Some(&self.request)).with_signals(&self.signals);
        let (planned, agenda) =
            terminal.show_planning(async |events| session.plan_chore(chore, self.cadence, events).await).await?;
        visit.check = Some(MaintenanceCheck::Agenda(agenda));
        let (Some(planned), Some(due)) = (planned, visit.due(chore).cloned()) else { return Ok(Attempt::NoLongerDue) };
        let plan = planned.plan.clone();
        let started = Instant::now();
        let rest = DueChore::new(chore, Vec::new());
        Ok(match session.apply_once(planned, &terminal).await {
            Ok(Ending::Succeeded) => Attempt::Done(due),
            Ok(Ending::WindowClosed { .. }) => Attempt::Yielded(rest, Delay::Window),
            Ok(Ending::Postponed { reason, .. }) => Attempt::Yielded(rest, Delay::Postponed { reason }),
            Ok(ending) => {
                Attempt::Failed(Box::new(Report::new(Row::of_run(&plan, &ending, started.elapsed()), String::new())))
            }
            // A repair or an urgent renewal that is vetoed needs a person.
            Err(failure) if let Some(reason) = veto_in(&failure).filter(|_| due.waits_for_earlier_waves()) => {
                Attempt::Yielded(due, Delay::Postponed { reason })
            }
            Err(failure) => return Err(failure),
        })
    }

    /// A person at the terminal needs no notification.
    fn notify(&self, visit: &Visit<'_>, task: Option<Chore>, row: &Row) {
        if self.cadence != Cadence::Attended {
            let mut notifier = self.notifier.lock().unwrap_or_else(PoisonError::into_inner);
            let sending = notifier.notify(&visit.selected.drift, JobNotice::new(task, row));
            show_troubles(&self.driver.runtime.block_on(sending), &self.driver.context.screen);
        }
    }

    /// Notifies of what is left to a person, and resolves the alerts that no longer apply.
    fn notify_of_rest(&self, visit: &Visit<'_>) {
        let row = match (&visit.check, &visit.report) {
            (None, Some(report)) => report.row.clone(),
            (Some(MaintenanceCheck::Agenda(Agenda { hindrances, .. })), _) => {
                let agenda = Agenda { hindrances: hindrances.clone(), ..Agenda::default() };
                maintenance_row(&visit.selected.cluster.name, &[], &MaintenanceCheck::Agenda(agenda))
            }
            _ => visit.row(),
        };
        match row.outcome {
            // Nothing new is known.
            Outcome::Skipped => return,
            Outcome::Blocked | Outcome::Failed | Outcome::Refused => self.notify(visit, None, &row),
            _ => {}
        }
        let mut notifier = self.notifier.lock().unwrap_or_else(PoisonError::into_inner);
        let sending = notifier.end_round(&visit.selected.drift, &visit.selected.cluster.name);
        show_troubles(&self.driver.runtime.block_on(sending), &self.driver.context.screen);
    }
}

fn veto_in(failure: &Failure) -> Option<String> {
    let Failure::Refused { refusals, .. } = failure else { return None };
    refusals.iter().find(|refusal| refusal.is(PlanRule::NotVetoed)).map(|veto| veto.seen.clone())
}
