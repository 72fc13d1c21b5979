//! The part of etcd's container that a run may change.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::kubernetes::fields::Variable;
use crate::units::option_variable;

/// etcd reads these only if it starts without data.
const BOOTSTRAP_OPTIONS: [&str; 2] = ["initial-cluster", "initial-cluster-state"];

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Launch {
    pub image: String,
    pub command: Vec<String>,
    pub args: Vec<String>,
    pub env: Vec<Variable>,
}

impl Launch {
    pub fn of(container: &Value) -> Self {
        crate::erased::json::from_value(container).unwrap_or_default()
    }

    pub fn write_to(&self, container: &mut Value) {
        container["image"] = json!(self.image);
        container["command"] = json!(self.command);
        container["args"] = json!(self.args);
        container["env"] = json!(self.env);
    }

    pub fn words(&self) -> Vec<String> {
        [self.command.as_slice(), &self.args].concat()
    }

    /// Returns the position of etcd's first argument among the words, or `None` if a script or the image chooses them.
    fn first_argument(&self) -> Option<usize> {
        let words = self.words();
        let is_program = |word: &str, name: &str| word.rsplit('/').next() == Some(name);
        match words.first()? {
            first if first.starts_with("--") => Some(0),
            first if is_program(first, "etcd") => Some(1),
            first if is_program(first, "env") => Some(words.iter().position(|word| is_program(word, "etcd"))? + 1),
            _ => None,
        }
    }

    pub fn program(&self) -> String {
        let position = self.first_argument().and_then(|first| first.checked_sub(1));
        position.map_or_else(|| "etcd".to_owned(), |position| self.words().swap_remove(position))
    }

    pub fn arguments(&self) -> Option<Vec<String>> {
        Some(self.words().split_off(self.first_argument()?))
    }

    pub fn set_arguments(&mut self, arguments: Vec<String>) {
        let Some(first) = self.first_argument() else { return };
        let are_in_command = self.command.len() > first && self.args.is_empty();
        let mut words = self.words();
        words.splice(first.., arguments);
        let boundary = if are_in_command { words.len() } else { self.command.len().min(words.len()) };
        self.args = words.split_off(boundary);
        self.command = words;
    }

    pub fn variable(&self, name: &str) -> Option<&str> {
        self.env.iter().rfind(|variable| variable.name() == name).map(Variable::literal)
    }

    /// Sets each `--name=value` as a variable, which works whatever the command is.
    pub fn with_options(mut self, options: &[String]) -> Self {
        for (name, value) in options.iter().filter_map(|option| option.strip_prefix("--")?.split_once('=')) {
            self.remove_option(name);
            self.env.push(Variable::new(&option_variable(name), value));
        }
        self
    }

    /// Returns what matters to a member that has data.
    pub(super) fn without_bootstrap(&self) -> Self {
        let mut launch = self.clone();
        for option in BOOTSTRAP_OPTIONS {
            launch.remove_option(option);
        }
        launch
    }

    /// Returns the arguments and variables that `other` lacks, or has with another value, by their names.
    pub(super) fn options_not_in(&self, other: &Self) -> Vec<String> {
        let own = self.without_bootstrap();
        let words = other.words();
        let arguments = own.words().into_iter().filter(|word| word.starts_with('-') && !words.contains(word));
        let arguments = arguments.filter_map(|word| word.split('=').next().map(str::to_owned));
        let variables = own.env.iter().filter(|variable| !other.env.contains(variable));
        arguments.chain(variables.map(|variable| variable.name().to_owned())).collect()
    }

    /// The option must be one that takes a value.
    fn remove_option(&mut self, name: &str) {
        self.env.retain(|variable| variable.name() != option_variable(name));
        let mut kept = Vec::new();
        let mut arguments = self.arguments().unwrap_or_default().into_iter();
        while let Some(argument) = arguments.next() {
            match argument.strip_prefix('-').and_then(|rest| rest.trim_start_matches('-').strip_prefix(name)) {
                Some("") => drop(arguments.next()),
                Some(rest) if rest.starts_with('=') => {}
                _ => kept.push(argument),
            }
        }
        self.set_arguments(kept);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_options_of_a_join_replace_those_in_any_place() {
        for container in [
            json!({"command": ["etcd"], "args": ["--initial-cluster", "old", "--initial-cluster-token=t"]}),
            json!({"command": ["/bin/etcd", "--initial-cluster-token=t", "-initial-cluster=old"]}),
            json!({"command": ["env", "-u", "X", "etcd"], "args": ["--initial-cluster-token=t"],
                   "env": [{"name": "ETCD_INITIAL_CLUSTER", "value": "old"}]}),
        ] {
            let before = Launch::of(&container);
            let joining = before.clone().with_options(&["--initial-cluster=a=b".to_owned()]);
            assert_eq!(joining.arguments().unwrap(), ["--initial-cluster-token=t"]);
            assert_eq!(joining.env, [Variable::new("ETCD_INITIAL_CLUSTER", "a=b")]);
            assert_eq!(joining.without_bootstrap(), before.without_bootstrap());
        }
    }
}
