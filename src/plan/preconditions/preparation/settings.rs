//! Plans changes to members' settings: rewriting options that the new version rejects, if the spec allows it, and
//! reverting an earlier run's changes.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::diff::options;
use crate::erased::{CollectMap as _, Order as _};
use crate::facts::inventory::{EtcdFacts, HostFacts, MemberFacts, MemberView, OptionSource};
use crate::facts::settings::{FileEdit, KeptSettings, SettingsChange, SettingsFile};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::formats::options::Sources;
use crate::knowledge::{Check, ConfigRule, ConfigRuleKind, FlagState, Knowledge, Rung};
use crate::plan::base::findings::Findings;
use crate::plan::base::transition::Transition;
use crate::plan::rules::PlanRule;
use crate::settings::revert::{Reverter, change_between};
use crate::settings::{RequiredOptions, Rewrite, rewrite};
use crate::spec::model::{Cluster, SettingsPolicy};
use crate::units::{MemberName, Problem, Sha256, Version, fix, quorate};

/// Returns the member's facts with the options of its next start, if those differ from the running ones.
pub fn at_start(facts: &MemberFacts) -> Cow<'_, MemberFacts> {
    match &facts.next_start {
        None => Cow::Borrowed(facts),
        Some(next) => {
            Cow::Owned(MemberFacts { options: next.options.clone(), args: next.args.clone(), ..facts.clone() })
        }
    }
}

/// Returns the settings rewrite for the target version, for a member that still has to change.
pub fn proposed(
    cluster: &Cluster,
    path: &Transition,
    member: &SurveyedMember<'_>,
    knowledge: &Knowledge,
) -> Option<Rewrite> {
    let facts = member.facts()?;
    if !path.left.contains(&member.view.name) {
        return None;
    }
    let running = member.etcd().map(|etcd| &etcd.server_version);
    let mut set = if path.is_downgrade() {
        path.rung(knowledge).map(|rung| downgrade_options(rung, &path.to, knowledge)).unwrap_or_default()
    } else {
        required_options(member.etcd(), &path.to, knowledge)
    };
    let stay_on = knowledge.config_rules(&path.to).filter_map(|rule| option_turned_off(rule, facts, &path.from));
    let stay_on = stay_on.filter(|option| !cluster.settings.contains_key(*option));
    set.extend(stay_on.map(|option| (option.to_owned(), "true".to_owned())));
    let wanted = RequiredOptions { set, declared: declared(cluster, &path.to, knowledge) };
    let current = at_start(facts);
    let mut rewritten = rewrite(&current, (running, &path.to), &wanted, knowledge);
    if let Some(reverted) = reverted(cluster, member.view, knowledge) {
        let both = rewrite(&reverted, (running, &path.to), &wanted, knowledge);
        if let Ok(change) = change_between(&current, &both.after) {
            rewritten = Rewrite { change, ..both };
        }
    }
    Some(super::architecture::with_variable(rewritten, member, &path.to, knowledge))
}

/// Returns the facts of the member's next start without its manual changes, if `apply` edits any. That comes before the
/// rewrite for another version, because the earlier values have the names of the version that it runs.
pub fn reverted(cluster: &Cluster, view: &MemberView, knowledge: &Knowledge) -> Option<MemberFacts> {
    let host = view.host.known().filter(|host| host.vitals.reverts.edits_files())?;
    let facts = host.member.as_ref()?;
    let version = view.etcd.known().map(|etcd| &etcd.server_version).or(facts.binary.version.as_ref())?;
    let reverter = Reverter { cluster, name: &view.name, host, version, knowledge };
    Some(reverter.apply(&at_start(facts), &host.vitals.reverts))
}

/// Returns the declared options that version `to` recognizes. In a multi-version upgrade, the others are set on a later
/// leg.
pub fn declared(cluster: &Cluster, to: &Version, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let may_be_set = |name: &str| knowledge.has_flag(name, to) && !is_data_location(name);
    let known = cluster.settings.iter().filter(|(name, _)| may_be_set(name));
    known.map(|(name, value)| (name.clone(), value.clone())).collect_map()
}

/// Gives options these values, for a member that stays at `version`.
pub(in crate::plan) fn set_options(
    facts: &MemberFacts,
    version: &Version,
    declared: BTreeMap<String, String>,
    knowledge: &Knowledge,
) -> Rewrite {
    rewrite(facts, (Some(version), version), &RequiredOptions { declared, ..RequiredOptions::default() }, knowledge)
}

/// Returns whether a member's options differ from the declared ones.
pub fn differ(cluster: &Cluster, facts: &MemberFacts, knowledge: &Knowledge) -> bool {
    let differs = |(name, value): (&String, &String)| options::differs(facts, name, value, knowledge);
    declared(cluster, &cluster.version, knowledge).iter().any(differs)
}

/// Returns whether the option sets a data location. It changes only in the stage that moves the data.
pub fn is_data_location(option: &str) -> bool {
    option == "wal-dir"
}

/// Warns about members whose options differ from the declared ones and that this plan does not restart.
pub fn warn_not_restarted(
    cluster: &Cluster,
    members: &[SurveyedMember<'_>],
    is_left: impl Fn(&SurveyedMember<'_>) -> bool,
    knowledge: &Knowledge,
    findings: &mut Findings,
) {
    let differs = |member: &&SurveyedMember<'_>| member.facts().is_some_and(|facts| differ(cluster, facts, knowledge));
    if cluster.rollout.settings == SettingsPolicy::Keep {
        return;
    }
    for member in members.iter().filter(|member| is_left(member)).filter(differs) {
        let text = Problem::observed("it lacks some of the declared options").fix(fix!(
            "Run ",
            quorate!("apply"),
            " again after this run to restart it with them"
        ));
        findings.rule(PlanRule::SettingsAsDeclared).member(member.view).warn(text);
    }
}

/// Returns the declared options that quorate cannot set for a member, each with the reason.
pub fn unsettable_options(
    cluster: &Cluster,
    member: &SurveyedMember<'_>,
    knowledge: &Knowledge,
) -> BTreeMap<String, String> {
    let Some(facts) = member.facts().filter(|facts| differ(cluster, facts, knowledge)) else { return BTreeMap::new() };
    let wanted =
        RequiredOptions { declared: declared(cluster, &cluster.version, knowledge), ..RequiredOptions::default() };
    let running = member.etcd().map(|etcd| &etcd.server_version);
    let rewrite = rewrite(&at_start(facts), (running, &cluster.version), &wanted, knowledge);
    let unfit = rewrite.unfit.into_iter().filter(|unfit| wanted.declared.contains_key(&unfit.option));
    unfit.map(|unfit| (unfit.option, unfit.why)).collect_map()
}

/// Returns the option that lets an older binary start in a cluster at the rung's higher version. A downgrade to a
/// release that lacks it is refused elsewhere.
pub fn downgrade_options(rung: &Rung, to: &Version, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let option = rung.compatibility_option().filter(|option| knowledge.has_flag(option, to));
    option.map(|option| (option.to_owned(), "true".to_owned())).into_iter().collect_map()
}

/// Returns the options that the rung requires if the cluster has v2 keys.
pub fn required_options(etcd: Option<&EtcdFacts>, to: &Version, knowledge: &Knowledge) -> BTreeMap<String, String> {
    let Some(etcd) = etcd.filter(|etcd| etcd.v2_keys.is_some_and(|keys| keys > 0)) else { return BTreeMap::new() };
    let rung = knowledge.rung(etcd.server_version.minor(), to.minor());
    let requirements = rung.into_iter().flat_map(|rung| rung.requirements_for(to));
    let option = |check: &Check| match check {
        Check::V2UsersSetOption { option } => Some((option.clone(), "true".to_owned())),
        _ => None,
    };
    requirements.filter_map(|requirement| option(&requirement.check)).collect_map()
}

/// Returns the member's facts for its next start, after any rewrite that the spec allows.
pub fn after<'a>(
    cluster: &Cluster,
    path: &Transition,
    member: &SurveyedMember<'a>,
    knowledge: &Knowledge,
) -> Option<Cow<'a, MemberFacts>> {
    let facts = at_start(member.facts()?);
    let proposed = match cluster.rollout.settings {
        SettingsPolicy::Keep => None,
        SettingsPolicy::Rewrite => proposed(cluster, path, member, knowledge),
    };
    Some(proposed.map_or(facts, |rewrite| Cow::Owned(rewrite.after)))
}

/// Returns the settings change for the member, if the spec allows one and any is needed.
pub fn change(
    cluster: &Cluster,
    path: &Transition,
    member: &SurveyedMember<'_>,
    knowledge: &Knowledge,
) -> Option<SettingsChange> {
    match cluster.rollout.settings {
        SettingsPolicy::Keep => None,
        SettingsPolicy::Rewrite => proposed(cluster, path, member, knowledge)?.change,
    }
}

/// Returns the change that restores the settings that a member had under version `to`, unless that would also undo a change
/// that had nothing to do with the version.
pub fn rollback_change(member: &SurveyedMember<'_>, to: &Version) -> Option<SettingsChange> {
    let earlier = files_under(member, to)?;
    (!earlier.undoes_other_changes).then_some(earlier.change)
}

/// A member's files as they were under an earlier version.
pub(in crate::plan) struct EarlierFiles {
    /// From today's files to those.
    pub change: SettingsChange,
    /// A run that kept the version has edited them since, for example for TLS or a move of the data.
    pub undoes_other_changes: bool,
}

/// Only files that still match what quorate wrote count. A file that the user has edited since is left alone.
pub(in crate::plan) fn files_under(member: &SurveyedMember<'_>, version: &Version) -> Option<EarlierFiles> {
    let facts = member.facts()?;
    let host = member.host()?;
    let kept = recorded_changes(member, host);
    let installed = facts.binary.version.as_ref();
    let found: Vec<_> =
        facts.files.iter().filter_map(|file| content_under_version(version, installed, file, &kept)).collect();
    let args = found.iter().map(|reversal| reversal.oldest).min_by_key(|note| &note.run)?.args_before.clone();
    let undoes_other_changes = found.iter().any(|reversal| reversal.undoes_other_changes);
    let files = found.into_iter().map(|reversal| reversal.edit).collect();
    let change = SettingsChange { files, args_before: at_start(facts).args.clone(), args };
    Some(EarlierFiles { change, undoes_other_changes })
}

/// Returns the settings change that a stopped member needs to start on a binary other than the declared one, after a
/// run was interrupted between swapping the binary and rewriting the files. The files are restored to their state under
/// that binary or, if the member never ran it, rewritten for it. Files that already work are left alone, because what
/// an earlier upgrade wrote may be valid for the older version too and in use since.
pub fn to_start(
    cluster: &Cluster,
    member: &SurveyedMember<'_>,
    survey: &Survey<'_>,
    version: &Version,
    knowledge: &Knowledge,
) -> Option<SettingsChange> {
    let reverted = rollback_change(member, version);
    let above = knowledge.next_minor(version.minor()).and_then(|next| knowledge.rung(version.minor(), next));
    let mut set = above.map(|rung| downgrade_options(rung, version, knowledge)).unwrap_or_default();
    // Only a downgraded cluster needs the option. In that case this member had it, or other members have it.
    set.retain(|option, _| {
        reverted
            .iter()
            .flat_map(SettingsChange::diff)
            .any(|line| line.to_lowercase().replace('_', "-").contains(option))
            || survey.members.iter().filter_map(SurveyedMember::facts).any(|facts| facts.option(option).is_some())
    });
    let wanted = RequiredOptions { set, ..RequiredOptions::default() };
    let fitted = rewrite(&at_start(member.facts()?), (None, version), &wanted, knowledge);
    if fitted.change.is_none() && fitted.unfit.is_empty() {
        return None;
    }
    if cluster.rollout.settings != SettingsPolicy::Rewrite {
        return reverted;
    }
    reverted.or(fitted.change)
}

/// Rebases `change`, which was computed for the current files, onto the files as they are after `first` has been
/// applied.
pub fn rebase_change(
    facts: &MemberFacts,
    first: &SettingsChange,
    change: Option<SettingsChange>,
) -> Option<SettingsChange> {
    let mut combined = first.reversed();
    let Some(change) = change else { return Some(combined) };
    for edit in change.files {
        let Some(undone) = combined.files.iter_mut().find(|undone| undone.path == edit.path) else {
            combined.files.push(edit);
            continue;
        };
        let now = facts.files.iter().find(|file| file.path == edit.path).map_or("", |file| &file.text);
        let between = SettingsFile { path: edit.path.clone(), kind: edit.kind, text: undone.reversed().apply(now)? };
        *undone = FileEdit::between(&between, &edit.apply(now)?).ok()?;
    }
    combined.files.retain(|edit| edit.before != edit.after);
    (!combined.files.is_empty()).then_some(SettingsChange { args: change.args, ..combined })
}

/// The edit that gives a file an earlier content.
struct Reversal<'k> {
    edit: FileEdit,
    /// The oldest of the changes that it undoes.
    oldest: &'k KeptSettings,
    undoes_other_changes: bool,
}

/// Walks back through the recorded edits to the file's content when its member last ran `version`.
fn content_under_version<'k>(
    version: &Version,
    installed: Option<&'k Version>,
    file: &SettingsFile,
    kept: &[&'k KeptSettings],
) -> Option<Reversal<'k>> {
    let left_version = |note: &KeptSettings| note.version == *version && !note.binary_stayed;
    let mut notes: Vec<&KeptSettings> = kept.iter().copied().filter(|note| note.edit.path == file.path).collect();
    let mut text = file.text.clone();
    let mut first = None;
    let mut undoes_other_changes = false;
    let mut later_version = installed;
    let mut gone_back_from = None;
    while !first.is_some_and(left_version) {
        let sha256 = Sha256::of(text.as_bytes());
        let Some(index) = notes.iter().position(|note| note.edit.after == sha256) else { break };
        let note = notes.remove(index);
        if note.version < *version || (note.version == *version && note.binary_stayed) {
            break;
        }
        // An edit that came with a version which is no newer than the previous one is that of a way back.
        if !note.binary_stayed && later_version.is_some_and(|later| *later <= note.version) {
            gone_back_from = Some(&note.version);
        }
        later_version = Some(&note.version);
        // The record comes from a host, so its edit must apply cleanly to the content that was read.
        text = note.edit.reversed().apply(&text)?;
        first = Some(note);
        undoes_other_changes |= note.binary_stayed;
    }
    if text == file.text {
        return None;
    }
    let first = first?;
    // The records end before the upgrade that the way back has undone, so this is content of the newer version.
    if !left_version(first) && gone_back_from.is_some_and(|newer| first.version >= *newer) {
        return None;
    }
    // The user edited the file in between.
    if !left_version(first) && notes.iter().any(|note| left_version(note)) {
        return None;
    }
    // A drop-in that quorate created looks like any other, so take the kind from the record.
    let edit = FileEdit { kind: first.edit.kind, ..FileEdit::between(file, &text).ok()? };
    Some(Reversal { edit, oldest: first, undoes_other_changes })
}

/// Returns the recorded settings changes of a member, newest first. Run IDs sort by time.
fn recorded_changes<'k>(member: &SurveyedMember<'_>, host: &'k HostFacts) -> Vec<&'k KeptSettings> {
    let mut kept: Vec<&KeptSettings> =
        host.kept_settings.iter().filter(|kept| kept.member == member.view.name).collect();
    kept.order_by(|one, other| other.run.cmp(&one.run));
    kept
}

/// Returns the settings change that an earlier run made without changing the binary, so that it can be reverted if the
/// member fails to start. Skips changes whose old arguments `version` rejects.
pub fn recorded_options_change(
    member: &SurveyedMember<'_>,
    version: &Version,
    knowledge: &Knowledge,
) -> Option<SettingsChange> {
    let is_rejected = |name: &String| matches!(knowledge.flag_state(name, version), FlagState::Absent { .. });
    let accepts_args = |args: &[String]| {
        let sources = Sources { args: args.to_vec(), environment: Vec::new() };
        !sources.options(None, knowledge).iter().any(|option| is_rejected(&option.name))
    };
    let facts = member.facts()?;
    let host = member.host()?;
    let mut kept = recorded_changes(member, host);
    kept.retain(|kept| kept.binary_stayed && kept.version == *version && accepts_args(&kept.args_before));
    let record_for = |file: &SettingsFile| {
        let sha256 = file.sha256();
        let is_match = |kept: &&&KeptSettings| kept.edit.path == file.path && kept.edit.after == sha256;
        let kept = kept.iter().find(is_match)?;
        kept.edit.reversed().apply(&file.text)?;
        Some(*kept)
    };
    let found: Vec<&KeptSettings> = facts.files.iter().filter_map(record_for).collect();
    let args_before = found.first()?.args_before.clone();
    let files = found.iter().map(|kept| kept.edit.clone()).collect();
    Some(SettingsChange { files, args_before, args: at_start(facts).args.clone() })
}

/// Merges `change` with what an earlier run already wrote, so that rolling back to `old` reverts both.
pub fn with_earlier_changes(
    member: &SurveyedMember<'_>,
    old: &Version,
    change: Option<SettingsChange>,
) -> Option<SettingsChange> {
    let Some(written) = rollback_change(member, old).map(|back| back.reversed()) else { return change };
    let Some(change) = change else { return Some(written) };
    let is_changed = |file: &FileEdit| change.files.iter().any(|other| other.path == file.path);
    let mut files: Vec<FileEdit> = written.files.into_iter().filter(|file| !is_changed(file)).collect();
    files.extend(change.files);
    Some(SettingsChange { files, args_before: written.args_before, args: change.args })
}

/// Returns the name under which a settings file is kept, next to the binary that it belonged to.
pub fn kept_name(member: &MemberName, edit: &FileEdit) -> String {
    // New drop-ins were all empty before, so only their paths distinguish them.
    let identity = if edit.before == Sha256::of(b"") { Sha256::of(edit.path.as_bytes()) } else { edit.before };
    let digest: String = identity.to_string().chars().take(16).collect();
    format!("settings.{member}.{digest}")
}

/// Returns the option that a rule of the target version turns off, if the member has it on under `from`.
pub fn option_turned_off<'r>(rule: &'r ConfigRule, facts: &MemberFacts, from: &Version) -> Option<&'r str> {
    let ConfigRuleKind::OffInConfigFile { option } = &rule.rule else { return None };
    let is_named = facts.options.iter().any(|entry| {
        entry.name == *option
            && matches!(&entry.source, OptionSource::ConfigFile { yaml_type, .. } if yaml_type != "null")
    });
    (facts.config_file.is_some() && !is_named && !rule.versions.contains(from)).then_some(option)
}
