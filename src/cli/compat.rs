//! Released names that the command line no longer uses.

use std::time::Duration;

use super::failure::{Failure, session_failure};
use super::signals::Signals;
#[doc(hidden)]
#[deprecated = "renamed"]
pub use super::wait_notice::with_wait_notice as patiently;
use crate::plan::commands::restore::Begin;
use crate::plan::commands::rollback::RollbackRequest;
use crate::plan::model::Plan;
use crate::session::{CommandRule, Events, Live, Planned, Ran, RollbackPlanned, Session};
use crate::view::Again;
use crate::watch::Trouble;

impl Failure {
    #[doc(hidden)]
    #[deprecated = "use `advised`"]
    pub fn of_text(rule: CommandRule, text: &str) -> Self {
        let mut parts = text.split(crate::legacy::HINT_SEPARATOR).map(str::to_owned);
        Self::Ruled {
            rule,
            message: parts.next().unwrap_or_default(),
            todo: parts.collect(),
            typed: Default::default(),
        }
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `with_options`"]
    pub fn told_with(self, again: &Again) -> Self {
        self.with_options(again)
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `summarize`"]
    pub fn in_brief(&self) -> Trouble {
        self.summarize()
    }
}

impl Signals {
    #[doc(hidden)]
    #[deprecated = "renamed to `requested`"]
    pub fn asked(&self) -> Option<String> {
        self.requested()
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `sleep`"]
    pub async fn rest(&self, duration: Duration) -> Option<String> {
        self.sleep(duration).await
    }

    #[doc(hidden)]
    #[deprecated = "renamed to `end_run`"]
    pub fn run_is_over(&self) {
        self.end_run()
    }
}

#[doc(hidden)]
#[deprecated = "use `Session::plan_restore`"]
pub async fn make_restore(
    session: &Session,
    backup: &str,
    begin: Begin,
    bump_revision: Option<u64>,
    events: Events<'_>,
) -> Result<Planned, Failure> {
    session
        .plan_restore_with_bump(&crate::session::RestoreOrigin::Backup(backup.to_owned()), begin, bump_revision, events)
        .await
        .map_err(|error| session_failure(error, session))
}

#[doc(hidden)]
#[deprecated = "use `Session::plan_rollback`"]
pub async fn make_rollback(
    session: &Session,
    request: &RollbackRequest,
    events: Events<'_>,
) -> Result<RollbackPlanned, Failure> {
    session.plan_rollback(request, events).await.map_err(|error| session_failure(error, session))
}

#[doc(hidden)]
#[deprecated = "use `Session::execute`"]
pub async fn execute(
    session: &Session,
    (plan, again): (&Plan, &Again),
    live: &Live,
    signals: &Signals,
    events: Events<'_>,
) -> Result<Ran, Failure> {
    let events = signals.for_run(session, (plan, again), events);
    session.execute(plan, live, signals.stop(), &events).await.map_err(|error| session_failure(error, session))
}

#[doc(hidden)]
#[deprecated = "use `Session::execute_restore`"]
pub async fn execute_restore(
    session: &Session,
    (plan, again): (&Plan, &Again),
    live: &Live,
    events: Events<'_>,
) -> Result<Ran, Failure> {
    let signals = Signals::listen()?;
    let events = signals.for_run(session, (plan, again), events);
    session.execute_restore(plan, live, signals.stop(), &events).await.map_err(|error| session_failure(error, session))
}
