//! Finds out what a rollback or a recovery needs to know about the clients.

use super::restore::highest_known_revision;
use crate::erased::join_all;
use crate::facts::survey::Survey;
use crate::plan::model::RestoreChoices;
use crate::plan::preconditions::needs::Watchers;
use crate::runtime::database_file::find_known_keys;
use crate::session::observation::Live;
use crate::session::stored::BackupStore;

/// It reads the database files, because the members may be down. A host that cannot tell is left out.
pub(super) async fn find_watchers(store: &BackupStore<'_>, live: &Live, choices: RestoreChoices) -> Watchers {
    let each = live.observation.inventory.members.iter().map(async |view| {
        let (Some(Ok(host)), Some(data)) = (live.hosts.get(&view.name), view.data_dir()) else { return None };
        let newest_point = data.rollback_points.iter().max_by_key(|point| point.taken_at);
        let dirs: Vec<&str> =
            [data.path.as_str()].into_iter().chain(newest_point.map(|point| point.path.as_str())).collect();
        find_known_keys(host, &dirs).await.ok()
    });
    let (inspected, has_leases) = tokio::join!(join_all(each), has_leases(live));
    let highest_revision = highest_known_revision(store, live.is_store_down());
    let mut watchers = Watchers { choices, has_leases, highest_revision, ..Watchers::default() };
    for found in inspected.into_iter().flatten() {
        watchers.is_kubernetes |= found.of_kubernetes;
        watchers.has_patroni |= found.of_patroni;
    }
    watchers
}

/// Versions before 3.3 cannot list their leases.
pub(super) async fn has_leases(live: &Live) -> bool {
    let survey = Survey::from_inventory(&live.observation.inventory);
    let Some(client) = survey.leader().and_then(|leader| live.observation.clients.get(leader)) else { return false };
    client.has_leases().await.unwrap_or(false)
}

impl Live {
    /// Whether listing the backups has failed. An emergency should not wait for that again.
    pub(super) fn is_store_down(&self) -> bool {
        matches!(self.evidence.backups.made(), Some(Err(_)))
    }
}
