//! Decides whether a restore can bump the revision, and warns about the effect on watchers if it does not.

use crate::facts::survey::Survey;
use crate::knowledge::{Feature, Knowledge};
use crate::plan::base::findings::Findings;
use crate::plan::changes::going_back::revisions::{RESTART_KUBERNETES, recommended_bump};
use crate::plan::commands::restore::RestoreInput;
use crate::plan::model::RestoreSource;
use crate::plan::rules::PlanRule;
use crate::units::{Fix, Problem, Revision, Version, fix, mention};

/// Returns the bump of a new restore. The API server keeps serving what it has cached unless the revision rises, so
/// Kubernetes data gets one by default. A bump of 0 asks for none.
pub(super) fn choose_bump(from: &RestoreInput<'_>, survey: &Survey<'_>, findings: &mut Findings) -> Option<u64> {
    let backup = from.backup;
    if let Some(asked) = backup.bump_revision {
        return Some(asked).filter(|asked| *asked > 0);
    }
    let v3 = backup.v3.as_ref().filter(|v3| v3.kubernetes)?;
    if bump_obstacle(backup, from.input.knowledge, &from.input.cluster.version).is_some() {
        return None;
    }
    let live = survey.serving().filter_map(|(_, etcd)| etcd.revision).max();
    let highest = live.unwrap_or_default().max(v3.highest_revision);
    let bump = recommended_bump(highest.0.saturating_sub(v3.revision.0));
    findings.rule(PlanRule::RevisionsGoBack).warn(format!(
        "this looks like Kubernetes data, so the revision is bumped by {bump}, which makes the API servers reload. To keep \
         the revision and its history, add -bump-revision=0"
    ));
    if live.is_none() {
        findings.rule(PlanRule::RevisionsGoBack).warn(format!(
            "no member reports its revision. If another tool has raised it above {}, give a larger -bump-revision",
            v3.revision.0.saturating_add(bump)
        ));
    }
    Some(bump)
}

/// Refuses a bump that the restore cannot perform.
pub(super) fn check_bump(from: &RestoreInput<'_>, findings: &mut Findings) {
    let knowledge = from.input.knowledge;
    let to = &from.input.cluster.version;
    if from.backup.bump_revision.is_none() {
        return;
    }
    let Some(BumpObstacle { why, hint }) = bump_obstacle(from.backup, knowledge, to) else { return };
    findings.rule(PlanRule::BumpRevisionSupported).refuse(
        Problem::observed(why)
            .expected("-bump-revision needs a restore tool that has --bump-revision and --mark-compacted")
            .fix(fix!(hint, ", or restore without -bump-revision and restart every client that watches keys")),
    );
}

struct BumpObstacle {
    why: String,
    hint: Fix,
}

/// Returns why this backup cannot be restored into `to` with a bump.
fn bump_obstacle(backup: &RestoreSource, knowledge: &Knowledge, to: &Version) -> Option<BumpObstacle> {
    if backup.v3.is_none() {
        return Some(BumpObstacle {
            why: format!("the backup {} has only v2 keys, which have no revision", backup.id),
            hint: fix!("choose a backup of v3 keys"),
        });
    }
    if !knowledge.features(to).has(Feature::BumpRevision) {
        let versions = knowledge.versions_with(Feature::BumpRevision).map(ToString::to_string).unwrap_or_default();
        return Some(BumpObstacle {
            why: format!("etcd {to} cannot bump revisions"),
            hint: fix!("declare a version that can ({versions})"),
        });
    }
    backup.v2.is_some().then(|| BumpObstacle {
        why: format!("the backup {} has v2 keys, so it is not restored with `snapshot restore`", backup.id),
        hint: fix!(
            "restore only the v3 keys: write the snapshot to a file with ",
            mention!("backup", "export", "-out=snapshot.db", backup.path.display()),
            ", and restore that file"
        ),
    })
}

/// Warns if the revision will decrease. `live` is the cluster's current revision. The bump of a resumed restore cannot
/// change, so no other is recommended for it.
pub(super) fn warn(from: &RestoreInput<'_>, live: Option<Revision>, resumed: bool, findings: &mut Findings) {
    let backup = from.backup;
    let to = &from.input.cluster.version;
    let Some(v3) = &backup.v3 else { return };
    let behind = live.map_or(0, |live| live.0.saturating_sub(v3.revision.0));
    let recommended = recommended_bump(behind);
    let obstacle = bump_obstacle(backup, from.input.knowledge, to);
    let text = match (backup.bump_revision, obstacle) {
        (Some(bump), _) if resumed || bump > behind => return,
        (Some(bump), _) => format!(
            "the cluster is {behind} revisions ahead of the backup, so a bump of {bump} is too small: use \
             -bump-revision={recommended}"
        ),
        (None, None) if !resumed && !v3.kubernetes => format!(
            "watchers will see the revision decrease: restart clients that cache keys, or restore with \
             -bump-revision={recommended}"
        ),
        (None, obstacle) if v3.kubernetes => format!(
            "this looks like Kubernetes data, and its controllers keep stale caches when the revision decreases: \
             {RESTART_KUBERNETES} after the restore{}",
            obstacle.map(|obstacle| format!(" ({})", obstacle.why)).unwrap_or_default()
        ),
        (None, _) => {
            "clients will reconnect and watchers will see the revision decrease, so restart watchers that keep caches"
                .to_owned()
        }
    };
    findings.rule(PlanRule::RevisionsGoBack).warn(text);
}
