//! Asks dpkg and rpm which package installs a file.

use std::time::Duration;

use super::answer::{ask, clean};
use super::{RuntimeError, scripts};
use crate::host::Host;
use crate::observe::inventory::{OwningPackage, PackageManager};

/// Returns the package that installs `path`, if there is one.
pub(crate) async fn owning_package(
    host: &Host,
    path: &str,
    timeout: Duration,
) -> Result<Option<OwningPackage>, RuntimeError> {
    let answer = ask(host, scripts::PACKAGE, &[path], timeout).await?;
    let Some(name) = answer.get("package").filter(|name| !name.is_empty()) else { return Ok(None) };
    let manager = match answer.need("manager")? {
        "dpkg" => PackageManager::Dpkg,
        "rpm" => PackageManager::Rpm,
        other => return Err(answer.broken("it names an unknown package manager", other)),
    };
    Ok(Some(OwningPackage {
        name: clean(name),
        path: clean(answer.need("path")?),
        manager,
        is_protected: answer.need("protected")? == "yes",
    }))
}
