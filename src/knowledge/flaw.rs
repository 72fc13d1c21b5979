//! The flaws that a release exposes a cluster to: security advisories, defects that lose data, and changes that lock out clients.

use serde::{Deserialize, Serialize};

use super::block::Reader;
use super::error::Problem;
use super::{Fact, Knowledge, Versions};
use crate::units::{Minor, Version};

/// The names of the flaws that quorate works around or looks for.
const DEFRAG_NOT_SYNCED: &str = "defrag-not-synced";
const GATEWAY_ACTS_AS_SERVER: &str = "gateway-acts-as-server";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Flaw {
    pub fact: Fact,
    pub kind: FlawKind,
    pub versions: Versions,
    pub condition: FlawCondition,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FlawKind {
    Security,
    DataLoss,
}

/// What a cluster needs for a flaw, or a change for its clients, to matter.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum FlawCondition {
    Always,
    /// Authentication is enabled.
    Auth,
    /// The member serves TLS to clients or peers.
    Tls,
    /// It serves TLS without `cipher-suites`.
    DefaultCiphers,
    OneMember,
    /// The member has all of these options.
    Options(Vec<String>),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct FlawBody {
    since: Minor,
    fixed: Vec<Version>,
    when: FlawCondition,
}

impl Flaw {
    pub(super) fn read(reader: &mut Reader, kind: FlawKind) -> Result<Self, Problem> {
        let fact = reader.fact()?;
        let FlawBody { since, fixed, when } = reader.rest()?;
        let versions = affected_ranges(since, &fixed).parse().map_err(|_| {
            reader.problem("`fixed` must have at most one release of each minor version, ascending from `since`")
        })?;
        Ok(Self { fact, kind, versions, condition: when })
    }
}

/// Returns the releases before the fixes, in the notation of [`Versions`].
fn affected_ranges(since: Minor, fixed: &[Version]) -> String {
    if fixed.is_empty() {
        return format!("{since}+");
    }
    let mut ranges = Vec::new();
    let mut first = since;
    for fix in fixed {
        let minor = fix.minor();
        if let Some(last_patch) = fix.patch().checked_sub(1) {
            ranges.push(format!("{first}..{minor}.{last_patch}"));
        } else if first != minor {
            ranges.push(format!("{first}..{}", Minor::new(minor.major(), minor.number().saturating_sub(1))));
        }
        first = Minor::new(minor.major(), minor.number() + 1);
    }
    ranges.join(", ")
}

impl Knowledge {
    /// Returns all flaws, including the defects of single minor versions that lose data.
    pub(crate) fn flaws(&self) -> &[Flaw] {
        &self.flaws
    }

    /// Whether this release leaves the directory of a defragmented database unsynced.
    pub(crate) fn needs_sync_after_defrag(&self, version: &Version) -> bool {
        self.flaws.iter().any(|flaw| flaw.fact.name == DEFRAG_NOT_SYNCED && flaw.versions.contains(version))
    }

    /// Whether a client of this release's JSON gateway can act as the user that the member's certificate names.
    pub(crate) fn lends_certificate_to_gateway(&self, version: &Version) -> bool {
        self.flaws.iter().any(|flaw| flaw.fact.name == GATEWAY_ACTS_AS_SERVER && flaw.versions.contains(version))
    }

    pub(crate) fn client_changes(&self) -> &[ClientChange] {
        &self.client_changes
    }
}

/// A change in any release, also in a patch, that can lock out a client while the cluster stays healthy.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClientChange {
    #[serde(skip)]
    pub fact: Fact,
    /// The releases that have the new behavior.
    #[serde(rename = "in")]
    pub versions: Versions,
    #[serde(rename = "when")]
    pub condition: FlawCondition,
    /// It concerns every cluster and few clients, so a plan only names it.
    #[serde(default, rename = "general")]
    pub is_general: bool,
    /// Many clients are affected, so a plan asks for a decision.
    #[serde(default, rename = "likely")]
    pub is_likely: bool,
    /// The first release of Patroni that is not affected.
    pub patroni: Option<Version>,
}

impl ClientChange {
    pub(super) fn read(reader: &mut Reader) -> Result<Self, Problem> {
        Ok(Self { fact: reader.fact()?, ..reader.rest()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn minor_versions_without_a_fix_stay_affected() {
        let ranges = |fixed: &[&str]| {
            let fixed: Vec<Version> = fixed.iter().map(|version| version.parse().unwrap()).collect();
            affected_ranges(Minor::new(3, 3), &fixed)
        };
        assert_eq!(ranges(&["3.5.32", "3.6.13", "3.7.0"]), "3.3..3.5.31, 3.6..3.6.12");
        assert_eq!(ranges(&["3.4.2", "3.7.0"]), "3.3..3.4.1, 3.5..3.6");
        assert_eq!(ranges(&[]), "3.3+");
        assert!(ranges(&["3.6.1", "3.5.1"]).parse::<Versions>().is_err());
    }

    #[test]
    fn every_flaw_is_fixed_in_some_supported_release_or_its_next_patch() {
        let knowledge = Knowledge::embedded().unwrap();
        for flaw in knowledge.flaws() {
            let next =
                |latest: &Version| Version::new(latest.minor().major(), latest.minor().number(), latest.patch() + 1);
            let is_fixed = knowledge.supported_lines().any(|line| !flaw.versions.contains(&next(&line.latest)));
            assert!(is_fixed, "{}", flaw.fact.name);
        }
        assert!(knowledge.needs_sync_after_defrag(&Version::new(3, 6, 17)));
    }
}
