//! The records that govern unattended work, in `maintenance/CLUSTER/`.

use std::io;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::facts::holds::Hold;
use crate::state::{State, StateError};
use crate::units::{ClusterName, MemberName, Timestamp};

const FORMAT: u32 = 1;
const PAUSES: &str = "pauses";

/// Each is one object, so that writers without the lock do not undo each other's work.
#[derive(Debug, Clone, Copy)]
pub(crate) enum MaintenanceRecord<'a> {
    /// Of a member, or of the cluster.
    Pause(Option<&'a MemberName>),
    Reservation,
    Ledger,
    Dispute,
    /// The last comparison of the members' snapshots.
    Comparison,
    /// The public keys of the change log's recorders.
    Recorders,
}

impl MaintenanceRecord<'_> {
    fn key(self, cluster: &ClusterName) -> String {
        let folder = folder_of(cluster);
        match self {
            Self::Pause(None) => format!("{folder}/{PAUSES}/cluster.json"),
            Self::Pause(Some(member)) => format!("{folder}/{PAUSES}/member-{member}.json"),
            Self::Reservation => format!("{folder}/reservation.json"),
            Self::Recorders => format!("{folder}/recorders.json"),
            Self::Ledger => format!("{folder}/ledger.json"),
            Self::Dispute => format!("{folder}/dispute.json"),
            Self::Comparison => format!("{folder}/comparison.json"),
        }
    }
}

#[derive(Serialize, Deserialize)]
struct Versioned<T> {
    format: u32,
    #[serde(flatten)]
    content: T,
}

fn folder_of(cluster: &ClusterName) -> String {
    format!("maintenance/{cluster}")
}

impl State {
    pub(crate) fn read_record<T: DeserializeOwned>(
        &self,
        cluster: &ClusterName,
        record: MaintenanceRecord<'_>,
    ) -> Result<Option<T>, StateError> {
        self.read_versioned(&record.key(cluster))
    }

    pub(crate) fn write_record(
        &self,
        cluster: &ClusterName,
        record: MaintenanceRecord<'_>,
        content: &impl Serialize,
    ) -> Result<(), StateError> {
        // The records hold only strings, numbers, lists and maps with string keys, so they always serialize.
        let text = serde_json::to_vec_pretty(&Versioned { format: FORMAT, content }).unwrap_or_default();
        self.put_object(&record.key(cluster), &text)
    }

    pub(crate) fn delete_record(&self, cluster: &ClusterName, record: MaintenanceRecord<'_>) -> Result<(), StateError> {
        self.delete_object(&record.key(cluster))
    }

    /// Returns the pauses and the reservation that are in force.
    pub(crate) fn holds(&self, cluster: &ClusterName) -> Result<Vec<Hold>, StateError> {
        let pauses = format!("{}/{PAUSES}/", folder_of(cluster));
        let mut holds = Vec::new();
        for key in self.maintenance_keys(cluster)? {
            if key.starts_with(&pauses) {
                holds.extend(self.read_versioned(&key)?.map(Hold::Pause));
            } else if key == MaintenanceRecord::Reservation.key(cluster) {
                holds.extend(self.read_versioned(&key)?.map(Hold::Reservation));
            }
        }
        let now = Timestamp::now();
        holds.retain(|hold| hold.until().is_none_or(|end| end > now));
        Ok(holds)
    }

    /// Copies a cluster's records from `source`, where it may have another name. Those that exist are kept.
    pub(super) fn copy_maintenance(
        &self,
        cluster: &ClusterName,
        source: &Self,
        name_there: &ClusterName,
    ) -> Result<(), StateError> {
        for key in source.maintenance_keys(name_there)? {
            let own_key = key.replacen(&folder_of(name_there), &folder_of(cluster), 1);
            if let (Some(text), None) = (source.get_object(&key)?, self.get_object(&own_key)?) {
                self.put_object(&own_key, &text)?;
            }
        }
        Ok(())
    }

    pub(super) fn forget_maintenance(&self, cluster: &ClusterName) -> Result<(), StateError> {
        self.maintenance_keys(cluster)?.iter().try_for_each(|key| self.delete_object(key))
    }

    /// Leaves out the temporary files of a write that is in progress.
    fn maintenance_keys(&self, cluster: &ClusterName) -> Result<Vec<String>, StateError> {
        let mut keys = self.list_objects(&folder_of(cluster))?;
        keys.retain(|key| key.ends_with(".json"));
        Ok(keys)
    }

    fn read_versioned<T: DeserializeOwned>(&self, key: &str) -> Result<Option<T>, StateError> {
        let Some(text) = self.get_object(key)? else { return Ok(None) };
        let reason = match serde_json::from_slice::<Versioned<T>>(&text) {
            Ok(Versioned { format: FORMAT, content }) => return Ok(Some(content)),
            Ok(Versioned { format, .. }) => io::Error::other(format!("it has format {format}")),
            Err(error) => io::Error::other(error),
        };
        Err(StateError::Io {
            path: self.location().join(key),
            action: "cannot be read",
            reason,
            fix: "if a newer quorate wrote it, use that one. Otherwise remove the file, and check the cluster yourself",
        })
    }
}
