//! The names that many files of this module import.

pub(super) use crate::facts::inventory::{HostFacts, Observed};
pub(super) use crate::facts::settings::{SettingsFile, SettingsKind};
pub(super) use crate::formats::options::Sources;
pub(super) use crate::host::Host;
pub(super) use crate::knowledge::Knowledge;
pub(super) use crate::observe::member::Setup;
pub(super) use crate::observe::probe_output::{ProbeOutput, Process};
pub(super) use crate::observe::records::Record;
pub(super) use crate::observe::runtimes::ProbeTarget;
pub(super) use crate::units::{Bytes, MemberName, RaftIndex, Sha256};
