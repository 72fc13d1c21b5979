//! Finds the other etcds on a host that run a member's binary, and would get the new version at their next start.

use crate::facts::inventory::{EtcdProcess, Inventory};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::basis;
use crate::plan::base::findings::Findings;
use crate::plan::model::Plan;
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::{Problem, Version};

pub(super) fn check(member: &SurveyedMember<'_>, to: &Version, findings: &mut Findings) {
    let (Some(host), Some(facts)) = (member.host(), member.facts()) else { return };
    let others = other_users(member);
    if others.is_empty() || facts.binary.version.as_ref() == Some(to) {
        return;
    }
    let others: Vec<String> =
        others.iter().map(|process| format!("pid {} (belongs to {})", process.pid, process.owner())).collect();
    let text = format!(
        "{} on {} is also used by {}, which is not in this cluster. At its next start that etcd runs whichever binary is \
         installed: the new version, or the old one after a rollback",
        facts.binary.path,
        host.hostname,
        others.join(", ")
    );
    let is_patch = facts.binary.version.as_ref().is_some_and(|version| version.minor() == to.minor());
    let rule = if is_patch { PlanRule::BinaryOfOthers } else { PlanRule::SharedBinary };
    let fix = "Give each its own binary, or declare both clusters with the same version and upgrade them back to back";
    findings.rule(rule).member(member.view).warn(Problem::observed(text).fix(fix));
}

fn other_users<'a>(member: &SurveyedMember<'a>) -> Vec<&'a EtcdProcess> {
    let (Some(host), Some(facts)) = (member.host(), member.facts()) else { return Vec::new() };
    if !facts.has_binary_on_host() {
        return Vec::new();
    }
    // A process's executable path has all symlinks resolved, including those in its directories.
    let own = member.own_process().map(|process| &process.exe);
    let file = own.or(facts.binary.link_target.as_ref()).unwrap_or(&facts.binary.path);
    let uses_it = |process: &&EtcdProcess| !process.is_declared_member && !process.in_container && process.exe == *file;
    host.processes.iter().filter(uses_it).collect()
}

/// Accepts the decision if the spec takes every other user of the binary to the same version, and that is only one minor
/// version away. A member of theirs that restarts early is then merely the first of its own upgrade.
///
/// It is recorded as accepted, because the later stages of a saved plan are planned without the rest of the spec.
pub(crate) fn accept_if_declared(plan: &mut Plan, inventory: &Inventory, spec: &[Cluster]) {
    let rungs = plan.rungs.iter().chain(plan.later.iter().map(|later| &later.rung));
    if rungs.filter(|rung| rung.from != Some(rung.to)).count() != 1 {
        return;
    }
    let alike = spec.iter().filter(|other| other.name != plan.cluster && other.version == *plan.goal());
    let addresses: Vec<&String> = alike.flat_map(|other| &other.members).map(|member| &member.address).collect();
    let survey = Survey::from_inventory(inventory);
    let are_all_declared = plan.declared.members.iter().all(|declared| {
        let running = survey.member(&declared.name).map_or(0, |member| other_users(member).len());
        running <= addresses.iter().filter(|address| ***address == declared.address).count()
    });
    if are_all_declared {
        plan.accept(&[PlanRule::SharedBinary.into()].into());
    }
}

pub(crate) fn is_shared(plan: &Plan) -> bool {
    plan.warnings.iter().any(|note| note.is(PlanRule::SharedBinary) || note.is(PlanRule::BinaryOfOthers))
}

/// Whether `now` makes the same change as `saved`, on members that differ only in having the saved plan's release on disk.
pub(crate) fn is_only_difference(saved: &Plan, now: &Plan) -> bool {
    let mut expected = saved.basis.clone();
    for (name, member) in &mut expected.members {
        let pin = saved.releases.iter().find(|pin| pin.version == *saved.goal() && pin.arch == member.arch);
        let planned = pin.and_then(|pin| pin.binaries.get("etcd")).map(|etcd| etcd.sha256);
        if now.basis.members.get(name).is_some_and(|observed| observed.binary_sha256 == planned) {
            member.binary_sha256 = planned;
        }
    }
    let has_same_releases = now.releases.iter().all(|pin| saved.releases.contains(pin));
    let is_same_change = now.stages == saved.stages && now.goal() == saved.goal() && has_same_releases;
    is_same_change && expected != saved.basis && basis::differences(&expected, &now.basis).is_empty()
}
