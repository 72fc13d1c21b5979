//! Compares `etcd.local` in the ConfigMap `kubeadm-config` with the members, which `kubeadm upgrade` makes like it.

use std::collections::BTreeSet;

use crate::facts::inventory::{Inventory, MemberFacts, Observed};
use crate::facts::kubeadm::{KubeadmChange, KubeadmKey, LocalEtcd};
use crate::facts::url_list;
use crate::health::{Judged, NotMade};
use crate::knowledge::Knowledge;
use crate::spec::is_reserved_option;
use crate::spec::model::Cluster;
use crate::units::{Problem, fix, image, is_secret, quorate};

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
    let each = members.iter().map(|facts| wanted_for(cluster, facts, config));
    let each: Vec<LocalEtcd> = each.collect::<Result<_, _>>()?;
    let keys: BTreeSet<&KubeadmKey> = each.iter().chain([config]).flat_map(LocalEtcd::keys).collect();
    let mut changes = Vec::new();
    for key in keys {
        let values: BTreeSet<Option<&String>> = each.iter().map(|wanted| wanted.get(key)).collect();
        let new = match (key, Vec::from_iter(values).as_slice()) {
            (_, [Some(value)]) => Some(*value),
            (KubeadmKey::Argument(name), [None]) if !knowledge.has_flag(name, &cluster.version) => None,
            (KubeadmKey::Argument(_), _) | (_, []) => continue,
            _ => return Err(Mismatch::NotUniform(key.clone())),
        };
        if config.get(key) != new {
            changes.push(KubeadmChange { key: key.clone(), old: config.get(key).cloned(), new: new.cloned() });
        }
    }
    Ok(changes)
}

fn wanted_for(cluster: &Cluster, facts: &MemberFacts, config: &LocalEtcd) -> Result<LocalEtcd, Mismatch> {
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

impl Mismatch {
    pub fn problem(&self) -> Problem {
        let hint = match self {
            Self::NotUniform(_) => "declare the same for all members, and apply",
            Self::External | Self::Image(_) => "remove update_kubeadm from the runtime block",
        };
        Problem::new("kubeadm-config describes the members", self.to_string()).about("kubeadm-config").fix(hint)
    }
}
