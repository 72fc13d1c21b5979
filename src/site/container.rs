//! The manifest or the unit of a member that quorate creates from an image. The image's name is masked in both.

use std::collections::BTreeMap;

use super::{CreateSpec, SiteError, check_path, member_args, systemd_quote};
use crate::spec::model::{Container, ContainerEngine};
use crate::units::image::MASK;
use crate::units::is_below;

/// Where a `certificates` block puts its files. It is always mounted, so that TLS can be turned on later.
const PKI_DIR: &str = "/etc/etcd/pki";

/// Returns the directories that the container sees at the host's own paths, and whether each is read-only.
pub(crate) fn mounts(spec: &CreateSpec) -> Result<BTreeMap<String, bool>, SiteError> {
    let parent = |path: &str| check_path("mounted directory", path.rsplit_once('/').map_or("", |(parent, _)| parent));
    let site = spec.locate()?;
    let mut mounts = BTreeMap::from([(PKI_DIR.to_owned(), true)]);
    for (_, path) in spec.settings.iter().filter(|(option, path)| option.ends_with("-file") && !path.is_empty()) {
        mounts.insert(parent(path)?, true);
    }
    // etcd creates its WAL directory by a rename, so that cannot be the mount point.
    if let Some(wal) = site.wal_dir.as_ref().filter(|wal| !is_below(wal, &site.data_dir)) {
        mounts.insert(parent(wal)?, false);
    }
    mounts.insert(site.data_dir, false);
    Ok(mounts)
}

fn render(name: &str, template: &str, spec: &CreateSpec, more: minijinja::Value) -> Result<String, SiteError> {
    let mut environment = minijinja::Environment::new();
    environment.add_filter("word", |text: &str| systemd_quote(text, "%$"));
    environment.add_filter("scalar", |text: &str| serde_json::Value::from(text).to_string());
    let values = minijinja::context! {
        image => MASK,
        args => member_args(spec)?,
        environment => Vec::from_iter(spec.environment.clone()),
        mounts => Vec::from_iter(mounts(spec)?),
        ..more
    };
    environment
        .render_str(template, values)
        .map(|text| text + "\n")
        .map_err(|error| SiteError::Template { name: name.to_owned(), reason: error.to_string() })
}

pub(super) fn render_pod(spec: &CreateSpec) -> Result<String, SiteError> {
    let manifest = spec.locate()?.binary;
    let name = std::path::Path::new(&manifest).file_stem().unwrap_or_default().to_string_lossy();
    render("pod.yaml.j2", include_str!("pod.yaml.j2"), spec, minijinja::context! { name })
}

pub(crate) fn render_container_unit(spec: &CreateSpec, runtime: &Container) -> Result<String, SiteError> {
    let engine = if runtime.engine == Some(ContainerEngine::Podman) { "podman" } else { "docker" };
    let more = minijinja::context! { engine, name => runtime.created_name() };
    render("container.service.j2", include_str!("container.service.j2"), spec, more)
}
