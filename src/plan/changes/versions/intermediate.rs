//! Chooses the release of an intermediate rung where the latest known patch is not the right one. That patch changes with
//! quorate's facts, but a mirror, the pinned digests and an approved plan do not.

use std::collections::BTreeMap;
use std::time::Duration;

use super::multi_version::{legs, minimum_patch};
use crate::facts::survey::Survey;
use crate::knowledge::ReleaseStatus;
use crate::plan::base::input::Input;
use crate::plan::preconditions::needs::Gathered;
use crate::spec::model::{Cluster, ReleaseSource};
use crate::units::{Minor, Version};

/// A source that does not respond takes its whole timeout for each patch, so the search ends after this long.
const MAX_SEARCH_TIME: Duration = Duration::from_secs(120);

/// Returns the spec's `via`, with an entry for each minor version that should not use its latest patch.
pub(in crate::plan) fn choose(input: &Input<'_>, gathered: &Gathered) -> BTreeMap<Minor, Version> {
    let mut via = input.cluster.via.clone();
    for pair in legs(input.cluster, input.inventory, input.knowledge).windows(2) {
        let [leg, next] = pair else { continue };
        let minor = leg.minor();
        if minor == next.minor() || via.contains_key(&minor) || input.knowledge.latest(minor) != Some(leg) {
            continue;
        }
        let candidates = sound_patches(leg, next, input);
        let approved = candidates.iter().find(|patch| gathered.approved.contains(patch));
        let chosen = approved.or_else(|| first_available(&candidates, input.cluster, gathered));
        via.extend(chosen.filter(|patch| *patch != leg).map(|patch| (minor, patch.clone())));
    }
    via
}

/// Returns the patches up to `latest` that may be installed and lead on to `next`, newest first.
fn sound_patches(latest: &Version, next: &Version, input: &Input<'_>) -> Vec<Version> {
    let minor = latest.minor();
    let survey = Survey::from_inventory(input.inventory);
    let required = input.knowledge.rung(minor, next.minor()).and_then(|rung| minimum_patch(rung, next, &survey));
    let running = survey.serving().map(|(_, etcd)| &etcd.server_version).filter(|version| version.minor() == minor);
    let lowest = running.chain(required).map(Version::patch).max().unwrap_or_default();
    let patches = (lowest..=latest.patch()).rev().map(|patch| Version::new(minor.major(), minor.number(), patch));
    let is_sound = |patch: &Version| {
        matches!(input.knowledge.release_status(patch), ReleaseStatus::Latest | ReleaseStatus::Older { .. })
    };
    patches.filter(is_sound).collect()
}

/// Returns the first candidate that is not known to be missing. Planning with it has it fetched, and then asks again.
fn first_available<'c>(candidates: &'c [Version], cluster: &Cluster, gathered: &Gathered) -> Option<&'c Version> {
    let (pinned, others): (Vec<&Version>, Vec<&Version>) =
        candidates.iter().partition(|patch| is_pinned(patch, cluster));
    // Upstream has every archive, so another patch would fail in the same way.
    let has_every_patch = !cluster.runtime.uses_images() && cluster.releases.iter().all(ReleaseSource::is_upstream);
    let mut search_time = Duration::ZERO;
    for patch in pinned.into_iter().chain(others) {
        let Some(missing) = gathered.missing.iter().find(|missing| missing.version == *patch) else {
            return Some(patch);
        };
        // An archive with the wrong digest must be reported, not skipped.
        if missing.was_rejected || has_every_patch {
            return Some(patch);
        }
        search_time += missing.took;
        if search_time > MAX_SEARCH_TIME {
            break;
        }
    }
    None
}

fn is_pinned(patch: &Version, cluster: &Cluster) -> bool {
    let version = patch.to_string();
    cluster.releases.iter().any(|source| match source {
        // A key is VERSION or VERSION-ARCH.
        ReleaseSource::Url(source) => source.sha256.keys().any(|key| key.split('-').next() == Some(&version)),
        ReleaseSource::Upstream | ReleaseSource::Image(_) => false,
    })
}
