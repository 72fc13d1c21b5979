//! Builds a whole cluster from a v2 backup on the controller, before anything is stopped. The first member starts from
//! the backup with `--force-new-cluster`, the others are added one by one, and finally each gets its real peer URLs.
//! Then all are stopped, and each data directory is packed for its host. There the members find each other like any
//! cluster that was down.
//!
//! Five details are not in etcd's documentation:
//!
//! - Each assembly gets a new identity (by running `etcdctl backup` on the backup), so that two clusters from one
//!   backup do not accept each other's messages. The etcdctl of 3.5 needs help with that ([`super::new_ids`]).
//! - The WAL in the backup has no v3 entries. So the first member takes a raft snapshot and is restarted. From then on
//!   it sends new members the snapshot, which includes the database, instead of the log.
//! - A member may campaign before it has replayed the membership changes in its log. If its raft snapshot lists only
//!   itself, it then leads alone. So every member takes a snapshot once all have joined.
//! - Peer URLs are changed while the members are still connected, the leader's last. Each member must report all new
//!   URLs before it is stopped.
//! - If the leader stops first, the others elect a new one and go on appending, so its log falls behind theirs. It stops last.
//!
//! The stopped members' files must then show that they agree ([`super::agreement`]).

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::agreement::{Disagreement, RaftState, find_disagreement};
use super::examine::{Examined, unpack};
use super::new_ids::ensure_new_ids;
use crate::backup::error::BackupError;
use crate::backup::formats::opened::Opened;
use crate::backup::formats::pack::{Packed, pack};
use crate::backup::taking::launcher::{Addresses, Launch, Launcher, PORT_ATTEMPTS, TemporaryEtcd};
use crate::backup::taking::network::Network;
use crate::backup::taking::programs::{Release, deadline_for, require_only_files};
use crate::backup::taking::request::{Tools, TrialListens};
use crate::backup::taking::v2_compare;
use crate::erased::Order as _;
use crate::etcd::{Client, Consistency, EtcdError, ListedMember};
use crate::store::if_exists;
use crate::units::{MemberId, MemberName, RaftIndex, Revision};

/// The number of raft entries between snapshots. It is low so that a snapshot comes soon.
const SNAPSHOT_COUNT: &str = "10";
/// The maximum number of quorum reads, each of which appends an entry, that are made to trigger a raft snapshot.
const MAX_READS: u32 = 400;
/// The election timeout of all members but the first, in milliseconds. On a busy controller they would otherwise depose it, and
/// once they have their real peer URLs, they cannot connect again.
const PATIENT_ELECTION_TIMEOUT: &str = "10000";
/// How long the leader is given to notice that its peers are gone. It would otherwise try for seconds to hand over to one.
const PEER_LOSS_DELAY: Duration = Duration::from_millis(300);

/// The inputs for assembling a cluster.
pub struct Assembly<'a> {
    pub opened: &'a Opened,
    pub examined: &'a Examined,
    pub tools: &'a Tools<'a>,
    /// The members, with their real peer URLs.
    pub members: &'a [(MemberName, Vec<String>)],
    /// The working directory. It must be on the same file system as `out`.
    pub scratch: &'a Path,
    /// The directory for the packed data directories, which are named `NAME.tar.gz`.
    pub out: &'a Path,
}

/// One member's data directory, packed for its host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assembled {
    pub member: MemberName,
    pub packed: Packed,
}

/// Builds the cluster, verifies that every member has the backup's contents, and packs the data directories.
pub async fn assemble(assembly: &Assembly<'_>) -> Result<Vec<Assembled>, BackupError> {
    let release = Release::find(assembly.tools).await?;
    let mut attempt = 0;
    loop {
        attempt += 1;
        let work_dir = tempfile::Builder::new()
            .prefix("assembly-")
            .tempdir_in(assembly.scratch)
            .map_err(|error| BackupError::file(assembly.scratch, &error))?;
        match attempt_in(assembly, &release, work_dir.path()).await {
            // A port may have been taken, or a member may have been starved of processor time.
            Err(BackupError::Assembly { .. } | BackupError::Etcd(_)) if attempt < PORT_ATTEMPTS => {}
            result => return result,
        }
    }
}

async fn attempt_in(
    assembly: &Assembly<'_>,
    release: &Release,
    work_dir: &Path,
) -> Result<Vec<Assembled>, BackupError> {
    let unpacked = work_dir.join("backup");
    let size = unpack(assembly.opened, &unpacked).await?;
    let network = match release.listens_on {
        // Each member can have a network of its own, because they meet through the sockets in their directory.
        TrialListens::UnixSocket => Network::isolate(release.listens_on).await,
        TrialListens::Loopback => Network::UNISOLATED,
    };
    let launcher = Launcher::new(release, network, false)?;
    let mut cluster = Scratch { release, launcher, work_dir, limit: deadline_for(size), nodes: Vec::new() };
    cluster.bootstrap(assembly, &unpacked).await?;
    for (name, _) in assembly.members.iter().skip(1) {
        cluster.join(name).await?;
    }
    cluster.check(assembly).await?;
    cluster.snapshot_all().await?;
    cluster.set_real_urls(assembly.members).await?;
    let data_dirs = cluster.stop_all().await?;
    data_dirs.iter().try_for_each(|(_, data_dir)| require_only_files(data_dir))?;
    check_agreement(release, &data_dirs)?;
    let mut assembled = Vec::new();
    for (member, data_dir) in data_dirs {
        let packed = pack(&data_dir, &assembly.out.join(format!("{member}.tar.gz"))).await?;
        assembled.push(Assembled { member, packed });
    }
    Ok(assembled)
}

fn check_agreement(release: &Release, data_dirs: &[(MemberName, PathBuf)]) -> Result<(), BackupError> {
    let error = |member: &MemberName, why: Disagreement| BackupError::Assembly {
        member: member.clone(),
        version: release.version.clone(),
        reason: why.to_string(),
        log: String::new(),
    };
    let mut states = Vec::new();
    for (member, data_dir) in data_dirs {
        states.push(RaftState::read(member, data_dir).ok_or_else(|| error(member, Disagreement::Unreadable))?);
    }
    find_disagreement(&states).map_or(Ok(()), |(member, why)| Err(error(member, why)))
}

/// The temporary cluster during assembly.
struct Scratch<'a> {
    release: &'a Release,
    launcher: Launcher,
    work_dir: &'a Path,
    limit: Duration,
    nodes: Vec<Node>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Join {
    /// Turns one member's WAL into a single-member cluster.
    ForceNewCluster,
    Existing,
}

/// How many times a membership change is attempted. On a busy disk, etcd reports a timeout as an internal error.
const CHANGE_ATTEMPTS: u32 = 4;

/// Sets a member's peer URLs. Retrying is safe, because the change is idempotent.
async fn set_peer_urls(client: &Client, member: MemberId, peer_urls: &[String]) -> Result<(), EtcdError> {
    let mut attempt = 1;
    loop {
        match client.v2_update_member(member, peer_urls).await {
            Err(EtcdError::HttpStatus { status: 500, .. }) if attempt < CHANGE_ATTEMPTS => attempt += 1,
            result => return result,
        }
    }
}

/// One member of the temporary cluster. It is killed on drop.
struct Node {
    name: MemberName,
    data_dir: PathBuf,
    addresses: Addresses,
    client: Client,
    etcd: Option<TemporaryEtcd>,
}

impl Scratch<'_> {
    /// Starts the first member from the backup, makes it take a raft snapshot, and makes it reachable for the others.
    async fn bootstrap(&mut self, assembly: &Assembly<'_>, unpacked: &Path) -> Result<(), BackupError> {
        let Some((name, _)) = assembly.members.first() else { return Err(BackupError::Nothing) };
        let mut node = self.node(name)?;
        self.renew_identity(unpacked, &node.data_dir).await?;
        node.launch(self, Join::ForceNewCluster)?;
        self.await_barrier(&mut node).await?;
        self.await_raft_snapshot(&mut node).await?;
        node.stop(self.limit).await?;
        node.launch(self, Join::Existing)?;
        self.await_barrier(&mut node).await?;
        // It advertises http://localhost:2380, and a member that is added before this is corrected crashes.
        let id = node.client.v2_status().await?.member_id;
        set_peer_urls(&node.client, id, std::slice::from_ref(&node.addresses.peer_url)).await?;
        self.nodes.push(node);
        Ok(())
    }

    fn node(&self, name: &MemberName) -> Result<Node, BackupError> {
        let addresses = self.launcher.addresses(self.nodes.len())?;
        let label = format!("{name} of the temporary cluster");
        let client = self.launcher.client(self.release, &addresses, label, self.limit);
        let data_dir = self.work_dir.join(name.as_str());
        Ok(Node { name: name.clone(), data_dir, addresses, client, etcd: None })
    }

    /// Copies the backup with new IDs, and moves the database along because etcdctl omits it.
    async fn renew_identity(&self, from: &Path, to: &Path) -> Result<(), BackupError> {
        self.release.copy_v2(from, to, self.limit).await?;
        ensure_new_ids(from, to)?;
        let snap = to.join("member/snap");
        tokio::fs::create_dir_all(&snap).await.map_err(|error| BackupError::file(&snap, &error))?;
        let db = from.join("member/snap/db");
        if_exists(tokio::fs::rename(&db, snap.join("db")).await)
            .map(drop)
            .map_err(|error| BackupError::file(&db, &error))
    }

    async fn await_barrier(&self, node: &mut Node) -> Result<(), BackupError> {
        let stop_all = Instant::now() + self.limit;
        let mut tick = tokio::time::interval(Duration::from_millis(50));
        loop {
            tick.tick().await;
            node.check_running(self.release)?;
            match node.client.v2_barrier().await {
                Ok(()) => return Ok(()),
                Err(error @ EtcdError::Denied { .. }) => return Err(BackupError::from_restored_copy(error)),
                Err(error) if Instant::now() >= stop_all => return Err(node.error(self.release, &error.to_string())),
                Err(_) => {}
            }
        }
    }

    /// Triggers a raft snapshot of everything so far by making quorum reads, which are raft entries that change
    /// nothing.
    async fn await_raft_snapshot(&self, node: &mut Node) -> Result<(), BackupError> {
        let snap = node.data_dir.join("member/snap");
        let before = node.client.v2_status().await?.raft_index;
        let mut tick = tokio::time::interval(Duration::from_millis(5));
        for _ in 0..MAX_READS {
            tick.tick().await;
            node.check_running(self.release)?;
            node.client.v2_barrier().await?;
            if newest_raft_snapshot(&snap).is_some_and(|index| index > before) {
                return Ok(());
            }
        }
        Err(node.error(self.release, "it took no raft snapshot"))
    }

    async fn snapshot_all(&mut self) -> Result<(), BackupError> {
        let mut nodes = std::mem::take(&mut self.nodes);
        for node in &mut nodes {
            self.await_raft_snapshot(node).await?;
        }
        self.nodes = nodes;
        Ok(())
    }

    /// Adds a member, and waits until it has caught up and all members agree on the leader.
    async fn join(&mut self, name: &MemberName) -> Result<(), BackupError> {
        let mut node = self.node(name)?;
        let stop_all = Instant::now() + self.limit;
        let mut tick = tokio::time::interval(Duration::from_millis(100));
        loop {
            tick.tick().await;
            let Some(first) = self.nodes.first_mut() else { return Err(BackupError::Nothing) };
            first.check_running(self.release)?;
            // This is refused while there is no leader, which can happen because adding a member changes the quorum
            // size.
            match first.client.v2_add_member(std::slice::from_ref(&node.addresses.peer_url)).await {
                // A request that has timed out may have been applied all the same.
                Ok(()) | Err(EtcdError::HttpStatus { status: 409, .. }) => break,
                Err(error) if Instant::now() >= stop_all => return Err(first.error(self.release, &error.to_string())),
                Err(_) => {}
            }
        }
        self.await_listed(&node.addresses.peer_url).await?;
        node.launch(self, Join::Existing)?;
        self.nodes.push(node);
        self.await_agreement().await
    }

    /// Waits until every member lists the new one. At startup the new member asks any of them for the list, and exits
    /// if it is not in it yet ("member count is unequal").
    async fn await_listed(&mut self, peer_url: &str) -> Result<(), BackupError> {
        let stop_all = Instant::now() + self.limit;
        let mut tick = tokio::time::interval(Duration::from_millis(50));
        for node in &mut self.nodes {
            loop {
                tick.tick().await;
                node.check_running(self.release)?;
                let listed = node.client.v2_members().await;
                let has = |one: &ListedMember| one.peer_urls.iter().any(|url| url == peer_url);
                if listed.as_ref().is_ok_and(|listed| listed.iter().any(has)) {
                    break;
                }
                if Instant::now() >= stop_all {
                    let why = listed.err().map_or_else(
                        || format!("its member list lacks the member at {peer_url}"),
                        |error| error.to_string(),
                    );
                    return Err(node.error(self.release, &why));
                }
            }
        }
        Ok(())
    }

    /// A member that has passed its barrier has caught up.
    async fn await_agreement(&mut self) -> Result<(), BackupError> {
        let stop_all = Instant::now() + self.limit;
        let mut tick = tokio::time::interval(Duration::from_millis(50));
        loop {
            tick.tick().await;
            let mut leaders = Vec::new();
            let mut problem = None;
            for node in &mut self.nodes {
                node.check_running(self.release)?;
                match node.client.v2_barrier().await.and(node.client.v2_status().await) {
                    Ok(status) => leaders.push(status.leader),
                    Err(error) => problem = Some(error.to_string()),
                }
            }
            let one_leader = leaders.iter().all(|leader| leader.is_some() && Some(leader) == leaders.first());
            if leaders.len() == self.nodes.len() && one_leader {
                return Ok(());
            }
            if Instant::now() >= stop_all {
                let why = problem.unwrap_or_else(|| "the members do not agree on a leader".to_owned());
                return match self.nodes.last() {
                    Some(node) => Err(node.error(self.release, &why)),
                    None => Err(BackupError::Nothing),
                };
            }
        }
    }

    /// Checks that every member has the backup's contents, key by key.
    async fn check(&self, assembly: &Assembly<'_>) -> Result<(), BackupError> {
        for node in &self.nodes {
            if let Some(expected) = &assembly.examined.v2 {
                let tree = node.client.v2_tree(Consistency::Linearizable).await?;
                v2_compare::verify_restored(expected, &tree)
                    .map_err(|problem| BackupError::V2Differs { problem: format!("{}: {problem}", node.name) })?;
            }
            if let Some(v3) = &assembly.examined.v3
                && let Some(keys) = &v3.keys
            {
                let bootstrap = node.client.digest_at(Some(v3.revision)).await?;
                if bootstrap.digest != keys.digest {
                    return Err(differs(&node.name, v3.revision, bootstrap.keys, keys.keys));
                }
            }
        }
        Ok(())
    }

    /// Sets the real peer URLs, the leader's last. The existing connections stay open, so every member receives all
    /// changes.
    async fn set_real_urls(&mut self, members: &[(MemberName, Vec<String>)]) -> Result<(), BackupError> {
        let Some(first) = self.nodes.first() else { return Err(BackupError::Nothing) };
        let status = first.client.v2_status().await?;
        let listed = first.client.v2_members().await?;
        let id_of = |name: &MemberName| listed.iter().find(|one| one.name == name.as_str()).map(|one| one.id);
        let mut order: Vec<(MemberId, &[String])> =
            members.iter().filter_map(|(name, urls)| Some((id_of(name)?, urls.as_slice()))).collect();
        order.order_by_key(|(id, _)| Some(*id) == status.leader);
        let leader = self.nodes.iter().find(|node| status.leader.is_some() && id_of(&node.name) == status.leader);
        let leader = match leader {
            Some(leader) if order.len() == members.len() => leader,
            _ => return Err(first.error(self.release, "not every member is listed, or there is no leader")),
        };
        for (id, urls) in order {
            set_peer_urls(&leader.client, id, urls).await?;
        }
        self.await_real_urls(members).await
    }

    async fn await_real_urls(&mut self, members: &[(MemberName, Vec<String>)]) -> Result<(), BackupError> {
        let stop_all = Instant::now() + self.limit;
        let mut tick = tokio::time::interval(Duration::from_millis(20));
        loop {
            tick.tick().await;
            let mut behind = None;
            for node in &self.nodes {
                match node.client.v2_members().await {
                    Ok(list) if are_listed(members, &list) => {}
                    Ok(_) => behind = Some((node, "it does not know all peer URLs".to_owned())),
                    Err(error) => behind = Some((node, error.to_string())),
                }
            }
            match behind {
                None => return Ok(()),
                Some((node, why)) if Instant::now() >= stop_all => return Err(node.error(self.release, &why)),
                Some(_) => {}
            }
        }
    }

    /// Stops the members one by one, the leader last, so that no new term begins and every log is a prefix of the leader's.
    async fn stop_all(&mut self) -> Result<Vec<(MemberName, PathBuf)>, BackupError> {
        let mut nodes = Vec::new();
        for node in std::mem::take(&mut self.nodes) {
            let status = node.client.v2_status().await?;
            nodes.push((status.leader == Some(status.member_id), node));
        }
        nodes.order_by_key(|(is_leader, _)| *is_leader);
        let mut data_dirs = Vec::new();
        for (is_leader, mut node) in nodes {
            if is_leader && !data_dirs.is_empty() {
                tokio::time::sleep(PEER_LOSS_DELAY).await;
            }
            node.stop(self.limit).await?;
            data_dirs.push((node.name, node.data_dir));
        }
        data_dirs.order();
        Ok(data_dirs)
    }

    /// Returns `--initial-cluster` for the next member.
    fn initial_cluster(&self, next: &Node) -> String {
        let all = self.nodes.iter().chain(std::iter::once(next));
        all.map(|node| format!("{}={}", node.name, node.addresses.peer_url)).collect::<Vec<_>>().join(",")
    }
}

fn differs(member: &MemberName, revision: Revision, found: u64, expected: u64) -> BackupError {
    BackupError::Differs {
        what: "keys of the assembled cluster",
        restored: format!("{member}: {found} keys at revision {revision}"),
        live: format!("{expected} keys, or different ones, in the backup"),
    }
}

fn are_listed(members: &[(MemberName, Vec<String>)], listed: &[ListedMember]) -> bool {
    let sorted = |urls: &[String]| {
        let mut urls = urls.to_vec();
        urls.order();
        urls
    };
    members.len() == listed.len()
        && members.iter().all(|(name, urls)| {
            listed.iter().any(|one| one.name == name.as_str() && sorted(&one.peer_urls) == sorted(urls))
        })
}

/// Returns the raft index of the newest `.snap` file.
fn newest_raft_snapshot(dir: &Path) -> Option<RaftIndex> {
    let entries = std::fs::read_dir(dir).ok()?.flatten();
    entries.filter_map(|entry| RaftIndex::of_snap_file(entry.file_name().to_str()?)).max()
}

impl Node {
    fn launch(&mut self, cluster: &Scratch<'_>, join: Join) -> Result<(), BackupError> {
        let initial_cluster = cluster.initial_cluster(self);
        let mut options = vec!["--initial-advertise-peer-urls", self.addresses.peer_url.as_str()];
        options.extend(["--initial-cluster", &initial_cluster, "--initial-cluster-state", "existing"]);
        options.extend(["--snapshot-count", SNAPSHOT_COUNT]);
        if !cluster.nodes.is_empty() {
            options.extend(["--election-timeout", PATIENT_ELECTION_TIMEOUT]);
        }
        if join == Join::ForceNewCluster {
            options.push("--force-new-cluster");
        }
        let launch = Launch {
            has_peers: true,
            name: self.name.as_str(),
            data_dir: &self.data_dir,
            addresses: &self.addresses,
            options: &options,
            serves_v2: true,
        };
        self.etcd = Some(cluster.launcher.launch(cluster.release, &launch)?);
        Ok(())
    }

    fn check_running(&mut self, release: &Release) -> Result<(), BackupError> {
        match self.etcd.as_mut().and_then(TemporaryEtcd::exit_status) {
            Some(status) => Err(self.error(release, &format!("it exited ({status})"))),
            None => Ok(()),
        }
    }

    fn error(&self, release: &Release, reason: &str) -> BackupError {
        BackupError::Assembly {
            member: self.name.clone(),
            version: release.version.clone(),
            reason: reason.to_owned(),
            log: self.etcd.as_ref().map(TemporaryEtcd::log_tail).unwrap_or_default(),
        }
    }

    async fn stop(&mut self, limit: Duration) -> Result<(), BackupError> {
        self.client.close().await;
        let Some(etcd) = self.etcd.take() else { return Ok(()) };
        if etcd.stop(limit).await {
            return Ok(());
        }
        Err(BackupError::File { path: self.data_dir.clone(), reason: format!("etcd did not stop within {limit:?}") })
    }
}
