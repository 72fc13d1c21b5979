//! Settings of members in a plan: what of them the new version does not accept becomes, where the spec allows it, and what
//! was changed by an earlier run goes back.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::knowledge::{Check, FlagState, Knowledge, Rung};
use crate::observe::inventory::{EtcdFacts, HostFacts, MemberFacts};
use crate::observe::options::Sources;
use crate::observe::settings::{FileEdit, KeptSettings, SettingsChange, SettingsFile};
use crate::plan::checks::config_keys;
use crate::plan::checks::findings::Findings;
use crate::plan::path::target::Way;
use crate::plan::rules::PlanRule;
use crate::plan::survey::{Survey, Surveyed};
use crate::settings::{Rewrite, Wanted, is_as_declared, live, rewrite};
use crate::spec::model::{Cluster, SettingsPolicy};
use crate::units::{MemberName, Sha256, Version};

/// A member as its next start finds it, where that is not what its process was started with.
pub fn at_start(facts: &MemberFacts) -> Cow<'_, MemberFacts> {
    match &facts.next_start {
        None => Cow::Borrowed(facts),
        Some(next) => {
            Cow::Owned(MemberFacts { options: next.options.clone(), args: next.args.clone(), ..facts.clone() })
        }
    }
}

/// What the settings of a member that is not done become for the way's end.
pub fn proposed(cluster: &Cluster, way: &Way, member: &Surveyed<'_>, knowledge: &Knowledge) -> Option<Rewrite> {
    let facts = member.facts().filter(|_| way.left.contains(&member.view.name))?;
    let runs = member.etcd().map(|etcd| &etcd.server_version);
    let mut set = if way.goes_down() {
        way.rung(knowledge).map(|rung| to_bear(rung, &way.to, knowledge)).unwrap_or_default()
    } else {
        to_set(member.etcd(), &way.to, knowledge)
    };
    let stay_on = knowledge.config_rules(&way.to).filter_map(|rule| config_keys::goes_off(rule, facts, &way.from));
    let stay_on = stay_on.filter(|option| !cluster.settings.contains_key(*option));
    set.extend(stay_on.map(|option| (option.to_owned(), "true".to_owned())));
    let wanted = Wanted { set, declared: declared(cluster, &way.to, knowledge) };
    let rewritten = rewrite(&at_start(facts), (runs, &way.to), &wanted, knowledge);
    Some(crate::plan::checks::architecture::with_variable(rewritten, member, &way.to, knowledge))
}

/// Options that the spec declares, as far as a version knows them: on a climb others come later.
pub fn declared(cluster: &Cluster, to: &Version, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let may_be_set = |name: &str| knowledge.has_flag(name, to) && !is_place(name);
    let known = cluster.settings.iter().filter(|(name, _)| may_be_set(name));
    known.map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// Whether a member runs with other options than those that the spec declares.
pub fn differ(cluster: &Cluster, facts: &MemberFacts, knowledge: &Knowledge) -> bool {
    let differs = |(name, value): (&String, &String)| !is_as_declared(name, live(facts, name, knowledge), value);
    declared(cluster, &cluster.version, knowledge).iter().any(differs)
}

/// Whether an option says where data lies: what is there does not move with it.
pub fn is_place(option: &str) -> bool {
    option == "wal-dir"
}

/// Tells of members that run with other options than are declared, and are not restarted for them by this plan.
pub fn tell_who_is_left(
    cluster: &Cluster,
    members: &[Surveyed<'_>],
    is_left: impl Fn(&Surveyed<'_>) -> bool,
    knowledge: &Knowledge,
    findings: &mut Findings,
) {
    let differs = |member: &&Surveyed<'_>| member.facts().is_some_and(|facts| differ(cluster, facts, knowledge));
    if cluster.rollout.settings == SettingsPolicy::Keep {
        return;
    }
    for member in members.iter().filter(|member| is_left(member)).filter(differs) {
        let text = format!(
            "{} does not have all options that the spec declares: `quorate apply`, once more after this, restarts it with them",
            member.view.name
        );
        findings.warn(PlanRule::SettingsAsDeclared, Some(&member.view.name), text, None);
    }
}

/// Of the options that the spec declares, those that quorate cannot set for a member, each with the reason.
pub fn beyond_reach(cluster: &Cluster, member: &Surveyed<'_>, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let Some(facts) = member.facts().filter(|facts| differ(cluster, facts, knowledge)) else { return BTreeMap::new() };
    let wanted = Wanted { declared: declared(cluster, &cluster.version, knowledge), ..Wanted::default() };
    let runs = member.etcd().map(|etcd| &etcd.server_version);
    let rewrite = rewrite(&at_start(facts), (runs, &cluster.version), &wanted, knowledge);
    let unfit = rewrite.unfit.into_iter().filter(|unfit| wanted.declared.contains_key(&unfit.option));
    unfit.map(|unfit| (unfit.option, unfit.why)).collect()
}

/// What lets an older binary start where the cluster was at the higher end of the rung. A release that lacks it has no way there,
/// and is refused for that.
pub fn to_bear(rung: &Rung, to: &Version, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let option = rung.borne_by().filter(|option| knowledge.has_flag(option, to));
    option.map(|option| (option.to_owned(), "true".to_owned())).into_iter().collect()
}

/// Options that the rung demands of whoever holds keys of the v2 API.
pub fn to_set(etcd: Option<&EtcdFacts>, to: &Version, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let Some(etcd) = etcd.filter(|etcd| etcd.v2_keys.is_some_and(|keys| keys > 0)) else { return BTreeMap::new() };
    let rung = knowledge.rung(etcd.server_version.minor(), to.minor());
    let demands = rung.into_iter().flat_map(|rung| rung.requirements_for(to));
    let option = |check: &Check| match check {
        Check::V2UsersSetOption { option } => Some((option.clone(), "true".to_owned())),
        _ => None,
    };
    demands.filter_map(|requirement| option(&requirement.check)).collect()
}

/// What a member is started with next, after what the spec allows to be rewritten.
pub fn after<'a>(
    cluster: &Cluster,
    way: &Way,
    member: &Surveyed<'a>,
    knowledge: &Knowledge,
) -> Option<Cow<'a, MemberFacts>> {
    let facts = at_start(member.facts()?);
    let proposed = match cluster.rollout.settings {
        SettingsPolicy::Keep => None,
        SettingsPolicy::Rewrite => proposed(cluster, way, member, knowledge),
    };
    Some(proposed.map_or(facts, |rewrite| Cow::Owned(rewrite.after)))
}

/// The same, where the spec allows it and there is something to change.
pub fn change(cluster: &Cluster, way: &Way, member: &Surveyed<'_>, knowledge: &Knowledge) -> Option<SettingsChange> {
    match cluster.rollout.settings {
        SettingsPolicy::Keep => None,
        SettingsPolicy::Rewrite => proposed(cluster, way, member, knowledge)?.change,
    }
}

/// The way back to what a member had with an older version, as far as its files are what was written then or since. A file that
/// somebody else has changed since is left alone: whether the older version accepts it, its own parser says.
pub fn back(member: &Surveyed<'_>, to: &Version) -> Option<SettingsChange> {
    let (facts, host) = (member.facts()?, member.host()?);
    let kept = kept_of(member, host);
    let found: Vec<_> = facts.files.iter().filter_map(|file| before_leaving(to, file, &kept)).collect();
    let args = found.iter().map(|(_, note)| *note).min_by_key(|note| &note.run)?.args_before.clone();
    let files = found.into_iter().map(|(edit, _)| edit).collect();
    Some(SettingsChange { files, args_before: at_start(facts).args.clone(), args })
}

/// What a member that is down needs to start on a binary which is not the declared one: a run was cut off between its binary and its files.
/// They go back to what they were with that binary, or, where it never had it, on to what that takes. Files that do as they are stay: of
/// what an earlier climb wrote, all may have held for the older version as well, and have served there since.
pub fn to_start(
    cluster: &Cluster,
    (member, survey): (&Surveyed<'_>, &Survey<'_>),
    version: &Version,
    knowledge: &Knowledge,
) -> Option<SettingsChange> {
    let back = back(member, version);
    let above = knowledge.next_minor(version.minor()).and_then(|next| knowledge.rung(version.minor(), next));
    let mut set = above.map(|rung| to_bear(rung, version, knowledge)).unwrap_or_default();
    // Only a cluster that has come down needs it: then this member had it, or others have.
    set.retain(|option, _| {
        back.iter().flat_map(SettingsChange::diff).any(|line| line.to_lowercase().replace('_', "-").contains(option))
            || survey.members.iter().filter_map(Surveyed::facts).any(|facts| facts.option(option).is_some())
    });
    let fitted = rewrite(&at_start(member.facts()?), (None, version), &Wanted { set, ..Wanted::default() }, knowledge);
    if fitted.change.is_none() && fitted.unfit.is_empty() {
        return None;
    }
    back.or(fitted.change.filter(|_| cluster.rollout.settings == SettingsPolicy::Rewrite))
}

/// `change`, which was made for the files as they are, for what they are once `first` has brought their member up.
pub fn following(
    facts: &MemberFacts,
    first: &SettingsChange,
    change: Option<SettingsChange>,
) -> Option<SettingsChange> {
    let mut whole = first.reversed();
    let Some(change) = change else { return Some(whole) };
    for edit in change.files {
        let Some(undone) = whole.files.iter_mut().find(|undone| undone.path == edit.path) else {
            whole.files.push(edit);
            continue;
        };
        let now = facts.files.iter().find(|file| file.path == edit.path).map_or("", |file| &file.text);
        let between = SettingsFile { path: edit.path.clone(), kind: edit.kind, text: undone.reversed().apply(now)? };
        *undone = FileEdit::of(&between, &edit.apply(now)?).ok()?;
    }
    whole.files.retain(|edit| edit.before != edit.after);
    (!whole.files.is_empty()).then_some(SettingsChange { args: change.args, ..whole })
}

/// Back over one change after the other to what a file was when its member last ran that version.
fn before_leaving<'k>(
    version: &Version,
    file: &SettingsFile,
    kept: &[&'k KeptSettings],
) -> Option<(FileEdit, &'k KeptSettings)> {
    let leaves = |note: &KeptSettings| note.version == *version && !note.binary_stayed;
    let mut notes: Vec<&KeptSettings> = kept.iter().copied().filter(|note| note.edit.path == file.path).collect();
    let (mut text, mut first) = (file.text.clone(), None);
    while !first.is_some_and(leaves) {
        let sha256 = Sha256::of(text.as_bytes());
        let Some(place) = notes.iter().position(|note| note.edit.after == sha256) else { break };
        let note = notes.remove(place);
        if note.version < *version || (note.version == *version && note.binary_stayed) {
            break;
        }
        // A note came from a host: what it says must lead from what was read to what it says.
        text = note.edit.reversed().apply(&text)?;
        first = Some(note);
    }
    let first = first.filter(|_| text != file.text)?;
    // Somebody else has changed it in between.
    if !leaves(first) && notes.iter().any(|note| leaves(note)) {
        return None;
    }
    // A drop-in of quorate's own looks like any other; the note tells which it is.
    Some((FileEdit { kind: first.edit.kind, ..FileEdit::of(file, &text).ok()? }, first))
}

/// What earlier runs have changed of a member, the newest first: ids of runs sort by time.
fn kept_of<'k>(member: &Surveyed<'_>, host: &'k HostFacts) -> Vec<&'k KeptSettings> {
    let mut kept: Vec<&KeptSettings> =
        host.kept_settings.iter().filter(|kept| kept.member == member.view.name).collect();
    kept.sort_by(|one, other| other.run.cmp(&one.run));
    kept
}

/// What an earlier run has changed of a member that keeps its binary: it goes back where that does not start with it. Not to
/// arguments that this version does not take.
pub fn written_alone(member: &Surveyed<'_>, version: &Version, knowledge: &Knowledge) -> Option<SettingsChange> {
    let ends = |name: &String| matches!(knowledge.flag_state(name, version), FlagState::Absent { .. });
    let fits = |args: &[String]| {
        let sources = Sources { args: args.to_vec(), environment: Vec::new() };
        !sources.options(None, knowledge).iter().any(|option| ends(&option.name))
    };
    let (facts, host) = (member.facts()?, member.host()?);
    let mut kept = kept_of(member, host);
    kept.retain(|kept| kept.binary_stayed && kept.version == *version && fits(&kept.args_before));
    let of_file = |file: &SettingsFile| {
        let sha256 = file.sha256();
        let is_it = |kept: &&&KeptSettings| kept.edit.path == file.path && kept.edit.after == sha256;
        let kept = kept.iter().find(is_it)?;
        kept.edit.reversed().apply(&file.text)?;
        Some(*kept)
    };
    let found: Vec<&KeptSettings> = facts.files.iter().filter_map(of_file).collect();
    let args_before = found.first()?.args_before.clone();
    let files = found.iter().map(|kept| kept.edit.clone()).collect();
    Some(SettingsChange { files, args_before, args: at_start(facts).args.clone() })
}

/// `change`, and with it what an earlier run has written already: all of it goes back when the binary of `old` does.
pub fn with_written_before(
    member: &Surveyed<'_>,
    old: &Version,
    change: Option<SettingsChange>,
) -> Option<SettingsChange> {
    let Some(written) = back(member, old).map(|back| back.reversed()) else { return change };
    let Some(change) = change else { return Some(written) };
    let is_changed = |file: &FileEdit| change.files.iter().any(|other| other.path == file.path);
    let mut files: Vec<FileEdit> = written.files.into_iter().filter(|file| !is_changed(file)).collect();
    files.extend(change.files);
    Some(SettingsChange { files, args_before: written.args_before, args: change.args })
}

/// The name of a file that is kept, beside the binary that it belonged to.
pub fn kept_name(member: &MemberName, edit: &FileEdit) -> String {
    // New drop-ins were all empty before, so only their paths tell them apart.
    let identity = if edit.before == Sha256::of(b"") { Sha256::of(edit.path.as_bytes()) } else { edit.before };
    let digest: String = identity.to_string().chars().take(16).collect();
    format!("settings.{member}.{digest}")
}
