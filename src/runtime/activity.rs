//! Finds out what people and other programs are doing on a host.

use crate::facts::boot::BootObstacle;
use crate::facts::holds::Hold;
use crate::facts::inventory::HostFacts;
use crate::host::Host;
use crate::runtime::response::{Response, run_script};
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, scripts};
use crate::units::MemberName;

/// Returns what keeps the host from rebooting right now.
pub(crate) async fn before_reboot(host: &Host) -> Result<Option<BootObstacle>, RuntimeError> {
    let response = run_script(host, scripts::CHECK_ACTIVITY, &[], MARGIN).await?;
    Ok(obstacles(&response).next())
}

pub(super) fn obstacles(response: &Response) -> impl Iterator<Item = BootObstacle> + use<> {
    // apt-get and its dpkg hold several locks, and one obstacle says it all.
    let package_manager = response.texts("package-manager").into_iter().next();
    let package_manager = package_manager.map(|process| BootObstacle::PackageManager { process });
    let inhibitors = response.texts("inhibitor").into_iter().map(|holder| BootObstacle::Inhibited { holder });
    let shutdown = response.get("shutdown-pending").map(|_| BootObstacle::ShutdownPending);
    package_manager.into_iter().chain(inhibitors).chain(shutdown)
}

/// Returns a hold if another process than etcd has the member's data open.
pub(crate) async fn data_user(
    host: &Host,
    member: &MemberName,
    observed: &HostFacts,
) -> Result<Option<Hold>, RuntimeError> {
    let Some(data) = observed.member.as_ref().map(|facts| &facts.data_dir) else { return Ok(None) };
    let default_wal = format!("{}/member", data.path);
    let paths = [data.path.as_str(), data.wal_dir.as_deref().unwrap_or(&default_wal)];
    let response = run_script(host, scripts::FIND_DATA_USERS, &paths, MARGIN).await?;
    let process = response.texts("user").into_iter().next();
    Ok(process.map(|process| Hold::DataOpen { member: member.clone(), process }))
}
