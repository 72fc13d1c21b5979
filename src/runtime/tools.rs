//! Finds, replaces and restores the `etcdctl` and `etcdutl` beside a member's binary.

use super::COPY_DEADLINE;
use crate::facts::tools::{ToolFile, Tools, path_beside};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, scripts};
use crate::site::check_path;
use crate::units::Sha256;

pub(crate) async fn find_tools(host: &Host, binary: &str) -> Result<Tools, RuntimeError> {
    Ok(Tools {
        etcdctl: find_tool(host, &path_beside(binary, "etcdctl")).await?,
        etcdutl: find_tool(host, &path_beside(binary, "etcdutl")).await?,
    })
}

async fn find_tool(host: &Host, path: &str) -> Result<ToolFile, RuntimeError> {
    let response = run_script(host, scripts::FIND_TOOL, &[&check_path("tool", path)?], MARGIN * 2).await?;
    Ok(match response.get("version") {
        Some(version) => {
            ToolFile::Binary { version: version.parse().ok(), has_previous: response.get("previous").is_some() }
        }
        None if response.get("wrapper").is_some() => ToolFile::Wrapper,
        None => ToolFile::Absent,
    })
}

/// Installs a staged tool at `path` once it has run there, and keeps the old one for [`restore_tool`].
pub(super) async fn install_tool(host: &Host, path: &str, staged: &str, digest: Sha256) -> Result<(), RuntimeError> {
    let args = [&check_path("tool", path)?, staged, &digest.to_string()];
    run_script(host, scripts::INSTALL_TOOL, &args, COPY_DEADLINE).await.map(drop)
}

pub(super) async fn restore_tool(host: &Host, path: &str) -> Result<(), RuntimeError> {
    run_script(host, scripts::RESTORE_TOOL, &[&check_path("tool", path)?], MARGIN).await.map(drop)
}
