//! Replaces the `etcdctl` and `etcdutl` beside the members' binaries.

use crate::execute::effects::{Performer, done};
use crate::execute::interfaces::error::Performed;
use crate::journal::Detail;
use crate::plan::model::{ToolChange, ToolSource};

/// Takes one file at a time, because members may share a directory.
pub(super) async fn replace(performer: &Performer<'_>, tools: &[ToolChange]) -> Performed {
    for tool in tools {
        let host = performer.world.member(&tool.member)?.host;
        match &tool.source {
            ToolSource::Staged { path, sha256, .. } => host.install_tool(&tool.path, path, *sha256).await?,
            ToolSource::Previous => host.restore_tool(&tool.path).await?,
        }
    }
    Ok(done(Detail::Nothing))
}
