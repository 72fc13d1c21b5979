//! Derives the clone's spec from the live cluster and the declared change. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::pki::{self, Names};
use crate::erased::CollectMap as _;
use crate::execute::world::facts_of;
use crate::facts::inventory::{Inventory, MemberFacts, OptionFact, OptionSource};
use crate::knowledge::Knowledge;
use crate::plan::model::Plan;
use crate::spec::model::{
    BackupPolicy, Become, ClientAccess, Cluster, Connection, Member, Password, Pem, ReleaseSource, Runtime, UrlSource,
    UserLogin,
};
use crate::units::{MemberName, Version};

/// The first client port. All ports are free in the clone's network.
const FIRST_PORT: usize = 2379;
const LOOPBACK: &str = "127.0.0.1";
/// The directory with a link to each release, named by its version.
pub(super) const RELEASES: &str = "releases";
pub(super) const MEMBERS: &str = "members";
pub(super) const BACKUPS: &str = "backups";

/// What the worker builds and applies.
#[derive(Serialize, Deserialize)]
pub(super) struct Blueprint {
    /// The clone as a copy of the live cluster.
    pub before: Cluster,
    /// The clone with the declared change.
    pub after: Cluster,
    pub options: BTreeMap<MemberName, Options>,
    pub omitted: BTreeSet<String>,
}

/// A member's options. etcd exits on an unknown argument but ignores an unknown variable or config key, so only
/// arguments stay arguments.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Options {
    pub arguments: BTreeMap<String, String>,
    pub environment: BTreeMap<String, String>,
}

/// What becomes of an option in the clone.
#[derive(Debug, PartialEq, Eq)]
enum Fate {
    Copied,
    /// Every member has its own, or it only matters to a first start.
    Derived,
    /// It names this file of the clone instead.
    File(&'static str),
    /// It refers to a file or service that the clone does not have.
    Omitted,
}

fn fate(name: &str, value: &str) -> Fate {
    let unsided = name.strip_prefix("peer-").unwrap_or(name);
    match unsided {
        "cert-file" | "client-cert-file" => Fate::File(pki::MEMBER[0]),
        "key-file" | "client-key-file" => Fate::File(pki::MEMBER[1]),
        "ca-file" | "trusted-ca-file" => Fate::File(pki::CA),
        "name" | "data-dir" | "config-file" | "addr" | "bind-addr" | "peers" | "version" | "force-new-cluster" => {
            Fate::Derived
        }
        "listen-client-urls" | "listen-peer-urls" | "advertise-client-urls" | "initial-advertise-peer-urls" => {
            Fate::Derived
        }
        _ if ["initial-cluster", "discovery", "proxy"].iter().any(|start| name.starts_with(start)) => Fate::Derived,
        "log-output" | "log-outputs" | "enable-log-rotation" | "log-rotation-config-json" => Fate::Omitted,
        "auth-token" if value.starts_with("jwt") => Fate::Omitted,
        // The clone's keys are ECDSA, and a list of suites may allow only RSA.
        "cipher-suites" if !value.contains("ECDSA") => Fate::Omitted,
        _ if ["-file", "-dir", "-urls", "-addr"].iter().any(|end| name.ends_with(end)) => Fate::Omitted,
        _ if name.contains("distributed-tracing") => Fate::Omitted,
        _ => Fate::Copied,
    }
}

fn path_in(dir: &Path, name: &str) -> String {
    dir.join(name).display().to_string()
}

/// Returns an option's value in the clone, if it has one.
fn substitute(dir: &Path, name: &str, value: &str, omitted: &mut BTreeSet<String>) -> Option<String> {
    match fate(name, value) {
        Fate::Copied => Some(value.to_owned()),
        _ if value.is_empty() => None,
        Fate::File(file) => Some(path_in(dir, file)),
        Fate::Derived => None,
        Fate::Omitted => {
            omitted.insert(name.to_owned());
            None
        }
    }
}

fn any_member(inventory: &Inventory) -> Option<&MemberFacts> {
    inventory.members.iter().filter(|view| view.etcd.known().is_some()).find_map(|view| facts_of(inventory, &view.name))
}

fn login_of_pods(inventory: &Inventory) -> Option<UserLogin> {
    let user = inventory.members.iter().find_map(|view| view.pod.as_ref()?.user.clone())?;
    Some(UserLogin { user, password: Password::Sealed })
}

/// The options of an external member are unknown, apart from its quota and what its pod shows. The declared ones are added.
fn assumed_options(
    declared: &Cluster,
    inventory: &Inventory,
    from: &Version,
    knowledge: &Knowledge,
) -> Vec<OptionFact> {
    let quota = inventory.members.iter().find_map(|view| view.etcd.known()?.metrics.as_ref()?.quota);
    let mut options = BTreeMap::from_iter(quota.map(|quota| ("quota-backend-bytes".to_owned(), quota.0.to_string())));
    let of_pods = inventory.members.iter().filter_map(|view| view.pod.as_ref()).map(|pod| &pod.options);
    let of_pod = of_pods.max_by_key(|options| options.len()).into_iter().flatten();
    let known = of_pod.filter(|option| knowledge.has_flag(&option.name, from));
    options.extend(known.map(|option| (option.name.clone(), option.value.clone())));
    options.extend(declared.settings.clone().into_iter().filter(|(name, _)| knowledge.has_flag(name, from)));
    let fact = |(name, value)| OptionFact { name, value, source: OptionSource::Argument, effective: true };
    options.into_iter().map(fact).collect()
}

/// Returns `None` if no member serves.
pub(super) fn blueprint(
    declared: &Cluster,
    plan: &Plan,
    inventory: &Inventory,
    from: &Version,
    knowledge: &Knowledge,
    dir: &Path,
) -> Option<Blueprint> {
    let assumed = (!declared.runtime.has_hosts()).then(|| assumed_options(declared, inventory, from, knowledge));
    let model = assumed.as_deref().or_else(|| Some(any_member(inventory)?.options.as_slice()))?;
    let is_set = |name: &str| {
        model
            .iter()
            .any(|option| option.effective && option.name == name && !["", "false"].contains(&option.value.as_str()))
    };
    let scheme = |side: &str| {
        if is_set(&format!("{side}cert-file")) || is_set(&format!("{side}auto-tls")) { "https" } else { "http" }
    };
    let all = declared.with_absent().members;
    let place = |(index, member): (usize, &Member)| Member {
        name: member.name.clone(),
        address: LOOPBACK.to_owned(),
        connection: Connection::Local { become_: Become::No },
        client_url: Some(format!("{}://{LOOPBACK}:{}", scheme(""), FIRST_PORT + 2 * index)),
        peer_url: Some(format!("{}://{LOOPBACK}:{}", scheme("peer-"), FIRST_PORT + 2 * index + 1)),
        data_dir: None,
        unit: None,
        container: None,
        paths: Default::default(),
        unlisted: None,
    };
    let all: Vec<Member> = all.iter().enumerate().map(place).collect();
    let (present, absent) = all.split_at(declared.members.len());
    let is_live = |member: &&Member| plan.basis.member_list.iter().any(|listed| listed.name == member.name.as_str());
    let live: Vec<Member> = all.iter().filter(is_live).cloned().collect();

    let mut omitted = BTreeSet::new();
    let mut options = BTreeMap::new();
    for member in &live {
        let mut own = Options::default();
        let set = facts_of(inventory, &member.name).map_or(model, |facts| &facts.options);
        for option in set.iter().filter(|option| option.effective) {
            let flag = knowledge.flag(&option.name);
            // Not every variable that starts with ETCD_ is an option.
            if flag.is_none() && option.source != OptionSource::Argument {
                continue;
            }
            let Some(value) = substitute(dir, &option.name, &option.value, &mut omitted) else { continue };
            match flag {
                Some(flag) if option.source != OptionSource::Argument => {
                    own.environment.insert(flag.env.clone(), value)
                }
                _ => own.arguments.insert(option.name.clone(), value),
            };
        }
        options.insert(member.name.clone(), own);
    }
    let mut settings = BTreeMap::new();
    for (name, value) in &declared.settings {
        settings.extend(substitute(dir, name, value, &mut omitted).map(|value| (name.clone(), value)));
    }
    // Before its members exist, the spec must show how to connect to them.
    let files = model.iter().filter(|option| option.effective && !option.value.is_empty());
    let files = files.filter_map(|option| match fate(&option.name, &option.value) {
        Fate::File(file) => Some((option.name.clone(), path_in(dir, file))),
        _ => None,
    });

    let file = |name: &str| is_set("cert-file").then(|| Pem::OnHost(path_in(dir, name)));
    let url = format!("file://{}/{}", path_in(dir, RELEASES), UrlSource::placeholder("version"));
    let mut after = without_outside_references(declared, dir);
    after.members = present.to_vec();
    after.absent = absent.iter().filter(is_live).cloned().collect();
    after.runtime = Runtime::processes_in(path_in(dir, MEMBERS));
    after.releases = vec![ReleaseSource::Url(UrlSource { url, sha256: BTreeMap::new(), sha256sums: None })];
    after.client = ClientAccess {
        ca: file(pki::CA),
        cert: file(pki::CLIENT[0]),
        key: file(pki::CLIENT[1]),
        login: declared.sealed().client.login.or_else(|| login_of_pods(inventory)),
    };
    after.settings = settings;
    // The clone has throwaway certificates, and never gets the key of the live CA.
    after.certificates = None;
    after.identity = None;
    after.rollout.min_members = None;
    after.auth = None;
    after.tools = Default::default();
    // The rehearsal makes its own pauses, and a stall on one shared machine says little about the live hosts.
    after.rollout.hold_before = None;
    after.rollout.holds_after_first_member = false;
    after.rollout.availability.max_stall = None;
    let before = Cluster {
        version: from.clone(),
        via: BTreeMap::new(),
        members: live,
        absent: Vec::new(),
        settings: files.collect_map(),
        ..after.clone()
    };
    Some(Blueprint { before, after, options, omitted })
}

/// Returns the cluster with a local state, with its backups unencrypted and unsigned in `dir`, and without hooks, which are meant for the
/// real hosts.
pub(super) fn without_outside_references(declared: &Cluster, dir: &Path) -> Cluster {
    let backup = BackupPolicy {
        dir: dir.join(BACKUPS),
        s3: None,
        encrypt_to: Vec::new(),
        include_keys: false,
        include_files: Vec::new(),
        ..declared.backup.clone()
    };
    Cluster {
        backup,
        backup_signers: Vec::new(),
        shared_state: None,
        hooks: Vec::new(),
        updates_kubeadm: false,
        ..declared.clone()
    }
}

/// Returns the names for the clone's certificates. etcd can take a client's common name as its user.
pub(super) fn certificate_names(inventory: &Inventory) -> Names {
    let model = any_member(inventory);
    let first_value = |name: &str| {
        let value = model?.option(name)?.value.split(',').next()?;
        (!value.is_empty()).then(|| value.to_owned())
    };
    let declared = inventory.members.iter().find_map(|view| view.host.known()?.client_certificate.as_ref());
    let own = || model?.certificates.iter().find(|certificate| !certificate.server_only);
    let client = declared.or_else(own).and_then(|certificate| {
        certificate.subject.split(", ").find_map(|part| part.strip_prefix("CN=")).map(str::to_owned)
    });
    let allowed = ["peer-cert-allowed-hostname", "client-cert-allowed-hostname"].into_iter().filter_map(first_value);
    Names {
        member: first_value("peer-cert-allowed-cn").unwrap_or_else(|| "member".to_owned()),
        client: client.unwrap_or_else(|| "client".to_owned()),
        hosts: [LOOPBACK.to_owned(), "localhost".to_owned()].into_iter().chain(allowed).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_option_points_outside_the_clone() {
        for name in ["wal-dir", "listen-metrics-urls", "client-crl-file", "peer-crl-file", "log-outputs"] {
            assert_eq!(fate(name, "/x"), Fate::Omitted, "{name}");
        }
        for name in ["data-dir", "initial-cluster", "discovery-srv", "listen-peer-urls", "peer-addr"] {
            assert_eq!(fate(name, "x"), Fate::Derived, "{name}");
        }
        assert_eq!(fate("peer-trusted-ca-file", "/x"), Fate::File(pki::CA));
        assert_eq!(fate("auth-token", "jwt,priv-key=/x"), Fate::Omitted);
        assert_eq!(fate("auth-token", "simple"), Fate::Copied);
        assert_eq!(fate("peer-client-cert-auth", "true"), Fate::Copied);
    }
}
