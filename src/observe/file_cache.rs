//! Caches the digests and versions of binaries on hosts between observations, because reading every binary would be
//! most of an observation's work. A file is identified by its fingerprint: device, inode, size and times, of which only
//! the system can set the last. Entries expire after a day.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::erased::CollectMap as _;
use crate::observe::probe_output::ProbeOutput;
use crate::units::{MemberName, Sha256, Timestamp};

/// How long a cached digest is valid.
const TTL: Duration = Duration::from_hours(24);

/// How far the clock that timestamped an entry may be ahead of this one.
const MAX_CLOCK_SKEW: Duration = Duration::from_mins(5);

/// The maximum number of cached files per host, because they are passed to the probe as arguments.
const MAX_FILES: usize = 48;

/// The version of the cache format. A cache with a different version is discarded.
const FORMAT: u32 = 1;

/// Cached digests and versions of files on the members' hosts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileCache {
    form: u32,
    /// Keyed by member, then by fingerprint.
    members: BTreeMap<MemberName, BTreeMap<String, CachedFile>>,
}

/// The cache entry for one file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct CachedFile {
    sha256: Sha256,
    /// The first line of `--version`, if it was requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    read_at: Timestamp,
}

impl CachedFile {
    fn is_fresh(&self, now: Timestamp) -> bool {
        now.since(self.read_at) < TTL && self.read_at.since(now) < MAX_CLOCK_SKEW
    }
}

impl FileCache {
    /// Loads the cache of an earlier observation. Returns an empty cache if it cannot be parsed.
    pub fn read(text: &[u8]) -> Self {
        serde_json::from_slice(text).ok().filter(|cache: &Self| cache.form == FORMAT).unwrap_or_default()
    }

    pub fn text(&self) -> Vec<u8> {
        serde_json::to_vec(&Self { form: FORMAT, members: self.members.clone() }).unwrap_or_default()
    }

    fn fresh_entries(&self, member: &MemberName, now: Timestamp) -> impl Iterator<Item = (&String, &CachedFile)> {
        self.members.get(member).into_iter().flatten().filter(move |(_, file)| file.is_fresh(now))
    }

    /// Returns the probe arguments that list the files that need not be read again.
    pub(super) fn arguments(&self, member: &MemberName, now: Timestamp) -> Vec<String> {
        let arguments_for = |(fingerprint, file): (&String, &CachedFile)| {
            let version = file.version.is_some().then(|| format!("version-of={fingerprint}"));
            std::iter::once(format!("digest-of={fingerprint}")).chain(version).collect::<Vec<_>>()
        };
        self.fresh_entries(member, now).take(MAX_FILES).flat_map(arguments_for).collect()
    }

    /// Fills in the values that the probe skipped because they are cached.
    pub(super) fn complete(&self, member: &MemberName, now: Timestamp, output: &mut ProbeOutput) {
        let known: BTreeMap<&String, &CachedFile> = self.fresh_entries(member, now).collect_map();
        for (inode, fingerprint) in &output.prints {
            let Some(file) = known.get(fingerprint) else { continue };
            output.digests.entry(inode.clone()).or_insert(file.sha256);
            if let Some(version) = &file.version {
                output.versions.entry(inode.clone()).or_insert_with(|| version.clone());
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
    pub(super) fn record(&mut self, member: &MemberName, now: Timestamp, output: &ProbeOutput, before: &Self) {
        let known: BTreeMap<&String, &CachedFile> = before.fresh_entries(member, now).collect_map();
        let files = output.prints.iter().filter_map(|(inode, fingerprint)| {
            let sha256 = *output.digests.get(inode)?;
            // A program may have failed for a reason outside its file, such as the rights of a directory or a timeout.
            let version = output.versions.get(inode).filter(|version| !version.is_empty()).cloned();
            let unchanged = known.get(fingerprint).filter(|file| file.sha256 == sha256 && file.version == version);
            let read_at = unchanged.map_or(now, |file| file.read_at);
            Some((fingerprint.clone(), CachedFile { sha256, version, read_at }))
        });
        self.members.insert(member.clone(), files.take(MAX_FILES).collect_map());
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    const NOW: Timestamp = Timestamp::from_utc(jiff::civil::datetime(2026, 3, 1, 12, 0, 0, 0));
    const PRINT: &str = "65024:77:16000000:2026-02-01 10:00:00.123456789 +0000:2026-02-01 10:00:01.000000001 +0000";

    fn output(version: Option<&str>) -> ProbeOutput {
        let mut output = ProbeOutput::default();
        output.prints.insert("65024:77".into(), PRINT.into());
        output.digests.insert("65024:77".into(), Sha256([7; 32]));
        output.versions.extend(version.map(|version| ("65024:77".to_owned(), version.to_owned())));
        output
    }

    fn cache_with(version: Option<&str>) -> FileCache {
        let mut cache = FileCache::default();
        cache.record(&"m1".parse().unwrap(), NOW, &output(version), &FileCache::default());
        cache
    }

    #[test]
    fn cached_files_are_not_read_again_for_a_day() {
        let member = "m1".parse().unwrap();
        let cache = FileCache::read(&cache_with(Some("etcd Version: 3.1.20")).text());
        let arguments = [format!("digest-of={PRINT}"), format!("version-of={PRINT}")];
        let later = NOW + Duration::from_hours(23);
        assert_eq!(cache.arguments(&member, later), arguments);
        let mut output = ProbeOutput::default();
        output.prints.insert("65024:77".into(), PRINT.into());
        cache.complete(&member, later, &mut output);
        assert_eq!(output.digests["65024:77"], Sha256([7; 32]));
        assert_eq!(output.versions["65024:77"], "etcd Version: 3.1.20");
        // The file was not read again, so its entry still expires a day after the first read.
        let mut again = FileCache::default();
        again.record(&member, later, &output, &cache);
        assert_eq!(again.members, cache.members);
        for late in [NOW + Duration::from_hours(25), NOW - Duration::from_hours(1)] {
            assert_eq!(cache.arguments(&member, late), Vec::<String>::new());
            let mut output = ProbeOutput { prints: output.prints.clone(), ..ProbeOutput::default() };
            cache.complete(&member, late, &mut output);
            assert!(output.digests.is_empty() && output.versions.is_empty());
        }
    }

    #[test]
    fn a_program_that_did_not_run_is_asked_again() {
        assert_eq!(cache_with(Some("")).arguments(&"m1".parse().unwrap(), NOW), [format!("digest-of={PRINT}")]);
    }

    #[test]
    fn uncached_version_is_requested() {
        let member = "m1".parse().unwrap();
        assert_eq!(cache_with(None).arguments(&member, NOW), [format!("digest-of={PRINT}")]);
        assert_eq!(cache_with(None).arguments(&"m2".parse().unwrap(), NOW), Vec::<String>::new());
    }

    #[test]
    fn changed_file_misses_the_cache() {
        let mut other = ProbeOutput::default();
        other.prints.insert("65024:77".into(), PRINT.replace("16000000", "16000001"));
        cache_with(None).complete(&"m1".parse().unwrap(), NOW, &mut other);
        assert!(other.digests.is_empty());
    }

    #[test]
    fn damaged_or_incompatible_cache_is_empty() {
        let text = String::from_utf8(cache_with(None).text()).unwrap();
        assert_eq!(FileCache::read(text.as_bytes()).members.len(), 1);
        for text in ["", "{}", &text[..40], &text.replace("\"form\":1", "\"form\":2")] {
            assert_eq!(FileCache::read(text.as_bytes()), FileCache::default());
        }
    }
}
