//! Builds the endpoint through which a member's etcd is reached from its host.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use crate::etcd::{Dialer, Endpoint, HttpPort, TlsAccess};
use crate::facts::inventory::{FailureKind, NOT_THERE, Unobserved};
use crate::host::{HostError, Privilege, Script};
use crate::observe::ObserveOptions;
use crate::observe::access::{Material, Materials, Target};
use crate::observe::prelude::*;
use crate::spec::model::Member;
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
                &format!("{path} {NOT_THERE}; it is needed to connect to etcd"),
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
            }),
        };
        if let (Some(tls), Ok(Some(peer_ca))) = (&mut tls, pem(&materials.peer_ca)) {
            tls.also_trust(&peer_ca);
        }
        let (host, own) = (host.clone(), target.clone());
        let dial: Dialer = Arc::new(move || {
            let (host, target) = (host.clone(), own.clone());
            Box::pin(async move {
                let address = match &target.container_data {
                    Some(data_dir) => container_address(&host, data_dir, deadline).await?,
                    None => target.address,
                };
                host.dial(&address, target.port, deadline).await.map_err(dial_error)
            })
        });
        Ok::<_, Unobserved>(HttpPort { label: format!("{} ({})", member.name, target.url), dial, tls })
    };
    let HttpPort { label, dial, tls } = port(target)?;
    let http = http.iter().map(port).collect::<Result<_, _>>()?;
    Ok(Endpoint { label, dial, tls, http, login: None, deadline })
}

pub(super) fn not_asked(why: String) -> Unobserved {
    Unobserved::not_asked(FailureKind::NotAsked, &why)
}

/// Drops the dialed address from the error, because the endpoint's label already shows it.
pub(super) fn dial_error(error: HostError) -> std::io::Error {
    match error {
        HostError::Dial { reason, .. } => std::io::Error::other(reason),
        other => std::io::Error::other(other.advised()),
    }
}

/// Finds the address for each new connection, because after a restart it may belong to another container.
async fn container_address(host: &Host, data_dir: &str, deadline: Duration) -> std::io::Result<String> {
    let text = concat!(include_str!("probe/contained.sh"), include_str!("container-address.sh"));
    let script = Script { name: "find the container's address", text, privilege: Privilege::Elevated, deadline };
    let output = host.script(&script, &[data_dir]).await.map_err(dial_error)?;
    let lines = String::from_utf8_lossy(&output.stdout);
    let address = lines.lines().find_map(|line| line.strip_prefix("address ")?.parse::<Ipv4Addr>().ok());
    address
        .map(|it| it.to_string())
        .ok_or_else(|| std::io::Error::other("its container is not running, or has no address"))
}
