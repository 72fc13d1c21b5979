//! Runs a user's command on a host, and keeps the end of its output.

use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt as _};

use crate::host::{Command, Host, HostError};
use crate::units::Bytes;
use crate::units::escape::escape;
use crate::units::host_text::{hide_secrets, hide_secrets_in_tail};

/// Arguments: SECONDS DIRECTORY NAME=VALUE... -- PROGRAM ARGUMENT...
///
/// The hook gets a process group of its own, which under sudo it would not have, so that its children can be killed with it.
/// The loop in the background does that after SECONDS, in case the controller has died and cannot.
const LAUNCHER: &str = "exec 2>&1; \
    (cd /; left=$1; while sleep 1 && kill -0 $$; do \
        left=$((left - 1)); [ $left -gt 0 ] || { kill -9 -$$ || kill -9 $$; exit; }; \
    done &) </dev/null >/dev/null 2>&1; \
    cd \"$2\" || exit; shift 2; \
    until [ \"$1\" = -- ]; do export \"$1\"; shift; done; shift; \
    if kill -0 -$$ 2>/dev/null || [ -z \"$(command -v setsid)\" ]; then exec \"$@\"; fi; \
    exec setsid \"$@\"";

/// Lets a living controller act on the timeout first, so that it reports the cause.
const GRACE: Duration = Duration::from_secs(5);

/// Returns for how long a hook can run without its controller. The launcher counts sleeps, which overrun on a busy host.
pub(crate) fn max_duration(timeout: Duration) -> Duration {
    (timeout + GRACE).mul_f32(1.1)
}

/// The output that is kept, counted from its end.
const MAX_OUTPUT_BYTES: usize = 16 * 1024;

pub(crate) struct HookCommand<'a> {
    pub words: &'a [String],
    pub dir: &'a str,
    pub variables: &'a [(&'a str, &'a str)],
    pub timeout: Duration,
}

pub(crate) struct HookOutcome {
    /// The exit code, which is `None` after a signal.
    pub exit: Result<Option<i32>, HostError>,
    /// Standard output and standard error together.
    pub output: Vec<String>,
}

pub(crate) async fn run(host: &Host, hook: &HookCommand<'_>) -> HookOutcome {
    let seconds = (hook.timeout + GRACE).as_secs().to_string();
    let mut command = Command::new("sh", &["-c", LAUNCHER, "hook", &seconds, hook.dir]).deadline(hook.timeout);
    command.args.extend(hook.variables.iter().map(|(name, value)| format!("{name}={value}")));
    command.args.push("--".to_owned());
    command.args.extend_from_slice(hook.words);
    let (mut writer, reader) = tokio::io::duplex(MAX_OUTPUT_BYTES);
    // Too much output must not kill a package manager halfway.
    let running = async move { host.receive(&command, &mut writer, Bytes(u64::MAX)).await };
    let (finished, output) = tokio::join!(running, last_lines(reader));
    HookOutcome { exit: finished.map(|output| output.status), output }
}

async fn last_lines(mut stream: impl AsyncRead + Unpin) -> Vec<String> {
    let mut kept = Vec::with_capacity(2 * MAX_OUTPUT_BYTES);
    let mut dropped = 0;
    while let Ok(1..) = stream.read_buf(&mut kept).await {
        let excess = kept.len().saturating_sub(MAX_OUTPUT_BYTES);
        kept.drain(..excess);
        dropped += excess as u64;
    }
    let text = String::from_utf8_lossy(&kept);
    let text = if dropped > 0 { hide_secrets_in_tail(&text) } else { hide_secrets(&text) };
    let text = text.replace('\t', " ");
    // A progress bar redraws its line after a carriage return.
    let lines = text.lines().filter_map(|line| line.trim_end().rsplit('\r').next()).map(escape);
    let notice = (dropped > 0).then(|| format!("({} of earlier output are not kept)", Bytes(dropped)));
    notice.into_iter().chain(lines).collect()
}
