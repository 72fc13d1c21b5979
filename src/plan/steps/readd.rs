//! Re-adding rolls back a rung whose newer release writes data that the older one cannot read. The member leaves the
//! cluster, its data is moved aside, and it rejoins empty with the older binary. This module decides when that is
//! needed, checks its preconditions, and plans the rest of an interrupted re-add.
//!
//! While a member is out of the list, the leader derives the cluster version from the others alone. One of them must
//! run the older minor version, or the cluster version advances and the older binary cannot join. The last member of a
//! rung therefore cannot be rolled back this way.

use std::collections::BTreeMap;

use crate::facts::inventory::ListedMember;
use crate::knowledge::{MixedRollback, Rung};
use crate::plan::checks::findings::names_with_verb;
use crate::plan::checks::health;
use crate::plan::data_swap;
use crate::plan::model::{
    MemberAction, MemberReplacement, Operation, REPLACEMENT_FORMAT, Replacement, ReplacementKind, ReplacementPhase,
    Role,
};
use crate::plan::prelude::*;
use crate::plan::rollback::{self, health_gates_by_name};
use crate::plan::steps::settings;
use crate::plan::steps::upgrade::{StepInputs, finish_at, member_gates};
use crate::plan::summary::rung;
use crate::spec::model::OnFailure;

/// The discovery options for bootstrapping a cluster. etcd reads them only when it has no data, and allows one
/// bootstrap method at a time, so they would conflict with the member list given to a rejoining member.
const DISCOVERY_OPTIONS: [&str; 2] = ["discovery", "discovery-srv"];

/// The effect of a re-add on clients and monitoring.
pub const FOR_CLIENTS: &str = "a re-added member gets a new ID and copies all data from the other members";

/// Returns whether rolling back from `high` to `low` requires a re-add.
pub fn rolls_back_by_readd(knowledge: &Knowledge, low: Minor, high: Minor) -> bool {
    low < high && knowledge.rung(low, high).is_some_and(|rung| rung.rollback.mixed == MixedRollback::RemoveAndReadd)
}

/// The versions of a member's rollback, and the changes to its binary and settings files.
pub struct MemberRollback<'a> {
    pub from: &'a Version,
    pub to: &'a Version,
    pub binary: Option<BinaryChange>,
    pub settings: Option<SettingsChange>,
}

/// Returns the inverse of a binary change.
pub fn reversed(change: &BinaryChange) -> Option<BinaryChange> {
    Some(BinaryChange {
        path: change.path.clone(),
        old_sha256: Some(change.new_sha256),
        new_sha256: change.old_sha256?,
        staged: change.kept.clone(),
        kept: change.staged.clone(),
    })
}

/// Builds the re-add, which is also the content of its marker file. Returns `None` if the binary does not change or the
/// member is not in the member list.
pub fn note(
    survey: &Survey<'_>,
    member: &SurveyedMember<'_>,
    rollback: MemberRollback<'_>,
) -> Option<Box<Replacement>> {
    let facts = member.facts()?;
    let old_entry = listed(survey, member)?;
    let data = &facts.data_dir;
    let replacement = MemberReplacement {
        data_dir: data.path.clone(),
        wal_dir: data.outer_wal_dir().cloned(),
        was_empty: false,
        was_mount_point: data.is_mount_point,
        copy_of: None,
        given_up: Vec::new(),
        size: data.size,
        binary: Some(rollback.binary?),
        settings: rollback.settings,
    };
    Some(Box::new(Replacement {
        format: REPLACEMENT_FORMAT,
        kind: ReplacementKind::Readd,
        id: None,
        phase: ReplacementPhase::Replacing,
        from: rollback.from.clone(),
        to: rollback.to.clone(),
        over: None,
        source: String::new(),
        bump_revision: None,
        first: Vec::new(),
        then: Vec::new(),
        member_list: vec![ListedMember { name: member.view.name.to_string(), ..old_entry.clone() }],
        members: [(member.view.name.clone(), replacement)].into(),
    }))
}

fn listed<'a>(survey: &Survey<'a>, member: &SurveyedMember<'a>) -> Option<&'a ListedMember> {
    let mut all = survey.serving().flat_map(|(_, etcd)| &etcd.members);
    match member.etcd() {
        Some(etcd) => all.find(|listed| listed.id == etcd.member_id),
        None => all.find(|listed| listed.name == member.view.name.as_str()),
    }
}

/// Returns the re-add for a rollback, if the newer release has modified the member's data so that a binary swap is not
/// enough.
pub fn needed(
    knowledge: &Knowledge,
    survey: &Survey<'_>,
    member: &SurveyedMember<'_>,
    to: &Version,
    binary: &BinaryChange,
) -> Option<Box<Replacement>> {
    let facts = member.facts()?;
    let running = member.etcd().map(|etcd| &etcd.server_version).or(facts.binary.version.as_ref())?;
    // The newer release creates the database before it modifies the WAL.
    let is_touched = member.etcd().is_some() || facts.data_dir.db_size.is_some();
    if !is_touched || !rolls_back_by_readd(knowledge, to.minor(), running.minor()) {
        return None;
    }
    note(
        survey,
        member,
        MemberRollback {
            from: running,
            to,
            binary: Some(binary.clone()),
            settings: settings::rollback_change(member, to),
        },
    )
}

/// Returns the operations of a re-add. The old binary is installed before the data is moved, so that a reboot in
/// between does not start the new one. The old member ID is removed before the member could start empty.
pub fn operations(settings: Option<&SettingsChange>, ready_timeout: Span) -> Vec<Operation> {
    let mut operations = vec![Operation::LeaveCluster];
    operations.extend(settings.map(|_| Operation::RewriteSettings));
    operations.extend([
        Operation::SwapBinary,
        Operation::JoinCluster,
        Operation::SetDataAside,
        Operation::StartJoining { timeout: ready_timeout },
    ]);
    operations
}

/// Checks before the rung that members can be re-added, and notes that the last one cannot.
pub fn check(rung: &Rung, survey: &Survey<'_>, findings: &mut Findings) {
    let before = findings.refusals.len();
    for member in &survey.members {
        check_can_rejoin(member, findings);
    }
    if findings.refusals.len() == before {
        findings.pass(
            PlanRule::WayBackByAddingAgain,
            format!(
                "a member that fails to start on {} is removed and re-added with its {} binary and no data; this is \
                 not possible for the last member",
                rung.to, rung.from
            ),
        );
    }
}

fn check_can_rejoin(member: &SurveyedMember<'_>, findings: &mut Findings) {
    let Some(facts) = member.facts() else { return };
    if facts.container.as_ref().is_some_and(|container| container.file_kind.starts_container()) {
        findings.rule(PlanRule::ContainerMembership).member(member.view).refuse(Finding {
            observed: format!("{} runs in a container, which quorate cannot re-add", member.view.name),
            expected: "a member must be able to rejoin the cluster, which is how this rung is rolled back",
            hint: "change the image by hand for this one version",
        });
    }
    for option in DISCOVERY_OPTIONS {
        let set = facts.option(option).filter(|set| !set.value.is_empty());
        let Some(set) = set else { continue };
        findings.rule(PlanRule::WayBackByAddingAgain).member(member.view).refuse(Finding {
            observed: format!("{} has {option} = {}", member.view.name, set.value),
            expected: "a member must be able to rejoin from the member list, which is how this rung is rolled back, \
                       and etcd rejects a second bootstrap method",
            hint: format!("remove {option} from its configuration; a member that has data ignores it"),
        });
    }
}

/// Checks a rollback's re-adds: all other members must be healthy while one leaves, and one of them must hold the
/// cluster version back.
pub fn check_rollback(survey: &Survey<'_>, readded: &[&MemberName], to: &Version, findings: &mut Findings) {
    if readded.is_empty() {
        return;
    }
    for member in survey.members.iter().filter(|member| readded.contains(&&member.view.name)) {
        check_can_rejoin(member, findings);
    }
    let is_down = |member: &&SurveyedMember<'_>| member.etcd().is_none_or(|etcd| etcd.unhealthy.is_some());
    let down: Vec<MemberName> = survey
        .members
        .iter()
        .filter(is_down)
        .filter(|member| readded.contains(&&member.view.name))
        .map(|member| member.view.name.clone())
        .collect();
    if down.len() > 1 {
        findings.rule(PlanRule::MembersHealthy).refuse(Finding {
            observed: format!("{} down or unhealthy", names_with_verb(&down, "is", "are")),
            expected: "all other members must be healthy while one is removed and re-added",
            hint: "start all of them unchanged with `quorate apply` first",
        });
    }
    if survey.members.iter().all(|member| readded.contains(&&member.view.name)) {
        refuse_no_old_member(to, findings);
    }
}

fn refuse_no_old_member(to: &Version, findings: &mut Findings) {
    findings.rule(PlanRule::WayBackByAddingAgain).refuse(Finding {
        observed: format!("all members have run a minor version newer than {}", to.minor()),
        expected: format!(
            "while a member is re-added with {to}, another must run {}, or the cluster version advances and {to} can \
             no longer join",
            to.minor()
        ),
        hint: "finish the upgrade with `quorate apply`; `quorate rollback` then lists the remaining options and their \
               cost",
    });
}

/// Plans the rest of the re-add that the marker describes. Each operation is idempotent, so it does not matter how far
/// the re-add got.
pub fn finish(input: &Input<'_>, note: &Replacement) -> Result<Plan, Vec<Refusal>> {
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    // Any serving member may be asked to remove and re-add the member, so all must be in one cluster.
    health::one_cluster(&survey, &mut findings);
    let parts = note.readded().and_then(|(name, recorded, old_entry)| {
        let member = survey.member(name)?;
        Some((member, recorded.binary.as_ref()?, old_entry))
    });
    let Some((member, binary, old_entry)) = parts else {
        data_swap::refuse_wrong(&["the marker file names no member of this cluster".to_owned()], &mut findings);
        return Err(findings.refusals);
    };
    check_marker(input, member, note, &mut findings);
    check_finish(&survey, member, note, &mut findings);
    findings.stop_if_refused()?;
    let path = Transition { to: note.from.clone(), ..Transition::restart(&note.to, [member.view.name.clone()].into()) };
    let releases = BTreeMap::new();
    let from = StepInputs {
        cluster: input.cluster,
        survey: &survey,
        knowledge: input.knowledge,
        path: &path,
        releases: &releases,
        leaves_points: Toggle::Off,
    };
    let mut steps = Vec::new();
    finish_step(&from, member, (note, binary, old_entry), &mut steps);
    let why = "all members must be serving, with the declared member list, which completes the interrupted re-add";
    finish_at(&from, &note.to, (why, health_gates_by_name(&from)), &mut steps);
    let mut clients = rung::client_notes(input, &note.from, &steps);
    clients.push(FOR_CLIENTS.to_owned());
    Ok(rollback::assemble(input, &survey, (&note.from, &note.to), findings, steps, clients))
}

fn finish_step(
    from: &StepInputs<'_>,
    member: &SurveyedMember<'_>,
    (note, binary, before): (&Replacement, &BinaryChange, &ListedMember),
    steps: &mut Vec<Step>,
) {
    let name = &member.view.name;
    let rollout = &from.cluster.rollout;
    let has_joined = member
        .etcd()
        .is_some_and(|etcd| etcd.server_version == note.to && etcd.member_id != before.id && etcd.unhealthy.is_none());
    let start = Operation::StartJoining { timeout: rollout.ready_timeout };
    let settings = note.members.get(name).and_then(|recorded| recorded.settings.clone()).filter(|_| !has_joined);
    let mut operations = Vec::new();
    if has_joined {
        operations.push(start);
    } else {
        if matches!(member.status, MemberState::Serving { .. } | MemberState::Silent { .. }) {
            operations.push(Operation::Stop { timeout: rollout.stop_timeout });
        }
        operations.extend(self::operations(settings.as_ref(), rollout.ready_timeout));
    }
    let others =
        from.survey.members.iter().map(|member| member.view.name.clone()).filter(|other| other != name).collect();
    let before = vec![Gate::Serving { members: others, within: rollout.gate_timeout }];
    let mut after = member_gates(from, name, &note.to, binary.new_sha256);
    after.extend(health_gates_by_name(from));
    let duration = estimate::member(&operations, &after);
    let action = MemberAction {
        member: name.clone(),
        role: Role::Down,
        from: note.from.clone(),
        to: note.to.clone(),
        binary: binary.clone(),
        operations,
        on_failure: OnFailure::Halt,
        readd: Some(Box::new(note.clone())),
        settings,
    };
    let why = format!(
        "run {} was interrupted while re-adding {name} with {}, so this step finishes the re-add",
        note.id.as_deref().unwrap_or("?"),
        note.to
    );
    steps.push(Step::new(Action::Member(action), why).before(before).after(after).takes(duration));
}

/// Checks a marker against the member. It comes from a host, so its paths are used only if they match the observed
/// ones.
fn check_marker(input: &Input<'_>, member: &SurveyedMember<'_>, note: &Replacement, findings: &mut Findings) {
    let (Some(facts), Some((_, recorded, old_entry))) = (member.facts(), note.readded()) else { return };
    let mut refuse = |what: &str| data_swap::refuse_wrong(&[format!("{}: {what}", member.view.name)], findings);
    if recorded.data_dir != facts.data_dir.path || recorded.wal_dir.as_ref() != facts.data_dir.outer_wal_dir() {
        refuse("the data directory in the marker file differs from the configured one");
    }
    let store = format!("{}/", input.cluster.runtime.store());
    let is_known = |binary: &BinaryChange| {
        binary.path == facts.binary.path && [&binary.staged, &binary.kept].iter().all(|path| path.starts_with(&store))
    };
    if !recorded.binary.as_ref().is_some_and(is_known) {
        refuse("the binary paths in the marker file differ from the configured and kept ones");
    }
    if old_entry.peer_urls.is_empty() || !rolls_back_by_readd(input.knowledge, note.to.minor(), note.from.minor()) {
        refuse("the marker file does not describe a valid re-add");
    }
}

fn check_finish(survey: &Survey<'_>, member: &SurveyedMember<'_>, note: &Replacement, findings: &mut Findings) {
    if member.facts().is_none() {
        findings.rule(PlanRule::MemberFound).member(member.view).refuse(Finding {
            observed: format!(
                "{} was not found on its host, but a marker file shows that it is being re-added",
                member.view.name
            ),
            expected: "a member that is being re-added must still be on its host",
            hint: "check that its host is reachable, and what happened to its unit or directory",
        });
    }
    let others = || survey.members.iter().filter(|other| other.view.name != member.view.name);
    for other in others() {
        let seen = match other.etcd() {
            None => Some("it does not respond".to_owned()),
            Some(etcd) => etcd.unhealthy.clone(),
        };
        let Some(seen) = seen else { continue };
        findings.rule(PlanRule::MembersHealthy).member(other.view).refuse(Finding {
            observed: format!("{}: {seen}", other.view.name),
            expected: format!(
                "all other members must be healthy while {} is re-added, because each is needed for quorum",
                member.view.name
            ),
            hint: "start it unchanged or check its log, then run this command again",
        });
    }
    let at_minor = |other: &SurveyedMember<'_>| {
        other.etcd().is_some_and(|etcd| {
            let cluster = etcd.cluster_version.as_ref().is_none_or(|version| version.minor() == note.to.minor());
            etcd.server_version.minor() == note.to.minor() && cluster
        })
    };
    if findings.refusals.is_empty() && !others().any(at_minor) {
        refuse_too_late(member, note, findings);
    }
}

/// Refuses to finish a re-add after the other members have been upgraded.
fn refuse_too_late(member: &SurveyedMember<'_>, note: &Replacement, findings: &mut Findings) {
    let name = &member.view.name;
    findings.rule(PlanRule::WayBackByAddingAgain).member(member.view).refuse(Finding {
        observed: format!("{name} is being re-added with {}, but no other member runs {}", note.to, note.to.minor()),
        expected: format!(
            "another member must run {}, to keep the cluster version low enough for {} to join",
            note.to.minor(),
            note.to
        ),
        hint: format!(
            "finish by hand on {from}: remove {name} from the member list if it is listed, add it with its peer URLs, \
             install the {from} binary, move its data directory aside, and start it once with \
             --initial-cluster-state=existing and an --initial-cluster of all members. Then delete the marker file \
             {data}.quorate-replacing",
            from = note.from,
            data = note.members.values().next().map_or("DATA", |recorded| recorded.data_dir.as_str()),
        ),
    });
}

crate::units::renamed! {
    self:
    MemberRollback as Back,
    check_rollback as check_back,
    rolls_back_by_readd as is_way_back
}
