//! The files that kubeadm keeps around etcd's CA, and its configuration of etcd.
//!
//! `kubeadm upgrade` and `kubeadm certs renew` sign with the first certificate in `etcd/ca.crt` and with `etcd/ca.key`,
//! and fail if the two do not match. Without `ca.key`, they renew nothing (kubernetes: cmd/kubeadm/app/phases/certs).

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::facts::inventory::HostFacts;
use crate::units::Version;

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
    /// Its value is empty if it comes from elsewhere (`valueFrom`).
    Variable(String),
}

impl KubeadmKey {
    pub fn field(&self) -> &'static str {
        match self {
            Self::ImageRepository => "imageRepository",
            Self::ImageTag => "imageTag",
            Self::DataDir => "dataDir",
            Self::Argument(_) => "extraArgs",
            Self::Variable(_) => "extraEnvs",
        }
    }
}

impl fmt::Display for KubeadmKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Argument(name) | Self::Variable(name) => write!(f, "etcd.local.{}.{name}", self.field()),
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

/// Returns the flags that this kubeadm writes under one of two names, whatever `extraArgs` has. The source of this and
/// of [`unsupported_by`] is `cmd/kubeadm/app/phases/etcd/local.go` of each release.
pub(crate) fn own_flags(kubeadm: &Version, etcd: &Version) -> [(&'static str, &'static str); 2] {
    let follows_etcd = *kubeadm >= Version::new(1, 34, 0) && *etcd >= Version::new(3, 6, 0);
    if follows_etcd || *kubeadm >= Version::new(1, 36, 0) {
        [("feature-gates", "InitialCorruptCheck=true"), ("watch-progress-notify-interval", "5s")]
    } else {
        [("experimental-initial-corrupt-check", "true"), ("experimental-watch-progress-notify-interval", "5s")]
    }
}

/// Returns what kubeadm would write that `etcd` does not work with, whatever the image's tag.
pub(crate) fn unsupported_by(kubeadm: &Version, etcd: &Version) -> Option<&'static str> {
    let is_before = |version: &Version, major, minor, patch| *version < Version::new(major, minor, patch);
    if is_before(kubeadm, 1, 34, 0) && !is_before(etcd, 3, 7, 0) {
        Some("--experimental-initial-corrupt-check")
    } else if !is_before(kubeadm, 1, 36, 0) && is_before(etcd, 3, 6, 0) {
        Some("--feature-gates")
    } else {
        (!is_before(kubeadm, 1, 31, 0) && is_before(etcd, 3, 5, 11)).then_some("probes of /livez and /readyz")
    }
}

/// Returns the node's kubeadm, which joins nodes, and the next minor version, which upgrades them.
pub(crate) fn present_and_next(kubeadm: &Version) -> [Version; 2] {
    let minor = kubeadm.minor();
    [kubeadm.clone(), Version::new(minor.major(), minor.number().saturating_add(1), 0)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_tag_is_advised_only_if_the_manifest_of_that_kubeadm_would_work() {
        let works =
            |kubeadm: &str, etcd: &str| unsupported_by(&kubeadm.parse().unwrap(), &etcd.parse().unwrap()).is_none();
        assert!(
            works("1.33.4", "3.6.14")
                && works("1.34.3", "3.7.1")
                && works("1.35.0", "3.5.33")
                && works("1.30.2", "3.4.45")
        );
        assert!(!works("1.33.4", "3.7.1") && !works("1.36.0", "3.5.33") && !works("1.34.3", "3.4.45"));
    }
}
