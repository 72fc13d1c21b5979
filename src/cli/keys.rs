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
    /// Only this Kubernetes namespace, with all objects in it. Can be repeated.
    #[arg(long, value_name = "NAME", value_parser = parse_namespace)]
    namespace: Vec<String>,
}

fn parse_namespace(text: &str) -> Result<String, String> {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if text.is_empty() || !text.chars().all(is_allowed) {
        return Err("expected the name of one namespace, which has lowercase letters, digits and '-'".to_owned());
    }
    Ok(text.to_owned())
}

impl KeyOptions {
    pub(super) fn filter(&self) -> KeyFilter {
        KeyFilter { prefixes: self.prefix.clone(), keys: self.key.clone(), namespaces: self.namespace.clone() }
    }
}
