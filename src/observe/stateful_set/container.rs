//! Works out the variables, options and mounted files of a container, from the objects that its pod refers to.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use k8s_openapi::api::core::v1::{ConfigMap, Container, EnvVar, KeyToPath, Pod, Secret, Volume};

use crate::facts::inventory::OptionFact;
use crate::formats::config_file;
use crate::formats::options::Sources;
use crate::knowledge::Knowledge;
use crate::kubernetes::{KubeError, Namespace, SetPod};

type Texts = BTreeMap<String, String>;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Object {
    Secret(String),
    ConfigMap(String),
}

/// An object that a volume shows as files.
struct Projection<'a> {
    object: Object,
    /// Without these, each key is a file.
    items: Option<&'a [KeyToPath]>,
}

pub(super) struct ContainerView<'a> {
    namespace: &'a Namespace,
    pod: Arc<Pod>,
    container: Container,
    variables: Texts,
    objects: BTreeMap<Object, Texts>,
}

impl<'a> ContainerView<'a> {
    pub async fn read(namespace: &'a Namespace, of_set: &SetPod) -> Result<Self, KubeError> {
        let pod: Arc<Pod> = Arc::new(serde_json::from_value(of_set.json.clone())?);
        let container: Container = serde_json::from_value(of_set.etcd().clone())?;
        let variables = pod.metadata.name.iter().map(|name| ("HOSTNAME".to_owned(), name.clone())).collect();
        let mut view = Self { namespace, pod, container: container.clone(), variables, objects: BTreeMap::new() };
        for source in container.env_from.iter().flatten() {
            let secret = source.secret_ref.as_ref().map(|secret| Object::Secret(secret.name.clone()));
            let config_map = source.config_map_ref.as_ref().map(|map| Object::ConfigMap(map.name.clone()));
            let Some(object) = secret.or(config_map) else { continue };
            let prefix = source.prefix.as_deref().unwrap_or_default();
            let texts = view.texts_of(object).await?;
            view.variables.extend(texts.into_iter().map(|(name, value)| (format!("{prefix}{name}"), value)));
        }
        for variable in container.env.iter().flatten() {
            if let Some(value) = view.value_of(variable).await? {
                view.variables.insert(variable.name.clone(), value);
            }
        }
        Ok(view)
    }

    pub fn variable(&self, name: &str) -> Option<String> {
        self.variables.get(name).filter(|value| !value.is_empty()).cloned()
    }

    pub fn secrets_read(&self) -> BTreeSet<String> {
        let name = |object: &Object| if let Object::Secret(name) = object { Some(name.clone()) } else { None };
        self.objects.keys().filter_map(name).collect()
    }

    /// Returns etcd's arguments and variables, without the variables of start scripts.
    pub fn sources(&self, knowledge: &Knowledge) -> Sources {
        let words = self.container.command.iter().chain(&self.container.args).flatten();
        let words: Vec<String> = words.map(|word| expand(word, &self.variables)).collect();
        let is_known = |option: &str| knowledge.flag(&option.to_ascii_lowercase().replace('_', "-")).is_some();
        let mut variables = self.variables.clone();
        variables.retain(|name, _| name == "ETCD_UNSUPPORTED_ARCH" || name.strip_prefix("ETCD_").is_some_and(is_known));
        Sources { args: etcd_arguments(&words), environment: Vec::from_iter(variables) }
    }

    /// Returns the options in effect. That leaves out the variables of start scripts, such as passwords, and the values
    /// that only a script can compute.
    pub async fn options(&mut self, knowledge: &Knowledge) -> Result<Vec<OptionFact>, KubeError> {
        let sources = self.sources(knowledge);
        let text = match sources.config_file(None, knowledge) {
            Some(path) => self.file(&path).await?,
            None => None,
        };
        let entries = text.and_then(|text| config_file::parse(&text).ok());
        let config = entries.map(|entries| config_file::options(&entries, None, knowledge));
        let mut options = sources.options(config, knowledge);
        options.retain(|option| option.effective && knowledge.flag(&option.name).is_some());
        options.retain(|option| !option.value.contains(['$', '`']));
        Ok(options)
    }

    /// Returns `None` unless a Secret or a ConfigMap is mounted at the path.
    pub async fn file(&mut self, path: &str) -> Result<Option<String>, KubeError> {
        let mounts = self.container.volume_mounts.iter().flatten();
        let above = mounts.filter_map(|mount| Some((mount, Path::new(path).strip_prefix(&mount.mount_path).ok()?)));
        let Some((mount, rest)) = above.max_by_key(|(mount, _)| mount.mount_path.len()) else { return Ok(None) };
        let from_expression = mount.sub_path_expr.as_ref().map(|expression| expand(expression, &self.variables));
        let in_volume = Path::new(&from_expression.or(mount.sub_path.clone()).unwrap_or_default()).join(rest);
        let pod = self.pod.clone();
        let mut volumes = pod.spec.iter().flat_map(|spec| spec.volumes.iter().flatten());
        let Some(volume) = volumes.find(|volume| volume.name == mount.name) else { return Ok(None) };
        for Projection { object, items } in projections(volume) {
            let key = match items {
                Some(items) => items.iter().find(|item| Path::new(&item.path) == in_volume).map(|item| &*item.key),
                None => in_volume.components().as_path().to_str(),
            };
            if let Some(key) = key
                && let Some(text) = self.texts_of(object).await?.remove(key)
            {
                return Ok(Some(text));
            }
        }
        Ok(None)
    }

    async fn value_of(&mut self, variable: &EnvVar) -> Result<Option<String>, KubeError> {
        let Some(source) = &variable.value_from else {
            return Ok(Some(expand(variable.value.as_deref().unwrap_or_default(), &self.variables)));
        };
        if let Some(map) = &source.config_map_key_ref {
            return Ok(self.texts_of(Object::ConfigMap(map.name.clone())).await?.remove(&map.key));
        }
        // Other Secrets are not needed, so the Role need not name them.
        if let Some(secret) = source.secret_key_ref.as_ref().filter(|_| variable.name.starts_with("ETCD")) {
            return Ok(self.texts_of(Object::Secret(secret.name.clone())).await?.remove(&secret.key));
        }
        Ok(match source.field_ref.as_ref().map(|field| field.field_path.as_str()) {
            Some("metadata.name") => self.pod.metadata.name.clone(),
            Some("metadata.namespace") => self.pod.metadata.namespace.clone(),
            Some("status.podIP") => {
                let address = self.pod.status.as_ref().and_then(|status| status.pod_ip.as_deref());
                // A trial start needs some address for a pod that does not exist yet.
                Some(address.unwrap_or("127.0.0.1").to_owned())
            }
            _ => None,
        })
    }

    /// An object that does not exist is empty, because it may be optional.
    async fn texts_of(&mut self, object: Object) -> Result<Texts, KubeError> {
        if let Some(texts) = self.objects.get(&object) {
            return Ok(texts.clone());
        }
        let texts: Texts = match &object {
            Object::ConfigMap(name) => {
                self.namespace.get::<ConfigMap>(name).await?.and_then(|map| map.data).unwrap_or_default()
            }
            Object::Secret(name) => {
                let data = self.namespace.get::<Secret>(name).await?.and_then(|secret| secret.data).unwrap_or_default();
                data.into_iter().filter_map(|(key, bytes)| Some((key, String::from_utf8(bytes.0).ok()?))).collect()
            }
        };
        self.objects.insert(object, texts.clone());
        Ok(texts)
    }
}

fn projections(volume: &Volume) -> Vec<Projection<'_>> {
    let mut found = Vec::new();
    let mut add = |object, items| found.push(Projection { object, items });
    if let Some(secret) = &volume.secret {
        add(Object::Secret(secret.secret_name.clone().unwrap_or_default()), secret.items.as_deref());
    }
    if let Some(map) = &volume.config_map {
        add(Object::ConfigMap(map.name.clone()), map.items.as_deref());
    }
    for source in volume.projected.iter().flat_map(|projected| projected.sources.iter().flatten()) {
        if let Some(secret) = &source.secret {
            add(Object::Secret(secret.name.clone()), secret.items.as_deref());
        }
        if let Some(map) = &source.config_map {
            add(Object::ConfigMap(map.name.clone()), map.items.as_deref());
        }
    }
    found
}

/// Replaces `$(NAME)` as the kubelet does, and `${NAME}` as a start script would.
fn expand(text: &str, variables: &Texts) -> String {
    let mut expanded = text.to_owned();
    for (name, value) in variables {
        expanded = expanded.replace(&format!("$({name})"), value).replace(&format!("${{{name}}}"), value);
    }
    expanded
}

/// Finds etcd's arguments in a command, which may be a shell with a script that ends by running etcd.
fn etcd_arguments(command: &[String]) -> Vec<String> {
    let is_etcd = |word: &str| word.rsplit('/').next() == Some("etcd");
    let is_option = |word: &str| word.starts_with('-');
    let after_etcd = |words: &[String]| {
        let position = words.windows(2).position(|pair| is_etcd(&pair[0]) && is_option(&pair[1]))?;
        Some(words[position + 1..].to_vec())
    };
    // The image's entry point is the program.
    if command.first().is_some_and(|word| word.starts_with("--")) {
        return command.to_vec();
    }
    let in_script = || {
        let script = command.join("\n").replace("\\\n", " ").replace(['"', '\''], "");
        script.lines().rev().find_map(|line| after_etcd(&Vec::from_iter(line.split_whitespace().map(str::to_owned))))
    };
    after_etcd(command).or_else(|| in_script().map(without_computed)).unwrap_or_default()
}

/// Drops the options whose values only the script knows.
fn without_computed(words: Vec<String>) -> Vec<String> {
    let options = words.chunk_by(|_, next| !next.starts_with("--"));
    options.filter(|option| option.iter().all(|word| !word.contains(['$', '`']))).flatten().cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_arguments_are_found_behind_a_program_an_entry_point_or_a_script() {
        let variables = Texts::from([("POD".to_owned(), "kv-0".to_owned())]);
        for command in [
            &["/usr/local/bin/etcd", "--data-dir", "/var/lib/etcd", "--name=$(POD)"][..],
            &["--data-dir", "/var/lib/etcd", "--name=$(POD)"],
            &["sh", "-ec", "etcd --version\nexec etcd --data-dir /var/lib/etcd \\\n  --name=\"${POD}\"\n"],
        ] {
            let words: Vec<String> = command.iter().map(|word| expand(word, &variables)).collect();
            assert_eq!(etcd_arguments(&words), ["--data-dir", "/var/lib/etcd", "--name=kv-0"]);
        }
    }
}
