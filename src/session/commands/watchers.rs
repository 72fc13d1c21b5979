//! Finds out whether the data that goes back in time is that of Kubernetes, whose clients need a bumped revision.

use crate::erased::{Order as _, join_all};
use crate::plan::preconditions::needs::Watchers;
use crate::runtime::database_file::inspect_for_bump;
use crate::session::base::context::Session;
use crate::session::observation::observe::Live;

impl Session {
    /// It reads the database files, because the members may be down. A host that cannot tell is left out.
    pub(super) async fn find_watchers(&self, live: &Live, asked_bump: Option<u64>) -> Watchers {
        let each = live.observation.inventory.members.iter().map(async |view| {
            let (Some(Ok(host)), Some(data)) = (live.hosts.get(&view.name), view.data_dir()) else { return None };
            let mut points: Vec<_> = data.rollback_points.iter().collect();
            points.order_by(|one, other| other.taken_at.cmp(&one.taken_at));
            let mut dirs = vec![data.path.as_str()];
            dirs.extend(points.iter().map(|point| point.path.as_str()));
            Some((&view.name, inspect_for_bump(host, &dirs).await.ok()?))
        });
        let mut watchers = Watchers { asked_bump, ..Watchers::default() };
        for (name, found) in join_all(each).await.into_iter().flatten() {
            watchers.is_kubernetes |= found.has_kubernetes_keys;
            watchers.has_patroni |= found.has_patroni_keys;
            watchers.with_raft_snapshot.extend(found.with_raft_snapshot.into_iter().map(|dir| (name.clone(), dir)));
        }
        watchers
    }
}
