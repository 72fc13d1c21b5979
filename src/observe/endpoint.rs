//! Builds the endpoint through which a member's etcd is reached from its host.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use crate::etcd::{Client, Dialer, Endpoint, HttpPort, TlsAccess};
use crate::facts::inventory::{FailureKind, MemberFacts, Unobserved};
use crate::host::{Host, HostError, Privilege, Script};
use crate::knowledge::Knowledge;
use crate::observe::ObserveOptions;
use crate::observe::access::{self, Material, Materials, Target};
use crate::observe::probe_output::ProbeOutput;
use crate::spec::model::{Cluster, Member};
use crate::units::Hinted;

pub(super) fn endpoint(
    output: &ProbeOutput,
    host: &Host,
    member: &Member,
    (target, http): (&Target, &[Target]),
    materials: &Materials,
    options: &ObserveOptions<'_>,
) -> Result<Endpoint, Unobserved> {
    let pem = |material: &Option<Material>| match material {
        None => Ok(None),
        Some(Material::Inline(text)) => Ok(Some(text.clone())),
        Some(Material::OnHost(path)) => match output.file("secret", path) {
            Some(file) if !file.missing && !file.unreadable => match String::from_utf8(file.content.clone()) {
                Ok(text) => Ok(Some(text)),
                Err(_) => Err(not_asked(format!("{path} is not a PEM file"))),
            },
            Some(file) if file.missing => Err(Unobserved::not_asked(
                FailureKind::FileMissing,
                &format!("{path} does not exist or is not a file; it is needed to connect to etcd"),
            )),
            _ => Err(not_asked(format!(
                "{path} cannot be read by the account that quorate uses on {}; it is needed to connect to etcd",
                host.label()
            ))),
        },
    };
    let deadline = options.etcd_deadline;
    let port = |target: &Target| {
        let mut tls = match &target.tls_server_name {
            None => None,
            Some(name) => Some(TlsAccess {
                ca_pem: pem(&materials.ca)?,
                cert_pem: pem(&materials.cert)?,
                key_pem: pem(&materials.key)?,
                // This is optional: without it, the member is verified by its CA.
                shown_pem: pem(&materials.shown).ok().flatten(),
                server_name: name.clone(),
                clock: host.clock(),
            }),
        };
        if let (Some(tls), Ok(Some(peer_ca))) = (&mut tls, pem(&materials.peer_ca)) {
            tls.also_trust(&peer_ca);
        }
        Ok::<_, Unobserved>(port_of(host, member, target, tls, deadline))
    };
    let HttpPort { label, dial, tls } = port(target)?;
    let http = http.iter().map(port).collect::<Result<_, _>>()?;
    Ok(Endpoint { label, dial, tls, http, login: None, deadline })
}

fn port_of(host: &Host, member: &Member, target: &Target, tls: Option<TlsAccess>, deadline: Duration) -> HttpPort {
    let label = format!("{} ({})", member.name, target.url);
    let host = host.clone();
    let target = target.clone();
    let dial: Dialer = Arc::new(move || {
        let host = host.clone();
        let target = target.clone();
        Box::pin(async move {
            let address = match &target.container_data {
                Some(data_dir) => {
                    let places: Vec<&str> =
                        [data_dir].into_iter().chain(&target.moved_data).map(String::as_str).collect();
                    container_address(&host, &places, deadline).await?
                }
                None => target.address,
            };
            host.dial(&address, target.port, deadline).await.map_err(dial_error)
        })
    });
    HttpPort { label, dial, tls }
}

/// Returns a client for the listeners in `facts`, with the certificates and the login of `client`. Returns `None` if `client`
/// dials them already, or has no certificates for them.
pub(crate) fn redirected(
    client: &Client,
    host: &Host,
    cluster: &Cluster,
    member: &Member,
    facts: &MemberFacts,
    knowledge: &Knowledge,
) -> Option<Client> {
    // No run changes the listeners of a pod, and the API server forwards to them.
    if cluster.runtime.shares_one_template() {
        return None;
    }
    let facts = access::as_dialed(cluster, member, facts);
    let grpc = access::target(Some(&facts), &cluster.client_url(member), member, knowledge).ok()?;
    let http = access::http_targets(Some(&facts), &cluster.settings, &grpc, member);
    with_targets(client, host, member, &grpc, &http).filter(|new| new.label() != client.label())
}

/// Returns a client that also finds the member's container once its data is in `moved_to`, if `client` would not.
pub(crate) fn following_data(
    client: &Client,
    host: &Host,
    (cluster, member, facts): (&Cluster, &Member, &MemberFacts),
    moved_to: &str,
    knowledge: &Knowledge,
) -> Option<Client> {
    let facts = access::as_dialed(cluster, member, facts);
    let grpc = access::target(Some(&facts), &cluster.client_url(member), member, knowledge).ok()?;
    grpc.container_data.as_ref()?;
    let grpc = Target { moved_data: Some(moved_to.to_owned()), ..grpc };
    let http = access::http_targets(Some(&facts), &cluster.settings, &grpc, member);
    with_targets(client, host, member, &grpc, &http)
}

fn with_targets(client: &Client, host: &Host, member: &Member, grpc: &Target, http: &[Target]) -> Option<Client> {
    let deadline = client.deadline();
    let port = |target: &Target| {
        let tls = match &target.tls_server_name {
            Some(name) => Some(TlsAccess { server_name: name.clone(), ..client.tls()?.clone() }),
            None => None,
        };
        Some(port_of(host, member, target, tls, deadline))
    };
    let HttpPort { label, dial, tls } = port(grpc)?;
    let http = http.iter().filter_map(port).collect();
    Some(Client::new(Endpoint { label, dial, tls, http, login: client.login().cloned(), deadline }))
}

pub(super) fn not_asked(why: String) -> Unobserved {
    Unobserved::not_asked(FailureKind::NotAsked, &why)
}

/// Drops the dialed address from the error, because the endpoint's label already shows it.
pub(super) fn dial_error(error: HostError) -> std::io::Error {
    match error {
        HostError::Dial { reason, .. } => std::io::Error::other(reason),
        other => std::io::Error::other(other.problem()),
    }
}

/// Finds the address for each new connection, because after a restart it may belong to another container.
async fn container_address(host: &Host, data_dirs: &[&str], deadline: Duration) -> std::io::Result<String> {
    let text =
        concat!(crate::host::path_helpers!(), include_str!("probe/contained.sh"), include_str!("container-address.sh"));
    let script = Script { name: "find the container's address", text, privilege: Privilege::Elevated, deadline };
    let output = host.script(&script, data_dirs).await.map_err(dial_error)?;
    let lines = String::from_utf8_lossy(&output.stdout);
    let address = lines.lines().find_map(|line| line.strip_prefix("address ")?.parse::<Ipv4Addr>().ok());
    address
        .map(|it| it.to_string())
        .ok_or_else(|| std::io::Error::other("its container is not running, or has no address"))
}
