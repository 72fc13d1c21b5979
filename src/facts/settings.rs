//! Files that set a member's options, and exact line-by-line changes to them. Full texts stay in memory: plans and
//! marker files on hosts contain only the changed lines.

use serde::{Deserialize, Serialize};

use super::redaction::{RedactedValues, is_redacted, redact_only, unknown_values};
use crate::units::{MemberName, Sha256, Version, is_secret, without_secrets};

/// The format version of the marker file next to a saved settings file. Markers with another version are ignored.
pub const KEPT_SETTINGS_FORMAT: u32 = 1;

/// The maximum number of changed files per member, and of changed lines per file.
pub const MAX_FILES: usize = 4;
pub const MAX_LINES: usize = 400;

/// The maximum size of the changed lines, because a change is sent to its host as the arguments of one script.
const MAX_BYTES: usize = 16 * 1024;

/// How a file sets options.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum SettingsKind {
    /// One argument per line. The `process` runtime starts a member with these.
    Arguments,
    /// A unit file or one of its drop-ins.
    Unit,
    /// A drop-in that quorate creates for a unit that belongs to a package. A missing one counts as empty, and one that
    /// would be empty is removed.
    DropIn,
    /// Variables that a unit reads (`EnvironmentFile=`).
    Environment,
    /// etcd's YAML config file.
    ConfigFile,
    /// The manifest of a static pod.
    Manifest,
    /// A unit, a drop-in or a Quadlet file that starts a container.
    ContainerUnit,
    /// A script that starts a container.
    ContainerScript,
    /// A Compose file.
    Compose,
}

impl SettingsKind {
    /// Whether the file also names the member's image. That name is masked in its text and in its edits.
    pub(crate) fn names_image(self) -> bool {
        self == Self::Manifest || self.starts_container()
    }

    /// Whether the file has Docker or podman start the member.
    pub(crate) fn starts_container(self) -> bool {
        matches!(self, Self::ContainerUnit | Self::ContainerScript | Self::Compose)
    }
}

/// A file that sets a member's options, as this observation read it.
#[derive(Clone, PartialEq, Eq)]
pub struct SettingsFile {
    pub path: String,
    pub kind: SettingsKind,
    pub text: String,
}

/// Omits the text, which may contain secrets.
impl std::fmt::Debug for SettingsFile {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SettingsFile({:?}, {})", self.path, self.sha256().short())
    }
}

impl SettingsFile {
    pub fn sha256(&self) -> Sha256 {
        Sha256::of(self.text.as_bytes())
    }
}

/// A range of lines and their replacement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Hunk {
    /// The first line that is removed, or before which lines are inserted, counted from 1.
    pub line: u32,
    pub old: Vec<String>,
    pub new: Vec<String>,
    /// In a config file, the last top-level key before the range. Indented lines at its start belong to that section.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub section: Option<String>,
}

/// A change to one file: its digests before and after, and the differences.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct FileEdit {
    pub path: String,
    pub kind: SettingsKind,
    pub before: Sha256,
    pub after: Sha256,
    pub hunks: Vec<Hunk>,
}

/// The changes to a member's files, and the resulting command line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SettingsChange {
    pub files: Vec<FileEdit>,
    /// The member's arguments before the change, without the program name. Secrets are redacted here and in `args`.
    pub args_before: Vec<String>,
    pub args: Vec<String>,
}

/// A file as it was before quorate changed it, saved on the host next to the binary that it belonged to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptSettings {
    pub format: u32,
    pub member: MemberName,
    /// The run that changed it. Run IDs sort by time.
    pub run: String,
    /// The version that the member ran with this file.
    pub version: Version,
    /// Only the settings changed, so no binary is rolled back with them. They are rolled back only if the member does
    /// not start with the new settings.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub binary_stayed: bool,
    pub edit: FileEdit,
    pub args_before: Vec<String>,
    pub args: Vec<String>,
}

impl Hunk {
    fn starts_indented(&self) -> bool {
        let is_setting = |line: &&String| !line.trim().is_empty() && !line.trim_start().starts_with('#');
        [&self.old, &self.new]
            .iter()
            .filter_map(|lines| lines.iter().find(is_setting))
            .any(|line| line.starts_with(' '))
    }
}

/// Returns the key that a line of a YAML file sets, unless it is indented.
pub(crate) fn top_level_key(line: &str) -> Option<&str> {
    let (key, _) = line.split_once(':')?;
    (!key.starts_with([' ', '\t', '#'])).then(|| key.trim_matches(['"', '\'', ' ']))
}

impl FileEdit {
    /// Computes the edit that turns the file into `text`, to be stored and shown: the host's values that are not known to be
    /// harmless are digests. The error explains why the edit is not allowed.
    pub fn between(file: &SettingsFile, text: &str) -> Result<Self, String> {
        let mut edit = Self::unredacted(file, text)?;
        // A rollback takes the values from the edited file.
        let remaining = RedactedValues::of(text);
        if !unknown_values(&file.text).all(|value| remaining.contains(value)) {
            return Err(format!(
                "{} would lose a value that may be a secret, which cannot be stored in a plan",
                file.path
            ));
        }
        let of_host = RedactedValues::of(&file.text);
        let redacted_lines = |text: &str| -> Vec<String> {
            redact_only(text, |value| of_host.contains(value)).split('\n').map(str::to_owned).collect()
        };
        let old = redacted_lines(&file.text);
        let new = redacted_lines(text);
        let mut removed = 0;
        let mut added = 0;
        for hunk in &mut edit.hunks {
            let in_old = hunk.line as usize - 1;
            let in_new = in_old + added - removed;
            hunk.old = old[in_old..][..hunk.old.len()].to_vec();
            hunk.new = new[in_new..][..hunk.new.len()].to_vec();
            removed += hunk.old.len();
            added += hunk.new.len();
        }
        Ok(edit)
    }

    /// Like [`Self::between`], for an edit that goes straight to the host.
    pub(crate) fn unredacted(file: &SettingsFile, text: &str) -> Result<Self, String> {
        let mut hunks = hunks(&file.text, text);
        if file.kind == SettingsKind::ConfigFile {
            for hunk in hunks.iter_mut().filter(|hunk| hunk.starts_indented()) {
                let above = file.text.split('\n').take(hunk.line as usize - 1);
                hunk.section = above.filter_map(top_level_key).last().map(str::to_owned);
            }
        }
        let lines = || hunks.iter().flat_map(|hunk| hunk.old.iter().chain(&hunk.new));
        if lines().any(|line| is_secret(line) || without_secrets(line) != *line) {
            return Err(format!(
                "a line of {} that would change contains a secret, which cannot be stored in a plan",
                file.path
            ));
        }
        if lines().count() > MAX_LINES {
            return Err(format!("more than {MAX_LINES} lines of {} would change", file.path));
        }
        if lines().map(String::len).sum::<usize>() > MAX_BYTES {
            return Err(format!("the lines of {} that would change are too long", file.path));
        }
        Ok(Self {
            path: file.path.clone(),
            kind: file.kind,
            before: file.sha256(),
            after: Sha256::of(text.as_bytes()),
            hunks,
        })
    }

    pub(crate) fn has_redacted_values(&self) -> bool {
        self.hunks.iter().flat_map(|hunk| &hunk.new).any(|line| is_redacted(line))
    }

    /// Returns the hunks with the values that `text`, the file, has in the place of their digests.
    pub(crate) fn revealed_hunks(&self, text: &str) -> Vec<Hunk> {
        let values = RedactedValues::of(text);
        let reveal = |lines: &[String]| lines.iter().map(|line| values.reveal(line)).collect();
        self.hunks.iter().map(|hunk| Hunk { old: reveal(&hunk.old), new: reveal(&hunk.new), ..hunk.clone() }).collect()
    }

    /// Returns the edited text, or `None` if `text` is not the file that the edit was made for.
    pub fn apply(&self, text: &str) -> Option<String> {
        let hunks = self.revealed_hunks(text);
        let mut rest: Vec<&str> = text.split('\n').collect();
        for hunk in hunks.iter().rev() {
            let first = (hunk.line as usize).checked_sub(1)?;
            let end = first.checked_add(hunk.old.len()).filter(|&end| end <= rest.len())?;
            (rest[first..end] == hunk.old[..]).then_some(())?;
            rest.splice(first..end, hunk.new.iter().map(String::as_str));
        }
        let after = rest.join("\n");
        (Sha256::of(after.as_bytes()) == self.after).then_some(after)
    }

    /// Whether the file stands for the image of a StatefulSet's container.
    pub(crate) fn sets_pod_image(&self) -> bool {
        self.path.starts_with("/statefulset/") && self.path.ends_with("/image")
    }

    /// Returns the edit that undoes this one.
    pub fn reversed(&self) -> Self {
        let mut offset = 0i64;
        let reverse = |hunk: &Hunk| {
            let line = u32::try_from(i64::from(hunk.line) + offset).unwrap_or(hunk.line);
            offset += hunk.new.len() as i64 - hunk.old.len() as i64;
            Hunk { line, old: hunk.new.clone(), new: hunk.old.clone(), section: hunk.section.clone() }
        };
        Self {
            hunks: self.hunks.iter().map(reverse).collect(),
            before: self.after,
            after: self.before,
            path: self.path.clone(),
            kind: self.kind,
        }
    }

    /// Formats the edit as `diff -u` does, without context lines.
    pub fn diff(&self) -> Vec<String> {
        let mut lines = vec![format!("--- {}", self.path), format!("+++ {}", self.path)];
        let mut offset = 0i64;
        for hunk in &self.hunks {
            // An empty range names the line before it.
            let range = |first: i64, length: usize| format!("{},{length}", first - i64::from(length == 0));
            let line = i64::from(hunk.line);
            lines.push(format!("@@ -{} +{} @@", range(line, hunk.old.len()), range(line + offset, hunk.new.len())));
            lines.extend(hunk.old.iter().map(|line| format!("-{line}")));
            lines.extend(hunk.new.iter().map(|line| format!("+{line}")));
            offset += hunk.new.len() as i64 - hunk.old.len() as i64;
        }
        lines
    }
}

impl SettingsChange {
    pub fn reversed(&self) -> Self {
        Self {
            files: self.files.iter().rev().map(FileEdit::reversed).collect(),
            args_before: self.args.clone(),
            args: self.args_before.clone(),
        }
    }

    pub fn diff(&self) -> impl Iterator<Item = String> {
        self.files.iter().flat_map(FileEdit::diff)
    }
}

fn hunks(old: &str, new: &str) -> Vec<Hunk> {
    let old: Vec<&str> = old.split('\n').collect();
    let new: Vec<&str> = new.split('\n').collect();
    let owned = |lines: &[&str]| lines.iter().map(|&line| line.to_owned()).collect();
    let ops = similar::capture_diff_slices(similar::Algorithm::Myers, &old, &new);
    let same = ops.iter().filter(|op| op.tag() == similar::DiffTag::Equal).map(|op| (op.old_range(), op.new_range()));
    let end = (old.len()..old.len(), new.len()..new.len());
    let mut hunks = Vec::new();
    let mut at = (0, 0);
    // Everything between two equal ranges is one hunk, however the diff algorithm split it.
    for (old_same, new_same) in same.chain([end]) {
        let removed = &old[at.0..old_same.start];
        let added = &new[at.1..new_same.start];
        if !removed.is_empty() || !added.is_empty() {
            let line = u32::try_from(at.0).unwrap_or(u32::MAX).saturating_add(1);
            hunks.push(Hunk { line, old: owned(removed), new: owned(added), section: None });
        }
        at = (old_same.end, new_same.end);
    }
    hunks
}

/// Parses a marker file from a host. Returns `None` if it is invalid or has another format version.
pub fn parse_marker(bytes: &[u8]) -> Option<KeptSettings> {
    let marker: KeptSettings = serde_json::from_slice(bytes).ok()?;
    let is_valid = |edit: &FileEdit| edit.path.starts_with('/') && edit.hunks.len() <= MAX_LINES;
    (marker.format == KEPT_SETTINGS_FORMAT && is_valid(&marker.edit)).then_some(marker)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn an_unknown_value_on_a_changed_line_stays_on_the_host() {
        let old = "[Service]\nEnvironment=ETCD_DEBUG=true LOGIN=root:hunter2\n";
        let new = "[Service]\nNice=0\nEnvironment=ETCD_LOG_LEVEL=debug LOGIN=root:hunter2\n";
        let edit = FileEdit::between(&file(old), new).unwrap();
        assert!(!format!("{edit:?}").contains("hunter2"), "{edit:?}");
        assert_eq!(edit.apply(old).as_deref(), Some(new));
        assert_eq!(edit.reversed().apply(new).as_deref(), Some(old));
        assert!(FileEdit::between(&file(old), "[Service]\n").is_err());
    }

    #[test]
    fn a_rollback_can_remove_the_drop_in_that_quorate_has_written() {
        let text = "# By quorate: ExecStart of /lib/systemd/system/etcd.service, with options that its etcd knows.\n\
                    [Service]\nExecStart=\nExecStart=/usr/local/bin/etcd --logger=zap \"--name=h2\"\n";
        assert_eq!(unknown_values(text).count(), 0, "{:?}", unknown_values(text).collect::<Vec<_>>());
    }

    fn file(text: &str) -> SettingsFile {
        SettingsFile { path: "/etc/etcd.yml".to_owned(), kind: SettingsKind::ConfigFile, text: text.to_owned() }
    }

    #[test]
    fn only_lines_that_change_are_in_an_edit() {
        let edit =
            FileEdit::between(&file("name: m1\ndebug: true\n# end\n"), "name: m1\nlog-level: debug\n# end\n").unwrap();
        assert_eq!(edit.diff()[2..], ["@@ -2,1 +2,1 @@", "-debug: true", "+log-level: debug"].map(str::to_owned));
        assert_eq!(edit.apply("name: m1\ndebug: true\n# end\n").unwrap(), "name: m1\nlog-level: debug\n# end\n");
    }

    #[test]
    fn another_file_is_not_edited() {
        let edit = FileEdit::between(&file("a\nb\n"), "a\nc\n").unwrap();
        for other in ["a\nb", "a\nx\n", "b\n", "", "x\nb\n"] {
            assert_eq!(edit.apply(other), None, "{other:?}");
        }
    }

    #[test]
    fn line_with_a_secret_is_not_edited() {
        let secret = file("--debug --discovery-password=x\n--name=a\n");
        assert!(FileEdit::between(&secret, "--discovery-password=x\n--name=a\n").is_err());
        assert!(FileEdit::between(&secret, "--debug --discovery-password=x\n--name=b\n").is_ok());
    }

    #[test]
    fn invalid_marker_is_ignored() {
        let edit = FileEdit::between(&file("a\n"), "b\n").unwrap();
        let marker = KeptSettings {
            format: KEPT_SETTINGS_FORMAT,
            member: "m1".parse().unwrap(),
            run: "r".to_owned(),
            version: Version::new(3, 6, 14),
            binary_stayed: false,
            edit,
            args_before: Vec::new(),
            args: Vec::new(),
        };
        let text = serde_json::to_string(&marker).unwrap();
        assert_eq!(parse_marker(text.as_bytes()), Some(marker));
        for text in ["", "{}", &text[..30], &text.replace("\"format\":1", "\"format\":9"), &text.replace("/etc", "etc")]
        {
            assert_eq!(parse_marker(text.as_bytes()), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn edits_are_reversible(
            old in proptest::collection::vec("[a-c]{0,2}", 0..12),
            new in proptest::collection::vec("[a-c]{0,2}", 0..12),
        ) {
            let old = old.join("\n");
            let new = new.join("\n");
            let edit = FileEdit::between(&file(&old), &new).unwrap();
            prop_assert_eq!(edit.apply(&old), Some(new.clone()));
            prop_assert_eq!(edit.reversed().apply(&new), Some(old));
            prop_assert_eq!(edit.reversed().reversed(), edit);
        }
    }
}
