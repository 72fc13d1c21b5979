//! Fetches and pins the releases that a plan needs.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Instant;

use crate::artifact::{ArtifactError, Checked, FETCH_STALL, Fetched, Platform, Release, resolve};
use crate::erased::{CollectMap as _, join_all};
use crate::execute::event::Event;
use crate::plan::model::{PinnedBinary, ReleasePin, StepId};
use crate::plan::releases::MissingRelease;
use crate::session::base::context::{Events, Session};
use crate::session::base::error::SessionError;
use crate::session::observation::observe::Live;
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::ReleaseSource;
use crate::units::Version;

/// Returns the releases that were fetched, and why the others could not be.
pub async fn get(
    session: &Session,
    live: &Live,
    wanted: Vec<(Version, String)>,
    events: Events<'_>,
) -> Result<(Vec<Release>, Vec<MissingRelease>), SessionError> {
    let cache = session.state.make_cache_dir()?;
    let each = wanted.into_iter().map(|(version, arch)| {
        let cache = cache.clone();
        async move {
            let started = Instant::now();
            let missing = |reason: &str, was_rejected| MissingRelease {
                version: version.clone(),
                arch: arch.clone(),
                reason: one_line(reason),
                was_rejected,
                took: started.elapsed(),
            };
            if let Some(from_image) = super::images::get(session, live, &version, &arch, &cache).await {
                return from_image.map_err(|reason| missing(&reason, false));
            }
            let reported_mib = Mutex::new(0);
            let progress = |fetched: Fetched| {
                // Report progress at most once per megabyte.
                let Ok(mut reported_mib) = reported_mib.lock() else { return };
                if fetched.done.0 >> 20 > *reported_mib || Some(fetched.done) == fetched.total {
                    *reported_mib = fetched.done.0 >> 20;
                    let what = format!("etcd {version} for linux-{arch}");
                    let done = fetched.done;
                    let total = fetched.total;
                    events(Event::transfer(StepId(0), None, what, done, total, Some(FETCH_STALL)));
                }
            };
            let platform = Platform::linux(&arch);
            let mut sources = session.cluster.releases.clone();
            // Without helper pods, no image can be read.
            let is_image = |source: &ReleaseSource| matches!(source, ReleaseSource::Image(_));
            if live.observation.inventory.access() == MemberAccess::EtcdApi && sources.iter().all(is_image) {
                sources = vec![ReleaseSource::Upstream];
            }
            let resolved = resolve(&sources, &version, &platform, &cache, |_| None, &progress).await;
            resolved.map_err(|error| missing(&error.to_string(), !matches!(error, ArtifactError::NoSource { .. })))
        }
    });
    let mut found = Vec::new();
    let mut missing = Vec::new();
    for release in join_all(each).await {
        match release {
            Ok(release) => found.push(release),
            Err(release) => missing.push(release),
        }
    }
    Ok((found, missing))
}

fn one_line(error: &str) -> String {
    error.lines().map(str::trim).collect::<Vec<_>>().join("; ")
}

pub fn pin(release: &Release) -> ReleasePin {
    let checked = match release.checked {
        Checked::Pinned => "pinned",
        Checked::Sums => "sums",
        Checked::FirstUse => "first-use",
        Checked::Image => "image",
    };
    let binaries: BTreeMap<String, PinnedBinary> = release
        .binaries
        .iter()
        .map(|(program, binary)| (program.clone(), PinnedBinary { sha256: binary.sha256, size: binary.size }))
        .collect_map();
    ReleasePin {
        version: release.version.clone(),
        arch: release.platform.arch.clone(),
        source: release.source.clone(),
        archive_sha256: release.archive_sha256,
        checked: checked.to_owned(),
        binaries,
    }
}
