//! The parts of a member's installation that its host may lose, apart from its data.

use std::fmt;

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub(crate) enum MissingPart {
    Account {
        name: String,
    },
    Binary {
        path: String,
    },
    Unit {
        name: String,
    },
    /// An environment file or a config file.
    Options {
        path: String,
    },
    /// A certificate, a key or a CA.
    TlsFile {
        path: String,
    },
}

impl MissingPart {
    /// Whether the member's options are unknown without it.
    pub fn has_options(&self) -> bool {
        matches!(self, Self::Unit { .. } | Self::Options { .. })
    }
}

impl fmt::Display for MissingPart {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Account { name } => write!(formatter, "the account {name}"),
            Self::Unit { name } => write!(formatter, "the unit {name}"),
            Self::Binary { path } | Self::Options { path } | Self::TlsFile { path } => formatter.write_str(path),
        }
    }
}
