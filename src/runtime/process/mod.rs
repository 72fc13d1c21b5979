//! Members that run as plain processes, each in its own directory.

use std::time::Duration;

use async_trait::async_trait;

use super::data_swap::{RENAME_DEADLINE, check_id, checked};
use super::member_runtime::CREATE_DEADLINE;
use super::response::ScriptCall;
use super::restart_timer::{self, Comeback, SavedScript, TimerRequest};
use super::service::{LAST_LINES, parse_state, start_deadline, started, stopped};
use super::turn::{self, SentTurn, TurnRequest};
use super::{
    CreateSpec, DataPaths, Digest, Installer, LogLines, MemberNow, MemberRuntime, RetiredService, Room, START_WATCH,
    StartOutcome, StopOutcome, Templates, Trial, TrialOutcome, layout, log, member_args, staged_path,
};
use crate::host::Host;
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, Site, scripts};

/// How long a restart timer watches the process. No gate follows its start.
const TIMER_WATCH: Duration = Duration::from_secs(1);

pub(super) struct ProcessMember<'a> {
    pub host: &'a Host,
    pub site: &'a Site,
    pub dir: &'a str,
}

impl ProcessMember<'_> {
    fn stop_call(&self, timeout: Duration, room: Room) -> ScriptCall {
        let args = [self.dir, &hundredths(timeout), &self.site.data_dir, self.wal_dir(), room.word()];
        ScriptCall::new(scripts::STOP_PROCESS, &args, timeout.saturating_add(MARGIN))
    }

    fn start_call(&self, more: &[String], watch: Duration) -> ScriptCall {
        let watched = hundredths(watch);
        let mut args = vec![self.dir, &watched, LAST_LINES, &self.site.data_dir, self.wal_dir()];
        args.extend(more.iter().map(String::as_str));
        ScriptCall::new(scripts::START_PROCESS, &args, start_deadline(watch))
    }

    fn comeback(&self) -> Comeback<'_> {
        let args = [self.dir, &hundredths(TIMER_WATCH), LAST_LINES, &self.site.data_dir, self.wal_dir()];
        Comeback::of_binary(SavedScript::new(scripts::START_PROCESS, &args), self.site)
    }

    fn wal_dir(&self) -> &str {
        self.site.wal_dir.as_deref().unwrap_or_default()
    }
}

#[async_trait(?Send)]
impl MemberRuntime for ProcessMember<'_> {
    fn installer(&self) -> &dyn Installer {
        self.host
    }

    fn has_service_account(&self) -> bool {
        false
    }

    /// A plain process does not report when it serves, so the watch always takes its whole time.
    fn start_watch(&self, _ready_timeout: Duration) -> Duration {
        START_WATCH
    }

    async fn is_running(&self, digest: Digest) -> Result<MemberNow, RuntimeError> {
        parse_state(&run_script(self.host, scripts::STATUS_PROCESS, &[self.dir, digest.word()], MARGIN).await?)
    }

    async fn stop(&self, timeout: Duration, room: Room) -> Result<StopOutcome, RuntimeError> {
        stopped(&self.stop_call(timeout, room).run(self.host).await?)
    }

    async fn start(&self, watch: Duration) -> Result<StartOutcome, RuntimeError> {
        self.start_joining(&[], watch).await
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
        calls.extend(turn::calls_after_stop(self.site, turn, |watch| self.start_call(&[], watch))?);
        turn::send(self.host, fence, calls).await
    }

    async fn start_joining(&self, more: &[String], watch: Duration) -> Result<StartOutcome, RuntimeError> {
        if let Some(word) = more.iter().find(|word| word.contains('\n')) {
            return Err(RuntimeError::invalid("argument", word, "contains a line break"));
        }
        started(&self.start_call(more, watch).run(self.host).await?)
    }

    async fn read_log(&self, cursor: &str, limit: u32) -> Result<LogLines, RuntimeError> {
        log::read(self.host, scripts::LOG_PROCESS, std::slice::from_ref(&self.dir), cursor, limit).await
    }

    async fn create(&self, spec: &CreateSpec, _templates: &Templates) -> Result<(), RuntimeError> {
        let staged = staged_path(&layout(&spec.runtime).store_dir()?, &spec.version, "etcd");
        // The plan's description decides what is written, not what was observed.
        let data_dir = spec.locate()?.data_dir;
        let words = member_args(spec)?.join("\n");
        let environment = spec.environment()?.join("\n");
        let args = [self.dir, &data_dir, &staged, &words, &environment];
        run_script(self.host, scripts::CREATE_PROCESS, &args, CREATE_DEADLINE).await.map(drop)
    }

    /// A plain process is never adopted, so its whole directory is moved.
    async fn retire(&self, at: DataPaths<'_>, _service: RetiredService, id: &str) -> Result<Vec<String>, RuntimeError> {
        let (data, wal) = checked(at)?;
        let args = [self.dir, &data, &wal, check_id(id)?];
        Ok(run_script(self.host, scripts::RETIRE_PROCESS, &args, RENAME_DEADLINE).await?.texts("aside"))
    }

    async fn try_start(&self, trial: &Trial, timeout: Duration) -> Result<TrialOutcome, RuntimeError> {
        trial.run((self.host, self.site), scripts::TRY_PROCESS, (&[self.dir], &trial.arguments), timeout).await
    }

    fn own_files(&self) -> Vec<String> {
        vec![self.dir.to_owned()]
    }
}

fn hundredths(duration: Duration) -> String {
    (duration.as_millis() / 10).to_string()
}
