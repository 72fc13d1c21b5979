//! Explains a slow observation.

use std::time::Duration;

use futures_util::future::LocalBoxFuture;
use tokio::signal::unix::Signal;

use super::screen::{Format, Screen};
use super::signals::{exit_interrupted, interrupts_before_run};
use crate::execute::event::Event;
use crate::plan::model::StepId;
use crate::units::Timestamp;
use crate::view::{Reporter, TerminalKind};

/// Awaits an observation. If it is slow, reports what it is waiting for and the timeout.
pub async fn with_wait_notice<T>(
    screen: &Screen,
    reporter: &Reporter,
    timeout_text: String,
    observation: impl Future<Output = T>,
) -> T {
    let mut result = None;
    notify_if_slow(screen, reporter, timeout_text, Box::pin(async { result = Some(observation.await) })).await;
    // That returns only after the assignment.
    result.expect("the observation has finished")
}

async fn notify_if_slow(
    screen: &Screen,
    reporter: &Reporter,
    timeout_text: String,
    mut observation: LocalBoxFuture<'_, ()>,
) {
    const LIVE_NOTICE_DELAY: Duration = Duration::from_millis(500);
    /// The further delay before printing a line to a pipe or a CI log.
    const LINE_NOTICE_DELAY: Duration = Duration::from_secs(2);

    tokio::select! {
        biased;
        () = &mut observation => return,
        () = tokio::time::sleep(LIVE_NOTICE_DELAY) => {}
    }
    let what = format!("checking the members; waiting {timeout_text}");
    if screen.format == Format::Human && screen.terminal.kind == TerminalKind::Live {
        // Install the handler before drawing a line that Ctrl-C could leave behind.
        let interrupts = interrupts_before_run();
        reporter.event(&Event::slow_operation(StepId(0), what, None));
        tokio::select! {
            biased;
            () = &mut observation => return,
            () = next_signal(interrupts) => {
                // Otherwise the shell prompt would appear on the live line.
                reporter.close();
                exit_interrupted();
            }
        }
    }
    // Use standard error, because a program may be parsing standard output.
    tokio::select! {
        biased;
        () = &mut observation => {}
        () = tokio::time::sleep(LINE_NOTICE_DELAY) => {
            let label = screen.label.as_ref().map(|cluster| format!("{cluster}: ")).unwrap_or_default();
            screen.err.write(&format!("{} {label}{what}\n", Timestamp::now()));
            observation.await;
        }
    }
}

async fn next_signal(signals: Option<Signal>) {
    if let Some(mut signals) = signals
        && signals.recv().await.is_some()
    {
        return;
    }
    std::future::pending().await
}
