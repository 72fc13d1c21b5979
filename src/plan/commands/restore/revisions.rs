//! Decides by how much a restore bumps the revision, or asks to go on without a bump.

use crate::facts::survey::Survey;
use crate::plan::base::findings::Findings;
use crate::plan::changes::going_back::holdings::uses_authentication;
use crate::plan::changes::going_back::revisions::{ASKED_FOR_NONE, Reached, ask_about_revisions};
use crate::plan::commands::restore::RestoreInput;
use crate::plan::model::RestoreSource;
use crate::plan::rules::PlanRule;
use crate::units::{Fix, Problem, fix, mention};

/// Returns the bump of a new restore. A copy has no clients yet, so it keeps the history of its source.
pub(super) fn choose_bump(from: &RestoreInput<'_>, findings: &mut Findings) -> Option<u64> {
    let backup = from.backup;
    let asked = from.choices.bump_revision;
    if from.is_copy {
        return asked.filter(|asked| *asked > 0);
    }
    let obstacle = bump_obstacle(backup);
    let why_not =
        obstacle.map(|obstacle| obstacle.why).or_else(|| (asked == Some(0)).then(|| ASKED_FOR_NONE.to_owned()));
    let (Some(v3), None) = (&backup.v3, &why_not) else {
        let is_kubernetes = backup.v3.as_ref().is_some_and(|v3| v3.kubernetes);
        let has_logins = backup.v2.is_some()
            && uses_authentication(from.input.cluster, &Survey::from_inventory(from.input.inventory));
        ask_about_revisions(&why_not.unwrap_or_default(), is_kubernetes, has_logins, findings);
        return asked.filter(|asked| *asked > 0);
    };
    let reached = Reached::of(&from.input, v3.revision, v3.highest_revision, v3.kubernetes);
    let bump = asked.unwrap_or_else(|| reached.bump_from(v3.revision));
    reached.check_bump(v3.revision, bump, findings);
    Some(bump)
}

/// Refuses a bump that the restore cannot perform.
pub(super) fn check_bump(from: &RestoreInput<'_>, findings: &mut Findings) {
    if from.backup.bump_revision.is_none() {
        return;
    }
    let Some(BumpObstacle { why, hint }) = bump_obstacle(from.backup) else { return };
    findings.rule(PlanRule::BumpRevisionSupported).refuse(
        Problem::observed(why)
            .expected("-bump-revision needs a backup that has only v3 keys")
            .fix(fix!(hint, ", or leave out -bump-revision")),
    );
}

struct BumpObstacle {
    why: String,
    hint: Fix,
}

/// Returns why this backup cannot be restored with a bump.
fn bump_obstacle(backup: &RestoreSource) -> Option<BumpObstacle> {
    if backup.v3.is_none() {
        return Some(BumpObstacle {
            why: format!("the backup {} has only v2 keys, whose index cannot be bumped", backup.id),
            hint: fix!("choose a backup of v3 keys"),
        });
    }

    backup.v2.is_some().then(|| BumpObstacle {
        why: format!("the backup {} has v2 keys, and is therefore restored with its own raft log", backup.id),
        hint: fix!(
            "restore only the v3 keys: write the snapshot to a file with ",
            mention!("backup", "export", "-out=snapshot.db", backup.path.display()),
            ", and restore that file"
        ),
    })
}
