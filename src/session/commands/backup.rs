//! On-demand backups. Each has its own plan, which is executed and journaled like any other.

use parking_lot::Mutex;
use serde::Serialize;

use super::change_log;
use crate::execute::StopSignal;
use crate::execute::event::Event;
use crate::facts::identity::Disagreement;
use crate::health::identity::checks::describe_loss;
use crate::journal::{Detail, EffectResult, Ending, Entry};
use crate::plan::commands::backup;
use crate::plan::model::Plan;
use crate::plan::preconditions::identity::Intent;
use crate::session::base::{Events, SessionError};
use crate::session::change::Executor;
use crate::session::observation::Observer;
use crate::session::planning::{Caller, Planner};
use crate::units::{Bytes, ClusterName, MemberName, Problem, Revision, Span, Timestamp, Version, fix, quorate};

/// A summary of a backup's manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupSummary {
    pub id: String,
    pub cluster: ClusterName,
    /// When the backup was taken, in RFC 3339.
    pub taken_at: Timestamp,
    pub member: MemberName,
    pub version: Version,
    /// The revision of the v3 snapshot, if there is one.
    pub revision: Option<Revision>,
    pub size: Bytes,
    /// The verification checks and their results.
    pub checks: Vec<String>,
    /// Set if members had other data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub disagreement: Option<Disagreement>,
    pub dir: String,
}

impl BackupSummary {
    pub(crate) fn is_contradicted(&self) -> bool {
        self.disagreement.as_ref().is_some_and(|disagreement| !disagreement.has_majority)
    }
}

/// Who asks for a backup. A service has the interval at which it takes them.
#[derive(Debug, Clone, Copy)]
pub(crate) enum BackupFor {
    Person,
    Schedule(Span),
    /// A recorder makes its backups bases of the change log itself.
    Recorder(Span),
}

/// Observes the cluster, takes a backup, and verifies it as the spec requires.
pub async fn take_backup(
    observer: &Observer<'_>,
    wanted_by: BackupFor,
    stop: StopSignal,
    events: Events<'_>,
) -> Result<BackupSummary, SessionError> {
    let (caller, interval) = match wanted_by {
        BackupFor::Person => (Caller::Person, None),
        BackupFor::Schedule(every) | BackupFor::Recorder(every) => (Caller::Service, Some(every)),
    };
    let planner = Planner::new(observer.clone()).called_by(caller);
    let mut live = observer.observe_to(Intent::Preserve).await?;
    // The snapshot costs the member more than that.
    live.evidence.may_read_many_keys = true;
    Box::pin(observer.consult_backups(&mut live)).await;
    let plan = planner.decide_or_diagnose(&mut live, events, backup::decide).await?;
    let mut plan = plan.ok_or_else(|| SessionError::NoTools { missing: live.missing_releases() })?;
    backup::set_interval(&mut plan, interval);
    if let Some((recorded, loss)) = live.observation.inventory.identity.as_ref().and_then(|found| found.loss()) {
        let text = Problem::observed(format!("the cluster has lost data: {}", describe_loss(recorded, loss)))
            .fix(fix!("See ", quorate!("status")));
        events(Event::notice(text));
    }
    let taken = Mutex::new(None);
    let watch = |event: Event| {
        if let Some(summary) = summary(&plan, &event) {
            *taken.lock() = Some(summary);
        }
        events(event);
    };
    let ran = Executor::new(observer).execute(&plan, &live, stop, &watch).await;
    let taken = taken.into_inner();
    if !matches!(wanted_by, BackupFor::Recorder(_))
        && let Some(backup) = taken.as_ref().filter(|backup| !backup.is_contradicted())
        && let Some(client) = live.observation.clients.get(&backup.member)
        && let Err(problem) = change_log::add_base(observer.cluster, &observer.store.change_log(), client, backup).await
    {
        events(Event::notice(format!("the backup is not a base of the change log: {}", problem.observed)));
    }
    live.close().await;
    match (ran?.ending, taken) {
        (Ending::Succeeded, Some(summary)) => Ok(summary),
        (Ending::Failed { reason, todo, .. }, _) => {
            Err(SessionError::BackupFailed(crate::units::Problem::observed(reason).fixes(todo)))
        }
        (Ending::Interrupted { signal }, _) => Err(SessionError::BackupStopped { signal }),
        _ => Err(SessionError::BackupMissing),
    }
}

/// Extracts the summary from the journal line of a completed backup.
fn summary(plan: &Plan, event: &Event) -> Option<BackupSummary> {
    let Event::Journal(line) = event else { return None };
    let Entry::Outcome { result: EffectResult::Done { detail }, took_ms, .. } = &line.entry else { return None };
    let Detail::Backup { id, dir, size, revision, checks, disagreement } = detail else { return None };
    Some(BackupSummary {
        id: id.clone(),
        cluster: plan.cluster.clone(),
        // Later writes may be missing from a backup, whose checks take long.
        taken_at: line.at - std::time::Duration::from_millis(*took_ms),
        member: plan.backup_member()?,
        version: plan.summary.from.clone()?,
        revision: *revision,
        size: *size,
        checks: checks.clone(),
        disagreement: disagreement.clone(),
        dir: dir.clone(),
    })
}
