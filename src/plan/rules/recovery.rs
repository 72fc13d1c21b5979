//! Rules for backups, restores and rollbacks.

use super::check;
use crate::units::Rule;

pub(super) const BACKUP_NOT_TRIED: Rule = check(
    "backup-not-tried",
    "The backup is being restored without a test restore first.",
    "The spec sets verify = \"hash\", so only the backup's hash is verified.",
    "Set verify = \"restore\" in the `backup` block.",
);

pub(super) const BACKUP_HOLDS_ALARM: Rule = check(
    "backup-holds-alarm",
    "The backup contains an alarm that was active when it was taken.",
    "The restored cluster rejects writes until the alarm is disarmed.",
    "After the restore, run `quorate defrag -compact`. Or raise quota-backend-bytes before the restore.",
);

pub(super) const BACKUP_OF_ANOTHER_CLUSTER: Rule = check(
    "backup-of-another-cluster",
    "The backup being restored was taken from a cluster with a different name.",
    "This may be intended, such as for a test copy, or it may be a mistake.",
    "Check that it is the right backup.",
);

pub(super) const MEMBER_NAME: Rule = check(
    "member-name",
    "A restored member must have its declared name.",
    "The name goes into the new member list.",
    "Correct the label of the `member` block.",
);

pub(super) const MEMBERS_DOWN: Rule = check(
    "members-down",
    "Some members do not respond.",
    "The rollback covers all members, including those.",
    "No action is needed. Each member is started after it is rolled back.",
);

pub(super) const OLD_BINARY_KEPT: Rule = check(
    "old-binary-kept",
    "A member's previous binary must still be on its host.",
    "A rollback reinstalls that binary.",
    "Copy the binary to the path named in the refusal.",
);

pub(super) const POINTS_NEEDED: Rule = check(
    "points-needed",
    "Rollback points are used only if there is no other way to roll back.",
    "Using them would needlessly lose the writes made since they were taken.",
    "Run `quorate rollback` without -points.",
);

pub(super) const REPLACEMENT_NOTE: Rule = check(
    "replacement-note",
    "The marker files next to the data directories must be readable and describe the same replacement.",
    "The whole cluster's data is being replaced, and the run that continues must know what replaces it.",
    "Do not delete the marker files. Run the command named in the refusal.",
);

pub(super) const REPLACEMENT_UNDER_WAY: Rule = check(
    "replacement-under-way",
    "A rollback or restore that replaces all data must finish before any other operation.",
    "Some members may have their new data and others their old, so starting them together would make the cluster \
     inconsistent.",
    "Run `quorate plan` to see the command that finishes it: `quorate rollback`, or `quorate restore` with its \
     backup. Until then, do not start any member by hand.",
);

pub(super) const SERVED_MEANWHILE: Rule = check(
    "served-meanwhile",
    "An interrupted rollback or restore needs an explicit option to finish if members may since have served clients \
     from the data that it would replace.",
    "Hosts start their members after a reboot, and clients resume writing. Finishing would discard those writes.",
    "To finish anyway, run `quorate rollback -points` or `quorate restore -from-scratch`. If no data has been replaced yet, \
     `quorate rollback -cancel` cancels it.",
);

pub(super) const RESTORE_KNOWN: Rule = check(
    "restore-known",
    "A backup is restored only into a version that is known to support it.",
    "Other versions lose data or fail to start.",
    "Declare one of the versions named in the refusal.",
);

pub(super) const RESTORE_LOSES_WRITES: Rule = check(
    "restore-loses-writes",
    "The restored cluster will not contain writes made after the backup.",
    "A restore returns the cluster to the moment of the backup.",
    "Take a new backup first, if a member is available to take it from.",
);

pub(super) const REVISIONS_GO_BACK: Rule = check(
    "revisions-go-back",
    "Clients of a restored cluster see the revision decrease.",
    "Watchers and caches that rely on increasing revisions would miss changes.",
    "Restore with -bump-revision=N where the version supports it. Otherwise restart clients that cache keys.",
);

pub(super) const BUMP_REVISION_SUPPORTED: Rule = check(
    "bump-revision-supported",
    "-bump-revision needs a v3 snapshot and a version whose restore tool can bump revisions.",
    "Without the bump, the revision would decrease, which is what the option is meant to prevent.",
    "Declare a version that supports it, or restore without -bump-revision and restart clients that watch keys.",
);

pub(super) const ROLLBACK_POINTS: Rule = check(
    "rollback-points",
    "Each member should have a rollback point: a copy of its data directory taken just before its upgrade.",
    "After the upgrade completes, a full set of rollback points is the rollback that loses the fewest writes.",
    "Keep rollback_points enabled, with a large enough max_size.",
);

pub(super) const ROLLBACK_TARGET: Rule = check(
    "rollback-target",
    "The version to roll back to must be unambiguous.",
    "A rollback reverts exactly one upgrade.",
    "Pass -to VERSION.",
);

pub(super) const TRIAL_LET_IN: Rule = check(
    "trial-let-in",
    "If authentication is enabled, a test restore needs a user and a password in the spec.",
    "The restored copy has the cluster's users, but quorate connects to it without TLS and so cannot authenticate by \
     certificate.",
    "Set `user` and `password` in the `client` block, or verify = \"hash\" in the `backup` block.",
);

pub(super) const BACKUP_THROUGH_QUORUM: Rule = check(
    "backup-through-quorum",
    "A backup should be taken while the cluster has quorum.",
    "Without quorum, there is no way to confirm that a member has all acknowledged writes.",
    "Start the stopped members with `quorate apply`.",
);

pub(super) const V2_BACKUP_POSSIBLE: Rule = check(
    "v2-backup-possible",
    "quorate must be able to back up all of the cluster's data before it stops a member.",
    "Only a v2 backup contains v2 keys, and only a snapshot contains v3 keys.",
    "Follow the fix in the refusal.",
);

pub(super) const V2_KEYS_NOT_IN_BACKUP: Rule = check(
    "v2-keys-not-in-backup",
    "The cluster has v2 keys, but the backup being restored has none.",
    "The restore would lose the v2 keys.",
    "Restore a backup that has both v2 and v3 keys.",
);

pub(super) const WAY_BACK_BY_ADDING_AGAIN: Rule = check(
    "way-back-by-adding-again",
    "If the older binary cannot read the newer one's data, a member is rolled back by removing it from the cluster \
     and adding it again.",
    "While versions are mixed, rejoining without its data is the member's only rollback. While it is out of the \
     member list, another member must hold the cluster version back, and all other members must stay up.",
    "Follow the fix in the message. The last member of such a rung cannot be rolled back by itself.",
);

pub(super) const WRITES_LOST: Rule = check(
    "writes-lost",
    "Writes made after the newest rollback point are lost.",
    "All members return to the data that they had at that time.",
    "Nothing is deleted. The replaced data is kept next to the data directory.",
);
