//! Where each runtime keeps a member on its host.

use super::{ContainerSite, CreateSpec, ImageSite, Service, Site, SiteError, check_path, check_unit};
use crate::facts::inventory::{ContainerFacts, Engine};
use crate::facts::settings::SettingsKind;
use crate::spec::capabilities::DEFAULT_DATA_DIR;
use crate::spec::model::{Container, External, Process, Runtime, StatefulSet, StaticPod, Systemd};
use crate::units::MemberName;

/// The paths of a member that were observed or declared. The runtime supplies defaults for the others.
#[derive(Clone, Copy, Default)]
pub(crate) struct KnownPaths<'a> {
    pub binary: Option<&'a str>,
    pub data_dir: Option<&'a str>,
    pub wal_dir: Option<&'a str>,
    pub container: Option<&'a ContainerFacts>,
}

impl KnownPaths<'_> {
    fn site(self, service: Service, (what, binary): (&'static str, &str), data_dir: &str) -> Result<Site, SiteError> {
        Ok(Site {
            service,
            binary: check_path(what, binary)?,
            data_dir: check_path("data directory", self.data_dir.unwrap_or(data_dir))?,
            wal_dir: self.wal_dir.map(|dir| check_path("WAL directory", dir)).transpose()?,
        })
    }
}

/// Where a declared runtime keeps things on a host.
pub(crate) trait Layout {
    fn store_dir(&self) -> Result<String, SiteError>;
    fn site(&self, name: &MemberName, known: KnownPaths<'_>) -> Result<Site, SiteError>;
    /// The directory against which etcd resolves relative paths.
    fn working_dir(&self, _name: &MemberName) -> String {
        "/".to_owned()
    }
    /// The unit or the manifest of a member that quorate creates, if the runtime has one. An image's name is masked.
    fn definition(&self, _spec: &CreateSpec) -> Option<Result<String, SiteError>> {
        None
    }
}

pub(crate) fn layout(runtime: &Runtime) -> &dyn Layout {
    match runtime {
        Runtime::Systemd(systemd) => systemd,
        Runtime::Process(process) => process,
        Runtime::StaticPod(pod) => pod,
        Runtime::Container(container) => container,
        Runtime::External(external) => external,
        Runtime::StatefulSet(set) => set,
    }
}

impl Layout for Systemd {
    fn store_dir(&self) -> Result<String, SiteError> {
        check_path("store_dir", &self.store_dir)
    }

    fn site(&self, _name: &MemberName, known: KnownPaths<'_>) -> Result<Site, SiteError> {
        systemd_site(self, known)
    }

    fn definition(&self, spec: &CreateSpec) -> Option<Result<String, SiteError>> {
        Some(super::render_unit(spec))
    }
}

pub(crate) fn systemd_site(runtime: &Systemd, known: KnownPaths<'_>) -> Result<Site, SiteError> {
    let binary = match known.binary {
        Some(binary) => binary.to_owned(),
        None => format!("{}/etcd", check_path("binary directory", &runtime.bin_dir)?),
    };
    known.site(Service::Systemd { unit: check_unit(&runtime.unit)?.to_owned() }, ("binary", &binary), DEFAULT_DATA_DIR)
}

impl Layout for Process {
    fn store_dir(&self) -> Result<String, SiteError> {
        Ok(format!("{}/.quorate", check_path("folder", &self.dir)?))
    }

    fn site(&self, name: &MemberName, known: KnownPaths<'_>) -> Result<Site, SiteError> {
        let dir = format!("{}/{name}", check_path("folder", &self.dir)?);
        known.site(Service::Process { dir: dir.clone() }, ("binary", &format!("{dir}/etcd")), &format!("{dir}/data"))
    }

    fn working_dir(&self, name: &MemberName) -> String {
        format!("{}/{name}", self.dir)
    }
}

impl Layout for StaticPod {
    fn definition(&self, spec: &CreateSpec) -> Option<Result<String, SiteError>> {
        Some(super::render_manifest(spec))
    }

    fn store_dir(&self) -> Result<String, SiteError> {
        check_path("store_dir", &self.store_dir)
    }

    fn site(&self, _name: &MemberName, known: KnownPaths<'_>) -> Result<Site, SiteError> {
        let store = Layout::store_dir(self)?;
        let image = match known.container {
            Some(facts) => ImageSite::new(store, facts),
            None => ImageSite::unobserved(store, Engine::Kubelet, SettingsKind::Manifest),
        };
        known.site(Service::StaticPod { image }, ("manifest", &self.manifest), DEFAULT_DATA_DIR)
    }
}

impl Layout for StatefulSet {
    fn store_dir(&self) -> Result<String, SiteError> {
        Ok(Self::STORE.to_owned())
    }

    fn site(&self, _name: &MemberName, known: KnownPaths<'_>) -> Result<Site, SiteError> {
        let service = match known.container {
            Some(facts) => Service::StatefulSet { image: ImageSite::new(Self::STORE.to_owned(), facts) },
            None => Service::External,
        };
        known.site(service, ("image", &self.path_of("image")), DEFAULT_DATA_DIR)
    }
}

impl Layout for Container {
    fn definition(&self, spec: &CreateSpec) -> Option<Result<String, SiteError>> {
        Some(super::render_container_unit(spec, self))
    }

    fn store_dir(&self) -> Result<String, SiteError> {
        check_path("store_dir", &self.store_dir)
    }

    fn site(&self, _name: &MemberName, known: KnownPaths<'_>) -> Result<Site, SiteError> {
        let store = Layout::store_dir(self)?;
        let image = match known.container {
            Some(facts) => ImageSite::new(store, facts),
            None => ImageSite::unobserved(
                store,
                self.engine.map_or(Engine::Docker, Engine::from),
                SettingsKind::ContainerUnit,
            ),
        };
        let container = ContainerSite {
            is_managed: self.engine.is_some(),
            image,
            unit: self.unit.as_deref().map(check_unit).transpose()?.map(str::to_owned),
            compose_file: self.compose_file.as_deref().map(|file| check_path("compose_file", file)).transpose()?,
            name: known
                .container
                .and_then(|facts| facts.name.clone())
                .or(self.service.clone())
                .or(self.name.clone())
                .or(self.created_name()),
            facts: known.container.cloned(),
        };
        known.site(
            Service::Container { container },
            ("file", known.binary.unwrap_or(&self.definition_path())),
            DEFAULT_DATA_DIR,
        )
    }
}

/// Nothing is ever read or written at these paths.
impl Layout for External {
    fn store_dir(&self) -> Result<String, SiteError> {
        Ok(crate::spec::model::store_dir())
    }

    fn site(&self, _name: &MemberName, known: KnownPaths<'_>) -> Result<Site, SiteError> {
        known.site(Service::External, ("binary", "/etcd"), DEFAULT_DATA_DIR)
    }
}

impl Service {
    /// Whether scripts can reach the member's files.
    pub(crate) fn has_files(&self) -> bool {
        match self {
            Self::External => false,
            Self::Systemd { .. }
            | Self::Process { .. }
            | Self::StaticPod { .. }
            | Self::Container { .. }
            | Self::StatefulSet { .. } => true,
        }
    }

    /// A directory that belongs to this member alone, and in which it runs.
    pub(crate) fn home(&self) -> Option<&str> {
        match self {
            Self::Process { dir } => Some(dir),
            Self::Systemd { .. }
            | Self::StaticPod { .. }
            | Self::Container { .. }
            | Self::StatefulSet { .. }
            | Self::External => None,
        }
    }
}
