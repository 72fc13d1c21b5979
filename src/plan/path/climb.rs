//! Climb: the way to a version several steps up, or down. What comes first is planned; the rungs after it are foreseen, from
//! what the members will be by then, so that whatever stands in the way of a later one is known before anything starts.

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

/// The versions that are taken one after the other, the declared one last. It is alone where it is one step away, or where
/// there is no way to it: what is wrong then is found when it is planned.
///
/// Of a minor in between it is the release that members run already, else the one that the spec names (`via`), else the latest
/// patch that is known. Where a rung demands a newer patch of the minor it leads from, that one comes first.
pub fn legs(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> Vec<Version> {
    let declared = &cluster.version;
    let survey = Survey::of(inventory);
    let legs = climb(cluster, &survey, knowledge).or_else(|| descend(cluster, &survey, knowledge));
    legs.unwrap_or_else(|| vec![declared.clone()])
}

/// Releases that are needed on the way down beside those that it leads to: the one that runs now restores the first backup on
/// trial, and the later backups are restored by those that were gone down to.
pub fn tools_on_the_way_down(cluster: &Cluster, inventory: &Inventory, knowledge: &Knowledge) -> Option<Version> {
    let survey = Survey::of(inventory);
    let live = survey.agreed(|etcd| etcd.cluster_version.clone())??.minor();
    let first = legs(cluster, inventory, knowledge).into_iter().next()?;
    let rung = descent::rung(first.minor(), live, &survey, knowledge)?;
    (cluster.backup.verify == Verify::Restore).then(|| descent::leaves(rung, &survey))
}

/// As far down as etcd's own call leads. Members that are above the cluster version come down to it first; where all are,
/// and it is about to follow them, that comes before.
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
        // Later on, the spec may name what is too old: then the rung after it is refused.
        if legs.is_empty()
            && let Some(rung) = knowledge.rung(minor, next)
        {
            legs.extend(patch_first(rung, minor, &to, cluster, survey, knowledge));
        }
        for _ in 0..v2_content::restarts_before(cluster, survey, knowledge, minor, &to) {
            // On the release that all run by then: a leg that leads nowhere else.
            legs.extend(legs.last().cloned().or_else(|| whole_at(minor, survey)));
        }
        legs.push(to);
        minor = next;
    }
    (legs.last() == Some(declared)).then_some(legs)
}

/// What all members run, where that is one release of this minor.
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

/// The patch that all members have to be brought to before the rung, where it demands one.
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
    // Half way up already: the rung is what has to be finished.
    let is_whole = survey.serving().all(|(_, etcd)| etcd.server_version.minor() == minor);
    let patch = best(minor, cluster, knowledge)?;
    (is_whole && versions.any(|version| version < needed) && patch >= needed).then(|| patch.clone())
}

/// The legs to the minor that is asked for; all of them where none leads there, or the cluster is there.
pub fn until<'l>(legs: &'l [Version], input: &Input<'_>) -> &'l [Version] {
    let live = Survey::of(input.inventory).agreed(|etcd| etcd.cluster_version.clone()).flatten();
    let Some(minor) = input.until.filter(|minor| live.is_none_or(|live| live.minor() != *minor)) else { return legs };
    // Of several legs of a minor the first is the rung to it: a restart that follows belongs to the next rung.
    let reached = legs.iter().position(|leg| leg.minor() == minor);
    reached.map_or(legs, |reached| &legs[..=reached])
}

/// Plans the first leg, and foresees the others.
pub fn plan(input: &Input<'_>, legs: &[Version]) -> Result<Plan, Vec<Refusal>> {
    // What the declared version does not know matters once it is gone to.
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
    // Between two minors a leg to what runs is the rest of a rung.
    let mut runs = decided.and_then(|decided| whole_at(decided.minor(), &survey));
    for (place, to) in legs.iter().enumerate() {
        let mut cluster = Cluster { version: to.clone(), ..input.cluster.clone() };
        // What only the declared version knows comes with that.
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
            // Whatever else is wrong now: what would be wrong later is told when it is mended.
            Err(why) if place == 0 && why.iter().any(|refusal| !refusal.is(PlanRule::ReleaseAvailable)) => {
                return Err(why);
            }
            Err(why) => {
                // What stands in the way of one rung, and would of the next ones as well, is told for the first.
                let is_new = |new: &Refusal| told.insert((new.rule.clone(), new.member.clone(), new.seen.clone()));
                let new = why.into_iter().filter(is_new);
                refusals.extend(new.map(|refusal| on_the_way(refusal, legs, place, input)));
                // One release too old is told once, not for each member.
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

/// Options that the spec declares, and that are gone in the version it declares: said before the first leg, which may know them.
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

/// What is said of a later rung names it; where a release on the way cannot be had, so does what can be named in its place.
fn on_the_way(refusal: Refusal, legs: &[Version], place: usize, input: &Input<'_>) -> Refusal {
    if refusal.is(PlanRule::ReleaseAvailable) {
        let Some(between) = legs.get(place).filter(|_| place + 1 < legs.len()) else { return refusal };
        let minor = between.minor();
        let mut running = input.inventory.members.iter().filter_map(|view| view.etcd.known());
        let fix = match running.any(|etcd| etcd.server_version == *between) {
            true => format!("{}; it has to be {between}, as there are members that run it already", refusal.fix),
            false => {
                format!(
                    "{}; or name another release of {minor} for the way: via = {{ \"{minor}\" = \"…\" }}",
                    refusal.fix
                )
            }
        };
        return Refusal { fix, ..refusal };
    }
    if refusal.is(PlanRule::ReleaseKnown) && place + 1 < legs.len() {
        let minor = legs[place].minor();
        let fix = format!("name another release of {minor} in `via`, or none: then the latest good one is taken");
        return Refusal { seen: format!("on the way: {}", refusal.seen), fix, ..refusal };
    }
    let Some(before) = place.checked_sub(1).and_then(|before| legs.get(before)) else { return refusal };
    if let Some(at_least) = patch_demanded(&refusal, (before.minor(), &legs[place]), input) {
        let minor = before.minor();
        return Refusal {
            seen: format!("`via` says {before} for {minor}, on the way to {}", legs[place]),
            fix: format!(
                "name {at_least} or a newer patch of {minor} in `via`, or none: then the latest good one is taken"
            ),
            member: None,
            host: None,
            ..refusal
        };
    }
    Refusal {
        seen: format!("on the way from {before} to {}: {}", legs[place], refusal.seen),
        fix: format!("{}; or declare {before}, to stop before this rung", refusal.fix.trim_end_matches('.')),
        ..refusal
    }
}

/// The patch that a rung demands of the minor before it, where that is what is refused, and the spec names an older one.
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
    // What is the same for all rungs is said once.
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

/// What will be there when all members run the cluster's version and the cluster version has moved.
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
    // Who is down now is brought up before anything else: it will answer as the others do.
    if let (Seen::Unknown { .. }, Some(answer)) = (&view.etcd, answer) {
        let id = answer.members.iter().find(|member| member.name == view.name.as_str()).map(|member| member.id);
        view.etcd = Seen::Known(EtcdFacts { member_id: id.unwrap_or(answer.member_id), ..answer.clone() });
    }
    if let Seen::Known(etcd) = &mut view.etcd {
        etcd.server_version = cluster.version.clone();
        let minor = cluster.version.minor();
        etcd.cluster_version = Some(Version::new(minor.major(), minor.number(), 0));
        etcd.hash_kv = None;
        // A downgrade that has led there is ended by etcd itself.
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

/// What the version does not accept is rewritten by then, where that is allowed.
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

/// The process of a member that is down now.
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
