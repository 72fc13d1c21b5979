//! Gives a plan of `apply` the drift: first what it reverts, and then the findings that it leaves.

use super::drift_input::{input, memory_of_state, releases_in_cache, with_store};
use super::planner::Planner;
use super::restore_outlook::restore_outlook;
use crate::diff::certificates::Observed;
use crate::drift::{self, Extras, Memory};
use crate::plan::model::{Plan, ReleasePin};
use crate::session::observation::Live;
use crate::units::Hinted;

/// What the drift was judged by before the planner ran.
pub(super) struct DriftBasis {
    releases: Vec<ReleasePin>,
    memory: Memory,
}

impl Planner<'_> {
    /// Records in the observation what `apply` reverts on each member.
    pub(super) async fn find_reverts(&self, live: &mut Live) -> DriftBasis {
        let inventory = &mut live.observation.inventory;
        let releases = releases_in_cache(&self.history, inventory).await;
        let memory = memory_of_state(&self.history);
        *inventory = drift::with_reverts(&input(&self.observer, inventory, &releases, &memory));
        DriftBasis { releases, memory }
    }

    pub(super) async fn add_left_drift(
        &self,
        plan: &mut Plan,
        live: &mut Live,
        DriftBasis { releases, mut memory }: DriftBasis,
        certificates: Option<Observed>,
    ) {
        let observer = &self.observer;
        plan.ignored.clone_from(&observer.drift.ignore);
        if plan.kind.creates_cluster() {
            return;
        }
        // A repair must not wait for a store that may be down too.
        let present = live.observation.inventory.without_absent(self.cluster).into_owned();
        let asks_store = present.members.iter().all(|view| view.etcd.known().is_some());
        let mut inventory = present;
        if asks_store {
            Box::pin(observer.consult_backups(live)).await;
            inventory.identity.clone_from(&live.observation.inventory.identity);
            memory = with_store(memory, &observer.store, &inventory);
        }
        let certificates = certificates.map(Ok);
        let extras = Extras {
            certificates: certificates.as_ref(),
            owed: self.history.owed().map_err(|error| error.problem().observed).transpose(),
            history: observer.run_history(&inventory),
            restore: (asks_store && plan.is_empty()).then(|| restore_outlook(observer, &inventory)),
            revise_advice: None,
        };
        drift::left::add_to_plan(plan, &input(observer, &inventory, &releases, &memory), &extras);
    }
}
