//! Decides whether a claim is true, by asking etcd and the hosts.

use crate::client::{Access, Client, Endpoint, Listed};
use crate::hosts::{Port, Slot};
use crate::spec::{APP, Presence, Spec, Tls, Users, VERSIONS};

/// The error says what contradicts the claim.
pub type Verdict = Result<(), String>;

fn require(is_true: bool, otherwise: impl FnOnce() -> String) -> Verdict {
    if is_true { Ok(()) } else { Err(otherwise()) }
}

pub struct Checker<'a> {
    pub client: Client<'a>,
    pub spec: &'a Spec,
}

impl Checker<'_> {
    /// Returns the member list of a member that is healthy.
    fn member_list(&self) -> Result<Vec<Listed>, String> {
        let healthy = Slot::all().filter(|slot| self.client.healthy_endpoint(*slot).is_some());
        healthy
            .into_iter()
            .find_map(|slot| self.client.member_list(slot))
            .ok_or_else(|| "no member is healthy".to_owned())
    }

    /// Every listed member is a voter, and healthy.
    pub fn is_healthy(&self) -> Verdict {
        for entry in self.member_list()? {
            let slot = Slot::named(&entry.name).ok_or_else(|| format!("{:?} has never started", entry.peer_urls))?;
            require(!entry.is_learner, || format!("{slot} is a learner"))?;
            self.client.healthy_endpoint(slot).ok_or_else(|| format!("{slot} is not healthy"))?;
        }
        Ok(())
    }

    pub fn matches_spec(&self) -> Verdict {
        self.is_healthy()?;
        let list = self.member_list()?;
        let present = self.spec.with_presence(Presence::Present);
        let mut listed: Vec<Slot> = list.iter().filter_map(|entry| Slot::named(&entry.name)).collect();
        listed.sort();
        require(listed == present, || format!("the member list has {listed:?}, not {present:?}"))?;
        for slot in self.spec.with_presence(Presence::Absent) {
            require(self.client.hosts.running_binary(slot).is_none(), || format!("{slot} is absent, but runs"))?;
        }
        let mut schemes = Vec::new();
        for (slot, entry) in list.iter().filter_map(|entry| Some((Slot::named(&entry.name)?, entry))) {
            self.check_process(slot).map_err(|why| format!("{slot} {why}"))?;
            schemes.push(self.check_urls(slot, entry).map_err(|why| format!("{slot} {why}"))?);
        }
        require(schemes.iter().all(|own| *own == schemes[0]), || {
            format!("the members differ in their use of TLS: {schemes:?}")
        })?;
        self.spec.users.map_or(Ok(()), |users| self.check_users(users))
    }

    fn check_process(&self, slot: Slot) -> Verdict {
        let binary = self.client.hosts.running_binary(slot).ok_or("has no process")?;
        require(!binary.contains("(deleted)"), || "would restart on another binary".to_owned())?;
        if let Some(path) = self.spec.data_dir(self.client.hosts, slot) {
            let open_files = self.client.hosts.run(slot, "ls -l /proc/$pid/fd/ || true").unwrap_or_default();
            require(open_files.contains(&format!("{path}/member/snap/db")), || format!("does not run in {path}"))?;
        }
        let endpoint = self.client.healthy_endpoint(slot).ok_or("is not healthy")?;
        let get = |path| self.client.get(&endpoint, path).map_err(|_| format!("does not serve {path}"));
        let versions = get("/version")?;
        let declared = VERSIONS[self.spec.version];
        let minor = declared.rsplit_once('.').map_or(declared, |(minor, _)| minor);
        let expected = [format!("\"etcdserver\":\"{declared}\""), format!("\"etcdcluster\":\"{minor}.")];
        require(expected.iter().all(|part| versions.contains(part)), || format!("reports {versions}, not {declared}"))?;
        let metrics = get("/metrics")?;
        let quota =
            metrics.lines().find_map(|line| line.strip_prefix("etcd_server_quota_backend_bytes ")?.parse::<f64>().ok());
        require(quota == Some(self.spec.quota as f64), || format!("has the quota {quota:?}, not {}", self.spec.quota))
    }

    fn check_urls(&self, slot: Slot, entry: &Listed) -> Result<Schemes, String> {
        let place = self.spec.place(self.client.hosts, slot);
        let at = |access| Endpoint { place, access };
        let serves = |access, port| self.client.request(&at(access), port, "/version", &[]).is_ok();
        let serves_tls = |port| Access::all().any(|access| access != Access::Plain && serves(access, port));
        let schemes = Schemes {
            plain_clients: serves(Access::Plain, Port::Client),
            tls_clients: serves_tls(Port::Client),
            tls_peers: serves_tls(Port::Peer),
        };
        let expected = match self.spec.tls {
            // The spec of an adopted cluster that is silent about TLS leaves it as it is.
            None if self.client.hosts.is_adopted() => schemes,
            // It declares HTTP URLs. An HTTPS listener that an earlier spec has added stays, because no revert touches URLs.
            None => Schemes { plain_clients: true, tls_peers: false, ..schemes },
            Some(tls) => Schemes { plain_clients: tls == Tls::Optional, tls_clients: true, tls_peers: true },
        };
        require(schemes == expected, || format!("serves {schemes:?} at {}, not {expected:?}", place.address))?;
        let url = |is_tls, port| at(if is_tls { Access::Anonymous } else { Access::Plain }).url(port);
        let peer_url = url(schemes.tls_peers, Port::Peer);
        let client_url = url(!schemes.plain_clients, Port::Client);
        require(entry.peer_urls == [peer_url.as_str()], || {
            format!("is listed at {:?}, not {peer_url}", entry.peer_urls)
        })?;
        require(entry.client_urls == [client_url.as_str()], || {
            format!("advertises {:?}, not {client_url}", entry.client_urls)
        })?;
        if let Some(tls) = self.spec.tls {
            let ca = self.spec.ca;
            let other = 1 - self.spec.ca;
            for port in [Port::Client, Port::Peer] {
                require(serves(Access::Strict(ca), port), || format!("does not use CA {ca} on its {port:?} port"))?;
            }
            let trusts_other = serves(Access::Certified(other), Port::Peer);
            require(trusts_other == self.spec.trusts_other_ca, || format!("trusts CA {other}: {trusts_other}"))?;
            let is_open = tls == Tls::Required && serves(Access::Anonymous, Port::Client);
            require(!is_open, || "serves a client without a certificate".to_owned())?;
        }
        Ok(schemes)
    }

    fn check_users(&self, users: Users) -> Verdict {
        let endpoint = self.client.any_healthy_endpoint().map_err(|failure| failure.detail)?;
        let is_open = self.client.etcdctl_as(&endpoint, None, &["get", "/app/key"]).is_ok();
        require(is_open != users.is_enabled, || format!("a client without a user may read: {is_open}"))?;
        let login = format!("{APP}:{}", users.app_password());
        let as_app = |key| self.client.etcdctl_as(&endpoint, Some(&login), &["put", key, "value"]).is_ok();
        if users.is_enabled {
            require(as_app("/app/key"), || format!("{APP} cannot write with its declared password"))?;
            require(!as_app("/other"), || format!("{APP} can write outside its prefix"))
        } else {
            let described = self.client.etcdctl(&endpoint, &["user", "get", APP]).unwrap_or_default();
            require(described.contains(&format!("Roles: {APP}")), || format!("{APP} or its role is missing"))
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Schemes {
    plain_clients: bool,
    tls_clients: bool,
    tls_peers: bool,
}
