//! Fetches and pins the releases that a plan needs.

use std::collections::BTreeMap;
use std::time::Instant;

use parking_lot::Mutex;

use super::images::FromImage;
use crate::artifact::{ArtifactError, FETCH_STALL, Fetched, Found, Platform, Release, find};
use crate::erased::{CollectMap as _, join_all};
use crate::execute::event::Event;
use crate::knowledge::Feature;
use crate::plan::MissingRelease;
use crate::plan::model::{PinnedBinary, ReleasePin, StepId};
use crate::plan::preconditions::provenance::{SandboxGap, warn_unproved};
use crate::sandbox::Sandbox;
use crate::session::base::{Events, SessionError};
use crate::session::observation::{Live, Observer};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::ReleaseSource;
use crate::units::{Verification, Version};

/// One release, for the hosts and for the controller.
pub(in crate::session) struct Obtained {
    for_hosts: Found,
    /// It runs on the controller in place of an image's programs.
    archive: Option<Found>,
}

impl Obtained {
    pub(in crate::session) fn for_controller(&self) -> &Release {
        &self.archive.as_ref().unwrap_or(&self.for_hosts).release
    }
}

/// Returns the releases that were fetched, and why the others could not be. Records in `live` how far they can be trusted.
pub async fn get(
    observer: &Observer<'_>,
    live: &mut Live,
    wanted: Vec<(Version, String)>,
    events: Events<'_>,
) -> Result<(Vec<Release>, Vec<MissingRelease>), SessionError> {
    let (obtained, missing) = obtain(observer, live, wanted, events).await?;
    let mut found = Vec::new();
    for Obtained { for_hosts, archive } in obtained {
        let release = for_hosts.release;
        let provenance = &mut live.gathered.provenance;
        if for_hosts.is_unproved || archive.as_ref().is_some_and(|archive| archive.is_unproved) {
            // A backup shows no plan, and a restore runs the programs before it has one.
            events(Event::notice(warn_unproved(&release.version).observed));
            provenance.unproved.insert((release.version.clone(), release.platform.arch.clone()));
        }
        let may_run_here = release.platform.arch == live.gathered.controller_arch;
        if let Some(archive) = archive {
            live.archives.push(archive.release);
        } else if may_run_here
            && release.checked == Verification::Image
            && let Some(gap) = sandbox_gap(observer, &release.version).await
        {
            let upstream = upstream_archive(observer, &release).await?;
            match upstream {
                Some(archive) => live.archives.push(archive),
                None => provenance.exposed.extend([(release.version.clone(), gap)]),
            }
        }
        found.push(release);
    }
    Ok((found, missing))
}

/// Returns upstream's build of an image's release, for a controller that cannot confine the image's own programs. It is only
/// tried then, so that other controllers need no download.
pub(in crate::session) async fn upstream_archive(
    observer: &Observer<'_>,
    of_image: &Release,
) -> Result<Option<Release>, SessionError> {
    let cluster = observer.cluster;
    let names_archive = cluster.releases.iter().any(|source| matches!(source, ReleaseSource::Url(_)));
    if names_archive || cluster.allows_no_sandbox {
        return Ok(None);
    }
    let cache = observer.state.make_cache_dir()?;
    let found = find(&[ReleaseSource::Upstream], &of_image.version, &of_image.platform, &cache, &|_| ()).await;
    Ok(found.inspect_err(|error| tracing::debug!(%error, "upstream has no archive")).ok().map(|found| found.release))
}

async fn sandbox_gap(observer: &Observer<'_>, version: &Version) -> Option<SandboxGap> {
    let has_sockets = observer.modules.knowledge.features(version).has(Feature::UnixClientSockets);
    match Sandbox::best().await {
        Sandbox::Unavailable => Some(SandboxGap::Unavailable),
        _ if !has_sockets => Some(SandboxGap::NeedsLoopback),

        Sandbox::Namespaces { .. } | Sandbox::Landlock { .. } => None,
    }
}

pub(in crate::session) async fn obtain(
    observer: &Observer<'_>,
    live: &Live,
    wanted: Vec<(Version, String)>,
    events: Events<'_>,
) -> Result<(Vec<Obtained>, Vec<MissingRelease>), SessionError> {
    let cache = observer.state.make_cache_dir()?;
    let each = wanted.into_iter().map(async |(version, arch)| {
        let started = Instant::now();
        let missing = |reason: &str, was_rejected| MissingRelease {
            version: version.clone(),
            arch: arch.clone(),
            reason: one_line(reason),
            was_rejected,
            took: started.elapsed(),
        };
        if let Some(from_image) = super::images::get(observer, live, &version, &arch, &cache).await {
            return match from_image {
                Ok(FromImage { found, archive }) => Ok(Obtained { for_hosts: found, archive }),
                Err(reason) => Err(missing(&reason, false)),
            };
        }
        let reported_mib = Mutex::new(0);
        let progress = |fetched: Fetched| {
            // Report progress at most once per megabyte.
            let mut reported_mib = reported_mib.lock();
            if fetched.done.0 >> 20 > *reported_mib || Some(fetched.done) == fetched.total {
                *reported_mib = fetched.done.0 >> 20;
                let what = format!("etcd {version} for linux-{arch}");
                events(Event::transfer(StepId(0), None, what, fetched.done, fetched.total, Some(FETCH_STALL)));
            }
        };
        let platform = Platform::linux(&arch);
        let mut sources = observer.cluster.releases.clone();
        // Without helper pods, no image can be read.
        let is_image = |source: &ReleaseSource| matches!(source, ReleaseSource::Image(_));
        if live.observation.inventory.access() == MemberAccess::EtcdApi && sources.iter().all(is_image) {
            sources = vec![ReleaseSource::Upstream];
        }
        match find(&sources, &version, &platform, &cache, &progress).await {
            Ok(found) => Ok(Obtained { for_hosts: found, archive: None }),
            Err(error) => Err(missing(&error.to_string(), !matches!(error, ArtifactError::NoSource { .. }))),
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
        checked: release.checked,
        binaries,
    }
}
