//! Members that Docker or podman runs. A unit or Compose stops and starts the container.

use std::time::Duration;

use tonic::async_trait;

use super::image::ImageInstaller;
use super::response::{Response, run_script};
use super::scripts::Text;
use super::service::{LAST_LINES, MARGIN, parse_state, start_deadline, started, stopped};
use super::systemd::SystemdMember;
use super::{
    CreateSpec, DataPaths, Digest, Installer, LogLines, MemberNow, MemberRuntime, RetiredService, Room, RuntimeError,
    Site, StartOutcome, StopOutcome, Templates, log, scripts,
};
use crate::site::ContainerSite;

/// How long an engine may take to create the container and start its process.
const START_TIMEOUT: Duration = Duration::from_secs(90);

pub(super) struct ContainerMember<'a> {
    pub site: &'a Site,
    pub container: &'a ContainerSite,
    pub installer: ImageInstaller<'a>,
}

impl ContainerMember<'_> {
    fn unit(&self) -> Option<SystemdMember<'_>> {
        self.container.unit.as_deref().map(|unit| SystemdMember { host: self.installer.host, site: self.site, unit })
    }

    /// The first arguments of every script (see `scripts/lib-engine.sh`).
    fn arguments(&self) -> [&str; 6] {
        let ContainerSite { image, unit, compose_file, name } = self.container;
        let [unit, compose_file, name] = [unit, compose_file, name].map(|value| value.as_deref().unwrap_or_default());
        [image.engine.word(), unit, compose_file, name, &self.site.binary, &self.site.data_dir]
    }

    async fn run(&self, script: Text, more: &[&str], deadline: Duration) -> Result<Response, RuntimeError> {
        run_script(self.installer.host, script, &[&self.arguments()[..], more].concat(), deadline).await
    }

    /// The planner refuses every plan that would get here.
    fn fixed_membership<T>(&self) -> Result<T, RuntimeError> {
        let rule = "starts a container, which quorate cannot add to a cluster or remove from one";
        Err(RuntimeError::Value { what: "file", value: self.site.binary.clone(), rule })
    }
}

#[async_trait]
impl MemberRuntime for ContainerMember<'_> {
    fn installer(&self) -> &dyn Installer {
        &self.installer
    }

    fn has_service_account(&self) -> bool {
        true
    }

    fn start_watch(&self, _ready_timeout: Duration) -> Duration {
        START_TIMEOUT
    }

    async fn is_running(&self, digest: Digest) -> Result<MemberNow, RuntimeError> {
        parse_state(&self.run(scripts::NOW_CONTAINER, &[digest.word()], MARGIN).await?)
    }

    /// A container can outlive its unit, so the engine always has the last word.
    async fn stop(&self, timeout: Duration, room: Room) -> Result<StopOutcome, RuntimeError> {
        let by_unit = match self.unit() {
            Some(unit) => Some(unit.stop(timeout, room).await?),
            None => None,
        };
        if let Some(alive @ StopOutcome::StillAlive { .. }) = by_unit {
            return Ok(alive);
        }
        let room = if by_unit.is_some() { Room::Whatever } else { room };
        let seconds = timeout.as_secs().max(1).to_string();
        let args = [seconds.as_str(), self.site.wal_dir.as_deref().unwrap_or_default(), room.word()];
        let by_engine = stopped(&self.run(scripts::STOP_CONTAINER, &args, timeout.saturating_add(MARGIN)).await?)?;
        Ok(by_unit.filter(|_| matches!(by_engine, StopOutcome::AlreadyStopped { .. })).unwrap_or(by_engine))
    }

    /// There is no process to watch until the engine has started it, so this waits for that, however short `watch` is.
    async fn start(&self, _watch: Duration) -> Result<StartOutcome, RuntimeError> {
        let args = [&START_TIMEOUT.as_secs().to_string(), LAST_LINES];
        started(&self.run(scripts::START_CONTAINER, &args, start_deadline(START_TIMEOUT)).await?)
    }

    async fn start_joining(&self, _more: &[String], _watch: Duration) -> Result<StartOutcome, RuntimeError> {
        self.fixed_membership()
    }

    async fn try_start(&self, trial: &super::Trial, timeout: Duration) -> Result<super::TrialOutcome, RuntimeError> {
        self.installer.try_start(self.site, trial, timeout).await
    }

    /// There is nothing to undo, because no member starts that way.
    async fn end_joining(&self) -> Result<(), RuntimeError> {
        Ok(())
    }

    async fn start_dependents(&self) -> Result<(), RuntimeError> {
        match self.unit() {
            Some(unit) => unit.start_dependents().await,
            None => Ok(()),
        }
    }

    async fn read_log(&self, cursor: &str, limit: u32) -> Result<LogLines, RuntimeError> {
        match self.unit().filter(|_| self.container.compose_file.is_none()) {
            Some(unit) => unit.read_log(cursor, limit).await,
            None => log::read_with(self.installer.host, scripts::LOG_CONTAINER, &self.arguments(), cursor, limit).await,
        }
    }

    async fn create(&self, _spec: &CreateSpec, _templates: &Templates) -> Result<(), RuntimeError> {
        self.fixed_membership()
    }

    async fn remove(&self) -> Result<(), RuntimeError> {
        self.fixed_membership()
    }

    async fn retire(
        &self,
        _at: DataPaths<'_>,
        _service: RetiredService,
        _id: &str,
    ) -> Result<Vec<String>, RuntimeError> {
        self.fixed_membership()
    }

    async fn enable(&self) -> Result<(), RuntimeError> {
        self.fixed_membership()
    }
}
