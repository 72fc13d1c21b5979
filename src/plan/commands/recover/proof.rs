//! How a survivor is proven before a recovery depends on it, and what came of that.

use super::survivor::Survivor;
use crate::health::capacity::DISK_HEADROOM;
use crate::knowledge::Knowledge;
use crate::plan::changes::membership::trial::Existing;
use crate::plan::preconditions::checks::hosts::rollback_point_size;
use crate::plan::preconditions::needs::{Proof, ProofVerdict};
use crate::units::Bytes;

impl ProofVerdict {
    /// Returns why the member cannot be the survivor.
    pub(super) fn objection(&self) -> Option<String> {
        match self {
            Self::Served | Self::Intact | Self::NotTried | Self::TimedOut => None,
            Self::Exited { fatal: Some(fatal) } => Some(format!("a copy of its data exits at startup: {fatal}")),
            Self::Exited { fatal: None } => Some("a copy of its data exits at startup".to_owned()),
            Self::Unusable { seen } => Some(seen.clone()),
            Self::Damaged(damage) => Some(damage.to_string()),
        }
    }
}

impl Survivor<'_> {
    /// Returns the proof that is still due after `verdict`.
    pub fn missing_proof(&self, verdict: Option<&ProofVerdict>, knowledge: &Knowledge) -> Option<Proof> {
        match verdict {
            // A copy with stale voters would never elect itself.
            None if self.facts.data_dir.free >= self.space_for_copy() && self.member.stale_snapshot().is_none() => {
                Some(Proof::Trial(self.forced_trial(knowledge)))
            }
            None | Some(ProofVerdict::NotTried) => Some(Proof::ReadOnly(self.id)),
            Some(_) => None,
        }
    }

    pub fn forced_trial(&self, knowledge: &Knowledge) -> crate::site::Trial {
        let arch = self.member.host().map_or("", |host| host.arch.as_str());
        let member = Existing { facts: self.facts, version: self.version, arch, knowledge };
        member.of_forced_start(&self.forced_arguments(knowledge))
    }

    /// Returns whether a copy of its data fits next to the original.
    pub fn has_space_for_copy(&self) -> bool {
        let data = &self.facts.data_dir;
        data.beside.map_or(data.free, |beside| beside.free) >= self.space_for_copy()
    }

    pub fn space_for_copy(&self) -> Bytes {
        Bytes(rollback_point_size(self.facts).0.saturating_add(DISK_HEADROOM.0))
    }
}
