//! Asks dpkg and rpm which package installs a file.

use std::time::Duration;

use crate::facts::inventory::{OwningPackage, PackageManager};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::{RuntimeError, scripts};
use crate::units::host_text::identifier;

/// Returns the package that installs `path`, if there is one.
pub(crate) async fn owning_package(
    host: &Host,
    path: &str,
    timeout: Duration,
) -> Result<Option<OwningPackage>, RuntimeError> {
    let response = run_script(host, scripts::PACKAGE, &[path], timeout).await?;
    let Some(name) = response.get("package").filter(|name| !name.is_empty()) else { return Ok(None) };
    let manager = match response.require("manager")? {
        "dpkg" => PackageManager::Dpkg,
        "rpm" => PackageManager::Rpm,
        other => return Err(response.malformed("it names an unknown package manager", other)),
    };
    Ok(Some(OwningPackage {
        name: identifier(name),
        path: identifier(response.require("path")?),
        manager,
        is_protected: response.require("protected")? == "yes",
    }))
}
