//! Rules for backups, restores and rollbacks.

use super::check;
use crate::units::Rule;

pub(super) const BACKUP_NOT_TRIED: Rule = check(
    "backup-not-tried",
    "The backup that is restored was not restored on trial first.",
    "The spec says verify = \"hash\": then a hash is all that vouches for it.",
    "Say verify = \"restore\" in the `backup` block.",
);

pub(super) const BACKUP_HOLDS_ALARM: Rule = check(
    "backup-holds-alarm",
    "An alarm was raised when the backup was taken, and is part of it.",
    "The restored cluster takes no writes until it is disarmed.",
    "Once it is restored: compact, defragment each member, then `etcdctl alarm disarm`; or raise quota-backend-bytes before.",
);

pub(super) const BACKUP_OF_ANOTHER_CLUSTER: Rule = check(
    "backup-of-another-cluster",
    "A backup of a cluster of another name is restored.",
    "It may be meant: a copy for a test. It may be a mistake.",
    "See that it is the backup you mean.",
);

pub(super) const MEMBER_NAME: Rule = check(
    "member-name",
    "A restored member bears the name that it is declared with.",
    "The name is in the new list of members.",
    "Correct the label of the `member` block.",
);

pub(super) const MEMBERS_DOWN: Rule = check(
    "members-down",
    "Not all members answer.",
    "What is put back is put back on all of them.",
    "Nothing: each is started with what was put back.",
);

pub(super) const OLD_BINARY_KEPT: Rule = check(
    "old-binary-kept",
    "The binary that a member had before is kept on its host.",
    "It is what a rollback puts back.",
    "Put it there: the path is named.",
);

pub(super) const POINTS_NEEDED: Rule = check(
    "points-needed",
    "All members' data is only put back where there is no other way.",
    "The writes since would be lost for nothing.",
    "Run `quorate rollback` without -points.",
);

pub(super) const REPLACEMENT_NOTE: Rule = check(
    "replacement-note",
    "The notes beside the data directories say, all alike, what is under way.",
    "A whole cluster's data is being replaced: whoever goes on has to know with what.",
    "Do not remove them; run the command that is named.",
);

pub(super) const REPLACEMENT_UNDER_WAY: Rule = check(
    "replacement-under-way",
    "A rollback or restore of all data that was begun is finished before anything else.",
    "Some members may have their new data, some still their old: started together they would differ.",
    "`quorate plan` names the command that finishes it: `quorate rollback`, or `quorate restore` with its backup. Until then \
     start no member by hand.",
);

pub(super) const SERVED_MEANWHILE: Rule = check(
    "served-meanwhile",
    "A rollback or a restore that was cut off is finished unasked only where members cannot have served since on data that it would \
     replace.",
    "Hosts start their members after a reboot, and clients go on to write: finishing it throws that away.",
    "`quorate rollback -points`, or `quorate restore -anew`, finishes it all the same; `quorate rollback -cancel` gives it up, where \
     no data was replaced yet.",
);

pub(super) const RESTORE_KNOWN: Rule = check(
    "restore-known",
    "A backup is only restored into a version that is known to take it.",
    "Others start and lose data, or do not start.",
    "Declare a version that is named.",
);

pub(super) const RESTORE_LOSES_WRITES: Rule = check(
    "restore-loses-writes",
    "What was written since the backup is not in the restored cluster.",
    "A restore goes back to one moment.",
    "Take a backup first, if there is a member to take it from.",
);

pub(super) const REVISIONS_GO_BACK: Rule = check(
    "revisions-go-back",
    "Clients of a restored cluster see revisions go back.",
    "Watchers and caches that count on growing revisions would miss changes.",
    "Restore with -bump-revision=N where the version supports it. Otherwise restart clients that cache keys.",
);

pub(super) const BUMP_REVISION_SUPPORTED: Rule = check(
    "bump-revision-supported",
    "-bump-revision needs a v3 snapshot and a version whose restore tool can bump revisions.",
    "Without the bump, revisions would go back although the user asked that they do not.",
    "Declare a version that supports it, or restore without -bump-revision and restart clients that watch keys.",
);

pub(super) const ROLLBACK_POINTS: Rule = check(
    "rollback-points",
    "Each member has a rollback point: a copy of its data directory from right before its upgrade.",
    "After completion they are, all together, the way back that loses least.",
    "Leave rollback_points on, and large enough.",
);

pub(super) const ROLLBACK_TARGET: Rule = check(
    "rollback-target",
    "It is clear which version to go back to.",
    "A rollback undoes one upgrade.",
    "Say it: -to VERSION.",
);

pub(super) const TRIAL_LET_IN: Rule = check(
    "trial-let-in",
    "Where authentication is on and the backup is restored on trial, the spec has a user and a password.",
    "The restored copy has the cluster's users, and knows nobody by a certificate: it is reached without TLS.",
    "Set `user` and `password` in the `client` block, or verify = \"hash\" in the `backup` block.",
);

pub(super) const BACKUP_THROUGH_QUORUM: Rule = check(
    "backup-through-quorum",
    "A backup is taken while the cluster has a quorum.",
    "Without one, nobody can tell whether a member holds all that was acknowledged.",
    "Start the members that are down: `quorate apply` does.",
);

pub(super) const V2_BACKUP_POSSIBLE: Rule = check(
    "v2-backup-possible",
    "Everything that the cluster holds can be backed up before the first stop.",
    "v2 keys are only in a v2 backup, v3 keys only in a snapshot.",
    "Do what is named.",
);

pub(super) const V2_KEYS_NOT_IN_BACKUP: Rule = check(
    "v2-keys-not-in-backup",
    "The cluster holds v2 keys, and the backup that is restored holds none.",
    "They would be gone.",
    "Restore a backup that holds both.",
);

pub(super) const WAY_BACK_BY_ADDING_AGAIN: Rule = check(
    "way-back-by-adding-again",
    "Where the older binary cannot read what the newer one wrote, a member goes back by leaving the cluster and joining it again.",
    "Without its data that is the only way back while versions are mixed. While it is not in the list, another member has to \
     keep the cluster version down, and all others are needed.",
    "Do what is named; the last member of such a rung has no way back of its own.",
);

pub(super) const WRITES_LOST: Rule = check(
    "writes-lost",
    "What was written since the newest rollback point is lost.",
    "All members go back to what they held then.",
    "Nothing was deleted: what is lost stays beside the data directory.",
);
