//! Connects to a peer port as another member would: from its host, and with its certificate.

use std::sync::Arc;

use crate::etcd::{Client, Dialer, Endpoint, TlsAccess};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::world::{MemberWorld, World};
use crate::facts::urls::{host_of, scheme_and_port};
use crate::runtime::{layout, read_certificates, read_key};
use crate::units::{MemberName, absolute};

/// Succeeds without a request if the URL has no TCP port, or the member has no CA to verify it with. Without forwarding, no
/// request can come from the host, and etcd would reject the certificate from any other address.
pub(super) async fn connect(world: &World, from: &MemberName, url: &str) -> Result<(), ExecuteError> {
    let MemberWorld { host, facts, client, .. } = world.member(from)?;
    if host.dials_directly() {
        return Ok(());
    }
    let port = scheme_and_port(url).and_then(|(_, port)| port.parse::<u16>().ok());
    let (Some(address), Some(port), Some(facts)) = (host_of(url), port, facts) else { return Ok(()) };
    let path = |options: [&str; 2]| {
        let value = &options.into_iter().find_map(|name| facts.option(name).filter(|set| !set.value.is_empty()))?.value;
        let path = absolute(value, &layout(&world.cluster.runtime).working_dir(from));
        Some(facts.container.as_ref().and_then(|container| container.host_path(&path)).unwrap_or(path))
    };
    let mut tls = None;
    if url.starts_with("https:") {
        let files = [
            ["peer-trusted-ca-file", "peer-ca-file"],
            ["peer-client-cert-file", "peer-cert-file"],
            ["peer-client-key-file", "peer-key-file"],
        ];
        let [Some(ca), Some(cert), Some(key)] = files.map(path) else { return Ok(()) };
        let ca_pem = Some(read_certificates(host, &ca).await?);
        let cert_pem = Some(read_certificates(host, &cert).await?);
        tls = Some(TlsAccess {
            ca_pem,
            cert_pem,
            key_pem: Some(read_key(host, &key).await?),
            shown_pem: None,
            server_name: address.to_owned(),
            clock: host.clock(),
        });
    }
    let host = host.clone();
    let address = address.to_owned();
    let deadline = client.deadline();
    let dial: Dialer = Arc::new(move || {
        let host = host.clone();
        let address = address.clone();
        Box::pin(async move { host.dial(&address, port, deadline).await.map_err(std::io::Error::other) })
    });
    let peer =
        Client::new(Endpoint { label: "its peer port".to_owned(), dial, tls, http: Vec::new(), login: None, deadline });
    let answer = peer.version().await;
    peer.close().await;
    Ok(answer.map(drop)?)
}
