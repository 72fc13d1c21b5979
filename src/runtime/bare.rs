//! Containers that only their engine starts. Their file in the store is edited like any other, and a start first replaces the
//! container if it differs from that file.

use std::time::Duration;

use serde_json::{Value, json};

use super::Refusal;
use super::restart_timer::{SavedScript, timer_dir};
use crate::facts::inventory::Engine;
use crate::formats::bare_container::{Definition, Inspection, defined_by, listed_mounts};
use crate::host::{Command, Host};
use crate::runtime::response::run_script;
use crate::runtime::service::MARGIN;
use crate::runtime::{RuntimeError, scripts};
use crate::units::host_text::sanitize_line;
use crate::units::image;

const DEADLINE: Duration = Duration::from_secs(120);
const NO_RESTART: &str = "no";

/// Sends its input to Docker's API. The input stays open, because the daemon cancels a request whose sender has closed it.
const DOCKER_API: &str = r#"busy=$(mktemp) || exit
{ cat; while [ -e "$busy" ]; do sleep 0.1; done; } | { docker system dial-stdio; rm -f "$busy"; }"#;

const DOCKER_RECORD: &str =
    r#"cat -- "$(docker info --format '{{.DockerRootDir}}')/containers/$0/config.v2.json" || true"#;

/// Runs an engine from the directories that the host scripts also search.
const ENGINE: &str = r#"PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin; exec "$@""#;

pub(super) struct Bare<'a> {
    host: &'a Host,
    path: &'a str,
    engine: Engine,
    name: &'a str,
}

/// A container, and what its files say.
struct State {
    container: Inspection,
    /// The container with the mounts of its file.
    model: Inspection,
    wanted: Definition,
    /// Its own restart policy, which it lacks while it is disabled.
    policy: String,
}

impl<'a> Bare<'a> {
    /// Returns `None` unless the path is the file of a bare container.
    pub fn at(host: &'a Host, path: &'a str) -> Option<Self> {
        defined_by(path).map(|(engine, name)| Self { host, path, engine, name })
    }

    fn failure(&self, seen: &str) -> RuntimeError {
        let host = self.host.label().to_owned();
        let seen = sanitize_line(seen.trim());
        RuntimeError::Refused { host, operation: "replace the container", refusal: Refusal::Failed, seen }
    }

    async fn output(&self, words: &[&str], input: String) -> Result<Vec<u8>, RuntimeError> {
        let command = Command::new("sh", &[&["-c", ENGINE, "sh"], words].concat());
        self.output_of(command.stdin(input)).await
    }

    async fn output_of(&self, command: Command) -> Result<Vec<u8>, RuntimeError> {
        let output = self.host.run(&command.deadline(DEADLINE)).await?;
        if output.success() { Ok(output.stdout) } else { Err(self.failure(&String::from_utf8_lossy(&output.stderr))) }
    }

    async fn run(&self, args: &[&str]) -> Result<Vec<u8>, RuntimeError> {
        self.output(&[&[self.engine.word()], args].concat(), String::new()).await
    }

    async fn inspect(&self, name: &str) -> Result<Option<Inspection>, RuntimeError> {
        let mut container = match self.run(&["container", "inspect", "--", name]).await {
            Ok(json) => Inspection::parse(&json).ok_or_else(|| self.failure("inspect printed no container"))?,
            Err(RuntimeError::Refused { .. }) => return Ok(None),
            Err(error) => return Err(error),
        };
        container.set_image(&self.run(&["image", "inspect", "--", container.image_id()]).await?);
        Ok(Some(container))
    }

    fn successor(&self) -> String {
        format!("{}.quorate-new", self.name)
    }

    /// Returns what [`Self::create_from`] needs.
    pub async fn describe(&self) -> Result<String, RuntimeError> {
        let container = self.inspect(self.name).await?.ok_or_else(|| self.failure("the container is gone"))?;
        Ok(json!(container).to_string())
    }

    /// Creates the container without starting it, unless it exists.
    pub async fn create_from(&self, description: &str) -> Result<(), RuntimeError> {
        if self.inspect(self.name).await?.is_some() {
            return Ok(());
        }
        let model: Inspection =
            crate::erased::json::from_str(description).map_err(|_| self.failure("its record is invalid"))?;
        self.create(&model, &model.definition(), (self.name, &model.restart_policy())).await
    }

    /// Returns the script with which a restart timer finds out which container the member has.
    pub async fn check_for_timer(&self) -> Result<SavedScript, RuntimeError> {
        let State { container, policy, .. } = self.state().await?;
        let args = [&timer_dir(self.host)?, self.engine.word(), self.name, container.id(), &policy];
        Ok(SavedScript::new(scripts::CHECK_BARE, &args))
    }

    /// Writes the file, unless it was written for this container.
    pub async fn write_definition(&self) -> Result<(), RuntimeError> {
        self.state().await.map(drop)
    }

    async fn state(&self) -> Result<State, RuntimeError> {
        let mut container = self.inspect(self.name).await?;
        if container.is_none() {
            // A replacement may have been interrupted between its renames.
            let _ = self.run(&["rename", &self.successor(), self.name]).await;
            container = self.inspect(self.name).await?;
        }
        let container = container.ok_or_else(|| self.failure(&format!("there is no container {}", self.name)))?;
        let args = [self.path, container.id(), &container.definition().render(self.name)];
        let response = run_script(self.host, scripts::DEFINE_BARE, &args, MARGIN).await?;
        let text = base64::Engine::decode(&base64::engine::general_purpose::STANDARD, response.all("text").concat());
        let text = text.ok().and_then(|text| String::from_utf8(text).ok()).unwrap_or_default();
        let model = container.with_mounts(&listed_mounts(&text, self.name));
        let wanted = Definition::parse(&text, self.name);
        let wanted = wanted.ok_or_else(|| self.failure(&format!("{} is not valid; remove it", self.path)))?;
        let saved = response.get("policy").filter(|policy| !policy.is_empty());
        Ok(State { policy: saved.map_or_else(|| container.restart_policy(), str::to_owned), container, model, wanted })
    }

    /// Records the containers that the file stands for, and a restart policy that they may lack.
    async fn record(&self, ids: &[&str], policy: &str) -> Result<(), RuntimeError> {
        run_script(self.host, scripts::RECORD_BARE, &[self.path, &ids.join(" "), policy], MARGIN).await.map(drop)
    }

    /// Gives a stopped container what its file says, and its own restart policy.
    pub async fn update(&self) -> Result<(), RuntimeError> {
        let state = self.state().await?;
        if state.container.is_running() { Ok(()) } else { self.change(&state, &state.wanted, &state.policy).await }
    }

    /// Keeps the engine from starting the container at boot.
    pub async fn disable(&self) -> Result<(), RuntimeError> {
        let state = self.state().await?;
        self.change(&state, &state.container.definition(), NO_RESTART).await
    }

    async fn change(&self, state: &State, wanted: &Definition, policy: &str) -> Result<(), RuntimeError> {
        let old = &state.container;
        let is_docker = self.engine == Engine::Docker;
        let mut id = old.id().to_owned();
        let is_as_wanted = old.definition() == *wanted && old.mounts() == state.model.mounts();
        if is_as_wanted && old.restart_policy() == policy {
            return Ok(());
        }
        self.record(&[&id], &state.policy).await?;
        // podman cannot change a restart policy before 5.1.
        if !is_as_wanted || !is_docker {
            id = self.replace(state, wanted, policy).await?;
        }
        if is_docker {
            self.run(&["update", &format!("--restart={policy}"), &id]).await?;
        }
        self.record(&[&id], if policy == state.policy { "" } else { &state.policy }).await
    }

    /// Returns the ID of the new container. If the image changes, the old one stays under another name, and never starts by itself.
    async fn replace(&self, state: &State, wanted: &Definition, policy: &str) -> Result<String, RuntimeError> {
        let old = &state.container;
        let successor = self.successor();
        let kept_name = |it: &Definition| format!("{}.quorate-{}", self.name, image::tag(&it.image).unwrap_or("old"));
        let _ = self.run(&["rm", "--", &successor]).await;
        let kept = if self.engine == Engine::Docker { self.inspect(&kept_name(wanted)).await? } else { None };
        match kept.filter(|kept| kept.definition() == *wanted && kept.runs_like(&state.model)) {
            Some(kept) => drop(self.run(&["rename", kept.id(), &successor]).await?),
            None => self.create(&state.model, wanted, (&successor, policy)).await?,
        }
        let new = self.inspect(&successor).await?.filter(|new| new.mounts() == state.model.mounts());
        let new = new.ok_or_else(|| self.failure("the new container would not have the mounts of the old one"))?;
        self.record(&[old.id(), new.id()], &state.policy).await?;
        let previous = old.definition();
        let name = kept_name(&old.definition());
        let keeps_old = previous.image != wanted.image;
        if keeps_old {
            let _ = self.run(&["rm", "--", &name]).await;
        }
        if keeps_old && self.engine == Engine::Docker {
            self.run(&["update", "--restart=no", old.id()]).await?;
            self.run(&["rename", old.id(), &name]).await?;
        } else {
            if keeps_old {
                self.create(old, &previous, (&name, NO_RESTART)).await?;
            }
            self.run(&["rm", "--", old.id()]).await?;
        }
        self.run(&["rename", &successor, self.name]).await?;
        Ok(new.id().to_owned())
    }

    async fn create(
        &self,
        model: &Inspection,
        wanted: &Definition,
        (name, policy): (&str, &str),
    ) -> Result<(), RuntimeError> {
        if self.engine == Engine::Docker {
            let (body, networks) = model.docker_request(wanted, &self.stored_by_docker(model).await?);
            self.post(&format!("/containers/create?name={name}"), &body).await?;
            for (network, endpoint) in networks {
                let path = format!(
                    "/networks/{}/connect",
                    url::form_urlencoded::byte_serialize(network.as_bytes()).collect::<String>()
                );
                self.post(&path, &json!({ "Container": name, "EndpointConfig": endpoint })).await?;
            }
            return Ok(());
        }
        // Unlike Docker, podman refuses a missing directory, and a member that has lost its data must still be disabled.
        for mount in model.mounts().iter().filter(|mount| mount.source.starts_with('/')) {
            self.output_of(Command::make_missing_dir(&mount.source)).await?;
        }
        let unknown = || self.failure("podman does not know the command that created it");
        let (arguments, variables) = model.podman_arguments(wanted, (name, policy)).ok_or_else(unknown)?;
        let words: Vec<&str> = ["podman"].into_iter().chain(arguments.iter().map(String::as_str)).collect();
        self.output(&words, variables).await.map(drop)
    }

    /// Returns the daemon's record of a container, or null if this account cannot read it.
    async fn stored_by_docker(&self, container: &Inspection) -> Result<Value, RuntimeError> {
        let record = self.output(&["sh", "-c", DOCKER_RECORD, container.id()], String::new()).await?;
        Ok(serde_json::from_slice(&record).unwrap_or_default())
    }

    async fn post(&self, path: &str, body: &Value) -> Result<(), RuntimeError> {
        let body = body.to_string();
        let request = format!(
            "POST {path} HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        let response = String::from_utf8_lossy(&self.output(&["sh", "-c", DOCKER_API], request).await?).into_owned();
        match response.split(' ').nth(1) {
            Some("200" | "201") => Ok(()),
            _ => Err(self.failure(&format!(
                "Docker refused {path}: {}",
                response.trim().lines().last().unwrap_or("no response")
            ))),
        }
    }
}
