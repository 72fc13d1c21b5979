//! What an observation learns of a private key on a host. The key itself is not kept.

use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{PrivateKeyDer, SubjectPublicKeyInfoDer};

use super::certificate::public_key_digest;
use crate::units::Sha256;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyFacts {
    /// With the digest of its public half.
    Known(Sha256),
    /// It is damaged inside, is of a kind that cannot be compared, or the host has no tool to derive its public half.
    Unknown,
    /// etcd would find no key in the file that it can read.
    Unusable,
}

impl KeyFacts {
    pub fn of_public_key(pem: &[u8]) -> Self {
        SubjectPublicKeyInfoDer::from_pem_slice(pem).map_or(Self::Unknown, |der| Self::Known(public_key_digest(&der)))
    }

    /// `blocks` are the PEM blocks of private keys in a file, or only their first and last lines.
    pub fn of_private_key(blocks: &[u8]) -> Self {
        // etcd allows spaces at the end of a line.
        let pem: String = String::from_utf8_lossy(blocks).lines().flat_map(|line| [line.trim_end(), "\n"]).collect();
        let provider = rustls::crypto::aws_lc_rs::default_provider();
        let der = PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok();
        let key = der.and_then(|der| provider.key_provider.load_private_key(der).ok());
        match key.and_then(|key| Some(public_key_digest(&key.public_key()?))) {
            Some(digest) => Self::Known(digest),
            None if !pem.contains("-----END ") || pem.contains("ENCRYPTED") => Self::Unusable,
            None => Self::Unknown,
        }
    }

    pub fn public_digest(self) -> Option<Sha256> {
        if let Self::Known(digest) = self { Some(digest) } else { None }
    }
}
