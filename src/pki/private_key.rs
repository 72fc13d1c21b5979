//! A member's private key, as read from its host. It stays in memory.

use std::fmt;

use rustls_pki_types::PrivateKeyDer;
use rustls_pki_types::pem::PemObject as _;

use super::certificate::public_key_digest;
use crate::units::Sha256;

#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct PrivateKey {
    pem: String,
    public_digest: Option<Sha256>,
}

impl PrivateKey {
    /// `blocks` are the PEM blocks of private keys in a file.
    pub fn new(blocks: &[u8]) -> Self {
        // etcd allows spaces at the end of a line.
        let pem: String = String::from_utf8_lossy(blocks).lines().flat_map(|line| [line.trim_end(), "\n"]).collect();
        let provider = rustls::crypto::aws_lc_rs::default_provider();
        let der = PrivateKeyDer::from_pem_slice(pem.as_bytes()).ok();
        let key = der.and_then(|der| provider.key_provider.load_private_key(der).ok());
        let public_digest = key.and_then(|key| Some(public_key_digest(&key.public_key()?)));
        Self { pem, public_digest }
    }

    pub fn pem(&self) -> &str {
        &self.pem
    }

    /// Returns `None` if the key is damaged, or of a kind that only etcd supports, such as RSA with 1024 bits.
    pub fn public_digest(&self) -> Option<Sha256> {
        self.public_digest
    }

    /// Whether etcd would find no key in the file that it can read.
    pub fn is_unusable(&self) -> bool {
        self.public_digest.is_none() && (!self.pem.contains("-----END ") || self.pem.contains("ENCRYPTED"))
    }
}

impl fmt::Debug for PrivateKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("PrivateKey(…)")
    }
}
