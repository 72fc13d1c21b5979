//! A member that crashes in a loop has a process for a moment, and then nothing tells how the last one ended. It takes
//! several observations to tell it from one that hangs, or waits for quorum.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::erased::CollectMap as _;
use crate::facts::inventory::{Inventory, MemberView, Observed};
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::knowledge::Crash;
use crate::units::MemberName;

/// Unlike any usual delay between restarts, so that an observation meets another phase of the loop.
pub(crate) const DELAY: Duration = Duration::from_millis(700);

/// Returns the members that may be between two crashes, each with its process if it has one.
pub(crate) fn unsettled(inventory: &Inventory) -> BTreeMap<MemberName, Option<u32>> {
    let unsettled = |member: &SurveyedMember<'_>| {
        let host = member.host()?;
        let is_unsettled = match member.status {
            MemberState::Silent { kind, .. } => kind.is_unresponsive(),
            MemberState::Stopped { .. } => {
                matches!(host.crash, None | Some(Crash::Other)) && host.service()?.is_starting()
            }
            _ => false,
        };
        let process = host.processes.iter().find(|process| process.is_declared_member);
        is_unsettled.then(|| (member.view.name.clone(), process.map(|process| process.pid)))
    };
    Survey::from_inventory(inventory).members.iter().filter_map(unsettled).collect_map()
}

/// Carries the crashes of `earlier` over to the members that are unsettled in `later`. Returns whether each of those has
/// either crashed or kept its process.
pub(crate) fn settle(earlier: &Inventory, later: &mut Inventory) -> bool {
    let before = unsettled(earlier);
    let mut left = unsettled(later);
    let crash = |view: &MemberView| view.host.known()?.crash;
    for view in &mut later.members {
        let Some(old) = earlier.member(&view.name) else { continue };
        if !left.contains_key(&view.name) {
            continue;
        }
        let has_new_process =
            before.get(&view.name).is_some_and(|pid| pid.is_some() && Some(pid) != left.get(&view.name));
        if let Observed::Known(host) = &mut view.host {
            host.vitals.is_restarting |=
                has_new_process || old.host.known().is_some_and(|old| old.vitals.is_restarting);
        }
        // The journal may not have had the reason yet, so an unknown one must be seen twice.
        if crash(old).is_some_and(|known| known != Crash::Other || crash(view).is_some()) {
            left.remove(&view.name);
        }
        if crash(old).is_some_and(|known| known != Crash::Other || crash(view).is_none()) {
            *view = old.clone();
        }
    }
    left.iter().all(|(name, pid)| pid.is_some() && before.get(name) == Some(pid))
}
