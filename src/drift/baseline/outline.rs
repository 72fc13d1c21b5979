//! A unit or a manifest without etcd's options. Those have checks of their own, and runs edit them in many ways.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::{Captures, Regex};
use serde::{Deserialize, Serialize};
use similar::{Algorithm, DiffTag, capture_diff_slices};

use crate::erased::CollectMap as _;
use crate::facts::redaction::redact;
use crate::knowledge::Knowledge;
use crate::settings::revert::ARCH_OPTION;
use crate::units::{HIDDEN, without_credentials};

/// A finding shows no more lines of a diff than this.
const MAX_DIFF_LINES: usize = 60;

/// The lines of each file, by path. A file that sets nothing else is left out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::drift) struct Outline(BTreeMap<String, Vec<String>>);

impl Outline {
    pub fn of<'a>(files: impl IntoIterator<Item = (&'a String, &'a String)>, knowledge: &Knowledge) -> Self {
        let outlined = files.into_iter().map(|(path, text)| (path.clone(), lines(text, knowledge)));
        Self(outlined.collect_map()).keeping(|_| true)
    }

    #[must_use]
    pub fn keeping(mut self, is_kept: impl Fn(&str) -> bool) -> Self {
        self.0.values_mut().for_each(|lines| lines.retain(|line| is_kept(line)));
        self.0.retain(|_, lines| !lines.iter().all(|line| line.starts_with('[')));
        self
    }

    pub fn lines(&self) -> impl Iterator<Item = &String> {
        self.0.values().flatten()
    }

    pub fn lines_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.0.values_mut().flatten()
    }

    pub fn has_hidden_value(&self) -> bool {
        self.lines().any(|line| line.contains(HIDDEN))
    }

    /// Pairs the lines of each file that either has.
    fn beside<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = (&'a String, &'a [String], &'a [String])> {
        let paths: BTreeSet<&String> = self.0.keys().chain(other.0.keys()).collect();
        let lines = |outline: &'a Self, path| outline.0.get(path).map_or(&[][..], Vec::as_slice);
        paths.into_iter().map(move |path| (path, lines(self, path), lines(other, path)))
    }

    /// Returns the lines that `now` has lost and gained, under the path of their file.
    pub fn diff(&self, now: &Self) -> Vec<String> {
        let mut diff = Vec::new();
        for (path, old, new) in self.beside(now).filter(|(_, old, new)| old != new) {
            diff.extend([format!("--- {path}"), format!("+++ {path}")]);
            for operation in capture_diff_slices(Algorithm::Myers, old, new) {
                if operation.tag() != DiffTag::Equal {
                    diff.extend(old[operation.old_range()].iter().map(|line| format!("-{line}")));
                    diff.extend(new[operation.new_range()].iter().map(|line| format!("+{line}")));
                }
            }
        }
        if diff.len() > MAX_DIFF_LINES {
            let more = diff.len() - MAX_DIFF_LINES;
            diff.truncate(MAX_DIFF_LINES);
            diff.push(format!("and {more} more lines"));
        }
        diff
    }

    /// Takes over those differences of `now` that the two functions allow. Each gets a path and a line.
    pub fn merged(
        &self,
        now: &Self,
        may_add: impl Fn(&str, &str) -> bool,
        may_remove: impl Fn(&str, &str) -> bool,
    ) -> Self {
        let mut files = BTreeMap::new();
        for (path, old, new) in self.beside(now) {
            let mut merged = Vec::new();
            for operation in capture_diff_slices(Algorithm::Myers, old, new) {
                let removed = &old[operation.old_range()];
                let added = &new[operation.new_range()];
                let is_replaced = removed.len() <= added.len() && added.iter().all(|line| may_add(path, line));
                if operation.tag() == DiffTag::Equal || is_replaced {
                    merged.extend_from_slice(added);
                } else {
                    merged.extend(removed.iter().filter(|line| !may_remove(path, line)).cloned());
                    merged.extend(added.iter().filter(|line| may_add(path, line)).cloned());
                }
            }
            files.insert(path.clone(), merged);
        }
        Self(files).keeping(|_| true)
    }
}

/// Returns the lines that have anything but etcd's options, without those. Each line is redacted by itself, so that the lines of
/// an edit equal those of the whole file.
pub(super) fn lines(text: &str, knowledge: &Knowledge) -> Vec<String> {
    static OPTION: LazyLock<Regex> = LazyLock::new(|| {
        let value = r#"(?:"[^"]*"|'[^']*'|[^\s"'])*"#;
        let in_quotes = |name: &str| format!(r#""{name}=[^"]*"|'{name}=[^']*'"#);
        let flag = "--?[a-z][a-z0-9-]*";
        let variable = "ETCD_[A-Z0-9_]+";
        let argument = format!(r#"{}|{flag}(?:={value}|[ \t]+[^-\s\\][^\s]*)?"#, in_quotes(flag));
        let assignment = format!("(?:(?:-e|--env)[ =])?(?:{}|{variable}={value})", in_quotes(variable));
        // The pattern is constant, and the tests compile it.
        Regex::new(&format!(r"(?<before>^|[\s=])(?:{assignment}|{argument})")).expect("a valid pattern")
    });
    let without_option = |found: &Captures<'_>| match option_name(&found[0][found["before"].len()..]) {
        // A single letter is far more likely an option of the container engine.
        name if name == ARCH_OPTION || (name.len() > 1 && knowledge.flag(&name).is_some()) => {
            found["before"].to_owned()
        }
        _ => found[0].to_owned(),
    };
    let outline = |line: &str| {
        let rest = OPTION.replace_all(line, without_option);
        let words: Vec<&str> = rest.split_whitespace().filter(|word| *word != "\\").collect();
        let outlined = words.join(" ");
        let has_only_options = rest != line && matches!(outlined.as_str(), "-" | "Environment=");
        (!outlined.is_empty() && !has_only_options).then(|| redact(&outlined))
    };
    without_credentials(text).lines().filter_map(outline).collect()
}

/// `setting` is an argument or the assignment of a variable.
fn option_name(setting: &str) -> String {
    let is_assignment = setting.trim_start_matches(['"', '\'']).starts_with("ETCD_")
        || setting.starts_with("-e ")
        || setting.starts_with("--env");
    let start = match setting.split_once("ETCD_") {
        Some((_, variable)) if is_assignment => variable,
        _ => setting.trim_start_matches(['"', '\'', '-']),
    };
    start.split(['=', ' ', '\t']).next().unwrap_or_default().to_ascii_lowercase().replace('_', "-")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::KNOWLEDGE;

    fn outline(text: &str) -> Outline {
        Outline::of([(&"/etc/etcd.service".to_owned(), &text.to_owned())], &KNOWLEDGE)
    }

    #[test]
    fn options_are_left_out_however_they_are_written() {
        for (text, left) in [
            ("ExecStart=/bin/etcd --name m1 --debug --data-dir=/d", &["ExecStart=/bin/etcd"][..]),
            (
                "ExecStart=/bin/etcd \\\n  \"--name=a b\" \\\n  --debug\nRestart=no",
                &["ExecStart=/bin/etcd", "Restart=no"],
            ),
            ("ExecStart=/bin/etcd --name=\"${ETCD_NAME}\" --own-flag=1", &["ExecStart=/bin/etcd --own-flag=1"]),
            ("Environment=\"ETCD_NAME=m1\" ETCD_DATA_DIR=/d", &[]),
            ("Environment=ETCD_NAME=m1 GOGC=50", &["Environment= GOGC=50"]),
            ("Environment=", &["Environment="]),
            ("ExecStart=docker run -e ETCD_NAME=m1 --rm -v /a:/b etcd", &["ExecStart=docker run --rm -v /a:/b etcd"]),
            ("    command:\n    - etcd\n    - --name=m1\n    - \"--data-dir=/d\"", &["command:", "- etcd"]),
            ("Environment=VAULT_TOKEN=hunter2", &["Environment=VAULT_TOKEN=(hidden)"]),
        ] {
            assert_eq!(lines(text, &KNOWLEDGE), left, "{text}");
        }
    }

    #[test]
    fn a_drop_in_with_only_options_is_no_difference() {
        assert_eq!(outline("[Service]\nEnvironment=ETCD_DEBUG=true\n"), Outline::default());
    }

    #[test]
    fn only_the_allowed_lines_of_a_hunk_are_taken_over() {
        let accepted = outline("User=etcd\nRestart=always\nNice=0");
        let now = outline("User=root\nRestart=on-failure\nNice=0");
        let merged = accepted.merged(&now, |_, line| line == "Restart=on-failure", |_, line| line == "Restart=always");
        assert_eq!(merged.diff(&now)[2..], ["-User=etcd", "+User=root"]);
    }
}
