//! The `cluster` block: its attributes, and the checks that span its nested blocks.

use std::collections::{BTreeMap, BTreeSet};

use super::super::model::{Cluster, Connection, DriftPolicy, Member, Placement, PreReleases, ToolSettings};
use super::super::schemes::{self, Misfit};
use super::super::section::{check_characters, sentence, wrong_type};
use super::connection::{self, ConnectionConfig};
use super::lists::strings;
use super::shared::UsedEndpoint;
use super::{auth, certificates, client, drift, hook, maintenance, member, policies, release, runtime, settings};
use crate::spec::capabilities::{MemberAccess, MembersPerHost};
use crate::spec::eval::Cx;
use crate::spec::model::Runtime;
use crate::spec::model::StandingDecision;
use crate::spec::rule::SpecRule;
use crate::spec::section::{Placed, Schema, Section};
use crate::spec::source::Site;
use crate::spec::text;
use crate::spec::value::Value;
use crate::units::{ClusterName, MemberName, Minor, Version, VersionError};

pub const SCHEMA: Schema = Schema {
    attributes: &["version", "identity", "via", "settings", "name", "for_each", "labels", "wave", "accept"],
    blocks: &[
        "connection",
        "runtime",
        "release",
        "client",
        "member",
        "rollout",
        "backup",
        "rollback_points",
        "drift",
        "certificates",
        "auth",
        "hook",
        "maintenance",
    ],
};
const MAX_WAVE: u64 = 1_000_000;

/// A decoded cluster and the location of its name.
pub struct DecodedCluster {
    pub cluster: Option<Cluster>,
    /// The resources that its members use, for finding conflicts with other clusters.
    pub taken: Vec<UsedEndpoint>,
    pub drift: DriftPolicy,
    pub placement: Placement,
    pub name: Option<ClusterName>,
    pub site: Site,
}

/// Decodes one cluster of a block. `name` is `None` if it is invalid or unknown.
pub fn read(section: Section, name: Option<ClusterName>, tool: &ToolSettings, cx: &mut Cx) -> DecodedCluster {
    let file = section.file;
    let mut taken = Vec::new();
    let cluster = read_body(&section, name.clone(), tool, &mut taken, cx);
    let mut drift = section.block("drift", cx).map(|block| drift::read(file, block, cx)).unwrap_or_default();
    drift.expects_backups = !section.blocks("backup").is_empty();
    let placement = placement(&section, cx);
    DecodedCluster { cluster, taken, drift, placement, name, site: section.site }
}

fn read_body(
    section: &Section,
    name: Option<ClusterName>,
    tool: &ToolSettings,
    taken: &mut Vec<UsedEndpoint>,
    cx: &mut Cx,
) -> Option<Cluster> {
    let file = section.file;
    let rollout = section.block("rollout", cx).map(|block| policies::rollout(file, block, cx));
    let (mut rollout, settings_policy) = rollout.unwrap_or_else(|| (policies::default_rollout(), None));
    let version = version(section, rollout.pre_releases, cx);
    let via = via(section, rollout.pre_releases, cx);
    let identity = section.parsed("identity", SpecRule::Value, "Invalid identity", cx).map(|pin| pin.value);
    let errors = cx.reports.count();

    let base = match section.block("connection", cx) {
        Some(block) => connection::read(file, block, cx),
        None if section.blocks("runtime").iter().any(|block| runtime::lacks_hosts(block)) => ConnectionConfig::local(),
        None => ConnectionConfig::default(),
    };
    let mut members = members(section, &base, cx);
    // If the members have errors, it is unknown whether they are local, so do not reject a path because of that.
    let all_local = members.iter().all(|member| member.is_local);
    let all_local = all_local || cx.reports.count() > errors;
    let runtime = match section.block("runtime", cx) {
        Some(block) => runtime::read(file, block, all_local, cx),
        None => runtime::default(),
    };
    if runtime.is_managed() {
        rollout.settings = settings_policy.unwrap_or(crate::spec::model::SettingsPolicy::Rewrite);
    }
    check_conflicts(&members, &runtime, cx);
    taken.extend(members.iter().map(|read| UsedEndpoint::new(read, &runtime)));
    let release::Releases { sources: releases, tools, requires_sandbox } =
        release::read_all(section, version.as_ref(), &runtime, cx);
    let client = section.block("client", cx).map(|block| client::read(file, block, cx)).unwrap_or_default();
    let mut settings = settings::read(section, version.as_ref(), (runtime.is_managed(), rollout.settings), cx);
    let certificates = section.block("certificates", cx).map(|block| certificates::read(file, block, cx));
    if !runtime.has_hosts() && certificates.is_some() {
        let detail =
            "Quorate cannot replace the certificates of members that another tool runs. Remove the certificates block.";
        cx.reports.error(SpecRule::NoEffect, section.site, "Certificates require another runtime", detail);
    }
    if let Some(mode) = certificates.iter().flatten().find_map(|policy| policy.tls) {
        certificates::check_settings(&settings, mode, section.site_of_attribute("settings"), cx);
        let urls = members.iter_mut().flat_map(|it| [&mut it.member.client_url, &mut it.member.peer_url]);
        urls.flatten().for_each(|url| *url = url.replacen("http://", "https://", 1));
    }
    if runtime.is_managed() {
        let settings_unknown = section.has("settings") && settings.is_empty();
        if let Some(policy) = &certificates {
            certificates::add_settings(&mut settings, &runtime, policy.as_ref());
        }
        check_schemes(&members, &runtime, (&settings, settings_unknown), cx);
    }
    let auth = section.block("auth", cx).map(|block| auth::read(file, block, cx));
    let updates_kubeadm = runtime::updates_kubeadm(section, &runtime, cx);
    let mut accepted = accepted(section, cx);
    accepted.extend((updates_kubeadm == Some(false)).then_some(StandingDecision::UndoneByKubeadm));
    let hooks = hook::read_all(section, &runtime, cx);
    let maintenance = maintenance::read(section, &runtime, cx);
    let (backup, backup_signers) =
        section.block("backup", cx).map(|block| policies::backup(file, block, tool, cx)).unzip();
    if backup.as_ref().is_some_and(|backup| backup.include_keys) {
        let has_hosts = !section.blocks("connection").is_empty() || members.iter().all(|member| !member.is_local);
        check_keys_are_reachable(section, &runtime, has_hosts, cx);
    }
    let points = section.block("rollback_points", cx).map(|block| policies::rollback_points(file, block, cx));
    let (absent, members): (Vec<_>, Vec<_>) = members.into_iter().partition(|read| read.is_absent);
    Some(Cluster {
        backup: policies::for_cluster(backup.unwrap_or_else(|| policies::default_backup(tool)), name.as_ref()?),
        backup_signers: backup_signers.unwrap_or_default(),
        shared_state: tool.shared_state.clone(),
        name: name?,
        identity,
        version: version?,
        via,
        members: members.into_iter().map(|read| read.member).collect(),
        absent: absent.into_iter().map(|read| read.member).collect(),
        runtime,
        releases,
        tools,
        requires_sandbox: requires_sandbox == Some(true),
        allows_no_sandbox: requires_sandbox == Some(false),
        accepted,
        client,
        settings,
        rollout,
        certificates: certificates.flatten(),
        auth,
        hooks,
        updates_kubeadm: updates_kubeadm == Some(true),
        maintenance,
        rollback_points: points.unwrap_or_else(policies::default_rollback_points),
    })
}

fn accepted(section: &Section, cx: &mut Cx) -> BTreeSet<StandingDecision> {
    let mut accepted = BTreeSet::new();
    for Placed { value, site } in strings(section, "accept", cx) {
        match StandingDecision::ALL.iter().find(|decision| decision.name() == value) {
            Some(decision) => accepted.extend([*decision]),
            None => {
                let names: Vec<&str> = StandingDecision::ALL.iter().map(|decision| decision.name()).collect();
                let detail = format!(
                    "A spec cannot accept {}. It can accept {}. For any other decision, pass -accept=RULE to the command.",
                    text::quoted(&value),
                    names.join(", ")
                );
                cx.reports.error(SpecRule::Value, site, "Unsupported value", detail);
            }
        }
    }
    accepted
}

/// A backup must not seem to have files that quorate cannot read.
fn check_keys_are_reachable(section: &Section, runtime: &Runtime, has_hosts: bool, cx: &mut Cx) {
    let detail = if runtime.best_access() == MemberAccess::HelperPod {
        "The members of a StatefulSet get their files from Secrets and ConfigMaps. Remove include_keys and \
         include_files, and back up those objects with the chart's values."
    } else if !runtime.has_hosts() && !has_hosts {
        "Quorate cannot read files through etcd's API. Add a connection block that leads to the members' hosts, or \
         remove include_keys and include_files."
    } else {
        return;
    };
    cx.reports.error(SpecRule::NoEffect, section.site, "include_keys requires access to the hosts", detail);
}

fn version(section: &Section, allowed: PreReleases, cx: &mut Cx) -> Option<Version> {
    section.require("version", "version = \"3.5.33\"", cx);
    let Placed { value, site } = section.text("version", cx)?;
    parse_version(&value, site, cx).filter(|version| is_allowed_version(version, allowed, site, cx))
}

/// Parses a version, with or without the `v` prefix of upstream's tags.
fn parse_version(text: &str, site: Site, cx: &mut Cx) -> Option<Version> {
    let detail = match text.parse() {
        Ok(version) => return Some(version),
        Err(VersionError::LeadingV { rest, .. }) => return rest.parse().ok(),
        Err(VersionError::MinorOnly { seen }) if let Some(latest) = latest_patch(&seen, cx) => {
            format!("\"{seen}\" is a minor version, not a release. Use \"{latest}\", its latest known patch release.")
        }
        Err(error) => sentence(&error.to_string()),
    };
    cx.reports.error(SpecRule::Value, site, "Invalid version", detail);
    None
}

fn latest_patch(minor: &str, cx: &Cx) -> Option<Version> {
    cx.names.latest?(minor.parse().ok()?)
}

const ARCHITECTURES: [&str; 5] = ["amd64", "arm64", "ppc64le", "s390x", "x86_64"];

fn is_allowed_version(version: &Version, allowed: PreReleases, site: Site, cx: &mut Cx) -> bool {
    if allowed != PreReleases::Refuse {
        return true;
    }
    let Some(pre) = version.pre_release() else { return true };
    // Debian, Alpine and container images add suffixes such as -1, -r0 and -amd64.
    let is_alpine_suffix =
        |pre: &str| pre.strip_prefix('r').is_some_and(|rest| rest.bytes().all(|byte| byte.is_ascii_digit()));
    if pre.starts_with(|c: char| c.is_ascii_digit()) || is_alpine_suffix(pre) || ARCHITECTURES.contains(&pre) {
        let minor = version.minor();
        let detail = format!(
            "{version} is a package or image version. The corresponding etcd release is {minor}.{}.",
            version.patch()
        );
        cx.reports.error(SpecRule::Value, site, "Invalid version", detail);
        return false;
    }
    let detail = format!(
        "{version} is a pre-release ({}), and the final release may not be able to read its data. Use a final \
         release, or, if the cluster is disposable, set pre_releases = \"allow\" in its rollout block.",
        text::quoted(pre)
    );
    cx.reports.error(SpecRule::Value, site, "Invalid version", detail);
    false
}

/// Reads the intermediate releases, keyed by minor version. Entries that are not on the current upgrade path are
/// allowed.
fn via(section: &Section, allowed: PreReleases, cx: &mut Cx) -> BTreeMap<Minor, Version> {
    let mut via = BTreeMap::new();
    for (key, Placed { value, site }) in section.map("via", cx).unwrap_or_default() {
        let Some(text) = value.to_text() else {
            wrong_type(site, "A via entry", "a string, such as \"3.4.45\"", &value, cx);
            continue;
        };
        let Some(version) =
            parse_version(&text, site, cx).filter(|version| is_allowed_version(version, allowed, site, cx))
        else {
            continue;
        };
        let minor = version.minor();
        if key.strip_prefix('v').unwrap_or(&key) != minor.to_string() {
            let detail =
                format!("{} is not the minor version of {version}. Use \"{minor}\" as the key.", text::quoted(&key));
            cx.reports.error(SpecRule::Value, site, "Invalid key", detail);
        } else {
            via.insert(minor, version);
        }
    }
    via
}

fn members(section: &Section, base: &ConnectionConfig, cx: &mut Cx) -> Vec<member::DecodedMember> {
    let blocks = section.blocks("member");
    if blocks.is_empty() {
        let detail = "A cluster requires at least one member block: member \"m1\" { address = \"10.0.0.11\" }.";
        cx.reports.missing(SpecRule::Missing, section.site, &["member"], ("Cluster has no members", detail));
    }
    let mut members = Vec::new();
    let mut names = Vec::new();
    let mut is_broken = false;
    for block in &blocks {
        let group = member::read(section.file, block, base, cx);
        members.extend(group.members);
        names.extend(group.names);
        is_broken |= group.is_broken;
    }
    check_unique_names(&names, cx);
    let present = members.iter().filter(|decoded| !decoded.is_absent).count();
    if present > member::MEMBERS.max {
        let detail = format!("The cluster has {present} members, but the limit is {}.", member::MEMBERS.max);
        cx.reports.error(SpecRule::Limits, section.site, "Too many members", detail);
    }
    if members.len() > 1
        && members.iter().all(|decoded| decoded.container_site.is_none())
        && let Some(site) = base.host_site()
    {
        let detail = "host names a single host. With several members, set it in each member's own connection block.";
        cx.reports.error(SpecRule::Hosts, site, "Same host for all members", detail);
    }
    if !members.is_empty() && !is_broken && members.iter().all(|member| member.is_absent) {
        let detail = "All members are absent, but a cluster requires at least one member.";
        cx.reports.error(SpecRule::Missing, section.site, "Cluster has no members", detail);
    }
    if members.is_empty() && !blocks.is_empty() && !is_broken {
        let detail = "for_each is empty, but a cluster requires at least one member.";
        cx.reports.missing(SpecRule::Missing, section.site, &["member"], ("Cluster has no members", detail));
    }
    members
}

fn check_unique_names(names: &[Placed<MemberName>], cx: &mut Cx) {
    let mut seen: BTreeMap<&MemberName, Site> = BTreeMap::new();
    for Placed { value: name, site } in names {
        if let Some(first) = seen.insert(name, *site) {
            let line = cx.sources.describe_line(site.file, first);
            let detail = format!(
                "A member named \"{name}\" was already declared on {line}. Member names must be unique within a \
                 cluster."
            );
            cx.reports.error(SpecRule::Duplicate, *site, "Duplicate member", detail);
        }
    }
}

/// Checks that no two members share an endpoint or a systemd host.
fn check_conflicts(members: &[member::DecodedMember], runtime: &Runtime, cx: &mut Cx) {
    let mut endpoints: BTreeMap<&str, &member::DecodedMember> = BTreeMap::new();
    // External members may share an address, and their peer URLs are not used.
    if runtime.has_hosts() {
        for decoded in members {
            let mut reported = None;
            for (name, endpoint, site) in [
                ("client_url", &decoded.client_endpoint, decoded.client_site),
                ("peer_url", &decoded.peer_endpoint, decoded.peer_site),
            ] {
                // A single member has no peers to reach, so it may use loopback.
                if members.len() > 1 && is_remote_loopback(decoded, endpoint) {
                    report_loopback((name, endpoint, site), runtime, cx);
                } else if let Some(other) = endpoints.insert(endpoint, decoded)
                    && reported != Some(site)
                {
                    report_shared_endpoint(decoded, other, (endpoint.as_str(), site), runtime, cx);
                    reported = Some(site);
                }
            }
        }
    }
    let derives_paths = (runtime.is_host_service() && !runtime.is_managed()) || *runtime == runtime::unknown();
    if !derives_paths && let Some(site) = members.iter().find_map(|decoded| decoded.paths_site) {
        let detail =
            "Only a new member of an adopted systemd cluster gets its paths from the others. Use `settings` instead.";
        cx.reports.error(SpecRule::NoEffect, site, "Paths have no effect", detail);
    }
    match runtime.members_per_host() {
        MembersPerHost::One { unit } => check_one_member_per_host(members, Some(unit), runtime.name(), cx),
        // The runtime block is invalid, which was already reported.
        MembersPerHost::Any if *runtime == runtime::unknown() => {}
        MembersPerHost::Any => reject_units(members, runtime.name(), cx),
        MembersPerHost::OnePerContainerName { default } => {
            // Each service or container name counts as a set of hosts of its own.
            let mut by_name: BTreeMap<Option<&String>, Vec<&member::DecodedMember>> = BTreeMap::new();
            for decoded in members {
                let name = decoded.member.container.as_ref().or(default);
                by_name.entry(name).or_default().push(decoded);
            }
            by_name.into_values().for_each(|same| check_one_member_per_host(same, None, runtime.name(), cx));
        }
    }
    super::stateful_set::check_members(runtime, members, cx);
    if !runtime.has_container_names()
        && let Some(site) = members.iter().find_map(|decoded| decoded.container_site)
    {
        let detail = "container overrides service or name of runtime \"container\", which this cluster does not set.";
        cx.reports.error(SpecRule::NoEffect, site, "Container name without effect", detail);
    }
}

/// Reports TLS settings that contradict the URL schemes. Members of the process runtime may already exist with their
/// own certificates, so the plan checks the new ones.
fn check_schemes(
    members: &[member::DecodedMember],
    runtime: &Runtime,
    (settings, settings_unknown): (&BTreeMap<String, String>, bool),
    cx: &mut Cx,
) {
    let may_exist = !runtime.has_dedicated_hosts();
    for decoded in members {
        let client = decoded.member.client_url.as_deref();
        let peer = decoded.member.peer_url.as_deref();
        for (name, url, site) in [("client_url", client, decoded.client_site), ("peer_url", peer, decoded.peer_site)] {
            match url.and_then(|url| schemes::misfit(url, name == "peer_url", settings)) {
                Some(Misfit::InClear { why, fix }) => {
                    let summary = format!("{name} without TLS");
                    let detail = format!("{} {}", sentence(&why), sentence(&fix));
                    if may_exist {
                        cx.reports.warning(SpecRule::NoEffect, Some(site), summary, detail);
                    } else {
                        cx.reports.error(SpecRule::NoEffect, site, summary, detail);
                    }
                }
                Some(Misfit::WithoutCertificate { why, fix }) if !may_exist && !settings_unknown => {
                    let adopted = "To adopt existing members, use runtime \"systemd\" { adopt = true }.";
                    let detail = format!("{} {} {adopted}", sentence(&why), sentence(&fix));
                    cx.reports.error(SpecRule::Missing, site, format!("{name} without a certificate"), detail);
                }
                Some(Misfit::WithoutCertificate { .. }) | None => {}
            }
        }
    }
}

/// Returns whether a remote member with a non-loopback address has a loopback endpoint, which other hosts cannot reach.
fn is_remote_loopback(decoded: &member::DecodedMember, endpoint: &str) -> bool {
    let is_loopback = |host: &str| host == "localhost" || host.starts_with("127.") || host == "::1" || host == "[::1]";
    let host = endpoint.rsplit_once(':').map_or(endpoint, |(host, _)| host);
    is_loopback(host) && !decoded.is_local && !is_loopback(&decoded.member.address)
}

/// Rejects a loopback URL. An adopted member may have a loopback client URL, because its clients may all be on the same
/// host.
fn report_loopback((name, endpoint, site): (&str, &str, Site), runtime: &Runtime, cx: &mut Cx) {
    if name == "peer_url" || (runtime.is_managed() && runtime.is_host_service()) {
        let detail = format!("{endpoint} is a loopback address. A member needs an address that other hosts can reach.");
        cx.reports.error(SpecRule::Value, site, format!("Invalid {name}"), detail);
    }
}

fn report_shared_endpoint(
    decoded: &member::DecodedMember,
    other: &member::DecodedMember,
    (endpoint, site): (&str, Site),
    runtime: &Runtime,
    cx: &mut Cx,
) {
    let name = &decoded.member.name;
    let other_name = &other.member.name;
    if name == other_name && !std::ptr::eq(decoded, other) {
        // The duplicate name was already reported.
        return;
    }
    if std::ptr::eq(decoded, other) {
        let detail = format!("Member {name} uses {endpoint} for both clients and peers. Use two different ports.");
        cx.reports.error(SpecRule::Hosts, site, "Duplicate address", detail);
        return;
    }
    let has_same_address = decoded.member.address == other.member.address && site == decoded.address_site;
    let hint = if has_same_address && !runtime.has_dedicated_hosts() {
        "If both run on one host, give each its own client_url and peer_url."
    } else if has_same_address && runtime.is_host_service() {
        "The systemd runtime supports one member per host, so each member needs its own address."
    } else {
        "Give each member its own address or port."
    };
    let detail = format!("Members {other_name} and {name} would both use {endpoint}. {hint}");
    cx.reports.error(SpecRule::Hosts, site, "Duplicate address", detail);
}

/// Rejects `unit` under a runtime without units.
fn reject_units(members: &[member::DecodedMember], runtime: &str, cx: &mut Cx) {
    let mut sites: Vec<Site> = members.iter().filter_map(|decoded| decoded.unit_site).collect();
    // All members of one `for_each` share a location.
    sites.dedup();
    for site in sites {
        let detail =
            format!("The {runtime} runtime does not use units. Remove unit, or use runtime \"systemd\" {{ … }}.");
        cx.reports.error(SpecRule::NoEffect, site, "Unit requires the systemd runtime", detail);
    }
}

/// Checks that each systemd host has only one member, regardless of unit names. Locks, the release store and the search
/// for other etcd instances rely on this.
fn check_one_member_per_host<'m>(
    members: impl IntoIterator<Item = &'m member::DecodedMember>,
    unit: Option<&str>,
    runtime: &str,
    cx: &mut Cx,
) {
    let mut hosts: BTreeMap<String, &member::DecodedMember> = BTreeMap::new();
    for decoded in members {
        let host = match &decoded.member.connection {
            Connection::Local { .. } => "this machine".to_owned(),
            Connection::Ssh(ssh) => match ssh.port {
                Some(port) => format!("{} port {port}", ssh.destination),
                None => ssh.destination.clone(),
            },
        };
        let Some(other) = hosts.insert(host.clone(), decoded) else { continue };
        let Member { name, .. } = &decoded.member;
        let other_name = &other.member.name;
        let is_shared = decoded.client_endpoint == other.client_endpoint && decoded.client_site == decoded.address_site;
        let already_reported = is_shared || name == other_name;
        if !already_reported {
            let unit_of = |member: &Member| member.unit.as_deref().or(unit).map(str::to_owned);
            let units_phrase = match (unit_of(&decoded.member), unit_of(&other.member)) {
                (Some(own), Some(others)) if own == others => format!("both run as unit {own}"),
                (Some(own), Some(others)) => format!("run as units {others} and {own}"),
                _ => "both run".to_owned(),
            };
            let rule = match unit {
                Some(_) => format!("The {runtime} runtime supports only one member per host."),
                None => "Set container in each member block to its own Compose service or container.".to_owned(),
            };
            let detail = format!("Members {other_name} and {name} would {units_phrase} on {host}. {rule}");
            cx.reports.error(SpecRule::Hosts, decoded.address_site, "Two members on one host", detail);
        }
    }
}

/// Reads the `labels` and `wave` attributes, which place a cluster in a fleet.
fn placement(section: &Section, cx: &mut Cx) -> Placement {
    let wave = section.whole_number("wave", 0..=MAX_WAVE, cx).and_then(|wave| u32::try_from(wave.value).ok());
    Placement { labels: labels(section, cx), wave }
}

fn labels(section: &Section, cx: &mut Cx) -> BTreeMap<String, String> {
    let mut labels = BTreeMap::new();
    for (key, Placed { value, site }) in section.map("labels", cx).unwrap_or_default() {
        // An inventory may leave a column empty.
        if matches!(value, Value::Null) {
            continue;
        }
        if key.is_empty() || key.contains(|c: char| c == '=' || c.is_control()) {
            let detail = format!(
                "{} cannot be used in -select=KEY=VALUE. A key must not be empty, or contain \"=\" or a control \
                 character.",
                text::quoted(&key)
            );
            cx.reports.error(SpecRule::Value, site, "Invalid label key", detail);
            continue;
        }
        let Some(label) = value.to_text() else {
            wrong_type(site, "A label", "a string, such as \"prod\"", &value, cx);
            continue;
        };
        if label.is_empty() || check_characters(site, "A label", &label, cx).is_ok() {
            labels.insert(key, label);
        }
    }
    labels
}
