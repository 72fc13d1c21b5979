//! Verifies a member's certificate as rustls does, and accepts some more cases that etcd and its older clients accept.
//! A certificate that is itself in the trusted set may be a CA certificate (`openssl req -x509` creates those). A
//! certificate that was read from the member's own host may be X.509 version 1, or have only a common name, because a
//! server that presents it and has its key is that member.

use std::sync::Arc;
use std::time::Duration;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{VerifierBuilderError, WebPkiServerVerifier, verify_server_name};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use rustls_pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use x509_parser::prelude::{FromDer as _, X509Certificate};

use crate::crypto::verify_tls12_signature_with_raw_key;

use crate::clock::HostClock;

#[derive(Debug)]
pub(super) struct Verifier {
    standard: Arc<WebPkiServerVerifier>,
    trusted: Vec<CertificateDer<'static>>,
    /// The certificate that was read from the member's host.
    on_host: Option<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
    clock: HostClock,
}

impl Verifier {
    /// `trusted` are the certificates that `roots` was built from.
    pub(super) fn new(
        roots: RootCertStore,
        trusted: Vec<CertificateDer<'static>>,
        on_host: Option<CertificateDer<'static>>,
        provider: Arc<CryptoProvider>,
        clock: HostClock,
    ) -> Result<Self, VerifierBuilderError> {
        let algorithms = provider.signature_verification_algorithms;
        let standard = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider).build()?;
        Ok(Self { standard, trusted, on_host, algorithms, clock })
    }

    /// Returns the key of a certificate that rustls cannot parse, if it is the one from the member's host.
    fn key_of(&self, certificate: &CertificateDer<'_>, verdict: &Error) -> Option<SubjectPublicKeyInfoDer<'static>> {
        let is_unparsed = matches!(verdict, Error::InvalidCertificate(CertificateError::Other(_)));
        if !is_unparsed || self.on_host.as_ref() != Some(certificate) {
            return None;
        }
        let (_, parsed) = X509Certificate::from_der(certificate).ok()?;
        Some(SubjectPublicKeyInfoDer::from(parsed.public_key().raw.to_vec()))
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        _on_controller: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let now = UnixTime::since_unix_epoch(Duration::from_millis(self.clock.now().unix_millis()));
        let verdict = self.standard.verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now);
        // rustls has no dedicated error for a CA certificate or a version 1 certificate.
        let is_other = matches!(verdict, Err(Error::InvalidCertificate(CertificateError::Other(_))));
        let is_on_host = self.on_host.as_ref() == Some(end_entity);
        // `auto-tls` makes a self-signed certificate that nothing renews or verifies. Its dates are reported from the file.
        if is_on_host && self.trusted.contains(end_entity) {
            return Ok(ServerCertVerified::assertion());
        }
        let has_no_names = matches!(&verdict, Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext { presented, .. })) if presented.is_empty());
        let is_known = (is_other && (is_on_host || self.trusted.contains(end_entity))) || (has_no_names && is_on_host);
        if !is_known {
            return verdict;
        }
        let (_, parsed) = X509Certificate::from_der(end_entity).map_err(|_| CertificateError::BadEncoding)?;
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        if now > parsed.validity().not_after.timestamp() {
            return Err(CertificateError::Expired.into());
        }
        if now < parsed.validity().not_before.timestamp() {
            return Err(CertificateError::NotValidYet.into());
        }
        if !is_on_host {
            verify_server_name(&ParsedCertificate::try_from(end_entity)?, server_name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls12_signature(message, certificate, signed).or_else(|verdict| {
            let key = self.key_of(certificate, &verdict).ok_or(verdict)?;
            verify_tls12_signature_with_raw_key(message, &key, signed, &self.algorithms)
        })
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.standard.verify_tls13_signature(message, certificate, signed).or_else(|verdict| {
            let key = self.key_of(certificate, &verdict).ok_or(verdict)?;
            verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
        })
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}
