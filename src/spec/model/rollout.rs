//! The `rollout` block: how a run moves from member to member, and what it may change.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::units::Span;

/// The `rollout` block: safety settings and timeouts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Rollout {
    /// Whether a cluster of one or two members may lose quorum while a member is restarted or defragmented.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_downtime: bool,
    /// Whether `apply` removes the members that have no block.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) removes_unlisted: bool,
    /// A plan that ends with fewer voters is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) min_members: Option<usize>,
    /// How long all members must stay healthy after each member is changed. Zero if the spec does not say.
    pub soak: Span,
    /// The spec sets no soak, so the run waits for evidence that each member works.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) awaits_evidence: bool,
    /// How long to wait between the rungs of a multi-version upgrade. Defaults to no wait.
    #[serde(default, skip_serializing_if = "Span::is_zero")]
    pub rung_soak: Span,
    /// Where the run pauses until the user continues it.
    pub hold_before: Option<HoldPoint>,
    /// Whether each rolling pass pauses after its first member, until the user continues it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) holds_after_first_member: bool,
    pub on_failure: OnFailure,
    /// The timeout for a started member to become healthy. Defaults to 10 min, because a large database is slow to
    /// open.
    pub ready_timeout: Span,
    /// The timeout for a rebooted host to accept a login again. Defaults to 20 min.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) reboot_timeout: Option<Span>,
    /// How long a run waits when it can reach none of its hosts. Defaults to 10 min.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) link_timeout: Option<Span>,
    /// The timeout for a member to exit after SIGTERM. It is never shorter than etcd's own shutdown can take. Defaults
    /// to 60 s.
    pub stop_timeout: Span,
    /// The timeout for the cluster version to change after the last member is healthy. Defaults to 60 s.
    pub version_timeout: Span,
    /// The timeout for a member to catch up with the leader's raft index. Defaults to 10 min.
    pub catch_up_timeout: Span,
    /// The timeout for a gate to pass before a member is stopped. Defaults to 60 s.
    pub gate_timeout: Span,
    /// The wait per member when v2 data exceeds 50 MB. Defaults to 2 min, as etcd's upgrade guides recommend.
    pub v2_settle: Span,
    /// Whether the data of all members is compared before the first stop and at the end.
    pub compare_hashes: Toggle,
    /// How to handle options that the new version does not accept.
    #[serde(default)]
    pub settings: SettingsPolicy,
    /// How to handle v2 keys before upgrading to a version without the v2 API.
    #[serde(default, skip_serializing_if = "crate::units::is_default")]
    pub v2_content: V2Content,
    /// Whether etcd users may be changed during a run.
    #[serde(default, skip_serializing_if = "crate::units::is_default")]
    pub users: Users,
    #[serde(default, skip_serializing_if = "crate::units::is_default")]
    pub pre_releases: PreReleases,
    #[serde(default, skip_serializing_if = "crate::units::is_default")]
    pub availability: Availability,
}

impl Rollout {
    /// A physical server can take ten minutes. Plans omit this default.
    pub(crate) const REBOOT_TIMEOUT: Span = Span::from_secs(20 * 60);
    /// Plans omit this default.
    pub(crate) const LINK_TIMEOUT: Span = Span::from_secs(10 * 60);

    pub(crate) fn link_timeout(&self) -> Span {
        self.link_timeout.unwrap_or(Self::LINK_TIMEOUT)
    }
}

/// How client availability is probed during a run, and how long a stall is allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Availability {
    pub probe: Probe,
    /// Probes per second for each member. Defaults to 5.
    pub rate: u32,
    /// The longest cluster stall that is allowed. Unlimited if unset.
    pub max_stall: Option<Span>,
}

impl Default for Availability {
    fn default() -> Self {
        Self { probe: Probe::Read, rate: 5, max_stall: None }
    }
}

impl Availability {
    /// Returns the interval between two probes of one member.
    pub fn pause(&self) -> Duration {
        Duration::from_secs(1) / self.rate.max(1)
    }
}

/// The request used to probe each member during a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Probe {
    /// A linearizable read of a key that need not exist.
    Read,
    /// A write to a key dedicated to quorate.
    Write,
    Off,
}

/// How to handle options that the new version does not accept.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum SettingsPolicy {
    /// Refuse the plan and leave the existing configuration unchanged.
    #[default]
    Keep,
    /// Rewrite the options as part of the member's step.
    Rewrite,
}

/// How to handle v2 keys before upgrading to a version without the v2 API.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "SpecV2Content"))]
#[serde(rename_all = "kebab-case")]
pub enum V2Content {
    /// Refuse the rung.
    #[default]
    Keep,
    /// Delete the keys after taking a backup that contains them.
    Delete,
}

/// Whether etcd users, roles and passwords may change during a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Users {
    #[default]
    MayChange,
    /// The operator guarantees that they do not change.
    Frozen,
}

/// Whether alphas, betas and release candidates may be declared.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum PreReleases {
    #[default]
    Refuse,
    Allow,
}

/// An on/off switch, used where a `bool` would be unclear.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum Toggle {
    On,
    Off,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum HoldPoint {
    /// Right before the step that completes a rung.
    NoReturn,
    /// After the additions, before the first serving member is removed for good.
    Remove,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub enum OnFailure {
    /// If a member's new binary does not come up, roll the member back and then halt the run.
    RollbackMember,
    /// Halt the run and leave the member as it is.
    Halt,
}
