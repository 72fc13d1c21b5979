//! TLS to a member: builds a rustls configuration from PEM texts, and turns rustls errors into messages that name the
//! faulty certificate, with a hint.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{AlertDescription, CertificateError, ClientConfig, InconsistentKeys, RootCertStore};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use x509_parser::prelude::{FromDer as _, X509Certificate};

use super::TlsAccess;
use super::error::quote_untrusted;
use super::verify::Verifier;

/// A TLS problem and its hint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TlsProblem {
    pub problem: String,
    pub fix: String,
}

fn problem(problem: impl Into<String>, fix: impl Into<String>) -> TlsProblem {
    TlsProblem { problem: problem.into(), fix: fix.into() }
}

/// The application protocol, which is negotiated during the handshake (ALPN).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Http1,
    Http2,
}

pub(super) fn server_name(access: &TlsAccess) -> Result<ServerName<'static>, TlsProblem> {
    let bare = access.server_name.trim_start_matches('[').trim_end_matches(']');
    ServerName::try_from(bare.to_owned()).map_err(|_| {
        problem(
            format!("{} is neither a host name nor an IP address", quote_untrusted(access.server_name.as_bytes())),
            "give the member a client URL whose host is the name or address in its certificate",
        )
    })
}

pub(super) fn client_config(access: &TlsAccess, protocol: Protocol) -> Result<ClientConfig, TlsProblem> {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(|error| {
            problem(error.to_string(), "this build of quorate lacks TLS 1.2 and 1.3: report this as a bug")
        })?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier(access, Arc::clone(&provider))?));
    let mut config = match (&access.cert_pem, &access.key_pem) {
        (None, None) => builder.with_no_client_auth(),
        (Some(cert), Some(key)) => builder.with_client_cert_resolver(Arc::new(client_identity(cert, key, &provider)?)),
        (Some(_), None) => {
            return Err(problem("a client certificate is given without its key", "add `key` to the `client` block"));
        }
        (None, Some(_)) => {
            return Err(problem("a client key is given without its certificate", "add `cert` to the `client` block"));
        }
    };
    config.alpn_protocols = match protocol {
        Protocol::Http1 => vec![b"http/1.1".to_vec()],
        Protocol::Http2 => vec![b"h2".to_vec()],
    };
    Ok(config)
}

fn verifier(access: &TlsAccess, provider: Arc<CryptoProvider>) -> Result<Verifier, TlsProblem> {
    const FIX: &str = "set `ca` in the `client` block to the PEM file of the CA that signed the members' certificates";
    // A self-signed certificate is its own CA.
    let Some(pem) = access.ca_pem.as_ref().or(access.shown_pem.as_ref()) else {
        return Err(problem("the member uses TLS, but there is no CA certificate to verify it with", FIX));
    };
    let mut store = RootCertStore::empty();
    let mut trusted = Vec::new();
    for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
        let certificate =
            certificate.map_err(|error| problem(format!("the CA file is not valid PEM: {error}"), FIX))?;
        store
            .add(certificate.clone())
            .map_err(|error| problem(format!("a certificate in the CA file is invalid: {error}"), FIX))?;
        trusted.push(certificate);
    }
    if store.is_empty() {
        return Err(problem("the CA file contains no certificate", FIX));
    }
    let presented =
        access.shown_pem.as_ref().and_then(|pem| CertificateDer::pem_slice_iter(pem.as_bytes()).next()?.ok());
    Verifier::new(store, trusted, presented, provider, access.clock)
        .map_err(|error| problem(format!("the CA file cannot be used: {error}"), FIX))
}

pub(super) fn client_identity(
    cert: &str,
    key: &str,
    provider: &CryptoProvider,
) -> Result<SingleCertAndKey, TlsProblem> {
    let chain = CertificateDer::pem_slice_iter(cert.as_bytes()).collect::<Result<Vec<_>, _>>().map_err(|error| {
        problem(format!("the client certificate is not valid PEM: {error}"), "check `cert` in the `client` block")
    })?;
    if chain.is_empty() {
        return Err(problem(
            "the client certificate file contains no certificate",
            "check `cert` in the `client` block",
        ));
    }
    // Do not show the parse error, because it could quote the key.
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|_| {
        problem(
            "the client key is not an unencrypted PEM private key",
            "check `key` in the `client` block; an encrypted key must be decrypted first",
        )
    })?;
    let unusable = |error: rustls::Error| {
        problem(
            format!("the client certificate cannot be used: {error}"),
            "check that the certificate matches the key: `cert` and `key` in the `client` block or, without that \
             block, the member's own cert-file and key-file",
        )
    };
    let identity = CertifiedKey::new(chain, provider.key_provider.load_private_key(key).map_err(unusable)?);
    match identity.keys_match() {
        Err(error @ rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => Err(unusable(error)),
        // Leave any other problem, such as an X.509 version 1 certificate, for the member to judge.
        _ => Ok(identity.into()),
    }
}

/// Returns a certificate's common name, which etcd may use as the user name if authentication is enabled.
pub(super) fn common_name(pem: &str) -> Option<String> {
    let certificate = CertificateDer::pem_slice_iter(pem.as_bytes()).next()?.ok()?;
    let (_, certificate) = X509Certificate::from_der(&certificate).ok()?;
    let name = certificate.subject().iter_common_name().next()?.as_str().ok()?;
    Some(name.to_owned()).filter(|name| !name.is_empty())
}

/// Finds the rustls error inside an error of another library.
pub(super) fn tls_cause<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a rustls::Error> {
    let mut next = Some(error);
    while let Some(error) = next {
        if let Some(found) = error.downcast_ref::<rustls::Error>() {
            return Some(found);
        }
        // `io::Error::source` skips the error that it wraps, so check that one first.
        next = match error.downcast_ref::<std::io::Error>().and_then(std::io::Error::get_ref) {
            Some(inner) => Some(inner as &(dyn std::error::Error + 'static)),
            None => error.source(),
        };
    }
    None
}

pub(super) fn explain(error: &rustls::Error, access: &TlsAccess) -> TlsProblem {
    let name = quote_untrusted(access.server_name.as_bytes());
    match error {
        rustls::Error::InvalidCertificate(cause) => explain_certificate(cause, &name),
        rustls::Error::AlertReceived(alert) => explain_alert(*alert, access.cert_pem.is_some()),
        rustls::Error::InvalidMessage(_) => problem(
            "the server does not speak TLS",
            "check whether the member's client URL is http:// rather than https://",
        ),
        rustls::Error::PeerIncompatible(why) => problem(
            format!("no common TLS version or cipher ({why:?})"),
            "the member must offer TLS 1.2 or newer with an ECDHE cipher: check its `cipher-suites`",
        ),
        other => problem(other.to_string(), "check the member's certificate and the `client` block"),
    }
}

fn explain_certificate(error: &CertificateError, name: &str) -> TlsProblem {
    match error {
        CertificateError::NotValidForNameContext { presented, .. } if presented.is_empty() => problem(
            format!(
                "the certificate has no subject alternative names, so it names {name} at most in its common name (CN)"
            ),
            "reissue it with the member's address as an IP or DNS subject alternative name; etcd built with Go 1.15 \
             or later also refuses CN-only certificates",
        ),
        CertificateError::NotValidForNameContext { presented, .. } => {
            let names =
                presented.iter().take(8).map(|name| quote_untrusted(name.as_bytes())).collect::<Vec<_>>().join(", ");
            problem(
                format!("the certificate is not valid for {name}, only for {names}"),
                "use a client URL with one of those names, or reissue the certificate with this one",
            )
        }
        CertificateError::NotValidForName => problem(
            format!("the certificate is not valid for {name}"),
            "use a client URL that the certificate names, or reissue it",
        ),
        CertificateError::UnknownIssuer | CertificateError::BadSignature => problem(
            "the member's certificate was not signed by the trusted CA: `ca` in the `client` block or, without that, \
             the member's own trusted-ca-file",
            "set `ca` in the `client` block to the CA that signed this certificate; or, if the certificate is wrong, \
             replace the member's cert-file",
        ),
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => problem(
            format!("the certificate has expired: {error}"),
            "renew the member's certificate, and check the clocks",
        ),
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => problem(
            format!("the certificate is not valid yet: {error}"),
            "check the clocks, and when the certificate was issued",
        ),
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => problem(
            format!("the certificate is not valid for servers: {error}"),
            "reissue it with the extended key usage \"server authentication\"",
        ),
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => problem(
            "the certificate is signed with an algorithm that is no longer accepted, such as SHA-1",
            "reissue it with SHA-256 or better",
        ),
        CertificateError::Other(other) if other.to_string().contains("CaUsedAsEndEntity") => problem(
            "the member's certificate is a CA certificate (CA:TRUE) that another CA signed",
            "issue a server certificate for the member; or set `ca` in the `client` block to the member's own \
             certificate, to trust it directly",
        ),
        other => problem(format!("the certificate was rejected: {other}"), "reissue the member's certificate"),
    }
}

/// The hint for a rejected client certificate. Without a `client` block, the member's own certificate is sent.
const CLIENT_CERTIFICATE_HINT: &str = "set `ca`, `cert` and `key` in the `client` block, with a certificate that is currently valid, is signed by the \
     member's `trusted-ca-file`, and allows \"client authentication\"; without that block the member's own is used. \
     See the member's log for details";

/// Explains a connection that was reset right after the handshake, without an alert.
pub(super) fn explain_reset(access: &TlsAccess, error: &std::io::Error) -> TlsProblem {
    if access.cert_pem.is_none() {
        return problem(
            format!(
                "the member closed the connection right after the handshake ({error}); no client certificate was sent"
            ),
            "the member probably runs with client-cert-auth: set `cert` and `key` in the `client` block",
        );
    }
    problem(
        format!(
            "the member closed the connection right after the handshake ({error}): it probably refused the client \
             certificate"
        ),
        CLIENT_CERTIFICATE_HINT,
    )
}

fn explain_alert(alert: AlertDescription, have_certificate: bool) -> TlsProblem {
    match alert {
        AlertDescription::CertificateRequired
        | AlertDescription::BadCertificate
        | AlertDescription::HandshakeFailure
            if !have_certificate =>
        {
            problem(
                format!("the member refused the connection ({alert:?}); no client certificate was sent"),
                "the member probably runs with client-cert-auth: set `cert` and `key` in the `client` block",
            )
        }
        AlertDescription::BadCertificate
        | AlertDescription::UnknownCA
        | AlertDescription::CertificateUnknown
        | AlertDescription::UnsupportedCertificate
        | AlertDescription::CertificateExpired
        | AlertDescription::AccessDenied => {
            problem(format!("the member refused the client certificate ({alert:?})"), CLIENT_CERTIFICATE_HINT)
        }
        other => {
            problem(format!("the member aborted the handshake ({other:?})"), "check the member's log for the reason")
        }
    }
}
