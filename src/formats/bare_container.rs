//! A container that only its engine starts: what `inspect` reports of it, and how to create another like it.
//!
//! It has no file to edit, so quorate keeps one in its store with the parts that it may change. That has the form of a Compose
//! file, and the same edits apply.

use serde_json::{Map, Value, json};

use super::run_command::{DeclaredMount, RunCommand, RunOption};
use crate::erased::Order as _;
use crate::facts::inventory::{Engine, PublishedPort};
use crate::units::is_secret;
use crate::yaml::Node;

const SUFFIX: &str = ".quorate-container";

pub(crate) fn definition_path(store: &str, engine: Engine, name: &str) -> String {
    format!("{store}/containers/{name}.{}{SUFFIX}", engine.word())
}

/// The inverse of [`definition_path`].
pub(crate) fn defined_by(path: &str) -> Option<(Engine, &str)> {
    let (name, word) = path.rsplit('/').next()?.strip_suffix(SUFFIX)?.rsplit_once('.')?;
    Some(([Engine::Docker, Engine::Podman].into_iter().find(|engine| engine.word() == word)?, name))
}

/// Returns the mounts in a container's file. They take the place of those that it has at the same paths.
pub(crate) fn listed_mounts(text: &str, name: &str) -> Vec<DeclaredMount> {
    let Ok(root) = Node::parse(text) else { return Vec::new() };
    let volumes = root.get("services").get(name).get("volumes").items();
    let pairs = volumes.filter_map(|volume| volume.text()?.split_once(':'));
    pairs.map(|(source, inner)| DeclaredMount { source: source.to_owned(), inner: inner.to_owned() }).collect()
}

/// What a container is given. Whatever its image supplies is left out, so that a new image can supply its own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Definition {
    pub image: String,
    pub entrypoint: Vec<String>,
    pub command: Vec<String>,
    /// etcd's variables, sorted, without secrets.
    pub environment: Vec<String>,
}

impl Definition {
    pub fn parse(text: &str, name: &str) -> Option<Self> {
        let root = Node::parse(text).ok()?;
        let service = root.get("services").get(name);
        let list = |key| service.get(key).items().filter_map(Node::text).map(str::to_owned).collect::<Vec<_>>();
        let mut environment = list("environment");
        environment.order();
        let image = service.get("image").text()?.to_owned();
        Some(Self { image, entrypoint: list("entrypoint"), command: list("command"), environment })
    }

    pub fn render(&self, name: &str) -> String {
        let mut text = format!("services:\n  {}:\n    image: {}\n", json!(name), json!(self.image));
        for (key, list) in
            [("entrypoint", &self.entrypoint), ("command", &self.command), ("environment", &self.environment)]
        {
            text.extend(list.first().map(|_| format!("    {key}:\n")));
            text.extend(list.iter().map(|item| format!("      - {}\n", json!(item))));
        }
        text
    }
}

/// The output of `inspect` for a container and for its image.
#[derive(Debug, Clone, Default, serde::Serialize, serde::Deserialize)]
pub(crate) struct Inspection {
    container: Value,
    image: Value,
}

/// podman 4 reports an entrypoint as one string.
fn words(value: &Value) -> Vec<String> {
    let items = value.as_array().into_iter().flatten().filter_map(Value::as_str);
    items.chain(value.as_str().unwrap_or_default().split_whitespace()).map(str::to_owned).collect()
}

/// Returns podman's command with `bind` in the place of any mount at `inner`.
fn with_volume(mut command: Vec<String>, inner: &str, bind: &str) -> Option<Vec<String>> {
    let verb = command.iter().position(|word| word == "run" || word == "create")?;
    "run".clone_into(&mut command[verb]);
    let run = RunCommand::parse(&command)?;
    let is_replaced =
        |option: &&RunOption<'_>| option.mount().is_some_and(|mount| mount.inner.trim_end_matches('/') == inner);
    let replaced = run.options.iter().find(is_replaced).map_or(verb + 1..verb + 1, |it| it.at..it.value_at + 1);
    command.splice(replaced, [format!("--volume={bind}")]);
    Some(command)
}

fn is_option(variable: &str) -> bool {
    variable.starts_with("ETCD_") && !is_secret(variable.split('=').next().unwrap_or_default())
}

impl Inspection {
    pub fn parse(container: &[u8]) -> Option<Self> {
        let container = serde_json::from_slice::<Value>(container).ok()?.get_mut(0)?.take();
        Some(Self { container, image: Value::Null })
    }

    pub fn set_image(&mut self, image: &[u8]) {
        self.image = serde_json::from_slice::<Value>(image).unwrap_or_default()[0].clone();
    }

    fn text(&self, pointer: &str) -> &str {
        self.container.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
    }

    /// Returns the free text that the user has given the container, as the lines of a command. Its image's own is left out.
    pub fn given_values(&self) -> String {
        let mut lines = Vec::new();
        for pointer in ["/Config/Env", "/Config/Entrypoint", "/Config/Cmd", "/Config/Healthcheck/Test"] {
            let of_image = self.image.pointer(pointer).map(words).unwrap_or_default();
            let own = self.container.pointer(pointer).map(words).unwrap_or_default();
            // The engine itself sets these.
            let is_given = |word: &String| {
                !of_image.contains(word) && !["HOSTNAME=", "TERM=", "container="].iter().any(|it| word.starts_with(it))
            };
            lines.push(own.into_iter().filter(is_given).collect::<Vec<_>>().join(" "));
        }
        for pointer in ["/Config/Labels", "/HostConfig/LogConfig/Config"] {
            let of_image = self.image.pointer(pointer);
            let own = self.container.pointer(pointer).and_then(Value::as_object).into_iter().flatten();
            let given = own.filter(|(key, value)| of_image.and_then(|all| all.get(key)) != Some(value));
            lines.extend(given.map(|(key, value)| format!("{key}={value}")));
        }
        lines.join("\n")
    }

    pub fn id(&self) -> &str {
        self.text("/Id")
    }

    pub fn image_id(&self) -> &str {
        self.text("/Image")
    }

    pub fn is_running(&self) -> bool {
        self.container["State"]["Running"] == true
    }

    pub fn is_removed_at_stop(&self) -> bool {
        self.container["HostConfig"]["AutoRemove"] == true
    }

    pub fn working_dir(&self) -> Option<&str> {
        Some(self.text("/Config/WorkingDir")).filter(|dir| !dir.is_empty())
    }

    /// The value of `--restart`.
    pub fn restart_policy(&self) -> String {
        let policy = &self.container["HostConfig"]["RestartPolicy"];
        match (policy["Name"].as_str().unwrap_or_default(), policy["MaximumRetryCount"].as_u64().unwrap_or_default()) {
            ("", _) => "no".to_owned(),
            (name, 0) => name.to_owned(),
            (name, retries) => format!("{name}:{retries}"),
        }
    }

    /// Sorted, and without anonymous volumes, which a new container does not get.
    pub fn mounts(&self) -> Vec<DeclaredMount> {
        let is_anonymous = |name: &str| name.len() == 64 && name.bytes().all(|byte| byte.is_ascii_hexdigit());
        let mut mounts = DeclaredMount::of_inspection(&self.container["Mounts"]);
        mounts.retain(|mount| !is_anonymous(&mount.source));
        mounts.order_by(|one, other| one.inner.cmp(&other.inner));
        mounts
    }

    /// Returns a container like this one, with the [`listed_mounts`].
    pub fn with_mounts(&self, listed: &[DeclaredMount]) -> Self {
        let mut changed = self.clone();
        let own = self.mounts();
        listed.iter().filter(|mount| !own.contains(mount)).for_each(|mount| changed.set_mount(mount));
        changed
    }

    fn set_mount(&mut self, DeclaredMount { source, inner }: &DeclaredMount) {
        let is_inner = |path: &str| path.trim_end_matches('/') == inner;
        let mut all = self.container["Mounts"].as_array().into_iter().flatten();
        let mode = all.find(|mount| mount["Destination"] == *inner).and_then(|mount| mount["Mode"].as_str());
        let bind = [source, inner, mode.filter(|mode| !mode.is_empty()).unwrap_or("z")].join(":");
        for (pointer, key) in [("/Mounts", "Destination"), ("/HostConfig/Mounts", "Target")] {
            if let Some(Value::Array(mounts)) = self.container.pointer_mut(pointer) {
                mounts.retain(|mount| !mount[key].as_str().is_some_and(is_inner));
            }
        }
        if let Some(Value::Array(mounts)) = self.container.get_mut("Mounts") {
            mounts.push(json!({ "Source": source, "Destination": inner }));
        }
        let mut binds = words(&self.container["HostConfig"]["Binds"]);
        binds.retain(|other| !other.split(':').nth(1).is_some_and(is_inner));
        binds.push(bind.clone());
        if let Some(slot) = self.container.pointer_mut("/HostConfig/Binds") {
            *slot = json!(binds);
        }
        if let Some(slot) = self.container.pointer_mut("/Config/CreateCommand")
            && let Some(command) = with_volume(words(slot), inner, &bind)
        {
            *slot = json!(command);
        }
    }

    /// Returns `None` if the container uses the host's network.
    pub fn ports(&self) -> Option<Vec<PublishedPort>> {
        let port = |(inner, bindings): (&String, &Value)| {
            let address = bindings[0]["HostIp"].as_str().unwrap_or_default().to_owned();
            let port = bindings[0]["HostPort"].as_str()?.parse().ok()?;
            Some(PublishedPort { inner: inner.strip_suffix("/tcp")?.parse().ok()?, address, port })
        };
        let bindings = self.container["HostConfig"]["PortBindings"].as_object().into_iter().flatten();
        (self.text("/HostConfig/NetworkMode") != "host").then(|| bindings.filter_map(port).collect())
    }

    fn own_variables(&self) -> impl Iterator<Item = String> {
        let of_image = words(&self.image["Config"]["Env"]);
        words(&self.container["Config"]["Env"]).into_iter().filter(move |variable| !of_image.contains(variable))
    }

    pub fn definition(&self) -> Definition {
        let own =
            |key| Some(words(&self.container["Config"][key])).filter(|own| *own != words(&self.image["Config"][key]));
        let entrypoint = own("Entrypoint");
        // An entrypoint drops the image's command.
        let command = if entrypoint.is_some() { Some(words(&self.container["Config"]["Cmd"])) } else { own("Cmd") };
        let mut environment: Vec<String> = self.own_variables().filter(|variable| is_option(variable)).collect();
        environment.order();
        let image = self.text("/Config/Image").to_owned();
        Definition {
            image,
            entrypoint: entrypoint.unwrap_or_default(),
            command: command.unwrap_or_default(),
            environment,
        }
    }

    fn variables_for(&self, wanted: &Definition) -> Vec<String> {
        self.own_variables().filter(|variable| !is_option(variable)).chain(wanted.environment.iter().cloned()).collect()
    }

    /// Whether both have the same mounts, ports, limits and networks.
    pub fn runs_like(&self, other: &Self) -> bool {
        let host = |it: &Self| {
            let entries = it.container["HostConfig"].as_object().into_iter().flatten();
            entries
                .filter(|(key, _)| *key != "RestartPolicy")
                .map(|(key, value)| (key.clone(), value.clone()))
                .collect::<Vec<_>>()
        };
        host(self) == host(other)
            && self.own_variables().filter(|it| !is_option(it)).eq(other.own_variables().filter(|it| !is_option(it)))
    }

    /// Returns the body of Docker's `containers/create`, and the further networks with the bodies that connect to them.
    /// `stored` is the daemon's own record of the container, or null.
    pub fn docker_request(&self, wanted: &Definition, stored: &Value) -> (Value, Vec<(String, Value)>) {
        let short_id = self.id().get(..12).unwrap_or_default();
        let mut config = self.container["Config"].as_object().cloned().unwrap_or_default();
        config.retain(|key, value| self.image["Config"][key] != *value && (key != "Hostname" || *value != short_id));
        for (key, value) in &mut config {
            if key != "Healthcheck"
                && let Some(entries) = value.as_object_mut()
            {
                entries.retain(|name, own| self.image["Config"][key].get(name) != Some(own));
            }
        }
        let list = |list: &[String]| if list.is_empty() { Value::Null } else { json!(list) };
        let attached = self.container["NetworkSettings"]["Networks"].as_object().into_iter().flatten();
        let mut networks: Vec<(String, Value)> =
            attached.map(|(name, _)| (name.clone(), self.endpoint_request(name, stored))).collect();
        // Before Docker 25, a container is created with one network.
        let mode = self.main_network();
        let first = networks.iter().position(|(name, _)| *name == mode).unwrap_or_default();
        let first: Map<String, Value> = (first < networks.len()).then(|| networks.remove(first)).into_iter().collect();
        let mut body = Value::Object(config);
        body["Image"] = json!(wanted.image);
        body["Entrypoint"] = list(&wanted.entrypoint);
        body["Cmd"] = list(&wanted.command);
        body["Env"] = json!(self.variables_for(wanted));
        body["HostConfig"] = self.container["HostConfig"].clone();
        body["NetworkingConfig"] = json!({ "EndpointsConfig": first });
        (body, networks)
    }

    fn main_network(&self) -> &str {
        match self.text("/HostConfig/NetworkMode") {
            "default" => "bridge",
            name => name,
        }
    }

    /// Returns what the container was given for one network, without what Docker has generated.
    fn endpoint_request(&self, network: &str, stored: &Value) -> Value {
        let endpoint = &self.container["NetworkSettings"]["Networks"][network];
        let mut request = json!({});
        for key in ["IPAMConfig", "Links", "DriverOpts", "GwPriority"] {
            request[key] = endpoint[key].clone();
        }
        let mut aliases = words(&endpoint["Aliases"]);
        aliases.retain(|alias| Some(alias.as_str()) != self.id().get(..12));
        if !aliases.is_empty() {
            request["Aliases"] = json!(aliases);
        }
        // The address in `inspect` may be a generated one, which another container can get next. Docker 25 and later store
        // the configured one for each network. Older ones have only that of the main network.
        let of_network = stored["NetworkSettings"]["Networks"][network]["DesiredMacAddress"].as_str();
        let of_container = (network == self.main_network()).then(|| self.text("/Config/MacAddress"));
        if let Some(address) = of_network.into_iter().chain(of_container).find(|address| !address.is_empty()) {
            request["MacAddress"] = json!(address);
        }
        request
    }

    /// Whether [`Self::podman_arguments`] can repeat its creation.
    pub fn has_create_command(&self) -> bool {
        self.podman_arguments(&self.definition(), ("", "")).is_some()
    }

    /// Returns the arguments that make podman create a container like this one, and the variables that it reads from its input.
    pub fn podman_arguments(&self, wanted: &Definition, (name, policy): (&str, &str)) -> Option<(Vec<String>, String)> {
        const REPLACED: [&str; 9] =
            ["name", "restart", "entrypoint", "e", "env", "env-file", "detach", "cidfile", "pull"];
        let mut old = words(&self.container["Config"]["CreateCommand"]);
        let verb = old.iter().position(|word| word == "run" || word == "create")?;
        "run".clone_into(&mut old[verb]);
        let run = RunCommand::parse(&old)?;
        let mut arguments = ["create", "--env-file=/dev/stdin"].map(str::to_owned).to_vec();
        arguments.extend([format!("--name={name}"), format!("--restart={policy}")]);
        for (at, word) in old.iter().enumerate().take(run.image_at).skip(verb + 1) {
            match run.options.iter().find(|option| (option.at..=option.value_at).contains(&at)) {
                Some(option) if at != option.at || REPLACED.contains(&option.name) => {}
                Some(option) if option.name.len() == 1 => {
                    arguments.extend([format!("-{}", option.name), option.value.to_owned()])
                }
                Some(option) => arguments.push(format!("--{}={}", option.name, option.value)),
                None if word.starts_with("--") => {
                    arguments.extend((!["--detach", "--replace", "--"].contains(&word.as_str())).then(|| word.clone()))
                }
                None => arguments
                    .extend(word[1..].chars().filter(|switch| *switch != 'd').map(|switch| format!("-{switch}"))),
            }
        }
        arguments.extend(wanted.entrypoint.first().map(|_| format!("--entrypoint={}", json!(wanted.entrypoint))));
        arguments.extend([wanted.image.clone()].into_iter().chain(wanted.command.iter().cloned()));
        let variables = self.variables_for(wanted).into_iter().filter(|variable| !variable.starts_with("HOSTNAME="));
        let variables: Vec<String> = variables.collect();
        variables.iter().all(|variable| !variable.contains('\n')).then(|| (arguments, variables.join("\n") + "\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(config: &Value, stored: &Value) -> (Value, Vec<(String, Value)>) {
        let container = json!({
            "Config": config,
            "HostConfig": { "NetworkMode": "shop_default" },
            "NetworkSettings": { "Networks": {
                "backend": { "MacAddress": "02:42:ac:11:00:08", "GwPriority": -1 },
                "shop_default": { "MacAddress": "", "GwPriority": 10 },
            } },
        });
        let inspection = Inspection { container, image: Value::Null };
        inspection.docker_request(&inspection.definition(), stored)
    }

    #[test]
    fn a_new_container_keeps_configured_mac_addresses_and_gateway_priorities() {
        let stored = json!({ "NetworkSettings": { "Networks": {
            "backend": { "DesiredMacAddress": "" },
            "shop_default": { "DesiredMacAddress": "02:00:00:00:00:01" },
        } } });
        let before_docker_25 = request(&json!({ "MacAddress": "02:00:00:00:00:01" }), &Value::Null);
        for (body, others) in [request(&json!({}), &stored), before_docker_25] {
            let main = &body["NetworkingConfig"]["EndpointsConfig"]["shop_default"];
            assert_eq!((&main["MacAddress"], &main["GwPriority"]), (&json!("02:00:00:00:00:01"), &json!(10)));
            let (_, backend) = &others[0];
            assert_eq!((&backend["MacAddress"], &backend["GwPriority"]), (&Value::Null, &json!(-1)));
        }
    }
}
