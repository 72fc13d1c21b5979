//! Runs a release's programs on the controller. They have a clean environment, and a sandbox if only a host has supplied them.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use tokio::process::Command;

use super::request::{Tools, TrialListens};
use crate::artifact::{Platform, is_from_host};
use crate::backup::error::BackupError;
use crate::backup::formats::directory::create_private;
use crate::etcd::{Login, quote_untrusted};
use crate::sandbox::{self, Access, Sandbox};
use crate::units::{Bytes, Version};

/// The timeout for a tool that only prints something.
pub(super) const TOOL_TIMEOUT: Duration = Duration::from_secs(20);
/// The base timeout for a restore, a start or a request. One second is added for every `BYTES_PER_SECOND` bytes.
const BASE_TIMEOUT: Duration = Duration::from_secs(60);
const BYTES_PER_SECOND: u64 = 4 * 1024 * 1024;

/// The only member of a restored snapshot.
pub(in crate::backup) const LONE_NAME: &str = "trial";
/// Never listened on and never dialed: a single member has no peers.
pub(in crate::backup) const LONE_PEER_URL: &str = "http://localhost:2380";
pub(super) const LONE_CLUSTER: &str = "trial=http://localhost:2380";

/// A release's binaries on this machine, verified to run.
pub(in crate::backup) struct Release {
    pub version: Version,
    pub dir: PathBuf,
    pub listens_on: TrialListens,
    pub login: Option<Login>,
    /// `None` for programs from a source that the spec trusts.
    pub sandbox: Option<&'static Sandbox>,
}

/// One run of a program that ends by itself.
struct ToolRun<'a> {
    program: &'a str,
    args: &'a [&'a str],
    /// The value of `ETCDCTL_API`.
    api: &'a str,
    input: Option<&'a Path>,
    /// The directory that it writes to, which is created for it.
    output: Option<&'a Path>,
    deadline: Duration,
}

/// Returns the timeout for work on this many bytes.
pub(in crate::backup) fn deadline_for(size: Bytes) -> Duration {
    BASE_TIMEOUT + Duration::from_secs(size.0 / BYTES_PER_SECOND)
}

impl Release {
    pub(in crate::backup) async fn find(tools: &Tools<'_>) -> Result<Self, BackupError> {
        let version = tools.version.clone();
        let dir = tools.local_release_dir.to_owned();
        let sandbox = if is_from_host(&dir) { Some(Sandbox::best().await) } else { None };
        let release = Self { version, dir, listens_on: tools.listens_on, login: tools.login.clone(), sandbox };
        let run = ToolRun {
            program: "etcd",
            args: &["--version"],
            api: "3",
            input: None,
            output: None,
            deadline: TOOL_TIMEOUT,
        };
        let printed = release.run(run).await?;
        let reported = printed.lines().find_map(|line| line.strip_prefix("etcd Version: ")).unwrap_or_default();
        if reported.trim().parse::<Version>().ok().as_ref() != Some(&release.version) {
            let program = release.dir.join("etcd");
            let found = quote_untrusted(reported.as_bytes());
            return Err(BackupError::WrongRelease { program, found, expected: release.version });
        }
        Ok(release)
    }

    /// Restores a snapshot into a data directory.
    pub(in crate::backup) async fn restore_snapshot(
        &self,
        snapshot: &Path,
        data_dir: &Path,
        size: Bytes,
    ) -> Result<(), BackupError> {
        // Since 3.6 only etcdutl can restore, and before 3.5 it does not exist.
        let program = if self.dir.join("etcdutl").is_file() { "etcdutl" } else { "etcdctl" };
        let snapshot = &absolute(snapshot)?;
        let data_dir = &absolute(data_dir)?;
        // The tool insists on creating its directory, and must not write beside the data directory.
        let restored = data_dir.join("restored");
        let args = [
            "snapshot",
            "restore",
            path_text(snapshot)?,
            // The caller has verified that, or the hosts do so meanwhile.
            "--skip-hash-check",
            "--data-dir",
            path_text(&restored)?,
            "--name",
            LONE_NAME,
            "--initial-cluster",
            LONE_CLUSTER,
            "--initial-advertise-peer-urls",
            LONE_PEER_URL,
            "--initial-cluster-token",
            "quorate-trial",
        ];

        let deadline = deadline_for(size);
        self.run(ToolRun { program, args: &args, api: "3", input: Some(snapshot), output: Some(data_dir), deadline })
            .await?;
        std::fs::rename(restored.join("member"), data_dir.join("member"))
            .and_then(|()| std::fs::remove_dir(&restored))
            .map_err(|error| BackupError::file(&restored, &error))
    }

    /// Copies the v2 part of a data directory, with new IDs.
    pub(in crate::backup) async fn copy_v2(
        &self,
        from: &Path,
        to: &Path,
        deadline: Duration,
    ) -> Result<(), BackupError> {
        let from = &absolute(from)?;
        let to = &absolute(to)?;
        let args = ["backup", "--data-dir", path_text(from)?, "--backup-dir", path_text(to)?];
        let run = ToolRun { program: "etcdctl", args: &args, api: "2", input: Some(from), output: Some(to), deadline };
        self.run(run).await.map(drop)
    }

    /// Returns what the program has printed.
    async fn run(&self, run: ToolRun<'_>) -> Result<String, BackupError> {
        let ToolRun { args, deadline, .. } = run;
        let program = self.dir.join(run.program);
        let mut access = Access { read: vec![self.dir.clone()], ..Access::default() };
        access.read.extend(run.input.map(Path::to_owned));
        if let Some(dir) = run.output {
            create_private(dir)?;
            access.write.push(dir.to_owned());
        }
        let prefix = self.sandbox.map(|sandbox| sandbox.prefix(&access)).unwrap_or_default();
        let mut command = clean_command(prefix, &program);
        command.args(args).env("ETCDCTL_API", run.api).stdin(Stdio::null());

        let line = std::iter::once(run.program).chain(args.iter().take(2).copied()).collect::<Vec<_>>().join(" ");
        let output = match tokio::time::timeout(deadline, command.output()).await {
            Ok(output) => output.map_err(|error| BackupError::CannotRun { program, reason: error.to_string() })?,
            Err(_) => {
                let status = format!("timed out after {deadline:?}");
                let message = "nothing".to_owned();
                return Err(BackupError::Tool { command: line, status, said: message });
            }
        };
        if !output.status.success() {
            let message = if output.stderr.is_empty() { &output.stdout } else { &output.stderr };
            let tail = &message[message.len().saturating_sub(400)..];
            return Err(BackupError::Tool {
                command: line,
                status: output.status.to_string(),
                said: quote_untrusted(tail),
            });
        }
        if let Some(dir) = run.output {
            require_only_files(dir)?;
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

/// Refuses a directory in which a program has left a link or a special file. The controller would follow a link out of the
/// sandbox, or send it to the hosts.
pub(in crate::backup) fn require_only_files(dir: &Path) -> Result<(), BackupError> {
    let mut dirs = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        let file_error = |error: std::io::Error| BackupError::file(&dir, &error);
        for entry in std::fs::read_dir(&dir).map_err(file_error)? {
            let entry = entry.map_err(file_error)?;
            let kind = entry.file_type().map_err(file_error)?;
            if kind.is_dir() {
                dirs.push(entry.path());
            } else if !kind.is_file() {
                let name = quote_untrusted(entry.file_name().as_encoded_bytes());
                let problem =
                    format!("the release's programs created {name}, a link or special file, which etcd's own never do");
                return Err(BackupError::Tool {
                    command: "etcd".to_owned(),
                    status: "unexpected output".to_owned(),
                    said: problem,
                });
            }
        }
    }
    Ok(())
}

pub(super) fn absolute(path: &Path) -> Result<PathBuf, BackupError> {
    std::path::absolute(path).map_err(|error| BackupError::file(path, &error))
}

fn path_text(path: &Path) -> Result<&str, BackupError> {
    path.to_str()
        .ok_or_else(|| BackupError::File { path: path.to_owned(), reason: "the path is not valid UTF-8".to_owned() })
}

/// Returns a command with a clean environment, because an inherited `ETCD_…` variable would change what is started.
pub(super) fn clean_command(prefix: Vec<OsString>, program: &Path) -> Command {
    let mut command = sandbox::command(prefix, program);
    command.env_clear().env("PATH", sandbox::PATH);
    // A release that supports this architecture ignores the variable.
    if !cfg!(target_arch = "x86_64") {
        command.env("ETCD_UNSUPPORTED_ARCH", Platform::of_controller().arch);
    }
    // Use a separate process group, so that Ctrl-C reaches only quorate, which then stops the process itself. Otherwise
    // an interrupted test restore would be reported as a bad backup.
    command.kill_on_drop(true).process_group(0);
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_in_the_output_of_a_program_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let snap = dir.path().join("member/snap");
        create_private(&snap).unwrap();
        std::fs::write(snap.join("db"), "x").unwrap();
        require_only_files(dir.path()).unwrap();
        std::os::unix::fs::symlink("db", snap.join("other")).unwrap();
        let error = require_only_files(dir.path()).unwrap_err().to_string();
        assert!(error.contains("other") && error.contains("a link"), "{error}");
    }
}
