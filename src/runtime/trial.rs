//! Trial starts. etcd runs on the member's host in a scratch directory until it serves, and is then killed. That proves the
//! binary, account, options and disk, and optionally the data, before a step depends on them.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::move_back::COPY_DEADLINE;
use super::response::run_script;
use super::scripts::{self, Text};
use super::service::{LAST_LINES, MARGIN};
use super::site::{Service, check_path};
use super::{RuntimeError, Site};
use crate::host::Host;

/// How to start etcd for a trial.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Trial {
    /// What to run for a member that does not exist yet. Otherwise the member's own service is used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<TrialProgram>,
    /// They follow the service's own arguments. A program or an image has none, and gets only these.
    pub arguments: Vec<String>,
    /// `ETCD_UNSUPPORTED_ARCH`, if a program or an image needs it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unsupported_arch: Option<String>,
    /// Start on a copy of the member's data, in a network of its own, instead of on an empty directory.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub copies_data: bool,
    /// More arguments for a second start, which asks the real peers for their member list and then exits. That proves that they
    /// and the member accept each other's certificates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub contact: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TrialProgram {
    pub binary: String,
    /// The service account, which is created if it is missing.
    pub account: Option<String>,
}

/// How a trial ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TrialOutcome {
    Served,
    Exited {
        log: Vec<String>,
    },
    TimedOut {
        log: Vec<String>,
    },
    /// The host cannot create a network namespace, so the copy was not started.
    NotIsolated,
}

impl Trial {
    /// Runs a trial script. After the arguments that all of them have come `own`, and then `words`.
    pub(super) async fn run(
        &self,
        (host, site): (&Host, &Site),
        script: Text,
        (own, words): (&[&str], &[String]),
        timeout: Duration,
    ) -> Result<TrialOutcome, RuntimeError> {
        let (copies, seconds) = (if self.copies_data { "yes" } else { "no" }, timeout.as_secs().max(1).to_string());
        let mut args = vec![&site.data_dir, site.wal_dir.as_deref().unwrap_or_default(), copies, &seconds, LAST_LINES];
        args.extend(own.iter().copied().chain(words.iter().map(String::as_str)));
        let deadline = timeout.saturating_add(if self.copies_data { COPY_DEADLINE } else { MARGIN * 2 });
        let response = run_script(host, script, &args, deadline).await?;
        match response.require("outcome")? {
            "served" => Ok(TrialOutcome::Served),
            "exited" => Ok(TrialOutcome::Exited { log: response.texts("log") }),
            "timeout" => Ok(TrialOutcome::TimedOut { log: response.texts("log") }),
            "not-isolated" => Ok(TrialOutcome::NotIsolated),
            _ => Err(response.malformed("its outcome is unknown", "")),
        }
    }

    pub(super) fn arch(&self) -> &str {
        self.unsupported_arch.as_deref().unwrap_or_default()
    }
}

pub(super) async fn try_program(
    host: &Host,
    site: &Site,
    (trial, program): (&Trial, &TrialProgram),
    timeout: Duration,
) -> Result<TrialOutcome, RuntimeError> {
    let (binary, account) = (check_path("binary", &program.binary)?, program.account.as_deref().unwrap_or_default());
    // The paths of a plain process may be relative to its directory.
    let home = if let Service::Process { dir } = &site.service { dir.as_str() } else { "" };
    let own = [account, home, trial.arch(), &binary];
    trial.run((host, site), scripts::TRY_PROGRAM, (&own, &trial.arguments), timeout).await
}
