//! Exit codes.

use std::process::ExitCode;

use crate::journal::Ending;

/// The meaning of an exit code, for the help, the manual pages and the documentation.
pub struct Meaning {
    pub codes: &'static [u8],
    pub meaning: &'static str,
}

/// Every exit code that quorate returns.
pub const MEANINGS: &[Meaning] = &[
    Meaning {
        codes: &[0],
        meaning: "Success, or nothing to do. This includes a run that paused at `hold_before` or `hold_after`.",
    },
    Meaning {
        codes: &[1],
        meaning: "Error: an invalid command line or spec, a host problem, a refused plan, a failed run, or an apply that \
             was not approved.",
    },
    Meaning {
        codes: &[2],
        meaning: "`plan -detailed-exitcode`: the cluster differs from the spec. `drift`: drift was found. `status`: the cluster is \
             unhealthy. `doctor`: it is unhealthy, or has a warning. `import`: it is unhealthy, or the generated spec does \
             not produce an empty plan. `rehearse`: the rehearsal failed. `backup`: the backup is stored, but a member has \
             other data. `maintain`: something is left to a person.",
    },
    Meaning { codes: &[3], meaning: "`fmt -check`: a file is not formatted." },
    Meaning {
        codes: &[129, 130, 143],
        meaning: "A run was interrupted by SIGHUP, SIGINT (Ctrl-C) or SIGTERM. The first signal stops it at a safe point. \
             A second signal stops it immediately, and any member that is down is reported.",
    },
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    Success,
    Error,
    /// `plan -detailed-exitcode` found changes.
    Changes,
    /// `drift` or `status` found drift or a health problem, a rehearsal failed, or `backup` found that members differ.
    Found,
    /// `fmt -check` found an unformatted file.
    Unformatted,
    Interrupted(Signal),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Signal {
    Hangup,
    Interrupt,
    Terminate,
}

impl Exit {
    pub fn code(self) -> u8 {
        match self {
            Self::Success => 0,
            Self::Error => 1,
            Self::Changes | Self::Found => 2,
            Self::Unformatted => 3,
            // 128 plus the signal number, following the shell convention.
            Self::Interrupted(Signal::Hangup) => 129,
            Self::Interrupted(Signal::Interrupt) => 130,
            Self::Interrupted(Signal::Terminate) => 143,
        }
    }

    /// Returns the exit status for a run's outcome. A paused run counts as a success.
    pub fn of(ending: &Ending) -> Self {
        match ending {
            Ending::Succeeded | Ending::Held { .. } | Ending::WindowClosed { .. } | Ending::Postponed { .. } => {
                Self::Success
            }
            Ending::Failed { .. } => Self::Error,
            Ending::Interrupted { signal } => Self::interrupted(signal),
        }
    }

    pub fn interrupted(signal: &str) -> Self {
        Self::Interrupted(match signal.trim_start_matches("SIG") {
            "TERM" => Signal::Terminate,
            "HUP" => Signal::Hangup,
            // Treat any other signal as Ctrl-C, the usual way to stop a run manually.
            _ => Signal::Interrupt,
        })
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit.code())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_has_one_meaning() {
        let signals = [Signal::Hangup, Signal::Interrupt, Signal::Terminate].map(Exit::Interrupted);
        let exits = [Exit::Success, Exit::Error, Exit::Changes, Exit::Found, Exit::Unformatted];
        let mut codes: Vec<u8> = exits.into_iter().chain(signals).map(Exit::code).collect();
        codes.dedup();
        let documented: Vec<u8> = MEANINGS.iter().flat_map(|row| row.codes).copied().collect();
        assert_eq!(documented, codes);
    }

    #[test]
    fn a_run_outcome_maps_to_an_exit_code() {
        let interrupted = |signal: &str| Exit::of(&Ending::Interrupted { signal: signal.to_owned() }).code();
        assert_eq!(Exit::of(&Ending::Succeeded).code(), 0);
        assert_eq!(interrupted("SIGINT"), 130);
        assert_eq!(interrupted("SIGTERM"), 143);
        assert_eq!(interrupted("SIGHUP"), 129);
        let failed = Ending::failure(None, String::new(), None, Vec::new());
        assert_eq!(Exit::of(&failed).code(), 1);
    }
}
