//! Learns from a TLS handshake what a running member presents and trusts, which may differ from its files.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rustls::client::ResolvesClientCert;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use tokio::io::AsyncWriteExt as _;
use tokio_rustls::TlsConnector;

use super::Dialer;
use super::{TlsAccess, tls};
use crate::erased::Order as _;
use crate::host::Host;
use crate::pki::Certificate;
use rustls::version::{TLS12, TLS13};
use rustls::{AlertDescription, SupportedProtocolVersion};
use tokio::io::AsyncReadExt as _;

const TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Handshake {
    /// The member's certificate and its chain.
    pub presented: Vec<Certificate>,
    /// The encoded subject of each CA that it has loaded. `None` if it asks for no client certificate.
    accepted: Option<Vec<Vec<u8>>>,
}

impl Handshake {
    #[cfg(test)]
    pub fn accepting(cas: &[Certificate]) -> Self {
        Self { presented: Vec::new(), accepted: Some(cas.iter().map(|ca| ca.subject_der.clone()).collect()) }
    }

    /// Returns whether the member has loaded exactly these CAs, as far as their subjects show.
    pub fn has_loaded(&self, bundle: &[Certificate]) -> Option<bool> {
        let mut loaded: Vec<&Vec<u8>> = self.accepted.as_ref()?.iter().collect();
        let mut wanted: Vec<&Vec<u8>> = bundle.iter().map(|ca| &ca.subject_der).collect();
        loaded.order();
        wanted.order();
        Some(loaded == wanted)
    }

    /// Returns whether the member has loaded a CA with this one's subject.
    pub fn lists(&self, ca: &Certificate) -> Option<bool> {
        Some(self.accepted.as_ref()?.contains(&ca.subject_der))
    }
}

/// Connects to a port on the member's host. Returns `None` if no certificate is presented. The certificate is not
/// verified, because it may have expired, and no request is sent. `identity` only keeps etcd from logging a rejection.
pub(crate) async fn handshake(
    host: &Host,
    (address, port): &(String, u16),
    identity: Option<&TlsAccess>,
) -> Option<Handshake> {
    let pair = identity.and_then(|access| access.cert_pem.as_deref().zip(access.key_pem.as_deref()));
    let (connector, recorder) = connector(pair, rustls::DEFAULT_VERSIONS)?;
    // An address sends no server name, which is the case in which old versions do not reload their certificate.
    let name = ServerName::try_from("127.0.0.1").ok()?;
    let stream = host.dial(address, *port, TIMEOUT).await.ok()?;
    let exchange = async { connector.connect(name, stream).await?.shutdown().await };
    // Everything of interest arrives before the member can reject the connection.
    let _ = tokio::time::timeout(TIMEOUT, exchange).await;
    let accepted = recorder.accepted.get().filter(|subjects| !subjects.is_empty()).cloned();
    Some(Handshake { presented: recorder.presented.get()?.clone(), accepted })
}

/// Returns whether a port accepts a certificate with its key, or `None` if that does not show.
pub(crate) async fn accepts(dial: &Dialer, identity: (&str, &str)) -> Option<bool> {
    // In TLS 1.2 the end of the handshake is the answer. In 1.3 it takes a request, which etcd drops without an answer if it
    // comes from another address than the certificate's.
    let attempts = async {
        for version in [&TLS12, &TLS13] {
            let (connector, recorder) = connector(Some(identity), &[version])?;
            recorder.identity.as_ref()?;
            let stream = dial().await.ok()?;
            let name = ServerName::try_from("127.0.0.1").ok()?;
            let exchange = async {
                let mut stream = connector.connect(name, stream).await?;
                if version == &TLS13 {
                    // The alert can be read even if the write fails.
                    let _ = stream.write_all(b"GET /version HTTP/1.0\r\n\r\n").await;
                    stream.read_u8().await?;
                }
                Ok::<_, std::io::Error>(())
            };
            let Err(error) = exchange.await else { return Some(true) };
            match tls::tls_cause(&error)? {
                Error::AlertReceived(AlertDescription::UnknownCA | AlertDescription::BadCertificate) => {
                    return Some(false);
                }
                _ => continue,
            }
        }
        None
    };
    tokio::time::timeout(TIMEOUT, attempts).await.ok()?
}

/// Returns a client that verifies nothing, and records what the server sends.
fn connector(
    identity: Option<(&str, &str)>,
    versions: &[&'static SupportedProtocolVersion],
) -> Option<(TlsConnector, Arc<Recorder>)> {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let recorder = Arc::new(Recorder {
        identity: identity.and_then(|(cert, key)| tls::client_identity(cert, key, &provider).ok()),
        schemes: provider.signature_verification_algorithms.supported_schemes(),
        presented: OnceLock::new(),
        accepted: OnceLock::new(),
    });
    let builder = ClientConfig::builder_with_provider(provider).with_protocol_versions(versions).ok()?;
    let config = builder
        .dangerous()
        .with_custom_certificate_verifier(recorder.clone())
        .with_client_cert_resolver(recorder.clone());
    Some((TlsConnector::from(Arc::new(config)), recorder))
}

#[derive(Debug)]
struct Recorder {
    identity: Option<SingleCertAndKey>,
    schemes: Vec<SignatureScheme>,
    presented: OnceLock<Vec<Certificate>>,
    accepted: OnceLock<Vec<Vec<u8>>>,
}

impl ResolvesClientCert for Recorder {
    fn resolve(&self, subjects: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        let _ = self.accepted.set(subjects.iter().map(|subject| subject.to_vec()).collect());
        ResolvesClientCert::resolve(self.identity.as_ref()?, subjects, schemes)
    }

    fn has_certs(&self) -> bool {
        true
    }
}

impl ServerCertVerifier for Recorder {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let mut chain = Vec::from_iter(Certificate::from_der(end_entity));
        chain.extend(intermediates.iter().filter_map(|der| Certificate::from_der(der)));
        let _ = self.presented.set(chain);
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.schemes.clone()
    }
}
