//! Asks a member's proxy for a peer URL, from the member's host.

use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::host::Host;

const TIMEOUT: Duration = Duration::from_secs(5);

/// Returns `None` if the proxy cannot be asked: it wants a login, which stays on the host, or does not speak plain HTTP, or the
/// host forwards no connections.
pub(crate) async fn reaches(host: &Host, proxy: &str, url: &str) -> Option<bool> {
    let proxy: http::Uri = proxy.parse().ok()?;
    if !host.relays_connections() || proxy.scheme_str().is_some_and(|scheme| scheme != "http") {
        return None;
    }
    let peer: http::Uri = url.parse().ok()?;
    let authority = peer.authority()?;
    let request = match peer.scheme_str() {
        Some("https") => format!("CONNECT {authority} HTTP/1.1\r\nHost: {authority}\r\n\r\n"),
        _ => format!("GET http://{authority}/version HTTP/1.1\r\nHost: {authority}\r\n\r\n"),
    };
    let mut stream = host.dial(proxy.host()?, proxy.port_u16().unwrap_or(80), TIMEOUT).await;
    let mut status = [0; "HTTP/1.1 200".len()];
    let exchange = async {
        let stream = stream.as_mut().ok()?;
        stream.write_all(request.as_bytes()).await.ok()?;
        stream.read_exact(&mut status).await.ok()
    };
    if tokio::time::timeout(TIMEOUT, exchange).await.ok().flatten().is_none() {
        return Some(false);
    }
    match status.strip_prefix(b"HTTP/1.")?.get(2..)? {
        b"407" => None,
        code => Some(code == b"200"),
    }
}
