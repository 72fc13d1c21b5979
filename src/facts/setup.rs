//! How the members ran, as a backup records it: enough to install them again on empty hosts.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::inventory::ContainerFacts;
use crate::pki::Certificate;
use crate::units::{MemberName, Version};

pub(crate) type ClusterSetup = BTreeMap<MemberName, MemberSetup>;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MemberSetup {
    pub address: String,
    pub hostname: String,
    pub version: Version,
    /// The effective options, without their secrets. They are for people: the files set them.
    pub options: BTreeMap<String, String>,
    pub unit: Option<String>,
    pub account: Option<String>,
    /// For a container, the file that names its image.
    pub binary: String,
    pub data_dir: String,
    pub container: Option<ContainerFacts>,
    /// The path of each certificate's key, by that of the certificate.
    pub keys: BTreeMap<String, String>,
    pub files: Vec<HostFile>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HostFile {
    pub role: FileRole,
    pub path: String,
    /// Names, or numbers where the host has none.
    pub owner: String,
    pub group: String,
    pub mode: String,
    pub content: FileContent,
}

/// In the order in which they are written. The definition comes last, because a member exists once it does.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FileRole {
    Directory,
    Key,
    Certificate,
    TrustedCa,
    /// A file of `include_keys` or `include_files` that etcd itself does not read.
    Extra,
    Environment,
    /// A drop-in, a config file or a script.
    Config,
    /// The unit, the manifest or the Compose file.
    Definition,
    /// What the engine knows of a container that has no file.
    Inspection,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FileContent {
    Text(String),
    /// An environment file without the variables that may be secret.
    Partial(String),
    Base64(String),
    /// Only the encrypted record has it.
    Sealed,
    /// The backup does not have it, because it is secret, unreadable or too large.
    Omitted,
}

/// It may be a private key.
impl fmt::Debug for FileContent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Omitted { "Omitted" } else { "(content)" })
    }
}

impl FileRole {
    const WORDS: [(Self, &str); 8] = [
        (Self::Directory, "directory"),
        (Self::Key, "key"),
        (Self::Certificate, "certificate"),
        (Self::TrustedCa, "ca"),
        (Self::Extra, "extra"),
        (Self::Environment, "environment"),
        (Self::Config, "config"),
        (Self::Definition, "definition"),
    ];

    /// Its name in the host scripts.
    pub fn word(self) -> &'static str {
        Self::WORDS.iter().find(|(role, _)| *role == self).map_or("", |(_, word)| word)
    }

    pub fn from_word(word: &str) -> Option<Self> {
        Self::WORDS.iter().find(|(_, own)| *own == word).map(|(role, _)| *role)
    }

    pub fn is_tls(self) -> bool {
        matches!(self, Self::Key | Self::Certificate | Self::TrustedCa)
    }

    /// Whether such a file says how etcd is started, and so may have addresses.
    pub fn configures(self) -> bool {
        self >= Self::Environment
    }
}

impl HostFile {
    pub fn text(&self) -> Option<&str> {
        match &self.content {
            FileContent::Text(text) | FileContent::Partial(text) => Some(text),
            FileContent::Base64(_) | FileContent::Sealed | FileContent::Omitted => None,
        }
    }

    pub fn certificates(&self) -> Vec<Certificate> {
        Certificate::all_in(self.text().unwrap_or_default())
    }
}

impl MemberSetup {
    pub(crate) fn sees_host_paths(&self) -> bool {
        self.container.is_none()
    }

    pub fn empty(address: &str, version: &Version) -> Self {
        Self {
            address: address.to_owned(),
            hostname: String::new(),
            version: version.clone(),
            options: BTreeMap::new(),
            unit: None,
            account: None,
            binary: String::new(),
            data_dir: String::new(),
            container: None,
            keys: BTreeMap::new(),
            files: Vec::new(),
        }
    }

    pub fn has_service_definition(&self) -> bool {
        self.files.iter().any(|file| matches!(file.role, FileRole::Definition | FileRole::Inspection))
    }

    /// The files of a container name its exact image.
    pub fn suits_version(&self, version: &Version) -> bool {
        match self.container {
            Some(_) => self.version == *version,
            None => self.version.minor() == version.minor(),
        }
    }

    /// Whether it is the public part of an encrypted record.
    pub fn is_sealed(&self) -> bool {
        self.files.iter().any(|file| file.content == FileContent::Sealed)
    }

    /// Whether the option names this file of the host.
    pub fn is_named_by(&self, option: &str, path: &str) -> bool {
        let Some(value) = self.options.get(option).filter(|value| !value.is_empty()) else { return false };
        let on_host = self.container.as_ref().and_then(|container| container.host_path(value));
        path.ends_with(on_host.as_ref().unwrap_or(value))
    }

    pub fn has_server_token(&self) -> bool {
        self.files.iter().any(|file| file.path.ends_with(SERVER_TOKEN) && file.content != FileContent::Omitted)
    }

    pub fn file(&self, path: &str) -> Option<&HostFile> {
        self.files.iter().find(|file| file.path == path)
    }

    pub fn has_content(&self, path: &str) -> bool {
        self.file(path).is_some_and(|file| file.content != FileContent::Omitted)
    }

    pub fn set_text(&mut self, path: &str, text: &str) {
        self.set_content(path, &FileContent::Text(text.to_owned()));
    }

    pub fn set_content(&mut self, path: &str, content: &FileContent) {
        for file in self.files.iter_mut().filter(|file| file.path == path) {
            file.content = content.clone();
        }
    }

    /// Whether it has what a kubeadm control plane needs besides etcd's data.
    pub fn has_kubernetes_keys(&self) -> bool {
        self.has_content(&format!("{KUBERNETES_PKI}/sa.key"))
    }
}

pub(crate) const WHY_OMITTED: &str = "it was unreadable, or beyond the limits of 1 MB a file, 500 files and 8 MB";

pub(crate) const KUBERNETES_PKI: &str = "/etc/kubernetes/pki";

/// Below the data directory of k3s or RKE2 (<https://docs.k3s.io/datastore/backup-restore>).
const SERVER_TOKEN: &str = "/server/token";

/// Returns where k3s and RKE2 may have their token. The path of etcd's CA shows a data directory other than the default.
pub(crate) fn server_token_paths(etcd_ca: Option<&str>) -> Vec<String> {
    match etcd_ca.and_then(|path| path.split_once("/server/tls/")) {
        Some((data_dir, _)) => vec![format!("{data_dir}{SERVER_TOKEN}")],
        None => ["k3s", "rke2"].map(|name| format!("/var/lib/rancher/{name}{SERVER_TOKEN}")).into(),
    }
}

/// Returns where kubeadm and cfssl put the key of a certificate.
pub(crate) fn usual_key_paths(certificate: &str) -> [String; 2] {
    let stem = certificate.rsplit_once('.').map_or(certificate, |(stem, _)| stem);
    [format!("{stem}.key"), format!("{stem}-key.pem")]
}
