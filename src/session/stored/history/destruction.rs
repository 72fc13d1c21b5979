//! How far `destroy` got. The runs before a destruction belong to a cluster that no longer exists.

use crate::backup::Repository;
use crate::facts::inventory::{Inventory, Observed};
use crate::health::causes::{LeftByRun, RepairCommand};
use crate::journal::Detail;
use crate::plan::changes::membership::RunOutcome;
use crate::plan::commands::destroy::Begun;
use crate::plan::model::Command;
use crate::session::stored::parts::ClusterHistory;
use crate::session::stored::records::{changing_runs, has_succeeded};
use crate::state::StoredRun;
use crate::units::Invocation;

/// Part of the name of everything that quorate moves aside or copies on a host.
const ASIDE: &str = ".quorate-";

impl ClusterHistory<'_> {
    fn readable_runs(&self) -> impl Iterator<Item = StoredRun> {
        changing_runs(self.state, &self.cluster.name).into_iter().flatten().map_while(|(_, run)| run.ok())
    }

    /// Returns what the latest runs have done, if they are unfinished destructions that went past their backup.
    pub(in crate::session) fn begun_destruction(&self) -> Option<Begun> {
        Self::begun_by(self.readable_runs().take_while(|run| is_destruction(run) && !has_succeeded(run)))
    }

    /// Returns the destruction of the cluster, unless one has served since. Its backup is named only if it exists.
    pub(in crate::session) fn last_destruction(&self) -> Option<Begun> {
        if self.state.has_served(&self.cluster.name) {
            return None;
        }
        let runs = self.readable_runs().skip_while(|run| !ends_cluster(run)).take_while(is_destruction);
        let is_gone = |id: &String| matches!(Repository::of(&self.cluster.backup).find(id), Ok(None));
        Some(Begun { backup: Self::begun_by(runs)?.backup.filter(|id| !is_gone(id)) })
    }

    /// Like [`Self::last_destruction`], unless that was of a copy. The cluster that the spec names has not ended then.
    pub(in crate::session) fn own_destruction(&self) -> Option<Begun> {
        let destruction = self.last_destruction()?;
        let run = self.readable_runs().find(ends_cluster)?;
        run.plan.is_ok_and(|plan| !plan.removes_copy()).then_some(destruction)
    }

    pub(in crate::session) fn left_by_run(&self) -> Option<LeftByRun> {
        let last = self.readable_runs().find(|run| !run.journal.lines.is_empty())?;
        let last = last.state()?;
        let plan = &last.plan;
        if let Command::Recover { from, lost } = plan.request.command.clone() {
            let survivor = plan.survivor().cloned().or_else(|| self.forced_member())?;
            let finish = RepairCommand::Recover { from, lost };
            // After a failure, the causes say what stands in the way.
            return (last.outcome() == RunOutcome::Unfinished)
                .then_some(LeftByRun::PartlyRecovered { finish, survivor });
        }
        if !plan.kind.ends_cluster() {
            return None;
        }
        let finish = Invocation::new(plan.finishing_arguments());
        match self.last_destruction() {
            Some(Begun { backup }) => Some(LeftByRun::Destroyed { backup }),
            None => self.begun_destruction().map(|_| LeftByRun::PartlyDestroyed { finish }),
        }
    }

    /// `runs` are the attempts of one destruction, newest first.
    fn begun_by(runs: impl Iterator<Item = StoredRun>) -> Option<Begun> {
        let mut begun = None;
        for run in runs.filter_map(|run| run.state()) {
            // A run takes its backup before it stops a member.
            if run.begun().any(|operation| operation.transition().is_some()) {
                begun = Some(Begun { backup: None });
            }
            let mut backups = run.outcomes().filter_map(|(_, outcome)| match outcome.detail()? {
                Detail::Backup { id, .. } => Some(id.clone()),
                _ => None,
            });
            // The one from after the stop takes the place of the first.
            let backup = backups.next_back();
            if begun.is_some() && backup.is_some() {
                return Some(Begun { backup });
            }
        }
        begun
    }

    pub(in crate::session) fn was_destroyed_last(&self) -> bool {
        self.readable_runs().next().is_some_and(|run| ends_cluster(&run))
    }

    /// Drops what a destroyed cluster left aside from the signs of an existing cluster, until a new one has served. The
    /// destruction may be another checkout's, if the user asks for a new cluster and `destroy` has removed the host's marker.
    pub(in crate::session) fn ignore_destroyed_data(&self, inventory: &mut Inventory, is_new_cluster: bool) {
        if self.state.has_served(&self.cluster.name) {
            return;
        }
        let was_destroyed = self.readable_runs().any(|run| ends_cluster(&run));
        for view in &mut inventory.members {
            let is_given_up = is_new_cluster && view.marker().is_none();
            if !was_destroyed && !is_given_up {
                continue;
            }
            let Observed::Known(host) = &mut view.host else { continue };
            host.elsewhere.data.retain(|path| !path.contains(ASIDE));
            host.beside.retain(|(name, _)| !name.contains(ASIDE));
            if let Some(member) = host.member.as_mut().filter(|member| !member.data_dir.has_member) {
                member.data_dir.rollback_points.clear();
            }
        }
    }
}

fn is_destruction(run: &StoredRun) -> bool {
    run.plan.as_ref().is_ok_and(|plan| plan.kind.ends_cluster())
}

/// Returns whether the run began to retire the last member. A crash may hide the outcome of that, so the cluster counts
/// as existing until `destroy` has also seen the hosts empty and removed the marker that it has served.
pub(super) fn ends_cluster(run: &StoredRun) -> bool {
    is_destruction(run)
        && run.state().is_some_and(|run| run.plan.steps().last().is_some_and(|last| run.has_begun(last.id)))
}
