//! Works out the variables, options and mounted files of a container, from the objects that its pod refers to.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::started::Defined;
use crate::facts::inventory::OptionFact;
use crate::formats::config_file;
use crate::formats::options::Sources;
use crate::knowledge::Knowledge;
use crate::kubernetes::fields::{ConfigSource, ValueSource, Variable, expand};
use crate::kubernetes::{KubeError, Namespace, SetPod};

type Texts = BTreeMap<String, String>;

pub(super) struct ContainerView<'a> {
    namespace: &'a Namespace,
    pod: &'a SetPod,
    variables: Texts,
    objects: BTreeMap<ConfigSource, Texts>,
}

impl<'a> ContainerView<'a> {
    pub async fn read(namespace: &'a Namespace, pod: &'a SetPod) -> Result<Self, KubeError> {
        Self::with_objects(namespace, pod, BTreeMap::new()).await
    }

    /// Does not read the same objects again.
    pub async fn of_successor<'p>(&self, pod: &'p SetPod) -> Result<ContainerView<'p>, KubeError>
    where
        'a: 'p,
    {
        ContainerView::with_objects(self.namespace, pod, self.objects.clone()).await
    }

    async fn with_objects(
        namespace: &'a Namespace,
        pod: &'a SetPod,
        objects: BTreeMap<ConfigSource, Texts>,
    ) -> Result<Self, KubeError> {
        let mut view = Self { namespace, pod, variables: Texts::new(), objects };
        view.variables.insert("HOSTNAME".to_owned(), pod.name().to_owned());
        for import in pod.etcd().variable_imports() {
            for (name, value) in view.texts_of(import.source).await? {
                view.variables.insert(format!("{}{name}", import.prefix), value);
            }
        }
        for variable in &pod.etcd().launch().env {
            if let Some(value) = view.value_of(variable).await? {
                view.variables.insert(variable.name().to_owned(), value);
            }
        }
        Ok(view)
    }

    pub fn variable(&self, name: &str) -> Option<String> {
        self.variables.get(name).filter(|value| !value.is_empty()).cloned()
    }

    pub fn secrets_read(&self) -> BTreeSet<String> {
        let name =
            |object: &ConfigSource| if let ConfigSource::Secret(name) = object { Some(name.clone()) } else { None };
        self.objects.keys().filter_map(name).collect()
    }

    /// Returns etcd's arguments and variables, without the variables of start scripts.
    pub fn defined(&self, knowledge: &Knowledge) -> Defined {
        let launch = self.pod.etcd().launch();
        let words: Vec<String> = launch.words().iter().map(|word| expand(word, &self.variables)).collect();
        let is_known = |option: &str| knowledge.flag(&option.to_ascii_lowercase().replace('_', "-")).is_some();
        let mut variables = self.variables.clone();
        variables.retain(|name, _| name == "ETCD_UNSUPPORTED_ARCH" || name.strip_prefix("ETCD_").is_some_and(is_known));
        let args = etcd_arguments(&words, &self.variables);
        Defined { launch, sources: Sources { args, environment: Vec::from_iter(variables) } }
    }

    /// Returns the options in effect. That leaves out the variables of start scripts, such as passwords, and the values
    /// that only a script can compute.
    pub async fn options(&mut self, sources: &Sources, knowledge: &Knowledge) -> Result<Vec<OptionFact>, KubeError> {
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
        let pod = self.pod;
        let mounts = pod.etcd().mounts().into_iter();
        let above = mounts.filter_map(|mount| Some((mount, Path::new(path).strip_prefix(mount.path()).ok()?)));
        let Some((mount, rest)) = above.max_by_key(|(mount, _)| mount.path().len()) else { return Ok(None) };
        let from_expression = mount.sub_path_expression().map(|expression| expand(expression, &self.variables));
        let in_volume = Path::new(from_expression.as_deref().unwrap_or(mount.sub_path())).join(rest);
        for (source, key) in pod.volume(mount.volume()).entries_at(&in_volume) {
            if let Some(text) = self.texts_of(source).await?.remove(key) {
                return Ok(Some(text));
            }
        }
        Ok(None)
    }

    /// A value that is unknown is a reference to the variable itself. `None` is an optional entry that does not exist.
    async fn value_of(&mut self, variable: &Variable) -> Result<Option<String>, KubeError> {
        let unknown = format!("$({})", variable.name());
        Ok(match variable.source() {
            ValueSource::Literal(value) => Some(expand(value, &self.variables)),
            // Other Secrets are not needed, so the Role need not name them.
            ValueSource::Entry { source: ConfigSource::Secret(_), .. } if !variable.name().starts_with("ETCD") => {
                Some(unknown)
            }
            ValueSource::Entry { source, key } => self.texts_of(source).await?.remove(key),
            // A trial start needs some address for a pod that does not exist yet.
            ValueSource::PodField(path @ "status.podIP") => {
                Some(self.pod.field(path).unwrap_or("127.0.0.1").to_owned())
            }
            ValueSource::PodField(path) => Some(self.pod.field(path).map_or(unknown, str::to_owned)),
            ValueSource::Other => Some(unknown),
        })
    }

    async fn texts_of(&mut self, source: ConfigSource) -> Result<Texts, KubeError> {
        if let Some(texts) = self.objects.get(&source) {
            return Ok(texts.clone());
        }
        let texts = self.namespace.texts_of(&source).await?;
        self.objects.insert(source, texts.clone());
        Ok(texts)
    }
}

/// Replaces `${NAME}` as a start script would.
fn expand_in_script(text: &str, variables: &Texts) -> String {
    let mut expanded = text.to_owned();
    for (name, value) in variables {
        expanded = expanded.replace(&format!("${{{name}}}"), value);
    }
    expanded
}

/// Finds etcd's arguments in a command, which may be a shell with a script that ends by running etcd.
fn etcd_arguments(command: &[String], variables: &Texts) -> Vec<String> {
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
        let script = expand_in_script(&command.join("\n"), variables).replace("\\\n", " ").replace(['"', '\''], "");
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
            assert_eq!(etcd_arguments(&words, &variables), ["--data-dir", "/var/lib/etcd", "--name=kv-0"]);
        }
    }
}
