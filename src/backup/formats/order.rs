//! Orders backups by their data. The clock that has dated one may have been wrong, so dates decide only between backups that
//! nothing else can compare: those with the same data, those of different clusters, and those that have no identity record.

use std::collections::BTreeMap;

use super::manifest::{Manifest, StoredBackup};
use crate::erased::Order as _;
use crate::facts::identity::DataPosition;
use crate::units::{BranchId, ClusterId, ClusterIdentity, Timestamp};

/// A period of a cluster's life in which its revision does not go back. A later one sorts after an earlier one, because a
/// branch and a history each begin after the previous one, whatever the clock shows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Era {
    branch_began_at: Option<Timestamp>,
    branch: BranchId,
    history_started_at: Option<Timestamp>,
    follows_loss: bool,
}

impl Manifest {
    fn cluster_identity(&self) -> Option<ClusterIdentity> {
        self.identity.as_ref().map(|record| record.identity)
    }

    fn era(&self) -> Option<Era> {
        let record = self.identity.as_ref()?;
        Some(Era {
            branch_began_at: record.branch_began_at(),
            branch: record.branch(),
            history_started_at: record.history_started_at,
            follows_loss: self.follows_loss(),
        })
    }

    /// Returns what the backups whose revisions can be compared with this one's have in common. After a loss there are none,
    /// because the data may be lost again without a further record.
    fn comparable_group(&self) -> Option<(ClusterIdentity, Era, ClusterId)> {
        let era = self.era().filter(|era| !era.follows_loss)?;
        Some((self.cluster_identity()?, era, self.cluster_id))
    }

    pub(crate) fn data_position(&self) -> DataPosition {
        DataPosition { revision: self.v3.as_ref().map(|v3| v3.revision), raft_index: self.raft_index }
    }

    /// Whether more than its date shows that it has later data than another backup.
    pub(crate) fn has_later_data_than(&self, other: &Self) -> bool {
        let group = self.comparable_group();
        if group.is_some() && group == other.comparable_group() {
            return self.data_position() > other.data_position();
        }
        self.cluster_identity() == other.cluster_identity() && self.era() > other.era()
    }
}

/// Puts the oldest data first.
pub(super) fn sort(backups: &mut [StoredBackup]) {
    backups.order_by(|StoredBackup { manifest: one, .. }, StoredBackup { manifest: other, .. }| {
        (one.taken_at, &one.id).cmp(&(other.taken_at, &other.id))
    });
    sort_groups(backups, Manifest::cluster_identity, Manifest::era);
    sort_groups(backups, Manifest::comparable_group, Manifest::data_position);
}

/// Sorts each group among the places that it already has. A comparison that used the key within a group and the date between
/// groups would be no total order.
fn sort_groups<G: Ord, K: Ord>(
    backups: &mut [StoredBackup],
    group_of: fn(&Manifest) -> Option<G>,
    key_of: fn(&Manifest) -> K,
) {
    let mut groups: BTreeMap<G, Vec<usize>> = BTreeMap::new();
    for (place, backup) in backups.iter().enumerate() {
        if let Some(group) = group_of(&backup.manifest) {
            groups.entry(group).or_default().push(place);
        }
    }
    for places in groups.into_values() {
        let mut members: Vec<StoredBackup> = places.iter().map(|place| backups[*place].clone()).collect();
        members.order_by_key(|backup| key_of(&backup.manifest));
        for (place, backup) in places.into_iter().zip(members) {
            backups[place] = backup;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::manifest::V3Content;
    use super::super::manifest::tests::manifest;
    use super::*;
    use crate::facts::identity::{IdentityRecord, KnownMember, Loss};
    use crate::units::timestamp::time;
    use crate::units::{Bytes, Sha256};
    use crate::units::{RaftIndex, Revision};

    fn record() -> IdentityRecord {
        IdentityRecord::of_cluster_id(ClusterId(0xc1), "prod".parse().unwrap())
    }

    fn backup(id: &str, day: u8, record: Option<&IdentityRecord>, revision: Option<u64>, index: u64) -> Manifest {
        let content =
            |revision| V3Content { size: Bytes(1), sha256: Sha256::of(b""), revision: Revision(revision), keys: None };
        Manifest {
            identity: record.cloned(),
            v3: revision.map(content),
            raft_index: RaftIndex(index),
            ..manifest(id, "prod", &format!("2026-11-{day:02}T00:00:00Z"))
        }
    }

    fn sorted<const N: usize>(manifests: [Manifest; N]) -> String {
        let mut backups = manifests.map(|manifest| StoredBackup { path: "b".into(), manifest }).to_vec();
        sort(&mut backups);
        backups.into_iter().map(|backup| backup.manifest.id).collect()
    }

    #[test]
    fn revisions_order_one_history_and_dates_only_equal_data() {
        let record = record();
        let at = |id, day, revision, index| backup(id, day, Some(&record), revision, index);
        assert_eq!(sorted([at("a", 9, Some(5), 7), at("b", 2, Some(6), 8), at("c", 1, Some(7), 9)]), "abc");
        assert_eq!(sorted([at("a", 9, None, 7), at("b", 2, None, 8), at("c", 1, Some(1), 9)]), "abc", "v2 keys");
        assert_eq!(sorted([at("a", 3, Some(5), 7), at("b", 2, Some(5), 7), at("c", 1, Some(5), 8)]), "bac", "idle");
        assert!(!at("a", 3, Some(5), 7).has_later_data_than(&at("b", 2, Some(5), 7)));
        assert!(at("a", 1, Some(6), 8).has_later_data_than(&at("b", 2, Some(5), 7)));
    }

    #[test]
    fn a_loss_a_restore_and_a_rebuild_follow_what_came_before_them() {
        let first = record();
        let at = time("2026-11-01T00:00:00Z");
        let loss = Loss { at, cluster_id: ClusterId(0xc1), revision: None, had_own_data: false };
        let lost = IdentityRecord { loss: Some(loss), ..first.clone() };
        let mut restored = lost.clone();
        restored.begin_history(at);
        let mut rebuilt = restored.clone();
        let left_behind = KnownMember { name: "m1".to_owned(), peer_url: "http://m1".to_owned(), client_url: None };
        rebuilt.begin_branch(BranchId::derived_from("rebuild"), vec![left_behind], at);
        let backups = [
            backup("a", 9, Some(&first), Some(90), 90),
            backup("b", 7, Some(&lost), Some(70), 70),
            backup("c", 8, Some(&lost), Some(1), 1),
            backup("d", 6, Some(&restored), Some(60), 60),
            backup("e", 5, Some(&rebuilt), Some(50), 50),
        ];
        assert_eq!(sorted(backups), "abcde");
    }

    #[test]
    fn backups_of_other_clusters_and_of_earlier_releases_keep_their_places() {
        let own = record();
        let other = IdentityRecord::of_cluster_id(ClusterId(0xc2), "prod".parse().unwrap());
        let backups = [
            backup("a", 1, None, Some(99), 99),
            backup("b", 2, None, Some(98), 98),
            backup("e", 3, Some(&own), Some(6), 6),
            backup("d", 4, Some(&other), Some(1), 1),
            backup("c", 5, Some(&own), Some(5), 5),
        ];
        assert_eq!(sorted(backups), "abcde");
    }
}
