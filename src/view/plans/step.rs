//! One step of a plan in detail: what it does and why, its gates, and how it is undone.

use std::collections::BTreeMap;

use crate::facts::settings::SettingsChange;
use crate::plan::model::{
    BackupAction, CreateAction, DefragAction, FIRST_KEY, MemberAction, MemberReplacement, Moment, Operation,
    ReleasePin, ReplaceAction, Replacement, ReplacementPhase, Role, Step, Undo,
};
use crate::spec::model::Verify;
use crate::view::plans::membership;
use crate::view::plans::phrases::{gates, joined, operation, undo, verb};
use crate::view::plans::restore::{expected, staging_rows};
use crate::view::prelude::*;
use crate::view::terminal::words::{self, names, span};

/// The column of a step's number.
const INDENT: usize = 2;
const NUMBER: usize = 4;
const VERB: usize = 11;
/// Width of a row's label, so that its text lines up with the step's headline.
const LABEL: usize = VERB;
/// File contents are indented less, because their lines are long and never wrapped.
const FILE: usize = 8;

/// A row below the headline of a step.
pub(in crate::view) struct Row {
    pub(in crate::view) label: &'static str,
    pub(in crate::view) text: String,
    tone: Tone,
}

/// Writes steps in order. Rows that repeat those of the first member step become a reference to it.
pub struct StepWriter<'a> {
    plan: &'a Plan,
    /// The rows of the first step that changes a member.
    first_member: Option<(StepId, Vec<Row>)>,
}

impl<'a> StepWriter<'a> {
    pub fn new(plan: &'a Plan) -> Self {
        Self { plan, first_member: None }
    }

    pub fn write(&mut self, page: &mut Page, step: &Step) {
        let number = step.id.0.to_string();
        let labels = [cell(Tone::Faint, &number, NUMBER), cell(Tone::Strong, verb(&step.action), VERB)];
        page.row(INDENT, &labels, Tone::Strong, &headline(self.plan, &step.action));

        let mut rows = rows(self.plan, step);
        let changes_a_member = step.action.disrupts().is_some() || matches!(step.action, Action::CreateMember(_));
        if let Some((id, first)) = self.first_member.as_ref().filter(|_| changes_a_member) {
            rows = shortened(rows, *id, first);
        }
        for row in &rows {
            page.row(INDENT + NUMBER, &[cell(Tone::Faint, row.label, LABEL)], row.tone, &row.text);
        }
        if let Action::CreateMember(create) = &step.action {
            write_created_files(page, create);
        }
        if let Some(change) = settings_of(&step.action) {
            page.text(INDENT + NUMBER, Tone::Faint, "settings");
            // Not wrapped, so that it can be copied.
            change.diff().for_each(|line| page.verbatim(INDENT + NUMBER + FILE, diff_tone(&line), &line));
        }
        if self.first_member.is_none() && changes_a_member {
            self.first_member = Some((step.id, rows));
        }
    }
}

/// The changes that a step makes to a member's configuration files.
pub(in crate::view) fn settings_of(action: &Action) -> Option<&SettingsChange> {
    match action {
        // A change that an earlier run wrote is in the plan only so that it can be rolled back.
        Action::Member(member) => {
            member.settings.as_ref().filter(|_| member.operations.contains(&Operation::RewriteSettings))
        }
        Action::ReplaceData(replace) => replace.replacement.settings.as_ref(),
        Action::Membership(action) => membership::settings(action),
        _ => None,
    }
}

pub(in crate::view) fn diff_tone(line: &str) -> Tone {
    match line.as_bytes() {
        [b'-', b'-', b'-', ..] | [b'+', b'+', b'+', ..] | [b'@', ..] => Tone::Faint,
        [b'-', ..] => Tone::Bad,
        [b'+', ..] => Tone::Good,
        _ => Tone::Plain,
    }
}

/// Rows that a later step may refer to. A step's reason and estimate are always shown.
const REPEATED: [&str; 4] = ["before", "does", "after", "undo"];

/// Replaces the rows that repeat those of an earlier step with one reference, if that is shorter.
fn shortened(rows: Vec<Row>, id: StepId, first: &[Row]) -> Vec<Row> {
    let is_same = |row: &Row| {
        REPEATED.contains(&row.label) && first.iter().any(|other| other.label == row.label && other.text == row.text)
    };
    let labels: Vec<&str> = rows.iter().filter(|row| is_same(row)).map(|row| row.label).collect();
    let text = format!("as in step {}: {}", id.0, labels.join(", "));
    let saved: usize = rows.iter().filter(|row| is_same(row)).map(|row| row.text.len()).sum();
    if saved <= text.len() {
        return rows;
    }
    let mut out = Vec::with_capacity(rows.len());
    let mut instead = Some(Row { label: "same", text, tone: Tone::Plain });
    for row in rows {
        if is_same(&row) {
            out.extend(instead.take());
        } else {
            out.push(row);
        }
    }
    out
}

/// Lists members by name, or counts them if they are all the members of a large cluster.
pub(super) fn member_list<'a>(plan: &Plan, members: impl IntoIterator<Item = &'a MemberName>) -> String {
    const MAX_NAMED: usize = 3;
    let mut members: Vec<MemberName> = members.into_iter().cloned().collect();
    members.sort();
    let are_all = members.len() == plan.declared.members.len();
    if are_all && members.len() > MAX_NAMED { format!("all {} members", members.len()) } else { names(&members) }
}

/// The members that a step affects, and what it does.
pub(in crate::view) fn headline(plan: &Plan, action: &Action) -> String {
    match action {
        Action::Compact { revision, .. } => {
            format!("all members: discard the history before revision {}", grouped(revision.0))
        }
        Action::Defragment(action) => format!("{}: {}", action.member, database_size(action)),
        Action::Certificates(action) => super::certificates::describe(plan, action),
        Action::DisarmNoSpace { .. } => "all members: disarm NOSPACE, if each is below its quota".to_owned(),
        Action::Preflight { version, members } if plan.kind.rolls_back() => {
            format!("{}: check each member's options with the saved etcd {version} binary", member_list(plan, members))
        }
        Action::Prepare { members } if plan.kind.rolls_back() => {
            format!("{}: verify the saved binary and stage it next to the running one", member_list(plan, members))
        }
        Action::Member(member) if plan.replacement().is_some() => {
            format!("{}: on its own, on {}", member.member, member.to)
        }
        Action::Stage { version, members, folder, programs } => {
            format!("{}: {} {version} into {folder}", member_list(plan, members), words::listed(programs))
        }
        Action::Preflight { version, members } => {
            format!(
                "{}: check each member's options with the flag parser of etcd {version}",
                member_list(plan, members)
            )
        }
        Action::Prepare { members } if plan.declared.runtime.uses_images() => {
            format!("{}: record the current image, and check that the host has both", member_list(plan, members))
        }
        Action::Prepare { members } if plan.kind.downgrades() => {
            format!("{}: save the running binary and stage {} next to it", member_list(plan, members), plan.summary.to)
        }
        Action::Prepare { members } => {
            format!("{}: save the old binary and stage the new one next to it", member_list(plan, members))
        }
        Action::Backup(backup) => format!("from {}: {}", backup.member, backup_contents(backup)),
        Action::CompareData { moment } => match moment {
            Moment::BeforeFirstStop => "all members: compare HashKV at one revision, before the first stop".to_owned(),
            Moment::AtTheEnd => "all members: compare their data at the end".to_owned(),
        },
        Action::ReplaceTools { tools } => super::tools::changes(tools).join("; "),
        Action::RepairBinary(repair) => {
            let restart = if repair.is_down { "" } else { ", without a restart" };
            format!("{}: {} {} -> {}{restart}", repair.member, repair.path, repair.from, repair.to)
        }
        Action::FirstWrite(_) => format!(
            "all members: write and delete the key {FIRST_KEY} through the v3 API; no other key changes, no \
             member restarts"
        ),
        Action::Auth(action) => super::auth::describe(action),
        Action::RestoreKeys(restore) => super::keys::describe(restore),
        Action::DeleteV2Keys { keys, others, .. } => {
            let others = others.iter().map(|other| format!(", {other}")).collect::<String>();
            format!("all {} v2 keys{others}, which the next minor version does not support", grouped(*keys))
        }
        Action::TakeRaftSnapshots(snapshots) => {
            let (members, no_ops) = (member_list(plan, snapshots.members.keys()), grouped(snapshots.no_ops));
            let work = match snapshots.accepted {
                Some(_) if snapshots.no_ops == 0 => {
                    "check that the WAL still holds no rejected v2 entries, and clear it with raft no-ops if it does"
                        .to_owned()
                }
                Some(_) => {
                    format!("if the WAL holds rejected v2 entries, force a raft snapshot with about {no_ops} no-ops")
                }
                None => format!("force a raft snapshot with about {no_ops} no-ops"),
            };
            format!("{members}: {work}; no key changes, no member restarts")
        }
        Action::EnableDowngrade(order) => format!(
            "all members: enable the downgrade to {} (`downgrade validate`, `enable`); no member is stopped",
            order.to
        ),
        Action::CancelDowngrade(order) => {
            format!("all members: cancel the downgrade to {} (`downgrade cancel`); no member is stopped", order.to)
        }
        Action::Member(member) => member_headline(member),
        Action::CreateMember(create) => format!("{}: a new member, etcd {}", create.member, create.spec.version),
        Action::StartTogether { members } => {
            format!("{}: all at once, because none has quorum alone", member_list(plan, members))
        }
        Action::ReadyData { members, .. } => {
            format!("{}: a copy of each rollback point, next to the data directory", member_list(plan, members.keys()))
        }
        Action::LayRestored(restore) => {
            let all: Vec<MemberName> = restore.members.keys().cloned().collect();
            format!("{}: backup {}, next to each data directory", member_list(plan, &all), restore.backup)
        }
        Action::CompareRestored { backup } => format!("all members: {}", expected(backup)),
        Action::StopAll { members, timeout } => {
            format!("{}: all at once, within {}; downtime begins", member_list(plan, members), span(*timeout))
        }
        Action::MarkReplacement(replacement) => mark_headline(replacement),
        Action::ReplaceData(replace) if replace.from == replace.to => format!("{}, at {}", replace.member, replace.to),
        Action::ReplaceData(replace) => format!("{}: {} -> {}", replace.member, replace.from, replace.to),
        Action::EndReplacement { members, .. } => {
            format!("{}: remove the marker files", member_list(plan, members.keys()))
        }
        Action::Membership(action) => membership::headline(action),
        Action::Finish { version, minor } => {
            format!("all members at {version}: wait until every member reports cluster version {minor}")
        }
    }
}

pub(super) fn database_size(action: &DefragAction) -> String {
    let in_use = action.in_use.map(|in_use| format!(", {in_use} in use")).unwrap_or_default();
    format!("{}{in_use}", action.db_size)
}

fn mark_headline(replacement: &Replacement) -> String {
    let all: Vec<MemberName> = replacement.members.keys().cloned().collect();
    match replacement.phase {
        ReplacementPhase::Replacing => {
            format!("{}: write a marker file with the replacement data and the start order", names(&all))
        }
        ReplacementPhase::Starting => {
            format!("{}: record in the marker files that all data is replaced and members may start", names(&all))
        }
        ReplacementPhase::Joining => {
            format!("{}: record in the marker files that the cluster has had quorum", names(&all))
        }
    }
}

fn member_headline(member: &MemberAction) -> String {
    let role = match member.role {
        Role::Follower => "follower",
        Role::Leader => "leader",
        Role::Down => "down",
    };
    if member.only_starts() {
        format!("{}: {role}, on {}", member.member, member.to)
    } else if member.reboot().is_some() {
        format!("{}: {role}, reboot its host", member.member)
    } else if member.keeps_its_binary() {
        let with = if member.settings.is_some() { " with new options" } else { "" };
        format!("{}: {role}, restart on {}{with}", member.member, member.to)
    } else if member.from == member.to {
        format!("{}: {role}, {} is installed but not running yet", member.member, member.to)
    } else {
        format!("{}: {role}, {} -> {}", member.member, member.from, member.to)
    }
}

fn backup_contents(backup: &BackupAction) -> String {
    let v3 = backup.v3.as_ref().map(|v3| format!("v3 snapshot, revision {} or newer", grouped(v3.not_older_than.0)));
    let v2 = backup.v2.as_ref().map(|v2| {
        let size = v2.size.map(|size| format!(", about {size}")).unwrap_or_default();
        format!("v2 copy of {}{size}", v2.data_dir)
    });
    let parts: Vec<String> = v3.into_iter().chain(v2).collect();
    if parts.is_empty() { "no keys to save".to_owned() } else { parts.join(" and ") }
}

/// The rows below a step's headline, in the order of execution.
pub(in crate::view) fn rows(plan: &Plan, step: &Step) -> Vec<Row> {
    let mut rows = Vec::new();
    let mut push = |label, text: String, tone| {
        if !text.is_empty() {
            rows.push(Row { label, text, tone });
        }
    };
    let subject = subject(&step.action);
    push("why", step.why.clone(), Tone::Plain);
    push("before", gates(&step.before, subject), Tone::Plain);
    for (label, text) in details(plan, &step.action) {
        push(label, text, Tone::Plain);
    }
    push("after", gates(&step.after, subject), Tone::Plain);
    let takes = format!("about {}", span(step.estimate));
    if step.undo == Undo::NothingToUndo && step.action.disrupts().is_none() {
        push("takes", format!("{takes}; does not affect running members"), Tone::Faint);
    } else {
        push("undo", undo(step), Tone::Plain);
        push("takes", takes, Tone::Faint);
    }
    rows
}

/// The member that a step changes, if it changes exactly one.
pub(in crate::view) fn subject(action: &Action) -> Option<&MemberName> {
    match action {
        Action::Defragment(action) => Some(&action.member),
        Action::Certificates(_)
        | Action::Compact { .. }
        | Action::DisarmNoSpace { .. }
        | Action::ReplaceTools { .. } => None,
        Action::Member(member) => Some(&member.member),
        Action::CreateMember(create) => Some(&create.member),
        Action::ReplaceData(replace) => Some(&replace.member),
        Action::RepairBinary(repair) => Some(&repair.member),
        Action::Membership(action) => Some(&action.member),
        Action::Backup(_)
        | Action::Stage { .. }
        | Action::Preflight { .. }
        | Action::Prepare { .. }
        | Action::CompareData { .. }
        | Action::FirstWrite(_)
        | Action::DeleteV2Keys { .. }
        | Action::RestoreKeys(_)
        | Action::Auth(_)
        | Action::TakeRaftSnapshots(_)
        | Action::EnableDowngrade(_)
        | Action::CancelDowngrade(_)
        | Action::StartTogether { .. }
        | Action::ReadyData { .. }
        | Action::LayRestored(_)
        | Action::CompareRestored { .. }
        | Action::StopAll { .. }
        | Action::MarkReplacement(_)
        | Action::EndReplacement { .. }
        | Action::Finish { .. } => None,
    }
}

fn details(plan: &Plan, action: &Action) -> Vec<(&'static str, String)> {
    match action {
        Action::Compact { within, .. } => vec![("timeout", format!("{} for each member", span(*within)))],
        Action::Defragment(action) => {
            let transfer = action.hand_over.map(|how| operation(&Operation::HandOver { how }, None));
            let defragment = format!("defragment its database, within {}", span(action.within));
            let hooks = action.hooks.iter().map(|call| ("hook", super::hooks::describe(call)));
            [("does", joined(transfer.into_iter().chain([defragment])))].into_iter().chain(hooks).collect()
        }
        Action::Certificates(action) => super::certificates::details(action),
        Action::DisarmNoSpace { quotas } => {
            vec![("quotas", joined(quotas.iter().map(|(member, quota)| format!("{member} {quota}"))))]
        }
        Action::Stage { version, .. } => {
            plan.releases.iter().filter(|pin| pin.version == *version).map(|pin| ("from", release(pin))).collect()
        }
        Action::Backup(backup) => vec![("verify", backup_check(backup)), ("tools", tools(&backup.tools))],
        Action::Member(member) => {
            let operations = member.operations.iter().map(|one| {
                if *one == Operation::SwapBinary && plan.declared.runtime.uses_images() {
                    return format!("name the image of {} in {}", member.to, member.binary.path);
                }
                let shown = matches!(one, Operation::RewriteSettings) && member.settings.is_some();
                operation(one, Some(member)) + if shown { ", as shown below" } else { "" }
            });
            vec![("does", joined(operations))]
        }
        Action::CreateMember(create) => created(create),
        Action::Membership(action) => membership::details(action),
        Action::LayRestored(action) => staging_rows(action),
        Action::ReplaceData(replace) => vec![("does", joined(replaced(replace)))],
        Action::ReadyData { id, members } => vec![("does", joined(staged_copies(id.as_deref(), members)))],
        Action::Auth(action) => action.changes.iter().map(|change| ("does", change.to_string())).collect(),
        Action::RestoreKeys(restore) => {
            super::keys::changes(restore).into_iter().map(|(_, name, text)| (name, text)).collect()
        }
        Action::DeleteV2Keys { through, .. } => vec![("through", through.to_string())],
        Action::FirstWrite(write) => vec![("clears", write.hazard.clone()), ("timeout", span(write.within))],
        Action::TakeRaftSnapshots(snapshots) => {
            vec![("clears", snapshots.hazard.clone()), ("timeout", span(snapshots.within))]
        }
        Action::EnableDowngrade(order) | Action::CancelDowngrade(order) => {
            let fact = Some(order.fact.clone()).filter(|fact| !fact.is_empty());
            let fact = fact.map(|fact| ("details", format!("quorate explain {fact}")));
            fact.into_iter().chain([("timeout", span(order.within))]).collect()
        }
        Action::Preflight { .. }
        | Action::Prepare { .. }
        | Action::RepairBinary(_)
        | Action::ReplaceTools { .. }
        | Action::CompareData { .. }
        | Action::StartTogether { .. }
        | Action::CompareRestored { .. }
        | Action::StopAll { .. }
        | Action::MarkReplacement(_)
        | Action::EndReplacement { .. }
        | Action::Finish { .. } => Vec::new(),
    }
}

/// Placeholder for the run ID, which is not known at plan time.
pub(super) const RUN_ID_PLACEHOLDER: &str = "RUN";

fn replaced(replace: &ReplaceAction) -> Vec<String> {
    let MemberReplacement { data_dir, wal_dir, binary, .. } = &replace.replacement;
    let id = replace.id.as_deref().unwrap_or(RUN_ID_PLACEHOLDER);
    let mut parts: Vec<String> = [Some(data_dir), wal_dir.as_ref()]
        .into_iter()
        .flatten()
        .map(|dir| format!("move {dir} to {dir}.quorate-replaced-{id} and replace it with {dir}.quorate-in-{id}"))
        .collect();
    parts.extend(
        binary
            .as_ref()
            .map(|binary| format!("install {} at {} (sha256 {})", replace.to, binary.path, binary.new_sha256.short())),
    );
    let files = replace.replacement.settings.iter().flat_map(|change| &change.files);
    parts.extend(files.map(|file| format!("revert {} as shown below", file.path)));
    parts
}

fn staged_copies(id: Option<&str>, members: &BTreeMap<MemberName, MemberReplacement>) -> Vec<String> {
    let id = id.unwrap_or(RUN_ID_PLACEHOLDER);
    let copy = |(name, member): (&MemberName, &MemberReplacement)| {
        let from = member.copy_of.as_ref()?;
        Some(format!("{name}: {} to {}.quorate-in-{id}", from.data, member.data_dir))
    };
    members.iter().filter_map(copy).collect()
}

fn release(pin: &ReleasePin) -> String {
    let archive = pin.archive_sha256.map(|sha| format!(", archive sha256 {}", sha.short()));
    let archive = archive.unwrap_or_else(|| ", a directory".to_owned());
    let binaries = pin.binaries.iter().map(|(name, file)| format!("{name} {} ({})", file.sha256.short(), file.size));
    if let Some((image, digest)) = pin.image().zip(pin.archive_sha256) {
        return format!("{image}, {}, image sha256:{digest}; sha256 of {}", pin.arch, listed(binaries));
    }
    let checked = match (pin.checked.as_str(), pin.archive_sha256) {
        ("pinned", _) => "(pinned in the spec)".to_owned(),
        ("sums", _) => "(matches SHA256SUMS)".to_owned(),
        (_, Some(digest)) => {
            format!("(unverified; pin it with sha256 = {{ \"{}-{}\" = \"{digest}\" }})", pin.version, pin.arch)
        }
        (_, None) => "(unverified)".to_owned(),
    };
    format!("{}, {}{archive} {checked}; sha256 of {}", pin.source, pin.arch, listed(binaries))
}

fn listed(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(", ")
}

fn backup_check(backup: &BackupAction) -> String {
    let by_hash_kv = backup.v3.as_ref().is_some_and(|v3| v3.compare_by_hash_kv);
    match (backup.verify, &backup.v3, by_hash_kv) {
        (Verify::Hash, Some(_), _) => "the checksum that etcd sends; no test restore (verify = \"hash\")".to_owned(),
        (Verify::Hash, None, _) => "the checksum of the copy; no test restore (verify = \"hash\")".to_owned(),
        (Verify::Restore, Some(_), true) => {
            "checksum, then a test restore whose HashKV must match the live cluster".to_owned()
        }
        (Verify::Restore, _, _) => {
            "checksum, then a test restore whose keys must all match the live cluster".to_owned()
        }
    }
}

fn tools(version: &Version) -> String {
    format!("from etcd {version}")
}

fn created(create: &CreateAction) -> Vec<(&'static str, String)> {
    let user = create.user.as_ref().map(|user| format!(", as user {user}")).unwrap_or_default();
    vec![
        ("binary", format!("{} from {}{user}", create.binary_path, create.staged_dir)),
        ("data", format!("{}: must be empty or absent", create.data_dir)),
    ]
}

/// Writes the arguments, one on each line, and the unit file.
fn write_created_files(page: &mut Page, create: &CreateAction) {
    let indent = INDENT + NUMBER;
    let copied = create.spec.copied.as_ref();
    if !create.args.is_empty() && copied.is_none() {
        page.text(indent, Tone::Faint, "arguments");
        for arg in &create.args {
            // Not wrapped, so that it can be copied.
            page.verbatim(indent + FILE, Tone::Plain, &escape(arg));
        }
    }
    if let Some(unit) = &create.unit_file {
        let origin = copied.map(|copied| format!(", copied from {}", copied.from)).unwrap_or_default();
        page.text(
            indent,
            Tone::Faint,
            &format!("{}{origin}", if create.spec.runtime.uses_images() { "manifest" } else { "unit file" }),
        );
        page.verbatim(indent + FILE, Tone::Plain, unit);
    }
    for file in copied.iter().flat_map(|copied| &copied.files) {
        page.text(indent, Tone::Faint, &file.path);
        page.verbatim(indent + FILE, Tone::Plain, &file.text);
    }
}
