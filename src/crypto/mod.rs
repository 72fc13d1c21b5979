//! Selects the crypto provider for TLS, which the HTTP client and the etcd client both use, and encrypts and signs backups.

#[cfg_attr(not(feature = "encryption"), path = "without_encryption.rs")]
mod encryption;
mod signatures;

pub(crate) use encryption::{Encryptor, Identity, decrypt, parse_identities};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::{CertificateError, DigitallySignedStruct};
use rustls_pki_types::SubjectPublicKeyInfoDer;
pub(crate) use signatures::{KeyError, SigningKey, is_public_key, is_signed_by};

use crate::units::MissingFeature;

/// Installs the provider for the whole process. Only the first call has an effect.
pub fn install() {
    // An error means that a provider is already installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
}

/// Verifies a handshake without parsing the certificate. rustls has this only for TLS 1.3.
pub(crate) fn verify_tls12_signature_with_raw_key(
    message: &[u8],
    key: &SubjectPublicKeyInfoDer<'_>,
    signed: &DigitallySignedStruct,
    algorithms: &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, rustls::Error> {
    let entity = webpki::RawPublicKeyEntity::try_from(key).map_err(|_| CertificateError::BadEncoding)?;
    let mapped = algorithms.mapping.iter().find(|(scheme, _)| *scheme == signed.scheme);
    let mut candidates = mapped.iter().flat_map(|(_, algorithms)| algorithms.iter());
    let is_good = candidates.any(|one| entity.verify_signature(*one, message, signed.signature()).is_ok());
    if is_good { Ok(HandshakeSignatureValid::assertion()) } else { Err(CertificateError::BadSignature.into()) }
}

/// Why data cannot be encrypted to a list of age recipients.
#[derive(Debug, thiserror::Error)]
#[allow(dead_code, reason = "which variants occur depends on the Cargo features")]
pub(crate) enum RecipientError {
    #[error(transparent)]
    NotBuilt(MissingFeature),
    #[error("{0:?} is not an age recipient")]
    Invalid(String),
    #[error("there are no recipients")]
    Empty,
    #[error("post-quantum recipients are mixed with others")]
    Mixed,
}

#[derive(Debug, thiserror::Error)]
#[allow(dead_code, reason = "which variants occur depends on the Cargo features")]
pub(crate) enum DecryptError {
    #[error("none of the keys fits")]
    WrongIdentity,
    #[error(transparent)]
    Io(std::io::Error),
    #[error("{0}")]
    Damaged(String),
}

/// Returns whether a text contains a private age key, and so must not be shown.
pub(crate) fn has_age_identity(text: &str) -> bool {
    text.to_ascii_uppercase().contains("AGE-SECRET-KEY-")
}
