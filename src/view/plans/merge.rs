//! Merges texts that say the same thing about several members.

use crate::plan::model::Note;
use crate::units::{Fix, FixStep, MemberName, fix, group_pairs, listed};
use crate::view::plans::step::diff_tone;
use crate::view::terminal::page::{Page, Tone};

/// Stands for a member's name in a merged text.
const EACH: &str = "each member";

/// One text, and the members that it is about.
pub(super) struct Merged<'a> {
    pub(super) members: Vec<&'a str>,
    pub(super) text: Fix,
}

impl Merged<'_> {
    /// The text with the names of its members.
    pub(super) fn with_members(&self) -> Fix {
        let members = match self.members.as_slice() {
            [] => return self.text.clone(),
            [only] if generalized(&self.text, only) != self.text => return self.text.clone(),
            members => listed(members),
        };
        // After a preposition, the list fits where the one name was.
        for preposition in ["on", "of"] {
            let general = format!(" {preposition} {EACH}");
            let named = map_prose(&self.text, |text| text.replacen(&general, &format!(" {preposition} {members}"), 1));
            if named != self.text {
                return named;
            }
        }
        fix!("{members}: ", &self.text)
    }
}

/// Merges the texts that differ only in their own member's name. The order of first appearance is kept.
pub(super) fn merge<'a>(texts: impl IntoIterator<Item = (Option<&'a MemberName>, Fix)>) -> Vec<Merged<'a>> {
    let mut groups: Vec<(Fix, Merged<'a>)> = Vec::new();
    for (member, text) in texts {
        let member = member.map(MemberName::as_str);
        let general = member.map_or_else(|| text.clone(), |member| generalized(&text, member));
        match groups.iter_mut().find(|(other, _)| *other == general) {
            Some((_, merged)) => {
                if let Some(member) = member.filter(|member| !merged.members.contains(member)) {
                    merged.members.push(member);
                    merged.text = general;
                }
            }
            None => groups.push((general, Merged { members: member.into_iter().collect(), text })),
        }
    }
    groups.into_iter().map(|(_, merged)| merged).collect()
}

/// Shows equal notes of several members once, after their names. A note that is about a member does not name it.
pub(super) fn merged_notes(notes: &[Note]) -> Vec<(String, &Note)> {
    let mut merged = Vec::new();
    for (_, group) in group_pairs(notes.iter().map(|note| ((&note.rule, &note.source, note.paragraph()), note))) {
        let first = group[0];
        let mut members: Vec<&str> = group.iter().filter_map(|note| Some(note.member.as_ref()?.as_str())).collect();
        members.dedup();
        let text = first.paragraph().to_plain_text();
        let text = if members.is_empty() { text } else { format!("{}: {text}", listed(&members)) };
        merged.push((text, first));
    }
    merged
}

/// Returns each distinct diff once, with its members.
pub(super) fn merged_diffs<'a>(problems: impl IntoIterator<Item = &'a Note>) -> Vec<MergedDiff<'a>> {
    let with_diff = problems.into_iter().filter(|problem| !problem.diff.is_empty());
    let groups = group_pairs(with_diff.map(|problem| (problem.diff.as_slice(), problem.member.as_ref())));
    groups
        .into_iter()
        .map(|(lines, members)| MergedDiff { members: members.into_iter().flatten().collect(), lines })
        .collect()
}

pub(super) struct MergedDiff<'a> {
    pub members: Vec<&'a MemberName>,
    pub lines: &'a [String],
}

/// Members are named only where their diffs differ.
pub(super) fn write_diffs(page: &mut Page, diffs: &[MergedDiff<'_>]) {
    for diff in diffs {
        page.blank();
        if diffs.len() > 1 && !diff.members.is_empty() {
            page.text(4, Tone::Faint, &format!("on {}:", listed(&diff.members)));
        }
        diff.lines.iter().for_each(|line| page.verbatim(6, diff_tone(line), line));
    }
}

/// Writes the diffs of a note that has just been shown, and sets them apart from what follows.
pub(super) fn write_diffs_of(page: &mut Page, shown: &Note, notes: &[Note]) {
    let diffs =
        merged_diffs(notes.iter().filter(|note| note.rule == shown.rule && note.paragraph() == shown.paragraph()));
    write_diffs(page, &diffs);
    if !diffs.is_empty() {
        page.blank();
    }
}

fn generalized(fix: &Fix, member: &str) -> Fix {
    map_prose(fix, |text| anonymized(text, member))
}

fn map_prose(fix: &Fix, change: impl Fn(&str) -> String) -> Fix {
    let mut fix = fix.clone();
    for step in &mut fix.steps {
        if let FixStep::Text(text) = step {
            *text = change(text);
        }
    }
    fix
}

/// Replaces a member's name with [`EACH`]. Commands in backticks are left alone, so that they still run.
fn anonymized(text: &str, member: &str) -> String {
    let mut in_code = false;
    let word = |word: &str| {
        let is_name = !in_code && word.trim_end_matches([',', '.', ';', ':', ')']) == member;
        in_code ^= word.matches('`').count() % 2 == 1;
        if is_name { word.replacen(member, EACH, 1) } else { word.to_owned() }
    };
    text.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::name;

    fn merged(first: &str, second: &str) -> Vec<String> {
        let m1 = name("m1");
        let m2 = name("m2");
        merge([(Some(&m1), first.into()), (Some(&m2), second.into())])
            .iter()
            .map(|merged| merged.with_members().to_string())
            .collect()
    }

    #[test]
    fn texts_that_differ_in_the_member_are_merged() {
        assert_eq!(merged("debug is set on m1.", "debug is set on m2."), ["debug is set on m1 and m2."]);
        assert_eq!(merged("m1 runs 3.1.20", "m2 runs 3.1.20"), ["m1 and m2: each member runs 3.1.20"]);
        assert_eq!(merged("m1 runs 3.1.20", "the disk is full"), ["m1 runs 3.1.20", "m2: the disk is full"]);
    }

    #[test]
    fn commands_keep_their_member() {
        assert_eq!(merged("run `ssh m1 df`", "run `ssh m2 df`"), ["m1: run `ssh m1 df`", "m2: run `ssh m2 df`"]);
    }
}
