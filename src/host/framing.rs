//! The constant wrapper around every command, and the start marker that it prints.
//!
//! A login shell's rc file, a banner or sudo may print before the command does. The wrapper prints a random marker on
//! both streams just before it executes the command. Anything before the marker is noise, and anything after it is the
//! command's output. If the marker never arrives, the command never started, and the noise shows why.

use super::command::Privilege;
use crate::spec::model::Become;

/// Run as `sh -c WRAPPER sh MARK PROGRAM ARGS…`. The marker's line on stdout includes `/proc/PID/stat`, so that the
/// process can be found and stopped later. The text has no single quote, backslash, newline or `!`, so any login shell
/// passes it unchanged.
const WRAPPER: &str = "LC_ALL=C; export LC_ALL; { read -r s < /proc/$$/stat; } 2> /dev/null; \
    echo \"$1 $s\"; echo \"$1\" >&2; shift; exec \"$@\"";

/// Stops the process group of a command that timed out: TERM, then KILL two seconds later. The arguments are the PID,
/// its start time (so that a reused PID is left alone), and the process group. If the command has made a group of its own
/// since, that one is stopped.
pub(super) const STOP: &str = "[ -r /proc/$1/stat ] || exit 0; read -r s < /proc/$1/stat; s=${s##*) }; \
    set -- \"$1\" \"$2\" \"$3\" $s; [ \"${23}\" = \"$2\" ] || exit 0; g=$3; if [ \"$6\" = \"$1\" ]; then g=$1; fi; \
    kill -TERM \"-$g\"; i=0; \
    while [ $i -lt 20 ] && kill -0 \"-$g\" 2> /dev/null; do sleep 0.1; i=$((i+1)); done; \
    kill -KILL \"-$g\" 2> /dev/null; exit 0";

/// The prefix of a command that runs as root. A connection with a password replaces it.
pub(super) const SUDO: &[&str] = &["sh", "-c", IN_C_LOCALE, "sh", "sudo", "-n", "--"];

/// Runs its arguments. The `env` of uutils 0.0.30 cannot do that, because it takes any `-S` of the command for its own option.
pub(super) const IN_C_LOCALE: &str = "export LC_ALL=C; exec \"$@\"";

/// The maximum output of a login shell before the command starts.
pub(super) const NOISE_LIMIT: usize = 64 * 1024;

/// The maximum length of the marker's line. `/proc/PID/stat` has a few hundred bytes.
const MARKER_LINE_LIMIT: usize = 4096;

/// A random token that nothing else on a host will print.
#[derive(Debug, Clone)]
pub(super) struct Marker(String);

impl Marker {
    pub(super) fn new() -> std::io::Result<Self> {
        let mut bytes = [0; 12];
        getrandom::fill(&mut bytes).map_err(std::io::Error::other)?;
        Ok(Self(format!("quorate-{}", hex::encode(bytes))))
    }

    pub(super) fn text(&self) -> &str {
        &self.0
    }

    #[cfg(any(test, feature = "fuzz"))]
    pub(super) fn fixed(word: &str) -> Self {
        Self(word.to_owned())
    }
}

/// Returns the argument list that runs a command through the wrapper.
pub(super) fn words(
    become_: Become,
    privilege: Privilege,
    marker: &Marker,
    program: &str,
    args: &[&str],
) -> Vec<String> {
    prefixed(become_, privilege, &[&["sh", "-c", WRAPPER, "sh", marker.text(), program][..], args].concat())
}

/// Prefixes `words` so that they run as the account that the privilege requires.
pub(super) fn prefixed(become_: Become, privilege: Privilege, words: &[&str]) -> Vec<String> {
    let sudo: &[&str] = match (become_, privilege) {
        (Become::Sudo, Privilege::Elevated) => SUDO,
        _ => &[],
    };
    sudo.iter().chain(words).map(|word| (*word).to_owned()).collect()
}

/// Identifies a started process on its host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct RemoteProcess {
    pub pid: u32,
    pub group: u32,
    /// The start time, in clock ticks since boot.
    pub started: u64,
}

impl RemoteProcess {
    /// Parses fields 1, 5 and 22 of `/proc/PID/stat` (proc(5)). The name in field 2 may contain anything.
    pub(super) fn parse(stat: &str) -> Option<Self> {
        let (pid, rest) = stat.split_once(" (")?;
        let (_, rest) = rest.rsplit_once(") ")?;
        let mut fields = rest.split_ascii_whitespace();
        let group: u32 = fields.nth(2)?.parse().ok()?;
        let started = fields.nth(16)?.parse().ok()?;
        // With group 0 or 1, the `kill` in STOP would reach far more than the command.
        (group > 1).then_some(Self { pid: pid.trim().parse().ok()?, group, started })
    }
}

/// The state of the search for the marker.
#[derive(Debug)]
pub(super) enum FrameProgress {
    /// The marker has not arrived yet.
    Waiting,
    /// The marker just arrived. `first` is the start of the command's output.
    Started { process: Option<RemoteProcess>, first: Vec<u8> },
    /// The noise exceeded the limit.
    Flooded,
}

/// Finds the marker in a stream that arrives in chunks.
#[derive(Debug)]
pub(super) struct MarkerFinder {
    marker: Vec<u8>,
    buffer: Vec<u8>,
    pub is_found: bool,
}

impl MarkerFinder {
    pub(super) fn new(marker: &Marker) -> Self {
        Self { marker: marker.0.as_bytes().to_vec(), buffer: Vec::new(), is_found: false }
    }

    pub(super) fn feed(&mut self, chunk: &[u8]) -> FrameProgress {
        let from = self.buffer.len().saturating_sub(self.marker.len() + MARKER_LINE_LIMIT);
        self.buffer.extend_from_slice(chunk);
        let window = &self.buffer[from..];
        let Some(at) = window.windows(self.marker.len()).position(|part| part == self.marker) else {
            return if self.buffer.len() > NOISE_LIMIT { FrameProgress::Flooded } else { FrameProgress::Waiting };
        };
        let line = &window[at + self.marker.len()..];
        let Some(end) = line.iter().position(|&b| b == b'\n') else {
            return if line.len() > MARKER_LINE_LIMIT { FrameProgress::Flooded } else { FrameProgress::Waiting };
        };
        let process = std::str::from_utf8(&line[..end]).ok().and_then(|stat| RemoteProcess::parse(stat.trim()));
        let first = line[end + 1..].to_vec();
        self.buffer.truncate(from + at);
        self.is_found = true;
        FrameProgress::Started { process, first }
    }

    /// Returns the output before the marker.
    pub(super) fn noise(&self) -> &[u8] {
        &self.buffer
    }
}

/// These two enclose a script, so that the shell reads all of it before running any of it, and no command in it can read the
/// rest as input.
pub(super) const SCRIPT_START: &str = "{\n{\n";
pub(super) const SCRIPT_END: &str = "\n} </dev/null\nexit\n}\n";

#[cfg(test)]
mod tests {
    use super::*;

    const STAT: &str = "123 (a) b) S 1 77 77 0 -1 4194560 1 0 0 0 0 0 0 0 20 0 1 0 9876 1 2 3";

    #[test]
    fn finds_the_marker_wherever_the_stream_is_split() {
        let marker = Marker("quorate-00ff".into());
        let stream = format!("Welcome!\nno newlinequorate-00ff {STAT}\n\u{0}payload\n").into_bytes();
        for cut in 0..stream.len() {
            let mut finder = MarkerFinder::new(&marker);
            let mut got = Vec::new();
            let mut found = None;
            for chunk in [&stream[..cut], &stream[cut..]] {
                if found.is_some() {
                    got.extend_from_slice(chunk);
                } else if let FrameProgress::Started { process, first } = finder.feed(chunk) {
                    found = process;
                    got = first;
                }
            }
            assert_eq!(found, Some(RemoteProcess { pid: 123, group: 77, started: 9876 }), "split at {cut}");
            assert_eq!(got, b"\0payload\n");
            assert_eq!(finder.noise(), b"Welcome!\nno newline");
        }
    }

    #[test]
    fn endless_noise_hits_the_limit() {
        let mut finder = MarkerFinder::new(&Marker("quorate-00ff".into()));
        let mut rounds = 0;
        while matches!(finder.feed(&[b'x'; 1000]), FrameProgress::Waiting) {
            rounds += 1;
            assert!(rounds < 100);
        }
        assert!(rounds >= 60);
    }

    #[test]
    fn foreign_process_group_is_rejected() {
        assert_eq!(RemoteProcess::parse("5 (sh) S 1 1 1 0 -1 0 1 0 0 0 0 0 0 0 20 0 1 0 9 1"), None);
        assert_eq!(RemoteProcess::parse(""), None);
        assert_eq!(RemoteProcess::parse("5 (sh"), None);
    }

    #[test]
    fn only_elevated_commands_go_through_sudo() {
        let marker = Marker("m".into());
        let starts =
            |become_, privilege| words(become_, privilege, &marker, "true", &[]).iter().any(|word| word == "sudo");
        assert!(starts(Become::Sudo, Privilege::Elevated));
        assert!(!starts(Become::Sudo, Privilege::Login));
        assert!(!starts(Become::No, Privilege::Elevated));
    }
}
