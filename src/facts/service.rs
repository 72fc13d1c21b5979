//! What the facts about a member's service mean, under each runtime.

use crate::facts::inventory::{ComposeFacts, HostFacts, ManagedProcess, PodFacts, UnitFacts};
use crate::facts::settings::{FileEdit, SettingsFile, SettingsKind};
use crate::units::Sha256;

/// What was observed of the service that runs a member, such as its unit or its process directory.
pub(crate) trait ServiceFacts {
    /// A supervisor is starting the member, or is about to retry.
    fn is_starting(&self) -> bool {
        false
    }

    /// A supervisor reports that the member runs, even if its process is not visible.
    fn is_reported_running(&self) -> bool {
        false
    }

    /// Whether only root can check the permissions that the member starts with.
    fn needs_root_to_inspect(&self) -> bool {
        true
    }

    /// The digest of the service's definition, if it has one besides the member's options.
    fn definition_sha256(&self) -> Option<Sha256> {
        None
    }

    /// The systemd unit that the member's process belongs to.
    fn unit_name(&self) -> Option<&str> {
        None
    }

    /// Whether the service starts at boot, in a way that retiring the member turns off.
    fn is_enabled(&self) -> bool {
        false
    }

    /// Describes the service if it is installed.
    fn describe_existing(&self) -> Option<String>;

    /// Describes the service if the spec names it and the host does not have it.
    fn describe_missing(&self) -> Option<String>;

    /// The service's state as `status` shows it.
    fn describe_status(&self, member_found: bool) -> Option<String>;

    /// The state of a stopped member's service, and how to read its log.
    fn describe_stopped(&self) -> String;

    /// How a user adds `assignment` (`NAME=value`) to the member's environment.
    fn set_variable_hint(&self, assignment: &str, started_by_wrapper: bool) -> String;

    /// A new file that sets etcd's architecture variable, if the runtime can add one without editing existing files.
    fn arch_override(&self, _assignment: &str) -> Option<(SettingsFile, FileEdit)> {
        None
    }

    /// Updates the facts to those of a running member, to forecast a later rung.
    fn assume_running(&mut self, pid: u32);
}

impl HostFacts {
    /// The declared member's service, if anything is known about it.
    pub(crate) fn service(&self) -> Option<&dyn ServiceFacts> {
        match (&self.unit, &self.managed) {
            (Some(unit), _) => Some(unit),
            (None, Some(process)) => Some(process),
            (None, None) if self.launch.in_set.is_some() => Some(self.launch.in_set.as_ref()?),
            (None, None) if self.pod.is_none() => Some(self.launch.compose.as_ref()?),
            (None, None) => Some(self.pod.as_ref()?),
        }
    }

    pub(crate) fn service_mut(&mut self) -> Option<&mut dyn ServiceFacts> {
        match (&mut self.unit, &mut self.managed) {
            (Some(unit), _) => Some(unit),
            (None, Some(process)) => Some(process),
            (None, None) if self.launch.in_set.is_some() => Some(self.launch.in_set.as_mut()?),
            (None, None) if self.pod.is_none() => Some(self.launch.compose.as_mut()?),
            (None, None) => Some(self.pod.as_mut()?),
        }
    }
}

impl ServiceFacts for UnitFacts {
    fn is_starting(&self) -> bool {
        self.active_state == "activating"
    }

    fn is_reported_running(&self) -> bool {
        self.active_state == "active"
    }

    fn definition_sha256(&self) -> Option<Sha256> {
        self.sha256
    }

    fn unit_name(&self) -> Option<&str> {
        Some(&self.name)
    }

    fn is_enabled(&self) -> bool {
        self.file_state == "enabled"
    }

    fn describe_existing(&self) -> Option<String> {
        (self.load_state != "not-found").then(|| format!("the unit {} ({})", self.name, self.load_state))
    }

    fn describe_missing(&self) -> Option<String> {
        (self.load_state == "not-found").then(|| format!("there is no unit {}", self.name))
    }

    fn describe_status(&self, _member_found: bool) -> Option<String> {
        let reload = if self.need_daemon_reload { ", changed on disk and not reloaded" } else { "" };
        let enabled = if self.file_state.is_empty() { self.load_state.as_str() } else { self.file_state.as_str() };
        Some(format!("{}, {} ({}), {enabled}{reload}", self.name, self.active_state, self.sub_state))
    }

    fn describe_stopped(&self) -> String {
        format!("{} is {} ({}); its log: journalctl -u {0}", self.name, self.active_state, self.sub_state)
    }

    fn set_variable_hint(&self, assignment: &str, started_by_wrapper: bool) -> String {
        let restart = if started_by_wrapper { " and restart the member" } else { "" };
        format!("set {assignment} in the environment of {} (`systemctl edit {0}`){restart}", self.name)
    }

    /// A drop-in works however the unit starts etcd.
    fn arch_override(&self, assignment: &str) -> Option<(SettingsFile, FileEdit)> {
        let path = format!("/etc/systemd/system/{}.d/quorate-arch.conf", self.name);
        if self.drop_ins.contains(&path) {
            return None;
        }
        let text = format!("[Service]\nEnvironment={assignment}\n");
        let empty = SettingsFile { path: path.clone(), kind: SettingsKind::DropIn, text: String::new() };
        let edit = FileEdit::between(&empty, &text).ok()?;
        Some((SettingsFile { path, kind: SettingsKind::Unit, text }, edit))
    }

    fn assume_running(&mut self, pid: u32) {
        "active".clone_into(&mut self.active_state);
        "running".clone_into(&mut self.sub_state);
        self.main_pid = Some(pid);
    }
}

/// A plain process has no supervisor, and no definition besides its options.
impl ServiceFacts for ManagedProcess {
    fn needs_root_to_inspect(&self) -> bool {
        false
    }

    fn describe_existing(&self) -> Option<String> {
        Some(format!("the directory {}", self.dir))
    }

    fn describe_missing(&self) -> Option<String> {
        None
    }

    fn describe_status(&self, member_found: bool) -> Option<String> {
        member_found.then(|| format!("a process in {}", self.dir))
    }

    fn describe_stopped(&self) -> String {
        format!("its log: {}/log", self.dir)
    }

    fn set_variable_hint(&self, assignment: &str, _started_by_wrapper: bool) -> String {
        format!("add the line {assignment} to {}/env", self.dir)
    }

    fn assume_running(&mut self, pid: u32) {
        self.pid = Some(pid);
    }
}

impl ServiceFacts for PodFacts {
    fn definition_sha256(&self) -> Option<Sha256> {
        self.sha256
    }

    fn describe_existing(&self) -> Option<String> {
        self.sha256.map(|_| format!("the manifest {}", self.parked.as_ref().unwrap_or(&self.manifest)))
    }

    fn describe_missing(&self) -> Option<String> {
        self.sha256.is_none().then(|| format!("there is no readable manifest {}", self.manifest))
    }

    fn describe_status(&self, member_found: bool) -> Option<String> {
        let parked = self.parked.as_ref().map(|path| format!(", moved to {path}")).unwrap_or_default();
        member_found.then(|| format!("static pod {}{parked}", self.manifest))
    }

    fn describe_stopped(&self) -> String {
        match &self.parked {
            Some(path) => format!("a run stopped it by moving its manifest to {path}"),
            None if !self.kubelet_runs => "the kubelet is not running".to_owned(),
            None => "its log is under /var/log/pods; the kubelet's: journalctl -u kubelet".to_owned(),
        }
    }

    fn set_variable_hint(&self, assignment: &str, _started_by_wrapper: bool) -> String {
        format!("set {assignment} under `env` in {}", self.manifest)
    }

    fn assume_running(&mut self, _pid: u32) {
        self.parked = None;
    }
}

impl ServiceFacts for super::pod::PodService {
    fn needs_root_to_inspect(&self) -> bool {
        false
    }

    /// A saved plan is thus refused in another Kubernetes cluster, where every other fact may be the same.
    fn definition_sha256(&self) -> Option<Sha256> {
        Some(self.set_id)
    }

    fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    fn describe_existing(&self) -> Option<String> {
        Some(format!("the pod {}", self.pod))
    }

    fn describe_missing(&self) -> Option<String> {
        None
    }

    fn describe_status(&self, _member_found: bool) -> Option<String> {
        Some(format!("pod {}", self.pod))
    }

    fn describe_stopped(&self) -> String {
        format!("its container is not running; its log: kubectl logs {}", self.pod)
    }

    fn set_variable_hint(&self, assignment: &str, _started_by_wrapper: bool) -> String {
        format!("set {assignment} under `env` in the StatefulSet")
    }

    fn assume_running(&mut self, _pid: u32) {
        self.is_enabled = true;
    }
}

impl ComposeFacts {
    fn describe(&self) -> Option<String> {
        let name = self.service.as_ref()?;
        Some(self.file.as_ref().map_or_else(|| format!("container {name}"), |file| format!("service {name} of {file}")))
    }
}

/// It has no digest, because the file also defines other services, whose changes are not drift.
impl ServiceFacts for ComposeFacts {
    fn is_starting(&self) -> bool {
        self.is_starting
    }

    fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    fn describe_existing(&self) -> Option<String> {
        self.describe().map(|service| format!("the {service}"))
    }

    fn describe_missing(&self) -> Option<String> {
        if self.service.is_some() {
            return None;
        }
        self.file.as_ref().map(|file| format!("no etcd service was found in {file}"))
    }

    fn describe_status(&self, _member_found: bool) -> Option<String> {
        self.describe()
    }

    fn describe_stopped(&self) -> String {
        let service = self.service.as_deref().unwrap_or_default();
        let program = self
            .file
            .as_ref()
            .map_or_else(|| self.engine.word().to_owned(), |file| format!("docker compose -f {file}"));
        format!("its container is not running; its log: {program} logs {service}")
    }

    fn set_variable_hint(&self, assignment: &str, _started_by_wrapper: bool) -> String {
        match &self.file {
            Some(file) => format!("set {assignment} under `environment` in {file}"),
            None => format!("create the container again with -e {assignment}"),
        }
    }

    fn assume_running(&mut self, _pid: u32) {}
}
