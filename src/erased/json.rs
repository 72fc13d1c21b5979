//! Reads JSON only from bytes. serde compiles a type again for each other kind of reader.

use serde::Deserialize;
use serde::de::{DeserializeOwned, Error as _};
use serde_json::{Error, Result, Value};

pub(crate) fn from_str<'a, T: Deserialize<'a>>(text: &'a str) -> Result<T> {
    serde_json::from_slice(text.as_bytes())
}

pub(crate) fn from_value<T: DeserializeOwned>(value: &Value) -> Result<T> {
    serde_json::from_slice(&serde_json::to_vec(value)?).map_err(without_position)
}

/// The position is one in a text that the user never sees.
fn without_position(error: Error) -> Error {
    let position = format!(" at line {} column {}", error.line(), error.column());
    Error::custom(error.to_string().trim_end_matches(&position))
}
