//! What clients hold in a cluster, as opposed to its data: leases, the keys that have one, and users and roles.

use std::collections::BTreeMap;
use std::time::Duration;

use prost::Message as _;

use super::Record;
use super::bolt::{BoltError, field};
use super::history::{Head, Lease};
use super::snapshot_db::{KEY_BUCKET, SnapshotDb, is_deletion};
use crate::units::Revision;

const LEASES: &[u8] = b"lease";
const AUTH: &[u8] = b"auth";
const USERS: &[u8] = b"authUsers";
const ACCOUNT_BUCKETS: [&[u8]; 3] = [AUTH, b"authRoles", USERS];

pub(super) type Entries = BTreeMap<Vec<u8>, Vec<u8>>;

#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Holdings {
    /// That of the database.
    pub revision: Revision,
    /// Each has its own revisions, because a lock belongs to the key that was created first.
    pub(super) keys: BTreeMap<Vec<u8>, Record>,
    leases: Entries,
    /// By bucket. Only a database has the hashes of the passwords, so etcd's API cannot copy these.
    accounts: BTreeMap<&'static [u8], Entries>,
}

impl SnapshotDb {
    pub(crate) fn holdings(&self) -> Result<Holdings, BoltError> {
        let mut holdings = Holdings::of_buckets(self.revisions()?.current, |name| self.entries(name))?;
        if !holdings.leases.is_empty() {
            self.bolt.for_each(&self.keys, |position, record| holdings.apply(position, record))?;
        }
        Ok(holdings)
    }

    /// Returns all buckets but that of the records.
    pub(super) fn small_buckets(&self) -> Result<BTreeMap<Vec<u8>, Entries>, BoltError> {
        let names = self.bolt.buckets()?.into_iter().map(|(name, _)| name).filter(|name| name != KEY_BUCKET);
        names.map(|name| self.entries(&name).map(|entries| (name, entries))).collect()
    }

    pub(crate) fn has_leases(&self) -> Result<bool, BoltError> {
        Ok(!self.entries(LEASES)?.is_empty())
    }

    pub(super) fn entries(&self, name: &[u8]) -> Result<Entries, BoltError> {
        let mut entries = Entries::new();
        if let Some(bucket) = self.bolt.bucket(&String::from_utf8_lossy(name))? {
            self.bolt.for_each(&bucket, |key, value| {
                entries.insert(key.to_vec(), value.to_vec());
                Ok(())
            })?;
        }
        Ok(entries)
    }
}

impl Holdings {
    /// Returns those of a cluster that has no leases and no users, or whose leased keys are not wanted.
    pub(crate) fn none_at(revision: Revision) -> Self {
        Self { revision, ..Self::default() }
    }

    /// Returns the leases and the accounts of a database, as yet without keys.
    pub(super) fn of_buckets(
        revision: Revision,
        entries_of: impl Fn(&[u8]) -> Result<Entries, BoltError>,
    ) -> Result<Self, BoltError> {
        let mut accounts = BTreeMap::new();
        for name in ACCOUNT_BUCKETS {
            accounts.insert(name, entries_of(name)?);
        }
        Ok(Self { revision, keys: BTreeMap::new(), leases: entries_of(LEASES)?, accounts })
    }

    /// Takes the next record of the database into account.
    pub(super) fn apply(&mut self, position: &[u8], record: &[u8]) -> Result<(), BoltError> {
        let Head { key, lease } = Head::decode(record).map_err(|_| BoltError::Corrupt)?;
        if is_deletion(position) || !self.has_lease(lease) {
            self.keys.remove(&key);
        } else {
            self.keys.insert(key, Record::decode(record).map_err(|_| BoltError::Corrupt)?);
        }
        Ok(())
    }

    pub(super) fn has_lease(&self, id: i64) -> bool {
        self.leases.contains_key(&id.to_be_bytes()[..])
    }

    /// Returns the buckets that are part of the holdings, by name.
    pub(super) fn buckets(&self) -> impl Iterator<Item = (&'static [u8], &Entries)> {
        self.accounts.iter().map(|(name, entries)| (*name, entries)).chain([(LEASES, &self.leases)])
    }

    pub(crate) fn has_authentication(&self) -> bool {
        self.auth_value(b"authEnabled") == Some(&[1])
    }

    /// etcd raises this with every change of a user or a role.
    pub(crate) fn auth_revision(&self) -> u64 {
        self.auth_value(b"authRevision").and_then(|bytes| field(bytes, 0).ok()).map_or(0, u64::from_be_bytes)
    }

    fn auth_value(&self, key: &[u8]) -> Option<&[u8]> {
        self.accounts.get(AUTH)?.get(key).map(Vec::as_slice)
    }

    /// Drops the leases that are shorter than `age`, with their keys. Their holders count them as lost by now, whereas a
    /// long one, such as flannel's for a host's subnet, is probably still held.
    pub(crate) fn drop_leases_shorter_than(&mut self, age: Duration) {
        let outlasts = |lease: Lease| u64::try_from(lease.ttl).is_ok_and(|ttl| ttl >= age.as_secs());
        self.leases.retain(|_, lease| Lease::decode(&lease[..]).is_ok_and(outlasts));
        self.keys.retain(|_, record| self.leases.contains_key(&record.lease.to_be_bytes()[..]));
    }

    /// Takes today's leases and their keys in place of its own, which are `age` old.
    pub(crate) fn take_leases(&mut self, today: &Self, age: Duration) {
        // A cluster that is behind this data has lost its own, so a lease that it lacks was not given up.
        if today.revision < self.revision {
            self.drop_leases_shorter_than(age);
        } else {
            self.leases.clear();
            self.keys.clear();
        }
        self.leases.extend(today.leases.clone());
        self.keys.extend(today.keys.clone());
    }

    /// Whether this is the database of a member that has missed changes of users which `other` has. After a restore of older
    /// users, their revision is lower too, but that of the keys is higher.
    pub(crate) fn has_older_accounts_than(&self, other: &Self) -> bool {
        self.revision <= other.revision && self.auth_revision() < other.auth_revision()
    }

    /// Takes the users of another copy of the same history, if that has got further with them.
    pub(crate) fn take_later_accounts(&mut self, other: &Self) {
        if other.auth_revision() > self.auth_revision() {
            self.accounts.clone_from(&other.accounts);
        }
    }

    /// Takes today's users, roles and switch. A cluster that is open only because it has lost them does not count.
    pub(crate) fn take_accounts(&mut self, today: &Self) {
        let is_newer = today.has_authentication() || today.auth_revision() >= self.auth_revision();
        if is_newer && !today.accounts.is_empty() {
            self.accounts.clone_from(&today.accounts);
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);

    /// Each key is given with its value, its lease and the TTL of that.
    pub(in crate::etcd) fn leased(revision: u64, keys: &[(&str, &str, i64, i64)]) -> Holdings {
        let mut holdings = Holdings::none_at(Revision(revision));
        for &(key, value, id, ttl) in keys {
            let at = i64::try_from(revision).unwrap();
            let record = Record {
                key: key.into(),
                value: value.into(),
                lease: id,
                create_revision: at,
                mod_revision: at,
                version: 1,
            };
            holdings.keys.insert(key.into(), record);
            holdings.leases.insert(id.to_be_bytes().into(), Lease { id, ttl }.encode_to_vec());
        }
        holdings
    }

    fn with_accounts(auth_revision: u64, is_enabled: bool, user: &str) -> Holdings {
        let auth = [
            (b"authEnabled".to_vec(), vec![u8::from(is_enabled)]),
            (b"authRevision".to_vec(), auth_revision.to_be_bytes().into()),
        ];
        let accounts = [(AUTH, auth.into()), (USERS, [(user.into(), Vec::new())].into())];
        Holdings { accounts: accounts.into(), ..Holdings::default() }
    }

    fn values(holdings: &Holdings) -> Vec<&str> {
        holdings.keys.values().map(|record| str::from_utf8(&record.value).unwrap()).collect()
    }

    #[test]
    fn a_lock_stays_with_todays_holder_and_a_released_one_stays_free() {
        let mut old = leased(5, &[("leader", "a", 1, 30), ("released", "a", 2, 86_400)]);
        old.take_leases(&leased(9, &[("leader", "b", 3, 30)]), HOUR);
        assert_eq!(values(&old), ["b"]);
        assert_eq!(old.leases.len(), 1);
    }

    #[test]
    fn long_leases_come_back_to_a_cluster_that_has_lost_its_data() {
        let mut old = leased(5, &[("job", "a", 1, 30), ("subnet", "host", 2, 86_400)]);
        old.take_leases(&leased(2, &[("leader", "b", 3, 30)]), HOUR);
        assert_eq!(values(&old), ["b", "host"]);
    }

    #[test]
    fn todays_accounts_stay_unless_they_were_lost() {
        let after = |today: Holdings| {
            let mut old = with_accounts(7, true, "eve");
            old.take_accounts(&today);
            (old.has_authentication(), old.accounts[USERS].contains_key(&b"eve"[..]))
        };
        assert_eq!(after(with_accounts(8, true, "root")), (true, false));
        assert_eq!(after(with_accounts(8, false, "root")), (false, false), "it was turned off on purpose");
        assert_eq!(after(with_accounts(3, true, "root")), (true, false), "another cluster is being seeded");
        assert_eq!(after(with_accounts(1, false, "root")), (true, true));
        assert_eq!(after(Holdings::none_at(Revision(1))), (true, true));
    }
}
