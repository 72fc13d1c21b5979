//! What a running etcd reports about its own start. That overrides its pod's definition, because a script may have added to
//! it, or a ConfigMap may have changed since. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::formats::options::{Sources, flags};
use crate::knowledge::Knowledge;
use crate::kubernetes::Launch;
use crate::kubernetes::fields::is_unresolved;

const USED_VARIABLE: &str = "recognized and used environment variable";
/// Bitnami's script spells out these defaults of etcd.
const DEFAULTS: [(&str, &str); 4] = [
    ("ETCD_AUTO_TLS", "false"),
    ("ETCD_PEER_AUTO_TLS", "false"),
    ("ETCD_CLIENT_CERT_AUTH", "false"),
    ("ETCD_LOG_LEVEL", "info"),
];

#[derive(Debug, Default)]
pub(super) struct StartReport {
    /// With the program's name.
    pub command_line: Option<Vec<String>>,
    used: BTreeMap<String, String>,
    /// The variables that etcd had, whether it knew them or not. `None` if the log does not show all of them.
    mentioned: Option<BTreeSet<String>>,
}

impl StartReport {
    /// The report is empty once the kubelet has rotated the log.
    pub fn from_log(lines: &[String]) -> Self {
        let mut report = Self::default();
        let mut mentioned = BTreeSet::new();
        // The last line may be incomplete.
        for line in &lines[..lines.len().saturating_sub(1)] {
            let entry: Value = crate::erased::json::from_str(line).unwrap_or_default();
            if let Some((name, value)) = used_variable(line, &entry) {
                report.used.insert(name.to_owned(), value.to_owned());
                mentioned.insert(name.to_owned());
            } else if let Some(assignment) = entry["environment-variable"].as_str() {
                mentioned.extend(assignment.split('=').next().map(str::to_owned));
            } else if entry["msg"] == "Running: " {
                report.command_line = crate::erased::json::from_value(&entry["args"]).ok();
                report.mentioned = Some(std::mem::take(&mut mentioned));
            }
        }
        report
    }

    /// Returns what the process has, given what its pod `defined`.
    pub fn running(&self, defined: &Sources, knowledge: &Knowledge) -> Sources {
        let mut running = defined.clone();
        if let Some(words) = &self.command_line {
            running.args = words.iter().skip(1).cloned().collect();
        }
        // With a config file, etcd neither reads nor logs its variables.
        if let Some(mentioned) = &self.mentioned
            && running.config_file(None, knowledge).is_none()
        {
            running.environment.retain(|(name, _)| mentioned.contains(name));
        }
        for (name, value) in &self.used {
            let is_mere_default = defined.variable(name).is_none() && DEFAULTS.contains(&(name, value));
            if !is_mere_default {
                set_variable(&mut running, name, value);
            }
        }
        running
    }
}

/// Before 3.5, the line is text.
fn used_variable<'l>(line: &'l str, entry: &'l Value) -> Option<(&'l str, &'l str)> {
    if entry["msg"] == USED_VARIABLE {
        return entry["variable-name"].as_str().zip(entry["variable-value"].as_str());
    }
    line.split_once(USED_VARIABLE)?.1.strip_prefix(' ')?.split_once('=')
}

fn set_variable(sources: &mut Sources, name: &str, value: &str) {
    match sources.environment.iter_mut().find(|(own, _)| own == name) {
        Some((_, own)) => value.clone_into(own),
        None => sources.environment.push((name.to_owned(), value.to_owned())),
    }
}

/// A container, and what its definition alone gives etcd.
pub(super) struct Defined {
    pub launch: Launch,
    pub sources: Sources,
}

/// Returns what the `next` container gives etcd. Where its definition does not tell, but is that of the `present` container, the
/// `running` process does.
pub(super) fn next_start(next: Defined, present: &Defined, running: &Sources) -> Sources {
    let mut sources = next.sources;
    let has_same_script = next.launch.arguments().is_none() && next.launch.words() == present.launch.words();
    for (name, value) in &running.environment {
        let defined = sources.variable(name);
        if defined == present.sources.variable(name) && defined.map_or(has_same_script, is_unresolved) {
            set_variable(&mut sources, name, value);
        }
    }
    if has_same_script && sources.args == present.sources.args {
        sources.args.clone_from(&running.args);
    } else if present.launch.arguments().is_some() {
        for argument in sources.args.iter_mut().filter(|argument| is_unresolved(argument)) {
            if let Some((_, value)) = present.sources.args.iter().zip(&running.args).find(|(own, _)| *own == argument) {
                argument.clone_from(value);
            }
        }
    }
    sources
}

/// Removes the options whose values are unknown, and returns their names.
pub(super) fn take_unresolved(sources: &mut Sources, knowledge: &Knowledge) -> BTreeSet<String> {
    let options = sources.options(None, knowledge).into_iter();
    let names = options.filter(|option| is_unresolved(&option.value)).map(|option| option.name).collect();
    for flag in flags(&sources.args, knowledge).iter().rev().filter(|flag| is_unresolved(&flag.value)) {
        sources.args.drain(flag.at..flag.at + flag.words);
    }
    sources.environment.retain(|(_, value)| !is_unresolved(value));
    names
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn defined() -> Defined {
        let args = vec!["--name".to_owned(), "$(SECRET)".to_owned()];
        let environment = [("ETCD_SNAPSHOT_COUNT", "2"), ("ETCD_MAX_WALS", "9")];
        let environment = environment.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        Defined { launch: Launch { args: args.clone(), ..Launch::default() }, sources: Sources { args, environment } }
    }

    #[test]
    fn the_process_overrides_a_config_map_that_has_changed_and_resolves_the_next_start() {
        let log = [
            json!({"msg": USED_VARIABLE, "variable-name": "ETCD_SNAPSHOT_COUNT", "variable-value": "1"}),
            json!({"msg": USED_VARIABLE, "variable-name": "ETCD_AUTO_TLS", "variable-value": "false"}),
            json!({"msg": "Running: ", "args": ["etcd", "--name", "kv-0"]}),
            json!({"msg": "starting an etcd server"}),
        ];
        let report = StartReport::from_log(&log.map(|entry| entry.to_string()));
        let running = report.running(&defined().sources, &Knowledge::embedded().unwrap());
        assert_eq!(running.environment, [("ETCD_SNAPSHOT_COUNT".to_owned(), "1".to_owned())]);
        let next = next_start(defined(), &defined(), &running);
        assert_eq!(next.args, ["--name", "kv-0"]);
        assert_eq!(next.environment, defined().sources.environment);
    }

    #[test]
    fn a_value_that_nothing_resolves_is_left_out_and_named() {
        let mut next = next_start(defined(), &defined(), &defined().sources);
        assert_eq!(take_unresolved(&mut next, &Knowledge::embedded().unwrap()), BTreeSet::from(["name".to_owned()]));
        assert!(next.args.is_empty());
    }
}
