//! Creates a new member, and removes one that was created as a trial.

use std::time::Duration;

use super::{CreateSpec, RuntimeError, Site, Templates, member_runtime};
use crate::host::Host;

/// The timeout for creating a user, copying two binaries and reloading systemd on a slow host.
pub(super) const CREATE_DEADLINE: Duration = Duration::from_secs(300);

/// Creates a member from a staged release: its account, data directory, binaries, and unit or process directory. The
/// member is not started. Refuses if any of these already exists, unless it is exactly what an earlier attempt left.
/// That is checked immediately before writing.
pub async fn create(host: &Host, spec: &CreateSpec, templates: &Templates) -> Result<Site, RuntimeError> {
    let site = spec.site()?;
    member_runtime(host, &site).create(spec, templates).await?;
    Ok(site)
}

/// Removes a stopped member of the process runtime, with its data, log and rollback points. Unknown files are left in
/// place and reported. Members that systemd runs are never removed.
pub async fn remove_created(host: &Host, site: &Site) -> Result<(), RuntimeError> {
    member_runtime(host, site).remove().await
}
