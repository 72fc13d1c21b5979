//! Trusts the certificates in a CA bundle, in addition to the system's.
//!
//! As with curl, the bundle may hold the server's own certificate. rustls would reject most of those: they are often
//! marked as a CA, are X.509 version 1, or have only a common name.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime};
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};

use crate::crypto::verify_tls12_signature_with_raw_key;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum BundleProblem {
    #[error("cannot be read: {0}")]
    Unreadable(String),
    #[error("has no line -----BEGIN CERTIFICATE-----")]
    Empty,
    #[error("is damaged at certificate {0}")]
    Damaged(usize),
    #[error("cannot be used: {0}")]
    Rejected(String),
}

pub(super) fn tls_config(path: &str) -> Result<ClientConfig, BundleProblem> {
    let bundle = parse(&std::fs::read(path).map_err(|error| BundleProblem::Unreadable(error.to_string()))?)?;
    let rejected = |error: Error| BundleProblem::Rejected(error.to_string());
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let standard =
        rustls_platform_verifier::Verifier::new_with_extra_roots(bundle.clone(), provider.clone()).map_err(rejected)?;
    let verifier = Verifier { standard, bundle, algorithms: provider.signature_verification_algorithms };
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    Ok(builder
        .map_err(rejected)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth())
}

fn parse(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, BundleProblem> {
    // Each of the files that were concatenated may have had a byte order mark.
    let text = String::from_utf8_lossy(pem).replace('\u{feff}', "");
    let mut bundle = Vec::new();
    for certificate in CertificateDer::pem_slice_iter(text.as_bytes()) {
        let usable = certificate.ok().filter(|certificate| RootCertStore::empty().add(certificate.clone()).is_ok());
        bundle.push(usable.ok_or(BundleProblem::Damaged(bundle.len() + 1))?);
    }
    if bundle.is_empty() { Err(BundleProblem::Empty) } else { Ok(bundle) }
}

#[derive(Debug)]
struct Verifier {
    standard: rustls_platform_verifier::Verifier,
    bundle: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Parses a certificate if it is itself in the bundle.
    fn listed<'a>(&self, certificate: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
        let is_listed = self.bundle.iter().any(|listed| listed.as_ref() == certificate.as_ref());
        is_listed.then(|| Some(X509Certificate::from_der(certificate).ok()?.1))?
    }

    fn listed_key(&self, certificate: &CertificateDer<'_>) -> Option<SubjectPublicKeyInfoDer<'static>> {
        Some(self.listed(certificate)?.public_key().raw.to_vec().into())
    }
}

/// The common name counts only if there is no alternative name for a host.
fn verify_name(der: &CertificateDer<'_>, parsed: &X509Certificate<'_>, server: &ServerName<'_>) -> Result<(), Error> {
    let alternatives = parsed.subject_alternative_name().map_err(|_| CertificateError::BadEncoding)?;
    let is_host = |name: &GeneralName<'_>| matches!(name, GeneralName::DNSName(_) | GeneralName::IPAddress(_));
    if alternatives.is_some_and(|names| names.value.general_names.iter().any(is_host)) {
        return verify_server_name(&ParsedCertificate::try_from(der)?, server);
    }
    let common_name = parsed.subject().iter_common_name().last().and_then(|name| name.as_str().ok());
    let host = server.to_str();
    let matches = |name: &str| match (name.strip_prefix("*."), server) {
        (Some(domain), ServerName::DnsName(_)) => {
            domain.contains('.') && host.split_once('.').is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain))
        }
        _ => name.eq_ignore_ascii_case(&host),
    };
    if common_name.is_some_and(matches) { Ok(()) } else { Err(CertificateError::NotValidForName.into()) }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Some(parsed) = self.listed(end_entity) else {
            return self.standard.verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now);
        };
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        if now > parsed.validity().not_after.timestamp() {
            return Err(CertificateError::Expired.into());
        }
        if now < parsed.validity().not_before.timestamp() {
            return Err(CertificateError::NotValidYet.into());
        }
        verify_name(end_entity, &parsed, server_name).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.listed_key(certificate) {
            Some(key) => verify_tls12_signature_with_raw_key(message, &key, signed, &self.algorithms),
            None => self.standard.verify_tls12_signature(message, certificate, signed),
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match self.listed_key(certificate) {
            Some(key) => verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms),
            None => self.standard.verify_tls13_signature(message, certificate, signed),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}
