//! Runs the user's check against the clone.

use std::path::Path;
use std::process::Stdio;

use serde::{Deserialize, Serialize};

use super::worker::WORKER_VARIABLE;
use crate::spec::model::{Cluster, Pem};
use crate::units::Span;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Check {
    /// A shell command.
    pub command: String,
    pub timeout: Span,
}

/// Returns the `ETCDCTL_*` variables of a clone, without the login.
pub(super) fn variables(clone: &Cluster) -> Vec<(&'static str, String)> {
    let endpoints: Vec<String> = clone.members.iter().map(|member| clone.client_url(member)).collect();
    let api = if clone.version.to_string().starts_with("2.") { "2" } else { "3" };
    let mut variables = vec![("ETCDCTL_API", api.to_owned()), ("ETCDCTL_ENDPOINTS", endpoints.join(","))];
    let client = &clone.client;
    for (name, pem) in [("ETCDCTL_CACERT", &client.ca), ("ETCDCTL_CERT", &client.cert), ("ETCDCTL_KEY", &client.key)] {
        if let Some(Pem::OnHost(path)) = pem {
            variables.push((name, path.clone()));
        }
    }
    // With auto-tls, the members sign their own certificates.
    if client.ca.is_none() && endpoints.iter().any(|url| url.starts_with("https:")) {
        variables.push(("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "true".to_owned()));
    }
    variables
}

impl Check {
    /// Returns why the check failed, if it did, and the end of its output.
    pub(super) async fn run(
        &self,
        clone: &Cluster,
        password: Option<&str>,
        phase: &str,
        dir: &Path,
    ) -> std::io::Result<(Option<String>, String)> {
        let mut command = tokio::process::Command::new("/bin/sh");
        for (name, _) in std::env::vars_os() {
            let upper = name.to_string_lossy().to_ascii_uppercase();
            // These are meant for the live cluster, or for the machine's network.
            if upper.starts_with("ETCDCTL_") || upper.ends_with("_PROXY") || upper == WORKER_VARIABLE {
                command.env_remove(name);
            }
        }
        if let Some((login, password)) = clone.client.login.as_ref().zip(password) {
            command.env("ETCDCTL_USER", format!("{}:{password}", login.user));
        }
        let mut path = std::env::var_os("PATH").unwrap_or_else(|| "/usr/bin:/bin".into());
        path.push(":");
        path.push(dir.join("bin"));
        // A pipe would stay open as long as any process that the check leaves behind.
        let output = tempfile::tempfile_in(dir)?;
        command
            .args(["-c", self.command.as_str()])
            .envs(variables(clone))
            .env("QUORATE_PHASE", phase)
            .env("PATH", path);
        command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output.try_clone()?).kill_on_drop(true);
        let failure = match tokio::time::timeout(self.timeout.duration(), command.spawn()?.wait()).await {
            Ok(status) => {
                let status = status?;
                if status.success() { None } else { Some(format!("the check ended with {status}")) }
            }
            Err(_) => Some(format!("the check did not finish within {} (-check-timeout)", self.timeout)),
        };
        Ok((failure, super::tail(&output)))
    }
}
