//! Checks what a member needs to come back after a reboot, and reboots its host.

use std::time::Duration;

use crate::facts::boot::{BootFacts, BootObstacle};
use crate::facts::inventory::{Engine, HostFacts};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, activity, scripts};
use crate::spec::capabilities::BootStart;
use crate::spec::model::Runtime;

/// `needs-restarting` may take a minute.
const CHECK_TIMEOUT: Duration = Duration::from_secs(90);

pub(crate) struct BootStatus {
    pub boot_id: String,
    /// systemd is still starting units.
    pub is_booting: bool,
}

/// Empty on a controller that does not run Linux, and so cannot be a member's host. A container has the ID of its host.
fn controller_boot_id() -> String {
    std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default().trim().to_owned()
}

pub(crate) async fn check(host: &Host, runtime: &Runtime, observed: &HostFacts) -> Result<BootFacts, RuntimeError> {
    let container = observed.launch.compose.as_ref();
    let mut obstacles = Vec::new();
    let unit = match runtime.boot_start() {
        BootStart::Unit(unit) => unit,
        BootStart::Engine => {
            if !container.is_some_and(|container| container.is_enabled) {
                obstacles.push(BootObstacle::NoRestartPolicy);
            }
            match container.map(|container| container.engine) {
                Some(Engine::Podman) => "podman-restart.service",
                _ => "docker.service",
            }
        }
        BootStart::Nothing => {
            obstacles.push(BootObstacle::PlainProcess);
            ""
        }
    };
    let mut args = vec![unit];
    if let Some(member) = &observed.member {
        args.extend([member.binary.path.as_str(), &member.data_dir.path]);
        args.extend(member.data_dir.wal_dir.as_deref());
    }
    let response = run_script(host, scripts::CHECK_BOOT, &args, CHECK_TIMEOUT).await?;
    let boot_id = response.require("boot")?.to_owned();
    obstacles.extend((boot_id == controller_boot_id()).then_some(BootObstacle::ControllerHost));
    obstacles.extend(response.get("no-systemd").map(|_| BootObstacle::NoSystemd));
    obstacles.extend(response.get("not-root").map(|_| BootObstacle::NotRoot));
    obstacles.extend(response.texts("disabled").into_iter().map(|unit| BootObstacle::UnitDisabled { unit }));
    obstacles.extend(response.texts("not-mounted").into_iter().map(|mount| BootObstacle::NotMounted { mount }));
    obstacles.extend(response.texts("in-memory").into_iter().map(|mount| BootObstacle::InMemory { mount }));
    obstacles.extend(activity::obstacles(&response));
    Ok(BootFacts { boot_id, is_required: response.get("required").map(|answer| answer == "yes"), obstacles })
}

pub(crate) async fn status(host: &Host) -> Result<BootStatus, RuntimeError> {
    let response = run_script(host, scripts::BOOT_STATUS, &[], MARGIN).await?;
    let is_booting = !matches!(response.get("state"), Some("running" | "degraded"));
    Ok(BootStatus { boot_id: response.require("boot")?.to_owned(), is_booting })
}

/// Asks a host that still has this boot ID to reboot, or returns why it is too busy. The connection may end before the answer
/// arrives.
pub(crate) async fn request_reboot(host: &Host, boot_id: &str) -> Result<Option<BootObstacle>, RuntimeError> {
    let response = run_script(host, scripts::REBOOT, &[boot_id, &controller_boot_id()], MARGIN).await?;
    Ok(activity::obstacles(&response).next())
}
