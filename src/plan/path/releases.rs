//! Releases: which ones a plan needs, and what is said where one cannot be had.

use std::collections::{BTreeMap, BTreeSet};

use crate::knowledge::Knowledge;
use crate::observe::inventory::Inventory;
use crate::plan::Input;
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::model::{Action, Plan, Refusal, ReleasePin};
use crate::plan::path::climb;
use crate::plan::path::target::Way;
use crate::plan::rules::PlanRule;
use crate::plan::steps::{backup, repair};
use crate::plan::survey::{Survey, Surveyed};
use crate::spec::model::{Cluster, ReleaseSource, Verify};
use crate::units::Version;

/// The declared release, for the architecture of each host that was seen.
pub fn declared_releases(cluster: &Cluster, inventory: &Inventory) -> BTreeSet<(Version, String)> {
    for_each_host(inventory, std::slice::from_ref(&cluster.version))
}

/// Which releases a plan will need, by version and architecture, those on the way included: what has to be fetched before
/// planning.
pub fn wanted_releases(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> BTreeSet<(Version, String)> {
    let mut versions = climb::legs(cluster, inventory, knowledge);
    versions.extend(climb::tools_on_the_way_down(cluster, inventory, knowledge));
    let mut wanted = for_each_host(inventory, &versions);
    wanted.extend(repair::wanted_releases(cluster, inventory, knowledge));
    wanted
}

fn for_each_host(inventory: &Inventory, versions: &[Version]) -> BTreeSet<(Version, String)> {
    let hosts = inventory.members.iter().filter_map(|member| member.host.known());
    hosts.flat_map(|host| versions.iter().map(|version| (version.clone(), host.arch.clone()))).collect()
}

/// The target's release for every architecture among the hosts.
pub fn pins<'a>(input: &Input<'a>, survey: &Survey<'_>, findings: &mut Findings) -> BTreeMap<String, &'a ReleasePin> {
    let mut found = BTreeMap::new();
    let architectures: BTreeSet<&str> =
        survey.members.iter().filter_map(|member| member.host()).map(|host| host.arch.as_str()).collect();
    for arch in architectures {
        let pin = input.releases.iter().find(|pin| pin.version == input.cluster.version && pin.arch == arch);
        match pin {
            Some(pin) => {
                if pin.checked == "first-use" {
                    warn_first_use(pin, findings);
                }
                found.insert(arch.to_owned(), pin);
            }
            None => findings.refuse(
                PlanRule::ReleaseAvailable,
                None,
                Words {
                    seen: why_missing(input, &input.cluster.version, arch),
                    must: format!("etcd {} for linux-{arch} can be had from a declared source", input.cluster.version),
                    fix: where_to_put_it(input).to_owned(),
                },
                None,
            ),
        }
    }
    found
}

pub(in crate::plan) fn where_to_put_it(input: &Input<'_>) -> &'static str {
    if input.cluster.releases.iter().all(ReleaseSource::is_upstream) {
        "give this machine a way to upstream's releases; or say where else they are, by a `release` block in the cluster: \
         release { url = \"file:///srv/etcd/etcd-v${version}-${os}-${arch}.tar.gz\" }"
    } else {
        "check the `release` blocks, or put the release where one of them points"
    }
}

/// What was seen of one release where it was looked for. Others have a refusal of their own.
pub(in crate::plan) fn why_missing(input: &Input<'_>, version: &Version, arch: &str) -> String {
    let number = version.to_string();
    let is_number = |word: &str| word.trim_matches(|c: char| c.is_ascii_punctuation()) == number;
    let names_it = |why: &&String| why.split_whitespace().any(is_number);
    let own: Vec<&str> = input.missing_releases.iter().filter(names_it).map(String::as_str).collect();
    match (own.as_slice(), input.missing_releases) {
        ([], []) => format!("etcd {version} for linux-{arch} is not at hand"),
        ([], all) => all.join("; "),
        (own, _) => own.join("; "),
    }
}

/// On the way down the backup is restored on trial by the newer release: the older one does not read what that wrote.
pub fn tools_at_hand(input: &Input<'_>, survey: &Survey<'_>, way: &Way, findings: &mut Findings) {
    let tools = backup::tools(input.cluster, way);
    if *tools == way.to {
        return;
    }
    let Some(action) = backup::action(input.cluster, survey, input.knowledge, tools) else { return };
    let member = survey.member(&action.member);
    let Some(arch) = member.and_then(Surveyed::host).map(|host| host.arch.as_str()) else { return };
    if input.releases.iter().any(|pin| pin.version == *tools && pin.arch == arch) {
        return;
    }
    findings.refuse(
        PlanRule::ReleaseAvailable,
        None,
        Words {
            seen: why_missing(input, tools, arch),
            must: format!(
                "etcd {tools} for linux-{arch}, which runs now, can be had from a declared source: it restores the \
                 backup on trial, for {} cannot read what it wrote",
                way.to
            ),
            fix: "check the `release` blocks; or verify = \"hash\" in the `backup` block: no trial restore then"
                .to_owned(),
        },
        None,
    );
}

/// The releases that the test restores of a plan run on a controller of architecture `arch`, and that it has not pinned.
pub(crate) fn test_restore_releases(plan: &Plan, arch: &str) -> BTreeSet<(Version, String)> {
    let steps = plan.steps().chain(plan.later.iter().flat_map(|later| &later.rung.steps));
    let tools = steps.filter_map(|step| match &step.action {
        Action::Backup(backup) if backup.verify == Verify::Restore => Some(&backup.tools),
        _ => None,
    });
    let is_pinned = |version: &Version| plan.releases.iter().any(|pin| pin.version == *version && pin.arch == arch);
    tools.filter(|version| !is_pinned(version)).map(|version| (version.clone(), arch.to_owned())).collect()
}

/// Pins those releases in the plan, from the ones in `input`.
pub(crate) fn pin_test_restore_releases(input: &Input<'_>, plan: &mut Plan, arch: &str) -> Result<(), Vec<Refusal>> {
    let mut findings = Findings::default();
    for (version, _) in test_restore_releases(plan, arch) {
        let Some(pin) = input.releases.iter().find(|pin| pin.version == version && pin.arch == arch) else {
            let words = Words {
                seen: why_missing(input, &version, arch),
                must: format!(
                    "etcd {version} for linux-{arch} is available: the test restore runs on this machine, which is {arch}"
                ),
                fix: format!(
                    "{}; or set verify = \"hash\" in the `backup` block to skip the test restore",
                    where_to_put_it(input)
                ),
            };
            findings.refuse(PlanRule::ReleaseAvailable, None, words, None);
            continue;
        };
        if pin.checked == "first-use" {
            warn_first_use(pin, &mut findings);
        }
        plan.releases.push(pin.clone());
    }
    plan.warnings.extend(findings.warnings);
    if findings.refusals.is_empty() { Ok(()) } else { Err(findings.refusals) }
}

fn warn_first_use(pin: &ReleasePin, findings: &mut Findings) {
    let digest = pin.archive_sha256.map_or_else(|| "…".to_owned(), |digest| digest.to_string());
    findings.warn(
        PlanRule::ReleaseChecksum,
        None,
        format!(
            "nothing vouches for the checksum of {} ({}): it is trusted as first seen, and pinned in this plan. Pin it in \
             the spec: sha256 = {{ \"{}-{}\" = \"{digest}\" }}",
            pin.version, pin.source, pin.version, pin.arch
        ),
        None,
    );
}
