//! The options that choose keys.

use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use crate::plan::model::KeyFilter;

#[derive(Debug, Args)]
#[group(id = "keys", multiple = true)]
pub(super) struct KeyOptions {
    /// Only the keys that begin with this. Can be repeated.
    #[arg(long, value_name = "PREFIX", value_parser = NonEmptyStringValueParser::new())]
    prefix: Vec<String>,
    /// Only this key. Can be repeated.
    #[arg(long, value_name = "KEY", value_parser = NonEmptyStringValueParser::new())]
    key: Vec<String>,
}

impl KeyOptions {
    pub(super) fn filter(&self) -> KeyFilter {
        KeyFilter { prefixes: self.prefix.clone(), keys: self.key.clone() }
    }
}
