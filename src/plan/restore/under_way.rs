//! Under way: what an earlier run of a restore left on the hosts, as their notes say it; and what the note will say.

use std::collections::{BTreeMap, BTreeSet};

use crate::knowledge::RestoreMeans;
use crate::plan::checks::anew;
use crate::plan::checks::findings::{Findings, Words};
use crate::plan::model::{
    BinaryChange, CreateAction, MemberReplacement, REPLACEMENT_FORMAT, Replacement, ReplacementKind, ReplacementPhase,
    RestoreMember, RestoreSource,
};
use crate::plan::replacing::{Notes, has_run_since, notes, noun, refuse_wrong, why_touched};
use crate::plan::restore::{Begin, RestoreInput, version_there};
use crate::plan::rules::PlanRule;
use crate::plan::steps::settings;
use crate::plan::survey::Survey;
use crate::units::{MemberName, shell_word};

/// The restore that is to be finished, if one is.
pub(super) fn find(from: &RestoreInput<'_>, findings: &mut Findings) -> Option<Replacement> {
    if from.begin == Begin::Anew {
        return None;
    }
    let note = match notes(from.input.inventory) {
        Notes::None => return None,
        Notes::Wrong(why) => {
            refuse_wrong(&why, findings);
            return None;
        }
        Notes::One(note) => *note,
    };
    let to = &from.input.cluster.version;
    if note.kind == ReplacementKind::Restore && note.source == from.backup.id && note.to == *to {
        if let Some(asked) = from.backup.bump_revision.filter(|asked| note.bump_revision != Some(*asked)) {
            refuse_other_bump(&note, asked, findings);
        }
        return Some(note);
    }
    findings.refuse(
        PlanRule::ReplacementUnderWay,
        None,
        Words {
            seen: format!(
                "{} of {} to {} is under way, begun by run {}",
                noun(&note),
                note.source,
                note.to,
                note.id.as_deref().unwrap_or("?")
            ),
            must: format!("what was begun is finished before a restore of {} to {to}", from.backup.id),
            fix: format!(
                "finish it (`{}`, with version = \"{}\" declared), or give it up: `quorate restore {} {}` moves aside whatever is there",
                note.command(),
                note.to,
                start_over_options(from.backup.bump_revision),
                argument(from.backup)
            ),
        },
        None,
    );
    None
}

/// Some members may already hold data with the bump that the restore began with.
fn refuse_other_bump(note: &Replacement, asked: u64, findings: &mut Findings) {
    let begun = match note.bump_revision {
        Some(bump) => format!("with -bump-revision={bump}"),
        None => "without -bump-revision".to_owned(),
    };
    let command = note.command();
    findings.refuse(
        PlanRule::ReplacementUnderWay,
        None,
        Words {
            seen: format!("the interrupted restore of {} began {begun}", note.source),
            must: "all members are restored to the same revision".to_owned(),
            fix: format!("finish it with `{command}`, or start over with `{command} -anew -bump-revision={asked}`"),
        },
        None,
    );
}

/// How a command names the backup. A snapshot file has no id until a run has recorded it.
fn argument(backup: &RestoreSource) -> String {
    match backup.snapshot_file {
        Some(_) => shell_word(&backup.path.display().to_string()),
        None => backup.id.clone(),
    }
}

/// `-anew`, and the bump that starting over should keep.
fn start_over_options(bump: Option<u64>) -> String {
    bump.map_or_else(|| "-anew".to_owned(), |bump| format!("-anew -bump-revision={bump}"))
}

/// As far as it is by the data itself. Where the restored data is in place on all hosts, and not all were told so, nothing is replaced
/// again: members that were started since may have taken in writes. Where it is on some, and these may have, somebody has to say that
/// it is to be lost.
pub(super) fn as_it_is(note: Replacement, survey: &Survey<'_>, findings: &mut Findings) -> Replacement {
    if !replaces(&note) {
        return note;
    }
    let has_it = |name: &MemberName| {
        let data = survey.member(name).and_then(|member| member.facts()).map(|facts| &facts.data_dir);
        let is_it = |run: &String| note.id.as_ref() == Some(run);
        // What lies ready still takes the place of whatever its host has started there on nothing.
        data.is_some_and(|data| {
            data.has_member && data.set_aside.iter().any(is_it) && !data.laid_ready.iter().any(is_it)
        })
    };
    let has_binary = |name: &MemberName| {
        let facts = survey.member(name).and_then(|member| member.facts());
        facts.is_some_and(|facts| facts.binary.version.as_ref() == Some(&note.to))
    };
    if note.members.keys().all(|name| has_it(name) && has_binary(name)) {
        return Replacement { phase: ReplacementPhase::Starting, ..note };
    }
    let served = note.members.keys().filter(|name| has_it(name) && has_run_since(survey, name)).count();
    if served > note.members.len() / 2 {
        findings.refuse(
            PlanRule::ServedMeanwhile,
            None,
            Words {
                seen: format!(
                    "{served} members were started on their restored data after run {} was cut off, and may have taken in writes since",
                    note.id.as_deref().unwrap_or("?")
                ),
                must: "what was acknowledged is given up only by somebody who says so".to_owned(),
                fix: format!(
                    "`{} {}` restores all members again: what was written since is lost, and stays in the data that is moved aside",
                    note.command(),
                    start_over_options(note.bump_revision)
                ),
            },
            None,
        );
    }
    note
}

/// Whether data is still to be put in place. Later, members are only started: all hold the same, so it is no matter which
/// of them have served already.
pub(super) fn replaces(note: &Replacement) -> bool {
    match note.phase {
        ReplacementPhase::Replacing => true,
        ReplacementPhase::Starting | ReplacementPhase::Joining => false,
    }
}

/// A note came from a host: its paths are only used where they are those that were seen, or would be made.
pub(super) fn check(
    note: &Replacement,
    from: &RestoreInput<'_>,
    survey: &Survey<'_>,
    (members, to_make): (&BTreeMap<MemberName, RestoreMember>, &[CreateAction]),
    findings: &mut Findings,
) {
    let before = findings.refusals.len();
    anew::disks_still_there(survey, note, findings);
    if !replaces(note) && findings.refusals.len() == before {
        anew::replaced_data_there(survey, note, findings);
        if let Some(made) = to_make.first() {
            lost_while_starting(made, from.backup, findings);
        }
    }
    let mut wrong = Vec::new();
    if !note.members.keys().eq(survey.members.iter().map(|member| &member.view.name).collect::<BTreeSet<_>>()) {
        wrong.push("the note speaks of other members than the spec declares".to_owned());
    }
    for (name, noted) in &note.members {
        // Of one that could not be looked at, a refusal tells already.
        let Some(seen) = members.get(name) else { continue };
        if noted.data_dir != seen.data_dir || noted.wal_dir != seen.wal_dir {
            wrong.push(format!("{name}: the note speaks of another data directory than the one that is configured"));
        }
    }
    if !wrong.is_empty() {
        refuse_wrong(&wrong, findings);
    }
}

/// Members of one cluster come from one assembly. Where those of the run that began it are gone, it is begun anew.
pub(super) fn can_go_on(from: &RestoreInput<'_>, note: &Replacement, means: RestoreMeans) -> bool {
    let id = note.id.as_deref().unwrap_or_default();
    means != RestoreMeans::ForceNewCluster || !replaces(note) || (from.packed)(id)
}

/// Once members were started, the others may have taken writes: a member that is gone has no data to come back with.
fn lost_while_starting(made: &CreateAction, backup: &RestoreSource, findings: &mut Findings) {
    findings.refuse(
        PlanRule::MemberFound,
        None,
        Words {
            seen: format!("all members had their restored data, and of {} nothing is there any more", made.member),
            must: "a restore that was begun is finished with the members that it was begun with".to_owned(),
            fix: format!(
                "begin it again: `quorate restore {} {}`",
                start_over_options(backup.bump_revision),
                argument(backup)
            ),
        },
        None,
    );
}

/// What the note will say; where one is there, the very same.
pub(super) fn replacement(
    from: &RestoreInput<'_>,
    survey: &Survey<'_>,
    under_way: Option<&Replacement>,
    members: &BTreeMap<MemberName, RestoreMember>,
    binaries: &BTreeMap<MemberName, BinaryChange>,
) -> Replacement {
    if let Some(note) = under_way {
        return note.clone();
    }
    let to = from.input.cluster.version.clone();
    let surveyed = |name: &MemberName| survey.member(name);
    let of = |(name, member): (&MemberName, &RestoreMember)| {
        let data = surveyed(name).and_then(|member| member.facts()).map(|facts| &facts.data_dir);
        let of_none = || surveyed(name)?.host()?.data_without_member.as_ref();
        let replacement = MemberReplacement {
            data_dir: member.data_dir.clone(),
            wal_dir: member.wal_dir.clone(),
            was_empty: !data.is_some_and(|data| data.has_member),
            was_mount_point: data.or_else(of_none).is_some_and(|data| data.is_mount_point),
            size: from.backup.size(),
            copy_of: None,
            given_up: Vec::new(),
            binary: binaries.get(name).cloned(),
            settings: surveyed(name).and_then(|member| settings::back(member, &to)),
        };
        (name.clone(), replacement)
    };
    let planned = members.iter().map(of).collect();
    Replacement {
        format: REPLACEMENT_FORMAT,
        kind: ReplacementKind::Restore,
        id: None,
        phase: ReplacementPhase::Replacing,
        from: version_there(survey).unwrap_or_else(|| to.clone()),
        to,
        over: over(from, survey),
        source: from.backup.id.clone(),
        bump_revision: from.backup.bump_revision,
        // They hold the same, to the last bit: none must wait for another.
        first: members.keys().cloned().collect(),
        then: Vec::new(),
        member_list: Vec::new(),
        members: planned,
    }
}

/// The replacement that this one is begun in the stead of, where it had replaced data already.
fn over(from: &RestoreInput<'_>, survey: &Survey<'_>) -> Option<String> {
    match notes(from.input.inventory) {
        Notes::None => None,
        Notes::One(note) if note.kind == ReplacementKind::Readd => None,
        Notes::One(note) => why_touched(survey, &note).and(note.over.or(note.id)),
        // Notes that differ are of several runs.
        Notes::Wrong(_) => Some("?".to_owned()),
    }
}
