//! Reaches the members with curl and etcdctl, whatever their address, scheme and CA are at the moment.

use std::net::TcpStream;
use std::path::{Path, PathBuf};

use serde::Deserialize;

use crate::hosts::{Hosts, Place, Port, Slot};
use crate::spec::{ADMIN, ADMIN_PASSWORD};
use crate::{Checked, FailureKind, pki, shell};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    Plain,
    /// Accepts a server from either CA, and presents a certificate from this one.
    Certified(usize),
    /// Accepts only a server from this CA, and presents a certificate from it.
    Strict(usize),
    /// Accepts a server from either CA, and presents no certificate.
    Anonymous,
}

impl Access {
    pub fn all() -> impl Iterator<Item = Self> {
        [Self::Plain].into_iter().chain((0..pki::CAS).map(Self::Certified))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Endpoint {
    pub place: Place,
    pub access: Access,
}

impl Endpoint {
    pub fn url(&self, port: Port) -> String {
        self.place.url(if self.access == Access::Plain { "http" } else { "https" }, port)
    }
}

/// An entry of the member list.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct Listed {
    pub id: u64,
    #[serde(default)]
    pub name: String,
    #[serde(rename = "peerURLs")]
    pub peer_urls: Vec<String>,
    #[serde(default, rename = "clientURLs")]
    pub client_urls: Vec<String>,
    #[serde(default, rename = "isLearner")]
    pub is_learner: bool,
}

#[derive(Clone, Copy)]
pub struct Client<'a> {
    pub hosts: &'a Hosts,
    pub pki: &'a Path,
    pub etcdctl: &'a Path,
}

impl Client<'_> {
    /// curl and etcdctl have the same options for this.
    fn tls_options(&self, access: Access) -> Vec<PathBuf> {
        let file = |option: &str, name: String| [PathBuf::from(option), self.pki.join(name)];
        let identity =
            |ca| [file("--cert", format!("client{ca}.pem")), file("--key", format!("client{ca}-key.pem"))].concat();
        let either_ca = file("--cacert", "cas.pem".to_owned()).to_vec();
        match access {
            Access::Plain => Vec::new(),
            Access::Anonymous => either_ca,
            Access::Certified(ca) => [either_ca, identity(ca)].concat(),
            Access::Strict(ca) => [file("--cacert", format!("ca{ca}.pem")).to_vec(), identity(ca)].concat(),
        }
    }

    /// Returns the body of a successful response.
    pub fn request(&self, endpoint: &Endpoint, port: Port, path: &str, options: &[&str]) -> Checked<String> {
        // Most endpoints are unused, and starting curl for each is slow.
        if !self.hosts.is_adopted() {
            TcpStream::connect(endpoint.place.socket(port))?;
        }
        let mut curl = self.hosts.command("curl");
        curl.args(["-fsS", "--noproxy", "*", "--http1.1", "-m", "3"])
            .args(self.tls_options(endpoint.access))
            .args(options);
        shell::output(curl.arg(format!("{}{path}", endpoint.url(port))))
    }

    pub fn get(&self, endpoint: &Endpoint, path: &str) -> Checked<String> {
        self.request(endpoint, Port::Client, path, &[])
    }

    /// Returns every way in which a client might reach the member.
    pub fn endpoints(&self, slot: Slot) -> impl Iterator<Item = Endpoint> {
        let places = [false, true].map(|is_second| self.hosts.place(slot, is_second));
        places.into_iter().flat_map(|place| Access::all().map(move |access| Endpoint { place, access }))
    }

    /// Returns the member's endpoint, if it is healthy.
    pub fn healthy_endpoint(&self, slot: Slot) -> Option<Endpoint> {
        let responding = self.endpoints(slot).find(|endpoint| self.get(endpoint, "/version").is_ok())?;
        self.get(&responding, "/health").is_ok_and(|health| health.contains("\"true\"")).then_some(responding)
    }

    pub fn any_healthy_endpoint(&self) -> Checked<Endpoint> {
        Slot::all()
            .find_map(|slot| self.healthy_endpoint(slot))
            .ok_or_else(|| FailureKind::Setup.because("no member is healthy"))
    }

    /// Asks the member's peer port, which responds without a quorum and without a login.
    pub fn member_list(&self, slot: Slot) -> Option<Vec<Listed>> {
        let body =
            self.endpoints(slot).find_map(|endpoint| self.request(&endpoint, Port::Peer, "/members", &[]).ok())?;
        serde_json::from_str(&body).ok()
    }

    pub fn etcdctl_as(&self, endpoint: &Endpoint, login: Option<&str>, args: &[&str]) -> Checked<String> {
        let mut etcdctl = self.hosts.command(self.etcdctl);
        etcdctl.arg("--endpoints").arg(endpoint.url(Port::Client)).args(self.tls_options(endpoint.access));
        shell::output(etcdctl.args(login.iter().flat_map(|login| ["--user", login])).args(args))
    }

    /// Logs in only if it has to.
    pub fn etcdctl(&self, endpoint: &Endpoint, args: &[&str]) -> Checked<String> {
        let login = format!("{ADMIN}:{ADMIN_PASSWORD}");
        self.etcdctl_as(endpoint, None, args).or_else(|_| self.etcdctl_as(endpoint, Some(&login), args))
    }
}
