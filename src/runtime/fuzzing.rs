//! The entry point for [`crate::fuzzing`] that takes script responses from a host.

use super::response::Response;
use super::service::{Death, MemberNow, ProcessNow, StartOutcome, StopOutcome, parse_state, started, stopped};
use super::stage::{PreflightOutcome, parse_preflight};
use super::{RuntimeError, leftovers};
use crate::fuzzing::{assert_displayable, assert_no_control_chars};
use crate::units::Version;
use crate::units::host_text::{MAX_LINE_CHARS, sanitize_line};
use crate::view::{Style, error_text};

const NONCE: &str = "n";

/// The maximum length of sanitized host output, if each character needs the longest escape.
const MAX_TEXT_BYTES: usize = MAX_LINE_CHARS * "\\u{e0fff}".len() + "…".len();

fn texts<'a>(texts: impl IntoIterator<Item = &'a String>) {
    for text in texts {
        assert_no_control_chars(text);
        assert!(text.len() <= MAX_TEXT_BYTES, "{} bytes", text.len());
    }
}

fn check_error<T>(result: Result<T, RuntimeError>) -> Option<T> {
    let shown = |error: RuntimeError| {
        assert!(error.to_string().len() < 8 * MAX_TEXT_BYTES);
        assert_displayable(&error_text(&error.to_string(), &[], None, Style::plain(80)));
    };
    result.map_err(shown).ok()
}

/// Parses a response and exercises every accessor.
pub fn response(stdout: &[u8]) {
    let Some(response) = check_error(Response::read("m1", "stop", NONCE, stdout, stdout)) else { return };
    texts(&response.texts("log"));
    texts([&sanitize_line(response.get("cursor").unwrap_or_default())]);
    let _ = (
        response.digest("digest"),
        check_error(response.duration("took")),
        check_error(response.require_number::<u64>("size")),
    );
    let left = response.all("left");
    assert!(left.iter().filter_map(|line| leftovers::read(line)).count() <= left.len());
    match check_error(stopped(&response)) {
        Some(StopOutcome::Stopped { .. } | StopOutcome::AlreadyStopped | StopOutcome::StillAlive { .. }) | None => {}
    }
    match check_error(started(&response)) {
        Some(StartOutcome::Died(Death { said, log, unit: state, .. })) => {
            texts(said.iter().chain(&log));
            texts(state.iter().flat_map(|unit| [&unit.active, &unit.sub, &unit.result]));
        }
        Some(StartOutcome::Running(_)) | None => {}
    }
    if let Some(MemberNow::Running(ProcessNow { exe, .. })) = check_error(parse_state(&response)) {
        texts([&exe]);
    }
    match check_error(parse_preflight(&response, &Version::new(3, 2, 32))) {
        Some(PreflightOutcome::Rejected { complaint: text, .. } | PreflightOutcome::NotRunnable { said: text, .. }) => {
            texts([&text]);
        }
        Some(PreflightOutcome::WrongVersion { printed: text } | PreflightOutcome::Accepted { ran_as: text }) => {
            texts([&text]);
        }
        None => {}
    }
}
