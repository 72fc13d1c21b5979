//! Chooses the fix of each finding.

use super::{Check, Finding};
use crate::facts::inventory::Inventory;
use crate::facts::swap_markers::{Notes, notes};
use crate::health::causes::Cause;
use crate::units::fix;

/// These findings make every `plan` and `apply` refuse.
const BLOCK_APPLY: [Check; 2] = [Check::NoForcedCluster, Check::LogThere];

const FIXED_BY_APPLY: [Check; 9] = [
    Check::OneVersion,
    Check::ClusterVersionFollows,
    Check::RunFinished,
    Check::MemberRunning,
    Check::PeerUrlsUnchanged,
    Check::VersionAsDeclared,
    Check::UnitUnchanged,
    Check::SettingsAsDeclared,
    Check::OptionsUnchanged,
];

/// Finishing a data swap requires access to every host and member.
const FIXED_DURING_SWAP: [Check; 3] = [Check::ReplacementUnderWay, Check::HostReachable, Check::LetIn];

pub(super) fn advise(found: Vec<Finding>, causes: &[Cause], inventory: &Inventory) -> Vec<Finding> {
    let is_swapping = notes(inventory) != Notes::None;
    let blocker = found.iter().map(|one| one.rule).find(|check| BLOCK_APPLY.contains(check));
    let advise = |mut finding: Finding| {
        let check = finding.rule;
        let fix = match finding.cause(causes) {
            Some(cause) => cause.fix(),
            // Some members have old data and some new, so one that is started may serve data that is about to be discarded.
            None if is_swapping && !FIXED_DURING_SWAP.contains(&check) => fix!(
                "finish the operation in progress first (",
                Check::ReplacementUnderWay.name(),
                "); do not start the member manually"
            ),
            None => finding.fix_or(check.definition().rule.fix),
        };
        finding.set_fix(match blocker {
            Some(blocker) if FIXED_BY_APPLY.contains(&check) => {
                fix!("Resolve ", blocker.name(), " first: plan and apply refuse until then. ", fix)
            }
            _ => fix,
        });
        finding
    };
    found.into_iter().map(advise).collect()
}

/// Returns findings that do not count as drift.
pub(super) fn as_advice(input: &super::Input<'_>, check: Check, problems: Vec<crate::units::Problem>) -> Vec<Finding> {
    let mut adviser = super::judge::Judge::new(input.policy);
    adviser.record(check, None, Ok(problems));
    advise(adviser.finish().1, &[], input.inventory)
}
