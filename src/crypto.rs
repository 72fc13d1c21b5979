//! Selects the crypto provider for TLS, which the HTTP client and the etcd client both use, and reads age keys.

/// Installs the provider for the whole process. Only the first call has an effect.
pub fn install() {
    // An error means that a provider is already installed.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
}

/// Why data cannot be encrypted to a list of age recipients.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RecipientError {
    #[error("{0:?} is not an age recipient")]
    Invalid(String),
    #[error("there are no recipients")]
    Empty,
    #[error("post-quantum recipients are mixed with others")]
    Mixed,
}

/// Returns an encryptor for one file, with a new file key.
pub(crate) fn age_encryptor(recipients: &[String]) -> Result<age::Encryptor, RecipientError> {
    let parse = |key: &String| -> Result<Box<dyn age::Recipient>, RecipientError> {
        #[allow(deprecated, reason = "age-keygen creates these keys by default")]
        if let Ok(recipient) = key.parse::<age::x25519::Recipient>() {
            return Ok(Box::new(recipient));
        }
        Ok(Box::new(key.parse::<age::pq::Recipient>().map_err(|_| RecipientError::Invalid(key.clone()))?))
    };
    let parsed = recipients.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
    age::Encryptor::with_recipients(parsed.iter().map(|recipient| &**recipient as &dyn age::Recipient))
        .map_err(|_| if parsed.is_empty() { RecipientError::Empty } else { RecipientError::Mixed })
}

/// Returns whether a text contains a private age key, and so must not be shown.
pub(crate) fn has_age_identity(text: &str) -> bool {
    text.to_ascii_uppercase().contains("AGE-SECRET-KEY-")
}
