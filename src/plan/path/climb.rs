//! Plans a multi-version upgrade or downgrade. The first leg is planned in full. The later ones are forecast from the
//! members' predicted state, so that anything that would block them is found before the run starts.

use std::borrow::Cow;
use std::collections::BTreeSet;

use crate::knowledge::{Check as Demand, FlagState, Knowledge, Rung as KnownRung};
use crate::observe::inventory::{EtcdFacts, EtcdProcess, HostFacts, Inventory, MemberView, Seen};
use crate::plan::checks::declared::refuse_setting;
use crate::plan::checks::findings::Findings;
use crate::plan::checks::hosts::rollback_point_size;
use crate::plan::checks::requirements::applies;
use crate::plan::model::{Check, Foreseen, Plan, Refusal};
use crate::plan::path::{descent, target};
use crate::plan::rules::PlanRule;
use crate::plan::steps::settings;
use crate::plan::steps::v2_content::Restart;
use crate::plan::steps::{upgrade, v2_content};
use crate::plan::survey::Survey;
use crate::plan::{Input, leg};
use crate::settings::{Wanted, rewrite};
use crate::spec::model::{Cluster, SettingsPolicy, Toggle, Verify};
use crate::units::{Bytes, MemberName, Minor, Version};

/// Returns the versions to install in order, ending with the declared one. Returns only the declared version if it is
/// one leg away, or if there is no path to it; planning that leg then reports the problem.
///
/// For each intermediate minor version, the release is the one that members already run, otherwise the one in `via`,
/// otherwise the latest known patch. If a rung requires a newer patch of its starting minor version, that patch comes
/// first.
pub fn legs(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> Vec<Version> {
    let declared = &cluster.version;
    let survey = Survey::of(inventory);
    let legs = climb(cluster, &survey, knowledge).or_else(|| descend(cluster, &survey, knowledge));
    legs.unwrap_or_else(|| vec![declared.clone()])
}

/// Returns the extra release that a downgrade needs: the running one, for the test restore of the first backup. Later
/// backups are restored with releases that are on the path anyway.
pub fn tools_on_the_way_down(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> Option<Version> {
    let survey = Survey::of(inventory);
    let live = survey.agreed(|etcd| etcd.cluster_version.clone())??.minor();
    let first = legs(cluster, inventory, knowledge).into_iter().next()?;
    let rung = descent::rung(first.minor(), live, &survey, knowledge)?;
    (cluster.backup.verify == Verify::Restore).then(|| descent::leaves(rung, &survey))
}

/// Returns the legs of a downgrade, as far as etcd supports one. Members above the cluster version are downgraded to it
/// first. If all members are above it and it is about to advance, that upgrade is finished first.
fn descend(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge) -> Option<Vec<Version>> {
    let declared = &cluster.version;
    let live = survey.agreed(|etcd| etcd.cluster_version.clone())??.minor();
    let above = descent::rung(live, live, survey, knowledge);
    let mut minor = above.map_or(live, |rung| rung.to);
    let mut legs = Vec::new();
    legs.extend(
        above.filter(|rung| descent::about_to_move(live, rung, survey)).map(|rung| descent::leaves(rung, survey)),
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

fn climb(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge) -> Option<Vec<Version>> {
    let declared = &cluster.version;
    let decided = survey.agreed(|etcd| etcd.cluster_version.clone())??.minor();
    let decided = target::below(survey, decided, knowledge).map_or(decided, Version::minor);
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
            legs.extend(patch_first(rung, minor, &to, cluster, survey, knowledge));
        }
        for _ in 0..v2_content::restarts_before(cluster, survey, knowledge, minor, &to) {
            // A leg that only restarts the members, on the release that they run by then.
            legs.extend(legs.last().cloned().or_else(|| whole_at(minor, survey)));
        }
        legs.push(to);
        minor = next;
    }
    (legs.last() == Some(declared)).then_some(legs)
}

/// Returns the release that all members run, if it is the same on all and belongs to `minor`.
fn whole_at(minor: Minor, survey: &Survey<'_>) -> Option<Version> {
    survey.agreed(|etcd| etcd.server_version.clone()).filter(|version| version.minor() == minor)
}

fn version_of(minor: Minor, cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge) -> Option<Version> {
    let running = survey.serving().map(|(_, etcd)| &etcd.server_version).filter(|version| version.minor() == minor);
    running.max().or_else(|| best(minor, cluster, knowledge)).cloned()
}

fn best<'a>(minor: Minor, cluster: &'a Cluster, knowledge: &'a Knowledge) -> Option<&'a Version> {
    cluster.via.get(&minor).or_else(|| knowledge.latest(minor))
}

/// Returns the patch release that all members must be upgraded to before the rung, if it requires one.
fn patch_first(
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
    let is_whole = survey.serving().all(|(_, etcd)| etcd.server_version.minor() == minor);
    let patch = best(minor, cluster, knowledge)?;
    (is_whole && versions.any(|version| version < needed) && patch >= needed).then(|| patch.clone())
}

/// Returns the legs up to the minor version in `input.until`, or all legs if none reaches it or the cluster is already
/// there.
pub fn until<'l>(legs: &'l [Version], input: &Input<'_>) -> &'l [Version] {
    let live = Survey::of(input.inventory).agreed(|etcd| etcd.cluster_version.clone()).flatten();
    let Some(minor) = input.until.filter(|minor| live.is_none_or(|live| live.minor() != *minor)) else { return legs };
    // The first leg of a minor version is the rung to it. A restart after that belongs to the next rung.
    let reached = legs.iter().position(|leg| leg.minor() == minor);
    reached.map_or(legs, |reached| &legs[..=reached])
}

/// Plans the first leg and forecasts the rest.
pub fn plan(input: &Input<'_>, legs: &[Version]) -> Result<Plan, Vec<Refusal>> {
    // Options that the declared version lacks matter only if the plan goes all the way to it.
    let gone = if legs.last() == Some(&input.cluster.version) { settings_that_end(input) } else { Vec::new() };
    if !gone.is_empty() {
        return Err(gone);
    }
    let mut inventory = Cow::Borrowed(input.inventory);
    let mut first: Option<Plan> = None;
    let mut refusals: Vec<Refusal> = Vec::new();
    let mut told = BTreeSet::new();
    let survey = Survey::of(input.inventory);
    let is_given_up = v2_content::is_given_up(input.cluster, &survey);
    let decided = survey.agreed(|etcd| etcd.cluster_version.clone()).flatten();
    // With mixed minor versions, a leg to a running version finishes a rung and is not a restart.
    let mut runs = decided.and_then(|decided| whole_at(decided.minor(), &survey));
    for (place, to) in legs.iter().enumerate() {
        let mut cluster = Cluster { version: to.clone(), ..input.cluster.clone() };
        // An option that is new in the declared version is not set on earlier legs.
        cluster.settings.retain(|option, _| input.knowledge.has_flag(option, to) || !knows(input, option));
        let next = legs.get(place + 1);
        let next = next.filter(|_| is_given_up && runs.as_ref() == Some(to));
        let restart = next.and_then(|next| Restart::of(input.knowledge, to, next));
        if let Some(restart) = restart {
            cluster = restart.spec(cluster, input.knowledge);
        }
        runs = Some(to.clone());
        let held = input.held.filter(|_| place == 0);
        let checked =
            restart.map_or(Ok(()), |restart| restart.check(&cluster, &Survey::of(&inventory), input.knowledge));
        match checked.and_then(|()| leg(&Input { cluster: &cluster, inventory: &inventory, held, ..*input })) {
            Ok(next) => match &mut first {
                None => first = Some(next),
                Some(plan) => foresee(plan, next),
            },
            // If the first leg is refused for anything but a missing release, stop. Later legs are checked once that is
            // fixed.
            Err(why) if place == 0 && why.iter().any(|refusal| !refusal.is(PlanRule::ReleaseAvailable)) => {
                return Err(why);
            }
            Err(why) => {
                // A refusal that applies to several rungs is reported only for the first.
                let is_new = |new: &Refusal| told.insert((new.rule.clone(), new.member.clone(), new.seen.clone()));
                let new = why.into_iter().filter(is_new);
                refusals.extend(new.map(|refusal| on_the_way(refusal, legs, place, input)));
                // A release that is too old is reported once, not for each member.
                refusals.dedup();
            }
        }
        if place + 1 < legs.len() {
            let mut then = after(&cluster, &inventory, input);
            if let Some(restart) = restart {
                then.members.iter_mut().for_each(|view| restart.leaves(view));
            }
            inventory = Cow::Owned(then);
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
fn settings_that_end(input: &Input<'_>) -> Vec<Refusal> {
    let version = &input.cluster.version;
    let is_gone = |option: &str| matches!(input.knowledge.flag_state(option, version), FlagState::Absent { .. });
    let mut findings = Findings::default();
    for (option, value) in input.cluster.settings.iter().filter(|(option, _)| is_gone(option)) {
        refuse_setting((option, value), version, input.knowledge, &mut findings);
    }
    findings.refusals
}

fn knows(input: &Input<'_>, option: &str) -> bool {
    input.knowledge.has_flag(option, &input.cluster.version)
}

/// Adds the affected rung to a refusal of a later leg. If an intermediate release is unavailable, also suggests how to
/// choose another.
fn on_the_way(refusal: Refusal, legs: &[Version], place: usize, input: &Input<'_>) -> Refusal {
    if refusal.is(PlanRule::ReleaseAvailable) {
        let Some(between) = legs.get(place).filter(|_| place + 1 < legs.len()) else { return refusal };
        let minor = between.minor();
        let mut running = input.inventory.members.iter().filter_map(|view| view.etcd.known());
        let fix = match running.any(|etcd| etcd.server_version == *between) {
            true => format!("{}; the release must be {between}, because some members already run it", refusal.fix),
            false => {
                format!(
                    "{}; or choose another intermediate {minor} release: via = {{ \"{minor}\" = \"…\" }}",
                    refusal.fix
                )
            }
        };
        return Refusal { fix, ..refusal };
    }
    if refusal.is(PlanRule::ReleaseKnown) && place + 1 < legs.len() {
        let minor = legs[place].minor();
        let fix = format!("set another {minor} release in `via`, or remove the entry to use the latest good one");
        return Refusal { seen: format!("intermediate version: {}", refusal.seen), fix, ..refusal };
    }
    let Some(before) = place.checked_sub(1).and_then(|before| legs.get(before)) else { return refusal };
    if let Some(at_least) = patch_demanded(&refusal, (before.minor(), &legs[place]), input) {
        let minor = before.minor();
        return Refusal {
            seen: format!("`via` sets {before} for {minor}, on the path to {}", legs[place]),
            fix: format!(
                "set {at_least} or a newer {minor} patch in `via`, or remove the entry to use the latest good one"
            ),
            member: None,
            host: None,
            ..refusal
        };
    }
    Refusal {
        seen: format!("in the later rung from {before} to {}: {}", legs[place], refusal.seen),
        fix: format!("{}; or declare {before} to stop before this rung", refusal.fix.trim_end_matches('.')),
        ..refusal
    }
}

/// Returns the minimum patch that the rung requires, if `refusal` is about that requirement and `via` sets an older
/// patch.
fn patch_demanded(refusal: &Refusal, (from, to): (Minor, &Version), input: &Input<'_>) -> Option<Version> {
    input.cluster.via.get(&from)?;
    let mut demands = input.knowledge.rung(from, to.minor())?.requirements_for(to);
    demands.find_map(|requirement| match &requirement.check {
        Demand::MinimumPatch { at_least, .. } if requirement.fact.name == refusal.rule => Some(at_least.clone()),
        _ => None,
    })
}

fn foresee(plan: &mut Plan, next: Plan) {
    let summary = next.summary;
    for rung in next.rungs {
        let from = summary.from.clone().unwrap_or_else(|| summary.to.clone());
        plan.later.push(Foreseen { from, to: summary.to.clone(), estimate: summary.estimate, rung });
    }
    // A check that is the same for all rungs is listed once.
    for check in next.checks {
        if !plan.checks.contains(&check) {
            plan.checks.push(Check { text: format!("to {}: {}", summary.to, check.text), ..check });
        }
    }
    for warning in next.warnings {
        if !plan.warnings.contains(&warning) {
            plan.warnings.push(warning);
        }
    }
}

/// Predicts the inventory once all members run `cluster.version` and the cluster version has followed.
fn after(cluster: &Cluster, inventory: &Inventory, input: &Input<'_>) -> Inventory {
    let survey = Survey::of(inventory);
    let answer = survey.serving().next().map(|(_, etcd)| etcd);
    let members = inventory.members.iter().map(|view| member_after(cluster, view, answer, input)).collect();
    Inventory {
        members,
        cluster: inventory.cluster.clone(),
        taken_at: inventory.taken_at.clone(),
        places_here: inventory.places_here.clone(),
    }
}

fn member_after(cluster: &Cluster, view: &MemberView, answer: Option<&EtcdFacts>, input: &Input<'_>) -> MemberView {
    let mut view = view.clone();
    settings_after(cluster, &mut view, input.knowledge);
    // A stopped member is started first, so it will respond like the others.
    if let (Seen::Unknown { .. }, Some(answer)) = (&view.etcd, answer) {
        let id = answer.members.iter().find(|member| member.name == view.name.as_str()).map(|member| member.id);
        view.etcd = Seen::Known(EtcdFacts { member_id: id.unwrap_or(answer.member_id), ..answer.clone() });
    }
    if let Seen::Known(etcd) = &mut view.etcd {
        etcd.server_version = cluster.version.clone();
        let minor = cluster.version.minor();
        etcd.cluster_version = Some(Version::new(minor.major(), minor.number(), 0));
        etcd.hash_kv = None;
        // etcd ends a completed downgrade by itself.
        etcd.downgrade_to = None;
    }
    let Seen::Known(host) = &mut view.host else { return view };
    let pin = input.releases.iter().find(|pin| pin.version == cluster.version && pin.arch == host.arch);
    let digest = pin.and_then(|pin| pin.binaries.get("etcd")).map(|binary| binary.sha256);
    let staged = pin.map(upgrade::release_size).unwrap_or_default();
    host.store_free = host.store_free.map(|free| less(free, staged));
    if let Some(digest) = digest {
        host.staged.insert(cluster.version.clone(), digest);
    }
    if !host.processes.iter().any(|process| process.is_declared_member) {
        runs_after(&view.name, host);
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
                room.free = less(room.free, wal);
                copy = facts.data_dir.size;
            }
            match &mut facts.data_dir.beside {
                Some(beside) => beside.free = less(beside.free, copy),
                None => facts.data_dir.free = less(facts.data_dir.free, copy),
            }
        }
    }
    view
}

/// Applies the settings rewrite that this leg would perform, if the spec allows it.
fn settings_after(cluster: &Cluster, view: &mut MemberView, knowledge: &Knowledge) {
    let runs = view.etcd.known().map(|etcd| etcd.server_version.clone());
    if cluster.rollout.settings != SettingsPolicy::Rewrite {
        return;
    }
    let Seen::Known(HostFacts { member: Some(facts), .. }) = &mut view.host else { return };
    let to = &cluster.version;
    let left = runs.as_ref().map(Version::minor).filter(|left| *left > to.minor());
    let set = match left.and_then(|left| knowledge.rung(to.minor(), left)) {
        Some(gone_down) => settings::to_bear(gone_down, to, knowledge),
        None => settings::to_set(view.etcd.known(), to, knowledge),
    };
    let wanted = Wanted { set, declared: settings::declared(cluster, to, knowledge) };
    let rewritten = rewrite(&settings::at_start(facts), (runs.as_ref(), to), &wanted, knowledge);
    if rewritten.change.is_some() {
        *facts = rewritten.after;
    }
}

/// Adds the predicted process of a member that is currently down.
fn runs_after(name: &MemberName, host: &mut HostFacts) {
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

fn less(free: Bytes, taken: Bytes) -> Bytes {
    Bytes(free.0.saturating_sub(taken.0))
}
