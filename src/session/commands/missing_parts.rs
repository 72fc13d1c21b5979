//! Gives members the parts that their hosts have lost, with the files that a backup records.

use std::ops::ControlFlow;

use crate::backup::StoredBackup;
use crate::execute::interfaces::environment::Events;
use crate::journal::Ending;
use crate::plan::changes::missing_parts::{self, PartsRequest};
use crate::plan::model::{Command, Plan, Request};
use crate::plan::preconditions::origin;
use crate::session::base::SessionError;
use crate::session::change::{Change, Frontend};
use crate::session::observation::{Live, Scope};
use crate::session::planning::{Planned, Planner};
use crate::session::stored::{StoredSetup, stored_setup};
use crate::spec::model::Toggle;

/// Installs the missing parts after approval. It changes no data, and starts no member.
pub(crate) async fn restore_missing_files<F: Frontend>(change: &Change<'_, F>) -> Result<Ending, F::Error> {
    let plan =
        async || change.frontend.show_planning(async |events| plan_missing_files(change.planner, events).await).await;
    match change.install_missing_parts(plan).await? {
        ControlFlow::Continue(nothing_left) => change.apply_once(nothing_left).await,
        ControlFlow::Break(ending) => Ok(ending),
    }
}

async fn plan_missing_files(planner: &Planner<'_>, events: Events<'_>) -> Result<Planned, SessionError> {
    let mut live = planner.observer.observe_hosts(Scope::Present, Toggle::Off).await?;
    let source = "-missing-files".to_owned();
    let command = Command::Restore { source, from_scratch: false, without_leased_keys: false, copy_of: None };
    let request = Request { command, ..Request::default() };
    let plan = match plan_missing_parts(planner, &mut live, None, &request, events).await? {
        Some(plan) => plan,
        None => missing_parts::none_missing(&planner.observer.plain_input(&live.observation.inventory)),
    };
    Ok(Planned { plan, live })
}

/// Returns `None` if no member lacks a part. `restored` is the backup of a restore that follows, and `request` is its own.
pub(super) async fn plan_missing_parts(
    planner: &Planner<'_>,
    live: &mut Live,
    restored: Option<&StoredBackup>,
    request: &Request,
    events: Events<'_>,
) -> Result<Option<Plan>, SessionError> {
    if !missing_parts::may_be_due(&planner.observer.plain_input(&live.observation.inventory)) {
        return Ok(None);
    }
    let StoredSetup { recorded, unread, doubts } = stored_setup(&planner.observer.store, restored)?;
    let request = PartsRequest::Restore { recorded: &recorded, request };
    let plan = planner.decide(live, events, |input, gathered| missing_parts::decide(input, request, gathered)).await;
    let mut plan = match (plan, unread) {
        (Err(SessionError::Refused(_)), Some(error)) => return Err(SessionError::NotRestorable(error)),
        (plan, _) => plan?,
    };
    if let Some(plan) = plan.as_mut().filter(|plan| plan.installs_recorded_files()) {
        plan.warnings.extend(origin::for_restore(&doubts, true));
        live.installations = recorded;
    }
    Ok(plan)
}
