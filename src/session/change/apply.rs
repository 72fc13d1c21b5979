//! The path of every change to a cluster: plan, approve, execute.

use std::ops::ControlFlow;

use super::frontend::{ApplyError, ApplyProgress, Approval, Completed, Frontend};
use super::upgrade_path::stop_at;
use crate::execute::StopSignal;
use crate::journal::Ending;
use crate::plan::changes::missing_parts;
use crate::plan::model::{Kind, Plan};
use crate::plan::steps::hooks;
use crate::session::base::context::{Events, Session};
use crate::session::base::error::SessionError;
use crate::session::observation::observe::Live;
use crate::session::planning::plan::Planned;
use crate::units::MemberName;

/// Each part may hide others: the unit names the options, and those name the certificates. One more round finds nothing left.
const MAX_INSTALLATIONS: usize = 4;

impl Session {
    /// Plans what the spec declares, asks for approval once, and executes the plan and its later rungs.
    pub(crate) async fn apply<F: Frontend>(&self, replace: &[MemberName], frontend: &F) -> Result<Ending, F::Error> {
        let plan = async || frontend.show_planning(async |events| self.plan_apply(replace, events).await).await;
        let mut planned = match self.install_missing_parts(plan, frontend).await? {
            ControlFlow::Continue(planned) => planned,
            ControlFlow::Break(ending) => return Ok(ending),
        };
        stop_at(&mut planned.plan, self.until)?;
        frontend.show_planning(async |_| self.attach_rehearsal(&mut planned.plan)).await?;
        self.record_accepted(&mut planned.plan);
        frontend.report(ApplyProgress::Planned(&planned.plan));
        if planned.plan.is_empty() && planned.plan.later.is_empty() {
            let changed = self.accept_baseline(&planned.live);
            if self.accept_baseline_after_damage() {
                frontend.report(ApplyProgress::BaselineReplaced);
            }
            self.mark_hosts(&planned.live, &|_| ()).await;
            if !changed.is_empty() || self.baseline().is_some_and(|baseline| baseline.setup_changed_by.is_some()) {
                let live = &planned.live;
                let renew = async |events: Events<'_>| {
                    Box::pin(self.renew_setup(live, Some(&live.observation.inventory), events)).await;
                    Ok(())
                };
                frontend.show_planning(renew).await?;
            }
            if !changed.is_empty() {
                frontend.report(ApplyProgress::BaselineAccepted(&changed));
            }
        }
        self.obtain_approval(&planned, frontend).await?;
        self.apply_approved(planned, frontend).await
    }

    /// Executes the plans that only install missing parts, each after its own approval, and returns the first other one.
    pub(in crate::session) async fn install_missing_parts<F: Frontend>(
        &self,
        plan: impl AsyncFn() -> Result<Planned, F::Error>,
        frontend: &F,
    ) -> Result<ControlFlow<Ending, Planned>, F::Error> {
        for _ in 0..MAX_INSTALLATIONS {
            let planned = plan().await?;
            if planned.plan.kind != Kind::InstallMissing || planned.plan.is_empty() {
                return Ok(ControlFlow::Continue(planned));
            }
            let ending = Box::pin(self.apply_once(planned, frontend)).await?;
            if ending != Ending::Succeeded || frontend.is_dry_run() {
                return Ok(ControlFlow::Break(ending));
            }
        }
        frontend.show_planning(async |_| Err(SessionError::Refused(missing_parts::removed_again()))).await
    }

    /// Asks for approval of a plan that has no later rungs, such as a restart or a rollback, and executes it.
    pub(crate) async fn apply_once<F: Frontend>(&self, mut planned: Planned, frontend: &F) -> Result<Ending, F::Error> {
        self.record_accepted(&mut planned.plan);
        frontend.report(ApplyProgress::Planned(&planned.plan));
        if planned.plan.is_empty() || frontend.is_dry_run() {
            return Ok(Ending::Succeeded);
        }
        self.obtain_approval(&planned, frontend).await?;
        self.ask_before_job(&planned.plan, &planned.live, frontend).await?;
        self.run_and_tell_clients(planned, frontend).await
    }

    pub(in crate::session) async fn ask_before_job<F: Frontend>(
        &self,
        plan: &Plan,
        live: &Live,
        frontend: &F,
    ) -> Result<(), F::Error> {
        if !hooks::before_job(plan).is_empty() {
            frontend.show_planning(async |events| self.ask_hooks(plan, live, events).await).await?;
        }
        Ok(())
    }

    async fn obtain_approval<F: Frontend>(
        &self,
        Planned { plan, live }: &Planned,
        frontend: &F,
    ) -> Result<(), F::Error> {
        if plan.is_empty() || frontend.approve(plan)? == Approval::InAdvance {
            return Ok(());
        }
        self.accept_decisions(plan.open_rules());
        frontend.show_planning(async |_| live.require_not_overtaken().await).await?;
        let differences = self.changed_since(plan, live).await;
        if differences.is_empty() { Ok(()) } else { Err(ApplyError::Changed(differences).into()) }
    }

    /// Executes one approved plan, and closes its connections.
    pub(in crate::session) async fn run_plan<F: Frontend>(
        &self,
        plan: &Plan,
        live: Live,
        completed: Completed,
        stop: StopSignal,
        frontend: &F,
    ) -> Result<Ending, F::Error> {
        let mut plan = plan.clone();
        self.record_accepted(&mut plan);
        let plan = &plan;
        let run = async |events: Events<'_>| {
            let mut ran = match plan.kind {
                Kind::Restore => self.execute_restore(plan, &live, stop, events).await,
                Kind::RestoreKeys => self.execute_key_restore(plan, &live, stop, events).await,
                _ => self.execute(plan, &live, stop, events).await,
            };
            frontend.report(ApplyProgress::RunEnded);
            if let Ok(ran) = &mut ran {
                ran.require_serving(plan);
                self.diagnose_failure(plan, &live, &mut ran.ending).await;
            }
            live.close().await;
            ran
        };
        Ok(frontend.show_run(plan, completed, run).await?.ending)
    }
}
