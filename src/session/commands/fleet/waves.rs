//! Applies a fleet plan wave by wave. A wave starts only after every cluster of the earlier ones is done.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use super::pool;
use crate::plan::commands::fleet::{ClusterPlan, HostId, Wave};
use crate::units::ClusterName;

/// What a cluster's run means for the other clusters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WaveVerdict {
    Done,
    /// It failed, paused or was interrupted. Later waves do not start.
    Unfinished,
    /// Like `Unfinished`, and a member may still be down. Clusters on its hosts do not start either.
    Disrupted,
}

/// Why a cluster was not started.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Skip {
    /// This cluster of an earlier wave is not done.
    EarlierWave(ClusterName),
    /// This cluster shares a host with it, and is still disrupted.
    SharedHost(ClusterName),
    Signal(String),
}

/// Calls `run` for each cluster that may start, and `skip` for the others. `clusters` must be sorted by wave.
pub(crate) fn apply<R: Send>(
    clusters: &[ClusterPlan],
    parallelism: usize,
    signal: impl Fn() -> Option<String> + Sync,
    run: impl Fn(&ClusterPlan) -> (WaveVerdict, R) + Sync,
    skip: impl Fn(&ClusterPlan, Skip) -> R + Sync,
) -> Vec<R> {
    let mut results = Vec::with_capacity(clusters.len());
    let mut unfinished: Option<ClusterName> = None;
    for wave in clusters.chunk_by(|one, next| one.wave == next.wave) {
        let disrupted: Mutex<BTreeMap<HostId, ClusterName>> = Mutex::default();
        let disrupted = || disrupted.lock();
        let start = |cluster: &ClusterPlan| {
            let neighbor = || cluster.hosts.iter().find_map(|host| disrupted().get(host).cloned());
            let why = signal().map(Skip::Signal).or_else(|| unfinished.clone().map(Skip::EarlierWave));
            if let Some(why) = why.or_else(|| neighbor().map(Skip::SharedHost)) {
                return (None, skip(cluster, why));
            }
            let (verdict, result) = run(cluster);
            if verdict == WaveVerdict::Disrupted {
                disrupted().extend(cluster.hosts.iter().map(|host| (host.clone(), cluster.plan.cluster.clone())));
            }
            ((verdict != WaveVerdict::Done).then(|| cluster.plan.cluster.clone()), result)
        };
        for (blocker, result) in pool::each_apart(wave, parallelism, |cluster| &cluster.hosts, start) {
            unfinished = unfinished.or(blocker);
            results.push(result);
        }
    }
    results
}

/// Removes the clusters that come after a cluster without a plan, because that one's wave cannot finish. Returns them,
/// so that they are never offered for approval.
pub(crate) fn remove_blocked(
    clusters: &mut Vec<ClusterPlan>,
    unplanned: impl Iterator<Item = (Wave, ClusterName)>,
) -> Vec<(ClusterPlan, Skip)> {
    let Some((wave, blocker)) = unplanned.min() else { return Vec::new() };
    let blocked = clusters.extract_if(.., |cluster| cluster.wave > wave);
    blocked.map(|cluster| (cluster, Skip::EarlierWave(blocker.clone()))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(name: &str, wave: u32, host: &str) -> ClusterPlan {
        let mut plan = crate::view::testing::fixtures::upgrade();
        plan.cluster = name.parse().unwrap();
        ClusterPlan { wave: Wave(Some(wave)), hosts: [HostId::Name(host.to_owned())].into(), plan }
    }

    fn fleet() -> Vec<ClusterPlan> {
        vec![cluster("a", 1, "h1"), cluster("b", 1, "h1"), cluster("c", 1, "h2"), cluster("d", 2, "h3")]
    }

    /// Returns why each cluster was skipped, if cluster a ends this way.
    fn skips(verdict: WaveVerdict) -> Vec<Option<Skip>> {
        let run = |cluster: &ClusterPlan| {
            (if cluster.plan.cluster.as_str() == "a" { verdict } else { WaveVerdict::Done }, None)
        };
        apply(&fleet(), 4, || None, run, |_, why| Some(why))
    }

    #[test]
    fn an_unfinished_cluster_stops_later_waves_but_not_its_own() {
        let a = || "a".parse().unwrap();
        assert_eq!(skips(WaveVerdict::Done), [None, None, None, None]);
        assert_eq!(skips(WaveVerdict::Unfinished), [None, None, None, Some(Skip::EarlierWave(a()))]);
        assert_eq!(
            skips(WaveVerdict::Disrupted),
            [None, Some(Skip::SharedHost(a())), None, Some(Skip::EarlierWave(a()))]
        );
    }

    #[test]
    fn nothing_starts_after_a_signal() {
        let signal = Mutex::new(None);
        let run = |_: &ClusterPlan| {
            *signal.lock() = Some("SIGINT".to_owned());
            (WaveVerdict::Done, true)
        };
        assert_eq!(apply(&fleet(), 1, || signal.lock().clone(), run, |_, _| false), [true, false, false, false]);
    }

    #[test]
    fn a_cluster_without_a_plan_blocks_later_waves() {
        let mut clusters = fleet();
        let blocked = remove_blocked(&mut clusters, [(Wave(Some(1)), "x".parse().unwrap())].into_iter());
        assert_eq!((clusters.len(), blocked.len(), blocked[0].0.plan.cluster.as_str()), (3, 1, "d"));
    }
}
