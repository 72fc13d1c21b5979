//! The runtime-specific part of an observation: how a member is found, and what the facts about its service mean.

mod container;
mod process;
mod static_pod;
mod systemd;

pub(super) use static_pod::PodRecords;

use crate::observe::inventory::HostFacts;
use crate::observe::member::Setup;
use crate::observe::probe_output::ProbeOutput;
use crate::observe::settings::{FileEdit, SettingsFile, SettingsKind};
use crate::spec::model::Runtime;
use crate::units::{MemberName, Sha256};

/// Asks the probe about a member and interprets its answer.
pub(super) trait RuntimeObserver {
    fn probe_target(&self, member: &MemberName) -> ProbeTarget;

    /// Identifies the member's process, and what its next start would run.
    fn find_member(&self, answer: &ProbeOutput) -> Setup;

    /// The runtime's own files that set the member's options, in the order in which they are read. Their kinds decide how
    /// `settings` edits them.
    fn settings_files(&self, output: &ProbeOutput, setup: &Setup) -> Vec<SettingsFile>;

    /// Fills in the field of `host` that [`HostFacts::service`] returns for this runtime.
    fn record_service(&self, answer: &ProbeOutput, setup: &Setup, host: &mut HostFacts);
}

pub(super) fn observer(runtime: &Runtime) -> &dyn RuntimeObserver {
    match runtime {
        Runtime::Systemd(systemd) => systemd,
        Runtime::Process(process) => process,
        Runtime::StaticPod(pod) => pod,
        Runtime::Container(container) => container,
    }
}

/// The probe's runtime-specific arguments (see `probe/main.sh`).
pub(super) struct ProbeTarget {
    pub mode: &'static str,
    pub name: String,
    pub object: Option<String>,
    pub dir: Option<String>,
}

/// What was observed of the service that runs a member, such as its unit or its process directory.
pub(crate) trait ServiceFacts {
    /// A supervisor is starting the member, or is about to retry.
    fn is_starting(&self) -> bool;

    /// A supervisor reports that the member runs, even if its process is not visible.
    fn is_reported_running(&self) -> bool;

    /// Whether only root can check the permissions that the member starts with.
    fn needs_root_to_inspect(&self) -> bool;

    /// The digest of the service's definition, if it has one besides the member's options.
    fn definition_sha256(&self) -> Option<Sha256>;

    /// The systemd unit that the member's process belongs to.
    fn unit_name(&self) -> Option<&str>;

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
    fn arch_override(&self, assignment: &str) -> Option<(SettingsFile, FileEdit)>;

    /// Updates the facts to those of a running member, to forecast a later rung.
    fn assume_running(&mut self, pid: u32);
}

impl HostFacts {
    /// The declared member's service, if anything is known about it.
    pub(crate) fn service(&self) -> Option<&dyn ServiceFacts> {
        match (&self.unit, &self.managed) {
            (Some(unit), _) => Some(unit),
            (None, Some(process)) => Some(process),
            (None, None) if self.pod.is_none() => Some(self.launch.compose.as_ref()?),
            (None, None) => Some(self.pod.as_ref()?),
        }
    }

    pub(crate) fn service_mut(&mut self) -> Option<&mut dyn ServiceFacts> {
        match (&mut self.unit, &mut self.managed) {
            (Some(unit), _) => Some(unit),
            (None, Some(process)) => Some(process),
            (None, None) if self.pod.is_none() => Some(self.launch.compose.as_mut()?),
            (None, None) => Some(self.pod.as_mut()?),
        }
    }
}

/// Returns `None` for a file that is not text.
pub(super) fn text_file(path: &str, kind: SettingsKind, bytes: &[u8]) -> Option<SettingsFile> {
    let text = std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'))?.to_owned();
    Some(SettingsFile { path: path.to_owned(), kind, text })
}
