//! The description of a member to create, and the arguments that it starts with.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{KnownPaths, Site, SiteError, layout};
use crate::spec::model::Runtime;
use crate::units::escape::escape;
use crate::units::{MemberName, Version, absolute};

/// The options that follow from the member's identity. A spec's settings cannot change them.
const IDENTITY: &[&str] = &[
    "name",
    "data-dir",
    "initial-cluster",
    "initial-cluster-state",
    "initial-cluster-token",
    "config-file",
    "version",
];

/// A member that is to be created.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CreateSpec {
    pub name: MemberName,
    pub runtime: Runtime,
    /// The version of the staged release that it will run.
    pub version: Version,
    /// The data directory. It defaults to `/var/lib/etcd`, or to `data` in the member's directory.
    pub data_dir: Option<String>,
    pub listen_client_urls: Vec<String>,
    pub advertise_client_urls: Vec<String>,
    pub listen_peer_urls: Vec<String>,
    pub advertise_peer_urls: Vec<String>,
    /// Every member of the new cluster, with its peer URL.
    pub initial_cluster: Vec<(MemberName, String)>,
    pub token: String,
    /// The declared options, by flag name without leading dashes. They override the URL fields, and an empty one is left out.
    pub settings: BTreeMap<String, String>,
    /// The environment variables that the release needs on this host, such as ETCD_UNSUPPORTED_ARCH.
    pub environment: BTreeMap<String, String>,
    /// Whether the version notifies systemd when it is ready (2.2 and later).
    #[serde(default)]
    pub tells_ready: bool,
    /// The user's unit template, stored here so that the planned unit is the one that is written. If it is absent, the
    /// built-in template is used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit_template: Option<UnitTemplate>,
    /// The member joins an existing cluster, and so never bootstraps one, even if it loses its data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub joins: bool,
    /// The files of an existing member, adapted. They are written instead of the template's unit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copied: Option<CopiedService>,
}

/// A unit and its files, copied from another member.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CopiedService {
    pub from: MemberName,
    pub unit: String,
    /// Drop-ins, environment files and the config file.
    pub files: Vec<CopiedFile>,
    /// The container that the files start. `unit` is then empty, and the first file names the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<crate::facts::inventory::ContainerFacts>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct CopiedFile {
    pub path: String,
    pub text: String,
}

/// A template's text and origin.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UnitTemplate {
    pub name: String,
    pub text: String,
}

impl CreateSpec {
    /// Returns the member's planned location.
    pub(crate) fn locate(&self) -> Result<Site, SiteError> {
        let layout = layout(&self.runtime);
        let wal_dir = self.settings.get("wal-dir").filter(|dir| !dir.is_empty());
        let wal_dir = wal_dir.map(|dir| absolute(dir, &layout.working_dir(&self.name)));
        let copied = self.copied.as_ref().filter(|copied| copied.container.is_some());
        layout.site(
            &self.name,
            KnownPaths {
                binary: copied.and_then(|copied| copied.files.first()).map(|file| file.path.as_str()),
                data_dir: self.data_dir.as_deref(),
                wal_dir: wal_dir.as_deref(),
                container: copied.and_then(|copied| copied.container.as_ref()),
            },
        )
    }

    /// Returns the validated environment as `NAME=VALUE` entries.
    pub(crate) fn environment(&self) -> Result<Vec<String>, SiteError> {
        self.environment
            .iter()
            .map(|(name, value)| {
                let plain =
                    !name.is_empty() && name.bytes().all(|b| b.is_ascii_uppercase() || b.is_ascii_digit() || b == b'_');
                if plain {
                    one_line(format!("{name}={value}"))
                } else {
                    Err(invalid("variable", name, "is not a plain name"))
                }
            })
            .collect()
    }
}

/// Returns the arguments of a new member. Each has the form `--flag=value`, so that no value is mistaken for a flag.
pub(crate) fn member_args(spec: &CreateSpec) -> Result<Vec<String>, SiteError> {
    let initial: Vec<String> = spec.initial_cluster.iter().map(|(name, url)| format!("{name}={url}")).collect();
    let mut options = vec![
        ("name", spec.name.to_string()),
        ("data-dir", spec.locate()?.data_dir),
        ("listen-client-urls", spec.listen_client_urls.join(",")),
        ("advertise-client-urls", spec.advertise_client_urls.join(",")),
        ("listen-peer-urls", spec.listen_peer_urls.join(",")),
        ("initial-advertise-peer-urls", spec.advertise_peer_urls.join(",")),
        ("initial-cluster", initial.join(",")),
        ("initial-cluster-token", spec.token.clone()),
        ("initial-cluster-state", if spec.joins { "existing" } else { "new" }.to_owned()),
    ];
    options.retain(|(name, _)| !spec.settings.contains_key(*name) || IDENTITY.contains(name));
    for (name, value) in &spec.settings {
        if IDENTITY.contains(&name.as_str()) {
            return Err(invalid("setting", name, "is derived from the member and cannot be set"));
        }
        let plain = name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
        if !plain {
            return Err(invalid("setting", name, "is not a valid flag name"));
        }
        if !value.is_empty() {
            options.push((name, value.clone()));
        }
    }
    options.into_iter().map(|(name, value)| one_line(format!("--{name}={value}"))).collect()
}

fn one_line(word: String) -> Result<String, SiteError> {
    if word.chars().any(char::is_control) {
        return Err(invalid("value", &word, "contains a control character"));
    }
    Ok(word)
}

pub(crate) fn invalid(what: &'static str, value: &str, rule: &'static str) -> SiteError {
    SiteError::Value { what, value: escape(&value.chars().take(200).collect::<String>()), rule }
}
