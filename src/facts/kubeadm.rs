//! The files that kubeadm keeps around etcd's CA.
//!
//! `kubeadm upgrade` and `kubeadm certs renew` sign with the first certificate in `etcd/ca.crt` and with `etcd/ca.key`,
//! and fail if the two do not match. Without `ca.key`, they renew nothing (kubernetes: cmd/kubeadm/app/phases/certs).

use crate::facts::inventory::HostFacts;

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
