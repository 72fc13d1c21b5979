//! Plans a rollback from the live cluster and the recent runs in the state.

use crate::plan::commands::rollback::{self, Choices, Rollback, RollbackMethod, RollbackRequest};
use crate::plan::preconditions::checks::external::HostCommand;
use crate::plan::steps::first_member;
use crate::session::base::context::{Events, Session};
use crate::session::base::error::SessionError;
use crate::session::observation::observe::Scope;
use crate::session::planning::plan::{Planned, rollback_intent};

/// The result of planning a rollback.
pub enum RollbackPlanned {
    Plan(Box<Planned>),
    Nothing { why: String },
    Choices(Box<Choices>),
}

impl Session {
    /// Observes the cluster, and plans a rollback.
    pub async fn plan_rollback(
        &self,
        request: &RollbackRequest,
        events: Events<'_>,
    ) -> Result<RollbackPlanned, SessionError> {
        self.check_supports(HostCommand::Rollback)?;
        let mut live = self.observe_hosts(Scope::Present, self.cluster.rollout.compare_hashes).await?;
        live.intent = rollback_intent(request.by == RollbackMethod::Points);
        let decided =
            self.decide(&mut live, events, |input, gathered| rollback::decide(input, request, gathered)).await;
        let no_plan = match decided {
            Ok(Rollback::Plan(mut plan)) => {
                first_member::attach(&mut plan, self.unfinished_pass());
                return Ok(RollbackPlanned::Plan(Box::new(Planned { plan: *plan, live })));
            }
            Ok(Rollback::Nothing(why)) => {
                self.connector().finish_run(&live, true, events).await?;
                Ok(RollbackPlanned::Nothing { why })
            }
            Ok(Rollback::Choices(choices)) => Ok(RollbackPlanned::Choices(choices)),
            Err(error) => Err(error),
        };
        live.close().await;
        no_plan
    }
}
