//! The path of every change to a cluster: plan, approve, execute.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use parking_lot::Mutex;

use super::frontend::{ApplyError, ApplyProgress, Approval, Completed, Frontend};
use super::run::Executor;
use super::upgrade_path::stop_at;
use crate::execute::StopSignal;
use crate::journal::Ending;
use crate::plan::changes::missing_parts;
use crate::plan::model::{Kind, Plan};
use crate::plan::steps::hooks;
use crate::session::base::{Events, SessionError};
use crate::session::observation::{Live, Observer};
use crate::session::planning::{Planned, Planner};
use crate::session::stored::ClusterHistory;
use crate::units::{MemberName, RuleId};

/// Each part may hide others: the unit names the options, and those name the certificates. One more round finds nothing left.
const MAX_INSTALLATIONS: usize = 4;

/// Takes the plans of one command through approval and execution, and shows them on a frontend.
pub(crate) struct Change<'a, F> {
    pub(in crate::session) planner: &'a Planner<'a>,
    pub(in crate::session) observer: &'a Observer<'a>,
    pub(in crate::session) history: ClusterHistory<'a>,
    pub(in crate::session) frontend: &'a F,
    /// The rules of the decisions that the user has accepted.
    accepted: Mutex<BTreeSet<RuleId>>,
}

impl<'a, F: Frontend> Change<'a, F> {
    pub(crate) fn new(planner: &'a Planner<'a>, frontend: &'a F, accepted: BTreeSet<RuleId>) -> Self {
        Self { planner, observer: &planner.observer, history: planner.history, frontend, accepted: accepted.into() }
    }

    /// Accepts these decisions in every plan of this change.
    pub(crate) fn accept_decisions(&self, rules: impl IntoIterator<Item = impl Into<RuleId>>) {
        self.accepted.lock().extend(rules.into_iter().map(Into::into));
    }

    pub(super) fn record_accepted(&self, plan: &mut Plan) {
        plan.accept(&self.accepted.lock());
    }

    /// Plans what the spec declares, asks for approval once, and executes the plan and its later rungs.
    pub(crate) async fn apply(&self, replace: &[MemberName]) -> Result<Ending, F::Error> {
        let Self { planner, observer, history, frontend, .. } = self;
        let plan =
            async || frontend.show_planning(async |events| planner.plan_apply(replace, Vec::new(), events).await).await;
        let mut planned = match self.install_missing_parts(plan).await? {
            ControlFlow::Continue(planned) => planned,
            ControlFlow::Break(ending) => return Ok(ending),
        };
        stop_at(&mut planned.plan, planner.until)?;
        frontend.show_planning(async |_| history.attach_rehearsal(&mut planned.plan)).await?;
        self.record_accepted(&mut planned.plan);
        frontend.report(ApplyProgress::Planned(&planned.plan));
        if planned.plan.is_empty() && planned.plan.later.is_empty() {
            history.conclude_runs(&planned.live.observation.inventory);
            observer.mark_hosts(&planned.live, &[], &|_| ()).await;
            if history.baseline().is_some_and(|baseline| baseline.setup_changed_by.is_some()) {
                let live = &planned.live;
                let renew = async |events: Events<'_>| {
                    Box::pin(Executor::new(observer).renew_setup(live, Some(&live.observation.inventory), events))
                        .await;
                    Ok(())
                };
                frontend.show_planning(renew).await?;
            }
        }
        self.obtain_approval(&planned).await?;
        self.apply_approved(planned).await
    }

    /// Executes the plans that only install missing parts, each after its own approval, and returns the first other one.
    pub(in crate::session) async fn install_missing_parts(
        &self,
        plan: impl AsyncFn() -> Result<Planned, F::Error>,
    ) -> Result<ControlFlow<Ending, Planned>, F::Error> {
        for _ in 0..MAX_INSTALLATIONS {
            let planned = plan().await?;
            if planned.plan.kind != Kind::InstallMissing || planned.plan.is_empty() {
                return Ok(ControlFlow::Continue(planned));
            }
            let ending = Box::pin(self.apply_once(planned)).await?;
            if ending != Ending::Succeeded || self.frontend.is_dry_run() {
                return Ok(ControlFlow::Break(ending));
            }
        }
        self.frontend.show_planning(async |_| Err(SessionError::Refused(missing_parts::removed_again()))).await
    }

    /// Asks for approval of a plan that has no later rungs, such as a restart or a rollback, and executes it.
    pub(crate) async fn apply_once(&self, mut planned: Planned) -> Result<Ending, F::Error> {
        self.record_accepted(&mut planned.plan);
        self.frontend.report(ApplyProgress::Planned(&planned.plan));
        if planned.plan.is_empty() || self.frontend.is_dry_run() {
            return Ok(Ending::Succeeded);
        }
        self.obtain_approval(&planned).await?;
        self.ask_before_job(&planned.plan, &planned.live).await?;
        self.run_and_tell_clients(planned).await
    }

    pub(super) async fn ask_before_job(&self, plan: &Plan, live: &Live) -> Result<(), F::Error> {
        if !hooks::before_job(plan).is_empty() {
            let executor = Executor::new(self.observer);
            self.frontend.show_planning(async |events| executor.ask_hooks(plan, live, events).await).await?;
        }
        Ok(())
    }

    async fn obtain_approval(&self, Planned { plan, live }: &Planned) -> Result<(), F::Error> {
        if plan.is_empty() || self.frontend.approve(plan)? == Approval::InAdvance {
            return Ok(());
        }
        self.accept_decisions(plan.open_rules());
        self.frontend.show_planning(async |_| live.require_not_overtaken().await).await?;
        let differences = self.planner.changed_since(plan, live).await;
        if differences.is_empty() { Ok(()) } else { Err(ApplyError::Changed(differences).into()) }
    }

    /// Executes one approved plan, and closes its connections.
    pub(super) async fn run_plan(
        &self,
        plan: &Plan,
        live: Live,
        completed: Completed,
        stop: StopSignal,
    ) -> Result<Ending, F::Error> {
        let mut plan = plan.clone();
        self.record_accepted(&mut plan);
        let plan = &plan;
        let run = async |events: Events<'_>| {
            let executor = Executor::new(self.observer);
            let mut ran = match plan.kind {
                Kind::Restore => executor.execute_restore(plan, &live, stop, events).await,
                Kind::RestoreKeys => executor.execute_key_restore(plan, &live, stop, events).await,
                _ => executor.execute(plan, &live, stop, events).await,
            };
            self.frontend.report(ApplyProgress::RunEnded);
            if let Ok(ran) = &mut ran {
                ran.require_serving(plan);
                self.observer.diagnose_failure(plan, &live, self.planner.until, &mut ran.ending).await;
            }
            live.close().await;
            ran
        };
        Ok(self.frontend.show_run(plan, completed, run).await?.ending)
    }
}
