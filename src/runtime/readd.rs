//! A stopped member that joins its cluster anew: its data set aside, and one start as a member of a cluster that is there. Its
//! configuration stays as it is: from its second start on, etcd goes by its data, and asks no more how it came to be.

use std::time::Duration;

use crate::host::Host;

use super::answer::ask;
use super::error::RuntimeError;
use super::replace::{DataPaths, RENAME_DEADLINE, check_id, checked, replace_data};
use super::scripts;
use super::{Site, StartOutcome, member_runtime};

/// What is in the place of a member's data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InPlace {
    /// etcd has written there.
    pub holds_data: bool,
    /// There is a database of the v3 key space.
    pub has_database: bool,
    /// Something was moved aside under this id already.
    pub set_aside: bool,
    /// An empty place lies ready.
    ready: bool,
}

pub async fn look_at_data(host: &Host, at: DataPaths<'_>, id: &str) -> Result<InPlace, RuntimeError> {
    empty_ready(host, at, id, "look").await
}

async fn empty_ready(host: &Host, at: DataPaths<'_>, id: &str, what: &str) -> Result<InPlace, RuntimeError> {
    let (data, wal) = checked(at)?;
    let answer = ask(host, scripts::EMPTY_READY, &[&data, &wal, check_id(id)?, what], RENAME_DEADLINE).await?;
    let says = |key: &str| Ok::<_, RuntimeError>(answer.need(key)? == "yes");
    Ok(InPlace {
        holds_data: says("holds")?,
        has_database: says("database")?,
        set_aside: says("aside")?,
        ready: says("ready")?,
    })
}

/// Moves what a stopped member has aside, and an empty place in. `None` where there is nothing. Refuses while a process has it
/// open, and where there is no note.
pub async fn set_data_aside(host: &Host, at: DataPaths<'_>, id: &str) -> Result<Option<String>, RuntimeError> {
    if !empty_ready(host, at, id, "lay").await?.ready {
        return Ok(None);
    }
    Ok(Some(replace_data(host, at, id).await?.aside))
}

/// Starts a member with `more` arguments for this start alone, after those that it is configured with, and watches it as
/// [`start`] does. Where systemd runs it, what says so is taken away by [`end_joining`].
pub async fn start_joining(
    host: &Host,
    site: &Site,
    more: &[String],
    watch: Duration,
) -> Result<StartOutcome, RuntimeError> {
    member_runtime(host, site).start_joining(more, watch).await
}

/// The next start goes by the member's own configuration again.
pub async fn end_joining(host: &Host, site: &Site) -> Result<(), RuntimeError> {
    member_runtime(host, site).end_joining().await
}
