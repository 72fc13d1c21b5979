//! Records how the members run, for a backup.

use std::collections::BTreeMap;

use super::world::World;
use crate::erased::{CollectMap as _, join_all};
use crate::facts::inventory::{HostFacts, MemberFacts};
use crate::facts::settings::SettingsKind;
use crate::facts::setup::{
    ClusterSetup, FileContent, FileRole, KUBERNETES_PKI, MemberSetup, WHY_OMITTED, server_token_paths, usual_key_paths,
};
use crate::facts::tls_files::{Purpose, TLS_OPTIONS};
use crate::host::Host;
use crate::knowledge::Knowledge;
use crate::plan::model::Plan;
use crate::runtime::RuntimeError;
use crate::runtime::setup::{WantedFiles, read_files};
use crate::site::layout;
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::{Cluster, Member, Pem};
use crate::units::{MemberName, Problem, absolute, is_secret};

pub(crate) struct Recorded {
    pub setup: ClusterSetup,
    pub gaps: Vec<Problem>,
}

type ObservedHosts = BTreeMap<MemberName, (Host, HostFacts)>;

pub(super) async fn record_for_backup(world: &World, plan: &Plan) -> Recorded {
    let cluster = &world.cluster;
    if cluster.runtime.has_hosts() {
        return record_setup(cluster, &world.knowledge, &world.observed_hosts).await;
    }
    let each = cluster.members.iter().map(|declared| record_external_member(world, plan, declared));
    collect(cluster, join_all(each).await)
}

pub(crate) async fn record_setup(cluster: &Cluster, knowledge: &Knowledge, hosts: &ObservedHosts) -> Recorded {
    let each = cluster.members.iter().map(|declared| record_member(cluster, knowledge, hosts, declared));
    collect(cluster, join_all(each).await)
}

/// A backup of the data is worth having without them, so files that cannot be read are only reported.
fn collect(cluster: &Cluster, results: Vec<Result<Option<MemberSetup>, RuntimeError>>) -> Recorded {
    let members = &cluster.members;
    let mut setup = ClusterSetup::new();
    let mut gaps = Vec::new();
    for (Member { name, .. }, result) in members.iter().zip(results) {
        match result {
            Ok(member) => setup.extend(member.map(|member| (name.clone(), member))),
            Err(error) => gaps.push(Problem::observed(format!("the backup lacks the files of {name}: {error}"))),
        }
    }
    if cluster.backup.include_keys {
        for (name, member) in &setup {
            for file in member.files.iter().filter(|file| file.content == FileContent::Omitted) {
                let observed =
                    format!("the backup lacks {} of {name}, and maybe further files: {WHY_OMITTED}", file.path);
                gaps.push(Problem::observed(observed));
            }
        }
    }
    Recorded { setup, gaps }
}

/// Another tool installs such a member, so only the files of `include_keys` and `include_files` are recorded.
async fn record_external_member(
    world: &World,
    plan: &Plan,
    declared: &Member,
) -> Result<Option<MemberSetup>, RuntimeError> {
    let cluster = &world.cluster;
    let Some(member) = world.members.get(&declared.name) else { return Ok(None) };
    // The saved plan of an earlier release may ask for the files of a StatefulSet, which has no hosts.
    if !cluster.backup.include_keys || cluster.runtime.best_access() == MemberAccess::HelperPod {
        return Ok(None);
    }
    let ca = host_path(cluster.client.ca.as_ref());
    let mut paths = server_token_paths(ca.as_deref());
    paths.extend(ca.iter().flat_map(|ca| usual_key_paths(ca)));
    let client_files = [&cluster.client.ca, &cluster.client.cert, &cluster.client.key];
    paths.extend(client_files.into_iter().filter_map(|pem| host_path(pem.as_ref())));
    paths.push(KUBERNETES_PKI.to_owned());
    paths.extend_from_slice(&cluster.backup.include_files);
    let paths = paths.into_iter().map(|path| (FileRole::Extra, path)).collect();
    let files = read_files(&member.host, &WantedFiles { paths, unit: None, with_keys: true }).await?;
    Ok(Some(MemberSetup { files, ..MemberSetup::empty(&declared.address, &plan.summary.to) }))
}

async fn record_member(
    cluster: &Cluster,
    knowledge: &Knowledge,
    hosts: &ObservedHosts,
    declared: &Member,
) -> Result<Option<MemberSetup>, RuntimeError> {
    let Some((host, host_facts)) = hosts.get(&declared.name) else { return Ok(None) };
    let Some(facts) = &host_facts.member else { return Ok(None) };
    let Some(version) = facts.binary.version.clone() else { return Ok(None) };
    let with_keys = cluster.backup.include_keys;
    let unit = host_facts.unit.as_ref().map(|unit| unit.name.clone());
    let (mut paths, mut keys) = tls_paths(cluster, declared, facts);
    paths.extend(service_paths(host_facts, facts));
    if with_keys {
        paths.extend(extra_paths(cluster, &paths));
    }
    let mut files = read_files(host, &WantedFiles { paths, unit: unit.clone(), with_keys }).await?;

    for file in files.iter().filter(|file| !file.certificates().is_empty()) {
        let key = usual_key_paths(&file.path).into_iter().find(|key| files.iter().any(|other| other.path == *key));
        if let Some(key) = key {
            keys.entry(file.path.clone()).or_insert(key);
        }
    }
    // A certificate that shares a file with its key is of no use without that.
    for file in files.iter_mut().filter(|file| !with_keys && keys.get(&file.path) == Some(&file.path)) {
        file.content = FileContent::Omitted;
    }
    let options = facts.options.iter().filter(|option| option.effective && !is_secret(&option.name));
    let options = options.filter(|option| knowledge.has_flag(&option.name, &version));
    Ok(Some(MemberSetup {
        address: declared.address.clone(),
        hostname: host_facts.hostname.clone(),
        options: options.map(|option| (option.name.clone(), option.value.clone())).collect_map(),
        version,
        unit,
        account: host_facts.vitals.account.clone(),
        binary: facts.binary.path.clone(),
        data_dir: facts.data_dir.path.clone(),
        container: facts.container.clone(),
        keys,
        files,
    }))
}

type Paths = Vec<(FileRole, String)>;

/// Also returns the path of each certificate's key.
fn tls_paths(cluster: &Cluster, declared: &Member, facts: &MemberFacts) -> (Paths, BTreeMap<String, String>) {
    let on_host = |path: &str| {
        let path = absolute(path, &layout(&cluster.runtime).working_dir(&declared.name));
        facts.container.as_ref().and_then(|container| container.host_path(&path)).unwrap_or(path)
    };
    let path_of =
        |option: &str| facts.option(option).filter(|set| !set.value.is_empty()).map(|set| on_host(&set.value));
    let mut keys = BTreeMap::new();
    let mut trusted = Vec::from_iter(host_path(cluster.client.ca.as_ref()));
    for (option, _, purpose) in TLS_OPTIONS {
        match purpose {
            Purpose::Trust => trusted.extend(path_of(option)),
            Purpose::Serve { key } | Purpose::Dial { key } => keys.extend(path_of(option).zip(path_of(key))),
        }
    }
    keys.extend(host_path(cluster.client.cert.as_ref()).zip(host_path(cluster.client.key.as_ref())));

    let mut paths: Paths = keys.keys().map(|path| (FileRole::Certificate, path.clone())).collect();
    paths.extend(keys.values().map(|path| (FileRole::Key, path.clone())));
    paths.extend(trusted.into_iter().map(|path| (FileRole::TrustedCa, path)));
    let revocations = ["client-crl-file", "peer-crl-file"].into_iter().filter_map(path_of);
    paths.extend(revocations.map(|path| (FileRole::Config, path)));
    // The value is like `jwt,pub-key=PATH,priv-key=PATH`.
    let token_parts = facts.option("auth-token").into_iter().flat_map(|option| option.value.split(','));
    paths.extend(
        token_parts.filter_map(|part| part.split_once("-key=")).map(|(_, path)| (FileRole::Key, on_host(path))),
    );
    (paths, keys)
}

fn host_path(pem: Option<&Pem>) -> Option<String> {
    if let Pem::OnHost(path) = pem? { Some(path.clone()) } else { None }
}

/// The host adds the files of the unit.
fn service_paths(host: &HostFacts, facts: &MemberFacts) -> Paths {
    let mut paths = Paths::new();
    if let Some(container) = &facts.container {
        paths.push((FileRole::Definition, facts.binary.path.clone()));
        paths.extend(
            host.launch.compose.iter().filter_map(|compose| Some((FileRole::Definition, compose.file.clone()?))),
        );
        paths.extend(container.env_file.clone().map(|path| (FileRole::Environment, path)));
        paths.extend(container.mounts.iter().map(|mount| (FileRole::Directory, mount.host.clone())));
        let scripts = host.launch.files.iter().filter(|file| file.kind != SettingsKind::Environment);
        paths.extend(scripts.map(|file| (FileRole::Definition, file.path.clone())));
    }
    paths.extend(host.vitals.environment_files.iter().map(|path| (FileRole::Environment, path.clone())));
    paths.extend(facts.config_file.clone().map(|path| (FileRole::Config, path)));
    let data = &facts.data_dir;
    let logs = facts.option("log-outputs").into_iter().flat_map(|option| option.value.split(','));
    let log_dirs = logs.filter_map(|path| Some(path.rsplit_once('/')?.0.to_owned()));
    let directories = log_dirs.chain([data.path.clone()]).chain(data.wal_dir.clone());
    paths.extend(directories.map(|path| (FileRole::Directory, path)));
    paths.retain(|(_, path)| path.starts_with('/') && !path.starts_with("/run/"));
    paths
}

fn extra_paths(cluster: &Cluster, paths: &Paths) -> Paths {
    let authorities = paths.iter().filter(|(role, _)| *role == FileRole::TrustedCa);
    let mut extra: Vec<String> = authorities.flat_map(|(_, path)| usual_key_paths(path)).collect();
    if let Some(policy) = &cluster.certificates {
        extra.extend([&policy.ca_cert, &policy.ca_key].into_iter().filter_map(|pem| host_path(Some(pem))));
    }
    if cluster.runtime.has_dedicated_hosts() {
        extra.push(KUBERNETES_PKI.to_owned());
    }
    extra.extend(cluster.backup.include_files.iter().cloned());
    extra.into_iter().map(|path| (FileRole::Extra, path)).collect()
}
