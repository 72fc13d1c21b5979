//! Makes a member that was not there before, and takes one away that was made for a try.

use std::time::Duration;

use crate::host::Host;

use super::{CreateSpec, RuntimeError, Site, Templates, member_runtime};

/// To make a user, copy two binaries and reload systemd on a slow host.
pub(super) const CREATE_DEADLINE: Duration = Duration::from_secs(300);

/// Makes a member from a staged release: account, data directory, binaries, unit or folder. It is not started. Refuses
/// when anything is there already, unless it is exactly what an earlier try of the same left; seen right before writing.
pub async fn create(host: &Host, spec: &CreateSpec, templates: &Templates) -> Result<Site, RuntimeError> {
    let site = spec.site()?;
    member_runtime(host, &site).create(spec, templates).await?;
    Ok(site)
}

/// Removes a stopped member of the process runtime with its data, log and rollback points. What is not known is left and
/// named. Members that systemd runs are never removed.
pub async fn remove_created(host: &Host, site: &Site) -> Result<(), RuntimeError> {
    member_runtime(host, site).remove().await
}
