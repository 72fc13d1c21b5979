//! `-refresh-only`: finds the manual changes of a cluster, and makes them the drift baseline.

use crate::drift::Memory;
use crate::drift::left::Refresh;
use crate::facts::inventory::{Inventory, Observed};
use crate::plan::preconditions::identity::Intent;
use crate::session::base::{Events, SessionError};
use crate::session::change::run::Executor;
use crate::session::observation::{Live, Observer};
use crate::session::planning::drift_input::{input, memory_of_state, releases_in_cache};
use crate::units::Problem;

/// The manual changes, with the observation that they were found in.
pub(crate) struct Refreshed {
    pub changes: Refresh,
    live: Live,
}

pub(crate) async fn find(observer: &Observer<'_>) -> Result<Refreshed, SessionError> {
    let live = observer.check().await?;
    let inventory = &live.observation.inventory;
    if inventory.members.iter().all(|view| view.etcd.known().is_none()) {
        return Err(super::drift::nothing_observed_error(observer.cluster, inventory));
    }
    observer.require_identity(&live, Intent::Change)?;
    let releases = releases_in_cache(&observer.history, inventory).await;
    let memory = memory_of_state(&observer.history);
    let renewed = Memory { as_left: Some(observer.history.renewed_baseline(inventory)), ..memory.clone() };
    let released = without_declarations(inventory);
    let changes = Refresh::between(
        &input(observer, inventory, &releases, &memory),
        &input(observer, &released, &releases, &renewed),
    );
    Ok(Refreshed { changes, live })
}

/// An option that the spec has dropped counts as the owner's once it is accepted.
fn without_declarations(inventory: &Inventory) -> Inventory {
    let mut inventory = inventory.clone();
    for view in &mut inventory.members {
        if let Observed::Known(host) = &mut view.host
            && let Some(marker) = host.member.as_mut().and_then(|facts| facts.data_dir.marker.as_mut())
        {
            std::sync::Arc::make_mut(marker).declared.clear();
        }
    }
    inventory
}

impl Refreshed {
    /// Stores the members as they were observed. A change since then is not accepted.
    pub(crate) async fn accept(&self, observer: &Observer<'_>, events: Events<'_>) -> Result<(), SessionError> {
        let inventory = &self.live.observation.inventory;
        self.live.require_not_overtaken().await?;
        if !observer.history.accept_members(inventory) {
            let problem = Problem::observed("the drift baseline could not be stored, so nothing is accepted");
            return Err(SessionError::Cluster(problem.fix("check that the state can be written, and try again")));
        }
        observer.mark_hosts(&self.live, &self.changes.options(), events).await;
        // A rebuild must bring back the members as they are now.
        Box::pin(Executor::new(observer).renew_setup(&self.live, Some(inventory), events)).await;
        Ok(())
    }

    pub(crate) async fn close(self) {
        self.live.close().await;
    }
}
