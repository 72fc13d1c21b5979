//! Fetches and pins the releases that a plan needs.

use std::collections::BTreeMap;
use std::sync::Mutex;

use futures_util::future::join_all;

use crate::artifact::{Checked, FETCH_STALL, Fetched, Platform, Release, resolve};
use crate::execute::event::Event;
use crate::execute::wait::millis;
use crate::plan::model::{PinnedBinary, Plan, ReleasePin, StepId};
use crate::plan::{Creation, Input, pin_test_restore_releases, test_restore_releases};
use crate::session::plan::Live;
use crate::session::{Events, Session, SessionError};
use crate::units::Version;

/// The releases that were fetched, and why the others could not be.
#[derive(Default)]
pub struct FetchedReleases {
    pub releases: Vec<Release>,
    pub missing: Vec<String>,
}

impl FetchedReleases {
    pub fn pins(&self) -> Vec<ReleasePin> {
        self.releases.iter().map(pin).collect()
    }
}

pub async fn get(
    session: &Session,
    live: &Live,
    wanted: impl IntoIterator<Item = (Version, String)>,
    events: Events<'_>,
) -> Result<FetchedReleases, SessionError> {
    let cache = session.state.make_cache_dir()?;
    let each = wanted.into_iter().map(|(version, arch)| {
        let cache = cache.clone();
        async move {
            if let Some(from_image) = super::images::get(session, live, (&version, &arch), &cache).await {
                return from_image;
            }
            let reported_mib = Mutex::new(0);
            let progress = |fetched: Fetched| {
                // Report progress at most once per megabyte.
                let Ok(mut reported_mib) = reported_mib.lock() else { return };
                if fetched.done.0 >> 20 > *reported_mib || Some(fetched.done) == fetched.total {
                    *reported_mib = fetched.done.0 >> 20;
                    let what = format!("etcd {version} for linux-{arch}");
                    let (done, total) = (fetched.done, fetched.total);
                    let stall_ms = Some(millis(FETCH_STALL));
                    events(Event::Progress {
                        step: StepId(0),
                        member: None,
                        what,
                        done,
                        total,
                        bound_ms: None,
                        stall_ms,
                    });
                }
            };
            let platform = Platform::linux(&arch);
            let sources = &session.cluster.releases;
            resolve(sources, &version, &platform, &cache, |_| None, &progress).await.map_err(|error| error.to_string())
        }
    });
    let mut found = FetchedReleases::default();
    for release in join_all(each).await {
        match release {
            Ok(release) => found.releases.push(release),
            Err(error) => found.missing.push(one_line(&error)),
        }
    }
    Ok(found)
}

impl Session {
    /// A test restore runs on the controller. If no host has its architecture, that release is fetched and pinned as well.
    pub(super) async fn add_test_restore_releases(
        &self,
        plan: &mut Plan,
        live: &mut Live,
        events: Events<'_>,
    ) -> Result<(), SessionError> {
        let arch = Platform::of_controller().arch;
        let found = get(self, live, test_restore_releases(plan, &arch), events).await?;
        let input =
            Input { releases: &found.pins(), missing_releases: &found.missing, ..self.input(live, Creation::NotKnown) };
        pin_test_restore_releases(&input, plan, &arch).map_err(SessionError::Refused)?;
        live.found.releases.extend(found.releases);
        Ok(())
    }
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
        .collect();
    ReleasePin {
        version: release.version.clone(),
        arch: release.platform.arch.clone(),
        source: release.source.clone(),
        archive_sha256: release.archive_sha256,
        checked: checked.to_owned(),
        binaries,
    }
}
