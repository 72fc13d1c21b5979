//! Members that systemd runs.

use std::time::Duration;

use async_trait::async_trait;

use super::data_swap::{RENAME_DEADLINE, check_id, checked};
use super::member_runtime::CREATE_DEADLINE;
use super::response::ScriptCall;
use super::restart_timer::{self, Comeback, SavedScript, TIMER_WATCH, TimerRequest};
use super::service::{LAST_LINES, parse_state, start_deadline, started, stopped};
use super::turn::{self, SentTurn, TurnRequest};
use super::{
    CreateSpec, DataPaths, Digest, Installer, LogLines, MemberNow, MemberRuntime, RetiredService, Room, START_WATCH,
    StartOutcome, StopOutcome, Trial, TrialOutcome, layout, log, staged_path,
};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, Site, scripts};
use crate::site::{Templates, check_path, check_user, systemd_quote};
use crate::spec::model::Runtime;

const UNIT_DIR: &str = "/etc/systemd/system";

/// The programs that are installed in a systemd member's binary directory. Old releases have no `etcdutl`.
const PROGRAMS: [&str; 3] = ["etcd", "etcdctl", "etcdutl"];

pub(super) struct SystemdMember<'a> {
    pub host: &'a Host,
    pub site: &'a Site,
    pub unit: &'a str,
}

impl SystemdMember<'_> {
    fn stop_call(&self, timeout: Duration, room: Room) -> ScriptCall {
        let wal = self.site.wal_dir.as_deref().unwrap_or_default();
        let args = [self.unit, &seconds(timeout), &self.site.data_dir, wal, room.word()];
        ScriptCall::new(scripts::STOP_SYSTEMD, &args, timeout.saturating_add(MARGIN))
    }

    fn start_call(&self, watch: Duration) -> ScriptCall {
        ScriptCall::new(scripts::START_SYSTEMD, &[self.unit, &seconds(watch), LAST_LINES], start_deadline(watch))
    }

    fn comeback(&self) -> Comeback<'_> {
        let start = SavedScript::new(scripts::START_SYSTEMD, &[self.unit, &seconds(TIMER_WATCH), LAST_LINES]);
        Comeback::of_binary(start, self.site)
    }

    /// Starts the unit with more arguments. `start-systemd.sh` explains `until`.
    async fn start_with(&self, more: &[String], until: &str, watch: Duration) -> Result<StartOutcome, RuntimeError> {
        let data = &self.site.data_dir;
        let wal = self.site.wal_dir.clone().unwrap_or_else(|| format!("{data}/member/wal"));
        let args = [self.unit, &seconds(watch), LAST_LINES, &quote_for_unit(more), until, data, &wal];
        started(&run_script(self.host, scripts::START_SYSTEMD, &args, start_deadline(watch)).await?)
    }
}

#[async_trait(?Send)]
impl MemberRuntime for SystemdMember<'_> {
    fn installer(&self) -> &dyn Installer {
        self.host
    }

    fn has_service_account(&self) -> bool {
        true
    }

    /// A unit of Type=notify reports when it serves, which ends the watch early.
    fn start_watch(&self, ready_timeout: Duration) -> Duration {
        ready_timeout
    }

    async fn is_running(&self, digest: Digest) -> Result<MemberNow, RuntimeError> {
        parse_state(&run_script(self.host, scripts::STATUS_SYSTEMD, &[self.unit, digest.word()], MARGIN).await?)
    }

    async fn stop(&self, timeout: Duration, room: Room) -> Result<StopOutcome, RuntimeError> {
        stopped(&self.stop_call(timeout, room).run(self.host).await?)
    }

    async fn start(&self, watch: Duration) -> Result<StartOutcome, RuntimeError> {
        started(&self.start_call(watch).run(self.host).await?)
    }

    async fn arm_timer(&self, request: &TimerRequest<'_>) -> Result<(), RuntimeError> {
        restart_timer::arm(self.host, self.site, request, self.comeback()).await
    }

    fn takes_whole_turns(&self) -> bool {
        self.host.is_far()
    }

    async fn send_turn(&self, timer: &TimerRequest<'_>, turn: &TurnRequest<'_>) -> Result<SentTurn, RuntimeError> {
        let (fence, arm) = restart_timer::arming(self.host, self.site, timer, self.comeback())?;
        let (timeout, room) = turn.stop;
        let mut calls = vec![arm, self.stop_call(timeout, room)];
        calls.extend(turn::calls_after_stop(self.site, turn, |watch| self.start_call(watch))?);
        turn::send(self.host, fence, calls).await
    }

    async fn start_joining(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError> {
        self.start_with(more, "ended", watch).await
    }

    async fn start_retired(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError> {
        self.start_with(more, "joined", watch).await
    }

    async fn start_once(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError> {
        self.start_with(more, "started", watch).await
    }

    async fn try_start(&self, trial: &Trial, timeout: Duration) -> Result<TrialOutcome, RuntimeError> {
        let own = [self.unit, &quote_for_unit(&trial.arguments), trial.staged_by.as_deref().unwrap_or_default()];
        trial.run((self.host, self.site), scripts::TRY_SYSTEMD, (&own, &[]), timeout).await
    }

    async fn end_joining(&self) -> Result<(), RuntimeError> {
        run_script(self.host, scripts::END_JOINING, &[self.unit], MARGIN).await.map(drop)
    }

    /// The start script leaves an active unit alone, and starts the units that its stop took down.
    async fn start_dependents(&self) -> Result<(), RuntimeError> {
        self.start(START_WATCH).await.map(drop)
    }

    async fn read_log(&self, cursor: &str, limit: u32) -> Result<LogLines, RuntimeError> {
        log::read(self.host, scripts::LOG_SYSTEMD, std::slice::from_ref(&self.unit), cursor, limit).await
    }

    async fn create(&self, spec: &CreateSpec, templates: &Templates) -> Result<(), RuntimeError> {
        let Runtime::Systemd(systemd) = &spec.runtime else {
            return Err(RuntimeError::invalid("unit", self.unit, "does not belong to a plain process"));
        };
        let store = layout(&spec.runtime).store_dir()?;
        let staged = PROGRAMS.map(|program| staged_path(&store, &spec.version, program));
        // The plan's description decides what is written, not what was observed.
        let unit = systemd.unit.as_str();
        let Site { data_dir, wal_dir, .. } = spec.locate()?;
        let wal_dir = wal_dir.unwrap_or_default();
        let text = templates.render(spec)?;
        let file = format!("{UNIT_DIR}/{unit}");
        let bin_dir = check_path("binary directory", &systemd.bin_dir)?;
        let mut args = vec![unit, &file, text.trim_end(), check_user(systemd)?, &data_dir, &wal_dir, &bin_dir];
        for file in spec.copied.iter().flat_map(|copied| &copied.files) {
            check_path("copied file", &file.path)?;
            args.extend([file.path.as_str(), file.text.trim_end()]);
        }
        for (program, source) in PROGRAMS.iter().zip(&staged) {
            args.extend([*program, source.as_str()]);
        }
        run_script(self.host, scripts::CREATE_SYSTEMD, &args, CREATE_DEADLINE).await.map(drop)
    }

    async fn retire(&self, at: DataPaths<'_>, service: RetiredService, id: &str) -> Result<Vec<String>, RuntimeError> {
        let (data, wal) = checked(at)?;
        let files = self.own_files();
        // A reload is slow, and joining starts with one.
        let reload = if service == RetiredService::Reused { "no" } else { "yes" };
        let mut args = vec![self.unit, &data, &wal, check_id(id)?, reload];
        if service == RetiredService::MovedAside {
            args.extend(files.iter().map(String::as_str));
        }
        Ok(run_script(self.host, scripts::RETIRE_SYSTEMD, &args, RENAME_DEADLINE).await?.texts("aside"))
    }

    async fn enable(&self) -> Result<(), RuntimeError> {
        run_script(self.host, scripts::ENABLE_SYSTEMD, &[self.unit], MARGIN).await.map(drop)
    }

    async fn disable(&self) -> Result<(), RuntimeError> {
        run_script(self.host, scripts::DISABLE_SYSTEMD, &[self.unit], MARGIN).await.map(drop)
    }

    /// The unit goes last, because it is how the next observation finds an unfinished retirement.
    fn own_files(&self) -> Vec<String> {
        vec![self.site.binary.clone(), format!("{UNIT_DIR}/{}", self.unit)]
    }
}

/// Formats a duration as whole seconds, at least one, which every `timeout` implementation accepts.
fn seconds(duration: Duration) -> String {
    duration.as_millis().div_ceil(1000).max(1).to_string()
}

/// Quotes arguments for a command in a unit file, each on its own line, because systemd 219 reads only 2,048 bytes of a line.
fn quote_for_unit(words: &[String]) -> String {
    words.iter().map(|word| systemd_quote(word, "%$")).collect::<Vec<_>>().join(" \\\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_quoted_for_a_unit() {
        let words = ["--data-dir=/var/lib/my etcd".to_owned(), "--name=50%$x\"".to_owned()];
        assert_eq!(quote_for_unit(&words), [r#""--data-dir=/var/lib/my etcd" \"#, r#""--name=50%%$$x\"""#].join("\n"));
    }
}
