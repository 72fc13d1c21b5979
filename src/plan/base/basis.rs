//! Collects the facts that a plan depends on, and compares them with a later observation.

use std::collections::BTreeSet;

use crate::erased::{CollectMap as _, Order as _};
use crate::facts::inventory::{Inventory, MemberFacts, NextStart};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::plan::base::input::Input;
use crate::plan::base::releases::why_missing;
use crate::plan::model::{Basis, MemberBasis, Plan, ReleasePin};
use crate::units::{Hasher, Sha256, Version};

/// Returns the basis for one observation.
pub fn from_inventory(inventory: &Inventory) -> Basis {
    let survey = Survey::from_inventory(inventory);
    let mut member_list = survey.serving_in_cluster().next().map(|(_, etcd)| etcd.members.clone()).unwrap_or_default();
    member_list.order();
    // A member advertises its client URLs at each start, in any order, so the order is not a membership change.
    for member in &mut member_list {
        member.client_urls.order();
    }
    Basis {
        looked_at: Some(inventory.taken_at),
        cluster_id: survey.cluster_id(),
        cluster_version: survey.agreed(|etcd| etcd.cluster_version.as_ref().map(Version::minor)).flatten(),
        member_list,
        members: survey.members.iter().map(|member| (member.view.name.clone(), member_basis(member))).collect_map(),
    }
}

fn member_basis(member: &SurveyedMember<'_>) -> MemberBasis {
    let facts = member.facts();
    // A member that responds reports its IDs itself.
    let offline_facts = if member.etcd().is_none() { facts } else { None };
    MemberBasis {
        host: member.view.host_label.clone(),
        arch: member.host().map(|host| host.arch.clone()).unwrap_or_default(),
        member_id: member.etcd().map(|etcd| etcd.member_id),
        server_version: member.etcd().map(|etcd| etcd.server_version.clone()),
        running_sha256: if member.is_starting_without_data() { None } else { member.running_sha256() },
        binary_path: facts.map(|facts| facts.binary.path.clone()),
        binary_sha256: facts.map_or_else(|| installed_binary_sha256(member), |facts| facts.binary.sha256),
        next_start_sha256: facts.and_then(|facts| facts.next_start.as_ref()).map(next_start),
        denied: facts.iter().flat_map(|facts| &facts.restart.denied).map(|file| file.path.clone()).collect(),
        has_data: facts.map(|facts| facts.data_dir.has_member && !facts.data_dir.lacks_log),
        data_of: offline_facts.and_then(|facts| facts.data_dir.cluster_id),
        data_of_member: offline_facts.and_then(|facts| facts.data_dir.member_id),
        options_sha256: facts.map(|facts| facts.options_sha256),
        unit_sha256: member.host().and_then(|host| host.service()?.definition_sha256()),
        certificates_sha256: facts.and_then(certificates),
        settings_sha256: facts.and_then(settings),
        replacing_sha256: facts
            .and_then(|facts| facts.data_dir.replacing.as_ref())
            .map(|note| Sha256::of(note.as_bytes())),
        data_dir: match member.status {
            MemberState::HostUnknown { .. } | MemberState::Absent { .. } => None,
            _ => facts.map(|facts| facts.data_dir.path.clone()),
        },
    }
}

/// Returns the digest of a binary already installed for an absent member. A member is never created over a different
/// build.
fn installed_binary_sha256(member: &SurveyedMember<'_>) -> Option<Sha256> {
    member.host().and_then(|host| host.binary_without_member.as_ref()).and_then(|binary| binary.sha256)
}

/// Returns the digest of the member's certificates and keys, or `None` if it has none.
fn certificates(facts: &MemberFacts) -> Option<Sha256> {
    let mut hash = Hasher::default();
    for certificate in &facts.certificates {
        let sha256 = certificate.sha256.map(|sha256| sha256.to_string()).unwrap_or_default();
        hash.update(format!("{} {:?} {sha256}\n", certificate.option, certificate.path));
    }
    (!facts.certificates.is_empty()).then(|| hash.finish())
}

fn next_start(next: &NextStart) -> Sha256 {
    let mut lines: Vec<String> = next
        .options
        .iter()
        .map(|option| format!("{:?} {:?} {:?}\n", option.name, option.value, option.source))
        .collect();
    lines.order();
    Sha256::of(lines.concat().as_bytes())
}

/// Returns the digest of the member's settings files, or `None` if none could be read.
fn settings(facts: &MemberFacts) -> Option<Sha256> {
    let lines = facts.files.iter().map(|file| format!("{:?} {}\n", file.path, file.sha256()));
    (!facts.files.is_empty()).then(|| Sha256::of(lines.collect::<String>().as_bytes()))
}

/// Returns one sentence for each fact that changed. The plan is still valid if the list is empty.
pub fn differences(planned: &Basis, now: &Basis) -> Vec<String> {
    let mut changes = Vec::new();
    let mut compare = |what: &str, before: String, after: String| {
        if before != after {
            changes.push(format!("{what} was {before}, is now {after}"));
        }
    };
    compare("the cluster ID", or_unknown(planned.cluster_id), or_unknown(now.cluster_id));
    compare("the cluster version", or_unknown(planned.cluster_version), or_unknown(now.cluster_version));
    compare("the member list", format_member_list(planned), format_member_list(now));
    let names: BTreeSet<_> = planned.members.keys().chain(now.members.keys()).collect();
    for name in names {
        let (Some(before), Some(after)) = (planned.members.get(name), now.members.get(name)) else {
            compare(
                &format!("{name}: declared"),
                yes_no(planned.members.contains_key(name)),
                yes_no(now.members.contains_key(name)),
            );
            continue;
        };
        let mut field = |what: &str, before: String, after: String| compare(&format!("{name}: {what}"), before, after);
        field("host", before.host.clone(), after.host.clone());
        field("architecture", before.arch.clone(), after.arch.clone());
        // The other facts are unknown for a member that stopped serving, so comparing them would only add noise.
        if before.member_id.is_some() && after.member_id.is_none() {
            field("state", "serving".to_owned(), "down or unresponsive".to_owned());
        } else {
            field("member ID", or_unknown(before.member_id), or_unknown(after.member_id));
            field("version", or_unknown(before.server_version.as_ref()), or_unknown(after.server_version.as_ref()));
            field("running binary", short(before.running_sha256), short(after.running_sha256));
        }
        field("binary path", or_unknown(before.binary_path.as_ref()), or_unknown(after.binary_path.as_ref()));
        field("binary", short(before.binary_sha256), short(after.binary_sha256));
        field("digest of its options", short(before.options_sha256), short(after.options_sha256));
        if before.next_start_sha256 != after.next_start_sha256 {
            let describe = |digest: Option<Sha256>| {
                digest.map_or_else(|| "the same as running".to_owned(), |digest| digest.short())
            };
            field(
                "configuration for the next start",
                describe(before.next_start_sha256),
                describe(after.next_start_sha256),
            );
        }
        let paths = |paths: &[String]| if paths.is_empty() { "none".to_owned() } else { paths.join(" and ") };
        field("list of files that its account cannot access", paths(&before.denied), paths(&after.denied));
        field("unit file", short(before.unit_sha256), short(after.unit_sha256));
        if before.certificates_sha256.is_some() {
            field(
                "digest of its certificates and keys",
                short(before.certificates_sha256),
                short(after.certificates_sha256),
            );
        }
        if before.settings_sha256.is_some() {
            field("digest of its settings files", short(before.settings_sha256), short(after.settings_sha256));
        }
        if before.replacing_sha256 != after.replacing_sha256 {
            let describe = |digest: Option<Sha256>| digest.map_or_else(|| "none".to_owned(), |digest| digest.short());
            field("data replacement marker", describe(before.replacing_sha256), describe(after.replacing_sha256));
        }
        field("data directory", or_unknown(before.data_dir.as_ref()), or_unknown(after.data_dir.as_ref()));
        if let (Some(before), Some(after)) = (before.has_data, after.has_data) {
            field("data present", yes_no(before), yes_no(after));
        }
        if before.member_id.is_none() && after.member_id.is_none() {
            field("cluster ID of its data", or_unknown(before.data_of), or_unknown(after.data_of));
            field("member ID of its data", or_unknown(before.data_of_member), or_unknown(after.data_of_member));
        }
    }
    changes
}

/// Returns one sentence for each release of a saved plan that `input` does not have with the same digests.
pub(crate) fn changed_releases(saved: &Plan, input: &Input<'_>) -> Vec<String> {
    let changed = |pin: &ReleasePin| {
        let ReleasePin { version, arch, .. } = pin;
        let is_same_image = |now: &ReleasePin| (&now.source, now.archive_sha256) == (&pin.source, pin.archive_sha256);
        let why = match input.releases.iter().find(|now| now.version == *version && now.arch == *arch) {
            Some(now) if now.binaries == pin.binaries && (pin.image().is_none() || is_same_image(now)) => return None,
            Some(_) => "its digests differ".to_owned(),
            None => why_missing(input, version, arch),
        };
        Some(format!("etcd {version} for {arch} no longer matches the planned release ({why})"))
    };
    saved.releases.iter().filter_map(changed).collect()
}

fn or_unknown<T: std::fmt::Display>(value: Option<T>) -> String {
    value.map_or_else(|| "unknown".to_owned(), |value| value.to_string())
}

fn short(digest: Option<crate::units::Sha256>) -> String {
    digest.map_or_else(|| "unknown".to_owned(), |digest| format!("sha256 {}", digest.short()))
}

fn yes_no(value: bool) -> String {
    if value { "yes" } else { "no" }.to_owned()
}

fn format_member_list(basis: &Basis) -> String {
    let format_member = |member: &crate::facts::inventory::ListedMember| {
        format!("{} {} {}", member.id, member.name, member.peer_urls.join(","))
    };
    format!("[{}]", basis.member_list.iter().map(format_member).collect::<Vec<_>>().join("; "))
}
