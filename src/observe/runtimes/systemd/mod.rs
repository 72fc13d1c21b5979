//! Observes a member that a systemd unit runs.

use std::collections::BTreeMap;

use super::{RuntimeObserver, text_file};
use crate::facts::inventory::HostFacts;
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::formats::options::Sources;
use crate::formats::{environment_file, systemd};
use crate::observe::member::{Account, Setup, apply_process, etcd_version};
use crate::observe::probe_output::{ProbeOutput, Process};
use crate::observe::records::Record;
use crate::observe::runtimes::ProbeTarget;
use crate::observe::specifiers;
use crate::spec::model::{Ownership, Systemd};
use crate::units::{MemberName, Sha256};

impl RuntimeObserver for Systemd {
    fn probe_target(&self, _member: &MemberName) -> ProbeTarget {
        ProbeTarget {
            mode: "systemd",
            name: self.unit.clone(),
            object: Some(systemd::object_path(&self.unit)),
            dir: None,
            container: None,
        }
    }

    fn find_member(&self, answer: &ProbeOutput) -> Setup {
        let mut setup = find_unit(answer);
        let is_there = answer.unit.as_ref().is_some_and(|unit| unit.properties.get("LoadState") != "not-found");
        if !is_there && self.ownership == Ownership::Managed {
            setup.account = Some(Account { user: self.user.clone(), group: String::new(), groups: String::new() });
        }
        setup
    }

    fn settings_files(&self, output: &ProbeOutput, setup: &Setup) -> Vec<SettingsFile> {
        let mut files = Vec::new();
        if setup.next.is_none() {
            return files;
        }
        let Some(unit) = output.unit.as_ref() else { return files };
        let units: Vec<Option<SettingsFile>> =
            unit.files.iter().map(|(path, bytes)| text_file(path, SettingsKind::Unit, bytes)).collect();
        // The effective command is only known if all unit files were read.
        if units.len() == unit.properties.unit_files().count() {
            files.extend(units.into_iter().collect::<Option<Vec<_>>>().unwrap_or_default());
        }
        let whole = |path: &String| Some((path.clone(), output.file("env", path)?.whole.clone()?));
        let whole = setup.environment_files.iter().filter_map(whole);
        files.extend(whole.filter_map(|(path, text)| text_file(&path, SettingsKind::Environment, &text)));
        files
    }

    fn record_service(&self, answer: &ProbeOutput, _setup: &Setup, host: &mut HostFacts) {
        host.unit = answer.unit.as_ref().map(|unit| unit.properties.facts(unit.sha256));
    }
}

fn find_unit(output: &ProbeOutput) -> Setup {
    let mut setup = Setup { base: "/".to_owned(), ..Setup::default() };
    let Some(unit) = &output.unit else {
        setup.notes.push("systemd does not respond on this host".to_owned());
        return setup;
    };
    let properties = &unit.properties;
    setup.environment_files = properties.environment_files();
    setup.account = Some(properties.get("User")).filter(|user| !user.is_empty()).map(|user| Account {
        user: user.to_owned(),
        group: properties.get("Group").to_owned(),
        groups: properties.get("SupplementaryGroups").to_owned(),
    });
    if let Some(dir) = Some(properties.get("WorkingDirectory")).filter(|dir| dir.starts_with('/')) {
        setup.base = dir.to_owned();
    }
    let files = setup.environment_files.iter().filter_map(|path| output.file("env", path));
    let files = files.map(|file| environment_file::variables(&String::from_utf8_lossy(&file.content)));
    let environment =
        systemd::merged([properties.directory_variables(), unit.variables.clone()].into_iter().chain(files));

    let main_pid: Option<u32> = properties.get("MainPID").parse().ok().filter(|&pid| pid != 0);
    let process = process_of_unit(output, main_pid, properties.get("Id"), &mut setup.notes);
    let exec = unit.exec.clone().or_else(|| properties.exec_start());
    let exec = exec.map(|exec| specifiers::expand(exec, properties));
    let exec = exec.map(|exec| exec.unwrap_shell().unwrap_or(exec));
    let exec = exec.filter(|exec| is_etcd(output, &exec.path, process));
    setup.next = exec.as_ref().map(|exec| Sources {
        args: systemd::expanded(&exec.args, &environment),
        environment: environment.iter().filter(|(name, _)| name.starts_with("ETCD_")).cloned().collect(),
    });
    setup.binary = exec.map(|exec| exec.path).or_else(|| process.map(|process| process.exe.clone()));
    if let Some(process) = process {
        apply_process(&mut setup, process);
        setup.started_by_wrapper = setup.next.is_none();
    } else {
        if setup.next.is_none() && properties.get("LoadState") == "loaded" {
            let unit = properties.get("Id");
            setup.notes.push(format!(
                "{unit} does not start etcd directly, so the member's options cannot be observed while it is \
                 stopped; if it is the member's unit, start it (systemctl start {unit}) and plan again"
            ));
        }
        setup.sources = setup.next.clone();
    }
    setup
}

/// Returns the unit's main process or, if that is a wrapper script, the only etcd in the unit's cgroup.
fn process_of_unit<'a>(
    output: &'a ProbeOutput,
    main_pid: Option<u32>,
    unit: &str,
    notes: &mut Vec<String>,
) -> Option<&'a Process> {
    let candidates = || output.processes.iter().filter(|process| process.looks_like_etcd());
    if let Some(main) = candidates().find(|process| Some(process.pid) == main_pid) {
        return Some(main);
    }
    let in_unit: Vec<&Process> =
        candidates().filter(|process| !unit.is_empty() && process.unit.as_deref() == Some(unit)).collect();
    match in_unit.as_slice() {
        [one] => Some(one),
        [] => None,
        several => {
            notes.push(format!(
                "{} processes of {unit} look like etcd, so the member cannot be identified",
                several.len()
            ));
            None
        }
    }
}

/// Whether the `ExecStart` program is etcd itself, and not a wrapper script or shell.
fn is_etcd(output: &ProbeOutput, path: &str, process: Option<&Process>) -> bool {
    let Some(binary) = output.binaries.get(path) else {
        return path.rsplit('/').next() == Some("etcd");
    };
    if process.is_some_and(|process| process.inode.is_some() && process.inode == binary.inode) {
        return true;
    }
    let reports_version = binary
        .inode
        .as_ref()
        .and_then(|inode| output.versions.get(inode))
        .is_some_and(|line| etcd_version(line).is_some());
    // A file with that name is what would be started, even if it is missing or does not run.
    reports_version || (path.rsplit('/').next() == Some("etcd") && (binary.elf || binary.inode.is_none()))
}

/// The records of this runtime's `probe.sh`.
#[derive(Debug, Clone, Default)]
pub struct Unit {
    pub properties: systemd::Properties,
    pub exec: Option<systemd::Exec>,
    pub variables: Vec<(String, String)>,
    pub sha256: Option<Sha256>,
    /// The path and text of the unit file and its drop-ins, in the order in which systemd reads them. Files with
    /// secrets are omitted.
    pub files: Vec<(String, Vec<u8>)>,
    /// The text of every one of those files by path, with the lines that mention a secret hidden.
    pub outlines: BTreeMap<String, String>,
}

impl Unit {
    pub const KEYS: &[&str] =
        &["unit", "exec", "variables", "bus-variables", "unit-file", "unit-outline", "unit-sha256"];

    pub fn apply(&mut self, record: &Record) {
        let text = String::from_utf8_lossy(&record.blob);
        match record.key.as_str() {
            "unit" => self.properties = systemd::Properties::parse(&text),
            "exec" => self.exec = systemd::parse_busctl_exec(&text),
            "variables" => self.variables = systemd::variables(&text),
            "bus-variables" => self.variables = systemd::parse_busctl_variables(&text),
            "unit-file" => {
                self.files.push((record.text.clone(), record.blob.clone()));
                self.outlines.insert(record.text.clone(), text.into_owned());
            }
            "unit-outline" => drop(self.outlines.insert(record.text.clone(), text.into_owned())),
            "unit-sha256" => self.sha256 = record.text.parse().ok(),
            _ => {}
        }
    }
}
