//! The model of the file that sets a member's options: how `execute/settings.rs` rewrites it, and how a binary reacts
//! to it.

use crate::facts::inventory::OptionFact;
use crate::facts::settings::{FileEdit, KeptSettings, SettingsChange, SettingsFile, SettingsKind};
use crate::formats::config_file::{self, Entry};
use crate::formats::options::Sources;
use crate::knowledge::{FlagKind, FlagState, Replacement, Rung};
use crate::runtime::{KeepSettings, Refusal, SettingsState};
use crate::settings::FEATURE_GATES;
use crate::sim::rng::Rng;
use crate::sim::world::{MemberNo, Release, ReleaseNo, World};
use crate::testing::KNOWLEDGE;
use crate::units::{Minor, Version};

/// The path on every host.
const FILE: &str = "/etc/etcd/args";

/// Gives the settings a random stream that is separate from the rest of the scenario.
const SALT: u64 = 0x5e77_1465;

/// The settings files on a member's host.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// One argument per line.
    pub text: String,
    /// The member reads these options from a config file, which the model never edits.
    pub is_config_file: bool,
    pub kept: Vec<KeptSettings>,
}

pub const CONFIG_FILE: &str = "/etc/etcd/etcd.yml";

pub fn bypasses_config_file(extra_args: &[String]) -> bool {
    extra_args.iter().any(|arg| arg == "--config-file=")
}

impl Settings {
    pub fn files(&self) -> Vec<SettingsFile> {
        if self.is_config_file {
            return Vec::new();
        }
        vec![SettingsFile { path: FILE.to_owned(), kind: SettingsKind::Arguments, text: self.text.clone() }]
    }

    pub fn args(&self) -> Vec<String> {
        if self.is_config_file {
            return vec![format!("--config-file={CONFIG_FILE}")];
        }
        self.text.lines().map(str::to_owned).collect()
    }

    /// Returns the options of a start with these extra arguments.
    pub fn options(&self, extra: &[String]) -> Vec<OptionFact> {
        let entry = |line: &str| {
            let (key, value) = line.strip_prefix("--")?.split_once('=')?;
            Some(Entry { key: key.to_owned(), value: value.to_owned(), yaml_type: "string" })
        };
        let entries = || self.text.lines().filter_map(entry).collect::<Vec<_>>();
        let reads_file = self.is_config_file && !bypasses_config_file(extra);
        let config = reads_file.then(|| config_file::options(&entries(), None, &KNOWLEDGE));
        Sources { args: [self.args().as_slice(), extra].concat(), environment: Vec::new() }.options(config, &KNOWLEDGE)
    }

    /// Returns an option that the version does not know, if there is one.
    pub fn unknown_to(&self, version: &Version) -> Option<String> {
        let is_absent = |name: &str| matches!(KNOWLEDGE.flag_state(name, version), FlagState::Absent { .. });
        self.options(&[]).into_iter().map(|option| option.name).find(|name| is_absent(name))
    }
}

/// Returns whether a binary of `minor` accepts a cluster at `cluster_version` with these arguments. That requires the
/// compatibility option, and a cluster at the next minor version.
pub fn accepts_cluster_version<'a>(
    mut args: impl Iterator<Item = &'a str>,
    minor: Minor,
    cluster_version: Minor,
) -> bool {
    let option = KNOWLEDGE.rung(minor, cluster_version).and_then(Rung::compatibility_option);
    option.is_some_and(|option| args.any(|arg| arg == format!("--{option}=true")))
}

/// Like [`accepts_cluster_version`], for the arguments after a step's settings change.
pub fn will_accept_cluster_version(change: Option<&SettingsChange>, minor: Minor, cluster_version: Minor) -> bool {
    change.is_some_and(|change| accepts_cluster_version(change.args.iter().map(String::as_str), minor, cluster_version))
}

/// Draws some options that the first release knows and a later one does not. Often draws none.
pub fn draw(seed: u64, releases: &[Release]) -> String {
    let mut rng = Rng::new(seed ^ SALT);
    let Some(first) = releases.first() else { return String::new() };
    if !rng.percent(60) {
        return String::new();
    }
    let is_known =
        |name: &str, version: &Version| !matches!(KNOWLEDGE.flag_state(name, version), FlagState::Absent { .. });
    let removed: Vec<String> = KNOWLEDGE
        .flags()
        .iter()
        .filter(|flag| matches!(flag.replacement, Some(Replacement::Renamed { .. } | Replacement::FeatureGate { .. })))
        .filter(|flag| is_known(&flag.name, &first.version))
        .filter(|flag| releases.iter().any(|release| !is_known(&flag.name, &release.version)))
        .map(|flag| match flag.kind {
            FlagKind::Bool => format!("--{}=true\n", flag.name),
            FlagKind::Duration => format!("--{}=5s\n", flag.name),
            _ => format!("--{}=7\n", flag.name),
        })
        .collect();
    let mut text = String::new();
    for _ in 0..rng.between(1, 3) {
        if !removed.is_empty() {
            let line = &removed[rng.index(removed.len())];
            if !text.contains(line.as_str()) {
                text.push_str(line);
            }
        }
    }
    // etcd does not start with the one and without the other.
    let checkpoint = "--experimental-enable-lease-checkpoint=true\n";
    if text.contains("--experimental-enable-lease-checkpoint-persist") && !text.contains(checkpoint) {
        text.push_str(checkpoint);
    }
    text
}

/// Draws an option that the highest release knows, and the lowest knows only by an older name. Often draws none.
pub fn draw_for_downgrade(seed: u64, releases: &[Release]) -> String {
    let mut rng = Rng::new(seed ^ SALT);
    let [lowest, .., highest] = releases else { return String::new() };
    let newer = KNOWLEDGE.flags().iter().filter(|flag| flag.versions.contains(&lowest.version)).filter_map(|flag| {
        let (name, value) = match flag.replacement.as_ref()? {
            // etcd does not start with this gate alone.
            Replacement::FeatureGate { gate } if gate == "LeaseCheckpointPersist" => {
                (FEATURE_GATES, format!("LeaseCheckpoint=true,{gate}=true"))
            }
            Replacement::FeatureGate { gate } => (FEATURE_GATES, format!("{gate}=true")),
            Replacement::Renamed { to } if flag.kind == FlagKind::Duration => (to.as_str(), "5s".to_owned()),
            _ => return None,
        };
        let is_new = KNOWLEDGE.has_flag(name, &highest.version) && !KNOWLEDGE.has_flag(name, &lowest.version);
        is_new.then(|| format!("--{name}={value}\n"))
    });
    let mut newer: Vec<String> = newer.collect();
    if newer.is_empty() || !rng.percent(60) { String::new() } else { newer.swap_remove(rng.index(newer.len())) }
}

impl World {
    /// The text of the member's file after `edit`, or `None` if it is already in place. Keeps the old file if asked to.
    pub(super) fn edited_settings(
        &mut self,
        no: MemberNo,
        edit: &FileEdit,
        keep: Option<&KeepSettings>,
    ) -> Result<Option<String>, Refusal> {
        let files = self.members[no].settings.files();
        let file = files.iter().find(|file| file.path == edit.path).ok_or(Refusal::Missing)?;
        if file.sha256() == edit.after {
            return Ok(None);
        }
        let after = edit.apply(&file.text).ok_or(Refusal::Digest)?;
        self.need_space(no)?;
        if let Some(keep) = keep {
            let note: KeptSettings = serde_json::from_str(&keep.note).map_err(|_| Refusal::Failed)?;
            let kept = &mut self.members[no].settings.kept;
            // A host names a kept file by its version and digest, so a newer one replaces it.
            kept.retain(|other| other.version != note.version || other.edit.before != note.edit.before);
            kept.push(note);
        }
        Ok(Some(after))
    }

    pub(super) fn place_settings(
        &mut self,
        no: MemberNo,
        edit: &FileEdit,
        keep: Option<&KeepSettings>,
    ) -> Result<SettingsState, Refusal> {
        let Some(text) = self.edited_settings(no, edit, keep)? else { return Ok(SettingsState::Already) };
        self.members[no].settings.text = text;
        Ok(SettingsState::Changed)
    }

    /// Checks that a member's binary knows every option in its files when a controller starts it.
    pub(super) fn check_settings_match_binary(&mut self, no: MemberNo) {
        let member = &self.members[no];
        let Some(release) = member.binary else { return };
        if self.invariants.changed_externally[no] {
            return;
        }
        let version = &self.releases[release].version;
        if let Some(option) = member.settings.unknown_to(version) {
            let what = format!("{} is started on {version}, which does not know {option}", member.name);
            self.violate("settings-belong", what);
        }
    }

    /// Returns whether the server exits on an unknown option.
    pub(super) fn exits_on_unknown_option(&self, no: MemberNo, release: ReleaseNo) -> bool {
        self.members[no].settings.unknown_to(&self.releases[release].version).is_some()
    }
}
