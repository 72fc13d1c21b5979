//! Prepares a member for a stop by another tool.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::execute::prepare_stop;
use crate::facts::holds::{Reservation, ReservedProcess};
use crate::facts::survey::Survey;
use crate::plan::model::StopConditions;
use crate::session::base::SessionError;
use crate::session::change::Executor;
use crate::session::observation::Live;
use crate::session::planning::Planner;
use crate::spec::model::Toggle;
use crate::units::{MemberName, RuleId, Span};

/// Long enough for the members to agree on the new leader.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);

/// A reservation only has to last until the member goes down, because no other may stop while it is. A caller may not stop the
/// member after all, and the next one then waits this long.
const DEFAULT_RESERVATION: Span = Span::from_secs(10 * 60);

/// Succeeds only if the member can stop now, and reserves that stop. Returns the leader and the reservation. One with a given
/// duration also outlasts the member's restart.
pub(crate) async fn prepare_member_stop(
    planner: &Planner<'_>,
    member: &MemberName,
    reserve: Option<Span>,
    accepted: &BTreeSet<RuleId>,
) -> Result<(Option<MemberName>, Reservation), SessionError> {
    let mut live = planner.observer.observe(Toggle::Off).await?;
    let prepared = async {
        let conditions = stop_conditions(planner, &mut live, member, accepted).await?;
        let leader =
            prepare_stop(&Executor::new(&planner.observer).serving_world(&live)?, &conditions, SETTLE_TIMEOUT).await?;
        let reservation = match reserve {
            Some(duration) => planner.history.reserve(member, duration, None)?,
            None => {
                let process =
                    Survey::from_inventory(&live.observation.inventory).member(member).map(ReservedProcess::of);
                planner.history.reserve(member, DEFAULT_RESERVATION, process)?
            }
        };
        Ok((leader, reservation))
    };
    let prepared = prepared.await;
    live.close().await;
    prepared
}

pub(super) async fn stop_conditions(
    planner: &Planner<'_>,
    live: &mut Live,
    member: &MemberName,
    accepted: &BTreeSet<RuleId>,
) -> Result<StopConditions, SessionError> {
    let holds = planner.history.current_holds(&live.observation.inventory)?;
    let owed = planner.history.owed()?.unwrap_or_default();
    crate::plan::commands::prepare_stop::check_turn(member, &holds, &owed).map_err(SessionError::Refused)?;
    planner
        .decide_or_diagnose(live, &|_| (), |input, _| {
            Ok(crate::plan::commands::prepare_stop::decide(input, member, accepted)?)
        })
        .await
}
