//! Compares `etcd.local` in the ConfigMap `kubeadm-config` with the members, which `kubeadm upgrade` makes like it.

use std::collections::BTreeSet;

use crate::facts::inventory::{Inventory, MemberFacts, Observed, OptionFact, OptionSource};
use crate::facts::kubeadm::{KubeadmChange, KubeadmKey, LocalEtcd, own_flags, present_and_next, unsupported_by};
use crate::facts::url_list;
use crate::health::{Judged, NotMade};
use crate::knowledge::{Flag, Knowledge, Replacement};
use crate::settings::FEATURE_GATES;
use crate::spec::is_reserved_option;
use crate::spec::model::Cluster;
use crate::units::{Problem, Version, fix, image, is_below, is_secret, quorate};

/// What kubeadm sets by itself, besides a member's URLs (kubernetes: cmd/kubeadm/app/phases/etcd/local.go).
const GENERATED: [(&str, &str); 14] = [
    ("cert-file", "/etc/kubernetes/pki/etcd/server.crt"),
    ("key-file", "/etc/kubernetes/pki/etcd/server.key"),
    ("trusted-ca-file", "/etc/kubernetes/pki/etcd/ca.crt"),
    ("peer-cert-file", "/etc/kubernetes/pki/etcd/peer.crt"),
    ("peer-key-file", "/etc/kubernetes/pki/etcd/peer.key"),
    ("peer-trusted-ca-file", "/etc/kubernetes/pki/etcd/ca.crt"),
    ("client-cert-auth", "true"),
    ("peer-client-cert-auth", "true"),
    ("snapshot-count", "10000"),
    ("listen-metrics-urls", "http://127.0.0.1:2381"),
    ("feature-gates", "InitialCorruptCheck=true"),
    ("experimental-initial-corrupt-check", "true"),
    ("watch-progress-notify-interval", "5s"),
    ("experimental-watch-progress-notify-interval", "5s"),
];

/// `etcd.local` cannot describe the members.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Mismatch {
    #[error("the cluster uses external etcd, whose manifests `kubeadm upgrade` leaves alone")]
    External,
    #[error("kubeadm has one {0} for all nodes, but the members differ in it")]
    NotUniform(KubeadmKey),
    #[error("kubeadm can only name an image that is called etcd and has a tag, unlike {0}")]
    Image(String),
    #[error("kubeadm would not mount {0}, and so start etcd without it")]
    NotMounted(String),
    #[error("kubeadm {} writes --{own} by itself, and etcd refuses to have that beside {option}", kubeadm.minor())]
    BothNames { kubeadm: Version, own: &'static str, option: String },
}

/// Returns what has to change. If the ConfigMap is unknown, that is every value.
pub(crate) fn changes(
    cluster: &Cluster,
    inventory: &Inventory,
    knowledge: &Knowledge,
) -> Result<Vec<KubeadmChange>, Mismatch> {
    let unknown = LocalEtcd::new();
    let config = match inventory.kubeadm.as_ref().and_then(Observed::known) {
        Some(config) => config.as_ref().ok_or(Mismatch::External)?,
        None => &unknown,
    };
    let members: Vec<&MemberFacts> =
        inventory.members.iter().filter_map(|view| view.host.known()?.member.as_ref()).collect();
    let each = members.iter().map(|facts| wanted_for(cluster, facts, config, knowledge));
    let each: Vec<LocalEtcd> = each.collect::<Result<_, _>>()?;
    let keys: BTreeSet<&KubeadmKey> = each.iter().chain([config]).flat_map(LocalEtcd::keys).collect();
    for kubeadm in kubeadm_versions(inventory) {
        each.iter().try_for_each(|wanted| check_names(wanted, &kubeadm, &cluster.version, knowledge))?;
    }
    let mut changes = Vec::new();
    for key in keys {
        let values: BTreeSet<Option<&String>> = each.iter().map(|wanted| wanted.get(key)).collect();
        let new = match (key, Vec::from_iter(values).as_slice()) {
            (_, [Some(value)]) => Some(*value),
            (_, [None]) if is_superseded(key, &each[0], &cluster.version, knowledge) => None,
            (KubeadmKey::Argument(_) | KubeadmKey::Variable(_), _) | (_, []) => continue,
            _ => return Err(Mismatch::NotUniform(key.clone())),
        };
        if config.get(key) != new {
            changes.push(KubeadmChange { key: key.clone(), old: config.get(key).cloned(), new: new.cloned() });
        }
    }
    Ok(changes)
}

fn kubeadm_versions(inventory: &Inventory) -> BTreeSet<Version> {
    let on_nodes = inventory.members.iter().filter_map(|view| view.host.known()?.pod.as_ref()?.kubeadm.as_ref());
    on_nodes.flat_map(present_and_next).collect()
}

fn flag_of<'k>(key: &KubeadmKey, knowledge: &'k Knowledge) -> Option<&'k Flag> {
    match key {
        KubeadmKey::Argument(name) => knowledge.flag(name),
        KubeadmKey::Variable(name) => knowledge.flags().iter().find(|flag| flag.env == *name),
        _ => None,
    }
}

/// Whether `old` is the former name of the option that `name` and `value` set.
fn is_former_name(old: &Flag, (name, value): (&str, &str)) -> bool {
    match &old.replacement {
        Some(Replacement::Renamed { to }) => to == name,
        Some(Replacement::FeatureGate { gate }) => {
            name == FEATURE_GATES && value.split(',').any(|entry| entry.split('=').next() == Some(gate))
        }
        _ => false,
    }
}

/// Whether an entry that no member has must go: the version lacks it, it would hide the WAL, or it has another form now.
fn is_superseded(key: &KubeadmKey, wanted: &LocalEtcd, version: &Version, knowledge: &Knowledge) -> bool {
    let Some(flag) = flag_of(key, knowledge) else { return matches!(key, KubeadmKey::Argument(_)) };
    let mut set = wanted.iter().filter_map(|(key, value)| Some((flag_of(key, knowledge)?, value)));
    !flag.versions.contains(version)
        || flag.name == "wal-dir"
        || set.any(|(other, value)| {
            other.name == flag.name
                || is_former_name(flag, (&other.name, value))
                || is_former_name(other, (&flag.name, ""))
        })
}

/// An entry of `extraArgs` replaces a flag of kubeadm only if it has the same name.
fn check_names(wanted: &LocalEtcd, kubeadm: &Version, etcd: &Version, knowledge: &Knowledge) -> Result<(), Mismatch> {
    for (own, own_value) in own_flags(kubeadm, etcd) {
        let is_replaced = wanted.contains_key(&KubeadmKey::Argument(own.to_owned()));
        let Some(own_flag) = knowledge.flag(own).filter(|flag| flag.versions.contains(etcd) && !is_replaced) else {
            continue;
        };
        for (key, value) in wanted {
            let Some(flag) = flag_of(key, knowledge) else { continue };
            if is_former_name(own_flag, (&flag.name, value)) || is_former_name(flag, (own, own_value)) {
                return Err(Mismatch::BothNames { kubeadm: kubeadm.clone(), own, option: flag.name.clone() });
            }
        }
    }
    Ok(())
}

fn wanted_for(
    cluster: &Cluster,
    facts: &MemberFacts,
    config: &LocalEtcd,
    knowledge: &Knowledge,
) -> Result<LocalEtcd, Mismatch> {
    let name = facts.container.as_ref().map_or("", |container| &container.image);
    let Some((repository, tag)) = image::repository(name).strip_suffix("/etcd").zip(image::tag(name)) else {
        return Err(Mismatch::Image(name.to_owned()));
    };
    let mut wanted = LocalEtcd::new();
    wanted.insert(KubeadmKey::ImageRepository, repository.to_owned());
    wanted.insert(KubeadmKey::ImageTag, tag.to_owned());
    wanted.insert(KubeadmKey::DataDir, facts.data_dir.path.clone());
    for option in facts.options.iter().filter(|option| option.effective && !is_secret(&option.name)) {
        let name = option.name.as_str();
        let key = key_of(option, config, knowledge);
        let value = match (name, &facts.data_dir.wal_dir) {
            // kubeadm mounts the data at the path that it has on the host.
            ("data-dir", _) => &facts.data_dir.path,
            ("wal-dir", Some(on_host)) => on_host,
            _ => &option.value,
        };
        let listed = config.get(&key);
        let is_from_elsewhere = matches!(key, KubeadmKey::Variable(_)) && listed.is_some_and(String::is_empty);
        let unmounted = unmounted_path(name, value, facts);
        // If such a path is listed already, a patch of kubeadm mounts it.
        let is_patched = unmounted.is_some() && listed.is_some_and(|listed| [value, &option.value].contains(&listed));
        if let Some(listed) = listed
            && (is_from_elsewhere || is_patched)
        {
            wanted.insert(key, listed.clone());
            continue;
        }
        if GENERATED.contains(&(name, value)) && listed.is_none() {
            continue;
        }
        let is_of_member = is_reserved_option(name) || name.ends_with("-urls");
        let is_default = name.ends_with("-file") || url_list::value(facts, name).is_none();
        let is_listed = listed.is_some() && (!is_of_member || name == "data-dir");
        if cluster.settings.contains_key(name) || is_listed || !(is_of_member || is_default) {
            if let Some(path) = unmounted {
                return Err(Mismatch::NotMounted(path.to_owned()));
            }
            wanted.insert(key, value.clone());
        }
    }
    Ok(wanted)
}

/// etcd refuses to have an option both as a flag and as a variable. So a variable stays one, also if a patch has added it.
fn key_of(option: &OptionFact, config: &LocalEtcd, knowledge: &Knowledge) -> KubeadmKey {
    let is_generated = GENERATED.iter().any(|(name, _)| *name == option.name) || option.name == "data-dir";
    let is_variable = option.source == OptionSource::Environment && !is_generated;
    let variable = knowledge.flag(&option.name).map(|flag| KubeadmKey::Variable(flag.env.clone()));
    let variable = variable.filter(|variable| is_variable || config.contains_key(variable));
    variable.unwrap_or_else(|| KubeadmKey::Argument(option.name.clone()))
}

/// kubeadm mounts only the data directory and that of etcd's certificates.
fn unmounted_path<'v>(name: &str, value: &'v str, facts: &MemberFacts) -> Option<&'v str> {
    if name != "wal-dir" && name != "log-outputs" && !name.ends_with("-file") {
        return None;
    }
    let ca_dir = facts.option("trusted-ca-file").and_then(|ca| Some(ca.value.rsplit_once('/')?.0));
    let available = [facts.data_dir.path.as_str(), ca_dir.unwrap_or("/etc/kubernetes/pki/etcd"), "/dev"];
    value.split(',').find(|path| path.starts_with('/') && !available.iter().any(|dir| is_below(path, dir)))
}

pub(super) fn compare(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> Judged {
    match &inventory.kubeadm {
        None => return Err(NotMade::not_applicable("the spec does not set update_kubeadm")),
        Some(Observed::Unknown { why }) => {
            return Err(NotMade::unknown(format!("kubeadm-config is unreadable: {why}")));
        }
        Some(Observed::Known(_)) => {}
    }
    let problem = |KubeadmChange { key, old, new }| {
        let describe = |value: Option<String>| match value {
            Some(value) => format!("{key} = \"{value}\" in kubeadm-config"),
            None => format!("no {key} in kubeadm-config"),
        };
        let fix = fix!("run ", quorate!("apply"), " before the next `kubeadm upgrade`");
        Problem::new(describe(new), describe(old)).about(key.to_string()).fix(fix)
    };
    Ok(match changes(cluster, inventory, knowledge) {
        Ok(changes) => changes.into_iter().map(problem).collect(),
        Err(mismatch) => vec![mismatch.problem()],
    })
}

/// kubeadm's own flags and probes do not follow `imageTag`, which holds etcd back at its version.
pub(crate) fn outgrown_image(cluster: &Cluster, inventory: &Inventory) -> Option<Problem> {
    inventory.kubeadm.as_ref()?;
    let etcd = &cluster.version;
    kubeadm_versions(inventory).into_iter().find_map(|kubeadm| {
        let written = unsupported_by(&kubeadm, etcd)?;
        let minor = kubeadm.minor();
        let observed = format!("kubeadm {minor} writes {written}, but etcd.local.imageTag keeps etcd at {etcd}");
        let fix = format!("declare a version that suits kubeadm {minor} before you upgrade or join a node with it");
        Some(Problem::new("kubeadm's manifest works with the declared version", observed).about("kubeadm").fix(fix))
    })
}

impl Mismatch {
    pub fn problem(&self) -> Problem {
        let hint = match self {
            Self::NotUniform(_) => "declare the same for all members, and apply",
            Self::NotMounted(_) => {
                "keep it below the data directory, or with etcd's certificates. Otherwise give kubeadm --patches that mount it, \
                 and add the option to etcd.local.extraArgs yourself"
            }
            Self::BothNames { .. } => {
                "leave that option to kubeadm, or remove update_kubeadm and edit etcd.local.extraArgs at each kubeadm upgrade"
            }
            Self::External | Self::Image(_) => "remove update_kubeadm from the runtime block",
        };
        Problem::new("kubeadm-config describes the members", self.to_string()).about("kubeadm-config").fix(hint)
    }
}
