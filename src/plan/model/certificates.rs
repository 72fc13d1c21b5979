//! The parameters of the actions on certificate files. Certificates are signed during the run, so a plan has none.

use serde::{Deserialize, Serialize};

use crate::diff::certificates::CertificateFile;
use crate::units::{MemberName, Sha256};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CertificateAction {
    pub change: CertificateChange,
    /// The digest of the declared CAs. The step fails if they have changed.
    pub authority: Sha256,
    pub files: Vec<CertificateFile>,
    /// The run pauses before this step.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub pauses: bool,
}

impl CertificateAction {
    /// Returns the members that have one of the files.
    pub(crate) fn members(&self) -> Vec<MemberName> {
        let mut members: Vec<MemberName> = self.files.iter().map(|file| file.member.clone()).collect();
        members.dedup();
        members
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum CertificateChange {
    /// Write the declared CAs to the files.
    Trust,
    /// Check that the listeners have loaded the declared CAs.
    CheckTrust,
    /// Renew the certificates, and check that the listeners present them.
    Renew,
    /// Check that the listeners present the certificates in the files.
    CheckServed,
    /// Replace kubeadm's copy of the CA's key.
    InstallKey,
    /// Renew the certificates with which kubeadm and the API server connect.
    RenewClients,
}

/// The certificates that one member needs for its URLs.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Certification {
    /// The path on the host, by the option that names it.
    pub(crate) files: std::collections::BTreeMap<String, String>,
    pub(crate) client_hosts: Vec<String>,
    pub(crate) peer_hosts: Vec<String>,
    /// The common name that the peers require, if any.
    pub(crate) peer_name: Option<String>,
    /// The owner of new files.
    pub(crate) user: Option<String>,
    /// The certificates are in use, and only get more names.
    pub(crate) extends: bool,
    /// A key may be lost, so the certificates are issued from scratch even if the host has them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_new_keys: bool,
}
