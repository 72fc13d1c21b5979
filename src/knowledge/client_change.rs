//! Changes of any release, also of a patch, that can lock out a client while the cluster stays healthy.

use serde::Deserialize;

use super::block::Reader;
use super::error::Problem;
use super::{Fact, FlawCondition, Knowledge, Versions};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClientChange {
    pub fact: Fact,
    /// The releases that have the new behavior.
    pub versions: Versions,
    pub condition: FlawCondition,
    /// It concerns every cluster and few clients, so a plan only names it.
    pub is_general: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ClientChangeBody {
    #[serde(rename = "in")]
    versions: Versions,
    when: FlawCondition,
    #[serde(default)]
    general: bool,
}

impl ClientChange {
    pub(super) fn read(mut reader: Reader) -> Result<Self, Problem> {
        let fact = reader.fact()?;
        let ClientChangeBody { versions, when, general } = reader.rest()?;
        reader.finish()?;
        Ok(Self { fact, versions, condition: when, is_general: general })
    }
}

impl Knowledge {
    pub(crate) fn client_changes(&self) -> &[ClientChange] {
        &self.client_changes
    }
}
