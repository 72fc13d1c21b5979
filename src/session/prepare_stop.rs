//! Prepares a member for a stop by another tool.

use std::time::Duration;

use crate::execute::prepare_stop;
use crate::plan::model::StopConditions;
use crate::session::prelude::*;

/// Long enough for the members to agree on the new leader.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);

impl Session {
    /// Succeeds only if the member can stop now. Returns the leader.
    pub(crate) async fn prepare_stop(&self, member: &MemberName) -> Result<Option<MemberName>, SessionError> {
        let mut live = self.observe(Toggle::Off).await?;
        let prepared = async {
            let conditions = self.stop_conditions(&mut live, member).await?;
            Ok(prepare_stop(&self.serving_world(&live)?, &conditions, SETTLE_TIMEOUT).await?)
        };
        let prepared = prepared.await;
        live.close().await;
        prepared
    }

    pub(super) async fn stop_conditions(
        &self,
        live: &mut Live,
        member: &MemberName,
    ) -> Result<StopConditions, SessionError> {
        let decided =
            self.decide(live, &|_| (), |input, _| Ok(crate::plan::prepare_stop::decide(input, member)?)).await;
        decided.map_err(|error| self.with_diagnosis(error, live))
    }
}
