//! The interfaces that every runtime implements, and the one place that selects a runtime.

use std::time::Duration;

use async_trait::async_trait;

use super::container::ContainerMember;
use super::external::ExternalMember;
use super::image::ImageInstaller;
use super::process::ProcessMember;
use super::restart_timer::TimerRequest;
use super::stateful_set::SetMember;
use super::static_pod::PodMember;
use super::systemd::SystemdMember;
use super::{
    CreateSpec, DataPaths, Digest, Installer, KeepSettings, LogCursor, LogLines, MemberNow, Room, Service,
    SettingsState, StartOutcome, StopOutcome, Templates, Trial, TrialOutcome,
};
use super::{SentTurn, TurnRequest};
use crate::facts::settings::{FileEdit, SettingsFile, SettingsKind};
use crate::host::Host;
use crate::runtime::{RuntimeError, Site};
use crate::spec::model::{Container, Runtime};
use crate::units::Sha256;

/// The life cycle of one member.
#[async_trait(?Send)]
pub(crate) trait MemberRuntime: Send + Sync {
    /// Changes what the member runs.
    fn installer(&self) -> &dyn Installer;
    /// Whether the member runs under a dedicated account, which must own any data that is created for it.
    fn has_service_account(&self) -> bool;
    /// How long to watch a start, for a member that may take `ready_timeout` to serve.
    fn start_watch(&self, ready_timeout: Duration) -> Duration;

    /// Returns the member's current process state.
    async fn is_running(&self, digest: Digest) -> Result<MemberNow, RuntimeError>;
    /// Stops the member with SIGTERM and waits up to `timeout` for it to exit. It never sends SIGKILL, although systemd
    /// applies its own TimeoutStopSec. Refuses, leaving the member running, if the disk lacks space for the next steps.
    async fn stop(&self, timeout: Duration, room: Room) -> Result<StopOutcome, RuntimeError>;
    /// Starts the member and watches it for at most `watch`. A Type=notify unit is watched until it reports readiness, and
    /// other units return as soon as they run. A plain process is watched for all of `watch`, so keep that short or zero.
    async fn start(&self, watch: Duration) -> Result<StartOutcome, RuntimeError>;
    /// Like [`Self::start`], with `more` appended to the configured arguments for this start only.
    async fn start_joining(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError>;
    /// Removes what [`Self::start_joining`] has added, so that the next start uses the member's own configuration.
    async fn end_joining(&self) -> Result<(), RuntimeError> {
        Ok(())
    }
    /// Starts the services that were stopped together with a member that is already running again.
    async fn start_dependents(&self) -> Result<(), RuntimeError> {
        Ok(())
    }
    /// Returns the newest `limit` lines after `cursor`. An empty cursor only finds the end of the log.
    async fn read_log(&self, cursor: &str, limit: u32) -> Result<LogLines, RuntimeError>;
    /// Creates a member from a staged release: its account, data directory, binaries, and unit or process directory. The
    /// member is not started. Refuses if any of these already exists, unless it is exactly what an earlier attempt left.
    async fn create(&self, spec: &CreateSpec, templates: &Templates) -> Result<(), RuntimeError>;
    /// Disables a stopped member and moves its data aside. Returns the new paths.
    async fn retire(&self, at: DataPaths<'_>, service: RetiredService, id: &str) -> Result<Vec<String>, RuntimeError>;
    /// Makes the member start at boot again, after [`Self::retire`] has kept its service. Call it before
    /// [`Self::end_joining`].
    async fn enable(&self) -> Result<(), RuntimeError> {
        Ok(())
    }
    /// Makes a trial start with the member's own binary, account and environment.
    async fn try_start(&self, trial: &Trial, timeout: Duration) -> Result<TrialOutcome, RuntimeError>;

    /// Arms the member's [restart timer](super::restart_timer). Call it just before a stop that a start is to follow.
    async fn arm_timer(&self, request: &TimerRequest<'_>) -> Result<(), RuntimeError>;

    /// Whether [`Self::send_turn`] would save round trips that matter. Nearby it would not, and a host that waits for each
    /// script returns to the old binary if its controller dies.
    fn takes_whole_turns(&self) -> bool {
        false
    }

    /// Like [`Self::arm_timer`], and has the host go on with the turn.
    async fn send_turn(&self, timer: &TimerRequest<'_>, _turn: &TurnRequest<'_>) -> Result<SentTurn, RuntimeError> {
        self.arm_timer(timer).await.map(|()| SentTurn::default())
    }

    /// Whether something other than the run has ended the member's stop, while its restart timer is armed.
    async fn is_released(&self) -> Result<bool, RuntimeError> {
        Ok(false)
    }

    /// Keeps a reboot from starting the member, if its stop does not already do that.
    async fn disable(&self) -> Result<(), RuntimeError> {
        Ok(())
    }

    /// Keeps the image's scripts from removing the member at a stop, and from deleting its data at a start.
    async fn disarm_scripts(&self) -> Result<(), RuntimeError> {
        Ok(())
    }

    /// Whether a script would delete the member's data and add it again, once it has been removed from the cluster.
    async fn rejoins_by_itself(&self) -> Result<bool, RuntimeError> {
        Ok(false)
    }

    /// Whether a name resolves in the network of the member's container. `None` if that cannot be tried.
    async fn resolves(&self, _name: &str) -> Result<Option<bool>, RuntimeError> {
        Ok(None)
    }

    /// The paths that [`Self::retire`] may move aside besides the data.
    fn own_files(&self) -> Vec<String> {
        Vec::new()
    }

    /// Like [`Self::start_joining`], for arguments that a second start must never get. A runtime that writes them down
    /// removes them by itself, without relying on the controller to call [`Self::end_joining`].
    async fn start_once(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError> {
        self.start_joining(more, watch).await
    }

    /// Like [`Self::start_joining`], for a service that was retired. It creates a data directory that the member's account
    /// cannot. Once the member has data, it may already do the work of [`Self::enable`] and [`Self::end_joining`].
    async fn start_retired(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError> {
        self.start_joining(more, watch).await
    }

    async fn log_cursor(&self) -> Result<LogCursor, RuntimeError> {
        self.read_log("", 1).await.map(|read| read.cursor)
    }

    async fn log_lines_since(&self, cursor: &LogCursor, limit: u32) -> Result<LogLines, RuntimeError> {
        if cursor.0.is_empty() {
            // The log was empty when the cursor was taken.
            return Ok(LogLines { lines: Vec::new(), cursor: self.log_cursor().await? });
        }
        self.read_log(&cursor.0, limit).await
    }
}

/// What becomes of a retired member's service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetiredService {
    /// What [`MemberRuntime::create`] made is moved aside with the data.
    MovedAside,
    Kept,
    /// It is kept, and this run starts it again with [`MemberRuntime::start_retired`].
    Reused,
}

/// The runtime of the member at `site`.
pub(crate) fn member_runtime<'a>(host: &'a Host, site: &'a Site) -> Box<dyn MemberRuntime + 'a> {
    match &site.service {
        Service::Systemd { unit } => Box::new(SystemdMember { host, site, unit }),
        Service::Process { dir } => Box::new(ProcessMember { host, site, dir }),
        Service::StaticPod { image } => Box::new(PodMember { site, installer: ImageInstaller { host, image } }),
        Service::StatefulSet { image } if let Some(helper) = host.helper() => {
            Box::new(SetMember { site, helper, installer: ImageInstaller { host, image } })
        }
        Service::StatefulSet { .. } | Service::External => Box::new(ExternalMember { host }),
        Service::Container { container } => {
            Box::new(ContainerMember { site, container, installer: ImageInstaller { host, image: &container.image } })
        }
    }
}

/// What a rebuild has to set up on an empty host, besides writing the recorded files.
pub(super) enum AdoptedService<'a> {
    Unit(&'a str),
    Container(&'a Container),
    OnlyFiles,
}

pub(super) fn adopted_service(runtime: &Runtime) -> AdoptedService<'_> {
    // A later step creates it from the spec.
    if runtime.is_managed() {
        return AdoptedService::OnlyFiles;
    }
    match runtime {
        Runtime::Systemd(systemd) => AdoptedService::Unit(&systemd.unit),
        Runtime::Container(container) => AdoptedService::Container(container),
        Runtime::Process(_) | Runtime::StaticPod(_) | Runtime::External(_) | Runtime::StatefulSet(_) => {
            AdoptedService::OnlyFiles
        }
    }
}

/// Keeps a member's definition and pulls its images, where its host does not.
#[async_trait(?Send)]
pub(super) trait Orchestrator: Sync {
    /// Returns the part of the definition that this file stands for.
    async fn read_file(&self, host: &Host, path: String, kind: SettingsKind) -> Result<SettingsFile, RuntimeError>;

    /// Unless `installs` is set, this only checks that the edit fits.
    async fn apply_edit(
        &self,
        host: &Host,
        edit: &FileEdit,
        installs: bool,
        keep: Option<&KeepSettings>,
    ) -> Result<SettingsState, RuntimeError>;

    /// Makes the image's files visible to scripts, and returns its digest.
    async fn pull_image(&self, host: &Host, image: &str) -> Result<Sha256, RuntimeError>;
}

pub(super) fn orchestrator(host: &Host) -> Option<&dyn Orchestrator> {
    Some(host.helper()?)
}

/// The timeout for creating a user, copying two binaries and reloading systemd on a slow host.
pub(super) const CREATE_DEADLINE: Duration = Duration::from_secs(300);
