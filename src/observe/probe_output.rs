//! Parses the probe's records into types. Invalid numbers and unknown records are skipped. Later code detects what is
//! missing, because it knows what that means.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::data_move::{MOVE_RECORD_FORMAT, MoveRecord};
use crate::facts::inventory::{DeniedFile, Device, DialOutcome, Elsewhere, Limit, Permission};
use crate::observe::records::Record;
use crate::observe::runtimes::{LaunchRecords, Managed, PodRecords, Unit};
use crate::pki::{Certificate, KeyFacts};
use crate::units::Timestamp;
use crate::units::{Bytes, Minor, Sha256};

/// The parsed output of the probe on one host.
#[derive(Debug, Clone, Default)]
pub struct ProbeOutput {
    pub machine: String,
    pub hostname: String,
    /// The host's time, in whole seconds.
    pub time: Option<Timestamp>,
    pub machine_id: Option<String>,
    pub systemd: bool,
    /// Programs that the probe needs and the host lacks.
    pub lacks: Vec<String>,
    /// Ports that are in use. Only reported if the member is not running.
    pub listening: BTreeSet<u16>,
    /// How the member exited, if it is not running.
    pub ended: Option<ProcessExit>,
    /// Keyed by `HOST PORT`.
    pub dialed: BTreeMap<String, DialOutcome>,
    pub limits: Vec<Limit>,
    /// The end of the log of a member that does not respond, or whose start has timed out.
    pub recent_log: Vec<u8>,
    /// The process that did not respond has ended meanwhile.
    pub has_silent_exited: bool,
    /// The text of each `profile` record.
    pub profile: Vec<String>,
    pub election_log: Vec<u8>,
    /// The holder of the member's lock, as the holder describes itself.
    pub held_by: Option<String>,
    /// The first line of the pause file.
    pub(crate) pause: Option<String>,
    /// Releases cannot be staged in the store.
    pub store_read_only: bool,
    /// The probe did not run as root.
    pub unprivileged: bool,
    /// There are more processes with that name than the probe examines.
    pub more_processes: bool,
    pub unit: Option<Unit>,
    pub managed: Option<Managed>,
    pub pod: PodRecords,
    pub launch: LaunchRecords,
    pub etcd_manifests: Vec<String>,
    /// The name and token of other members with data in the same directory, if the declared member is absent.
    pub beside: Vec<(String, String)>,
    pub elsewhere: Elsewhere,
    pub processes: Vec<Process>,
    pub store: Option<Space>,
    /// Free space in `/var/tmp`.
    pub scratch: Option<Space>,
    /// Staged releases: the directory name and the binary's inode.
    pub staged: Vec<(String, String)>,
    /// The version and digest of each stored binary, from the checksum file next to it.
    pub kept_as: Vec<(String, String)>,
    /// Marker files next to saved settings files, with their paths.
    pub kept_settings: Vec<(String, Vec<u8>)>,
    pub(crate) moves: Vec<MoveRecord>,
    pub data: BTreeMap<String, DataDir>,
    pub binaries: BTreeMap<String, Binary>,
    /// Keyed by kind (`config`, `cert`, `key`, `secret`, `env`) and path.
    pub files: BTreeMap<(String, String), File>,
    /// The fingerprint (device, inode, size and times) of each binary, keyed by inode.
    pub prints: BTreeMap<String, String>,
    /// Keyed by inode.
    pub digests: BTreeMap<String, Sha256>,
    /// The first line of `--version`, keyed by inode.
    pub versions: BTreeMap<String, String>,
    /// The total size of each directory.
    pub sizes: BTreeMap<String, Bytes>,
}

/// How a member's process exited, and the last lines of its log.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProcessExit {
    /// `status`, `signal`, `memory` if the OOM killer ended it, or `timeout` if systemd gave up on its start.
    pub how: String,
    pub number: u32,
    pub said: Vec<u8>,
}

/// Substrings of the cgroup names that Docker, Podman and the kubelet create.
const CONTAINER_CGROUPS: [&str; 6] = ["docker", "kubepods", "libpod", "containerd", "crio-", "nerdctl"];

#[derive(Debug, Clone, Default)]
pub struct Process {
    pub pid: u32,
    pub started: u64,
    /// In seconds since the Unix epoch.
    pub started_at: Option<u64>,
    /// The inode and path of the database and of a WAL file that it has open. Only reported for a member that has a
    /// config file.
    pub open_data: Vec<(String, String)>,
    pub user: String,
    pub inode: Option<String>,
    pub exe: String,
    pub exe_replaced: bool,
    /// The process is suspended until a signal continues it.
    pub suspended: bool,
    /// Detected by its name or by the contents of its binary, because the member's unit may start it under any name.
    pub is_etcd: bool,
    pub cwd: String,
    /// The name of the unit in its cgroup path.
    pub unit: Option<String>,
    pub in_container: bool,
    pub argv: Vec<String>,
    /// `None` if the probing account cannot read it.
    pub environment: Option<Vec<(String, String)>>,
}

impl Process {
    /// Whether this is etcd, judging by its executable, its `argv[0]` or the probe's detection.
    pub fn looks_like_etcd(&self) -> bool {
        let base = |path: &str| path.rsplit('/').next() == Some("etcd");
        // These use the same binary but are not members: they only forward client requests.
        if self.argv.get(1).is_some_and(|command| command == "gateway" || command == "grpc-proxy") {
            return false;
        }
        !self.is_trial() && (self.is_etcd || base(&self.exe) || self.argv.first().is_some_and(|first| base(first)))
    }

    /// Whether it is a trial start, which may outlive an interrupted run by a few seconds.
    pub fn is_trial(&self) -> bool {
        self.argv.iter().any(|word| word.starts_with("--data-dir=") && word.contains(".quorate-trial-"))
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Space {
    pub free: Bytes,
    pub device: Option<Device>,
    pub file_system: String,
}

#[derive(Debug, Clone, Default)]
pub struct DataDir {
    pub space: Option<Space>,
    /// Free space in the parent directory, if that is on another file system.
    pub space_beside: Option<Space>,
    pub mode: String,
    pub owner: String,
    pub has_member: bool,
    /// The probing account cannot look into it.
    pub is_hidden: bool,
    pub unwritable: Option<DeniedFile>,
    pub db: Option<Bytes>,
    pub newest_snap: Option<(Bytes, String)>,
    /// The content of that snapshot, if it is small.
    pub snap_file: Vec<u8>,
    /// The newest snapshot contains v2 keys.
    pub snap_v2_keys: bool,
    /// v2 API paths that are hidden from listings.
    pub v2_hidden: Vec<String>,
    /// The WAL has entries that only a cluster with a leader writes. Only reported for members that are down.
    pub has_served: bool,
    pub has_blank_log: bool,
    /// The total size of the WAL files. Only reported if there is no such snapshot.
    pub log_size: Option<Bytes>,
    pub log_begins: Option<Minor>,
    /// Like `log_begins`, for the end of the WAL. Only reported for members that are down.
    pub log_ends: Option<Minor>,
    /// WAL files exist.
    pub has_log: bool,
    /// Includes the inodes of the database and the WAL files.
    pub inodes: BTreeSet<String>,
    pub rollback_points: Vec<Point>,
    /// The marker file that exists next to the directory while its data is being replaced.
    pub replacing: Option<String>,
    /// The data was modified after that marker file was written.
    pub ran_since: bool,
    pub not_put_in_place: bool,
    pub is_mount_point: bool,
    /// The mount point of a disk that should hold the directory but is not mounted.
    pub unmounted: Option<String>,
    /// Runs that have moved data aside here.
    pub set_aside: Vec<String>,
    /// Runs that have staged data here, ready to be moved into place.
    pub laid_ready: Vec<String>,
    /// The start of the newest WAL file. Only requested if the member is not running.
    pub log_head: Vec<u8>,
    /// The marker file that says whose member it is.
    pub marker: Vec<u8>,
}

/// A directory next to a data directory that is named like a rollback point.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Point {
    pub path: String,
    pub note: Option<Vec<u8>>,
    pub changed: bool,
    /// The number of WAL and snapshot files.
    pub files: Option<u64>,
}

#[derive(Debug, Clone, Default)]
pub struct Binary {
    pub space: Option<Space>,
    pub inode: Option<String>,
    pub size: Option<Bytes>,
    pub mode: String,
    pub owner: String,
    pub link_target: Option<String>,
    /// The fingerprint: device, inode, size and times.
    pub print: Option<String>,
    /// The file is an ELF binary, not a script.
    pub elf: bool,
    /// As for a [`File`].
    pub is_access_untried: bool,
    /// The probing account cannot access its directory.
    pub unseen: bool,
    /// Its directory is not writable.
    pub read_only: bool,
    /// There is an `etcdctl` next to it.
    pub with_etcdctl: bool,
    /// The member's account, if that account cannot execute the file.
    pub denied: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct File {
    pub missing: bool,
    /// The probing account cannot read it.
    pub unreadable: bool,
    /// The member's account, if that account cannot read the file.
    pub denied: Option<String>,
    pub mode: String,
    pub owner: String,
    /// The modification time, in seconds since the Unix epoch.
    pub written_at: Option<u64>,
    /// When its content or its name has last changed, which unlike `written_at` a copy cannot keep.
    pub changed_at: Option<u64>,
    /// The host has no program with which to act as the member's account.
    pub is_access_untried: bool,
    /// Set for a key file that could be read.
    pub private_key: Option<KeyFacts>,
    pub content: Vec<u8>,
    /// The full text of an environment file, if it contains only etcd's variables.
    pub whole: Option<Vec<u8>>,
}

/// The subject that the following records belong to.
enum Subject {
    Host,
    Process,
    Store,
    Scratch,
    Data(String),
    Binary(String),
    File((String, String)),
}

impl ProbeOutput {
    pub fn read(records: &[Record]) -> Self {
        let mut output = Self::default();
        let mut subject = Subject::Host;
        for record in records {
            if let Some(next) = output.start_subject(record) {
                subject = next;
            } else if !output.apply_to_subject(&subject, record) {
                output.apply_to_host(record);
            }
        }
        // A process that exits during the probe still has its PID, but no command line.
        output.processes.retain(|process| !process.argv.is_empty());
        output
    }

    /// Merges in the results of a second probe.
    pub fn merge(&mut self, other: Self) {
        self.data.extend(other.data);
        self.profile.extend(other.profile);
        self.binaries.extend(other.binaries);
        self.files.extend(other.files);
        self.prints.extend(other.prints);
        self.digests.extend(other.digests);
        self.versions.extend(other.versions);
        self.sizes.extend(other.sizes);
    }

    pub fn file(&self, kind: &str, path: &str) -> Option<&File> {
        self.files.get(&(kind.to_owned(), path.to_owned()))
    }

    pub fn digest(&self, inode: Option<&String>) -> Option<Sha256> {
        self.digests.get(inode?).copied()
    }

    /// Starts a new subject, if the record introduces one.
    fn start_subject(&mut self, record: &Record) -> Option<Subject> {
        let path = record.text.clone();
        Some(match record.key.as_str() {
            "process" => {
                let mut words = record.words();
                self.processes.push(Process {
                    pid: words.next()?.parse().ok()?,
                    started: words.next()?.parse().ok()?,
                    user: account(words.next(), words.next()),
                    ..Process::default()
                });
                Subject::Process
            }
            "store" => Subject::Store,
            "scratch" => Subject::Scratch,
            "data" => {
                self.data.entry(path.clone()).or_default();
                Subject::Data(path)
            }
            "binary" => {
                self.binaries.entry(path.clone()).or_default();
                Subject::Binary(path)
            }
            kind @ ("config" | "cert" | "key" | "secret" | "env") => {
                let key = (kind.to_owned(), path);
                self.files.entry(key.clone()).or_default();
                Subject::File(key)
            }
            _ => return None,
        })
    }

    /// Applies the record if it belongs to the subject, and returns whether it did.
    fn apply_to_subject(&mut self, subject: &Subject, record: &Record) -> bool {
        match subject {
            Subject::Host => false,
            Subject::Process => self.processes.last_mut().is_some_and(|process| process.apply(record)),
            Subject::Store | Subject::Scratch => {
                match (subject, record.key.as_str()) {
                    (Subject::Store, "space") => self.store = space(record),
                    (Subject::Store, "read-only") => self.store_read_only = true,
                    (Subject::Scratch, "space") => self.scratch = space(record),
                    _ => return false,
                }
                true
            }
            Subject::Data(path) => self.data.get_mut(path).is_some_and(|data| data.apply(record)),
            Subject::Binary(path) => self.binaries.get_mut(path).is_some_and(|binary| binary.apply(record)),
            Subject::File(key) => self.files.get_mut(key).is_some_and(|file| file.apply(record)),
        }
    }

    fn apply_to_host(&mut self, record: &Record) {
        let (first, rest) = record.split();
        match record.key.as_str() {
            "machine" => self.machine = rest.to_owned(),
            "hostname" => self.hostname = record.text.clone(),
            "clock" => {
                self.time = first.parse::<u32>().ok().map(|seconds| Timestamp::from_unix_seconds(seconds.into()))
            }
            "machine-id" => self.machine_id = Some(record.text.clone()),
            "systemd" => self.systemd = true,
            "unprivileged" => self.unprivileged = true,
            "lacks" => self.lacks.push(record.text.clone()),
            "listening" => {
                self.listening.extend(record.text.split(' ').filter_map(|port| u16::from_str_radix(port, 16).ok()));
            }
            "pause" => self.pause = Some(crate::units::escape::escape(record.text.trim())),
            "held" => self.held_by = Some(record.text.clone()),
            "ended" => {
                let number = rest.parse().unwrap_or_default();
                self.ended = Some(ProcessExit { how: first.to_owned(), number, said: Vec::new() });
            }
            "last-words" => {
                if let Some(end) = &mut self.ended {
                    end.said = record.blob.trim_ascii_end().to_vec();
                }
            }
            "dialed" => {
                let outcome = match first {
                    "reached" => DialOutcome::Reached,
                    "refused" => DialOutcome::Refused,
                    "timed-out" => DialOutcome::TimedOut,
                    "unreachable" => DialOutcome::Unreachable,
                    "unresolved" => DialOutcome::Unresolved,
                    _ => DialOutcome::NotTried,
                };
                self.dialed.insert(rest.to_owned(), outcome);
            }
            "limit" => self.limits.extend(super::silent::limit(record)),
            "election-log" => self.election_log.clone_from(&record.blob),
            "profile" => self.profile.push(record.text.clone()),
            "silent-exited" => self.has_silent_exited = true,
            "recent-log" => self.recent_log.clone_from(&record.blob),
            "etcd-manifest" => self.etcd_manifests.push(record.text.clone()),
            key if Unit::KEYS.contains(&key) => self.unit.get_or_insert_default().apply(record),
            key if Managed::KEYS.contains(&key) => self.managed.get_or_insert_default().apply(record),
            key if key.starts_with("manifest") => self.pod.apply(record),
            key if key.starts_with("launch-") => self.launch.apply(record),
            "process-exited" => self.processes.retain(|process| first.parse() != Ok(process.pid)),
            "move" => {
                let parsed = serde_json::from_slice::<MoveRecord>(&record.blob).ok();
                self.moves.extend(parsed.filter(|record| record.format == MOVE_RECORD_FORMAT));
            }
            "more-processes" => self.more_processes = true,
            "kept-settings" => self.kept_settings.push((record.text.clone(), record.blob.clone())),
            "beside" => {
                self.beside
                    .extend(record.text.split_once(' ').map(|(name, token)| (name.to_owned(), token.to_owned())));
            }
            "unit-elsewhere" => self.elsewhere.units.push(record.text.clone()),
            "data-elsewhere" => self.elsewhere.data.push(record.text.clone()),
            "search-unfinished" => self.elsewhere.unfinished = true,
            "staged" => self.staged.push((rest.to_owned(), first.to_owned())),
            "kept-as" => self.kept_as.push((first.to_owned(), rest.to_owned())),
            "print-of" => {
                self.prints.insert(first.to_owned(), rest.to_owned());
            }
            "sha256" => {
                if let Ok(digest) = rest.parse() {
                    self.digests.insert(first.to_owned(), digest);
                }
            }
            "version" => {
                self.versions.insert(first.to_owned(), rest.to_owned());
            }
            "size" => {
                if let Some(size) = kib(first) {
                    self.sizes.insert(rest.to_owned(), size);
                }
            }
            _ => {}
        }
    }
}

impl Process {
    fn apply(&mut self, record: &Record) -> bool {
        match record.key.as_str() {
            "exe" => {
                let (inode, exe) = record.split();
                self.inode = Some(inode.to_owned()).filter(|inode| inode != "-");
                self.exe_replaced = exe.ends_with(" (deleted)");
                self.exe = exe.strip_suffix(" (deleted)").unwrap_or(exe).to_owned();
            }
            "suspended" => self.suspended = true,
            "is-etcd" => self.is_etcd = true,
            "started-at" => self.started_at = record.text.parse().ok(),
            "open-data" => {
                let (inode, path) = record.split();
                self.open_data.push((inode.to_owned(), path.to_owned()));
            }
            "cwd" => self.cwd = record.text.clone(),
            "cgroup" => self.apply_cgroup(&record.text),
            "outside-unit" => self.unit = None,
            "cmdline" => self.argv = nul_separated(&record.blob),
            "environ" => {
                let variables = nul_separated(&record.blob);
                let pairs = variables.iter().filter_map(|variable| variable.split_once('='));
                self.environment = Some(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect());
            }
            "environ-is" => match record.text.as_str() {
                "denied" => self.environment = None,
                _ => {
                    self.environment.get_or_insert_default();
                }
            },
            _ => return false,
        }
        true
    }

    /// A service may have child cgroups, so the last unit on the path counts. If a container follows that unit, the
    /// unit belongs to the container runtime. The units of a user's own service manager are not the host's.
    fn apply_cgroup(&mut self, path: &str) {
        let mut is_below_user_manager = false;
        for part in path.split('/') {
            if part.ends_with(".service") && !is_below_user_manager {
                is_below_user_manager = part.starts_with("user@");
                self.unit = Some(part.to_owned());
                self.in_container = false;
            } else if CONTAINER_CGROUPS.iter().any(|name| part.contains(name)) {
                self.unit = None;
                self.in_container = true;
            }
        }
    }
}

impl DataDir {
    fn apply(&mut self, record: &Record) -> bool {
        let (first, rest) = record.split();
        match record.key.as_str() {
            "space" => self.space = space(record),
            "space-beside" => self.space_beside = space(record),
            "folder" => {
                let mut words = record.words();
                self.mode = words.next().unwrap_or_default().to_owned();
                let id = words.next();
                self.owner = account(words.next(), id);
            }
            "hidden" => self.is_hidden = true,
            "unwritable" => {
                if let [account, owner, mode, path] = record.text.splitn(4, ' ').collect::<Vec<_>>()[..] {
                    let [account, owner, mode, path] = [account, owner, mode, path].map(str::to_owned);
                    self.unwritable = Some(DeniedFile { path, needs: Permission::Write, account, owner, mode });
                }
            }
            "has-member" => self.has_member = true,
            "db" => self.db = first.parse().ok().map(Bytes),
            "snap" => self.newest_snap = first.parse().ok().map(|size| (Bytes(size), rest.to_owned())),
            "snap-file" => self.snap_file.clone_from(&record.blob),
            "snap-v2-keys" => self.snap_v2_keys = true,
            "v2-hidden" => self.v2_hidden.push(record.text.clone()),
            "log-size" => self.log_size = first.parse().ok().map(Bytes),
            "log-begins" => self.log_begins = first.parse().ok(),
            "log-ends" => self.log_ends = first.parse().ok(),
            "has-log" => self.has_log = true,
            "inodes" => self.inodes = record.words().map(str::to_owned).collect(),
            "point" => self.rollback_points.push(Point { path: record.text.clone(), ..Point::default() }),
            "point-note" => {
                if let Some(point) = self.rollback_points.last_mut() {
                    point.note = Some(record.blob.trim_ascii_end().to_vec());
                }
            }
            "point-changed" => {
                if let Some(point) = self.rollback_points.last_mut() {
                    point.changed = true;
                }
            }
            "point-files" => {
                if let Some(point) = self.rollback_points.last_mut() {
                    point.files = first.parse().ok();
                }
            }
            "has-served" => self.has_served = true,
            "blank-log" => self.has_blank_log = true,
            "not-put-in-place" => self.not_put_in_place = true,
            "mount-point" => self.is_mount_point = true,
            "ran-since" => self.ran_since = true,
            "unmounted" => self.unmounted = Some(record.text.clone()),
            "aside" => self.set_aside.push(record.text.clone()),
            "laid-ready" => self.laid_ready.push(record.text.clone()),
            "marker" => self.marker.clone_from(&record.blob),
            "log-head" => self.log_head.clone_from(&record.blob),
            "replacing" => self.replacing = Some(String::from_utf8_lossy(&record.blob).trim_end().to_owned()),
            _ => return false,
        }
        true
    }
}

impl Binary {
    fn apply(&mut self, record: &Record) -> bool {
        match record.key.as_str() {
            "space" => self.space = space(record),
            "file" => {
                let mut words = record.words();
                self.inode = words.next().map(str::to_owned);
                self.size = words.next().and_then(|size| size.parse().ok()).map(Bytes);
                self.mode = words.next().unwrap_or_default().to_owned();
                let id = words.next();
                self.owner = account(words.next(), id);
            }
            "link" => self.link_target = Some(record.text.clone()),
            "print" => self.print = Some(record.text.clone()).filter(|fingerprint| !fingerprint.is_empty()),
            "unseen" => self.unseen = true,
            "read-only" => self.read_only = true,
            "with-etcdctl" => self.with_etcdctl = true,
            "elf" => self.elf = true,
            "access-untried" => self.is_access_untried = true,
            "denied" => self.denied = Some(record.text.clone()),
            _ => return false,
        }
        true
    }
}

impl File {
    /// Returns the digest of the public key of a private key, or of the first certificate.
    pub fn public_key(&self) -> Option<Sha256> {
        match &self.private_key {
            Some(key) => key.public_digest(),
            None => Some(Certificate::all_in(&String::from_utf8_lossy(&self.content)).first()?.key_digest()),
        }
    }

    fn apply(&mut self, record: &Record) -> bool {
        match record.key.as_str() {
            "missing" => self.missing = true,
            "unreadable" => self.unreadable = true,
            "denied" => self.denied = Some(record.text.clone()),
            "access-untried" => self.is_access_untried = true,
            "changed" => self.changed_at = record.words().filter_map(|seconds| seconds.parse().ok()).max(),
            "private-key" => self.private_key = Some(KeyFacts::of_private_key(&record.blob)),
            "public-key" => self.private_key = Some(KeyFacts::of_public_key(&record.blob)),
            "content" => self.content.clone_from(&record.blob),
            "whole" => self.whole = Some(record.blob.clone()),
            "file" => {
                let mut words = record.words().skip(2);
                self.mode = words.next().unwrap_or_default().to_owned();
                let id = words.next();
                self.owner = account(words.next(), id);
                self.written_at = words.last().and_then(|seconds| seconds.parse().ok());
            }
            _ => return false,
        }
        true
    }
}

/// Parses `FREE-BLOCKS BLOCK-SIZE TYPE DEVICE`.
fn space(record: &Record) -> Option<Space> {
    let mut words = record.words();
    let blocks: u64 = words.next()?.parse().ok()?;
    let size: u64 = words.next()?.parse().ok()?;
    let file_system = words.next().unwrap_or("unknown").to_owned();
    let device = words.next().and_then(|number| number.parse().ok()).map(Device);
    Some(Space { free: Bytes(blocks.saturating_mul(size)), device, file_system })
}

fn kib(text: &str) -> Option<Bytes> {
    text.parse::<u64>().ok().map(|kib| Bytes(kib.saturating_mul(1024)))
}

/// Returns an account's name, or its ID if it has no name.
fn account(name: Option<&str>, id: Option<&str>) -> String {
    name.filter(|name| *name != "UNKNOWN").or(id).unwrap_or_default().to_owned()
}

fn nul_separated(bytes: &[u8]) -> Vec<String> {
    let bytes = bytes.strip_suffix(b"\0").unwrap_or(bytes);
    if bytes.is_empty() {
        return Vec::new();
    }
    bytes.split(|&byte| byte == 0).map(|part| String::from_utf8_lossy(part).into_owned()).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn record(key: &str, text: &str, blob: &[u8]) -> Record {
        Record { key: key.to_owned(), text: text.to_owned(), blob: blob.to_vec() }
    }

    #[test]
    fn reads_a_process_whose_file_was_replaced() {
        let output = ProbeOutput::read(&[
            record("machine", "Linux x86_64", b""),
            record("process", "7 100 etcd 999", b""),
            record("exe", "1:2 /usr/bin/etcd (deleted)", b""),
            record("cgroup", "/system.slice/etcd.service/payload", b""),
            record("cmdline", "", b"/usr/bin/etcd\0--name\0\0"),
            record("environ", "", b"ETCD_DEBUG=a=b\0"),
            record("environ-is", "read", b""),
        ]);
        let process = &output.processes[0];
        assert_eq!((process.exe.as_str(), process.exe_replaced), ("/usr/bin/etcd", true));
        assert_eq!(process.unit.as_deref(), Some("etcd.service"));
        assert_eq!(process.argv, ["/usr/bin/etcd", "--name", ""]);
        assert_eq!(process.environment, Some(vec![("ETCD_DEBUG".to_owned(), "a=b".to_owned())]));
        assert!(process.looks_like_etcd());
        assert_eq!(output.machine, "x86_64");
    }

    #[test]
    fn a_container_is_not_a_unit() {
        let unit_and_container = |cgroup: &str| {
            let output = ProbeOutput::read(&[
                record("process", "7 100 etcd 999", b""),
                record("exe", "1:2 /usr/bin/etcd", b""),
                record("cgroup", cgroup, b""),
                record("cmdline", "", b"/usr/bin/etcd\0"),
            ]);
            (output.processes[0].unit.clone(), output.processes[0].in_container)
        };
        for container in [
            "/system.slice/docker-5f70bf18a086.scope",
            "/docker/5f70bf18a086",
            "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1.slice/cri-containerd-5f70.scope",
            "/system.slice/containerd.service/kubepods-burstable-pod1.slice:cri-containerd:5f70",
            "/machine.slice/libpod-5f70.scope",
        ] {
            assert_eq!(unit_and_container(container), (None, true), "{container}");
        }
        // A host that is itself a container.
        assert_eq!(
            unit_and_container("/docker/5f70/system.slice/etcd.service"),
            (Some("etcd.service".to_owned()), false)
        );
        assert_eq!(unit_and_container("/user.slice/session-3.scope"), (None, false));
        assert_eq!(
            unit_and_container("/user.slice/user-4100.slice/user@4100.service/app.slice/etcd.service"),
            (Some("user@4100.service".to_owned()), false)
        );
    }

    #[test]
    fn process_that_exits_during_the_probe_is_dropped() {
        let output = ProbeOutput::read(&[
            record("process", "7 100 etcd 999", b""),
            record("exe", "1:2 /usr/bin/etcd", b""),
            record("environ-is", "read", b""),
            record("cmdline", "", b""),
        ]);
        assert!(output.processes.is_empty());

        let process = |text| [record("process", text, b""), record("cmdline", "", b"etcd\0")];
        let records = ["7 100 etcd 999", "8 100 etcd 999"].into_iter().flat_map(process);
        let output = ProbeOutput::read(&records.chain([record("process-exited", "7", b"")]).collect::<Vec<_>>());
        assert_eq!(output.processes.iter().map(|process| process.pid).collect::<Vec<_>>(), [8]);
    }

    #[test]
    fn account_without_a_name_uses_its_id() {
        assert_eq!(account(Some("UNKNOWN"), Some("999")), "999");
        assert_eq!(account(Some("etcd"), Some("999")), "etcd");
    }

    proptest! {
        #[test]
        fn never_panics(
            records in proptest::collection::vec(
                ("(process|exe|store|scratch|space|data|snap|folder|binary|file|cert|size|sha256|print-of|unit|exec|args)", "\\PC{0,20}", proptest::collection::vec(any::<u8>(), 0..20)),
                0..20,
            )
        ) {
            let records: Vec<Record> = records.into_iter().map(|(key, text, blob)| Record { key, text, blob }).collect();
            let _ = ProbeOutput::read(&records);
        }
    }
}
