//! The files that kubeadm keeps around etcd's CA, and its configuration of etcd.
//!
//! `kubeadm upgrade` and `kubeadm certs renew` sign with the first certificate in `etcd/ca.crt` and with `etcd/ca.key`,
//! and fail if the two do not match. Without `ca.key`, they renew nothing (kubernetes: cmd/kubeadm/app/phases/certs).

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::facts::inventory::HostFacts;

/// The effective values of `etcd.local` in the ConfigMap `kubeadm-config`.
pub(crate) type LocalEtcd = BTreeMap<KubeadmKey, String>;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum KubeadmKey {
    ImageRepository,
    ImageTag,
    DataDir,
    Argument(String),
}

impl KubeadmKey {
    pub fn field(&self) -> &'static str {
        match self {
            Self::ImageRepository => "imageRepository",
            Self::ImageTag => "imageTag",
            Self::DataDir => "dataDir",
            Self::Argument(_) => "extraArgs",
        }
    }
}

impl fmt::Display for KubeadmKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Argument(name) => write!(f, "etcd.local.extraArgs.{name}"),
            other => write!(f, "etcd.local.{}", other.field()),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct KubeadmChange {
    pub key: KubeadmKey,
    pub old: Option<String>,
    pub new: Option<String>,
}

/// Paths on the host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KubeadmPaths {
    pub ca_cert: String,
    pub ca_key: String,
    /// The certificates with which kubeadm and the API server connect to etcd.
    pub clients: [String; 2],
}

impl KubeadmPaths {
    /// Returns `None` unless the CA file is named as kubeadm names it.
    pub fn around(ca_cert: &str) -> Option<Self> {
        let dir = ca_cert.strip_suffix("/etcd/ca.crt")?;
        Some(Self {
            ca_cert: ca_cert.to_owned(),
            ca_key: format!("{dir}/etcd/ca.key"),
            clients: [format!("{dir}/etcd/healthcheck-client.crt"), format!("{dir}/apiserver-etcd-client.crt")],
        })
    }

    /// Returns `None` unless kubeadm has set up the host's member.
    pub fn of(host: &HostFacts) -> Option<Self> {
        host.pod.as_ref().filter(|pod| pod.by_kubeadm)?;
        Self::around(&host.member.as_ref()?.certificates.iter().find(|it| it.option == "trusted-ca-file")?.path)
    }
}

/// Whether `kubeadm upgrade` writes the manifest of the host's member. It never does for external etcd.
pub(crate) fn is_stacked(host: &HostFacts) -> bool {
    host.vitals.is_control_plane && host.pod.as_ref().is_some_and(|pod| pod.by_kubeadm)
}
