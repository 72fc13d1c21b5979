//! The `certificates` block, and the certificates and keys that a spec refers to.

use serde::{Deserialize, Serialize};

use crate::pki::KeyType;
use crate::units::{Absent, Age, Sha256};

/// The `certificates` block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Certificates {
    pub ca_cert: Pem,
    pub ca_key: Pem,
    #[cfg_attr(test, schemars(with = "String"))]
    pub validity: Age,
    #[cfg_attr(test, schemars(with = "String"))]
    pub renew_before: Age,
    /// Further CAs that members accept.
    pub trust: Vec<Pem>,
    /// Further host names and addresses for every server certificate.
    pub names: Vec<String>,
    /// Whether a rotation pauses before the members present certificates from the new CA.
    pub holds_before_reissue: bool,
    /// The CA of the peer ports. Without it, `ca_cert` and `trust` apply to both ports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<DeclaredCa>,
    /// Whether one port may come to accept a CA of the other, although the members keep them apart.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_ca_merge: bool,
    /// Whether to keep kubeadm's `ca.key` and its etcd client certificates in step with the CA.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub update_kubeadm: bool,
    /// If unset, the members' URLs are left alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsMode>,
    #[serde(default, skip_serializing_if = "crate::units::is_default")]
    pub(crate) key_type: KeyType,
}

/// Whether clients must use TLS. Peers use it in both modes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum TlsMode {
    Optional,
    Required,
}

impl Certificates {
    /// The CA of the client ports.
    pub(crate) fn client_ca(&self) -> DeclaredCa {
        DeclaredCa { ca_cert: self.ca_cert.clone(), ca_key: self.ca_key.clone(), trust: self.trust.clone() }
    }

    /// Returns why a CA cannot sign on this machine.
    pub(crate) fn absent_key(&self) -> Option<&Absent> {
        let mut keys = [&self.ca_key].into_iter().chain(self.peer.iter().map(|peer| &peer.ca_key));
        keys.find_map(|key| if let Pem::Absent(absent) = key { Some(absent) } else { None })
    }

    /// Takes the sealed keys of `other`. They say nothing beyond the CAs' certificates, and a plan may be made without them.
    pub(crate) fn adopt_sealed_keys(&mut self, other: &Self) {
        let peers = self.peer.as_mut().zip(other.peer.as_ref()).map(|(own, other)| (&mut own.ca_key, &other.ca_key));
        for (own, other) in peers.into_iter().chain([(&mut self.ca_key, &other.ca_key)]) {
            if matches!((&own, other), (Pem::Sealed(_), Pem::Sealed(_))) {
                own.clone_from(other);
            }
        }
    }

    pub(super) fn has_sealed(&self) -> bool {
        self.client_ca().has_sealed() || self.peer.as_ref().is_some_and(DeclaredCa::has_sealed)
    }

    pub(super) fn sealed(&self) -> Self {
        let DeclaredCa { ca_cert, ca_key, trust } = self.client_ca().sealed();
        Self { ca_cert, ca_key, trust, peer: self.peer.as_ref().map(DeclaredCa::sealed), ..self.clone() }
    }
}

/// The CA that signs for one port, and the further CAs that the port accepts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DeclaredCa {
    pub ca_cert: Pem,
    pub ca_key: Pem,
    pub trust: Vec<Pem>,
}

impl DeclaredCa {
    fn has_sealed(&self) -> bool {
        [&self.ca_cert, &self.ca_key].into_iter().chain(&self.trust).any(|pem| matches!(pem, Pem::Sealed(_)))
    }

    fn sealed(&self) -> Self {
        let trust = self.trust.iter().map(Pem::sealed).collect();
        Self { ca_cert: self.ca_cert.sealed(), ca_key: self.ca_key.sealed(), trust }
    }
}

/// A certificate or key.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Pem {
    /// An absolute path on the member's host.
    OnHost(String),
    /// The PEM text, read by `file()` on the controller. It is never stored or shown, and serializing it is an error.
    #[serde(skip)]
    Inline(String),
    /// In place of a CA's key that this machine does not have.
    #[serde(skip)]
    Absent(Absent),
    /// The digest that replaces inline PEM text in a saved plan.
    Sealed(Sha256),
    /// In place of a CA's key: the command that signs with it.
    SignCommand(Vec<String>),
}

impl Pem {
    /// Returns a copy that is safe to store, with inline text replaced by its digest.
    pub fn sealed(&self) -> Self {
        match self {
            Self::Inline(text) => Self::Sealed(Sha256::of(text.as_bytes())),
            Self::Absent(_) => Self::Sealed(Sha256::of(b"")),
            other => other.clone(),
        }
    }
}

impl std::fmt::Debug for Pem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::OnHost(path) => write!(f, "OnHost({path:?})"),
            Self::Inline(_) => f.write_str("Inline(…)"),
            Self::Absent(absent) => write!(f, "Absent({absent:?})"),
            Self::Sealed(digest) => write!(f, "Sealed({digest})"),
            Self::SignCommand(words) => write!(f, "SignCommand({words:?})"),
        }
    }
}
