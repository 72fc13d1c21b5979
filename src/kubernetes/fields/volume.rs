//! The volumes of a pod, and where a container mounts them.

use std::path::Path;

use serde_json::Value;

use super::{items, text};

/// An object that supplies variables or files, by its name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ConfigSource {
    Secret(String),
    ConfigMap(String),
}

impl ConfigSource {
    /// Reads whichever of the two fields `parent` has, and also returns that field.
    pub(super) fn referenced_by<'a>(parent: &'a Value, secret: &str, config_map: &str) -> Option<(Self, &'a Value)> {
        if let Some(reference) = parent.get(secret) {
            let name = reference.get("secretName").unwrap_or(&reference["name"]);
            return Some((Self::Secret(text(name).to_owned()), reference));
        }
        let reference = parent.get(config_map)?;
        Some((Self::ConfigMap(text(&reference["name"]).to_owned()), reference))
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Volume<'a>(pub(in crate::kubernetes) &'a Value);

impl<'a> Volume<'a> {
    pub fn name(self) -> &'a str {
        text(&self.0["name"])
    }

    pub fn claim(self) -> Option<&'a str> {
        self.0["persistentVolumeClaim"]["claimName"].as_str()
    }

    /// Whether another pod with this volume would see other files.
    pub fn belongs_to_one_pod(self) -> bool {
        self.0["emptyDir"].is_object() || self.0["ephemeral"].is_object() || self.name().starts_with("kube-api-access-")
    }

    /// Returns each object and key that may be shown at this path in the volume.
    pub fn entries_at(self, path: &'a Path) -> Vec<(ConfigSource, &'a str)> {
        let mut entries = Vec::new();
        for parent in std::iter::once(self.0).chain(items(&self.0["projected"]["sources"])) {
            let Some((source, reference)) = ConfigSource::referenced_by(parent, "secret", "configMap") else {
                continue;
            };
            let key = match reference["items"].as_array() {
                Some(files) => {
                    files.iter().find(|file| Path::new(text(&file["path"])) == path).map(|file| text(&file["key"]))
                }
                // Each key is a file.
                None => path.components().as_path().to_str(),
            };
            entries.extend(key.map(|key| (source, key)));
        }
        entries
    }
}

#[derive(Clone, Copy)]
pub(crate) struct VolumeMount<'a>(pub(super) &'a Value);

impl<'a> VolumeMount<'a> {
    pub fn volume(self) -> &'a str {
        text(&self.0["name"])
    }

    pub fn path(self) -> &'a str {
        text(&self.0["mountPath"])
    }

    pub fn sub_path(self) -> &'a str {
        text(&self.0["subPath"])
    }

    /// Takes the place of the sub-path, and may refer to variables.
    pub fn sub_path_expression(self) -> Option<&'a str> {
        self.0["subPathExpr"].as_str()
    }

    pub fn is_read_only(self) -> bool {
        self.0["readOnly"] == true
    }
}
