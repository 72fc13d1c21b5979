//! The `rollout`, `backup` and `rollback_points` blocks: safety settings and timeouts.

use std::path::{Path, PathBuf};

use hcl_edit::structure::Block;

use super::super::eval::Cx;
use super::super::model::{
    Availability, BackupPolicy, HoldPoint, OnFailure, PreReleases, Probe, RollbackPoints, Rollout, SettingsPolicy,
    Toggle, Users, V2Content, Verify,
};
use super::super::rule::SpecRule;
use super::super::section::{Known, Placed, Section, wrong_type};
use super::super::source::FileId;
use super::super::text;
use super::super::value::Value;
use super::paths;
use crate::units::{Bytes, Span};

pub const ROLLOUT: Known = Known {
    attributes: &[
        "soak",
        "rung_soak",
        "hold_before",
        "on_failure",
        "ready_timeout",
        "stop_timeout",
        "version_timeout",
        "catch_up_timeout",
        "gate_timeout",
        "v2_settle",
        "compare_hashes",
        "settings",
        "v2_content",
        "users",
        "pre_releases",
        "availability",
        "availability_rate",
    ],
    blocks: &["slo"],
};
const SLO: Known = Known { attributes: &["max_stall"], blocks: &[] };
pub const BACKUP: Known = Known { attributes: &["to", "keep", "verify"], blocks: &[] };
pub const ROLLBACK_POINTS: Known = Known { attributes: &["enabled", "max_size"], blocks: &[] };
/// The maximum probes per second per member: enough to detect a short stall without adding noticeable load.
const MOST_RATE: u64 = 20;
const KEEP: u32 = 7;
const MOST_KEPT: u64 = 10_000;
const BACKUP_DIR: &str = "backups";
const MAX_SIZE: Bytes = Bytes::mebi(20 * 1024);

pub fn default_rollout() -> Rollout {
    Rollout {
        soak: Span::from_secs(10),
        rung_soak: Span::default(),
        hold_before: None,
        on_failure: OnFailure::RollbackMember,
        ready_timeout: Span::from_secs(600),
        stop_timeout: Span::from_secs(60),
        version_timeout: Span::from_secs(60),
        catch_up_timeout: Span::from_secs(600),
        gate_timeout: Span::from_secs(60),
        v2_settle: Span::from_secs(120),
        compare_hashes: Toggle::On,
        settings: SettingsPolicy::Keep,
        v2_content: V2Content::Keep,
        users: Users::MayChange,
        pre_releases: PreReleases::Refuse,
        availability: Availability::default(),
    }
}

pub fn rollout(file: FileId, block: &Block, cx: &mut Cx) -> Rollout {
    let section = Section::of_block(file, block, "rollout block", cx).expecting(&ROLLOUT, cx);
    let usual = default_rollout();
    let settings = [("keep", SettingsPolicy::Keep), ("rewrite", SettingsPolicy::Rewrite)];
    let v2_content = [("keep", V2Content::Keep), ("delete", V2Content::Delete)];
    let pre_releases = [("refuse", PreReleases::Refuse), ("allow", PreReleases::Allow)];
    let users = [("may-change", Users::MayChange), ("frozen", Users::Frozen)];
    let failures = [("rollback-member", OnFailure::RollbackMember), ("halt", OnFailure::Halt)];
    Rollout {
        soak: span(&section, "soak", cx).unwrap_or(usual.soak),
        rung_soak: span(&section, "rung_soak", cx).unwrap_or(usual.rung_soak),
        hold_before: section.choice("hold_before", &[("no-return", HoldPoint::NoReturn)], cx),
        on_failure: section.choice("on_failure", &failures, cx).unwrap_or(usual.on_failure),
        ready_timeout: wait(&section, "ready_timeout", cx).unwrap_or(usual.ready_timeout),
        stop_timeout: wait(&section, "stop_timeout", cx).unwrap_or(usual.stop_timeout),
        version_timeout: wait(&section, "version_timeout", cx).unwrap_or(usual.version_timeout),
        catch_up_timeout: wait(&section, "catch_up_timeout", cx).unwrap_or(usual.catch_up_timeout),
        gate_timeout: wait(&section, "gate_timeout", cx).unwrap_or(usual.gate_timeout),
        v2_settle: span(&section, "v2_settle", cx).unwrap_or(usual.v2_settle),
        compare_hashes: toggle(&section, "compare_hashes", cx).unwrap_or(usual.compare_hashes),
        settings: section.choice("settings", &settings, cx).unwrap_or(usual.settings),
        v2_content: section.choice("v2_content", &v2_content, cx).unwrap_or(usual.v2_content),
        users: section.choice("users", &users, cx).unwrap_or(usual.users),
        pre_releases: section.choice("pre_releases", &pre_releases, cx).unwrap_or(usual.pre_releases),
        availability: availability(file, &section, cx),
    }
}

fn availability(file: FileId, section: &Section, cx: &mut Cx) -> Availability {
    let usual = Availability::default();
    let probes = [("read", Probe::Read), ("write", Probe::Write), ("off", Probe::Off)];
    let rate = section.whole("availability_rate", 1..=MOST_RATE, cx);
    let mut read = Availability {
        probe: section.choice("availability", &probes, cx).unwrap_or(usual.probe),
        rate: rate.and_then(|rate| u32::try_from(rate.value).ok()).unwrap_or(usual.rate),
        max_stall: None,
    };
    let Some(block) = section.block("slo", cx) else { return read };
    let slo = Section::of_block(file, block, "slo block", cx).expecting(&SLO, cx);
    slo.require("max_stall", "max_stall = \"2s\"", cx);
    read.max_stall = wait(&slo, "max_stall", cx);
    let Some(bound) = read.max_stall else { return read };
    let site = slo.site_of_attribute("max_stall");
    let least = read.pause() * 2;
    if read.probe == Probe::Off {
        let detail = "With availability = \"off\", members are not probed, so no stall can be detected. Remove one of the two \
             settings.";
        cx.reports.error(SpecRule::NoEffect, site, "max_stall requires availability probes", detail.to_owned());
    } else if bound.duration() < least {
        let detail = format!(
            "Each member is probed {} times per second, so a stall shorter than two probe intervals ({}) cannot be \
             detected. Increase max_stall or availability_rate (at most {MOST_RATE}).",
            read.rate,
            Span::from(least)
        );
        cx.reports.error(SpecRule::NoEffect, site, "max_stall is too short", detail);
    }
    read
}

/// Returns the default backup directory.
#[must_use]
pub fn default_backup_dir(state_dir: &Path) -> PathBuf {
    state_dir.join(BACKUP_DIR)
}

pub fn default_backup(state_dir: &Path) -> BackupPolicy {
    BackupPolicy { dir: default_backup_dir(state_dir), keep: KEEP, verify: Verify::Restore }
}

pub fn backup(file: FileId, block: &Block, state_dir: &Path, cx: &mut Cx) -> BackupPolicy {
    let section = Section::of_block(file, block, "backup block", cx).expecting(&BACKUP, cx);
    let usual = default_backup(state_dir);
    let keep = section.whole("keep", 1..=MOST_KEPT, cx).and_then(|keep| u32::try_from(keep.value).ok());
    let verify = section.choice("verify", &[("restore", Verify::Restore), ("hash", Verify::Hash)], cx);
    BackupPolicy {
        dir: backup_dir(&section, cx).unwrap_or(usual.dir),
        keep: keep.unwrap_or(usual.keep),
        verify: verify.unwrap_or(usual.verify),
    }
}

fn backup_dir(section: &Section, cx: &mut Cx) -> Option<PathBuf> {
    let Placed { value, site } = section.text("to", cx)?;
    let shown = text::quoted(&value);
    let folder = match value.strip_prefix("file://") {
        Some(path) if path.starts_with('/') => Ok(path),
        Some(_) => Err(format!("{shown} is not absolute. file:// must be followed by an absolute path.")),
        None if value.contains("://") => Err(format!(
            "{shown} is not supported. Backups are stored in a directory on this machine, given as a path or a \
                 file:// URL."
        )),
        None => Ok(value.as_str()),
    };
    match folder.and_then(|folder| paths::resolve(folder, cx.dir, cx.home.as_deref())) {
        Ok(path) => Some(path),
        Err(why) => {
            cx.reports.error(SpecRule::Value, site, "Invalid backup location", why);
            None
        }
    }
}

pub fn default_rollback_points() -> RollbackPoints {
    RollbackPoints { enabled: Toggle::On, max_size: MAX_SIZE }
}

pub fn rollback_points(file: FileId, block: &Block, cx: &mut Cx) -> RollbackPoints {
    let section = Section::of_block(file, block, "rollback_points block", cx).expecting(&ROLLBACK_POINTS, cx);
    let usual = default_rollback_points();
    RollbackPoints {
        enabled: toggle(&section, "enabled", cx).unwrap_or(usual.enabled),
        max_size: size(&section, "max_size", cx).unwrap_or(usual.max_size),
    }
}

pub fn toggle(section: &Section, name: &str, cx: &mut Cx) -> Option<Toggle> {
    section.flag(name, cx).map(|flag| if flag.value { Toggle::On } else { Toggle::Off })
}

fn span(section: &Section, name: &str, cx: &mut Cx) -> Option<Span> {
    section.parsed(name, SpecRule::Value, "Invalid duration", cx).map(|span| span.value)
}

/// Reads a timeout. Zero is rejected, because nothing could ever succeed within it.
pub fn wait(section: &Section, name: &str, cx: &mut Cx) -> Option<Span> {
    let Placed { value, site } = section.parsed::<Span>(name, SpecRule::Value, "Invalid duration", cx)?;
    if value.is_zero() {
        cx.reports.error(SpecRule::Value, site, "Zero timeout", format!("{name} must be greater than 0."));
        return None;
    }
    Some(value)
}

fn size(section: &Section, name: &str, cx: &mut Cx) -> Option<Bytes> {
    let Placed { value, site } = section.plain_value(name, cx)?;
    let read = match &value {
        Value::String(text) => Bytes::parse(text),
        other => other.to_number().and_then(|number| number.to_integer()).map(Bytes),
    };
    if read.is_none() {
        wrong_type(site, name, "a size such as \"20GB\" or \"512 MB\", or a number of bytes", &value, cx);
    }
    read
}
