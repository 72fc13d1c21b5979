//! Tests that valid TLS setups work, and that each invalid certificate gets an error that names its fault.

use std::sync::Arc;
use std::time::Duration;

use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;

use crate::etcd::testing::{client, serve};
use crate::etcd::{Client, EtcdError, TlsAccess};
use crate::units::Hinted;

macro_rules! pem {
    ($name:literal) => {
        include_str!(concat!("../testdata/", $name))
    };
}

const RESPONSE: &[u8] =
    b"HTTP/1.1 200 OK\r\nContent-Length: 45\r\n\r\n{\"etcdserver\":\"3.2.32\",\"etcdcluster\":\"3.2.0\"}";

async fn server(cert: &'static str, key: &'static str, client_ca: Option<&'static str>) -> u16 {
    server_of(rustls::ALL_VERSIONS, cert, key, client_ca).await
}

async fn server_of(
    versions: &[&'static rustls::SupportedProtocolVersion],
    cert: &'static str,
    key: &'static str,
    client_ca: Option<&'static str>,
) -> u16 {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder =
        rustls::ServerConfig::builder_with_provider(provider.clone()).with_protocol_versions(versions).unwrap();
    let signer = |key| provider.key_provider.load_private_key(key).unwrap();
    let key = signer(PrivateKeyDer::from_pem_slice(key.as_bytes()).unwrap());
    let builder = match client_ca {
        None => builder.with_no_client_auth(),
        Some(ca) => {
            let mut roots = rustls::RootCertStore::empty();
            roots.add(CertificateDer::from_pem_slice(ca.as_bytes()).unwrap()).unwrap();
            let verifier =
                rustls::server::WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone());
            let verifier = verifier.build().unwrap();
            builder.with_client_cert_verifier(verifier)
        }
    };
    let chain = vec![CertificateDer::from_pem_slice(cert.as_bytes()).unwrap()];
    // Present the certificate without validating it.
    let identity = rustls::sign::SingleCertAndKey::from(rustls::sign::CertifiedKey::new(chain, key));
    let acceptor = TlsAcceptor::from(Arc::new(builder.with_cert_resolver(Arc::new(identity))));
    serve(move |stream: TcpStream| {
        let acceptor = acceptor.clone();
        async move {
            let Ok(mut stream) = acceptor.accept(stream).await else { return };
            let mut head = [0; 4096];
            let _ = stream.read(&mut head).await;
            let _ = stream.write_all(RESPONSE).await;
            let _ = stream.shutdown().await;
        }
    })
    .await
}

fn access(name: &str) -> TlsAccess {
    TlsAccess { ca_pem: Some(pem!("ca.pem").to_owned()), server_name: name.to_owned(), ..TlsAccess::default() }
}

fn to(port: u16, access: TlsAccess) -> Client {
    client(port, Some(access), Duration::from_secs(5))
}

async fn fault(client: &Client) -> String {
    match client.version().await {
        Err(error @ EtcdError::Tls { .. }) => {
            let text = error.with_fixes();
            assert!(text.contains("m1 (test)") && text.contains("\n  do: "), "{text}");
            text
        }
        other => panic!("expected a TLS error, got {other:?}"),
    }
}

#[tokio::test]
async fn a_good_certificate_for_an_address_and_for_a_name() {
    let port = server(pem!("server.pem"), pem!("server.key"), None).await;
    for name in ["127.0.0.1", "localhost"] {
        assert_eq!(to(port, access(name)).version().await.unwrap().server.to_string(), "3.2.32");
    }
}

#[tokio::test]
async fn each_wrong_server_certificate_is_named() {
    let port = server(pem!("cn-only.pem"), pem!("cn-only.key"), None).await;
    assert!(fault(&to(port, access("localhost"))).await.contains("no subject alternative names"));
    let port = server(pem!("other-name.pem"), pem!("other-name.key"), None).await;
    let text = fault(&to(port, access("127.0.0.1"))).await;
    assert!(text.contains("not valid for \"127.0.0.1\", only for") && text.contains("elsewhere.example"), "{text}");
    let port = server(pem!("expired.pem"), pem!("expired.key"), None).await;
    assert!(fault(&to(port, access("127.0.0.1"))).await.contains("has expired"));
    let port = server(pem!("server.pem"), pem!("server.key"), None).await;
    let foreign = TlsAccess { ca_pem: Some(pem!("other-ca.pem").to_owned()), ..access("127.0.0.1") };
    assert!(fault(&to(port, foreign)).await.contains("not signed by the trusted CA"));
}

#[tokio::test]
async fn client_certificates() {
    let port = server(pem!("server.pem"), pem!("server.key"), Some(pem!("ca.pem"))).await;
    let with = |cert: &str, key: &str| TlsAccess {
        cert_pem: Some(cert.to_owned()),
        key_pem: Some(key.to_owned()),
        ..access("127.0.0.1")
    };
    let good = to(port, with(pem!("client.pem"), pem!("client.key")));
    assert_eq!(good.version().await.unwrap().server.to_string(), "3.2.32");
    assert!(fault(&to(port, access("127.0.0.1"))).await.contains("no client certificate was sent"));
    let foreign = to(port, with(pem!("stranger.pem"), pem!("stranger.key")));
    assert!(fault(&foreign).await.contains("refused the client certificate"));
    let mixed = to(port, with(pem!("client.pem"), pem!("stranger.key")));
    assert!(fault(&mixed).await.contains("matches the key"));
}

#[tokio::test]
async fn certificates_that_etcd_accepts_are_accepted() {
    // A self-signed certificate.
    let port = server(pem!("itself.pem"), pem!("itself.key"), None).await;
    let trusting = |ca: &str, name| TlsAccess { ca_pem: Some(ca.to_owned()), ..access(name) };
    assert!(to(port, trusting(pem!("itself.pem"), "127.0.0.1")).version().await.is_ok());
    assert!(fault(&to(port, trusting(pem!("itself.pem"), "localhost"))).await.contains("not valid for"));
    fault(&to(port, trusting(pem!("ca.pem"), "127.0.0.1"))).await;
    // The P-521 curve on both sides, and then a version 1 client certificate.
    let port = server(pem!("p521.pem"), pem!("p521.key"), Some(pem!("ca.pem"))).await;
    let with = |cert: &str, key: &str| TlsAccess {
        cert_pem: Some(cert.to_owned()),
        key_pem: Some(key.to_owned()),
        ..access("127.0.0.1")
    };
    assert!(to(port, with(pem!("p521.pem"), pem!("p521.key"))).version().await.is_ok());
    assert!(fault(&to(port, with(pem!("version1.pem"), pem!("version1.key")))).await.contains("refused"));
}

#[tokio::test]
async fn certificate_read_from_the_members_host_is_trusted() {
    let on_host = |pem: &str| TlsAccess { shown_pem: Some(pem.to_owned()), ..access("127.0.0.1") };
    for version in [&rustls::version::TLS12, &rustls::version::TLS13] {
        for (cert, key) in [(pem!("version1.pem"), pem!("version1.key")), (pem!("cn-only.pem"), pem!("cn-only.key"))] {
            let port = server_of(&[version], cert, key, None).await;
            assert_eq!(to(port, on_host(cert)).version().await.unwrap().server.to_string(), "3.2.32");
            fault(&to(port, on_host(pem!("server.pem")))).await;
        }
        // A server that has the certificate but not its key.
        let port = server_of(&[version], pem!("version1.pem"), pem!("server.key"), None).await;
        fault(&to(port, on_host(pem!("version1.pem")))).await;
    }
    // A self-signed certificate, as etcd generates with --auto-tls.
    let port = server(pem!("itself.pem"), pem!("itself.key"), None).await;
    assert!(to(port, TlsAccess { ca_pem: None, ..on_host(pem!("itself.pem")) }).version().await.is_ok());
    // Certificates that an older client would also refuse.
    let port = server(pem!("expired.pem"), pem!("expired.key"), None).await;
    assert!(fault(&to(port, on_host(pem!("expired.pem")))).await.contains("has expired"));
    let port = server(pem!("other-name.pem"), pem!("other-name.key"), None).await;
    assert!(fault(&to(port, on_host(pem!("other-name.pem")))).await.contains("not valid for"));
}

#[tokio::test]
async fn unusable_tls_material_is_reported_before_sending() {
    let port = server(pem!("server.pem"), pem!("server.key"), None).await;
    let cases = [
        (TlsAccess { ca_pem: None, ..access("127.0.0.1") }, "no CA certificate to verify it with"),
        (TlsAccess { ca_pem: Some("not pem".to_owned()), ..access("127.0.0.1") }, "contains no certificate"),
        (TlsAccess { server_name: "a b".to_owned(), ..access("") }, "neither a host name nor an IP"),
        (TlsAccess { cert_pem: Some(String::new()), ..access("127.0.0.1") }, "without its key"),
        (
            TlsAccess {
                cert_pem: Some(pem!("client.pem").to_owned()),
                key_pem: Some("secret".to_owned()),
                ..access("127.0.0.1")
            },
            "not an unencrypted PEM private key",
        ),
    ];
    for (access, expected) in cases {
        let text = fault(&to(port, access)).await;
        assert!(text.contains(expected) && !text.contains("secret"), "{text}");
    }
}

#[tokio::test]
async fn tls_to_a_plain_port() {
    let port = serve(|mut stream: TcpStream| async move {
        let mut head = [0; 512];
        let _ = stream.read(&mut head).await;
        let _ = stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await;
    })
    .await;
    assert!(fault(&to(port, access("127.0.0.1"))).await.contains("does not speak TLS"));
}
