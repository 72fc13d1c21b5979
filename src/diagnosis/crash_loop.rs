//! A member that crashes in a loop has a process for a moment, and then nothing tells how the last one ended. It takes
//! several observations to tell it from one that hangs, or waits for quorum.

use std::collections::BTreeMap;

use crate::facts::inventory::Inventory;
use crate::plan::survey::{MemberState, Survey, SurveyedMember};
use crate::units::MemberName;

/// Returns the members that may be between two crashes, each with its process if it has one.
pub(crate) fn unsettled(inventory: &Inventory) -> BTreeMap<MemberName, Option<u32>> {
    let unsettled = |member: &SurveyedMember<'_>| {
        let host = member.host()?;
        let is_unsettled = match member.status {
            MemberState::Silent { kind, .. } => kind.is_unresponsive(),
            MemberState::Stopped { .. } => host.crash.is_none() && host.service()?.is_starting(),
            _ => false,
        };
        let process = host.processes.iter().find(|process| process.is_declared_member);
        is_unsettled.then(|| (member.view.name.clone(), process.map(|process| process.pid)))
    };
    Survey::from_inventory(inventory).members.iter().filter_map(unsettled).collect()
}

/// Carries the crashes of `earlier` over to the members that are unsettled in `later`. Returns whether each of those has
/// either crashed or kept its process.
pub(crate) fn settle(earlier: &Inventory, later: &mut Inventory) -> bool {
    let (before, mut left) = (unsettled(earlier), unsettled(later));
    for view in &mut later.members {
        let crashed = earlier.member(&view.name).filter(|it| it.host.known().is_some_and(|host| host.crash.is_some()));
        if let Some(crashed) = crashed.filter(|_| left.remove(&view.name).is_some()) {
            *view = crashed.clone();
        }
    }
    left.iter().all(|(name, pid)| pid.is_some() && before.get(name) == Some(pid))
}
