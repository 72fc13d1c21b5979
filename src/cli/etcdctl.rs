//! The options and variables of etcdctl that `import` accepts.

use std::path::{Path, PathBuf};

use clap::Args;

use crate::cli::failure::Failure;
use crate::cli::specs::absolute;
use crate::import::{PASSWORD, Target};

#[derive(Debug, Args)]
pub(super) struct EtcdctlOptions {
    /// Use only etcd's API, as runtime "external" does, even if the members could be adopted.
    #[arg(long, conflicts_with = "process")]
    external: bool,
    /// The CA that signed the members' certificates, on this machine. Implies -external. Defaults to ETCDCTL_CACERT.
    #[arg(long, value_name = "FILE")]
    cacert: Option<PathBuf>,
    /// A client certificate on this machine. Implies -external. Defaults to ETCDCTL_CERT.
    #[arg(long, value_name = "FILE", requires = "key")]
    cert: Option<PathBuf>,
    /// The key of that certificate. Defaults to ETCDCTL_KEY.
    #[arg(long, value_name = "KEY_PEM", requires = "cert")]
    key: Option<PathBuf>,
}

pub(super) struct Etcdctl {
    pub is_external: bool,
    pub endpoints: Vec<Target>,
    /// Keyed by their attribute names in the `client` block.
    pub certificates: Vec<(&'static str, String)>,
    pub user: Option<String>,
    /// The spec's variable with that user's password, unless it is already set.
    pub password: Vec<(String, String)>,
}

impl EtcdctlOptions {
    pub fn has_files(&self) -> bool {
        self.cacert.is_some() || self.cert.is_some()
    }

    /// `ETCDCTL_ENDPOINTS` is read only if the command line has no hosts.
    pub fn resolve(&self, environment: &[(String, String)], needs_hosts: bool) -> Result<Etcdctl, Failure> {
        let variable = |name: &str| {
            environment.iter().find(|(own, value)| own == name && !value.is_empty()).map(|(_, value)| value.as_str())
        };
        let mut certificates = Vec::new();
        for (key, given, name) in [
            ("ca", &self.cacert, "ETCDCTL_CACERT"),
            ("cert", &self.cert, "ETCDCTL_CERT"),
            ("key", &self.key, "ETCDCTL_KEY"),
        ] {
            if let Some(path) = given.as_deref().or(variable(name).map(Path::new)) {
                certificates.push((key, absolute(path)?));
            }
        }
        let scheme = if certificates.is_empty() { "http" } else { "https" };
        let endpoint = |text: &str| {
            let url = if text.contains("://") { text.to_owned() } else { format!("{scheme}://{text}") };
            url.parse().map_err(|error| Failure::Usage(format!("ETCDCTL_ENDPOINTS: {error}")))
        };
        let listed = if needs_hosts { variable("ETCDCTL_ENDPOINTS") } else { None };
        let listed = listed.into_iter().flat_map(|list| list.split(','));
        let endpoints: Vec<Target> = listed.map(str::trim).map(endpoint).collect::<Result<_, _>>()?;
        let login = variable("ETCDCTL_USER").map(|user| match variable("ETCDCTL_PASSWORD") {
            Some(password) => (user, Some(password)),
            None => user.split_once(':').map_or((user, None), |(user, password)| (user, Some(password))),
        });
        let name = format!("QUORATE_VAR_{PASSWORD}");
        let password = if variable(&name).is_none() { login.and_then(|(_, password)| password) } else { None };
        Ok(Etcdctl {
            is_external: self.external || self.has_files() || !endpoints.is_empty(),
            endpoints,
            certificates,
            user: login.map(|(user, _)| user.to_owned()),
            password: Vec::from_iter(password.map(|password| (name, password.to_owned()))),
        })
    }
}
