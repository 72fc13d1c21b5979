//! Adds the hashes of the members' data to an observation, without making their clients wait.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Observer;
use crate::erased::{CollectMap as _, Order as _};
use crate::etcd::{
    BoltError, Client, HashKv, ReplicaProgress, SnapshotDb, SnapshotSpace, hash_replicas, read_replicas,
};
use crate::facts::inventory::{Inventory, Observed};
use crate::facts::survey::Survey;
use crate::health::cluster::is_cheap_to_hash;
use crate::observe::Observation;
use crate::spec::model::Toggle;
use crate::state::MaintenanceRecord;
use crate::units::{Bytes, Hinted, MemberId, MemberName, Timestamp};

/// How long a comparison of snapshots counts. Each transfers the database of every member.
const AGREEMENT_LASTS: Duration = Duration::from_secs(24 * 3600);

/// One that has failed, has found a difference or precedes a restart is repeated sooner.
const DOUBT_LASTS: Duration = Duration::from_secs(3600);

/// What to do about a database that is too large for `HashKV`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::session) enum LargeData {
    /// Use the last comparison, if it still counts.
    AsRecorded,
    /// The same, and otherwise compare the snapshots.
    WhenDue,
    Now,
}

/// The last comparison of snapshots, as the state keeps it.
#[derive(Serialize, Deserialize)]
struct Comparison {
    at: Timestamp,
    /// `None` for a member whose snapshot could not be hashed.
    hashes: BTreeMap<MemberId, Option<HashKv>>,
}

impl Comparison {
    fn counts_for(&self, inventory: &Inventory) -> bool {
        let first = self.hashes.values().next();
        let agree = self.hashes.values().all(|hash| hash.is_some() && Some(hash) == first);
        // Damage to a database shows when its member reads it again.
        let mut starts = inventory.members.iter().filter_map(|view| view.etcd.known()?.metrics.as_ref()?.started_at);
        let has_restarted = starts.any(|at| Timestamp::from_unix_millis(at.saturating_mul(1000)) > self.at);
        let lasts = if agree && !has_restarted { AGREEMENT_LASTS } else { DOUBT_LASTS };
        let now = Timestamp::now();
        // A replaced or restored member has another ID.
        let covers_all = sources(inventory).iter().all(|(_, id)| self.hashes.contains_key(id));
        covers_all && self.at <= now && now.since(self.at) < lasts
    }

    fn add_to(&self, inventory: &mut Inventory) {
        inventory.has_compared_snapshots = true;
        for view in &mut inventory.members {
            if let Observed::Known(etcd) = &mut view.etcd {
                etcd.hash_kv = self.hashes.get(&etcd.member_id).copied().flatten();
            }
        }
    }
}

/// Returns the members that have a database to compare. Healthy followers come first.
fn sources(inventory: &Inventory) -> Vec<(MemberName, MemberId)> {
    let survey = Survey::from_inventory(inventory);
    let mut voters: Vec<_> = survey.serving_voters().filter(|(_, etcd)| etcd.db_size.is_some()).collect();
    voters.order_by_key(|(_, etcd)| (etcd.unhealthy.is_some(), etcd.leader == Some(etcd.member_id)));
    voters.into_iter().map(|(view, etcd)| (view.name.clone(), etcd.member_id)).collect()
}

impl Observer<'_> {
    /// Adds the hashes that the spec's `drift` block asks for.
    pub(in crate::session) async fn add_declared_hashes(&self, observation: &mut Observation, large: LargeData) {
        if self.drift.compare_hashes == Toggle::On {
            observation.compare_hashes(&self.modules.knowledge).await;
        } else if self.drift.compare_harmlessly == Toggle::On {
            self.add_hashes(observation, large).await;
        }
    }

    pub(in crate::session) async fn add_hashes(&self, observation: &mut Observation, large: LargeData) {
        if is_cheap_to_hash(&observation.inventory) {
            return observation.compare_hashes(&self.modules.knowledge).await;
        }
        let inventory = &mut observation.inventory;
        let recorded = self.state.read_record::<Comparison>(&self.cluster.name, MaintenanceRecord::Comparison);
        let recorded = recorded.unwrap_or_default().filter(|recorded| recorded.counts_for(inventory));
        match (large, recorded) {
            (LargeData::AsRecorded | LargeData::WhenDue, Some(recorded)) => return recorded.add_to(inventory),
            (LargeData::AsRecorded, None) => return,
            // Without a record, every check would transfer all the data again.
            (LargeData::WhenDue, None) if sources(inventory).len() < 2 || !self.can_record_comparison() => return,
            (LargeData::WhenDue | LargeData::Now, _) => {}
        }
        self.compare_snapshots(observation).await;
    }

    fn can_record_comparison(&self) -> bool {
        self.record_comparison(&Comparison { at: Timestamp::now(), hashes: BTreeMap::new() })
    }

    fn record_comparison(&self, comparison: &Comparison) -> bool {
        let written = self.state.write_record(&self.cluster.name, MaintenanceRecord::Comparison, comparison);
        written.inspect_err(|error| tracing::debug!(%error, "cannot record the comparison")).is_ok()
    }

    /// Adds the hash of each member's snapshot to the observation, and records them.
    async fn compare_snapshots(&self, observation: &mut Observation) {
        let Observation { inventory, clients, .. } = observation;
        let mut members = sources(inventory);
        members.retain(|(name, _)| clients.contains_key(name));
        let facts = || members.iter().filter_map(|(name, _)| inventory.member(name)?.etcd.known());
        let size = facts().filter_map(|etcd| etcd.db_size).max().unwrap_or_default();
        let revision = facts().filter_map(|etcd| etcd.revision).min().unwrap_or_default();

        let clients: Vec<&Client> = members.iter().map(|(name, _)| &clients[name]).collect();
        let space = SnapshotSpace { dir: &self.snapshot_dir(), size, reserved: Bytes(0) };
        let results = hash_replicas(&clients, revision, space, &|_, _, _| ()).await;

        let hashes = results.into_iter().map(|result| result.ok()?.map(HashKv::from));
        let hashes = members.iter().map(|(_, id)| *id).zip(hashes).collect_map();
        let comparison = Comparison { at: Timestamp::now(), hashes };
        comparison.add_to(inventory);
        self.record_comparison(&comparison);
    }

    /// Returns what `read` finds in the snapshot of one member, with that member's name.
    pub(in crate::session) async fn read_snapshot<T: Send + 'static>(
        &self,
        Observation { inventory, clients, .. }: &Observation,
        progress: &(dyn Fn(&MemberName, Bytes, Bytes) + Send + Sync),
        read: fn(&SnapshotDb) -> Result<T, BoltError>,
    ) -> Result<(MemberName, T), String> {
        let source = sources(inventory).into_iter().find_map(|(name, _)| Some((clients.get(&name)?, name)));
        let (client, name) = source.ok_or("no member serves a v3 database")?;
        let size = inventory.member(&name).and_then(|view| view.etcd.known()?.db_size).unwrap_or_default();
        let space = SnapshotSpace { dir: &self.snapshot_dir(), size, reserved: Bytes(0) };
        let progress: ReplicaProgress<'_> = &|_, done, total| progress(&name, done, total);
        let found = read_replicas(&[client], space, progress, read).await.remove(0);
        Ok((name, found.map_err(|error| error.problem().observed)?))
    }

    fn snapshot_dir(&self) -> PathBuf {
        self.state.lasting_scratch_dir().unwrap_or_else(|_| std::env::temp_dir())
    }
}
