//! Runs a program that only a host has supplied without the controller's files and network. The caller clears its environment.
//!
//! Namespaces are the first choice, through util-linux: the program gets a root directory, processes and a network of its own.
//! Where they are not allowed, as in most containers, Landlock and seccomp deny it the controller's.

#[cfg(all(target_os = "linux", target_endian = "little"))]
mod landlock;
#[cfg(not(all(target_os = "linux", target_endian = "little")))]
#[path = "without_landlock.rs"]
mod landlock;

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::process::Command;
use tokio::sync::OnceCell;

pub(crate) use self::landlock::confine_if_asked;

/// The search path for this machine's tools. Some systems keep the network tools in sbin.
pub(crate) const PATH: &str = "/usr/local/bin:/usr/bin:/bin:/usr/local/sbin:/usr/sbin:/sbin";

const CONFINE_SCRIPT: &str = include_str!("confine.sh");
/// The first process of a PID namespace. It stays outside the sandbox, so that its end is sure to kill everything inside.
const INIT_SCRIPT: &str = r#""$@"; exit"#;
const PROBE_TIMEOUT: Duration = Duration::from_secs(20);

/// What a program may use, besides this machine's programs and libraries. All paths are absolute, and exist.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Access {
    pub read: Vec<PathBuf>,
    pub write: Vec<PathBuf>,
    /// It may use the network that it is started in.
    pub network: bool,
    /// It needs to connect to the Unix sockets of other programs in `write`. A sandbox that cannot tell those from the
    /// controller's denies that too.
    pub has_peers: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Sandbox {
    Namespaces {
        /// This account is not root, or lacks the capabilities.
        needs_user_namespace: bool,
    },
    Landlock {
        /// This program, which restricts itself and then becomes the other one.
        helper: PathBuf,
    },
    Unavailable,
}

impl Sandbox {
    /// For a caller that is root in the namespaces that it is in.
    pub(crate) const NESTED: Self = Self::Namespaces { needs_user_namespace: false };

    /// Returns the best sandbox that works on this machine.
    pub(crate) async fn best() -> &'static Self {
        static BEST: OnceCell<Sandbox> = OnceCell::const_new();
        BEST.get_or_init(Self::detect).await
    }

    async fn detect() -> Self {
        let namespaces = [false, true].map(|needs_user_namespace| Self::Namespaces { needs_user_namespace });
        for sandbox in namespaces.into_iter().chain(landlock::offered()) {
            match sandbox.probe().await {
                Ok(()) => return sandbox,
                Err(error) => tracing::debug!(?sandbox, %error, "this sandbox does not work here"),
            }
        }
        Self::Unavailable
    }

    async fn probe(&self) -> std::io::Result<()> {
        let mut command = command(self.prefix(&Access::default()), "/bin/sh");
        command.args(["-c", ":"]).env_clear().env("PATH", PATH).current_dir("/");
        command.stdin(Stdio::null()).kill_on_drop(true);
        let output = tokio::time::timeout(PROBE_TIMEOUT, command.output()).await??;
        if output.status.success() {
            return Ok(());
        }
        Err(std::io::Error::other(String::from_utf8_lossy(&output.stderr).into_owned()))
    }

    /// Returns the words that precede a program and its arguments.
    pub(crate) fn prefix(&self, access: &Access) -> Vec<OsString> {
        let Some(mut prefix) = self.enter(!access.network) else { return self.confine(access) };
        prefix.extend(words(&["/bin/sh", "-c", INIT_SCRIPT, "quorate-sandbox"]));
        prefix.extend(self.confine(access));
        prefix
    }

    /// Returns the first half of a prefix, if this sandbox has one. What follows it becomes the first process of new
    /// namespaces, and still has the controller's files.
    pub(crate) fn enter(&self, own_network: bool) -> Option<Vec<OsString>> {
        let Self::Namespaces { needs_user_namespace } = self else { return None };
        let mut enter = words(&["unshare", "--ipc", "--pid", "--fork", "--kill-child"]);
        if *needs_user_namespace {
            enter.push("--map-root-user".into());
        }
        if own_network {
            enter.push("--net".into());
        }
        Some(enter)
    }

    /// Returns the second half of a prefix. The program keeps the process ID of this command.
    pub(crate) fn confine(&self, access: &Access) -> Vec<OsString> {
        match self {
            Self::Namespaces { .. } => {
                let mut confine = words(&["unshare", "--mount", "/bin/sh", "-c", CONFINE_SCRIPT, "quorate-sandbox"]);
                for (mode, paths) in [("ro", &access.read), ("rw", &access.write)] {
                    confine.extend(paths.iter().flat_map(|path| [OsString::from(mode), OsString::from(path)]));
                }
                confine.push("--".into());
                confine
            }
            Self::Landlock { helper } => landlock::prefix(helper, access),
            Self::Unavailable => Vec::new(),
        }
    }
}

/// Returns the command that starts `program` through `prefix`, which may be empty.
pub(crate) fn command(prefix: Vec<OsString>, program: impl AsRef<OsStr>) -> Command {
    let Some((first, rest)) = prefix.split_first() else { return Command::new(program) };
    let mut command = Command::new(first);
    command.args(rest).arg(program);
    command
}

fn words(words: &[&str]) -> Vec<OsString> {
    words.iter().map(OsString::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    #[ignore = "needs etcd and a network namespace"]
    async fn a_program_in_namespaces_has_only_the_given_paths_and_no_network() {
        let root = tempfile::tempdir().unwrap();
        let [input, output, secret] = ["in put", "output", "secret"].map(|name| root.path().join(name));
        for dir in [&input, &output, &secret] {
            std::fs::create_dir(dir).unwrap();
            std::fs::write(dir.join("file"), "text").unwrap();
        }
        let sandbox = Sandbox::best().await;
        assert!(matches!(sandbox, Sandbox::Namespaces { .. }), "{sandbox:?}");
        let access = Access { read: vec![input], write: vec![output.clone()], ..Access::default() };
        let succeeds = async |script: &str| {
            let mut command = command(sandbox.prefix(&access), "/bin/sh");
            command.args(["-c", script]).env("PATH", PATH).current_dir(root.path());
            command.output().await.unwrap().status.success()
        };
        assert!(succeeds("cp 'in put/file' output/copy").await);
        assert!(output.join("copy").exists());
        assert!(!succeeds("touch 'in put/file'").await);
        assert!(!succeeds("ls secret").await);
        let own_network = std::fs::read_link("/proc/self/ns/net").unwrap();
        let script = format!("net=$(readlink /proc/self/ns/net) && test \"$net\" != '{}'", own_network.display());
        assert!(succeeds(&script).await);
    }
}
