//! Takes the place of `encryption.rs` in a build without the feature `encryption`. It refuses every key, and says why.

use std::io::{self, Read, Write};
use std::marker::PhantomData;

use super::{DecryptError, RecipientError};
use crate::units::MissingFeature;

pub(crate) enum Identity {}

pub(crate) enum Encryptor {}

impl Encryptor {
    pub fn new(_recipients: &[String]) -> Result<Self, RecipientError> {
        Err(RecipientError::NotBuilt(MissingFeature::Encryption))
    }

    pub fn wrap_output<W>(self, _output: W) -> io::Result<StreamWriter<W>> {
        Ok(StreamWriter(self, PhantomData))
    }
}

pub(crate) struct StreamWriter<W>(Encryptor, PhantomData<W>);

impl<W> StreamWriter<W> {
    pub fn finish(self) -> io::Result<W> {
        match self.0 {}
    }
}

impl<W> Write for StreamWriter<W> {
    fn write(&mut self, _bytes: &[u8]) -> io::Result<usize> {
        match self.0 {}
    }

    fn flush(&mut self) -> io::Result<()> {
        match self.0 {}
    }
}

pub(crate) fn parse_identities(_text: &mut dyn Read) -> io::Result<Vec<Identity>> {
    Err(io::Error::other(format!("{}; {}", MissingFeature::Encryption, MissingFeature::FIX)))
}

/// The list of identities is always empty. Any other error would make a sound backup count as damaged.
pub(crate) fn decrypt<'a>(
    _encrypted: Box<dyn Read + 'a>,
    _identities: &[Identity],
) -> Result<Box<dyn Read + 'a>, DecryptError> {
    Err(DecryptError::WrongIdentity)
}
