//! Builds the facts of a host from the probe's output and the member found in it. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::erased::CollectMap as _;
use crate::facts::identity::HostMarker;
use crate::facts::inventory::{
    BinaryFacts, CertificateFacts, DataDirFacts, EtcdProcess, FreeSpace, HostFacts, LaunchFacts, MemberFacts,
    NextStart, Observed, RollbackPointFacts, SnapFile, UNKNOWN_FILE_SYSTEM, Vitals,
};
use crate::facts::raft::RaftMembers;
use crate::facts::settings::{SettingsFile, SettingsKind, parse_marker};
use crate::formats::options::Sources;
use crate::knowledge::Knowledge;
use crate::observe::member::{
    AUTHORITIES, CERTIFICATES, Declared, Resolved, Setup, declared_data_dir, resolve, version_of,
};
use crate::observe::probe_output::{DataDir, Point, ProbeOutput, Process};
use crate::observe::runtimes::{observer, text_file};
use crate::observe::snap_file::RaftSnapshotFile;
use crate::observe::{certificates, exit, missing_parts, silent, wal};
use crate::pki::Certificate;
use crate::units::{
    Bytes, ClusterId, MemberId, MemberName, RaftIndex, Sha256, Timestamp, Version, absolute, host_text,
};

/// Builds the facts of one host.
pub fn host_facts(output: &ProbeOutput, setup: &Setup, declared: &Declared<'_>, now: Timestamp) -> HostFacts {
    let mut notes = setup.notes.clone();
    let mut facts = match member_facts(output, setup, declared, now) {
        Some(Ok(facts)) => Some(facts),
        Some(Err(why)) => {
            notes.push(why);
            None
        }
        None => None,
    };
    let version = facts.as_ref().and_then(|facts| facts.binary.version.as_ref());
    let lacks_snap_files = version.is_some_and(|version| !declared.knowledge.writes_snap_files(version));
    if let Some(facts) = &mut facts {
        if lacks_snap_files {
            ignore_snap_files(&mut facts.data_dir);
        }
        notes.extend(note_of_other_name(facts, declared));
    }
    let declared_dir = declared_data_dir(declared.member, declared.runtime);
    let certificates_in = |option: &str| {
        let path = &facts.as_ref()?.certificates.iter().find(|certificate| certificate.option == option)?.path;
        Some(Certificate::all_in(&String::from_utf8_lossy(&output.file("cert", path)?.content)))
    };
    let mut vitals = Vitals {
        environment_files: setup.environment_files.clone(),
        os_error: output.ended.as_ref().and_then(exit::os_error),
        is_data_hidden: facts
            .as_ref()
            .is_some_and(|facts| output.data.get(&facts.data_dir.path).is_some_and(|data| data.is_hidden)),
        account: setup.account.as_ref().map(|account| account.user.clone()),
        has_dynamic_account: missing_parts::has_dynamic_account(output),
        is_account_missing: missing_parts::is_account_missing(output),
        unusable_programs: output
            .unit
            .iter()
            .flat_map(|unit| unit.properties.all("UnusableProgram"))
            .cloned()
            .collect(),
        start_timeout: output.unit.as_ref().and_then(|unit| unit.properties.start_timeout()),
        peer_chain: certificates_in("peer-cert-file").unwrap_or_default(),
        pause: output.pause.clone(),
        moves: output.moves.clone(),
        peer_authorities: certificates_in("peer-trusted-ca-file").unwrap_or_default(),
        log: silent::recent_log(output, declared.knowledge),
        lacks_snap_files,
        data_in_stopped_container: data_in_stopped_container(output, setup, declared),
        surroundings: super::profile::surroundings(&output.profile, setup.pid),
        tls_files_of_process: if facts.is_none() { tls_files_of_process(output, declared) } else { Vec::new() },
        ..Vitals::default()
    };
    if let Some(facts) = &facts {
        let wal = facts.data_dir.wal_dir.as_ref().and_then(|wal| output.data.get(wal));
        vitals.is_wal_dir_mount_point = wal.is_some_and(|wal| wal.is_mount_point);
        vitals.peer_identity = super::restart::peer_identity(output, setup, facts);
        vitals.has_loaded_peer_authorities = super::restart::has_loaded_peer_authorities(output, setup, facts);
        vitals.untried = super::restart::untried(output, setup, facts);
        vitals.generated_certificates = generated_certificates(output, facts, now);
        vitals.definition = super::definition::texts(output, facts);
        vitals.key_files = super::definition::key_files(output, setup, facts);
        vitals.profile = super::profile::of(output, setup, facts, &vitals);
    }
    let mut host = HostFacts {
        vitals,
        pod: None,
        etcd_manifests: output.etcd_manifests.clone(),
        launch: LaunchFacts { launchers: output.launch.launchers(), ..LaunchFacts::default() },
        hostname: output.hostname.clone(),
        arch: arch(&output.machine),
        machine_id: output.machine_id.clone(),
        systemd: output.systemd,
        processes: output
            .processes
            .iter()
            .filter_map(|process| etcd_process(output, process, setup.pid, declared.knowledge))
            .collect(),
        unit: None,
        managed: None,
        beside: output.beside.clone(),
        data_without_member: match &facts {
            Some(_) => None,
            None => output.data.get(&declared_dir).map(|data| data_dir_facts(output, &declared_dir, data)),
        },
        binary_without_member: match &facts {
            Some(_) => None,
            None => declared
                .runtime
                .shared_install_path()
                .map(|path| binary_facts(output, &path))
                .filter(|binary| binary.size.is_some()),
        },
        certificates_without_member: match &facts {
            Some(_) => Vec::new(),
            None => certificates_of(output, setup, &Resolved::declared(declared.settings), now),
        },
        elsewhere: output.elsewhere.clone(),
        member: facts,
        store_read_only: output.store_read_only,
        unprivileged: output.unprivileged,
        store_free: output.store.as_ref().map(|space| space.free),
        store_device: output.store.as_ref().and_then(|space| space.device),
        scratch_free: output.scratch.as_ref().map(|space| space.free),
        scratch_device: output.scratch.as_ref().and_then(|space| space.device),
        staged: staged(output),
        kept_as: kept_as(output),
        kept_settings: output.kept_settings.iter().filter_map(|(_, note)| parse_marker(note)).collect(),
        client_certificate: None,
        listening: output.listening.clone(),
        ended: output.ended.as_ref().map(exit::describe),
        crash: output.ended.as_ref().and_then(|end| exit::crash(end, declared.knowledge)),
        held_by: output.held_by.clone(),
        notes,
    };
    observer(declared.runtime).record_service(output, setup, &mut host);
    host.vitals.missing_parts = missing_parts::find(output, setup, declared, &host);
    host
}

fn etcd_process(
    output: &ProbeOutput,
    process: &Process,
    member: Option<u32>,
    knowledge: &Knowledge,
) -> Option<EtcdProcess> {
    if !process.looks_like_etcd() {
        return None;
    }
    let sources = Sources {
        args: process.argv.iter().skip(1).cloned().collect(),
        environment: process.environment.clone().unwrap_or_default(),
    };
    let options = sources.options(None, knowledge);
    let value = |name: &str| {
        options.iter().find(|option| option.effective && option.name == name).map(|option| option.value.clone())
    };
    Some(EtcdProcess {
        pid: process.pid,
        started: process.started,
        exe: process.exe.clone(),
        exe_replaced: process.exe_replaced,
        suspended: process.suspended,
        exe_sha256: output.digest(process.inode.as_ref()),
        unit: process.unit.clone(),
        in_container: process.in_container,
        user: process.user.clone(),
        data_dir: value("data-dir").map(|path| absolute(&path, &process.cwd)),
        name: value("name"),
        listen_client_urls: value("listen-client-urls"),
        is_declared_member: Some(process.pid) == member,
    })
}

fn staged(output: &ProbeOutput) -> BTreeMap<Version, Sha256> {
    let entry = |(dir, inode): &(String, String)| Some((dir.parse().ok()?, output.digest(Some(inode))?));
    output.staged.iter().filter_map(entry).collect_map()
}

fn kept_as(output: &ProbeOutput) -> BTreeMap<Version, Sha256> {
    let entry = |(dir, digest): &(String, String)| Some((dir.parse().ok()?, digest.parse().ok()?));
    output.kept_as.iter().filter_map(entry).collect_map()
}

fn note_of_other_name(facts: &MemberFacts, declared: &Declared<'_>) -> Option<String> {
    let own =
        facts.option("name").map(|option| option.value.as_str()).filter(|name| !name.is_empty()).unwrap_or("default");
    let declared = declared.member.name.as_str();
    (own != declared).then(|| format!("the member's name is {own:?}, but the spec calls it {declared:?}"))
}

fn ignore_snap_files(data: &mut DataDirFacts) {
    /// The database of a member that has never had a leader is no larger.
    const MAX_EMPTY_DATABASE: Bytes = Bytes(32 * 1024);
    data.newest_snap = None;
    data.log_size = None;
    // Restored data has a blank log too, until its first start.
    data.is_blank &= data.db_size.is_none_or(|size| size <= MAX_EMPTY_DATABASE);
}

fn tls_files_of_process(output: &ProbeOutput, declared: &Declared<'_>) -> Vec<(&'static str, String)> {
    let Some(process) = output.processes.first() else { return Vec::new() };
    let mut setup = Setup::default();
    super::member::apply_process(&mut setup, process);
    let resolved = setup.sources.as_ref().and_then(|sources| resolve(output, &setup, sources, declared.knowledge).ok());
    let path = |option| Some(setup.host_path(resolved.as_ref()?.value(option)?));
    let files =
        [("ca", path("trusted-ca-file").or(path("cert-file"))), ("cert", path("cert-file")), ("key", path("key-file"))];
    files.into_iter().filter_map(|(name, path)| Some((name, path?))).collect()
}

/// While the member runs, data on no volume can be read through its process.
fn data_in_stopped_container(output: &ProbeOutput, setup: &Setup, declared: &Declared<'_>) -> Option<String> {
    if setup.pid.is_some() {
        return None;
    }
    let container = setup.container.as_ref()?;
    let path = resolve(output, setup, setup.sources.as_ref()?, declared.knowledge).ok()?.data_dir(&setup.base);
    container.facts.host_path(&path).is_none().then_some(path)
}

fn member_facts(
    output: &ProbeOutput,
    setup: &Setup,
    declared: &Declared<'_>,
    now: Timestamp,
) -> Option<Result<MemberFacts, String>> {
    let knowledge = declared.knowledge;
    let sources = setup.sources.as_ref()?;
    let path = setup.binary.as_ref()?;
    let resolved = match resolve(output, setup, sources, knowledge) {
        Ok(resolved) => resolved,
        Err(why) => return Some(Err(why)),
    };
    if setup.pid.is_none()
        && let Some(path) = missing_parts::option_files(output, setup, declared).first()
    {
        return Some(Err(format!("{path} is missing, so the member's options are unknown")));
    }
    let data_dir = resolved.data_dir(&setup.base);
    if data_in_stopped_container(output, setup, declared).is_some() {
        return Some(Err(format!(
            "the data directory {data_dir} is not on a volume of the host. Save it with `docker cp` or `podman cp` \
             before the stopped container is removed or created again"
        )));
    }
    let data_dir = setup.host_path(&data_dir);
    let Some(data) = output.data.get(&data_dir) else {
        return Some(Err(format!("the data directory {data_dir:?} could not be inspected")));
    };
    let mut data = data_dir_facts(output, &data_dir, data);
    if let Some(wal) = resolved.value("wal-dir").map(|path| setup.host_path(path)) {
        data.wal_size = output.sizes.get(&wal).copied();
        let beside = output.data.get(&wal).and_then(|wal| wal.space_beside.as_ref().or(wal.space.as_ref()));
        data.wal_room = beside.map(|space| FreeSpace { free: space.free, device: space.device });
        data.has_served |= output.data.get(&wal).is_some_and(|wal| wal.has_served);
        data.is_blank = data.newest_snap.is_none() && output.data.get(&wal).is_some_and(|wal| wal.has_blank_log);
        data.lacks_log = data.has_member && !output.data.get(&wal).is_some_and(|wal| wal.has_log || wal.is_hidden);
        let of_data = if data.has_member { None } else { data.unmounted };
        data.unmounted = output.data.get(&wal).and_then(|wal| wal.unmounted.clone()).or(of_data);
        data.log_ends = output.data.get(&wal).and_then(|wal| wal.log_ends).or(data.log_ends);
        let log_size = output.data.get(&wal).and_then(|wal| wal.log_size);
        data.log_size = if data.newest_snap.is_none() { log_size } else { None };
        find_wal_copies(&mut data, &wal, output);
        data.ran_since |= output.data.get(&wal).is_some_and(|wal| wal.ran_since);
        data.set_aside.extend(output.data.get(&wal).into_iter().flat_map(|wal| wal.set_aside.clone()));
        data.laid_ready.extend(output.data.get(&wal).into_iter().flat_map(|wal| wal.laid_ready.clone()));
        if let Some(owner) = output.data.get(&wal).and_then(|wal| wal::format::owner_of(&wal.log_head)) {
            data.member_id = Some(owner.0);
            data.cluster_id = Some(owner.1);
        }
        data.wal_dir = Some(wal);
    }
    let files = settings_files(output, setup, declared);
    let next_start = setup.next.as_ref().filter(|next| setup.pid.is_some() && !next.same_as(sources));
    Some(Ok(MemberFacts {
        binary: binary_facts(output, path),
        container: setup.container.as_ref().map(|container| container.facts.clone()),
        options_sha256: sources.digest(resolved.config_text.as_deref()),
        args: sources.redacted_args(knowledge),
        certificates: certificates_of(output, setup, &resolved, now),
        next_start: next_start.map(|next| NextStart {
            args: next.redacted_args(knowledge),
            options: resolve(output, setup, next, knowledge).map(|resolved| resolved.options).unwrap_or_default(),
        }),
        started_by_other: setup.started_by_wrapper,
        environment_unread: setup.environment_unread,
        restart: super::restart::facts(output, setup, resolved.config_file.as_deref(), &data),
        options: resolved.options,
        config_file: resolved.config_file,
        data_dir: data,
        files,
    }))
}

/// Returns the files that the next start reads its options from. Files that are not text are skipped, because they
/// cannot be edited.
fn settings_files(output: &ProbeOutput, setup: &Setup, declared: &Declared<'_>) -> Vec<SettingsFile> {
    let mut files = observer(declared.runtime).settings_files(output, setup);
    let sources = setup.next.as_ref().or(setup.sources.as_ref());
    if let Some(resolved) = sources.and_then(|sources| resolve(output, setup, sources, declared.knowledge).ok())
        && let (Some(path), Some(text)) = (&resolved.config_file, &resolved.config_text)
    {
        files.extend(text_file(path, SettingsKind::ConfigFile, text));
    }
    files
}

/// Adds the WAL copy to each rollback point. It has the same suffix as the copy of the data directory.
fn find_wal_copies(data: &mut DataDirFacts, wal: &str, output: &ProbeOutput) {
    let copies = output.data.get(wal).map(|wal| wal.rollback_points.as_slice()).unwrap_or_default();
    for point in &mut data.rollback_points {
        let suffix = point.path.rsplit_once(".quorate-").map(|(_, suffix)| format!(".quorate-{suffix}"));
        if let Some(copy) = suffix.and_then(|suffix| copies.iter().find(|copy| copy.path.ends_with(&suffix))) {
            point.wal_path = Some(copy.path.clone());
            point.files += copy.files.unwrap_or_default();
        }
    }
}

fn generated_certificates(output: &ProbeOutput, facts: &MemberFacts, now: Timestamp) -> Vec<CertificateFacts> {
    let mut generated = Vec::new();
    for (option, side) in [("auto-tls", "client"), ("peer-auto-tls", "peer")] {
        let path = format!("{}/fixtures/{side}/cert.pem", facts.data_dir.path);
        let file = output.file("cert", &path);
        if file.is_some() && facts.option(option).is_some_and(|set| set.value != "false") {
            generated.push(certificates::facts(option, &path, file, now));
        }
    }
    generated
}

fn certificates_of(output: &ProbeOutput, setup: &Setup, resolved: &Resolved, now: Timestamp) -> Vec<CertificateFacts> {
    let own = CERTIFICATES.into_iter().filter_map(|pair| certificate(output, setup, resolved, pair, now));
    own.chain(AUTHORITIES.into_iter().filter_map(|option| authorities(output, setup, resolved, option, now))).collect()
}

fn certificate(
    output: &ProbeOutput,
    setup: &Setup,
    resolved: &Resolved,
    (option, key): (&str, &str),
    now: Timestamp,
) -> Option<CertificateFacts> {
    let path = setup.host_path(resolved.value(option)?);
    let file = output.file("cert", &path);
    let mut facts = certificates::facts(option, &path, file, now);
    if let Some(key_path) = resolved.value(key).map(|path| setup.host_path(path)) {
        certificates::add_key_facts(&mut facts, &key_path, file, output.file("key", &key_path));
    }
    Some(facts)
}

fn authorities(
    output: &ProbeOutput,
    setup: &Setup,
    resolved: &Resolved,
    option: &str,
    now: Timestamp,
) -> Option<CertificateFacts> {
    let path = setup.host_path(resolved.value(option)?);
    Some(certificates::authorities(option, &path, output.file("cert", &path), now))
}

fn binary_facts(output: &ProbeOutput, path: &str) -> BinaryFacts {
    let binary = output.binaries.get(path).cloned().unwrap_or_default();
    BinaryFacts {
        path: path.to_owned(),
        version: version_of(output, path),
        sha256: output.digest(binary.inode.as_ref()),
        print: binary.print.clone(),
        size: binary.size,
        mode: binary.mode,
        // If a script starts a process that this account cannot inspect, even the path is unknown.
        unseen: binary.unseen || path.is_empty(),
        free: binary.space.as_ref().map(|space| space.free),
        device: binary.space.and_then(|space| space.device),
        read_only: binary.read_only,
        with_etcdctl: binary.with_etcdctl,
        tools: None,
        package: None,
        link_target: binary.link_target,
    }
}

fn data_dir_facts(output: &ProbeOutput, path: &str, data: &DataDir) -> DataDirFacts {
    let owner = wal::format::owner_of(&data.log_head);
    DataDirFacts {
        path: path.to_owned(),
        // Data that cannot be seen must never be taken for lost.
        has_member: data.has_member || data.is_hidden,
        owner: data.owner.clone(),
        mode: data.mode.clone(),
        size: output.sizes.get(path).copied().unwrap_or_default(),
        db_size: data.db,
        newest_snap: data.newest_snap.as_ref().and_then(|(size, name)| snap_file(*size, name, data.snap_v2_keys)),
        snapshot_members: snapshot_members(data),
        v2_hidden: hidden_paths(&data.v2_hidden),
        v2_left: None,
        wal_v2_entries: None,
        log_size: data.log_size,
        log_begins: data.log_begins,
        log_ends: data.log_ends,
        lacks_log: data.has_member && !data.has_log && !data.is_hidden,
        wal_dir: None,
        wal_size: None,
        wal_room: None,
        free: data.space.as_ref().map(|space| space.free).unwrap_or_default(),
        device: data.space.as_ref().and_then(|space| space.device),
        beside: data.space_beside.as_ref().map(|space| FreeSpace { free: space.free, device: space.device }),
        file_system: data
            .space
            .as_ref()
            .map_or_else(|| UNKNOWN_FILE_SYSTEM.to_owned(), |space| space.file_system.clone()),
        rollback_points: data.rollback_points.iter().filter_map(rollback_point).collect(),
        replacing: data.replacing.clone(),
        ran_since: data.ran_since,
        not_put_in_place: data.not_put_in_place,
        is_mount_point: data.is_mount_point,
        set_aside: data.set_aside.clone(),
        laid_ready: data.laid_ready.clone(),
        unmounted: data.unmounted.clone(),
        member_id: owner.map(|owner| owner.0),
        cluster_id: owner.map(|owner| owner.1),
        has_served: data.has_served,
        is_blank: data.has_blank_log,
        marker: HostMarker::parse(&data.marker).map(Into::into),
    }
}

/// Returns every v2 path that ends in a hidden name. Listing such a path shows everything below it, except for nested
/// hidden names.
pub(super) fn hidden_paths(found: &[String]) -> Vec<String> {
    let mut paths = BTreeSet::new();
    for path in found.iter().filter(|path| path.starts_with('/')) {
        let ends = path.match_indices('/').skip(1).map(|(end, _)| end).chain([path.len()]);
        let is_hidden = |part: &&str| part.rsplit('/').next().is_some_and(|name| name.starts_with('_'));
        paths.extend(ends.map(|end| &path[..end]).filter(is_hidden).map(str::to_owned));
    }
    paths.into_iter().collect()
}

/// The fields of a rollback point's marker file that are needed here.
#[derive(serde::Deserialize)]
struct PointMarker {
    format: u32,
    member: MemberName,
    run: String,
    version: Version,
    taken_at: Timestamp,
    raft_index: Option<RaftIndex>,
    cluster_id: Option<ClusterId>,
    member_id: Option<MemberId>,
    #[serde(default)]
    listed: BTreeSet<MemberId>,
    #[serde(default)]
    peer_urls: Vec<String>,
    given_up: Option<String>,
    /// The total number of WAL and snapshot files.
    files: Option<u64>,
}

const POINT_FORMAT: u32 = 1;

/// Returns `None` for a directory without a readable marker file, because it is unknown what it is a copy of.
fn rollback_point(point: &Point) -> Option<RollbackPointFacts> {
    let note: PointMarker = serde_json::from_slice(point.note.as_ref()?).ok()?;
    (note.format == POINT_FORMAT).then(|| RollbackPointFacts {
        path: point.path.clone(),
        wal_path: None,
        member: note.member,
        run: host_text::identifier(&note.run),
        version: note.version,
        taken_at: note.taken_at,
        raft_index: note.raft_index,
        cluster_id: note.cluster_id,
        member_id: note.member_id,
        listed: note.listed,
        peer_urls: note.peer_urls.iter().map(|url| host_text::identifier(url)).collect(),
        given_up: note.given_up.map(|run| host_text::identifier(&run)),
        changed_since: point.changed,
        files: point.files.unwrap_or_default(),
        files_then: note.files,
    })
}

fn snapshot_members(data: &DataDir) -> Option<Observed<Arc<RaftMembers>>> {
    if data.is_hidden {
        return Some(Observed::Unknown {
            why: "quorate's account is not allowed to read its raft snapshots".to_owned(),
        });
    }
    let (_, name) = data.newest_snap.as_ref()?;
    Some(match RaftSnapshotFile::parse(&data.snap_file) {
        Some(file) => Observed::Known(Arc::new(file.members().clone())),
        None => Observed::Unknown { why: format!("its raft snapshot {} cannot be read", name.escape_debug()) },
    })
}

/// Parses a name such as `0000000000000002-000000000000abcd.snap`, which holds the term and the index.
fn snap_file(size: Bytes, name: &str, v2_keys: bool) -> Option<SnapFile> {
    Some(SnapFile { size, index: RaftIndex::of_snap_file(name)?, v2_keys })
}

/// Returns the architecture as etcd releases name it.
fn arch(machine: &str) -> String {
    match machine {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        "i386" | "i486" | "i586" | "i686" => "386",
        other => other,
    }
    .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_rollback_point_marker_loads() {
        let note = include_bytes!("../../tests/compat/28efd354/host/rollback-point.json");
        let stored: serde_json::Value = serde_json::from_slice(note).unwrap();
        let point = rollback_point(&Point { note: Some(note.to_vec()), ..Point::default() }).unwrap();
        let loaded = serde_json::to_value(&point).unwrap();
        for key in
            ["member", "run", "version", "taken_at", "raft_index", "cluster_id", "member_id", "listed", "peer_urls"]
        {
            assert_eq!(loaded[key], stored[key], "{key}");
        }
        assert_eq!(point.files_then, stored["files"].as_u64());
    }
}
