//! The records of this runtime's `probe.sh`.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::facts::inventory::{Engine, Launcher, Mount};
use crate::formats::run_command::DeclaredMount;
use crate::formats::shell_script::is_resolved;
use crate::formats::systemd::Properties;
use crate::observe::records::Record;
use crate::units::{absolute, host_text};

#[derive(Debug, Clone, Default)]
pub struct LaunchRecords {
    /// The container of each etcd process.
    pub(super) containers: BTreeMap<u32, Inspected>,
    /// Files that may start the container, in the order in which they are read.
    pub(super) files: Vec<(String, String)>,
    /// The directory of each named volume that has a permanent one.
    volumes: BTreeMap<(String, String), String>,
    pub(super) compose_dir: String,
    pub(super) compose_config: Value,
    pub(super) compose_error: String,
}

/// What its engine reports of a container.
#[derive(Debug, Clone)]
pub(super) struct Inspected(Properties);

impl LaunchRecords {
    pub fn apply(&mut self, record: &Record) {
        let body = || String::from_utf8_lossy(&record.blob);
        match record.key.as_str() {
            "launch-container" => {
                self.containers
                    .extend(record.text.parse::<u32>().ok().zip(Some(Inspected(Properties::parse(&body())))));
            }
            "launch-file" => {
                self.files.extend(String::from_utf8(record.blob.clone()).ok().map(|text| (record.text.clone(), text)));
            }
            "launch-volumes" => {
                for line in body().lines() {
                    // Any other volume is mounted only while a container uses it.
                    if let [name, "local", "", "", dir] | [name, "local", "none" | "bind", dir, _] =
                        line.split('|').collect::<Vec<_>>()[..]
                    {
                        self.volumes.insert((record.text.clone(), name.to_owned()), dir.to_owned());
                    }
                }
            }
            "launch-compose-dir" => self.compose_dir.clone_from(&record.text),
            "launch-compose" => self.compose_config = serde_json::from_slice(&record.blob).unwrap_or_default(),
            "launch-compose-error" => self.compose_error = host_text::sanitize(record.blob.trim_ascii()),
            _ => {}
        }
    }

    pub(super) fn text(&self, path: &str) -> Option<&str> {
        self.files.iter().find(|(known, _)| known == path).map(|(_, text)| text.as_str())
    }

    pub fn launchers(&self) -> Vec<Launcher> {
        let launcher = |(&pid, container): (&u32, &Inspected)| Launcher {
            pid,
            unit: container.unit().map(str::to_owned),
            compose: container.compose().map(|(files, service)| (files[0].to_owned(), service.to_owned())),
        };
        self.containers.iter().map(launcher).collect()
    }

    /// Returns `None` for a source that has no known directory on the host.
    pub(super) fn resolve(&self, engine: Engine, mount: &DeclaredMount) -> Option<Mount> {
        let volume = self.volumes.get(&(engine.word().to_owned(), mount.source.clone()));
        let host = Some(volume.unwrap_or(&mount.source)).filter(|host| host.starts_with('/') && is_resolved(host))?;
        Some(Mount { inner: absolute(&mount.inner, "/"), host: absolute(host, "/") })
    }
}

impl Inspected {
    pub fn name(&self) -> &str {
        self.0.get("name").trim_start_matches('/')
    }

    pub fn unit(&self) -> Option<&str> {
        self.0.all("unit").iter().map(String::as_str).find(|unit| unit.ends_with(".service"))
    }

    /// The Compose files, of which there is at least one, and the service.
    pub fn compose(&self) -> Option<(Vec<&str>, &str)> {
        let files = Some(self.0.get("compose-files")).filter(|files| files.starts_with('/'))?;
        Some((files.split(',').collect(), self.0.get("compose-service")))
    }

    pub fn mounts(&self) -> Vec<DeclaredMount> {
        let mounts: Vec<Value> = serde_json::from_str(self.0.get("mounts")).unwrap_or_default();
        let mount = |mount: &Value| {
            let source = mount[if mount["Type"] == "volume" { "Name" } else { "Source" }].as_str()?.to_owned();
            Some(DeclaredMount { source, inner: mount["Destination"].as_str()?.to_owned() })
        };
        mounts.iter().filter_map(mount).collect()
    }
}
