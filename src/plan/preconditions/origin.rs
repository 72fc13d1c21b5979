//! The warnings and refusals about content of the backup store whose origin is in doubt.

use std::collections::{BTreeMap, BTreeSet};

use crate::facts::origin::{Doubt, DoubtReason, Doubts, StoredContent};
use crate::plan::model::{Note, Refusal};
use crate::plan::rules::PlanRule;
use crate::units::{Problem, fix, listed, quorate};

/// Returns one warning for each reason, however much content it concerns.
pub(crate) fn warnings(doubts: &Doubts) -> Vec<Note> {
    let mut texts = Vec::new();
    for (reason, contents) in by_reason(&doubts.used) {
        texts.push(describe(reason, &contents));
    }
    for (reason, contents) in by_reason(&doubts.ignored) {
        texts.push(format!("{}, so the rebuild takes no files from there", describe(reason, &contents)));
    }
    texts.into_iter().map(|text| Note::warning(PlanRule::BackupOrigin, text)).collect()
}

/// Like [`warnings`], for a restore. It is a decision to install files of unproved origin as root, or to use a plain backup from a
/// store that should have only encrypted ones.
pub(crate) fn for_restore(doubts: &Doubts, installs_files: bool) -> Vec<Note> {
    let needs_decision = |doubt: &Doubt| match doubt.reason {
        DoubtReason::Unproved => installs_files,
        // The state's digest or a signature proves a plain backup from before encrypt_to.
        DoubtReason::Unencrypted => {
            doubts.used.contains(&Doubt { reason: DoubtReason::Unproved, content: doubt.content.clone() })
        }
        DoubtReason::Differs | DoubtReason::Unsigned | DoubtReason::UnknownRecorder | DoubtReason::DatedInFuture => {
            false
        }
    };
    let (undecided, used) = doubts.used.iter().cloned().partition(needs_decision);
    let mut notes = warnings(&Doubts { used, ignored: doubts.ignored.clone() });
    let decisions = by_reason(&undecided).into_iter().map(|(reason, contents)| describe(reason, &contents));
    notes.extend(decisions.map(|text| Note::warning(PlanRule::BackupUnproved, text)));
    notes
}

pub(crate) fn problem(doubt: &Doubt) -> Problem {
    let fix = match doubt.reason {
        DoubtReason::Unsigned => fix!(
            "if it is older than signed_by and you trust all who can write to the store, add -allow-unsigned. If its key \
             was replaced, add the old public key to signed_by"
        ),
        _ => fix!("find out who has written to the store, and choose another backup from ", quorate!("backup", "list")),
    };
    Problem::observed(describe(doubt.reason, &[name(&doubt.content)])).fix(fix)
}

pub(crate) fn refusal(doubt: &Doubt) -> Vec<Refusal> {
    let expected = "what is read from the store must be what quorate has written";
    PlanRule::BackupOrigin.refusal(problem(doubt).expected(expected))
}

/// Refuses to write to the store without the key that the spec asks for.
pub(crate) fn cannot_sign(problem: Problem) -> Vec<Refusal> {
    PlanRule::BackupSigned.refusal(problem.expected("with signed_by, every new backup must be signed"))
}

fn by_reason(doubts: &BTreeSet<Doubt>) -> BTreeMap<DoubtReason, Vec<String>> {
    let mut groups: BTreeMap<DoubtReason, Vec<String>> = BTreeMap::new();
    for Doubt { reason, content } in doubts {
        groups.entry(*reason).or_default().push(name(content));
    }
    groups
}

fn name(content: &StoredContent) -> String {
    match content {
        StoredContent::Backup(id) => format!("backup {id}"),
        StoredContent::SetupRecord => "the store's record of the members' files".to_owned(),
        StoredContent::ChangeLog => "the change log".to_owned(),
    }
}

fn describe(reason: DoubtReason, contents: &[String]) -> String {
    let names = listed(contents.iter());
    let is = if contents.len() == 1 { "is" } else { "are" };
    match reason {
        DoubtReason::Differs => format!("{names} {is} not the backup that the state has recorded under that ID"),
        DoubtReason::Unsigned => format!("{names} {is} not signed by a key in signed_by"),
        DoubtReason::UnknownRecorder => format!("{names} has blocks that no recorder with this state has written"),
        DoubtReason::DatedInFuture => format!("{names} {is} dated in the future"),
        DoubtReason::Unproved => {
            format!("without signed_by or a digest in the state, nothing proves who wrote {names}")
        }
        DoubtReason::Unencrypted => format!("{names} {is} not encrypted, although the spec has encrypt_to"),
    }
}
