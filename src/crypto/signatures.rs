//! Makes and checks signatures with Ed25519 keys, in the format of `ssh-keygen -Y sign`.

use std::io;
use std::sync::Arc;

use ssh_key::{Algorithm, HashAlg, LineEnding, PrivateKey, PublicKey, SshSig};

/// A private key.
#[derive(Clone)]
pub(crate) struct SigningKey(Arc<PrivateKey>);

/// Why a text is not a usable private key. It never quotes the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum KeyError {
    #[error("it is not a private key in OpenSSH's format")]
    Format,
    #[error("it is not an Ed25519 key")]
    Algorithm,
    #[error("it has a passphrase")]
    Passphrase,
}

impl SigningKey {
    pub fn parse(text: &[u8]) -> Result<Self, KeyError> {
        let key = PrivateKey::from_openssh(text.trim_ascii()).map_err(|_| KeyError::Format)?;
        if key.algorithm() != Algorithm::Ed25519 {
            return Err(KeyError::Algorithm);
        }
        if key.is_encrypted() {
            return Err(KeyError::Passphrase);
        }
        Ok(Self(Arc::new(key)))
    }

    pub fn generate() -> io::Result<Self> {
        let mut seed = [0; 32];
        getrandom::fill(&mut seed).map_err(io::Error::other)?;
        Ok(Self(Arc::new(PrivateKey::from(ssh_key::private::Ed25519Keypair::from_seed(&seed)))))
    }

    /// Returns the text that [`Self::parse`] reads.
    pub fn to_text(&self) -> io::Result<String> {
        Ok(self.0.to_openssh(LineEnding::LF).map_err(io::Error::other)?.to_string())
    }

    pub fn public_key(&self) -> io::Result<String> {
        self.0.public_key().to_openssh().map_err(io::Error::other)
    }

    pub fn belongs_to(&self, public_key: &str) -> bool {
        parse_public_key(public_key).is_some_and(|key| key.key_data() == self.0.public_key().key_data())
    }

    /// The signature is valid only for `name`, so that the content cannot be passed off as something else.
    pub fn sign(&self, name: &str, content: &[u8]) -> io::Result<String> {
        let signature = self.0.sign(&namespace(name), HashAlg::Sha256, content).map_err(io::Error::other)?;
        signature.to_pem(LineEnding::LF).map_err(io::Error::other)
    }

    /// Returns a key with its public key.
    #[cfg(test)]
    pub fn for_test(seed: u8) -> (Self, String) {
        let key = PrivateKey::from(ssh_key::private::Ed25519Keypair::from_seed(&[seed; 32]));
        let public_key = key.public_key().to_openssh().unwrap();
        (Self(Arc::new(key)), public_key)
    }
}

pub(crate) fn is_public_key(text: &str) -> bool {
    parse_public_key(text).is_some()
}

/// Whether the private key of one of `public_keys` has signed this content under this name.
pub(crate) fn is_signed_by(public_keys: &[String], name: &str, content: &[u8], signature: &[u8]) -> bool {
    let Ok(signature) = SshSig::from_pem(signature) else { return false };
    let mut keys = public_keys.iter().filter_map(|text| parse_public_key(text));
    keys.any(|key| key.verify(&namespace(name), content, &signature).is_ok())
}

fn parse_public_key(text: &str) -> Option<PublicKey> {
    PublicKey::from_openssh(text).ok().filter(|key| key.algorithm() == Algorithm::Ed25519)
}

fn namespace(name: &str) -> String {
    format!("{name}@quorate")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signature_holds_only_for_its_key_name_and_content() {
        let (key, public_key) = SigningKey::for_test(1);
        let (_, other_key) = SigningKey::for_test(2);
        let signature = key.sign("a", b"content").unwrap().into_bytes();
        let keys = [other_key, public_key];
        assert!(is_signed_by(&keys, "a", b"content", &signature));
        assert!(!is_signed_by(&keys[..1], "a", b"content", &signature));
        assert!(!is_signed_by(&keys, "b", b"content", &signature));
        assert!(!is_signed_by(&keys, "a", b"other", &signature));
        assert!(!is_signed_by(&keys, "a", b"content", b""));
    }
}
