//! Reports a panic as a short error with hints, instead of a stack trace.

use std::panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind, set_hook};

use super::exit::Exit;
use crate::session::CommandRule;
use crate::units::{Fix, Problem, fix, quorate};
use crate::view::{Output, Style, Terminal, failure_text};

/// Runs the program and reports any panic. A panic that ends the program exits with 1.
pub fn protect(run: impl FnOnce() -> Exit) -> Exit {
    set_hook(Box::new(|info| Output::stderr().write(&report(info))));
    // Only the exit code is used after a panic.
    catch_unwind(AssertUnwindSafe(run)).unwrap_or(Exit::Error)
}

fn report(info: &PanicHookInfo<'_>) -> String {
    let payload = info.payload();
    let what = payload
        .downcast_ref::<&str>()
        .map(|text| (*text).to_owned())
        .or_else(|| payload.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "no message".to_owned());
    let place = info.location().map(|at| format!("{}:{}", at.file(), at.line())).unwrap_or_default();
    let terminal = Terminal::of_stderr(None);
    format!("{}{}", terminal.without_live_lines(), bug_text(&what, &place, terminal.style))
}

fn bug_text(what: &str, place: &str, style: Style) -> String {
    let message = format!("this is a bug in quorate {}: {what} ({place})", env!("CARGO_PKG_VERSION"));
    let todo = [
        fix!("run ", quorate!("plan"), " to check the cluster and see the remaining work"),
        Fix::from(format!(
            "report the bug, with this output and the command that you ran: {}/issues",
            env!("CARGO_PKG_REPOSITORY")
        )),
    ];
    failure_text(&Problem::observed(message).fixes(todo).under(CommandRule::NoBug.into()), style)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bug_is_formatted_like_any_other_error() {
        let text = bug_text("index out of \u{1b}[2J", "src/x.rs:1", Style::plain(100));
        assert!(text.starts_with("Error: this is a bug in quorate"), "{text}");
        assert!(
            text.contains("  Fix: run\n         quorate plan\n") && text.contains("quorate explain no-bug\n"),
            "{text}"
        );
        assert!(!text.contains('\u{1b}'), "{text}");
    }
}
