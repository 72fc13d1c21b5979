//! Reports what would keep the newest backup from being restored.

use super::judge::Judge;
use super::{Check, Finding, Input, fixes};
use crate::health::NotMade;
use crate::plan::commands::rebuild::outlook::RestoreOutlook;

/// Records the check if the spec asks for backups to be checked. Returns the problems that are only advice.
pub(super) fn check(
    input: &Input<'_>,
    outlook: &Result<RestoreOutlook, NotMade>,
    judge: &mut Judge<'_>,
) -> Vec<Finding> {
    let is_checked = input.policy.backup.is_some();
    let mut advice = Vec::new();
    let judged = match outlook {
        // The refusals would only repeat those findings.
        _ if judge.has_critical_finding() => Err(NotMade::not_applicable("the cluster has to be repaired first")),
        Err(why) => Err(why.clone()),
        Ok(RestoreOutlook { in_place, on_empty_hosts, .. }) if input.cluster.backup.include_keys => {
            Ok([in_place.clone(), on_empty_hosts.clone()].concat())
        }
        Ok(RestoreOutlook { in_place, on_empty_hosts, .. }) => {
            advice.clone_from(on_empty_hosts);
            Ok(in_place.clone())
        }
    };
    advice.extend(outlook.iter().flat_map(|outlook| outlook.kept_elsewhere.clone()));
    if is_checked {
        judge.record(Check::RestorePossible, None, judged);
    } else {
        advice.extend(judged.unwrap_or_default());
    }
    fixes::as_advice(input, Check::RestorePossible, advice)
}
