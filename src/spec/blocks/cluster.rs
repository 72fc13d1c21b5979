//! The `cluster` block: its own attributes, and what its inner blocks make together.

use std::collections::BTreeMap;
use std::path::Path;

use hcl_edit::structure::Block;

use super::super::eval::Cx;
use super::super::model::{Cluster, Connection, DriftPolicy, Member, Ownership, PreReleases, ReleaseSource, Runtime};
use super::super::rule::SpecRule;
use super::super::schemes::{self, Misfit};
use super::super::section::{Known, Placed, Section, sentence, wrong_type};
use super::super::source::{FileId, Site};
use super::super::text;
use super::connection::{self, Declared};
use super::shared::Taken;
use super::{client, drift, member, policies, release, runtime, settings};
use crate::units::{ClusterName, MemberName, Minor, NameError, Version, VersionError};

pub const KNOWN: Known = Known {
    attributes: &["version", "via", "settings"],
    blocks: &["connection", "runtime", "release", "client", "member", "rollout", "backup", "rollback_points", "drift"],
};

/// A cluster and where its name stands.
pub struct Read {
    pub cluster: Option<Cluster>,
    /// What its members take, for other clusters.
    pub taken: Vec<Taken>,
    pub drift: DriftPolicy,
    pub name: Option<ClusterName>,
    pub site: Site,
}

pub fn read(file: FileId, block: &Block, state_dir: &Path, cx: &mut Cx) -> Read {
    let section = Section::of_block(file, block, "cluster block", cx).expecting(&KNOWN, cx);
    let name = name(&section, block, cx);
    let mut taken = Vec::new();
    let cluster = parts(&section, name.clone(), state_dir, &mut taken, cx);
    let drift = section.block("drift", cx).map(|block| drift::read(file, block, cx)).unwrap_or_default();
    Read { cluster, taken, drift, name, site: section.site }
}

fn name(section: &Section, block: &Block, cx: &mut Cx) -> Option<ClusterName> {
    let label = section.name_label(block, "Cluster", "cluster \"prod\" { … }", cx)?;
    match label.parse() {
        Ok(name) => Some(name),
        Err(error) => {
            let detail = format!("{}: {}", text::quoted(label), sentence(&NameError::to_string(&error)));
            cx.reports.error(SpecRule::Name, section.site, "Bad cluster name", detail);
            None
        }
    }
}

fn parts(
    section: &Section,
    name: Option<ClusterName>,
    state_dir: &Path,
    taken: &mut Vec<Taken>,
    cx: &mut Cx,
) -> Option<Cluster> {
    let file = section.file;
    let rollout = section.block("rollout", cx).map(|block| policies::rollout(file, block, cx));
    let rollout = rollout.unwrap_or_else(policies::default_rollout);
    let version = version(section, rollout.pre_releases, cx);
    let via = via(section, rollout.pre_releases, cx);
    let errors = cx.reports.count();
    let base = match section.block("connection", cx) {
        Some(block) => connection::read(file, block, cx),
        None => Declared::default(),
    };
    let members = members(section, &base, cx);
    // Where the members are not known for what they are, nothing is held against a path.
    let all_local = members.iter().all(|member| member.is_local);
    let all_local = all_local || cx.reports.count() > errors;
    let runtime = match section.block("runtime", cx) {
        Some(block) => runtime::read(file, block, all_local, cx),
        None => runtime::default(),
    };
    compare(&members, &runtime, cx);
    taken.extend(members.iter().map(|read| Taken::by(read, &runtime)));
    let releases = releases(section, version.as_ref(), cx);
    let client = section.block("client", cx).map(|block| client::read(file, block, cx)).unwrap_or_default();
    let settings = settings::read(section, version.as_ref(), (runtime.is_managed(), rollout.settings), cx);
    if runtime.is_managed() {
        let are_unknown = section.has("settings") && settings.is_empty();
        schemes_fit(&members, &runtime, (&settings, are_unknown), cx);
    }
    let backup = section.block("backup", cx).map(|block| policies::backup(file, block, state_dir, cx));
    let points = section.block("rollback_points", cx).map(|block| policies::rollback_points(file, block, cx));
    Some(Cluster {
        name: name?,
        version: version?,
        via,
        members: members.into_iter().map(|read| read.member).collect(),
        runtime,
        releases,
        client,
        settings,
        rollout,
        backup: backup.unwrap_or_else(|| policies::default_backup(state_dir)),
        rollback_points: points.unwrap_or_else(policies::default_rollback_points),
    })
}

fn version(section: &Section, allowed: PreReleases, cx: &mut Cx) -> Option<Version> {
    section.require("version", "version = \"3.5.33\"", cx);
    let Placed { value, site } = section.text("version", cx)?;
    parse_version(&value, site, cx).filter(|version| may_be_named(version, allowed, site, cx))
}

/// Parses a release, with or without the `v` of upstream's tags.
fn parse_version(text: &str, site: Site, cx: &mut Cx) -> Option<Version> {
    let detail = match text.parse() {
        Ok(version) => return Some(version),
        Err(VersionError::LeadingV { rest, .. }) => return rest.parse().ok(),
        Err(VersionError::MinorOnly { seen }) if let Some(latest) = latest_patch(&seen, cx) => {
            format!("\"{seen}\" is a minor version, not a release. Write \"{latest}\", its latest known patch.")
        }
        Err(error) => sentence(&error.to_string()),
    };
    cx.reports.error(SpecRule::Value, site, "Bad version", detail);
    None
}

fn latest_patch(minor: &str, cx: &Cx) -> Option<Version> {
    cx.names.latest?(minor.parse().ok()?)
}

const ARCHITECTURES: [&str; 5] = ["amd64", "arm64", "ppc64le", "s390x", "x86_64"];

fn may_be_named(version: &Version, allowed: PreReleases, site: Site, cx: &mut Cx) -> bool {
    let Some(pre) = version.pre_release().filter(|_| allowed == PreReleases::Refuse) else { return true };
    // As Debian's, Alpine's and images have them: -1, -r0, -amd64.
    let of_alpine =
        |pre: &str| pre.strip_prefix('r').is_some_and(|rest| rest.bytes().all(|byte| byte.is_ascii_digit()));
    if pre.starts_with(|c: char| c.is_ascii_digit()) || of_alpine(pre) || ARCHITECTURES.contains(&pre) {
        let minor = version.minor();
        let detail = format!(
            "{version} is the version of a package or an image: of etcd's own releases it is {minor}.{}.",
            version.patch()
        );
        cx.reports.error(SpecRule::Value, site, "Bad version", detail);
        return false;
    }
    let detail = format!(
        "{version} is a pre-release ({}): its data may not be readable by the release. Name a release; or, where the cluster \
         may be lost, write pre_releases = \"allow\" in its rollout block.",
        text::quoted(pre)
    );
    cx.reports.error(SpecRule::Value, site, "Bad version", detail);
    false
}

/// Releases on the way, by minor. Those that lie on no way just now do no harm.
fn via(section: &Section, allowed: PreReleases, cx: &mut Cx) -> BTreeMap<Minor, Version> {
    let mut via = BTreeMap::new();
    for (key, Placed { value, site }) in section.map("via", cx).unwrap_or_default() {
        let Some(text) = value.to_text() else {
            wrong_type(site, "a release on the way", "a string, such as \"3.4.45\"", &value, cx);
            continue;
        };
        let Some(version) = parse_version(&text, site, cx).filter(|version| may_be_named(version, allowed, site, cx))
        else {
            continue;
        };
        let minor = version.minor();
        if key.strip_prefix('v').unwrap_or(&key) != minor.to_string() {
            let detail = format!("{} is not the minor of {version}: write \"{minor}\".", text::quoted(&key));
            cx.reports.error(SpecRule::Value, site, "Bad key", detail);
        } else {
            via.insert(minor, version);
        }
    }
    via
}

fn members(section: &Section, base: &Declared, cx: &mut Cx) -> Vec<member::Read> {
    let blocks = section.blocks("member");
    if blocks.is_empty() {
        let detail = "A cluster has at least one: member \"m1\" { address = \"10.0.0.11\" }.";
        cx.reports.missing(SpecRule::Missing, section.site, &["member"], ("Cluster without members", detail));
    }
    let (mut members, mut names, mut is_broken) = (Vec::new(), Vec::new(), false);
    for block in &blocks {
        let group = member::read(section.file, block, base, cx);
        members.extend(group.members);
        names.extend(group.names);
        is_broken |= group.is_broken;
    }
    compare_names(&names, cx);
    if members.len() > 1
        && let Some(site) = base.host_site()
    {
        let detail = "host is one host's name: with several members it belongs in each member's own connection block.";
        cx.reports.error(SpecRule::Hosts, site, "One host for all members", detail);
    }
    if members.is_empty() && !blocks.is_empty() && !is_broken {
        let detail = "for_each is empty: a cluster has at least one member.";
        cx.reports.missing(SpecRule::Missing, section.site, &["member"], ("Cluster without members", detail));
    }
    members
}

fn releases(section: &Section, version: Option<&Version>, cx: &mut Cx) -> Vec<ReleaseSource> {
    let blocks = section.blocks("release");
    if blocks.is_empty() {
        return vec![ReleaseSource::Upstream];
    }
    blocks.iter().filter_map(|block| release::read(section.file, block, version, cx)).collect()
}

fn compare_names(names: &[Placed<MemberName>], cx: &mut Cx) {
    let mut seen: BTreeMap<&MemberName, Site> = BTreeMap::new();
    for Placed { value: name, site } in names {
        if let Some(first) = seen.insert(name, *site) {
            let line = cx.sources.line_seen_from(site.file, first);
            let detail = format!("Another member is called \"{name}\" ({line}). Names are unique in a cluster.");
            cx.reports.error(SpecRule::Duplicate, *site, "Member declared twice", detail);
        }
    }
}

/// What else no two members may share.
fn compare(members: &[member::Read], runtime: &Runtime, cx: &mut Cx) {
    let mut endpoints: BTreeMap<&str, &member::Read> = BTreeMap::new();
    for read in members {
        let mut said = None;
        for (name, endpoint, site) in
            [("client_url", &read.client_endpoint, read.client_site), ("peer_url", &read.peer_endpoint, read.peer_site)]
        {
            // One alone has nobody to reach.
            if members.len() > 1 && leads_to_itself(read, endpoint) {
                only_from_its_host((name, endpoint, site), runtime, cx);
            } else if let Some(other) = endpoints.insert(endpoint, read)
                && said != Some(site)
            {
                shared_endpoint(read, other, (endpoint.as_str(), site), runtime, cx);
                said = Some(site);
            }
        }
    }
    match runtime {
        Runtime::Systemd(systemd) => one_unit_a_host(members, &systemd.unit, cx),
        // Without a folder the runtime block is wrong, and that was said.
        Runtime::Process(process) if process.dir.is_empty() => {}
        Runtime::Process(_) => no_units(members, cx),
    }
}

/// Certificates that do not fit the URLs. Plain processes may be there already, with certificates of their own: what is wrong with new
/// ones, a plan tells.
fn schemes_fit(
    members: &[member::Read],
    runtime: &Runtime,
    (settings, are_unknown): (&BTreeMap<String, String>, bool),
    cx: &mut Cx,
) {
    let may_be_there = matches!(runtime, Runtime::Process(_));
    for read in members {
        let (client, peer) = (read.member.client_url.as_deref(), read.member.peer_url.as_deref());
        for (name, url, site) in [("client_url", client, read.client_site), ("peer_url", peer, read.peer_site)] {
            match url.and_then(|url| schemes::misfit(url, name == "peer_url", settings)) {
                Some(Misfit::InClear { why, fix }) => {
                    let (summary, detail) =
                        (format!("{name} without TLS"), format!("{} {}", sentence(&why), sentence(&fix)));
                    if may_be_there {
                        cx.reports.warning(SpecRule::NoEffect, Some(site), summary, detail);
                    } else {
                        cx.reports.error(SpecRule::NoEffect, site, summary, detail);
                    }
                }
                Some(Misfit::WithoutCertificate { why, fix }) if !may_be_there && !are_unknown => {
                    let adopted =
                        "Members that are there already are taken over: runtime \"systemd\" { adopt = true }.";
                    let detail = format!("{} {} {adopted}", sentence(&why), sentence(&fix));
                    cx.reports.error(SpecRule::Missing, site, format!("{name} without a certificate"), detail);
                }
                Some(Misfit::WithoutCertificate { .. }) | None => {}
            }
        }
    }
}

/// A URL of the loopback address, of a member whose host has another one: it leads every host to itself.
fn leads_to_itself(read: &member::Read, endpoint: &str) -> bool {
    let is_loopback = |host: &str| host == "localhost" || host.starts_with("127.") || host == "::1" || host == "[::1]";
    let host = endpoint.rsplit_once(':').map_or(endpoint, |(host, _)| host);
    is_loopback(host) && !read.is_local && !is_loopback(&read.member.address)
}

/// Where members are adopted clients may well be on the members' own hosts alone.
fn only_from_its_host((name, endpoint, site): (&str, &str, Site), runtime: &Runtime, cx: &mut Cx) {
    if name == "peer_url" || matches!(runtime, Runtime::Systemd(systemd) if systemd.ownership == Ownership::Managed) {
        let detail = format!("{endpoint} leads each host to itself: a member needs an address that others can reach.");
        cx.reports.error(SpecRule::Value, site, format!("Bad {name}"), detail);
    }
}

fn shared_endpoint(
    read: &member::Read,
    other: &member::Read,
    (endpoint, site): (&str, Site),
    runtime: &Runtime,
    cx: &mut Cx,
) {
    let (name, other_name) = (&read.member.name, &other.member.name);
    if name == other_name && !std::ptr::eq(read, other) {
        // Declared twice: said already.
        return;
    }
    if std::ptr::eq(read, other) {
        let detail = format!("Member {name} has {endpoint} for clients and for peers. They need two ports.");
        cx.reports.error(SpecRule::Hosts, site, "Address used twice", detail);
        return;
    }
    let same_address = read.member.address == other.member.address;
    let hint = match runtime {
        Runtime::Process(_) if same_address && site == read.address_site => {
            "If both run on one host, give each its own client_url and peer_url."
        }
        Runtime::Systemd(_) if same_address && site == read.address_site => {
            "A host runs one member under systemd: each needs an address of its own."
        }
        Runtime::Process(_) | Runtime::Systemd(_) => "Each member needs its own.",
    };
    let detail = format!("Members {other_name} and {name} would both be at {endpoint}. {hint}");
    cx.reports.error(SpecRule::Hosts, site, "Address used twice", detail);
}

/// Plain processes have no unit.
fn no_units(members: &[member::Read], cx: &mut Cx) {
    let mut sites: Vec<Site> = members.iter().filter_map(|read| read.unit_site).collect();
    // All members of one `for_each` have theirs at one place.
    sites.dedup();
    for site in sites {
        let detail = "Plain processes have no unit: take it out, or write runtime \"systemd\" { … }.";
        cx.reports.error(SpecRule::NoEffect, site, "A unit without systemd", detail);
    }
}

/// A host that systemd runs has one member, whatever its unit is called: its locks, the store of releases and the search for what
/// else is there go by that.
fn one_unit_a_host(members: &[member::Read], unit: &str, cx: &mut Cx) {
    let mut hosts: BTreeMap<String, &member::Read> = BTreeMap::new();
    for read in members {
        let host = match &read.member.connection {
            Connection::Local { .. } => "this machine".to_owned(),
            Connection::Ssh(ssh) => match ssh.port {
                Some(port) => format!("{} port {port}", ssh.destination),
                None => ssh.destination.clone(),
            },
        };
        let Some(other) = hosts.insert(host.clone(), read) else { continue };
        let (Member { name, .. }, other_name) = (&read.member, &other.member.name);
        let is_shared = read.client_endpoint == other.client_endpoint && read.client_site == read.address_site;
        let said_already = is_shared || name == other_name;
        if !said_already {
            let unit_of = |member: &Member| member.unit.as_deref().unwrap_or(unit).to_owned();
            let (own, others) = (unit_of(&read.member), unit_of(&other.member));
            let be_units =
                if own == others { format!("both be unit {own}") } else { format!("be units {others} and {own}") };
            let detail =
                format!("Members {other_name} and {name} would {be_units} of {host}. A host runs one member this way.");
            cx.reports.error(SpecRule::Hosts, read.address_site, "Two members on one host", detail);
        }
    }
}
