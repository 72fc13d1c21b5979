//! Compares `etcd.local` in the ConfigMap `kubeadm-config` with the members, which `kubeadm upgrade` makes like it.

use std::collections::BTreeSet;

use crate::facts::inventory::{Inventory, MemberFacts, Observed};
use crate::facts::kubeadm::{KubeadmChange, KubeadmKey, LocalEtcd, own_flags, present_and_next, unsupported_by};
use crate::facts::url_list;
use crate::health::{Judged, NotMade};
use crate::knowledge::{Flag, Knowledge, Replacement};
use crate::settings::FEATURE_GATES;
use crate::spec::is_reserved_option;
use crate::spec::model::Cluster;
use crate::units::{Problem, Version, fix, image, is_secret, quorate};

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
    #[error("kubeadm would not mount {0}, and so start etcd without its WAL")]
    WalOutside(String),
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

/// Whether an entry that no member has must go: the version lacks it, or the members have it in another form.
fn is_superseded(key: &KubeadmKey, wanted: &LocalEtcd, version: &Version, knowledge: &Knowledge) -> bool {
    let Some(flag) = flag_of(key, knowledge) else { return matches!(key, KubeadmKey::Argument(_)) };
    let mut set = wanted.iter().filter_map(|(key, value)| Some((flag_of(key, knowledge)?, value)));
    !flag.versions.contains(version)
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
        let key = KubeadmKey::Argument(name.to_owned());
        let value = match (name, &facts.data_dir.wal_dir) {
            // kubeadm mounts the data at the path that it has on the host.
            ("data-dir", _) => &facts.data_dir.path,
            ("wal-dir", Some(on_host)) => on_host,
            _ => &option.value,
        };
        // etcd refuses to have an option both as a flag and as a variable.
        if let Some(variable) = knowledge.flag(name).map(|flag| KubeadmKey::Variable(flag.env.clone()))
            && let Some(listed) = config.get(&variable)
        {
            wanted.insert(variable, if listed.is_empty() { String::new() } else { value.clone() });
            continue;
        }
        // If it is listed already, a patch of kubeadm mounts it.
        if name == "wal-dir" && facts.data_dir.outer_wal_dir().is_some() {
            match config.get(&key) {
                Some(listed) if [value, &option.value].contains(&listed) => wanted.insert(key, listed.clone()),
                _ => return Err(Mismatch::WalOutside(value.clone())),
            };
            continue;
        }
        let is_of_member = is_reserved_option(name) || name.ends_with("-urls");
        if GENERATED.contains(&(name, value)) && !config.contains_key(&key) {
            continue;
        }
        let is_default = name.ends_with("-file") || url_list::value(facts, name).is_none();
        let is_listed = config.contains_key(&key) && (!is_of_member || name == "data-dir");
        if cluster.settings.contains_key(name) || is_listed || !(is_of_member || is_default) {
            wanted.insert(key, value.clone());
        }
    }
    Ok(wanted)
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
            Self::WalOutside(_) => {
                "mount that disk below the data directory. Or give kubeadm --patches that mount it, and add wal-dir to \
                 etcd.local.extraArgs yourself"
            }
            Self::BothNames { .. } => {
                "leave that option to kubeadm, or remove update_kubeadm and edit etcd.local.extraArgs at each kubeadm upgrade"
            }
            Self::External | Self::Image(_) => "remove update_kubeadm from the runtime block",
        };
        Problem::new("kubeadm-config describes the members", self.to_string()).about("kubeadm-config").fix(hint)
    }
}
