//! Caches the digests and versions of binaries on hosts between observations, because reading every binary would be
//! most of an observation's work. A file is identified by its fingerprint: device, inode, size and times, of which only
//! the system can set the last. Entries expire after a day.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use time::{Duration, OffsetDateTime};

use crate::observe::answer::Answer;
use crate::units::{MemberName, Sha256};

/// How long a cached digest is valid.
const BELIEVED: Duration = Duration::days(1);

/// How far the clock that timestamped an entry may be ahead of this one.
const CLOCKS_DIFFER: Duration = Duration::minutes(5);

/// The maximum number of cached files per host, because they are passed to the probe as arguments.
const MOST_FILES: usize = 48;

/// The version of the cache format. A cache with a different version is discarded.
const FORM: u32 = 1;

/// Cached digests and versions of files on the members' hosts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenFiles {
    form: u32,
    /// Keyed by member, then by fingerprint.
    members: BTreeMap<MemberName, BTreeMap<String, SeenFile>>,
}

/// The cache entry for one file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct SeenFile {
    sha256: Sha256,
    /// The first line of `--version`, if it was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    #[serde(with = "time::serde::rfc3339")]
    read_at: OffsetDateTime,
}

impl SeenFile {
    fn is_believed(&self, now: OffsetDateTime) -> bool {
        let age = now - self.read_at;
        age < BELIEVED && age > -CLOCKS_DIFFER
    }
}

impl SeenFiles {
    /// Loads the cache of an earlier observation. Returns an empty cache if it cannot be parsed.
    pub fn read(text: &[u8]) -> Self {
        serde_json::from_slice(text).ok().filter(|seen: &Self| seen.form == FORM).unwrap_or_default()
    }

    pub fn text(&self) -> Vec<u8> {
        serde_json::to_vec(&Self { form: FORM, members: self.members.clone() }).unwrap_or_default()
    }

    fn believed(&self, member: &MemberName, now: OffsetDateTime) -> impl Iterator<Item = (&String, &SeenFile)> {
        self.members.get(member).into_iter().flatten().filter(move |(_, file)| file.is_believed(now))
    }

    /// Returns the probe arguments that list the files that need not be read again.
    pub(super) fn arguments(&self, member: &MemberName, now: OffsetDateTime) -> Vec<String> {
        let of_file = |(print, file): (&String, &SeenFile)| {
            let version = file.version.is_some().then(|| format!("version-of={print}"));
            std::iter::once(format!("digest-of={print}")).chain(version).collect::<Vec<_>>()
        };
        self.believed(member, now).take(MOST_FILES).flat_map(of_file).collect()
    }

    /// Fills in the values that the probe skipped because they are cached.
    pub(super) fn complete(&self, member: &MemberName, now: OffsetDateTime, answer: &mut Answer) {
        let known: BTreeMap<&String, &SeenFile> = self.believed(member, now).collect();
        for (inode, print) in &answer.prints {
            let Some(file) = known.get(print) else { continue };
            answer.digests.entry(inode.clone()).or_insert(file.sha256);
            if let Some(version) = &file.version {
                answer.versions.entry(inode.clone()).or_insert_with(|| version.clone());
            }
        }
    }

    /// Merges in a later cache, whose entries for a member replace the earlier ones.
    #[must_use]
    pub fn with(mut self, later: &Self) -> Self {
        self.members.extend(later.members.clone());
        self
    }

    /// Caches the files in a probe output that `before` has completed. Files that the output does not mention are
    /// dropped.
    pub(super) fn learn(&mut self, member: &MemberName, now: OffsetDateTime, answer: &Answer, before: &Self) {
        let known: BTreeMap<&String, &SeenFile> = before.believed(member, now).collect();
        let files = answer.prints.iter().filter_map(|(inode, print)| {
            let (sha256, version) = (*answer.digests.get(inode)?, answer.versions.get(inode).cloned());
            let unchanged = known.get(print).filter(|file| file.sha256 == sha256 && file.version == version);
            let read_at = unchanged.map_or(now, |file| file.read_at);
            Some((print.clone(), SeenFile { sha256, version, read_at }))
        });
        self.members.insert(member.clone(), files.take(MOST_FILES).collect());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use time::macros::datetime;

    const NOW: OffsetDateTime = datetime!(2026-03-01 12:00 UTC);
    const PRINT: &str = "65024:77:16000000:2026-02-01 10:00:00.123456789 +0000:2026-02-01 10:00:01.000000001 +0000";

    fn answer(version: Option<&str>) -> Answer {
        let mut answer = Answer::default();
        answer.prints.insert("65024:77".into(), PRINT.into());
        answer.digests.insert("65024:77".into(), Sha256([7; 32]));
        answer.versions.extend(version.map(|version| ("65024:77".to_owned(), version.to_owned())));
        answer
    }

    fn learned(version: Option<&str>) -> SeenFiles {
        let mut seen = SeenFiles::default();
        seen.learn(&"m1".parse().unwrap(), NOW, &answer(version), &SeenFiles::default());
        seen
    }

    #[test]
    fn what_was_read_is_not_asked_for_again_for_a_day() {
        let member = "m1".parse().unwrap();
        let seen = SeenFiles::read(&learned(Some("etcd Version: 3.1.20")).text());
        let arguments = [format!("digest-of={PRINT}"), format!("version-of={PRINT}")];
        let later = NOW + Duration::hours(23);
        assert_eq!(seen.arguments(&member, later), arguments);
        let mut answer = Answer::default();
        answer.prints.insert("65024:77".into(), PRINT.into());
        seen.complete(&member, later, &mut answer);
        assert_eq!(answer.digests["65024:77"], Sha256([7; 32]));
        assert_eq!(answer.versions["65024:77"], "etcd Version: 3.1.20");
        // The file was not read again, so its entry still expires a day after the first read.
        let mut again = SeenFiles::default();
        again.learn(&member, later, &answer, &seen);
        assert_eq!(again.members, seen.members);
        for late in [NOW + Duration::hours(25), NOW - Duration::hours(1)] {
            assert_eq!(seen.arguments(&member, late), Vec::<String>::new());
            let mut answer = Answer { prints: answer.prints.clone(), ..Answer::default() };
            seen.complete(&member, late, &mut answer);
            assert!(answer.digests.is_empty() && answer.versions.is_empty());
        }
    }

    #[test]
    fn a_version_that_was_not_asked_for_is_asked_for() {
        let member = "m1".parse().unwrap();
        assert_eq!(learned(None).arguments(&member, NOW), [format!("digest-of={PRINT}")]);
        assert_eq!(learned(None).arguments(&"m2".parse().unwrap(), NOW), Vec::<String>::new());
    }

    #[test]
    fn another_file_is_not_taken_for_it() {
        let mut other = Answer::default();
        other.prints.insert("65024:77".into(), PRINT.replace("16000000", "16000001"));
        learned(None).complete(&"m1".parse().unwrap(), NOW, &mut other);
        assert!(other.digests.is_empty());
    }

    #[test]
    fn what_is_damaged_or_of_another_form_is_nothing() {
        let text = String::from_utf8(learned(None).text()).unwrap();
        assert_eq!(SeenFiles::read(text.as_bytes()).members.len(), 1);
        for text in ["", "{}", &text[..40], &text.replace("\"form\":1", "\"form\":2")] {
            assert_eq!(SeenFiles::read(text.as_bytes()), SeenFiles::default());
        }
    }
}
