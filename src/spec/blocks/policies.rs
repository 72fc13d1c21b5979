//! The `rollout`, `backup` and `rollback_points` blocks: safety settings and timeouts.

use std::path::{Path, PathBuf};

use hcl_edit::structure::Block;

use super::super::model::{
    Availability, BackupPolicy, HoldPoint, OnFailure, PreReleases, Probe, Retention, RollbackPoints, Rollout,
    SettingsPolicy, StoreLocation, Toggle, ToolSettings, Users, V2Content, Verify, WithheldDir,
};
use super::super::section::wrong_type;
use super::{paths, store};
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::FileId;
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::{Bytes, ClusterName, Span, looks_like_url};

pub const ROLLOUT: Schema = Schema {
    attributes: &[
        "allow_downtime",
        "unlisted_members",
        "min_members",
        "soak",
        "rung_soak",
        "hold_before",
        "hold_after",
        "on_failure",
        "ready_timeout",
        "reboot_timeout",
        "link_timeout",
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
const SLO: Schema = Schema { attributes: &["max_stall"], blocks: &[] };
pub const BACKUP: Schema = Schema {
    attributes: &[
        "to",
        "keep",
        "keep_hourly",
        "keep_daily",
        "keep_weekly",
        "keep_log",
        "log_interval",
        "verify",
        "compress",
        "encrypt",
        "encrypt_to",
        "signed_by",
        "include_keys",
        "include_files",
        "region",
        "endpoint",
        "storage_account_name",
        "environment",
        "tenant_id",
        "client_id",
        "use_azuread_auth",
        "use_msi",
        "use_cli",
    ],
    blocks: &[],
};
pub const ROLLBACK_POINTS: Schema = Schema { attributes: &["enabled", "max_size"], blocks: &[] };
/// The maximum probes per second per member: enough to detect a short stall without adding noticeable load.
const MAX_PROBE_RATE: u64 = 20;
/// Far above what etcd can run with.
const MAX_MEMBERS: u64 = 1000;
const DEFAULT_KEEP: u32 = 7;
const DEFAULT_KEEP_DAILY: u32 = 7;
const DEFAULT_KEEP_WEEKLY: u32 = 4;
const MAX_KEEP: u64 = 10_000;
const BACKUP_DIR: &str = "backups";
const MAX_SIZE: Bytes = Bytes::mebi(20 * 1024);

pub fn default_rollout() -> Rollout {
    Rollout {
        allow_downtime: false,
        soak: Span::default(),
        awaits_evidence: true,
        rung_soak: Span::default(),
        hold_before: None,
        holds_after_first_member: false,
        on_failure: OnFailure::RollbackMember,
        ready_timeout: Span::from_secs(600),
        reboot_timeout: None,
        link_timeout: None,
        removes_unlisted: false,
        min_members: None,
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

/// Also returns `settings` if the block has it, because its default depends on the runtime.
pub fn rollout(file: FileId, block: &Block, cx: &mut Cx) -> (Rollout, Option<SettingsPolicy>) {
    let section = Section::from_block(file, block, "rollout block", cx).checked_against(&ROLLOUT, cx);
    let defaults = default_rollout();
    let settings = [("keep", SettingsPolicy::Keep), ("rewrite", SettingsPolicy::Rewrite)];
    let v2_content = [("keep", V2Content::Keep), ("delete", V2Content::Delete)];
    let pre_releases = [("refuse", PreReleases::Refuse), ("allow", PreReleases::Allow)];
    let users = [("may-change", Users::MayChange), ("frozen", Users::Frozen)];
    let failures = [("rollback-member", OnFailure::RollbackMember), ("halt", OnFailure::Halt)];
    let settings = section.choice("settings", &settings, cx);
    let soak = duration(&section, "soak", cx);
    let rollout = Rollout {
        allow_downtime: section.flag("allow_downtime", cx).map_or(defaults.allow_downtime, |flag| flag.value),
        removes_unlisted: section
            .choice("unlisted_members", &[("refuse", false), ("remove", true)], cx)
            .unwrap_or(false),
        min_members: section.whole_number("min_members", 1..=MAX_MEMBERS, cx).and_then(|min| min.value.try_into().ok()),
        soak: soak.unwrap_or(defaults.soak),
        awaits_evidence: soak.is_none(),
        rung_soak: duration(&section, "rung_soak", cx).unwrap_or(defaults.rung_soak),
        hold_before: section.choice(
            "hold_before",
            &[("no-return", HoldPoint::NoReturn), ("remove", HoldPoint::Remove)],
            cx,
        ),
        holds_after_first_member: section.choice("hold_after", &[("first-member", true)], cx).unwrap_or(false),
        on_failure: section.choice("on_failure", &failures, cx).unwrap_or(defaults.on_failure),
        ready_timeout: timeout(&section, "ready_timeout", cx).unwrap_or(defaults.ready_timeout),
        reboot_timeout: timeout(&section, "reboot_timeout", cx).filter(|timeout| *timeout != Rollout::REBOOT_TIMEOUT),
        link_timeout: duration(&section, "link_timeout", cx).filter(|timeout| *timeout != Rollout::LINK_TIMEOUT),
        stop_timeout: timeout(&section, "stop_timeout", cx).unwrap_or(defaults.stop_timeout),
        version_timeout: timeout(&section, "version_timeout", cx).unwrap_or(defaults.version_timeout),
        catch_up_timeout: timeout(&section, "catch_up_timeout", cx).unwrap_or(defaults.catch_up_timeout),
        gate_timeout: timeout(&section, "gate_timeout", cx).unwrap_or(defaults.gate_timeout),
        v2_settle: duration(&section, "v2_settle", cx).unwrap_or(defaults.v2_settle),
        compare_hashes: toggle(&section, "compare_hashes", cx).unwrap_or(defaults.compare_hashes),
        settings: settings.unwrap_or(defaults.settings),
        v2_content: section.choice("v2_content", &v2_content, cx).unwrap_or(defaults.v2_content),
        users: section.choice("users", &users, cx).unwrap_or(defaults.users),
        pre_releases: section.choice("pre_releases", &pre_releases, cx).unwrap_or(defaults.pre_releases),
        availability: availability(file, &section, cx),
    };
    (rollout, settings)
}

fn availability(file: FileId, section: &Section, cx: &mut Cx) -> Availability {
    let defaults = Availability::default();
    let probes = [("read", Probe::Read), ("write", Probe::Write), ("off", Probe::Off)];
    let rate = section.whole_number("availability_rate", 1..=MAX_PROBE_RATE, cx);
    let mut config = Availability {
        probe: section.choice("availability", &probes, cx).unwrap_or(defaults.probe),
        rate: rate.and_then(|rate| u32::try_from(rate.value).ok()).unwrap_or(defaults.rate),
        max_stall: None,
    };
    let Some(block) = section.block("slo", cx) else { return config };
    let slo = Section::from_block(file, block, "slo block", cx).checked_against(&SLO, cx);
    slo.require("max_stall", "max_stall = \"2s\"", cx);
    config.max_stall = timeout(&slo, "max_stall", cx);
    let Some(max_stall) = config.max_stall else { return config };
    let site = slo.site_of_attribute("max_stall");
    let min_stall = config.pause() * 2;
    if config.probe == Probe::Off {
        let detail = "With availability = \"off\", members are not probed, so no stall can be detected. Remove one of the two \
             settings.";
        cx.reports.error(SpecRule::NoEffect, site, "max_stall requires availability probes", detail.to_owned());
    } else if max_stall.duration() < min_stall {
        let detail = format!(
            "Each member is probed {} times per second, so a stall shorter than two probe intervals ({}) cannot be \
             detected. Increase max_stall or availability_rate (at most {MAX_PROBE_RATE}).",
            config.rate,
            Span::from(min_stall)
        );
        cx.reports.error(SpecRule::NoEffect, site, "max_stall is too short", detail);
    }
    config
}

/// Returns the default backup directory.
pub fn default_backup_dir(state_dir: &Path) -> PathBuf {
    state_dir.join(BACKUP_DIR)
}

/// Backups go where the state is, so that a job whose directory is discarded does not lose them.
pub fn default_backup(tool: &ToolSettings) -> BackupPolicy {
    BackupPolicy {
        dir: default_backup_dir(&tool.state_dir),
        s3: tool.shared_state.as_ref().map(|shared| shared.location.child(BACKUP_DIR)),
        encrypt_to: Vec::new(),
        allows_plain: false,
        withheld_dir: WithheldDir::in_state(&tool.state_dir),
        include_keys: false,
        declines_keys: false,
        include_files: Vec::new(),
        keep: DEFAULT_KEEP,
        verify: Verify::Restore,
        retention: default_retention(),
    }
}

fn default_retention() -> Retention {
    Retention { daily: DEFAULT_KEEP_DAILY, weekly: DEFAULT_KEEP_WEEKLY, ..Retention::default() }
}

/// Gives a cluster its own folder in a bucket, so that listing its backups does not read those of all the others.
pub fn for_cluster(mut policy: BackupPolicy, cluster: &ClusterName) -> BackupPolicy {
    if let Some(location) = &mut policy.s3 {
        *location = location.child(cluster.as_str());
        policy.dir = location.url().into();
    }
    policy
}

/// Returns the policy of a cluster without a `backup` block.
pub(crate) fn default_backup_of(tool: &ToolSettings, cluster: &ClusterName) -> BackupPolicy {
    for_cluster(default_backup(tool), cluster)
}

/// Returns the policy, and the public keys in `signed_by`.
pub fn backup(file: FileId, block: &Block, tool: &ToolSettings, cx: &mut Cx) -> (BackupPolicy, Vec<String>) {
    let section = Section::from_block(file, block, "backup block", cx).checked_against(&BACKUP, cx);
    let mut policy = default_backup(tool);
    let keep = section.whole_number("keep", 1..=MAX_KEEP, cx).and_then(|keep| u32::try_from(keep.value).ok());
    let verify = section.choice("verify", &[("restore", Verify::Restore), ("hash", Verify::Hash)], cx);
    let is_known = read_location(&section, &mut policy, cx);
    store::read_service(&section, policy.s3.as_mut(), cx);
    if is_known {
        store::check_attributes(&section, policy.store(), cx);
    }
    let encrypt_to = store::recipients(&section, cx);
    let (include_keys, include_files) = store::included(&section, !encrypt_to.is_empty(), cx);
    let policy = BackupPolicy {
        allows_plain: store::allows_plain(&section, !encrypt_to.is_empty(), cx),
        encrypt_to,
        include_keys: include_keys == Some(true),
        declines_keys: include_keys == Some(false),
        include_files,
        keep: keep.unwrap_or(policy.keep),
        verify: verify.unwrap_or(policy.verify),
        // A spec that sets `keep` has chosen how many backups it wants.
        retention: retention(&section, if keep.is_some() { Retention::default() } else { policy.retention }, cx),
        ..policy
    };
    (policy, store::signers(&section, cx))
}

fn retention(section: &Section, defaults: Retention, cx: &mut Cx) -> Retention {
    const INTERVALS: std::ops::RangeInclusive<Span> = Span::from_millis(100)..=Span::from_secs(3600);
    let mut count =
        |name| section.whole_number(name, 0..=MAX_KEEP, cx).and_then(|count| u32::try_from(count.value).ok());
    let hourly = count("keep_hourly").unwrap_or(defaults.hourly);
    let daily = count("keep_daily").unwrap_or(defaults.daily);
    let weekly = count("keep_weekly").unwrap_or(defaults.weekly);
    let interval = section.parsed::<Span>("log_interval", SpecRule::Value, "Invalid duration", cx);
    if let Some(Placed { site, .. }) = interval.as_ref().filter(|it| !INTERVALS.contains(&it.value)) {
        let detail = format!("log_interval must be between {} and {}.", INTERVALS.start(), INTERVALS.end());
        cx.reports.error(SpecRule::Value, *site, "Invalid interval", detail);
    }
    let keep_log =
        section.parsed("keep_log", SpecRule::Value, "Invalid duration", cx).map_or(defaults.keep_log, |it| it.value);
    let log_interval = interval.map_or(defaults.log_interval, |it| it.value);
    let compress = section.flag("compress", cx).is_some_and(|flag| flag.value);
    Retention { hourly, daily, weekly, log_interval, keep_log, compress }
}

/// Reads `to`. Returns false if it is set, but its value is invalid or unknown.
fn read_location(section: &Section, policy: &mut BackupPolicy, cx: &mut Cx) -> bool {
    let Some(Placed { value, site }) = section.text("to", cx) else { return !section.has("to") };
    let shown = text::quoted(&value);
    let directory = match value.strip_prefix("file://") {
        Some(path) if path.starts_with('/') => Ok(path),
        Some(_) => Err(format!("{shown} is not absolute. file:// must be followed by an absolute path.")),
        None if looks_like_url(&value) => Err(format!(
            "{shown} is not supported. Use a directory on this machine, as a path or a file:// URL, or \
             \"s3://BUCKET/PREFIX\" or \"az://CONTAINER/PREFIX\"."
        )),
        None => Ok(value.as_str()),
    };
    let read = match StoreLocation::from_url(&value, policy.s3.as_ref()) {
        Some(location) => location.map(|location| policy.s3 = Some(location)).map_err(str::to_owned),
        None => directory
            .and_then(|directory| paths::resolve(directory, cx.dir, cx.home.as_deref()))
            .map(|dir| (policy.dir, policy.s3) = (dir, None)),
    };
    read.map_err(|reason| cx.reports.error(SpecRule::Value, site, "Invalid backup location", reason)).is_ok()
}

pub fn default_rollback_points() -> RollbackPoints {
    RollbackPoints { enabled: Toggle::On, max_size: MAX_SIZE }
}

pub fn rollback_points(file: FileId, block: &Block, cx: &mut Cx) -> RollbackPoints {
    let section = Section::from_block(file, block, "rollback_points block", cx).checked_against(&ROLLBACK_POINTS, cx);
    let defaults = default_rollback_points();
    RollbackPoints {
        enabled: toggle(&section, "enabled", cx).unwrap_or(defaults.enabled),
        max_size: size(&section, "max_size", cx).unwrap_or(defaults.max_size),
    }
}

pub fn toggle(section: &Section, name: &str, cx: &mut Cx) -> Option<Toggle> {
    section.flag(name, cx).map(|flag| if flag.value { Toggle::On } else { Toggle::Off })
}

fn duration(section: &Section, name: &str, cx: &mut Cx) -> Option<Span> {
    section.parsed(name, SpecRule::Value, "Invalid duration", cx).map(|duration| duration.value)
}

/// Reads a timeout. Zero is rejected, because nothing could ever succeed within it.
pub fn timeout(section: &Section, name: &str, cx: &mut Cx) -> Option<Span> {
    let Placed { value, site } = section.parsed::<Span>(name, SpecRule::Value, "Invalid duration", cx)?;
    if value.is_zero() {
        cx.reports.error(SpecRule::Value, site, "Zero timeout", format!("{name} must be greater than 0."));
        return None;
    }
    Some(value)
}

pub fn size(section: &Section, name: &str, cx: &mut Cx) -> Option<Bytes> {
    let Placed { value, site } = section.plain_value(name, cx)?;
    let bytes = match &value {
        Value::String(text) => Bytes::parse(text),
        other => other.to_number().and_then(|number| number.to_integer()).map(Bytes),
    };
    if bytes.is_none() {
        wrong_type(site, name, "a size such as \"20GB\" or \"512 MB\", or a number of bytes", &value, cx);
    }
    bytes
}
