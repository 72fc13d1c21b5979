//! The definition of a container, and its variables.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{ConfigSource, VolumeMount, items, text};
use crate::kubernetes::Launch;

#[derive(Clone, Copy)]
pub(crate) struct Container<'a>(pub(in crate::kubernetes) &'a Value);

/// An object whose entries all become variables.
pub(crate) struct VariableImport<'a> {
    pub source: ConfigSource,
    pub prefix: &'a str,
}

impl<'a> Container<'a> {
    pub fn name(self) -> &'a str {
        text(&self.0["name"])
    }

    pub fn image(self) -> &'a str {
        text(&self.0["image"])
    }

    pub fn launch(self) -> Launch {
        Launch::of(self.0)
    }

    pub fn working_dir(self) -> Option<&'a str> {
        self.0["workingDir"].as_str()
    }

    pub fn has_port(self, number: u16) -> bool {
        items(&self.0["ports"]).iter().any(|port| port["containerPort"] == number)
    }

    /// A limit implies a request.
    pub fn requests_resources(self) -> bool {
        self.0["resources"]["requests"].is_object() || self.0["resources"]["limits"].is_object()
    }

    pub fn pre_stop_command(self) -> Vec<&'a str> {
        items(&self.0["lifecycle"]["preStop"]["exec"]["command"]).iter().map(text).collect()
    }

    pub fn mounts(self) -> Vec<VolumeMount<'a>> {
        items(&self.0["volumeMounts"]).iter().map(VolumeMount).collect()
    }

    pub fn variable_imports(self) -> Vec<VariableImport<'a>> {
        let mut imports = Vec::new();
        for entry in items(&self.0["envFrom"]) {
            if let Some((source, _)) = ConfigSource::referenced_by(entry, "secretRef", "configMapRef") {
                imports.push(VariableImport { source, prefix: text(&entry["prefix"]) });
            }
        }
        imports
    }

    /// How long the probes may take to notice that the container is healthy.
    pub fn probe_delay(self) -> Duration {
        let mut seconds = 0;
        for probe in ["startupProbe", "readinessProbe"] {
            let field = |name: &str| self.0[probe][name].as_u64().unwrap_or(0);
            seconds += field("initialDelaySeconds") + field("periodSeconds") * field("successThreshold");
        }
        Duration::from_secs(seconds)
    }
}

/// An entry of `env`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Variable(Value);

pub(crate) enum ValueSource<'a> {
    /// It may refer to other variables.
    Literal(&'a str),
    Entry {
        source: ConfigSource,
        key: &'a str,
    },
    PodField(&'a str),
    Other,
}

impl Variable {
    /// Returns the entry as the API server stores it.
    pub fn new(name: &str, value: &str) -> Self {
        Self(if value.is_empty() { json!({"name": name}) } else { json!({"name": name, "value": value}) })
    }

    pub fn name(&self) -> &str {
        text(&self.0["name"])
    }

    pub fn rename(&mut self, name: &str) {
        self.0["name"] = json!(name);
    }

    /// Empty if the value comes from elsewhere.
    pub fn literal(&self) -> &str {
        text(&self.0["value"])
    }

    pub fn source(&self) -> ValueSource<'_> {
        let from = &self.0["valueFrom"];
        if from.is_null() {
            return ValueSource::Literal(self.literal());
        }
        if let Some((source, reference)) = ConfigSource::referenced_by(from, "secretKeyRef", "configMapKeyRef") {
            return ValueSource::Entry { source, key: text(&reference["key"]) };
        }
        from["fieldRef"]["fieldPath"].as_str().map_or(ValueSource::Other, ValueSource::PodField)
    }
}
