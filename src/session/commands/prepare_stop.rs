//! Prepares a member for a stop by another tool.

use std::time::Duration;

use crate::execute::prepare_stop;
use crate::facts::holds::Reservation;
use crate::plan::model::StopConditions;
use crate::session::base::context::Session;
use crate::session::base::error::SessionError;
use crate::session::observation::observe::Live;
use crate::spec::model::Toggle;
use crate::units::{MemberName, Span};

/// Long enough for the members to agree on the new leader.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);

impl Session {
    /// Succeeds only if the member can stop now. Returns the leader, and the reservation if one was asked for.
    pub(crate) async fn prepare_stop(
        &self,
        member: &MemberName,
        reserve: Option<Span>,
    ) -> Result<(Option<MemberName>, Option<Reservation>), SessionError> {
        let mut live = self.observe(Toggle::Off).await?;
        let prepared = async {
            let conditions = self.stop_conditions(&mut live, member).await?;
            let leader = prepare_stop(&self.serving_world(&live)?, &conditions, SETTLE_TIMEOUT).await?;
            Ok((leader, reserve.map(|duration| self.reserve(member, duration)).transpose()?))
        };
        let prepared = prepared.await;
        live.close().await;
        prepared
    }

    pub(in crate::session) async fn stop_conditions(
        &self,
        live: &mut Live,
        member: &MemberName,
    ) -> Result<StopConditions, SessionError> {
        let holds = self.stored_holds()?;
        let owed = self.owed()?.unwrap_or_default();
        crate::plan::commands::prepare_stop::check_turn(member, &holds, &owed).map_err(SessionError::Refused)?;
        let decided = self
            .decide(live, &|_| (), |input, _| Ok(crate::plan::commands::prepare_stop::decide(input, member)?))
            .await;
        decided.map_err(|error| self.with_diagnosis(error, live))
    }
}
