//! Encrypts and decrypts streams with age.

use std::io::{self, BufReader, Read, Write};

use age::stream::StreamWriter;

use super::{DecryptError, RecipientError};

/// A private key.
pub(crate) type Identity = Box<dyn age::Identity + Send + Sync>;

/// Encrypts one file, with a new file key.
pub(crate) struct Encryptor(age::Encryptor);

impl Encryptor {
    pub fn new(recipients: &[String]) -> Result<Self, RecipientError> {
        if recipients.is_empty() {
            return Err(RecipientError::Empty);
        }
        let parsed = recipients.iter().map(|key| parse_recipient(key)).collect::<Result<Vec<_>, _>>()?;
        let encryptor =
            age::Encryptor::with_recipients(parsed.iter().map(|recipient| &**recipient as &dyn age::Recipient));
        encryptor.map(Self).map_err(|_| RecipientError::Mixed)
    }

    /// The output is complete only after the writer's `finish`.
    pub fn wrap_output<W: Write>(self, output: W) -> io::Result<StreamWriter<W>> {
        self.0.wrap_output(output)
    }
}

fn parse_recipient(key: &str) -> Result<Box<dyn age::Recipient>, RecipientError> {
    #[allow(deprecated, reason = "age-keygen creates these keys by default")]
    if let Ok(recipient) = key.parse::<age::x25519::Recipient>() {
        return Ok(Box::new(recipient));
    }
    Ok(Box::new(key.parse::<age::pq::Recipient>().map_err(|_| RecipientError::Invalid(key.to_owned()))?))
}

/// Reads an identity file. An error gives a line number, but never its content.
pub(crate) fn parse_identities(text: &mut dyn Read) -> io::Result<Vec<Identity>> {
    age::IdentityFile::from_buffer(BufReader::new(text))?.into_identities().map_err(io::Error::other)
}

pub(crate) fn decrypt<'a>(
    encrypted: Box<dyn Read + 'a>,
    identities: &[Identity],
) -> Result<Box<dyn Read + 'a>, DecryptError> {
    let identities = identities.iter().map(|identity| &**identity as &dyn age::Identity);
    Ok(Box::new(age::Decryptor::new_buffered(BufReader::new(encrypted))?.decrypt(identities)?))
}

impl From<age::DecryptError> for DecryptError {
    fn from(error: age::DecryptError) -> Self {
        match error {
            age::DecryptError::NoMatchingKeys => Self::WrongIdentity,
            age::DecryptError::Io(error) => Self::Io(error),
            other => Self::Damaged(other.to_string()),
        }
    }
}
