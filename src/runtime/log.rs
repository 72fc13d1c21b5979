//! What a member logged during a run: from the journal and the file that a unit may write to, or from the
//! log file of a plain process. Bounded in lines and length.

use std::time::Duration;

use crate::host::Host;

use super::answer::{ask, clean};
use super::error::RuntimeError;
use super::scripts::Text;
use super::{Site, member_runtime};

/// For what a member has logged since.
pub const LOG_DEADLINE: Duration = Duration::from_secs(60);

/// Most lines that are read at once.
const MOST_LINES: u32 = 2000;

/// A place in a member's log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogCursor(pub(crate) String);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogLines {
    /// The newest ones, at most as many as were asked for (of a unit that writes to a file, so many of either), safe to be shown.
    pub lines: Vec<String>,
    /// Where the next look goes on.
    pub cursor: LogCursor,
}

/// Where the log ends now.
pub async fn log_cursor(host: &Host, site: &Site) -> Result<LogCursor, RuntimeError> {
    member_runtime(host, site).log_cursor().await
}

/// What was logged since `cursor`; of more than `most` lines, the newest.
pub async fn log_lines_since(
    host: &Host,
    site: &Site,
    cursor: &LogCursor,
    most: u32,
) -> Result<LogLines, RuntimeError> {
    member_runtime(host, site).log_lines_since(cursor, most).await
}

/// Runs a runtime's log script for the unit or folder `service`.
pub(super) async fn read(
    host: &Host,
    script: Text,
    service: &str,
    cursor: &str,
    most: u32,
) -> Result<LogLines, RuntimeError> {
    let most = most.clamp(1, MOST_LINES).to_string();
    let answer = ask(host, script, &[service, cursor, &most], LOG_DEADLINE).await?;
    let cursor = LogCursor(clean(answer.need("cursor")?));
    Ok(LogLines { lines: answer.texts("log"), cursor })
}
