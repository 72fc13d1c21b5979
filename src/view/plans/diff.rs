//! The default view of a plan: what changes, one line for each step, and the warnings.

use std::collections::BTreeSet;

use crate::facts::inventory::ListedMember;
use crate::facts::settings::{SettingsChange, SettingsKind, top_level_key};
use crate::plan::model::{Action, CheckOutcome, ClusterOp, Foreseen, GoesOn, NoReturn, Note, Plan, Rung, Step};
use crate::plan::rules::PlanRule;
use crate::units::escape::escape;
use crate::units::{MemberName, RuleId, Span, group_pairs, listed};
use crate::view::plans::actions::member::installed_paths;
use crate::view::plans::actions::{
    Description, Marker, auth, certificates, describe, followers, host_repair, keys, membership, moves, space, tools,
};
use crate::view::plans::merge::{merged_notes, write_diffs_of};
use crate::view::plans::plan::{alone, last_line, mixed_versions, step_after_no_return, unresponsive, version_path};
use crate::view::plans::stages;
use crate::view::plans::stages::{is_downgrade, later_title, pause_line};
use crate::view::plans::step::{diff_tone, settings_of};
use crate::view::rehearsal::write_mention;
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::{count, grouped, sentence, span};

const NUMBER_WIDTH: usize = 4;
/// Where the text of a step begins.
const STEP_INDENT: usize = 2 + NUMBER_WIDTH;
const ATTRIBUTE_WIDTH: usize = 9;
/// The column at which estimates end, if the terminal is wide enough.
const RIGHT_EDGE: usize = 88;

/// Renders a plan as a short diff.
pub fn plan_text(plan: &Plan, style: Style) -> String {
    let mut page = Page::new(style);
    page.text(0, Tone::Strong, &cluster_line(plan));
    if let Some(mixed) = mixed_versions(plan) {
        page.text(2, Tone::Warn, &mixed);
    }
    page.paragraph_break();
    write_client_warning(&mut page, plan);
    if plan.later.is_empty() {
        write_members(&mut page, plan);
        write_version(&mut page, plan);
    } else {
        // The version is that of the whole plan, and everything after it belongs to a stage.
        write_version(&mut page, plan);
        page.paragraph_break();
        page.text(2, Tone::Strong, &stages::first_title(plan, 0));
        write_members(&mut page, plan);
    }
    write_changes(&mut page, plan);
    for rung in &plan.rungs {
        page.paragraph_break();
        write_steps(&mut page, plan, rung);
    }
    page.paragraph_break();
    for (index, later) in plan.later.iter().enumerate() {
        write_later_stage(&mut page, plan, index, later);
    }
    super::going_back::write_fates(&mut page, plan);
    page.paragraph_break();
    write_notes(&mut page, plan);
    page.paragraph_break();
    write_mention(&mut page, plan);
    page.text(0, Tone::Strong, &last_line(plan));
    page.finish()
}

/// Renders only what changes, without steps or warnings.
pub(super) fn changes_text(plan: &Plan, style: Style) -> String {
    let mut page = Page::new(style);
    write_version(&mut page, plan);
    write_members(&mut page, plan);
    write_changes(&mut page, plan);
    for (index, later) in plan.later.iter().enumerate() {
        write_later_stage(&mut page, plan, index, later);
    }
    page.finish()
}

/// Renders a later stage when its turn comes. It leaves out the stages after it, and the warnings that were `shown` before.
pub(crate) fn stage_text(plan: &Plan, completed: usize, shown: &[Note], style: Style) -> String {
    let mut page = Page::new(style);
    page.text(0, Tone::Strong, &sentence(&stages::first_title(plan, completed)));
    let mut stage = Plan { later: Vec::new(), notes: Vec::new(), ..plan.clone() };
    // The warning of downtime also counts the passes that are left.
    let is_same = |one: &Note, other: &Note| {
        // One of them may come from a saved plan, where a fix is part of the message.
        let is_equal = one.member == other.member && one.paragraph() == other.paragraph();
        one.rule == other.rule && (is_equal || one.is(PlanRule::QuorumWithoutMember))
    };
    stage.warnings.retain(|note| !shown.iter().any(|earlier| is_same(earlier, note)));
    format!("\n{}{}", page.finish(), plan_text(&stage, style))
}

/// `Cluster prod: 3 of 3 members healthy, leader m2, 41 MB`.
fn cluster_line(plan: &Plan) -> String {
    let summary = &plan.summary;
    let members = count(summary.members, "member");
    if plan.kind.creates_cluster() {
        return format!("Cluster {}: new, {members}", plan.cluster);
    }
    let down = unresponsive(plan);
    let listed_members = if plan.kind.changes_members() { summary.members } else { plan.basis.members.len() };
    let is_up = |entry: &&ListedMember| {
        plan.basis.members.values().any(|member| member.server_version.is_some() && member.member_id == Some(entry.id))
    };
    // The member list may have entries that never started, or whose hosts the spec no longer names.
    let up = match plan.kind.only_changes_members() {
        true => plan.basis.member_list.iter().filter(is_up).count(),
        false => listed_members.saturating_sub(down.len()),
    };
    let checked = plan
        .checks
        .iter()
        .any(|check| check.rule == RuleId::from(PlanRule::MembersHealthy) && check.outcome == CheckOutcome::Passed);
    let state =
        if checked && down.is_empty() && up == summary.members && !replaces_unchecked(plan) { "healthy" } else { "up" };
    let inaccessible: Vec<&str> = summary.inaccessible.iter().map(MemberName::as_str).collect();
    let down: Vec<&str> = down.into_iter().filter(|name| !inaccessible.contains(name)).collect();
    let is_unknown = up == 0 && !inaccessible.is_empty();
    let mut facts = vec![if is_unknown { members } else { format!("{up} of {members} {state}") }];
    if !inaccessible.is_empty() {
        facts.push(format!("access to {} denied", listed(&inaccessible)));
    }
    if !down.is_empty() && (up > 0 || is_unknown) {
        facts.push(format!("no response from {}", listed(&down)));
    }
    facts.extend(summary.leader.as_ref().map(|leader| format!("leader {leader}")));
    facts.extend(plan.survivor().map(|_| "no quorum".to_owned()));
    facts.extend(summary.db_size.map(|size| size.to_string()));
    format!("Cluster {}: {}", plan.cluster, facts.join(", "))
}

/// The health check of a membership change covers only the members that stay.
fn replaces_unchecked(plan: &Plan) -> bool {
    plan.basis.members.keys().any(|name| plan.removes(name))
}

/// Clients may have to change before the plan is approved, so this comes first.
pub(super) fn write_client_warning(page: &mut Page, plan: &Plan) {
    for note in plan.warnings.iter().filter(|note| note.is(PlanRule::ClientUrls)) {
        page.hanging(0, Tone::Warn, "Warning:", &format!("{} ({})", note.paragraph().to_plain_text(), note.rule));
        page.paragraph_break();
    }
}

fn write_attribute(page: &mut Page, marker: &str, name: &str, text: &str) {
    let labels = [cell(marker_tone(marker), marker, 2), cell(Tone::Strong, name, ATTRIBUTE_WIDTH)];
    page.row(2, &labels, Tone::Plain, text);
}

fn marker_tone(marker: &str) -> Tone {
    match marker {
        "+" => Tone::Good,
        "-" => Tone::Bad,
        _ => Tone::Warn,
    }
}

fn write_members(page: &mut Page, plan: &Plan) {
    if let Some(survivor) = plan.survivor() {
        write_attribute(page, "~", "cluster", &format!("recovered from {survivor}"));
    }
    for (marker, name) in membership::changed_members(plan) {
        let text = if marker == "~" { format!("{name} (replaced)") } else { name.to_string() };
        write_attribute(page, marker, "member", &text);
    }
}

fn write_version(page: &mut Page, plan: &Plan) {
    let path = version_path(plan);
    if plan.kind.creates_cluster() {
        write_attribute(page, "+", "version", &plan.summary.to.to_string());
    } else if path.len() > 1 {
        write_attribute(page, "~", "version", &path.join(" -> "));
    }
    for pin in plan.releases.iter().filter(|pin| path.len() > 1 && pin.version == plan.summary.to) {
        if let Some((image, digest)) = pin.image().zip(pin.archive_sha256) {
            write_attribute(page, "~", "image", &format!("{image} ({}, sha256 {})", pin.arch, digest.short()));
        }
    }
}

fn write_changes(page: &mut Page, plan: &Plan) {
    if let Some(copy) = &plan.copy {
        write_attribute(page, "+", "copy", &format!("of {}, with an identity of its own", copy.source.cluster));
    }
    if let Some(backup) = plan.restored_from() {
        let revision =
            backup.v3.as_ref().map(|v3| format!(", revision {}", grouped(v3.revision.0))).unwrap_or_default();
        let bump = backup.bump_revision.map(|bump| format!(" bumped by {}", grouped(bump))).unwrap_or_default();
        let text = format!("restored from {} ({}, {}{revision}{bump})", backup.id, backup.taken_at, backup.size());
        write_attribute(page, "~", "data", &text);
    } else if plan.request.undoes_restore() {
        write_attribute(page, "~", "data", "as it was before the restore");
    } else if plan.steps().any(|step| step.action.data_replacement().is_some()) {
        write_attribute(page, "~", "data", "replaced with each member's rollback point");
    }
    for step in plan.steps() {
        let Action::Defragment(action) = &step.action else { continue };
        write_attribute(page, "~", "database", &format!("of {}: {}", action.member, space::database_size(action)));
    }
    for (marker, name, text) in plan.restored_keys().map(keys::changes).unwrap_or_default() {
        write_attribute(page, marker, name, &text);
    }
    for (name, text) in certificates::changes(plan) {
        write_attribute(page, "~", name, &text);
    }
    if plan.declared.certificates.is_some() && plan.cluster_ops().any(|it| matches!(it, ClusterOp::CreateMember(_))) {
        write_attribute(page, "+", "tls", "certificates from ca_cert for each new member");
    }
    for text in super::hooks::before_job(plan) {
        write_attribute(page, "!", "hook", &text);
    }
    write_installed_paths(page, plan);
    write_moves_and_followers(page, plan);
    write_options(page, plan.steps());
}

/// The store chooses these paths, and root writes them, so none is left out. Members with the same paths share one block.
fn write_installed_paths(page: &mut Page, plan: &Plan) {
    let installations = plan.cluster_ops().filter_map(|operation| match operation {
        ClusterOp::InstallMember(action) => Some((installed_paths(action), &action.member)),
        _ => None,
    });
    for (paths, members) in group_pairs(installations.filter(|(paths, _)| !paths.is_empty())) {
        write_attribute(page, "+", "files", &format!("on {}", listed(members)));
        for path in paths {
            page.verbatim(6, Tone::Good, &escape(&format!("+ {path}")));
        }
    }
}

fn write_moves_and_followers(page: &mut Page, stage: &Plan) {
    for planned in stage.moves() {
        write_attribute(page, "~", planned.record.part.noun(), &format!("of {}, {}", planned.member, planned.size));
        for line in moves::changes(planned) {
            page.verbatim(6, diff_tone(&line), &escape(&line));
        }
    }
    let announced = stage.steps().filter_map(|step| step.action.client_url_change()).last();
    if let Some(change) = stage.client_urls.as_ref().or(announced) {
        write_attribute(page, "~", "clients", &format!("get {} by hook", followers::url_list(&change.new)));
    }
    for operation in stage.cluster_ops() {
        let ClusterOp::EditKubeadmConfig { changes } = operation else { continue };
        for change in changes {
            write_attribute(page, "~", "kubeadm", &followers::kubeadm_change(change));
        }
    }
}

/// Members with the same changes share one block.
fn write_options<'a>(page: &mut Page, steps: impl Iterator<Item = &'a Step>) {
    let steps: Vec<&Step> = steps.collect();
    for text in super::hooks::of_steps(&steps) {
        write_attribute(page, "!", "hook", &text);
    }
    for text in super::hooks::shared_hosts(&steps) {
        write_attribute(page, "!", "host", &text);
    }
    for (marker, text) in auth::changes(steps.iter().copied()) {
        write_attribute(page, marker, "auth", &text);
    }
    for text in steps.iter().flat_map(|step| tools::changes(tools::of_action(&step.action))) {
        write_attribute(page, "~", "tool", &text);
    }
    for step in &steps {
        let Action::Cluster(ClusterOp::RepairHost(repair)) = &step.action else { continue };
        for (name, text) in host_repair::changes(repair) {
            write_attribute(page, "~", name, &text);
        }
    }
    for (member, change) in steps.iter().filter_map(|step| step.action.peer_url_change()) {
        write_attribute(page, "~", "peer URL", &format!("of {member}: {}", membership::url_change(change)));
    }
    let new_image = steps.iter().find_map(|step| match &step.action {
        Action::Member(action) => action.new_image(),
        _ => None,
    });
    if let Some(image) = new_image {
        write_attribute(page, "~", "image", image);
    }
    let changes = steps.iter().filter_map(|step| {
        let mut change = settings_of(&step.action)?.clone();
        change.files.retain(|edit| !edit.sets_pod_image());
        let member = step.action.subject()?;
        (!change.files.is_empty()).then(|| (changed_options(&change), member))
    });
    for (lines, members) in group_pairs(changes) {
        let members = BTreeSet::from_iter(members);
        write_attribute(page, "~", "options", &format!("on {}", listed(members)));
        for line in lines {
            page.verbatim(6, diff_tone(&line), &escape(&line));
        }
    }
}

/// The arguments and configuration lines that are removed or added. A changed command line is shown argument by
/// argument, because the file may hold all of it on one line.
fn changed_options(change: &SettingsChange) -> Vec<String> {
    let args_differ = change.args_before != change.args;
    let mut old = change.args_before.clone();
    let mut new = change.args.clone();
    for file in &change.files {
        let is_command_line = |line: &str| match file.kind {
            SettingsKind::Arguments => true,
            SettingsKind::Manifest => line.trim_start().starts_with("- ") && line.contains("--"),
            SettingsKind::Unit | SettingsKind::DropIn => {
                line.contains("ExecStart=") || !(line.contains("ETCD_") || is_directive(line))
            }
            SettingsKind::Environment => !line.starts_with("ETCD_") || line.contains("--"),
            SettingsKind::ContainerUnit | SettingsKind::ContainerScript | SettingsKind::Compose => {
                !line.contains("ETCD_")
            }
            SettingsKind::ConfigFile => false,
        };
        let is_shown = |line: &&String| !(line.trim().is_empty() || args_differ && is_command_line(line));
        for hunk in &file.hunks {
            for (all, lines) in [(&mut old, &hunk.old), (&mut new, &hunk.new)] {
                let shown = lines.iter().filter(is_shown);
                match file.kind {
                    SettingsKind::ConfigFile => all.extend(with_sections(hunk.section.as_deref(), shown)),
                    _ => all.extend(shown.cloned()),
                }
            }
        }
    }
    let removed = old.iter().filter(|line| !new.contains(line)).map(|line| format!("- {line}"));
    let added = new.iter().filter(|line| !old.contains(line)).map(|line| format!("+ {line}"));
    removed.chain(added).collect()
}

/// Whether a line of a unit has the form `Name=value`.
fn is_directive(line: &str) -> bool {
    line.split_once('=').is_some_and(|(name, _)| name.chars().all(|letter| letter.is_ascii_alphanumeric()))
}

/// Writes each indented YAML key with its section, because the sections for clients and for peers have the same keys.
fn with_sections<'a>(mut section: Option<&'a str>, lines: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut shown = Vec::new();
    for line in lines {
        match (top_level_key(line), section) {
            (Some(key), _) => {
                section = Some(key);
                let is_heading = line.trim_end().ends_with("-security:");
                shown.extend((!is_heading).then(|| line.clone()));
            }
            (None, Some(section)) if line.contains(':') && !line.trim_start().starts_with(['#', '-']) => {
                shown.push(format!("{section}.{}", line.trim_start()));
            }
            (None, _) => shown.push(line.clone()),
        }
    }
    shown
}

fn write_steps(page: &mut Page, plan: &Plan, rung: &Rung) {
    let pause = pause_line(plan, rung);
    for step in &rung.steps {
        if let Some((_, text)) = pause.as_ref().filter(|(before, _)| *before == step.id) {
            page.text(STEP_INDENT, Tone::Warn, &format!("-- {text} --"));
        }
        if let Some(no_return) = &rung.no_return
            && step_after_no_return(rung) == Some(step.id)
        {
            page.text(STEP_INDENT, Tone::Warn, &no_return_line(rung, no_return, step));
        }
        if matches!(&step.action, Action::Cluster(ClusterOp::Certificates(action)) if action.pauses) {
            page.text(STEP_INDENT, Tone::Warn, "-- the run pauses here --");
        }
        let number = format!("{:>2}", step.id.0);
        let Description { summary, role, marker, .. } = describe(plan, &step.action);
        let text = match role {
            Some(role) => format!("{summary} ({role})"),
            None => summary,
        };
        write_timed(page, &number, marker.map(Into::into), &text, step.estimate);
    }
}

/// Writes one line with its estimate at the right edge. Text that is too long for that is wrapped instead.
fn write_timed(page: &mut Page, label: &str, marker: Option<&str>, text: &str, estimate: Span) {
    // Rounded up: an estimate is not exact to the millisecond.
    let seconds = u64::try_from(estimate.duration().as_millis().div_ceil(1000)).unwrap_or(u64::MAX);
    let estimate = span(Span::from_secs(seconds.max(1)));
    let mut cells = vec![cell(Tone::Faint, label, NUMBER_WIDTH.max(label.len() + 1))];
    cells.extend(marker.map(|marker| cell(marker_tone(marker), marker, 2)));
    let used = 2 + cells.iter().map(|cell| cell.columns).sum::<usize>() + estimate.len();
    let available = page.width().min(RIGHT_EDGE).saturating_sub(used);
    if console::measure_text_width(&escape(text)) < available {
        cells.extend([cell(Tone::Plain, text, available), cell(Tone::Faint, &estimate, 0)]);
        page.line(2, &cells);
    } else {
        page.row(2, &cells, Tone::Plain, &format!("{text}, {estimate}"));
    }
}

fn no_return_line(rung: &Rung, no_return: &NoReturn, next: &Step) -> String {
    let step = next.id.0;
    let text = if is_downgrade(rung) {
        format!("step {step} downgrades the last member to {}", rung.to)
    } else {
        format!("point of no return: after step {step}, the old binaries can no longer be used")
    };
    let pause = match (no_return.hold, &no_return.goes_on) {
        (Some(_), None) => "; the run pauses here (hold_before)".to_owned(),
        (Some(_), Some(GoesOn::WasHeld { run })) => format!("; run {run} paused here, this run continues"),
        (Some(_), Some(GoesOn::OnlyStarts)) | (None, _) => String::new(),
    };
    format!("-- {text}{pause} --")
}

/// A later stage has no steps here, only its title and whatever it changes besides the version.
fn write_later_stage(page: &mut Page, plan: &Plan, index: usize, later: &Foreseen) {
    let estimate = span(Span::from_secs(later.estimate.duration().as_secs().max(1)));
    page.text(2, Tone::Strong, &format!("{} (about {estimate})", later_title(plan, index, later)));
    let stage = alone(plan, later);
    write_members(page, &stage);
    for (name, text) in certificates::changes(&stage) {
        write_attribute(page, "~", name, &text);
    }
    write_moves_and_followers(page, &stage);
    write_options(page, later.rung.steps.iter());
    for step in later.rung.steps.iter().filter(|step| step.membership_change().is_none()) {
        let description = describe(&stage, &step.action);
        if description.marker == Some(Marker::Removes) {
            page.row(2, &[cell(Tone::Bad, "-", 2)], Tone::Plain, &description.summary);
        }
    }
    if stage.pauses_after_first_member() {
        page.text(STEP_INDENT, Tone::Warn, "-- the run pauses after the first member of this stage (hold_after) --");
    }
    if let Some(no_return) = later.rung.no_return.as_ref()
        && stages::has_point_of_no_return(plan, &later.rung)
    {
        let pause = if no_return.hold.is_some() { "; the run pauses there (hold_before)" } else { "" };
        let text = format!("-- point of no return: after this stage, the old binaries can no longer be used{pause} --");
        page.text(STEP_INDENT, Tone::Warn, &text);
    }
}

fn write_notes(page: &mut Page, plan: &Plan) {
    for rung in &plan.rungs {
        if let Some((no_return, step)) = rung.no_return.as_ref().zip(step_after_no_return(rung)) {
            page.hanging(0, Tone::Plain, &format!("Rollback after step {}:", step.0), &no_return.after);
        }
    }
    for (index, later) in plan.later.iter().enumerate() {
        if let Some(no_return) = later.rung.no_return.as_ref()
            && stages::has_point_of_no_return(plan, &later.rung)
        {
            page.hanging(0, Tone::Plain, &format!("Rollback after stage {}:", index + 2), &no_return.after);
        }
    }
    let checks = plan.checks.iter().filter(|check| check.outcome == CheckOutcome::Warning);
    let checks = checks.map(|check| format!("{} ({})", check.text, check.rule));
    let warnings = super::decisions::plain_warnings(plan);
    let notes = merged_notes(&warnings).into_iter().filter(|(_, note)| !note.is(PlanRule::ClientUrls));
    checks.for_each(|warning| page.hanging(0, Tone::Warn, "Warning:", &warning));
    for (text, note) in notes {
        page.hanging(0, Tone::Warn, "Warning:", &format!("{text} ({})", note.rule));
        write_diffs_of(page, note, &warnings);
    }
    super::decisions::write_decisions(page, plan);
    for note in &plan.notes {
        page.hanging(0, Tone::Plain, "Note:", &format!("{} ({})", note.paragraph().to_plain_text(), note.rule));
    }
    for rung in plan.rungs.iter().chain(plan.later.iter().map(|later| &later.rung)) {
        match rung.from.filter(|from| *from < rung.to) {
            Some(from) if !rung.advisories.is_empty() => {
                let changes = count(rung.advisories.len(), "change");
                let to = rung.to;
                let text = format!("{changes} in {to} may affect clients or tools: quorate explain {from}-{to}");
                page.text(0, Tone::Plain, &text);
            }
            // Within one minor version there is no page to refer to.
            _ => rung
                .advisories
                .iter()
                .for_each(|note| page.hanging(0, Tone::Plain, "Note:", &note.paragraph().to_plain_text())),
        }
    }
}
