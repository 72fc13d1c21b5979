//! Plans a multi-version upgrade or downgrade. The first leg is planned in full. The later ones are forecast from the
//! members' predicted state, so that anything that would block them is found before the run starts.

use std::borrow::Cow;
use std::collections::BTreeSet;

use crate::facts::inventory::{EtcdProcess, Observed};
use crate::knowledge::{Check as Demand, FlagState, Rung as KnownRung};
use crate::plan::checks::declared::refuse_setting;
use crate::plan::checks::hosts::rollback_point_size;
use crate::plan::checks::requirements::applies;
use crate::plan::model::Check;
use crate::plan::path::{downgrade_path, target};
use crate::plan::plan_leg;
use crate::plan::prelude::*;
use crate::plan::steps::v2_content::Restart;
use crate::plan::steps::{settings, upgrade, v2_content};
use crate::settings::{RequiredOptions, rewrite};
use crate::spec::model::Verify;

/// Returns the versions to install in order, ending with the declared one. Returns only the declared version if it is
/// one leg away, or if there is no path to it; planning that leg then reports the problem.
///
/// For each intermediate minor version, the release is the one that members already run, otherwise the one in `via`,
/// otherwise the latest known patch. If a rung requires a newer patch of its starting minor version, that patch comes
/// first.
pub fn legs(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> Vec<Version> {
    let declared = &cluster.version;
    let survey = Survey::from_inventory(inventory);
    let legs = upgrade_legs(cluster, &survey, knowledge).or_else(|| downgrade_legs(cluster, &survey, knowledge));
    legs.unwrap_or_else(|| vec![declared.clone()])
}

/// Returns the extra release that a downgrade needs: the running one, for the test restore of the first backup. Later
/// backups are restored with releases that are on the path anyway.
pub fn extra_downgrade_release(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> Option<Version> {
    let survey = Survey::from_inventory(inventory);
    let live = survey.agreed(|etcd| etcd.cluster_version.clone())??.minor();
    let first = legs(cluster, inventory, knowledge).into_iter().next()?;
    let rung = downgrade_path::rung(first.minor(), live, &survey, knowledge)?;
    (cluster.backup.verify == Verify::Restore).then(|| downgrade_path::source_release(rung, &survey))
}

/// Returns the legs of a downgrade, as far as etcd supports one. Members above the cluster version are downgraded to it
/// first. If all members are above it and it is about to advance, that upgrade is finished first.
fn downgrade_legs(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge) -> Option<Vec<Version>> {
    let declared = &cluster.version;
    let live = survey.agreed(|etcd| etcd.cluster_version.clone())??.minor();
    let above = downgrade_path::rung(live, live, survey, knowledge);
    let mut minor = above.map_or(live, |rung| rung.to);
    let mut legs = Vec::new();
    legs.extend(
        above
            .filter(|rung| downgrade_path::about_to_move(live, rung, survey))
            .map(|rung| downgrade_path::source_release(rung, survey)),
    );
    while minor > declared.minor() {
        let next = knowledge.rung_down_from(minor)?.from;
        let to =
            if next == declared.minor() { declared.clone() } else { version_of(next, cluster, survey, knowledge)? };
        legs.push(to);
        minor = next;
    }
    (legs.last() == Some(declared)).then_some(legs)
}

fn upgrade_legs(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge) -> Option<Vec<Version>> {
    let declared = &cluster.version;
    let decided = survey.agreed(|etcd| etcd.cluster_version.clone())??.minor();
    let decided = target::oldest_downgraded(survey, decided, knowledge).map_or(decided, Version::minor);
    let mut minor = target::minor_of_new_cluster(survey).unwrap_or(decided);
    let mut legs: Vec<Version> = Vec::new();
    while minor < declared.minor() {
        let next = knowledge.next_minor(minor)?;
        let to =
            if next == declared.minor() { declared.clone() } else { version_of(next, cluster, survey, knowledge)? };
        // Only the first rung gets an extra patch leg. If `via` sets too old a patch for a later minor version, the
        // following rung is refused.
        if legs.is_empty()
            && let Some(rung) = knowledge.rung(minor, next)
        {
            legs.extend(required_patch(rung, minor, &to, cluster, survey, knowledge));
        }
        for _ in 0..v2_content::restarts_before(cluster, survey, knowledge, minor, &to) {
            // A leg that only restarts the members, on the release that they run by then.
            legs.extend(legs.last().cloned().or_else(|| uniform_release(minor, survey)));
        }
        legs.push(to);
        minor = next;
    }
    (legs.last() == Some(declared)).then_some(legs)
}

/// Returns the release that all members run, if it is the same on all and belongs to `minor`.
fn uniform_release(minor: Minor, survey: &Survey<'_>) -> Option<Version> {
    survey.agreed(|etcd| etcd.server_version.clone()).filter(|version| version.minor() == minor)
}

fn version_of(minor: Minor, cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge) -> Option<Version> {
    let running = survey.serving().map(|(_, etcd)| &etcd.server_version).filter(|version| version.minor() == minor);
    running.max().or_else(|| preferred_release(minor, cluster, knowledge)).cloned()
}

fn preferred_release<'a>(minor: Minor, cluster: &'a Cluster, knowledge: &'a Knowledge) -> Option<&'a Version> {
    cluster.via.get(&minor).or_else(|| knowledge.latest(minor))
}

/// Returns the patch release that all members must be upgraded to before the rung, if it requires one.
fn required_patch(
    rung: &KnownRung,
    minor: Minor,
    to: &Version,
    cluster: &Cluster,
    survey: &Survey<'_>,
    knowledge: &Knowledge,
) -> Option<Version> {
    let needed = rung.requirements_for(to).filter_map(|requirement| match &requirement.check {
        Demand::MinimumPatch { at_least, when } if applies(*when, survey) => Some(at_least),
        _ => None,
    });
    let needed = needed.max()?;
    let mut versions = survey.serving().map(|(_, etcd)| &etcd.server_version);
    // If the rung is already partly done, it has to be finished instead.
    let is_uniform = survey.serving().all(|(_, etcd)| etcd.server_version.minor() == minor);
    let patch = preferred_release(minor, cluster, knowledge)?;
    (is_uniform && versions.any(|version| version < needed) && patch >= needed).then(|| patch.clone())
}

/// Returns the legs up to the minor version in `input.until`, or all legs if none reaches it or the cluster is already
/// there.
pub fn until<'l>(legs: &'l [Version], input: &Input<'_>) -> &'l [Version] {
    let live = Survey::from_inventory(input.inventory).agreed(|etcd| etcd.cluster_version.clone()).flatten();
    let Some(minor) = input.until.filter(|minor| live.is_none_or(|live| live.minor() != *minor)) else { return legs };
    // The first leg of a minor version is the rung to it. A restart after that belongs to the next rung.
    let reached = legs.iter().position(|leg| leg.minor() == minor);
    reached.map_or(legs, |reached| &legs[..=reached])
}

/// Plans the first leg and forecasts the rest.
pub fn plan(input: &Input<'_>, legs: &[Version]) -> Result<Plan, Vec<Refusal>> {
    // Options that the declared version lacks matter only if the plan goes all the way to it.
    let removed = if legs.last() == Some(&input.cluster.version) { refuse_removed_settings(input) } else { Vec::new() };
    if !removed.is_empty() {
        return Err(removed);
    }
    let mut inventory = Cow::Borrowed(input.inventory);
    let mut first: Option<Plan> = None;
    let mut refusals: Vec<Refusal> = Vec::new();
    let mut reported = BTreeSet::new();
    let survey = Survey::from_inventory(input.inventory);
    let discards_v2 = v2_content::may_retire_v2(input.cluster, &survey);
    let decided = survey.agreed(|etcd| etcd.cluster_version.clone()).flatten();
    // With mixed minor versions, a leg to a running version finishes a rung and is not a restart.
    let mut running = decided.and_then(|decided| uniform_release(decided.minor(), &survey));
    for (index, to) in legs.iter().enumerate() {
        let mut cluster = Cluster { version: to.clone(), ..input.cluster.clone() };
        // An option that is new in the declared version is not set on earlier legs.
        cluster
            .settings
            .retain(|option, _| input.knowledge.has_flag(option, to) || !declared_version_has(input, option));
        let next = legs.get(index + 1);
        let next = next.filter(|_| discards_v2 && running.as_ref() == Some(to));
        let restart = next.and_then(|next| Restart::between(input.knowledge, to, next));
        if let Some(restart) = restart {
            cluster = restart.spec(cluster, input.knowledge);
        }
        running = Some(to.clone());
        let held = input.held.filter(|_| index == 0);
        let checked = restart
            .map_or(Ok(()), |restart| restart.check(&cluster, &Survey::from_inventory(&inventory), input.knowledge));
        match checked.and_then(|()| plan_leg(&Input { cluster: &cluster, inventory: &inventory, held, ..*input })) {
            Ok(next) => match &mut first {
                None => first = Some(next),
                Some(plan) => add_forecast(plan, next),
            },
            // If the first leg is refused for anything but a missing release, stop. Later legs are checked once that is
            // fixed.
            Err(why) if index == 0 && why.iter().any(|refusal| !refusal.is(PlanRule::ReleaseAvailable)) => {
                return Err(why);
            }
            Err(why) => {
                // A refusal that applies to several rungs is reported only for the first.
                let is_new = |new: &Refusal| reported.insert((new.rule.clone(), new.member.clone(), new.seen.clone()));
                let new = why.into_iter().filter(is_new);
                refusals.extend(new.map(|refusal| with_rung_context(refusal, legs, index, input)));
                // A release that is too old is reported once, not for each member.
                refusals.dedup();
            }
        }
        if index + 1 < legs.len() {
            let mut predicted = predict_inventory(&cluster, &inventory, input);
            if let Some(restart) = restart {
                predicted.members.iter_mut().for_each(|view| restart.predict(view));
            }
            inventory = Cow::Owned(predicted);
        }
    }
    match first {
        Some(mut plan) if refusals.is_empty() => {
            plan.declared = input.cluster.sealed();
            Ok(plan)
        }
        _ => Err(refusals),
    }
}

/// Refuses declared options that the declared version has removed. This runs before the first leg, whose version may
/// still accept them.
fn refuse_removed_settings(input: &Input<'_>) -> Vec<Refusal> {
    let version = &input.cluster.version;
    let is_gone = |option: &str| matches!(input.knowledge.flag_state(option, version), FlagState::Absent { .. });
    let mut findings = Findings::default();
    for (option, value) in input.cluster.settings.iter().filter(|(option, _)| is_gone(option)) {
        refuse_setting((option, value), version, input.knowledge, &mut findings);
    }
    findings.refusals
}

fn declared_version_has(input: &Input<'_>, option: &str) -> bool {
    input.knowledge.has_flag(option, &input.cluster.version)
}

/// Adds the affected rung to a refusal of a later leg. If an intermediate release is unavailable, also suggests how to
/// choose another.
fn with_rung_context(refusal: Refusal, legs: &[Version], index: usize, input: &Input<'_>) -> Refusal {
    if refusal.is(PlanRule::ReleaseAvailable) {
        let Some(intermediate) = legs.get(index).filter(|_| index + 1 < legs.len()) else { return refusal };
        let minor = intermediate.minor();
        let mut running = input.inventory.members.iter().filter_map(|view| view.etcd.known());
        let fix = match running.any(|etcd| etcd.server_version == *intermediate) {
            true => format!("{}; the release must be {intermediate}, because some members already run it", refusal.fix),
            false => {
                format!(
                    "{}; or choose another intermediate {minor} release: via = {{ \"{minor}\" = \"…\" }}",
                    refusal.fix
                )
            }
        };
        return Refusal { fix, ..refusal };
    }
    if refusal.is(PlanRule::ReleaseKnown) && index + 1 < legs.len() {
        let minor = legs[index].minor();
        let fix = format!("set another {minor} release in `via`, or remove the entry to use the latest good one");
        return Refusal { seen: format!("intermediate version: {}", refusal.seen), fix, ..refusal };
    }
    let Some(before) = index.checked_sub(1).and_then(|before| legs.get(before)) else { return refusal };
    if let Some(at_least) = minimum_patch_for(&refusal, (before.minor(), &legs[index]), input) {
        let minor = before.minor();
        return Refusal {
            seen: format!("`via` sets {before} for {minor}, on the path to {}", legs[index]),
            fix: format!(
                "set {at_least} or a newer {minor} patch in `via`, or remove the entry to use the latest good one"
            ),
            member: None,
            host: None,
            ..refusal
        };
    }
    Refusal {
        seen: format!("in the later rung from {before} to {}: {}", legs[index], refusal.seen),
        fix: format!("{}; or declare {before} to stop before this rung", refusal.fix.trim_end_matches('.')),
        ..refusal
    }
}

/// Returns the minimum patch that the rung requires, if `refusal` is about that requirement and `via` sets an older
/// patch.
fn minimum_patch_for(refusal: &Refusal, (from, to): (Minor, &Version), input: &Input<'_>) -> Option<Version> {
    input.cluster.via.get(&from)?;
    let mut requirements = input.knowledge.rung(from, to.minor())?.requirements_for(to);
    requirements.find_map(|requirement| match &requirement.check {
        Demand::MinimumPatch { at_least, .. } if requirement.fact.name == refusal.rule => Some(at_least.clone()),
        _ => None,
    })
}

fn add_forecast(plan: &mut Plan, mut next: Plan) {
    // A check that is the same for all rungs is listed once.
    for check in std::mem::take(&mut next.checks) {
        if !plan.checks.contains(&check) {
            plan.checks.push(Check { text: format!("to {}: {}", next.summary.to, check.text), ..check });
        }
    }
    plan.later.extend(next.into_forecast(&mut plan.warnings));
}

/// Predicts the inventory once all members run `cluster.version` and the cluster version has followed.
fn predict_inventory(cluster: &Cluster, inventory: &Inventory, input: &Input<'_>) -> Inventory {
    let survey = Survey::from_inventory(inventory);
    let peer_facts = survey.serving().next().map(|(_, etcd)| etcd);
    let members = inventory.members.iter().map(|view| predict_member(cluster, view, peer_facts, input)).collect();
    Inventory {
        members,
        cluster: inventory.cluster.clone(),
        taken_at: inventory.taken_at.clone(),
        places_here: inventory.places_here.clone(),
        addresses: Default::default(),
        up_to_date: Default::default(),
        running_absent: Vec::new(),
        auth: None,
    }
}

fn predict_member(
    cluster: &Cluster,
    view: &MemberView,
    peer_facts: Option<&EtcdFacts>,
    input: &Input<'_>,
) -> MemberView {
    let mut view = view.clone();
    predict_settings(cluster, &mut view, input.knowledge);
    // A stopped member is started first, so it will respond like the others.
    if let (Observed::Unknown { .. }, Some(peer_facts)) = (&view.etcd, peer_facts) {
        let id = peer_facts.members.iter().find(|member| member.name == view.name.as_str()).map(|member| member.id);
        view.etcd = Observed::Known(EtcdFacts { member_id: id.unwrap_or(peer_facts.member_id), ..peer_facts.clone() });
    }
    if let Observed::Known(etcd) = &mut view.etcd {
        etcd.server_version = cluster.version.clone();
        let minor = cluster.version.minor();
        etcd.cluster_version = Some(Version::new(minor.major(), minor.number(), 0));
        etcd.hash_kv = None;
        // etcd ends a completed downgrade by itself.
        etcd.downgrade_to = None;
    }
    let Observed::Known(host) = &mut view.host else { return view };
    let pin = input.releases.iter().find(|pin| pin.version == cluster.version && pin.arch == host.arch);
    let digest = pin.and_then(|pin| pin.binaries.get("etcd")).map(|binary| binary.sha256);
    let staged = pin.map(upgrade::release_size).unwrap_or_default();
    host.store_free = host.store_free.map(|free| minus(free, staged));
    if let Some(digest) = digest {
        host.staged.insert(cluster.version.clone(), digest);
    }
    if !host.processes.iter().any(|process| process.is_declared_member) {
        predict_process(&view.name, host);
    }
    for process in host.processes.iter_mut().filter(|process| process.is_declared_member) {
        process.exe_sha256 = digest;
        process.exe_replaced = false;
    }
    if let Some(facts) = &mut host.member {
        facts.binary.version = Some(cluster.version.clone());
        facts.binary.sha256 = digest;
        // Restarts write new entries.
        facts.data_dir.wal_v2_entries = None;
        if cluster.rollback_points.enabled == Toggle::On {
            let (mut copy, wal) = (rollback_point_size(facts), facts.data_dir.wal_size.unwrap_or_default());
            if facts.data_dir.outer_wal_dir().is_some()
                && let Some(room) = &mut facts.data_dir.wal_room
            {
                room.free = minus(room.free, wal);
                copy = facts.data_dir.size;
            }
            match &mut facts.data_dir.beside {
                Some(beside) => beside.free = minus(beside.free, copy),
                None => facts.data_dir.free = minus(facts.data_dir.free, copy),
            }
        }
    }
    view
}

/// Applies the settings rewrite that this leg would perform, if the spec allows it.
fn predict_settings(cluster: &Cluster, view: &mut MemberView, knowledge: &Knowledge) {
    let running = view.etcd.known().map(|etcd| etcd.server_version.clone());
    if cluster.rollout.settings != SettingsPolicy::Rewrite {
        return;
    }
    let Observed::Known(HostFacts { member: Some(facts), .. }) = &mut view.host else { return };
    let to = &cluster.version;
    let left = running.as_ref().map(Version::minor).filter(|left| *left > to.minor());
    let set = match left.and_then(|left| knowledge.rung(to.minor(), left)) {
        Some(downgraded) => settings::downgrade_options(downgraded, to, knowledge),
        None => settings::required_options(view.etcd.known(), to, knowledge),
    };
    let wanted = RequiredOptions { set, declared: settings::declared(cluster, to, knowledge) };
    let rewritten = rewrite(&settings::at_start(facts), (running.as_ref(), to), &wanted, knowledge);
    if rewritten.change.is_some() {
        *facts = rewritten.after;
    }
}

/// Adds the predicted process of a member that is currently down.
fn predict_process(name: &MemberName, host: &mut HostFacts) {
    let pid = 0;
    if host.member.is_some()
        && let Some(service) = host.service_mut()
    {
        service.assume_running(pid);
    }
    let Some(facts) = &host.member else { return };
    host.processes.push(EtcdProcess {
        pid,
        started: 0,
        exe: facts.binary.path.clone(),
        suspended: false,
        exe_replaced: false,
        exe_sha256: None,
        unit: host.service().and_then(|service| service.unit_name()).map(str::to_owned),
        in_container: false,
        user: facts.data_dir.owner.clone(),
        data_dir: Some(facts.data_dir.path.clone()),
        name: Some(name.to_string()),
        listen_client_urls: None,
        is_declared_member: true,
    });
}

fn minus(free: Bytes, taken: Bytes) -> Bytes {
    Bytes(free.0.saturating_sub(taken.0))
}
