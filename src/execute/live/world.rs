//! The driver's access to the cluster: open connections, clients, and each member's location on its host.

use std::collections::BTreeMap;
use std::path::PathBuf;

use crate::backup::{Examined, Opened, PartDir};
use crate::erased::CollectMap as _;
use crate::etcd::Client;
use crate::execute::interfaces::availability::Quiet;
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::locks::Locks;
use crate::facts::inventory::{Inventory, MemberFacts};
use crate::host::Host;
use crate::knowledge::Knowledge;
use crate::runtime::{KnownPaths, RuntimeError, Site, layout};
use crate::spec::model::Cluster;
use crate::units::{MemberName, Version};
use std::path::Path;

/// Everything that the driver acts on.
pub struct World {
    pub cluster: Cluster,
    pub knowledge: Knowledge,
    pub members: BTreeMap<MemberName, MemberWorld>,
    /// Where releases are unpacked on the controller, by version and architecture.
    pub release_dirs: BTreeMap<(Version, String), PathBuf>,
    /// The releases from archives that run on the controller in place of those from images.
    pub(crate) archive_dirs: BTreeMap<(Version, String), PathBuf>,
    /// Scratch space of this run on the controller.
    pub scratch_dir: PathBuf,
    /// The backups that must be kept regardless of retention, with the reason for each.
    pub needed_backups: BTreeMap<String, String>,
    /// Whose the backups that the run takes and prunes are.
    pub(crate) backup_scope: crate::backup::BackupScope,
    /// Signs the backup that the run takes.
    pub(crate) signing_key: Option<crate::crypto::SigningKey>,
    /// The locks that keep other runs off these hosts.
    pub locks: Locks,
    /// The backup being restored, if any.
    pub restore: Option<RestoreWorld>,
    /// The CAs, if the run may issue certificates.
    pub(crate) authority: Option<crate::pki::Authorities>,
    pub(crate) key_writes: Option<std::sync::Arc<crate::execute::interfaces::environment::KeyWrites>>,
    /// The other clusters on the hosts that the run reboots.
    pub(crate) neighbors: Vec<World>,
    /// The hosts as the plan has found them, also those whose members are down.
    pub(crate) observed_hosts: BTreeMap<MemberName, (Host, crate::facts::inventory::HostFacts)>,
    pub(crate) installations: crate::facts::setup::ClusterSetup,
    /// Has the pauses and the reservation.
    pub(crate) state: crate::state::State,
    /// The members whose unit was already stopped, disabled or masked when the plan was made.
    pub(crate) units_out_of_service: Vec<MemberName>,
    pub(crate) signed_ahead: crate::execute::live::issuing::SignedAhead,
    /// See [`Self::copies_dir`].
    pub(crate) copies: std::sync::OnceLock<PartDir>,
    /// The older data that the run edits.
    pub(crate) draft: tokio::sync::Mutex<Option<super::older_data::Draft>>,
    /// A backup or a moment of the change log that is further than the survivor of a recovery.
    pub(crate) newer_data: Option<Opened>,
}

/// A backup that was opened for a restore.
#[derive(Debug, Clone)]
pub struct RestoreWorld {
    pub opened: Opened,
    /// The verified contents of the backup.
    pub examined: Examined,

    /// Where data directories that were assembled from v2 backups are kept until they are installed. Each run has a
    /// subdirectory.
    pub packed_dir: PathBuf,
}

/// One member's connections.
pub struct MemberWorld {
    pub host: Host,
    pub arch: String,
    pub client: Client,
    pub site: Site,
    /// The facts observed when the plan was made, or `None` for a member that is to be created.
    pub facts: Option<MemberFacts>,
    pub user: Option<String>,
    /// Suspends the availability probe for this member.
    pub quiet: Quiet,
}

impl World {
    pub fn member(&self, name: &MemberName) -> Result<&MemberWorld, ExecuteError> {
        self.members.get(name).ok_or_else(|| ExecuteError::UnknownMember { member: name.clone() })
    }

    /// Returns the directory for copies of databases. If the controller is killed, the next run removes it.
    pub(super) fn copies_dir(&self) -> Result<&Path, ExecuteError> {
        if let Some(dir) = self.copies.get() {
            return Ok(dir.path());
        }
        let dir = PartDir::temporary(&self.scratch_dir)?;
        Ok(self.copies.get_or_init(|| dir).path())
    }

    pub fn clients(&self) -> BTreeMap<MemberName, Client> {
        self.members.iter().map(|(name, member)| (name.clone(), member.client.clone())).collect_map()
    }
}

/// Returns a member's location on its host: the observed one, or the planned one for a member that is to be created.
pub fn site(cluster: &Cluster, name: &MemberName, facts: Option<&MemberFacts>) -> Result<Site, ExecuteError> {
    let declared = cluster
        .members
        .iter()
        .chain(&cluster.absent)
        .find(|member| member.name == *name)
        .ok_or_else(|| ExecuteError::UnknownMember { member: name.clone() })?;
    let known = KnownPaths {
        binary: facts.map(|facts| facts.binary.path.as_str()),
        data_dir: facts.map(|facts| facts.data_dir.path.as_str()).or(declared.data_dir.as_deref()),
        container: facts.and_then(|facts| facts.container.as_ref()),
        wal_dir: facts.and_then(|facts| facts.data_dir.wal_dir.as_deref()),
    };
    Ok(layout(&cluster.runtime_of(name)).site(declared.name_on_host(), known).map_err(RuntimeError::from)?)
}

/// Returns the observed facts of a member.
pub fn facts_of<'i>(inventory: &'i Inventory, name: &MemberName) -> Option<&'i MemberFacts> {
    inventory.member(name)?.host.known()?.member.as_ref()
}
