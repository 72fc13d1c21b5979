//! How long etcd's own operations take, and how long the upgrade guides say to wait.

use std::time::Duration;

use serde::Deserialize;

use super::block::Reader;
use super::error::Problem;
use super::fact::Fact;
use super::versions::Versions;
use crate::units::{Bytes, Span, Version};

/// How often the leader checks whether it can raise the cluster version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VersionCheck {
    pub fact: Fact,
    pub versions: Versions,
    pub interval: Span,
    /// How long to wait for the new cluster version, after the last member is healthy, before reporting a problem.
    pub patience: Span,
}

/// How long a member may take to stop gracefully.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StopTimeout {
    pub fact: Fact,
    pub at_least: Span,
    /// The fixed part of the request timeout.
    pub request: Span,
    /// The number of election timeouts that are added to the request timeout.
    pub request_elections: u32,
    /// How many request timeouts may pass in a row during a stop.
    pub requests: u32,
    pub margin: Span,
    /// Versions that wait up to one request timeout for open client streams before they stop.
    pub drains_streams_in: Option<Versions>,
}

impl StopTimeout {
    /// Returns the shortest stop timeout that is safe for a member with this election timeout.
    pub fn deadline(&self, election_timeout: Duration) -> Duration {
        let request = self.request_timeout(election_timeout);
        let all = request.saturating_mul(self.requests).saturating_add(self.margin.duration());
        all.max(self.at_least.duration())
    }

    /// Returns the request timeout of a member with this election timeout.
    pub(crate) fn request_timeout(&self, election_timeout: Duration) -> Duration {
        self.request.duration().saturating_add(election_timeout.saturating_mul(self.request_elections))
    }

    pub(crate) fn drains_streams(&self, version: &Version) -> bool {
        self.drains_streams_in.as_ref().is_some_and(|versions| versions.contains(version))
    }
}

/// The wait after upgrading each member of a cluster that has a lot of v2 data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SettleRule {
    pub fact: Fact,
    /// The target versions that the rule applies to.
    pub targets: Versions,
    /// The rule applies if the newest raft snapshot file is larger than this.
    pub over: Bytes,
    pub wait: Span,
    pub large_over: Bytes,
    pub large_wait: Span,
}

impl SettleRule {
    /// Returns the wait for data of this size, or `None` if the rule does not apply.
    pub fn wait_for(&self, v2_data: Bytes) -> Option<Span> {
        if v2_data > self.large_over { Some(self.large_wait) } else { (v2_data > self.over).then_some(self.wait) }
    }
}

/// All timing facts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Timing {
    pub version_checks: Vec<VersionCheck>,
    pub stop: StopTimeout,
    pub settle: Vec<SettleRule>,
}

impl Timing {
    pub fn settle(&self, target: &Version) -> Option<&SettleRule> {
        self.settle.iter().find(|rule| rule.targets.contains(target))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct VersionCheckBody {
    #[serde(rename = "in")]
    versions: Versions,
    interval: Span,
    patience: Span,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StopBody {
    at_least: Span,
    request: Span,
    request_elections: u32,
    requests: u32,
    margin: Span,
    #[serde(default)]
    drains_streams_in: Option<Versions>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SettleBody {
    to: Versions,
    over_bytes: Bytes,
    wait: Span,
    large_over_bytes: Bytes,
    large_wait: Span,
}

impl VersionCheck {
    pub(super) fn read(mut reader: Reader) -> Result<Self, Problem> {
        let fact = reader.fact()?;
        let VersionCheckBody { versions, interval, patience } = reader.rest()?;
        if interval.is_zero() || patience < interval {
            return Err(reader.problem("`patience` must not be shorter than `interval`, and neither can be zero"));
        }
        reader.finish()?;
        Ok(Self { fact, versions, interval, patience })
    }
}

impl StopTimeout {
    pub(super) fn read(mut reader: Reader) -> Result<Self, Problem> {
        let fact = reader.fact()?;
        let StopBody { at_least, request, request_elections, requests, margin, drains_streams_in } = reader.rest()?;
        reader.finish()?;
        Ok(Self { fact, at_least, request, request_elections, requests, margin, drains_streams_in })
    }
}

impl SettleRule {
    pub(super) fn read(mut reader: Reader) -> Result<Self, Problem> {
        let fact = reader.fact()?;
        let SettleBody { to, over_bytes, wait, large_over_bytes, large_wait } = reader.rest()?;
        if large_over_bytes <= over_bytes || large_wait < wait {
            return Err(reader.problem(
                "`large_over_bytes` must be above `over_bytes`, and `large_wait` must not be shorter than `wait`",
            ));
        }
        reader.finish()?;
        Ok(Self { fact, targets: to, over: over_bytes, wait, large_over: large_over_bytes, large_wait })
    }
}
