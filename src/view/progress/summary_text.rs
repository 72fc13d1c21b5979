//! The text at the end of a run: what it has done and kept, how it has ended, and what to do next.

use std::path::Path;

use crate::journal::{Ending, MemberPhase};
use crate::plan::model::{Action, ClusterOp, Command, Kind, Plan, StepId, accept_options};
use crate::plan::rules::PlanRule;
use crate::units::{Fix, MemberName, Version, fix, listed, mention, quorate};
use crate::view::plans::phrases::joined;
use crate::view::progress::availability::{run_sentence, stall_sentence};
use crate::view::progress::drill::DrillFigures;
use crate::view::progress::logs;
use crate::view::progress::summary::{RunSummary, StepSummary};
use crate::view::terminal::page::{LABEL, Page, Style, Tone, cell};
use crate::view::terminal::words::{checks, count, grouped, milliseconds};

/// `report` is the path of the run's HTML report.
pub(in crate::view) fn summary_text(
    summary: &RunSummary,
    verbose: bool,
    report: Option<&Path>,
    style: Style,
) -> String {
    let mut page = Page::new(style);
    if verbose {
        write_details(&mut page, summary, true);
    } else {
        write_overview(&mut page, summary);
    }
    if let Some(path) = report {
        row(&mut page, "report", path.display().to_string());
    }
    write_outcome(&mut page, summary, verbose);
    page.finish()
}

/// Writes the detailed summary. `has_logs` is false if the members' log lines were not kept.
pub(in crate::view) fn write_summary(page: &mut Page, summary: &RunSummary, has_logs: bool) {
    write_details(page, summary, has_logs);
    write_outcome(page, summary, true);
}

fn write_details(page: &mut Page, summary: &RunSummary, has_logs: bool) {
    if let Some(run) = &summary.run.id {
        row(page, "run", run);
    }
    write_steps(page, summary);
    write_availability(page, summary);
    write_kept(page, summary);
    if has_logs && summary.unexpected.is_empty() {
        row(page, "logs", "no unexpected lines");
    }
    logs::write_lines(page, &summary.unexpected);
}

fn write_overview(page: &mut Page, summary: &RunSummary) {
    write_availability(page, summary);
    for backup in summary.backups() {
        row(
            page,
            "backup",
            format!(
                "{} ({}, {})",
                backup.id,
                backup.size,
                crate::view::terminal::words::verdict(backup.disagreement.as_ref())
            ),
        );
    }
    if !summary.rollback_points().is_empty() {
        let points = count(summary.rollback_points().len(), "rollback point");
        row(page, "kept", format!("{points}, next to the data directories"));
    }
    logs::write_count(page, &summary.unexpected);
    // Otherwise the outcome quotes the log of the member that failed.
    if summary.failures().iter().all(|failure| failure.log.is_empty()) {
        logs::write_top_messages(page, &summary.unexpected);
    }
}

/// Whether a pause is that of a rotation which the spec has not asked for, so that continuing is a decision.
fn awaits_clients(plan: &Plan) -> bool {
    plan.kind.changes_certificates()
        && plan.declared.certificates.as_ref().is_some_and(|block| !block.holds_before_reissue)
}

/// Whether the run takes the data of a Kubernetes cluster back in time. A resumed run may have no marker left to write, but it
/// always removes them.
fn rewinds_kubernetes(plan: &Plan) -> bool {
    let completes = |operation: &ClusterOp| matches!(operation, ClusterOp::EndReplacement { gives_up: None, .. });
    plan.declared.runtime.serves_kubernetes()
        && plan.copy.is_none()
        && (plan.replacement().is_some() || plan.cluster_ops().any(completes))
}

/// Returns the declared version, if this run does not reach it and no later rung follows automatically.
fn still_declared(plan: &Plan) -> Option<&Version> {
    let is_last = (plan.kind.upgrades() || plan.kind.rolls_back()) && plan.later.is_empty() && !plan.precedes_refusal;
    (is_last && plan.declared.version != plan.summary.to).then_some(&plan.declared.version)
}

/// Returns the members that a rollback leaves on the newer minor version, because it only finishes re-adding one member.
fn left_on_newer_minor(plan: &Plan) -> Vec<MemberName> {
    if !plan.kind.rolls_back() || plan.readding().is_none() {
        return Vec::new();
    }
    let has_step = |name: &MemberName| {
        plan.steps().any(|step| matches!(&step.action, Action::Member(action) if action.member == *name))
    };
    let is_newer = |version: &Version| version.minor() > plan.summary.to.minor();
    let newer = plan.basis.members.iter().filter(|(_, member)| member.server_version.as_ref().is_some_and(is_newer));
    newer.map(|(name, _)| name.clone()).filter(|name| !has_step(name)).collect()
}

/// Returns the declared members that a recovery cannot bring back, because their hosts are unreachable.
fn left_out_of_recovery(plan: &Plan) -> Vec<&MemberName> {
    if !plan.kind.recovers() || plan.moves_back().is_some() {
        return Vec::new();
    }
    // Without a survivor, an earlier run has restored quorum, and the members are those that the plan has found.
    let stays = |name: &MemberName| match plan.survivor() {
        Some(survivor) => survivor == name,
        None => plan.basis.member_list.iter().any(|listed| listed.name == name.as_str()),
    };
    let declared = plan.declared.members.iter().map(|member| &member.name);
    declared.filter(|name| !stays(name) && !plan.adds(name)).collect()
}

/// `, after replacing m2 and adding m4`.
fn changed_members(plan: &Plan) -> String {
    let names = || plan.declared.members.iter().chain(&plan.declared.absent).map(|member| &member.name);
    let changes = [("replacing", true, true), ("adding", false, true), ("removing", true, false)];
    let changes = changes.into_iter().filter_map(|(verb, removes, adds)| {
        let members: Vec<_> = names().filter(|name| plan.removes(name) == removes && plan.adds(name) == adds).collect();
        (!members.is_empty()).then(|| format!("{verb} {}", listed(members)))
    });
    let changes: Vec<String> = changes.collect();
    if changes.is_empty() { String::new() } else { format!(", after {}", listed(changes)) }
}

pub(in crate::view) fn row(page: &mut Page, label: &str, text: impl Into<Fix>) {
    page.hint(2, cell(Tone::Faint, label, LABEL), text);
}

/// The outcome of the run in one sentence.
pub(in crate::view) fn ending_sentence(summary: &RunSummary) -> (Tone, String) {
    let took = milliseconds(summary.took_ms);
    let plan = summary.plan();
    let cluster = &plan.cluster;
    let to = &plan.summary.to;
    let named = |id: StepId| {
        let title = summary.steps().into_iter().find(|step| step.step == id).map(|step| format!(", {}", step.title));
        format!("step {}{}", id.0, title.unwrap_or_default())
    };
    match &summary.ending {
        Some(Ending::Succeeded) => {
            let what = match summary.plan().kind {
                Kind::MoveData => "has its data where the spec says".to_owned(),
                Kind::NotifyClients => "has given its URLs to the clients".to_owned(),
                Kind::EditKubeadmConfig => "is described by kubeadm-config".to_owned(),
                Kind::Restart if plan.only_ends_turns() => "has all its members back in service".to_owned(),
                Kind::Restart
                    if let Command::Restart { members, .. } = &plan.request.command
                        && !members.is_empty() =>
                {
                    format!("is healthy after the restart of {}", listed(members))
                }
                Kind::Restart => "is restarted".to_owned(),
                Kind::Reboot => "is healthy after the reboots".to_owned(),
                Kind::Defrag => "is defragmented".to_owned(),
                Kind::Certificates => "has its new certificate files".to_owned(),
                Kind::Destroy if plan.removes_copy() => "(the copy) is destroyed".to_owned(),
                Kind::Destroy => "is destroyed".to_owned(),
                Kind::Create => format!("is created at {to}"),
                Kind::Start => "is started".to_owned(),
                Kind::Reconfigure if plan.changes_options_alone() => format!("is at {to}, with its new options"),
                Kind::Upgrade | Kind::Reconfigure | Kind::Downgrade | Kind::NothingToDo => format!("is at {to}"),
                Kind::Backup => "is backed up".to_owned(),
                Kind::Urls => "has its new URLs".to_owned(),
                Kind::Auth => "has the planned users and roles".to_owned(),
                Kind::Tools => format!("has the tools of {to}"),
                Kind::RepairHosts => "has had the planned repairs".to_owned(),
                Kind::RestoreKeys => "has the restored keys".to_owned(),
                Kind::Rollback if !left_on_newer_minor(plan).is_empty() => {
                    format!("has all its members again, but is not back at {to} yet")
                }
                Kind::Rollback => format!("is back at {to}"),
                Kind::Install => "has its members installed. The backup is not restored yet".to_owned(),
                Kind::InstallMissing => "has the missing parts again. No member was started yet".to_owned(),
                Kind::Restore => match DrillFigures::of(&summary.run) {
                    Some(drill) => format!("is a separate copy of {}, at {to}", drill.source),
                    None => format!("is restored, at {to}"),
                },
                Kind::Recover if plan.moves_back().is_some() => {
                    "has the data back in place, but no quorum yet".to_owned()
                }
                Kind::Recover => match left_out_of_recovery(plan).len() {
                    0 => "has quorum again".to_owned(),
                    missing => {
                        let declared = plan.declared.members.len();
                        format!("has quorum again, with only {} of {declared} members", declared - missing)
                    }
                },
                Kind::Membership => format!("has the declared members{}", changed_members(plan)),
            };
            // A client's work needs only one member, and the sentence of a recovery counts those that are back.
            let down = &summary.run.down_at_end;
            if down.is_empty() || plan.kind.is_only_a_client() || plan.kind.recovers() {
                return (Tone::Good, format!("Done in {took}: cluster {cluster} {what}."));
            }
            let down = listed(down.iter().map(MemberName::as_str));
            (Tone::Warn, format!("Finished in {took}, with {down} still down: cluster {cluster} {what}."))
        }
        Some(Ending::Held { before }) => {
            let is_after_first =
                plan.pauses_after_first_member() && plan.turns().iter().any(|(id, _)| summary.run.has_done(*id));
            let why = if is_after_first {
                "the spec sets hold_after"
            } else if awaits_clients(plan) {
                "the members now trust the new CA, and the clients must too"
            } else {
                "the spec sets hold_before"
            };
            (Tone::Warn, format!("Paused after {took}, before {}: {why}.", named(*before)))
        }
        Some(Ending::Postponed { before, reason }) => {
            (Tone::Warn, format!("Paused after {took}, before {}: {reason}.", named(*before)))
        }
        Some(Ending::WindowClosed { before }) => {
            (Tone::Warn, format!("Paused after {took}, before {}: the maintenance window has closed.", named(*before)))
        }
        Some(Ending::Interrupted { signal }) => {
            let is_awaited =
                |phase| matches!(phase, MemberPhase::Starting | MemberPhase::Started | MemberPhase::InDoubt);
            let members = summary.run.members().iter();
            let awaited: Vec<_> = members.filter(|(_, state)| is_awaited(state.phase)).map(|(name, _)| name).collect();
            let rest = match awaited.as_slice() {
                [] => ", at a safe point".to_owned(),
                [member] => format!(". {member} was started, but may not be healthy"),
                members => format!(". {} were started, but may not be healthy", listed(members)),
            };
            (Tone::Warn, format!("Interrupted by {signal} after {took}{rest}."))
        }
        Some(Ending::Failed { step, reason, .. }) => {
            let location = step.map(|id| format!(" at {}", named(id))).unwrap_or_default();
            (Tone::Bad, format!("Failed after {took}{location}: {reason}"))
        }
        None => (Tone::Warn, format!("Cluster {cluster}: the run has not ended after {took}.")),
    }
}

/// How to roll back a run that was paused or interrupted.
pub(in crate::view) fn rollback_hint(summary: &RunSummary) -> Fix {
    let plan = summary.plan();
    match (plan.kind, &plan.summary.from) {
        (Kind::Recover, _) => {
            fix!("to use another member's data instead, stop all members and run ", quorate!("recover", "-from=NAME"))
        }
        (Kind::Urls, _) => fix!("declare the previous addresses and apply. TLS between the members stays"),
        (Kind::MoveData, _) => crate::view::plans::actions::moves::UNDO.into(),
        (Kind::NotifyClients | Kind::EditKubeadmConfig, _) => {
            fix!("apply the previous spec")
        }
        (Kind::Tools, _) => fix!("each replaced tool is kept beside the new one, as .NAME.quorate-previous"),
        (Kind::InstallMissing | Kind::RepairHosts, _) => fix!("nothing was replaced, so there is nothing to roll back"),
        (Kind::Auth, _) => fix!("declare the previous users and roles, and apply"),
        (Kind::Certificates, _) => {
            fix!("declare the previous CA as ca_cert, keep the new one in trust, and apply")
        }
        (Kind::Membership, _) => {
            fix!("declare the previous members and apply: a removed member joins again as a new one")
        }
        (Kind::Destroy, _) => {
            fix!("while no member has been moved aside, apply starts them again; after that, restore the final backup")
        }
        (Kind::Downgrade, Some(from)) => {
            fix!(
                "declare version = \"{from}\" and apply: this cancels the downgrade and upgrades the changed members again"
            )
        }
        // `rollback` takes a mixed cluster to the older version, which is where this run is going.
        (_, Some(from)) if *from > plan.summary.to => {
            fix!("declare version = \"{from}\" and apply: this upgrades the changed members again")
        }
        _ if plan.changes_options_alone() => {
            let keys = if plan.cluster_ops().any(|operation| matches!(operation, ClusterOp::DeleteV2Keys { .. })) {
                fix!("; deleted v2 keys can only be restored from the backup (", mention!("restore", "BACKUP"), ")")
            } else {
                fix!("")
            };
            fix!(
                "declare the previous options (or etcd's defaults, if they were not set) and apply: this \
                 restarts the changed members",
                keys
            )
        }
        _ => {
            let rollback = summary.again.as_command("rollback").invocation();
            // Only a paused run is certain to have left the last member unchanged.
            let later = match summary.ending {
                Some(Ending::Held { .. }) => "",
                _ => "; if all have run the new version, it lists the remaining options and their costs",
            };
            fix!("run ", rollback, " to revert the changed members one by one{later}")
        }
    }
}

/// Describes a member that was rolled back.
pub(in crate::view) fn runs_as_before(summary: &RunSummary, member: &MemberName) -> String {
    if matches!(summary.plan().kind, Kind::Restart | Kind::Reboot | Kind::Certificates) {
        return format!("{member} runs again");
    }
    let what = if summary.plan().changes_options_alone() { "with its old options" } else { "its old binary" };
    format!("{member} runs {what} again")
}

fn write_outcome(page: &mut Page, summary: &RunSummary, verbose: bool) {
    let plan = summary.plan();
    let failed = matches!(summary.ending, Some(Ending::Failed { .. }));
    if !failed {
        logs::write_causes(page, &summary.unexpected);
    }
    page.paragraph_break();
    let (tone, sentence) = ending_sentence(summary);
    page.text(0, tone, &sentence);
    for [label, value] in DrillFigures::of(&summary.run).iter().flat_map(DrillFigures::rows) {
        row(page, &label, value);
    }
    if rewinds_kubernetes(plan) && summary.ending == Some(Ending::Succeeded) {
        let components = "kube-apiserver, kube-controller-manager and kube-scheduler on every control-plane node (move \
                          their manifests out of the folder and back), then the kubelets: they still cache the replaced data";
        row(page, "restart", components);
    }
    match &summary.ending {
        Some(Ending::Held { .. }) => {
            let mut again = summary.again.clone();
            if awaits_clients(plan) {
                again.words.extend(accept_options(&[PlanRule::CaNewToClients.into()].into()));
                row(page, "continue", fix!("once every client trusts the new CA, run ", again.invocation()));
            } else {
                row(page, "continue", fix!("run ", again.invocation(), ", which continues past this point"));
            }
            if !summary.plan().kind.repeats_members() {
                row(page, "roll back", rollback_hint(summary));
            }
        }
        Some(Ending::Postponed { .. }) => row(page, "continue", fix!("later, run ", summary.again.invocation())),
        Some(Ending::WindowClosed { .. }) => {
            row(page, "continue", fix!("in the next window, run ", summary.again.invocation()));
        }
        Some(Ending::Interrupted { .. }) => {
            let again = summary.again.invocation();
            row(page, "continue", fix!("run ", again, " to finish from the cluster's current state"));
            if summary.plan().kind.upgrades() {
                row(page, "roll back", rollback_hint(summary));
            }
        }
        Some(ending @ Ending::Failed { rolled_back, .. }) => {
            if let Some(member) = rolled_back {
                row(page, "reverted", runs_as_before(summary, member));
            }
            write_failures(page, summary, verbose);
            logs::write_causes(page, &summary.unexpected);
            for (index, what) in ending.fixes().iter().enumerate() {
                row(page, if index == 0 { "fix" } else { "" }, fix!(format!("{}. ", index + 1), what));
            }
        }
        Some(Ending::Succeeded) if summary.plan().kind.ends_cluster() => {
            let run = summary.run.id.as_deref().unwrap_or("RUN");
            row(page, "kept", format!("each member's data on its host, as PATH.quorate-replaced-{run}"));
            for backup in summary.backups() {
                let mut restore = summary.again.as_command("restore");
                restore.words.extend(["-restore-users".to_owned(), backup.id.clone()]);
                let to = &plan.summary.to;
                row(page, "undo", fix!("run ", restore.invocation(), " with version = \"{to}\""));
            }
        }
        Some(Ending::Succeeded) => {
            let apply = || summary.again.as_command("apply").invocation();
            let not_back = left_on_newer_minor(plan);
            let left_out = left_out_of_recovery(plan);
            match still_declared(plan) {
                _ if !left_out.is_empty() => {
                    let missing = listed(&left_out);
                    row(
                        page,
                        "continue",
                        fix!("declare a new `address` or state = \"absent\" for {missing}, and run ", apply()),
                    );
                }
                _ if !not_back.is_empty() => {
                    let rollback = summary.again.as_command("rollback").invocation();
                    let left = listed(not_back.iter().map(MemberName::as_str).collect::<Vec<_>>());
                    row(page, "continue", fix!("run ", rollback, " to roll back {left} too"));
                }
                Some(declared) if summary.plan().kind.rolls_back() => {
                    let to = &plan.summary.to;
                    row(
                        page,
                        "spec",
                        fix!("still declares {declared}: set version = \"{to}\", or ", apply(), " will upgrade again"),
                    );
                }
                Some(declared) => {
                    row(page, "continue", fix!("run ", apply(), " to reach {declared}, which the spec declares"))
                }
                None => {}
            }
        }
        None => {}
    }
}

fn write_failures(page: &mut Page, summary: &RunSummary, verbose: bool) {
    let headline = match &summary.ending {
        Some(Ending::Failed { reason, .. }) => reason.as_str(),
        _ => "",
    };
    let first_with_log = summary.failures().iter().position(|failure| !failure.log.is_empty());
    for (index, failure) in summary.failures().iter().enumerate() {
        let member = failure.member.as_ref().map(|member| format!("{member}: ")).unwrap_or_default();
        let reason = if headline.contains(&failure.reason) { "see above" } else { failure.reason.as_str() };
        row(page, "failed", format!("step {}, {member}{}: {reason}", failure.step.0, failure.what));
        if verbose {
            logs::write_failure_lines(page, &failure.log);
        } else if first_with_log == Some(index) {
            logs::write_failure_messages(page, &failure.log);
        }
    }
}

pub(in crate::view) fn write_steps(page: &mut Page, summary: &RunSummary) {
    let (done, left): (Vec<_>, Vec<_>) = summary.steps().into_iter().partition(|step| step.done);
    let named = |steps: &[StepSummary], times: fn(&StepSummary) -> String| {
        joined(steps.iter().map(|step| format!("{} {}{}", step.step.0, step.title, times(step))))
    };
    if !done.is_empty() {
        row(page, "done", named(&done, |step| format!(" {}", milliseconds(step.took_ms))));
    }
    if !left.is_empty() {
        row(page, "not done", named(&left, |_| String::new()));
    }
}

pub(in crate::view) fn write_availability(page: &mut Page, summary: &RunSummary) {
    let Some(answers) = &summary.run.availability else {
        let known = summary.steps().iter().filter(|step| step.availability.is_some()).count();
        if known > 0 {
            let steps = count(known, "step");
            row(page, "clients", format!("measured for only {steps}, because the run was interrupted; see the report"));
        }
        return;
    };
    row(page, "clients", run_sentence(&summary.run, answers));
    if let Some(stall) = stall_sentence(summary, answers) {
        row(page, "", &stall);
    }
}

pub(in crate::view) fn write_kept(page: &mut Page, summary: &RunSummary) {
    for backup in summary.backups() {
        let revision = backup.revision.map(|at| format!(", revision {}", grouped(at.0))).unwrap_or_default();
        let checks = checks(&backup.checks);
        row(page, "backup", format!("{}: {}{revision}, in {}; verified: {checks}", backup.id, backup.size, backup.dir));
    }
    for point in summary.rollback_points() {
        let index = point.raft_index.map(|at| format!(", raft index {}", grouped(at.0))).unwrap_or_default();
        row(page, "rollback", format!("{}: {}, {}{index}, taken {}", point.member, point.path, point.size, point.at));
    }
    if !summary.rollback_points().is_empty() {
        let of_this_run = summary.rollback_points().len();
        let number = count(of_this_run, "rollback point");
        let others = if of_this_run < summary.plan().declared.members.len() {
            " from this run; any others are from earlier runs"
        } else {
            ""
        };
        row(page, "", fix!("{number}{others}. ", use_of_points(summary)));
    }
}

/// How to use the rollback points.
pub(in crate::view) fn use_of_points(summary: &RunSummary) -> Fix {
    summary.again.complete(match summary.plan().kind {
        Kind::Downgrade => {
            fix!(
                "To undo the downgrade, upgrade again, which loses nothing. These copies are a last resort: \
                 never restore just one"
            )
        }
        _ => {
            fix!(
                mention!("rollback"),
                " shows whether they are needed. They were taken at different times, so never restore just one, \
                 and never start all members from them at once"
            )
        }
    })
}
