//! Describes a backup to the restore planner, and asks whether the newest one could be restored.

use crate::backup::{Examined, Opened, Repository, Shrunk};
use crate::facts::identity::KnownBackup;
use crate::facts::inventory::Inventory;
use crate::health::NotMade;
use crate::plan::commands::rebuild::outlook::{self, RestoreOutlook};
use crate::plan::commands::restore::{Begin, RestoreInput};
use crate::plan::model::{Proof, RestoreSource, SavedV2, SavedV3, SnapshotFile};
use crate::session::observation::{Observer, run_on_hosts};
use crate::session::stored::public_setup;
use crate::spec::model::{Cluster, Verify};
use crate::units::{Revision, Timestamp, Version};

/// Returns what stands in the way of restoring the cluster's newest data.
pub(in crate::session) fn restore_outlook(
    observer: &Observer<'_>,
    inventory: &Inventory,
) -> Result<RestoreOutlook, NotMade> {
    let no_backup = || NotMade::not_applicable("there is no backup");
    let found = inventory.identity.as_deref().ok_or_else(no_backup)?;
    let newest = found.latest_backup();
    let flawed = found.own_backups().rev().take_while(|backup| Some(*backup) != newest).find_map(outlook::flawed);
    let outlook = newest.ok_or_else(no_backup).and_then(|newest| outlook_of(observer, inventory, newest));
    let Some(flawed) = flawed else { return outlook };
    let mut outlook = outlook.unwrap_or_default();
    outlook.in_place.push(flawed);
    Ok(outlook)
}

/// Plans a restore of the backup, from its manifest and its public record.
fn outlook_of(observer: &Observer<'_>, inventory: &Inventory, newest: &KnownBackup) -> Result<RestoreOutlook, NotMade> {
    let repository = Repository::of(&observer.cluster.backup);
    let backup = repository.read_one(&newest.id).map_err(|error| NotMade::unknown(error.to_string()))?;
    let recorded = public_setup(&observer.store, &backup).map_err(|error| NotMade::unknown(error.to_string()))?;
    let needs_token = backup.manifest.setup.as_ref().is_some_and(|setup| setup.needs_server_token);
    if !observer.cluster.runtime.has_hosts() {
        if !needs_token && !observer.cluster.backup.include_keys {
            return Err(NotMade::not_applicable("another tool restores this cluster"));
        }
        return Ok(outlook::of_external(observer.cluster, &recorded, needs_token));
    }
    let lacks_test_restore =
        backup.manifest.verify == Verify::Hash && observer.cluster.backup.verify == Verify::Restore;
    let examined = Examined::by_manifest(&backup.manifest);
    let is_kubernetes = backup.manifest.setup.as_ref().is_some_and(|setup| setup.kubernetes);
    let source = restore_source(
        observer.cluster,
        &Opened::unread(backup),
        &examined,
        Proof::Manifest,
        is_kubernetes,
        Default::default(),
        Revision(0),
    );
    let from = RestoreInput {
        input: observer.plain_input(inventory),
        backup: &source,
        begin: Begin::GoOn,
        choices: Default::default(),
        omits_leased_keys: false,
        is_copy: false,
        has_leases: false,
        packed: &|_| false,
    };
    let mut outlook = outlook::of(&from, &recorded, inventory.time_on_hosts(Timestamp::now()));
    if lacks_test_restore && observer.cluster.runtime.uses_images() {
        outlook.in_place.push(outlook::untested(&newest.id));
    }
    if needs_token && !recorded.values().any(|member| member.has_server_token()) {
        outlook.kept_elsewhere.push(outlook::token_of_clients());
    }
    // A backup has the ID of its run, and the one of that very run was taken before its changes.
    let unrecorded =
        observer.history.baseline().and_then(|baseline| baseline.setup_changed_by).filter(|run| *run >= newest.id);
    if run_on_hosts(inventory).is_none() {
        outlook.on_empty_hosts.extend(unrecorded.as_deref().map(outlook::outdated_record));
    }
    Ok(outlook)
}

pub(in crate::session) fn restore_source(
    cluster: &Cluster,
    opened: &Opened,
    examined: &Examined,
    proof: Proof,
    kubernetes: bool,
    shrunk: Shrunk,
    highest_revision: Revision,
) -> RestoreSource {
    let manifest = &opened.kept.manifest;
    let source = RestoreSource {
        id: manifest.id.clone(),
        path: opened.kept.path.clone(),
        cluster: manifest.cluster.clone(),
        cluster_id: Some(manifest.cluster_id),
        taken_at: manifest.taken_at,
        member: manifest.member.clone(),
        version: manifest.server_version.clone(),
        proof,
        v3: opened.snapshot.as_ref().zip(examined.v3.as_ref()).map(|(file, v3)| SavedV3 {
            size: file.size,
            revision: v3.revision,
            keys: v3.keys.as_ref().map(|keys| (keys.keys, keys.digest)),
            hash_kv: v3.hash_kv,
            alarms: v3.alarms.clone(),
            told_down_to: v3.told_down_to,
            kubernetes,
            without_history: shrunk.history,
            highest_revision,
            has_authentication: false,
            without_no_space_alarm: shrunk.no_space_alarm,
        }),
        v2: opened.v2_archive.as_ref().map(|file| {
            let recorded = manifest.v2.as_ref().and_then(|v2| v2.keys.clone());
            let keys = examined.v2.as_ref().map(crate::etcd::V2Tree::digest).or(recorded);
            SavedV2 { size: file.size, keys: keys.map(|keys| (keys.keys, keys.digest)) }
        }),
        snapshot_file: None,
        why_foreign: None,
        bump_revision: None,
    };
    if !opened.is_snapshot_file() {
        return source;
    }
    RestoreSource {
        cluster: cluster.name.clone(),
        cluster_id: None,
        // Without a recorded version, the test restore shows whether the declared version can read the data.
        version: manifest.cluster_version.clone().unwrap_or_else(|| cluster.version.clone()),
        snapshot_file: Some(SnapshotFile {
            minor: manifest.cluster_version.as_ref().map(Version::minor),
            is_database: opened.is_database(),
        }),
        ..source
    }
}
