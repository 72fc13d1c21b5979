//! Takes one backup, for the command and for its service.

use parking_lot::Mutex;

use crate::cli::context::Context;
use crate::cli::failure::Failure;
use crate::cli::signals::Signals;
use crate::cli::{again, records, session};
use crate::execute::event::{Event, UnexpectedLines};
use crate::session::{BackupSummary, Events, Session};

/// Takes a backup under the session's lock. Also returns, and records, the unexpected lines that the members logged.
pub(super) async fn take(
    context: &Context,
    session: &Session,
    signals: &Signals,
    events: Events<'_>,
) -> Result<(BackupSummary, Vec<UnexpectedLines>), Failure> {
    let unexpected = Mutex::new(Vec::new());
    let watch = |event: Event| {
        if let Event::UnexpectedLog(log) = &event {
            unexpected.lock().push(log.clone());
        }
        events(event);
    };
    let backup = session::take_backup(session, signals.stop(), &watch).await?;
    let unexpected = unexpected.into_inner();
    records::record_command(session.state(), &backup.id, &again::command(context, &["backup"], &session.sensitive));
    records::record_logs(session.state(), &backup.id, &unexpected);
    Ok((backup, unexpected))
}
