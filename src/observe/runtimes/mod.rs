//! The runtime-specific part of an observation: the probe, its records, and how the member is found.

mod container;
mod process;
mod static_pod;
mod systemd;

pub(super) use container::records::LaunchRecords;
pub(super) use process::records::Managed;
pub(super) use static_pod::records::PodRecords;
pub(super) use systemd::records::Unit;

use crate::observe::prelude::*;
use crate::spec::model::Runtime;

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

/// Returns `None` for a file that is not text.
pub(super) fn text_file(path: &str, kind: SettingsKind, bytes: &[u8]) -> Option<SettingsFile> {
    let text = std::str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'))?.to_owned();
    Some(SettingsFile { path: path.to_owned(), kind, text })
}
