//! What follows the last step: the cleanup, and a last check of the members.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{Driver, StopSignal, stop_requested};
use crate::clock::millis;
use crate::execute::effects::membership::peer_urls;
use crate::execute::effects::stale_voters;
use crate::execute::interfaces::error::ExecuteError;
use crate::journal::{Ending, Entry};
use crate::plan::model::{Kind, StepId};
use crate::runtime::restart_timer::TimerOrder;
use crate::units::{MemberName, Span};

/// How long a member has to accept a new connection. It has passed its gates, so only a passing fault can delay that.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

impl Driver<'_> {
    /// Performs all steps, then the cleanup that belongs to no step.
    pub(super) async fn perform_and_clean_up(&mut self, stop: &mut StopSignal) -> Result<Ending, ExecuteError> {
        let ending = self.perform_all(stop).await?;
        if self.link.ending.is_none() && self.world.observer.is_link_silent() {
            self.is_link_at_fault(StepId(0), stop).await;
        }
        if self.link.is_forgotten {
            // The timer would do the same a little later, and its host refuses if another run has come.
            self.performer.end_timer(TimerOrder::Expire).await;
        }
        if self.link.ending.is_some() {
            return Ok(ending);
        }
        self.end_timer(&ending).await;
        if matches!(ending, Ending::Failed { .. }) && self.link.lost_lock.is_none() {
            peer_urls::revert_unused(&self.performer, &mut self.observer).await;
        }
        if matches!(ending, Ending::Succeeded | Ending::Held { .. }) && stop.borrow().is_none() {
            tokio::select! {
                biased;
                () = stale_voters::clear_after_run(&self.performer, &mut self.observer) => {}
                _ = stop_requested(stop) => {}
            }
        }
        self.performer.begin_flush();
        self.performer.finish_flush().await;
        self.performer.clean_up().await;
        self.performer.report_unexpected_log_lines().await;
        if ending == Ending::Succeeded && !self.performer.plan.kind.ends_cluster() {
            self.report_late_problems(stop).await?;
        }
        self.performer.report_consequences(ending == Ending::Succeeded);
        Ok(ending)
    }

    /// Reports stalls and unresponsive members that appeared after the last step. They need no rollback, but the user
    /// must hear about them.
    async fn report_late_problems(&mut self, stop: &mut StopSignal) -> Result<(), ExecuteError> {
        if let Some((_, longest, limit)) = self.watcher.stalled()
            && !self.stall_written
        {
            self.performer.notice(format!(
                "no member responded for {} ms after the last step, while the disks were busy; the spec allows {} \
                 (rollout.slo.max_stall)",
                millis(longest),
                Span::from_millis(millis(limit))
            ));
        }
        let members = self.silent_members(stop).await;
        if members.is_empty() || self.is_link_at_fault(StepId(0), stop).await {
            return Ok(());
        }
        self.write(Entry::FellSilent { members })
    }

    /// Returns the members that do not respond, with the reasons.
    async fn silent_members(&mut self, stop: &StopSignal) -> BTreeMap<MemberName, String> {
        let plan = self.performer.plan;
        // An installation starts no member.
        if matches!(plan.kind, Kind::Install | Kind::InstallMissing) {
            return BTreeMap::new();
        }
        let only_reads = plan.kind.only_reads();
        if !only_reads {
            // An open connection goes on working with a certificate that a new client rejects.
            for member in self.world.members.values() {
                member.client.close().await;
            }
        }
        let wait = self.world.clock.wait_up_to(if only_reads { Duration::ZERO } else { CONNECT_TIMEOUT });
        loop {
            let mut silent = BTreeMap::new();
            for (member, observed) in self.observer.observation(&[], false).await.members {
                let is_absent = plan.declared.absent.iter().any(|absent| absent.name == member);
                // A backup is not expected to start members that were already down.
                let counts = !is_absent && (!only_reads || plan.leaves_running(&member));
                if counts && let Some(why) = observed.why() {
                    silent.insert(member, why.to_owned());
                }
            }
            let is_settled = !silent.keys().any(|member| plan.leaves_running(member)) || stop.borrow().is_some();
            if is_settled || !wait.pause().await {
                return silent;
            }
        }
    }
}
