//! Finds the image of a release, pulls it on the hosts, and copies its programs to the controller.

use std::path::Path;

use crate::artifact::{Image, Platform, Release, resolve};
use crate::erased::{join_all, tasks};
use crate::facts::inventory::{Engine, HostFacts};
use crate::host::Host;
use crate::knowledge::Feature;
use crate::plan::images_for;
use crate::runtime::{ImageDownload, RuntimeError, download_programs, pull_image};
use crate::session::base::context::Session;
use crate::session::observation::observe::Live;
use crate::spec::model::ReleaseSource;
use crate::units::{Hinted, Version};

/// A reachable host of a declared member.
struct Target<'a> {
    host: &'a Host,
    engine: Engine,
    /// Its member already has the version.
    has_version: bool,
}

/// Returns `None` if the release does not come from an image, because no host runs images of that architecture. The error lists why
/// each possible image cannot be used.
pub(in crate::session) async fn get(
    session: &Session,
    live: &Live,
    version: &Version,
    arch: &str,
    cache: &Path,
) -> Option<Result<Release, String>> {
    let cluster = &session.cluster;
    let inventory = &live.observation.inventory;
    if !cluster.runtime.uses_images() {
        return None;
    }
    let targets = cluster.members.iter().filter_map(|member| {
        let facts = inventory.member(&member.name)?.host.known().filter(|facts| facts.arch == arch)?;
        let has_version = facts.member.as_ref().is_some_and(|own| own.binary.version.as_ref() == Some(version));
        let recorded = || Some(live.installations.get(&member.name)?.container.as_ref()?.engine);
        let declared = || cluster.runtime.declared_engine().map(Engine::from);
        let engine = engine(facts).or_else(declared).or_else(recorded)?;
        Some(Target { host: live.hosts.get(&member.name)?.as_ref().ok()?, engine, has_version })
    });
    let targets: Vec<Target<'_>> = targets.collect();
    if targets.is_empty() {
        return None;
    }
    let mut reasons = Vec::new();
    // A member that is installed from a backup starts from the image that its files name.
    let mut recorded = live.installations.values().filter_map(|setup| Some(setup.container.as_ref()?.image.clone()));
    let names = match recorded.next() {
        Some(name) if !cluster.runtime.is_managed() => vec![name],
        _ => images_for(cluster, inventory, version),
    };
    for name in names {
        match fetch(session, &targets, &name, version, arch, cache).await {
            Ok(release) => return Some(Ok(release)),
            Err(why) => reasons.push(why),
        }
    }
    if reasons.is_empty() {
        reasons.push("the members' image is unknown".to_owned());
    }
    Some(Err(format!("no image of etcd {version} can be used: {}", reasons.join("; "))))
}

fn engine(facts: &HostFacts) -> Option<Engine> {
    let own = facts.member.as_ref().and_then(|member| member.container.as_ref());
    own.map(|container| container.engine).or_else(|| facts.pod.as_ref().map(|_| Engine::Kubelet))
}

async fn fetch(
    session: &Session,
    targets: &[Target<'_>],
    name: &str,
    version: &Version,
    arch: &str,
    cache: &Path,
) -> Result<Release, String> {
    let describe = |error: RuntimeError| error.problem().observed;
    // One host supplies the programs. Of the others, only those that will change need the image.
    let source = targets.iter().find(|target| target.has_version).or(targets.first()).ok_or("no host is reachable")?;
    let others = targets.iter().filter(|target| !target.has_version && !std::ptr::eq(*target, source));
    let pulls = std::iter::once(source).chain(others).map(|target| pull_image(target.host, target.engine, name));
    let digests: Vec<_> = join_all(pulls).await.into_iter().collect::<Result<_, _>>().map_err(describe)?;
    let name = name.to_owned();
    let platform = Platform::linux(arch);
    let image = Image { name, digest: digests[0], version: version.clone(), platform };

    let lookup = image.clone();
    let place = cache.to_owned();
    let needs_etcdutl = session.modules.knowledge.features(version).has(Feature::Etcdutl);
    if let Ok(Some(release)) = tasks::spawn_blocking(move || lookup.cached(&place)).await
        && (!needs_etcdutl || release.binaries.contains_key("etcdutl"))
    {
        return Ok(release);
    }
    let dir = tempfile::tempdir_in(cache).map_err(|error| format!("{}: {error}", cache.display()))?;
    let store = session.cluster.runtime.store();
    let features = session.modules.knowledge.features(version);
    let unsupported_arch = features.unsupported_arch(arch);
    let download =
        ImageDownload { engine: source.engine, image: &image.name, store: &store, version, unsupported_arch };
    download_programs(source.host, &download, dir.path()).await.map_err(describe)?;
    if needs_etcdutl && !dir.path().join("etcdutl").exists() {
        add_etcdutl(session, &image, dir.path(), cache).await;
    }
    let cache = cache.to_owned();
    tasks::spawn_blocking(move || image.install(dir.path(), &cache)).await.map_err(|error| error.to_string())?
}

/// Takes the program from the release archive. Without it, the planner refuses whatever needs it.
async fn add_etcdutl(session: &Session, image: &Image, dir: &Path, cache: &Path) {
    let is_archive = |source: &&ReleaseSource| !matches!(source, ReleaseSource::Image(_));
    let mut sources: Vec<ReleaseSource> = session.cluster.releases.iter().filter(is_archive).cloned().collect();
    if sources.is_empty() {
        sources.push(ReleaseSource::Upstream);
    }
    // Use a separate cache, because the image's programs take the archive's usual place in the main one.
    let Ok(own_cache) = tempfile::tempdir_in(cache) else { return };
    match resolve(&sources, &image.version, &image.platform, own_cache.path(), |_| None, &|_| ()).await {
        Ok(release) => drop(std::fs::copy(release.dir.join("etcdutl"), dir.join("etcdutl"))),
        Err(error) => tracing::debug!(%error, "cannot fetch etcdutl"),
    }
}
