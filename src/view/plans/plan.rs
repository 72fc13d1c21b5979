//! The detailed view of a plan (`-verbose`), and the texts that all views of a plan share.

use crate::plan::model::{
    Action, CheckOutcome, ClusterOp, Foreseen, GoesOn, Kind, MemberAction, NoReturn, Note, Plan, Rung, StepId, Summary,
};
use crate::spec::model::HoldPoint;
use crate::units::{Span, listed};
use crate::view::plans::actions::{auth, certificates, keys, membership, tools};
use crate::view::plans::merge::merged_notes;
use crate::view::plans::restore::write_source;
use crate::view::plans::stages::{FORECAST_NOTE, later_title, no_return_title, pause_line};
use crate::view::plans::step::StepWriter;
use crate::view::rehearsal::write_mention;
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::{count, grouped, span};

/// Width of the labels of the sections that follow the steps.
const SECTION_WIDTH: usize = 12;

/// Renders a plan with its gates, timeouts, digests, sources and passed checks.
pub(crate) fn verbose_plan_text(plan: &Plan, style: Style) -> String {
    let mut page = Page::new(style);
    write_head(&mut page, plan);
    let mut steps = StepWriter::new(plan);
    for rung in &plan.rungs {
        write_rung(&mut page, &mut steps, plan, rung, pause_line(plan, rung));
    }
    for (index, later) in plan.later.iter().enumerate() {
        write_later(&mut page, plan, index, later);
    }
    super::going_back::write_fates(&mut page, plan);
    write_checks(&mut page, plan);
    page.blank();
    let warnings = super::decisions::plain_warnings(plan);
    write_notes(&mut page, "warnings", Tone::Warn, &warnings);
    super::merge::write_diffs(&mut page, &super::merge::merged_diffs(&warnings));
    super::decisions::write_decisions(&mut page, plan);
    if !plan.notes.is_empty() {
        write_notes(&mut page, "notes", Tone::Plain, &plan.notes);
    }
    page.blank();
    write_mention(&mut page, plan);
    page.text(0, Tone::Strong, &last_line(plan));
    page.finish()
}

/// The one-line summary of a plan. It ends the plan, and `apply` of a saved plan begins with it.
pub fn last_line(plan: &Plan) -> String {
    let cluster = &plan.cluster;
    if plan.kind.ends_cluster() {
        return match plan.members_changed() {
            0 => format!("No changes. No member of cluster {cluster} is on its hosts."),
            all => {
                let members = count(all, "member");
                let whose = if plan.removes_copy() { " of a copy" } else { "" };
                format!("Plan: {members}{whose} to destroy. About {}.", span(plan.summary.estimate))
            }
        };
    }
    if !plan.is_empty() {
        return format!("Plan: {}", change_summary(plan));
    }
    let to = &plan.summary.to;
    let declared = &plan.declared.version;
    let members = count(plan.summary.members, "member");
    if plan.kind.is_only_a_client() {
        "No changes. There is no key to write.".to_owned()
    } else if to.minor() != declared.minor() {
        let direction = if to < declared { "up" } else { "down" };
        let minor = to.minor();
        format!(
            "No changes {direction} to {minor}. Cluster {cluster}: {members} at {to}; the spec declares {declared}."
        )
    } else if plan.kind == Kind::InstallMissing {
        format!("Nothing left to install in cluster {cluster}. `status` shows what a member needs to start.")
    } else if plan.differences_left > 0 {
        format!("Nothing to apply, but cluster {cluster} has drifted: see the warnings.")
    } else {
        format!("No changes. Cluster {cluster} matches the spec: {members} at {to}.")
    }
}

/// `3 members to upgrade. About 1 min.`
pub(in crate::view) fn change_summary(plan: &Plan) -> String {
    let tally = |number: fn(&Action) -> usize| plan.steps().map(|step| number(&step.action)).sum::<usize>();
    let changes = |wanted: fn(&MemberAction) -> bool| plan.member_actions().filter(|action| wanted(action)).count();
    let operations = |wanted: fn(&ClusterOp) -> bool| plan.cluster_ops().filter(|operation| wanted(operation)).count();
    let created = operations(|it| matches!(it, ClusterOp::CreateMember(_)));
    // Members that are created or restored are also started, and are not counted twice.
    let replaced = tally(|action| usize::from(action.data_replacement().is_some()));
    let together = match created + replaced {
        0 => tally(|action| match action {
            Action::Cluster(ClusterOp::StartTogether { members, .. }) => members.len(),
            _ => 0,
        }),
        _ => 0,
    };
    let downgrades = plan.kind.downgrades();
    let started_down = changes(|action| action.only_starts() && action.from > action.to);
    let started_down = if downgrades { started_down } else { 0 };
    let parts: Vec<String> = [
        (tally(|action| usize::from(matches!(action, Action::Defragment(_)))), "to defragment"),
        (operations(certificates::renews), "to get new certificates"),
        (created, "to create"),
        (
            operations(|it| matches!(it, ClusterOp::InstallMember(_))),
            if plan.kind == Kind::InstallMissing { "to repair" } else { "to install, and then the backup to restore" },
        ),
        (operations(|it| matches!(it, ClusterOp::UninstallMember { .. })), "to uninstall"),
        (operations(|it| matches!(it, ClusterOp::RepairBinary(_) | ClusterOp::RepairHost(_))), "to repair"),
        (replaced, if plan.kind.restores() { "to restore, all at once" } else { "to roll back, all at once" }),
        (
            if replaced > 0 {
                0
            } else {
                together + changes(|action| action.only_starts() && action.from <= action.to) + started_down
            },
            "to start",
        ),
        (changes(|action| !action.only_starts() && action.from < action.to), "to upgrade"),
        (
            changes(|action| action.from > action.to) - started_down,
            if downgrades { "to downgrade" } else { "to roll back" },
        ),
        (
            changes(|action| !action.only_starts() && action.from == action.to),
            match plan.kind {
                Kind::Reboot => "to reboot",
                Kind::MoveData => "to move",
                _ => "to restart",
            },
        ),
        (tally(|action| usize::from(matches!(action, Action::EndTurn { .. }))), "to return to service"),
        (tally(|action| tools::members(tools::of_action(action)).len()), "to get other tools"),
    ]
    .into_iter()
    .filter(|(number, _)| *number > 0)
    .map(|(number, what)| format!("{} {what}", count(number, "member")))
    .collect();
    let urls = tally(|action| usize::from(action.peer_url_change().is_some()));
    let what = match auth::changes(plan.steps()).len() {
        0 if parts.is_empty() && urls > 0 => format!("{} to correct", count(urls, "peer URL")),
        0 if parts.is_empty() => "no member changes".to_owned(),
        0 => parts.join(", "),
        number => format!("{} to users and roles", count(number, "change")),
    };
    let what = if plan.kind.changes_members() { membership::totals(plan) } else { what };
    let what = plan.restored_keys().map_or(what, |restore| keys::totals(&restore.diff));
    if plan.later.is_empty() {
        return format!("{what}. About {}.", span(plan.summary.estimate));
    }
    let all = plan.later.iter().map(|later| later.estimate);
    let all = all.fold(plan.summary.estimate, |sum, one| Span::from(sum.duration().saturating_add(one.duration())));
    let more = count(plan.later.len(), "more stage");
    if *plan.goal() == plan.summary.to {
        return format!("{what}; then {more}. About {} in total.", span(all));
    }
    let direction = if *plan.goal() < plan.summary.to { "down" } else { "up" };
    format!("{what}; then {more}, {direction} to {}. About {} in total.", plan.goal(), span(all))
}

fn write_head(page: &mut Page, plan: &Plan) {
    page.text(0, Tone::Strong, &title(plan));
    page.text(2, Tone::Plain, &head_facts(plan).join(" · "));
    if let Some(backup) = plan.restored_from() {
        write_source(page, plan, backup);
    }
    if let Some(mixed) = mixed_versions(plan) {
        page.text(2, Tone::Warn, &mixed);
    }
    super::diff::write_client_warning(page, plan);
}

/// The cluster's name and its change of version.
pub(in crate::view) fn title(plan: &Plan) -> String {
    let to = &plan.summary.to;
    let change = match (plan.kind, &plan.summary.from) {
        (Kind::Restart, _) if plan.only_ends_turns() => "finish interrupted turns".to_owned(),
        (Kind::Restart, _) => format!("restart at {to}"),
        (Kind::Reboot, _) => "reboot the hosts".to_owned(),
        (Kind::Defrag, _) => format!("defragment at {to}"),
        (Kind::Certificates, _) => format!("change certificates at {to}"),
        (Kind::Urls, _) => format!("change URLs at {to}"),
        (Kind::Auth, _) => "change users and roles".to_owned(),
        (Kind::MoveData, _) => format!("move data at {to}"),
        (Kind::NotifyClients, _) => "update clients".to_owned(),
        (Kind::EditKubeadmConfig, _) => "update kubeadm-config".to_owned(),
        (Kind::Tools, _) => format!("update the tools to {to}"),
        (Kind::RepairHosts, _) => "repair units and modes".to_owned(),
        (Kind::InstallMissing, _) => "install missing parts".to_owned(),
        (Kind::RestoreKeys, _) => "restore keys".to_owned(),
        (Kind::Destroy, _) => "destroy".to_owned(),
        (Kind::Create, _) => format!("create with etcd {to}"),
        (Kind::Rollback, _) if plan.request.undoes_restore() => "undo the restore".to_owned(),
        (Kind::Rollback, Some(from)) if from == to && plan.members_changed() == 0 => {
            format!("cancel the rollback and stay at {from}")
        }
        (Kind::Rollback, Some(from)) => format!("roll back from {from} to {to}"),
        (Kind::Restore | Kind::Install, _) if plan.copy.is_some() => {
            format!("build a separate copy from a backup, at {to}")
        }
        (Kind::Restore | Kind::Install, _) => format!("restore from a backup, at {to}"),
        (Kind::Recover, _) => format!("recover from a lost quorum, at {to}"),
        (Kind::Membership, _) => format!("change members at {to}"),
        (_, Some(_)) if awaits_cluster_version(plan) => {
            let version = plan.basis.cluster_version.map_or_else(String::new, |minor| format!(" {minor}"));
            format!("all members run {to}; the cluster version{version} has not been updated yet")
        }
        (_, _) => version_path(plan).join(" -> "),
    };
    format!("Cluster {}: {change}", plan.cluster)
}

/// The versions that the cluster passes through, beginning with the current one.
pub(in crate::view) fn version_path(plan: &Plan) -> Vec<String> {
    let versions = plan.summary.from.iter().chain([&plan.summary.to]).chain(plan.later.iter().map(|later| &later.to));
    let mut path: Vec<String> = versions.map(ToString::to_string).collect();
    // A rung may only restart members.
    path.dedup();
    path
}

/// The members that did not respond when the plan was made.
pub(super) fn unresponsive(plan: &Plan) -> Vec<&str> {
    let members = plan.basis.members.iter().filter(|(_, member)| member.server_version.is_none());
    // A membership change also observes the hosts of members that are not in the cluster.
    let is_listed = |name: &&str| plan.basis.member_list.iter().any(|listed| listed.name == *name);
    let counts = |name: &&str| match plan.kind {
        Kind::Membership => is_listed(name),
        Kind::Recover => plan.declared.members.iter().any(|member| member.name.as_str() == *name),
        _ => true,
    };
    members.map(|(name, _)| name.as_str()).filter(counts).collect()
}

fn awaits_cluster_version(plan: &Plan) -> bool {
    let to = &plan.summary.to;
    plan.basis.cluster_version != Some(to.minor())
        && !plan.basis.members.is_empty()
        && plan.basis.members.values().all(|member| member.server_version.as_ref() == Some(to))
        && plan.members_changed() == 0
}

/// How much of a new cluster exists already.
fn creation_progress(plan: &Plan) -> String {
    let created = plan.basis.members.iter().filter(|(_, member)| member.binary_path.is_some());
    let created: Vec<&str> = created.map(|(name, _)| name.as_str()).collect();
    match created.len() {
        0 => "none exists yet".to_owned(),
        1 => format!("{} exists but has not started", created[0]),
        number if number == plan.summary.members => "all exist but none has started".to_owned(),
        _ => format!("{} exist but have not started", listed(&created)),
    }
}

/// The observed state of the cluster, for the line below the title.
pub(in crate::view) fn head_facts(plan: &Plan) -> Vec<String> {
    let summary = &plan.summary;
    let mut facts = vec![count(summary.members, "member")];
    match (plan.kind, unresponsive(plan).as_slice()) {
        (Kind::Create, _) => facts.push(creation_progress(plan)),
        (_, []) => facts.push("all respond".to_owned()),
        (_, down) => facts.push(format!("no response from {}", listed(down))),
    }
    facts.extend(summary.leader.as_ref().map(|leader| format!("leader {leader}")));
    facts.extend(plan.basis.cluster_version.map(|minor| format!("cluster version {minor}")));
    facts.extend(summary.db_size.map(|size| format!("database {size}")));
    facts.extend(summary.revision.map(|revision| format!("revision {}", grouped(revision.0))));
    facts.extend(summary.v3_keys.map(|keys| format!("v3 keys {}", grouped(keys))));
    facts.extend(summary.v2_keys.map(|keys| format!("v2 keys {}", grouped(keys))));
    facts
}

/// Each member's version, if they differ.
pub(in crate::view) fn mixed_versions(plan: &Plan) -> Option<String> {
    // An unresponsive member has no known version, so it does not make the versions mixed.
    let mut versions = plan.basis.members.values().filter_map(|member| member.server_version.as_ref());
    let first = versions.next()?;
    if versions.all(|version| version == first) {
        return None;
    }
    let each = plan.basis.members.iter().map(|(name, member)| match &member.server_version {
        Some(version) => format!("{name} {version}"),
        None => format!("{name} unknown"),
    });
    Some(format!("mixed versions: {}", each.collect::<Vec<_>>().join(", ")))
}

fn write_later(page: &mut Page, plan: &Plan, index: usize, later: &Foreseen) {
    page.blank();
    page.rule(2, Tone::Strong, &later_title(plan, index, later));
    page.text(2, Tone::Faint, FORECAST_NOTE);
    let stage = alone(plan, later);
    write_rung(page, &mut StepWriter::new(&stage), plan, &later.rung, pause_line(&stage, &later.rung));
}

/// A later stage as a plan of its own, so that its steps can be rendered like those of the first.
pub(in crate::view) fn alone(plan: &Plan, later: &Foreseen) -> Plan {
    let summary = Summary { from: Some(later.from.clone()), to: later.to.clone(), ..plan.summary.clone() };
    let stage = 1 + plan.later.iter().position(|other| other == later).unwrap_or_default();
    let mut own = Plan {
        rungs: vec![later.rung.clone()],
        later: Vec::new(),
        summary,
        stages: Vec::from_iter(plan.stages.get(stage).copied()),
        client_urls: None,
        ..plan.clone()
    };
    let continues_paused_pass = stage == 1 && plan.is_interlude() && plan.hold_after.is_some();
    if !continues_paused_pass {
        own.hold_after = own.hold_of_new_pass();
    }
    own
}

pub(in crate::view) fn rung_title(rung: &Rung) -> String {
    match rung.from {
        Some(from) => format!("{from} -> {}", rung.to),
        None if rung.steps.iter().any(|step| matches!(step.action, Action::Cluster(ClusterOp::CreateMember(_)))) => {
            format!("create at {}", rung.to)
        }
        None => format!("at {}", rung.to),
    }
}

fn write_rung(page: &mut Page, steps: &mut StepWriter<'_>, plan: &Plan, rung: &Rung, pause: Option<(StepId, String)>) {
    if plan.rungs.len() > 1 && plan.rungs.contains(rung) {
        page.blank();
        page.rule(2, Tone::Strong, &rung_title(rung));
    }
    let line_before = step_after_no_return(rung);
    for step in &rung.steps {
        page.blank();
        if let Some((_, text)) = pause.as_ref().filter(|(before, _)| *before == step.id) {
            page.text(2, Tone::Warn, &format!("-- {text} --"));
            page.blank();
        }
        if let Some(no_return) = rung.no_return.as_ref()
            && line_before == Some(step.id)
        {
            write_no_return(page, plan, rung, no_return);
            page.blank();
        }
        steps.write(page, step);
    }
    if line_before.is_none()
        && !rung.steps.is_empty()
        && let Some(no_return) = rung.no_return.as_ref()
    {
        page.blank();
        write_no_return(page, plan, rung, no_return);
    }
    if rung.steps.is_empty() {
        return;
    }
    page.blank();
    write_list(page, "clients", Tone::Plain, &rung.clients);
    page.blank();
    write_notes(page, "advisories", Tone::Plain, &rung.advisories);
}

/// The step that follows the point of no return: the last member, or the step that completes the rung.
pub(in crate::view) fn step_after_no_return(rung: &Rung) -> Option<StepId> {
    let no_return = rung.no_return.as_ref()?;
    let last_member = rung.steps.iter().rfind(|step| matches!(step.action, Action::Member(_)));
    let finish = rung.steps.iter().rfind(|step| matches!(step.action, Action::Finish { .. }));
    let step = if no_return.before_last_member { last_member.or(finish) } else { finish };
    step.map(|step| step.id)
}

fn write_no_return(page: &mut Page, plan: &Plan, rung: &Rung, no_return: &NoReturn) {
    const LABEL: usize = 10;
    page.rule(2, Tone::Warn, no_return_title(plan, rung));
    page.text(5, Tone::Plain, &what_completes(rung, no_return));
    for (label, text) in no_return_rows(no_return) {
        page.row(5, &[cell(Tone::Strong, label, LABEL)], Tone::Plain, &text);
    }
    page.rule(2, Tone::Warn, "");
}

/// Names the step after which the old binaries no longer work.
pub(in crate::view) fn what_completes(rung: &Rung, no_return: &NoReturn) -> String {
    if no_return.before_last_member {
        format!(
            "the next step moves the last member to {}; which member that is depends on the leader at that time",
            rung.to
        )
    } else {
        format!("the next step completes the move to {}", rung.to)
    }
}

/// How to roll back before and after the point of no return, whether the run pauses there, and the source.
pub(in crate::view) fn no_return_rows(no_return: &NoReturn) -> [(&'static str, String); 4] {
    let hold = match (no_return.hold, &no_return.goes_on) {
        (Some(HoldPoint::NoReturn), None) => "the run pauses here (hold_before = \"no-return\")".to_owned(),
        (Some(HoldPoint::NoReturn), Some(GoesOn::WasHeld { run })) => {
            format!("run {run} paused here (hold_before = \"no-return\"); this run continues")
        }
        (Some(HoldPoint::NoReturn), Some(GoesOn::OnlyStarts)) => {
            "no: the remaining members are down with the new binary installed, and only need a start".to_owned()
        }
        (None | Some(HoldPoint::Remove), _) => "no: set hold_before = \"no-return\" to pause the run here".to_owned(),
    };
    [
        ("before it", no_return.up_to_there.clone()),
        ("after it", no_return.after.clone()),
        ("pause", hold),
        ("source", no_return.source.clone()),
    ]
}

fn write_checks(page: &mut Page, plan: &Plan) {
    const OUTCOME: usize = 9;
    if plan.checks.is_empty() {
        return;
    }
    page.blank();
    page.row(2, &[cell(Tone::Strong, "checks", SECTION_WIDTH)], Tone::Plain, &checks_total(plan));
    for check in &plan.checks {
        let (tone, word) = outcome(check.outcome);
        page.row(4, &[cell(tone, word, OUTCOME)], Tone::Plain, &format!("{} ({})", check.text, check.rule));
    }
}

pub(in crate::view) fn checks_total(plan: &Plan) -> String {
    let number = |wanted| plan.checks.iter().filter(|check| check.outcome == wanted).count();
    format!(
        "{} passed, {} deferred to the run, {}",
        number(CheckOutcome::Passed),
        number(CheckOutcome::Later),
        count(number(CheckOutcome::Warning) + note_sentences(&super::decisions::plain_warnings(plan)).len(), "warning")
    )
}

pub(in crate::view) fn outcome(outcome: CheckOutcome) -> (Tone, &'static str) {
    match outcome {
        CheckOutcome::Passed => (Tone::Good, "ok"),
        CheckOutcome::Later => (Tone::Faint, "later"),
        CheckOutcome::Warning => (Tone::Warn, "warning"),
    }
}

fn write_list(page: &mut Page, title: &str, tone: Tone, items: &[String]) {
    if items.is_empty() {
        page.row(2, &[cell(Tone::Strong, title, SECTION_WIDTH)], Tone::Plain, "none");
        return;
    }
    page.text(2, Tone::Strong, title);
    for item in items {
        page.row(4, &[cell(tone, "-", 2)], Tone::Plain, item);
    }
}

pub(in crate::view) fn write_notes(page: &mut Page, title: &str, tone: Tone, notes: &[Note]) {
    write_list(page, title, tone, &note_sentences(notes));
}

/// Each note with its members, rule and source. A note that applies to several members appears once.
pub(in crate::view) fn note_sentences(notes: &[Note]) -> Vec<String> {
    let sentence = |(text, note): (String, &Note)| {
        let source = note.source.as_ref().map(|source| format!("; {source}")).unwrap_or_default();
        format!("{text} ({}{source})", note.rule)
    };
    merged_notes(notes).into_iter().map(sentence).collect()
}
