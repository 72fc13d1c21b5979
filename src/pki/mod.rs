//! Reads and issues X.509 certificates, in memory. The caller supplies the time.

mod authority;
mod certificate;
mod der;
mod private_key;
mod request;
#[cfg(test)]
mod tests;

use crate::units::Timestamp;
pub(crate) use authority::{Authorities, Authority, KeyAndCertificate, LocalUser, Usage, for_local_user, new_ca};
pub(crate) use certificate::{Certificate, ip_address, to_pem};
pub(crate) use private_key::KeyFacts;
pub(crate) use request::{KeyType, SigningRequest};

/// Why a CA cannot be used, or a certificate cannot be issued. No message quotes a key.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PkiError {
    #[error("{0} contains no valid PEM certificate")]
    NoCertificate(&'static str),
    #[error("ca_cert ({0}) is not a CA certificate: it lacks CA:TRUE, or may not sign certificates")]
    NotCa(String),
    #[error("ca_cert ({subject}) is only valid from {from} to {until}, and the hosts' clocks show {now}")]
    NotValid { subject: String, from: Timestamp, until: Timestamp, now: Timestamp },
    #[error("ca_key is not an unencrypted ECDSA key, or RSA key of at least 2048 bits, in PKCS#1, SEC1 or PKCS#8")]
    BadKey,
    #[error("ca_key is not the key of ca_cert ({0})")]
    KeyMismatch(String),
    #[error("the certificate has an alternative name that is not a DNS name, IP address, URI or email address")]
    UnsupportedName,
    #[error("only sign_command can sign for this CA")]
    NoKey,
    #[error("signing needs ca_key, but {0}")]
    AbsentKey(crate::units::Absent),
    #[error("its key cannot be read, or is not that of the certificate")]
    UnusableMemberKey,
    #[error("sign_command {0}")]
    CommandFailed(String),
    #[error("the certificate from sign_command {0}")]
    Unfit(#[from] request::Unfit),
    #[error("cannot generate random numbers: {0}")]
    Random(getrandom::Error),
    #[error("cannot create the certificate: {0}")]
    Signing(#[from] rcgen::Error),
}
