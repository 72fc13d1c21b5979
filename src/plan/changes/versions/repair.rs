//! Repairs members whose binary a package update or reinstall has replaced with an older one, and members that are down with
//! a binary that they cannot run.
//!
//! The repair only restores the right file. The regular planner plans everything else, from an inventory in which the
//! files are already repaired: a running member needs no restart, and a stopped one is started like any other.
//!
//! Any other file is replaced only if quorate has created the member. In an adopted cluster its origin is unknown, so
//! `binary-on-disk` refuses instead of overwriting it.

use std::collections::BTreeSet;

use crate::facts::inventory::{Inventory, Observed};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::knowledge::{Crash, Knowledge};
use crate::plan::base::draft::{Draft, Projected};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::releases::release_size;
use crate::plan::base::{estimate, layout, releases};
use crate::plan::model::{BinaryRepair, ClusterOp, Kind, Plan, Refusal, ReleasePin, Rung, Step};
use crate::plan::preconditions::checks::packages;
use crate::plan::preconditions::checks::safe_start::too_old_for;
use crate::plan::preconditions::data_swap::{self, Notes};
use crate::plan::rules::PlanRule;
use crate::plan::steps::stage_op;
use crate::spec::model::Cluster;
use crate::units::{Minor, Sha256, Version};

/// A member whose binary a package has replaced.
struct Reverted<'a> {
    member: SurveyedMember<'a>,
    arch: &'a str,
    path: &'a str,
    package: Option<&'a str>,
    found: &'a Version,
    found_sha256: Sha256,
    /// The version that belongs at `path`.
    wanted: &'a Version,
}

fn find<'a>(cluster: &'a Cluster, inventory: &'a Inventory, knowledge: &Knowledge) -> Vec<Reverted<'a>> {
    // An unfinished rollback or restore swaps binaries on purpose.
    if !matches!(data_swap::notes(inventory), Notes::None) {
        return Vec::new();
    }
    let survey = Survey::from_inventory(inventory);
    survey.members.iter().filter_map(|member| reverted(cluster, *member, &survey, knowledge)).collect()
}

fn reverted<'a>(
    cluster: &'a Cluster,
    member: SurveyedMember<'a>,
    survey: &Survey<'a>,
    knowledge: &Knowledge,
) -> Option<Reverted<'a>> {
    let host = member.host()?;
    let binary = &member.facts()?.binary;
    let package = binary.package.as_ref().map(|package| package.name.as_str());
    let found_sha256 = binary.sha256?;
    let item =
        |found, wanted| Reverted { member, arch: &host.arch, path: &binary.path, package, found, found_sha256, wanted };
    if let Some(wanted) = crate::health::binary::replacement(cluster, survey, &member) {
        return Some(item(binary.version.as_ref().unwrap_or(wanted), wanted));
    }
    if host.vitals.reverts.binary_file {
        let wanted = &member.etcd()?.server_version;
        return Some(item(binary.version.as_ref().unwrap_or(wanted), wanted));
    }
    if package.is_none() && host.crash != Some(Crash::BinaryTooOld) {
        return None;
    }
    let found = binary.version.as_ref()?;
    let wanted = if let Some(etcd) = member.etcd() {
        let is_reverted = member.binary_was_replaced() && *found <= etcd.server_version;
        is_reverted.then_some(&etcd.server_version)?
    } else {
        let minor = too_old_for(&member, survey, knowledge)?;
        // In a crash loop the old binary may be caught running. Any other unresponsive process is a different problem.
        let running = member.own_process();
        if running.and_then(|process| process.exe_sha256).is_some_and(|digest| digest != found_sha256) {
            return None;
        }
        let is_same_minor = |version: &&Version| version.minor() == minor;
        let peer_version =
            survey.serving_in_cluster().map(|(_, etcd)| &etcd.server_version).filter(is_same_minor).max();
        peer_version
            .or(Some(&cluster.version).filter(is_same_minor))
            .or_else(|| host.staged.keys().rfind(is_same_minor))?
    };
    // If an older version is declared, the old file may be intended.
    (*wanted <= cluster.version).then(|| item(found, wanted))
}

/// Returns the releases that the repairs need, by version and architecture.
pub fn wanted_releases(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> BTreeSet<(Version, String)> {
    find(cluster, inventory, knowledge).iter().map(|item| (item.wanted.clone(), item.arch.to_owned())).collect()
}

/// Returns the plan that `rest` makes, with the repair steps prepended, and the inventory that it leaves.
pub fn plan_with_repairs(
    input: &Input<'_>,
    rest: impl FnOnce(&Input<'_>) -> Result<Projected, Vec<Refusal>>,
) -> Result<Projected, Vec<Refusal>> {
    let reverted = find(input.cluster, input.inventory, input.knowledge);
    let Some(first) = reverted.first() else { return rest(input) };
    let mut findings = Findings::default();
    let mut steps = Vec::new();
    let mut repaired = input.inventory.clone();
    for item in &reverted {
        let pin = input.release(item.wanted, item.arch);
        let release = pin.and_then(|pin| Some((pin, pin.binaries.get("etcd")?.sha256)));
        match release {
            // The file is the release's binary, not the package's, and only awaits a restart.
            Some((_, sha256)) if sha256 == item.found_sha256 => continue,
            Some((pin, sha256)) => push_steps(input.cluster, item, pin, sha256, &mut steps),
            None => {
                let purpose = format!(", to replace the binary at {}", item.path);
                findings.rule(PlanRule::ReleaseAvailable).refuse(releases::unavailable(
                    input,
                    item.wanted,
                    item.arch,
                    &purpose,
                ));
            }
        }
        // Until the release is fetched, any digest that matches the running process will do.
        let sha256 = release.map(|(_, sha256)| sha256).or(item.member.running_sha256());
        mark_repaired(&mut repaired, item, sha256.unwrap_or(item.found_sha256));
    }
    // An upgrade normally refuses a member that is down for an unknown reason. Here the cause is known.
    let is_repaired =
        |member: SurveyedMember<'_>| reverted.iter().any(|item| item.member.view.name == member.view.name);
    let cut_off = input.cut_off || Survey::from_inventory(&repaired).stopped().all(is_repaired);
    let Projected { mut plan, after } = match rest(&Input { inventory: &repaired, cut_off, ..*input }) {
        Ok(planned) if findings.refusals.is_empty() => planned,
        Ok(_) => return Err(findings.refusals),
        Err(mut refusals) => {
            refusals.extend(findings.refusals);
            return Err(refusals);
        }
    };
    if plan.warnings.iter().all(|warning| !warning.is(PlanRule::BinaryOfPackage)) {
        packages::warn_package_owned(reverted.iter().map(|item| &item.member), None, &mut findings);
        plan.warnings.extend(findings.warnings);
    }
    Ok(Projected { plan: prepend(input, plan, steps, first.wanted.minor()), after })
}

fn push_steps(cluster: &Cluster, item: &Reverted<'_>, pin: &ReleasePin, sha256: Sha256, steps: &mut Vec<Step>) {
    let Reverted { package, found, wanted, .. } = item;
    let name = &item.member.view.name;
    let stage = stage_op(cluster, wanted, vec![name.clone()], vec!["etcd".to_owned()]);
    let is_staged = item.member.host().is_some_and(|host| host.staged.get(wanted) == Some(&sha256));
    let duration = if is_staged { estimate::SHORT } else { estimate::transfer(release_size(pin)) };
    let why = "the repair needs a verified binary on the host";
    steps.push(Step::new(stage, why).takes(duration));
    let is_down = item.member.etcd().is_none();
    let installed = match package {
        Some(package) => format!("the package {package} installed {found}"),
        None => format!("the installed binary is {found}"),
    };
    let why = if is_down && found >= wanted {
        format!("{name} cannot run the binary at {}", item.path)
    } else if is_down {
        format!("{installed}, which cannot start in a {} cluster", wanted.minor())
    } else {
        format!("{installed}; {name} still runs {wanted}, but would switch to that binary at its next start")
    };
    let repair = BinaryRepair {
        member: name.clone(),
        path: item.path.to_owned(),
        from: (*found).clone(),
        to: (*wanted).clone(),
        old_sha256: item.found_sha256,
        new_sha256: sha256,
        staged: layout::staged(&cluster.runtime, wanted, "etcd"),
        is_down,
    };
    steps.push(Step::new(ClusterOp::RepairBinary(repair), why));
}

/// Updates the inventory to its state after the repair.
fn mark_repaired(inventory: &mut Inventory, item: &Reverted<'_>, sha256: Sha256) {
    let Some(view) = inventory.members.iter_mut().find(|view| view.name == item.member.view.name) else { return };
    let Observed::Known(host) = &mut view.host else { return };
    if item.member.etcd().is_none() {
        host.crash = None;
        host.processes.retain(|process| !process.is_declared_member);
    }
    host.staged.insert(item.wanted.clone(), sha256);
    if let Some(facts) = &mut host.member {
        facts.binary.version = Some(item.wanted.clone());
        facts.binary.sha256 = Some(sha256);
    }
}

fn prepend(input: &Input<'_>, plan: Plan, steps: Vec<Step>, minor: Minor) -> Plan {
    let Plan { kind, summary, mut rungs, later, checks, warnings, .. } = plan;
    let kind = if rungs.iter().all(|rung| rung.steps.is_empty()) { Kind::Upgrade } else { kind };
    match rungs.first_mut() {
        Some(rung) => drop(rung.steps.splice(..0, steps)),
        None => {
            let clients = vec!["no impact: no member is stopped".to_owned()];
            rungs.push(Rung { clients, ..Rung::new(Some(minor), minor, steps) });
        }
    }
    let draft = Draft::new(kind, summary.from.as_ref(), &summary.to).rungs(rungs).releases(input.releases).later(later);
    draft.finish(input, &Survey::from_inventory(input.inventory), Findings { checks, warnings, refusals: Vec::new() })
}
