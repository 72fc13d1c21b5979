//! Reports what would keep the newest backup from being restored.

use super::judge::Judge;
use super::{Check, Finding, Input, fixes};
use crate::facts::survey::Survey;
use crate::health::{Judged, NotMade};
use crate::plan::commands::rebuild::outlook::RestoreOutlook;
use crate::plan::rules::PlanRule;
use crate::units::{Problem, fix, quorate};

/// The subjects of the problems about the members' keys and files, the keys of Kubernetes, and the token of k3s or RKE2.
const NEEDED_SECRETS: [&str; 3] = ["files", "kubernetes", "token"];

/// Records the check, and returns the problems that are only advice.
pub(super) fn check(
    input: &Input<'_>,
    outlook: &Result<RestoreOutlook, NotMade>,
    judge: &mut Judge<'_>,
) -> Vec<Finding> {
    let mut advice = Vec::new();
    let judged = match outlook {
        // The refusals would only repeat those findings.
        _ if judge.has_critical_finding() => Err(NotMade::not_applicable("the cluster has to be repaired first")),
        Err(why) => Err(why.clone()),
        Ok(outlook) => {
            let (findings, others) = split_gaps(input, &outlook.on_empty_hosts);
            let (uncertain, obstacles): (Vec<_>, Vec<_>) =
                outlook.in_place.iter().cloned().partition(|obstacle| may_go_away(input, obstacle));
            advice = [uncertain, others].concat();
            obstacles_in_place(input, &obstacles).map(|obstacles| [obstacles, findings].concat())
        }
    };
    advice.extend(outlook.iter().flat_map(|outlook| outlook.kept_elsewhere.clone()));
    judge.record(Check::RestorePossible, None, judged);
    fixes::as_advice(input, Check::RestorePossible, advice)
}

/// A restore leaves out the history if that makes the data fit the quota, but the manifest has only the whole size. So that is
/// advice, unless the spec asks for backups to be checked.
fn may_go_away(input: &Input<'_>, obstacle: &Problem) -> bool {
    obstacle.subject == PlanRule::QuotaRoom.definition().rule.name && input.policy.backup.is_none()
}

/// For a backup of an unsuitable version, a restore advises declaring another one. A running cluster needs a new backup instead.
fn obstacles_in_place(input: &Input<'_>, obstacles: &[Problem]) -> Judged {
    let mut obstacles = obstacles.to_vec();
    let version_rule = PlanRule::RestoreKnown.definition().rule.name;
    if let Some(obstacle) = obstacles.iter_mut().find(|obstacle| obstacle.subject == version_rule) {
        let declared = input.cluster.version.minor();
        if Survey::from_inventory(input.inventory).serving().any(|(_, etcd)| etcd.server_version.minor() != declared) {
            return Err(NotMade::not_applicable("the members do not run the declared version yet"));
        }
        obstacle.fixes = vec![fix!("run ", quorate!("backup"))];
    }
    Ok(obstacles)
}

/// Divides what only empty hosts need into findings and advice.
fn split_gaps(input: &Input<'_>, gaps: &[Problem]) -> (Vec<Problem>, Vec<Problem>) {
    let policy = &input.cluster.backup;
    if policy.include_keys {
        return (gaps.to_vec(), Vec::new());
    }
    // Keys are never included unasked, because that widens what the age key unlocks.
    let must_choose = (input.policy.expects_backups || !policy.encrypt_to.is_empty()) && !policy.declines_keys;
    let (mut findings, advice): (Vec<_>, Vec<_>) =
        gaps.iter().cloned().partition(|gap| must_choose && NEEDED_SECRETS.contains(&gap.subject.as_str()));
    for finding in &mut findings {
        finding.extend_fix(". If you keep them in another way, set include_keys = false");
    }
    (findings, advice)
}
