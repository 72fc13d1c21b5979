//! A sweep checks many clusters for drift. It can be split into shards, whose results are merged here.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::drift::Drift;
use crate::drift::latest::{Counts, Last};
use crate::drift::trouble::{StoredTrouble, Trouble};
use crate::erased::CollectMap as _;
use crate::units::{ClusterName, Sha256, Timestamp};

pub(crate) const MAX_SHARDS: u32 = 1024;

/// The format version of a stored [`ShardResult`].
pub(crate) const SHARD_FORMAT: u32 = 1;

/// The drift check of one cluster in a sweep.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Checked {
    pub cluster: ClusterName,
    #[serde(serialize_with = "serialize_result", deserialize_with = "deserialize_result")]
    pub drift: Result<Drift, Trouble>,
    pub took: Duration,
    /// When the check ended.
    pub at: Timestamp,
}

fn serialize_result<S: Serializer>(result: &Result<Drift, Trouble>, serializer: S) -> Result<S::Ok, S::Error> {
    result.as_ref().map_err(|trouble| StoredTrouble::from(trouble.clone())).serialize(serializer)
}

fn deserialize_result<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Result<Drift, Trouble>, D::Error> {
    Ok(Result::<Drift, StoredTrouble>::deserialize(deserializer)?.map_err(Trouble::from))
}

impl Checked {
    pub(crate) fn to_last(&self) -> Last {
        let cluster = Some(self.cluster.clone());
        let drift = self.drift.clone();
        Last { cluster, drift, took: self.took, at: self.at, counts: Counts::default() }
    }
}

/// The latest sweep of the drift service.
#[derive(Debug, Clone)]
pub(crate) struct LastSweep {
    pub clusters: std::sync::Arc<[Checked]>,
    pub took: Duration,
    pub counts: Counts,
}

/// One of `count` shares of the clusters. `index` starts at 0, as in a Kubernetes Indexed Job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Shard {
    pub index: u32,
    pub count: u32,
}

impl Shard {
    /// Returns a cluster's shard. It depends only on the name, so adding a cluster moves no other. Stored results rely
    /// on this function, so it must never change.
    pub(crate) fn of(cluster: &ClusterName, count: u32) -> Self {
        let [a, b, c, d, ..] = Sha256::of(cluster.as_str().as_bytes()).0;
        Self { index: u32::from_be_bytes([a, b, c, d]) % count.max(1), count }
    }

    pub(crate) fn contains(self, cluster: &ClusterName) -> bool {
        Self::of(cluster, self.count) == self
    }

    fn is_valid(self) -> bool {
        self.index < self.count && self.count <= MAX_SHARDS
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers = text.split_once('/').and_then(|(index, count)| Some((index.parse().ok()?, count.parse().ok()?)));
        let (index, count): (u32, u32) = numbers.ok_or("expected I/N, such as 0/4 for the first of four shards")?;
        if !(1..=MAX_SHARDS).contains(&count) {
            return Err(format!("the number of shards must be from 1 to {MAX_SHARDS}"));
        }
        if index >= count {
            return Err(format!("shards are numbered from 0, so the last of {count} is {}/{count}", count - 1));
        }
        Ok(Self { index, count })
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.index, self.count)
    }
}

/// What one shard stores in the state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ShardResult {
    pub format: u32,
    pub shard: Shard,
    /// The value of `-sweep`, which tells the shards of one sweep from those of another.
    pub sweep: Option<String>,
    pub finished_at: Timestamp,
    pub clusters: Vec<Checked>,
}

/// A shard that has no usable result.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct MissingShard {
    pub index: u32,
    #[serde(flatten)]
    pub why: ShardGap,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "why", rename_all = "kebab-case")]
pub(crate) enum ShardGap {
    /// It has stored no result.
    NoResult,
    /// Its result belongs to another sweep.
    OtherSweep { sweep: Option<String> },
    /// Its result is older than `-max-age`.
    TooOld { age_seconds: u64 },
    /// Its result is damaged, or was written in a newer format.
    Unreadable { reason: String },
}

/// Which shards of a sweep have reported.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Shards {
    pub count: u32,
    /// The value of `-sweep`.
    pub sweep: Option<String>,
    pub missing: Vec<MissingShard>,
}

/// A stored result, or the reason that it cannot be read.
pub(crate) type StoredShard = (Shard, Result<ShardResult, String>);

/// Merges the results of one sweep: the named one, or else the one that reported last. Returns `None` if there is none.
pub(crate) fn merge(
    stored: Vec<StoredShard>,
    sweep: Option<&str>,
    max_age: Duration,
    now: Timestamp,
) -> Option<(Shards, BTreeMap<ClusterName, Checked>)> {
    let readable = stored.iter().filter(|(shard, _)| shard.is_valid());
    let readable = readable.filter_map(|(shard, result)| Some((shard.count, result.as_ref().ok()?)));
    let wanted = readable.filter(|(_, result)| sweep.is_none() || result.sweep.as_deref() == sweep);
    let (count, newest) = wanted.max_by_key(|(_, result)| result.finished_at)?;
    let mut shards = Shards { count, sweep: newest.sweep.clone(), missing: Vec::new() };
    let same_count = stored.into_iter().filter(|(shard, _)| shard.count == count);
    let mut by_index: BTreeMap<u32, _> = same_count.map(|(shard, result)| (shard.index, result)).collect_map();
    let mut clusters = BTreeMap::new();
    for index in 0..count {
        let why = match by_index.remove(&index) {
            None => ShardGap::NoResult,
            Some(Err(reason)) => ShardGap::Unreadable { reason },
            Some(Ok(result)) if result.sweep != shards.sweep => ShardGap::OtherSweep { sweep: result.sweep },
            Some(Ok(result)) if now.since(result.finished_at) > max_age => {
                ShardGap::TooOld { age_seconds: now.since(result.finished_at).as_secs() }
            }
            Some(Ok(result)) => {
                clusters.extend(result.clusters.into_iter().map(|checked| (checked.cluster.clone(), checked)));
                continue;
            }
        };
        shards.missing.push(MissingShard { index, why });
    }
    Some((shards, clusters))
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::drift::tests::scenario;
    use crate::plan::tests::builders::healthy;

    const NOW: Timestamp = Timestamp::from_utc(jiff::civil::datetime(2026, 3, 1, 12, 0, 0, 0));
    const HOUR: Duration = Duration::from_secs(3600);

    fn stored(shard: &str, sweep: Option<&str>, minutes_ago: u64) -> StoredShard {
        let shard: Shard = shard.parse().unwrap();
        let at = NOW - Duration::from_secs(minutes_ago * 60);
        let cluster = format!("c{}", shard.index).parse().unwrap();
        let clusters =
            vec![Checked { cluster, drift: Err(crate::drift::trouble::example("down")), took: Duration::ZERO, at }];
        let sweep = sweep.map(str::to_owned);
        (shard, Ok(ShardResult { format: SHARD_FORMAT, shard, sweep, finished_at: at, clusters }))
    }

    #[test]
    fn shards_are_stable_and_even() {
        // The first four bytes of SHA-256("abc") are ba7816bf.
        assert_eq!(Shard::of(&"abc".parse().unwrap(), 1000).index, 0xba78_16bf % 1000);
        let mut sizes = [0; 4];
        for number in 0..1000 {
            sizes[Shard::of(&format!("c{number}").parse().unwrap(), 4).index as usize] += 1;
        }
        assert!(sizes.iter().all(|size| (200..300).contains(size)), "{sizes:?}");
    }

    #[test]
    fn invalid_shards_are_refused() {
        assert!("4/4".parse::<Shard>().unwrap_err().contains("the last of 4 is 3/4"));
        for text in ["", "1", "0/0", "-1/4", "a/b", "1/2/3", "0/1025"] {
            assert!(text.parse::<Shard>().is_err(), "{text}");
        }
    }

    #[test]
    fn only_fresh_results_of_the_same_sweep_count() {
        let all = vec![
            stored("0/5", Some("new"), 1),
            stored("1/5", Some("old"), 20),
            stored("2/5", Some("new"), 61),
            ("3/5".parse().unwrap(), Err("damaged".to_owned())),
            stored("4/6", Some("new"), 5),
        ];
        let (shards, clusters) = merge(all.clone(), None, HOUR, NOW).unwrap();
        assert_eq!(clusters.keys().map(ClusterName::as_str).collect::<Vec<_>>(), ["c0"]);
        let gaps: Vec<_> = shards.missing.into_iter().map(|missing| (missing.index, missing.why)).collect();
        let expected = [
            (1, ShardGap::OtherSweep { sweep: Some("old".to_owned()) }),
            (2, ShardGap::TooOld { age_seconds: 3660 }),
            (3, ShardGap::Unreadable { reason: "damaged".to_owned() }),
            (4, ShardGap::NoResult),
        ];
        assert_eq!(gaps, expected);
        let (_, clusters) = merge(all.clone(), Some("old"), HOUR, NOW).unwrap();
        assert_eq!(clusters.keys().map(ClusterName::as_str).collect::<Vec<_>>(), ["c1"]);
        assert!(merge(all, Some("other"), HOUR, NOW).is_none());
    }

    #[test]
    fn a_check_survives_storage() {
        let mut situation = healthy("3.1.20");
        situation.cluster.version = "3.2.32".parse().unwrap();
        let drift = scenario(situation).drift();
        assert!(!drift.is_none());
        let checked = Checked { cluster: drift.cluster.clone(), drift: Ok(drift), took: HOUR, at: NOW };
        assert_eq!(serde_json::from_slice::<Checked>(&serde_json::to_vec(&checked).unwrap()).unwrap(), checked);
    }
}
