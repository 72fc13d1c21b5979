//! Entry point for [`crate::fuzzing`]: what a login on a host prints around a command's output.

use super::connect_errors::{ConnectFailure, explain, explain_not_started};
use super::error::last_line;
use super::framing::{FrameProgress, Marker, MarkerFinder};
use crate::fuzzing::assert_no_control_chars;
use crate::spec::model::{Become, Ssh};
use crate::units::Span;
use crate::units::host_text::sanitize;

/// Returns the command's first bytes, or `None` if it never started, and the noise before them.
fn find(chunks: &[&[u8]]) -> (Option<Vec<u8>>, Vec<u8>) {
    let mut finder = MarkerFinder::new(&Marker::fixed("quorate-00ff"));
    let mut found: Option<Vec<u8>> = None;
    for chunk in chunks {
        match (&mut found, chunk) {
            (Some(bytes), chunk) => bytes.extend_from_slice(chunk),
            (None, chunk) => match finder.feed(chunk) {
                FrameProgress::Waiting => {}
                FrameProgress::Flooded => break,
                FrameProgress::Started { process, first } => {
                    assert!(process.is_none_or(|process| process.group > 1));
                    found = Some(first);
                }
            },
        }
    }
    (found, finder.noise().to_vec())
}

fn assert_displayable(failure: &ConnectFailure) {
    assert_no_control_chars(&failure.reason);
    assert_no_control_chars(&failure.fix);
    assert!(failure.reason.len() < 8 * 1024);
}

/// Checks that a stream, with or without the marker, gives the same result wherever it is split.
pub fn stream(bytes: &[u8]) {
    let Some((&cut, bytes)) = bytes.split_first() else { return };
    // For endless noise, the point at which the finder gives up depends on the chunks.
    if bytes.len() < 4096 {
        let (one, other) = bytes.split_at(usize::from(cut).min(bytes.len()));
        assert_eq!(find(&[bytes]), find(&[one, other]), "split at {cut}");
    }
    let (_, noise) = find(&[bytes]);
    for become_ in [Become::No, Become::Sudo] {
        assert_displayable(&explain_not_started(become_, Some(1), &noise, bytes));
    }
    assert_no_control_chars(&sanitize(bytes));
    if let Some(line) = last_line(bytes) {
        assert_no_control_chars(&line);
    }
    let ssh = Ssh {
        destination: "10.0.0.11".to_owned(),
        user: None,
        port: Some(2222),
        identity_file: None,
        config_file: None,
        known_hosts_file: None,
        connect_timeout: Span::from_secs(10),
        reconnect_for: Span::from_secs(30),
        become_password: None,
        dials_directly: false,
        uses_master: false,
        become_: Become::No,
    };
    assert_displayable(&explain(&ssh, &String::from_utf8_lossy(bytes)));
}
