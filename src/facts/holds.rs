//! The ways in which a person or another tool says "not now" to unattended work.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::inventory::{HostFacts, Inventory};
use super::survey::{Survey, SurveyedMember};
use crate::units::{MemberName, Timestamp};

/// A file that pauses unattended work on its host. `probe/main.sh` reads it.
pub(crate) const PAUSE_FILE: &str = "/etc/quorate/pause";

/// What `maintain pause` stores.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Pause {
    /// `None` for the whole cluster.
    pub member: Option<MemberName>,
    pub reason: String,
    pub who: String,
    pub since: Timestamp,
    /// `None` if it lasts until it is resumed.
    pub until: Option<Timestamp>,
}

/// What `prepare-stop` stores: no other member may stop until then.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct Reservation {
    pub member: MemberName,
    pub who: String,
    pub until: Timestamp,
    /// The process that may be stopped. The reservation ends early once another serves in its place. It is missing with `-reserve`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<ReservedProcess>,
}

/// A member that did not run has neither value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct ReservedProcess {
    pub pid: Option<u32>,
    /// In seconds since the Unix epoch, by its host's clock.
    pub started_at: Option<u64>,
}

impl ReservedProcess {
    pub fn of(member: &SurveyedMember<'_>) -> Self {
        let started_at = member.etcd().and_then(|etcd| etcd.metrics.as_ref()?.started_at);
        Self { pid: member.own_process().map(|process| process.pid), started_at }
    }

    fn is_replaced_by(self, now: Self) -> bool {
        let has_other_pid = self.pid.zip(now.pid).is_some_and(|(then, now)| then != now);
        // etcd derives the time from that of the boot, which moves a little when the clock is adjusted.
        let has_other_start = self.started_at.zip(now.started_at).is_some_and(|(then, now)| then.abs_diff(now) > 1);
        has_other_pid || has_other_start || (self == Self::default() && now != self)
    }
}

impl Reservation {
    /// Whether the reserved stop has happened, and the member is healthy again.
    pub fn is_fulfilled(&self, survey: &Survey<'_>) -> bool {
        let (Some(process), Some(member)) = (self.process, survey.member(&self.member)) else { return false };
        member.etcd().is_some_and(|etcd| etcd.unhealthy.is_none())
            && process.is_replaced_by(ReservedProcess::of(member))
    }
}

/// What keeps unattended work away from a member, or from all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub(crate) enum Hold {
    Pause(Pause),
    Reservation(Reservation),
    /// The member's host has /etc/quorate/pause. The reason is its first line.
    PauseFile {
        member: MemberName,
        reason: String,
    },
    /// Another process than etcd has the member's data open.
    DataOpen {
        member: MemberName,
        process: String,
    },
}

impl Hold {
    pub fn covers(&self, name: &MemberName) -> bool {
        match self {
            Self::Pause(pause) => pause.member.as_ref().is_none_or(|member| member == name),
            // The reserved member may go down at any moment, so no other may.
            Self::Reservation(_) => true,
            Self::PauseFile { member, .. } | Self::DataOpen { member, .. } => member == name,
        }
    }

    pub fn until(&self) -> Option<Timestamp> {
        match self {
            Self::Pause(pause) => pause.until,
            Self::Reservation(reservation) => Some(reservation.until),
            Self::PauseFile { .. } | Self::DataOpen { .. } => None,
        }
    }

    pub fn is_pause(&self) -> bool {
        matches!(self, Self::Pause(_) | Self::PauseFile { .. })
    }

    pub fn is_pause_of(&self, name: &MemberName) -> bool {
        matches!(self, Self::Pause(pause) if pause.member.as_ref() == Some(name))
    }
}

impl fmt::Display for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let until = self.until().map(|end| format!(" until {}", end.whole_second())).unwrap_or_default();
        match self {
            Self::Pause(Pause { member, reason, who, .. }) => {
                let subject = member.as_ref().map_or("the cluster", MemberName::as_str);
                write!(f, "{who} has paused {subject}{until} ({reason})")
            }
            Self::Reservation(Reservation { member, who, .. }) => {
                write!(f, "{who} has reserved the stop of {member}{until}")
            }
            Self::PauseFile { member, reason } if reason.is_empty() => write!(f, "{PAUSE_FILE} pauses {member}"),
            Self::PauseFile { member, reason } => write!(f, "{PAUSE_FILE} pauses {member} ({reason})"),
            Self::DataOpen { member, process } => write!(f, "{process} has the data of {member} open"),
        }
    }
}

/// How a unit was taken out of service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub(crate) enum OutOfService {
    Stopped,
    Disabled,
    Masked,
}

impl HostFacts {
    pub(crate) fn unit_out_of_service(&self) -> Option<OutOfService> {
        let unit = self.unit.as_ref()?;
        if unit.load_state == "masked" || unit.file_state.starts_with("masked") {
            return Some(OutOfService::Masked);
        }
        if unit.file_state == "disabled" {
            return Some(OutOfService::Disabled);
        }
        // A unit whose process has crashed is failed, or about to be restarted.
        (unit.active_state == "inactive").then_some(OutOfService::Stopped)
    }

    pub(crate) fn pause_of(&self, member: &MemberName) -> Option<Hold> {
        self.vitals.pause.clone().map(|reason| Hold::PauseFile { member: member.clone(), reason })
    }
}

impl Inventory {
    pub(crate) fn pause_files(&self) -> impl Iterator<Item = Hold> {
        self.members.iter().filter_map(|view| view.host.known()?.pause_of(&view.name))
    }
}
