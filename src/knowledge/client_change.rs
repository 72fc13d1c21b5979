//! Changes of any release, also of a patch, that can lock out a client while the cluster stays healthy.

use serde::Deserialize;

use super::block::Reader;
use super::error::Problem;
use super::{Fact, FlawCondition, Knowledge, Versions};
use crate::units::Version;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClientChange {
    pub fact: Fact,
    /// The releases that have the new behavior.
    pub versions: Versions,
    pub condition: FlawCondition,
    /// It concerns every cluster and few clients, so a plan only names it.
    pub is_general: bool,
    /// Many clients are affected, so a plan asks for a decision.
    pub is_likely: bool,
    /// The first release of Patroni that is not affected.
    pub patroni: Option<Version>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ClientChangeBody {
    #[serde(rename = "in")]
    versions: Versions,
    when: FlawCondition,
    #[serde(default)]
    general: bool,
    #[serde(default)]
    likely: bool,
    patroni: Option<Version>,
}

impl ClientChange {
    pub(super) fn read(mut reader: Reader) -> Result<Self, Problem> {
        let fact = reader.fact()?;
        let ClientChangeBody { versions, when, general, likely, patroni } = reader.rest()?;
        reader.finish()?;
        Ok(Self { fact, versions, condition: when, is_general: general, is_likely: likely, patroni })
    }
}

impl Knowledge {
    pub(crate) fn client_changes(&self) -> &[ClientChange] {
        &self.client_changes
    }
}
