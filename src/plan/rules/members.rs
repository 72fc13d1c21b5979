//! Rules for membership and cluster health.

use super::check;
use crate::units::Rule;

pub(super) const CLUSTER_ANSWERS: Rule = check(
    "cluster-answers",
    "At least one member of an existing cluster must respond.",
    "Only a member can report the cluster's versions and membership.",
    "Start the members. They have their data.",
);

pub(super) const DATA_EQUAL: Rule = check(
    "data-equal",
    "All members must hold the same data, compared by HashKV at one revision.",
    "This finds an inconsistent member before the upgrade, which would otherwise get the blame.",
    "Find out which member has the correct data, then replace the other: `quorate apply -replace=NAME`.",
);

pub(super) const DATA_OF_ONE_CLUSTER: Rule = check(
    "data-of-one-cluster",
    "The data of a stopped member must belong to the declared cluster, according to the cluster ID in its WAL.",
    "With another cluster's data, the member would serve wrong or stale keys to clients, or fail to start.",
    "Restore the member's own data directory, or correct its data-dir. If its data is lost, run `quorate apply \
     -replace=NAME`.",
);

pub(super) const CREATED_ONCE: Rule = check(
    "created-once",
    "A cluster that has served clients, or may have, is never created again.",
    "If no member has data, a disk may be unmounted or the hosts may be new. A new, empty cluster would be mistaken \
     for the old one.",
    "Find the data, or restore a backup with `quorate restore`. To create a new, empty cluster, choose another name.",
);

pub(super) const LET_IN: Rule = check(
    "let-in",
    "If authentication is enabled, quorate's user must have the root role, so that every request of a run is \
     authorized.",
    "A request that is denied in the middle of a run stops the run with members on two versions.",
    "Set `user` and `password` in the `client` block, and grant that user the root role.",
);

pub(super) const MEMBER_ANSWERS: Rule = check(
    "member-answers",
    "A running member must respond on its client URL.",
    "No member is stopped while another is unresponsive, because that one may be needed for quorum.",
    "Check the member's log, and client_url and the certificates in the spec.",
);

pub(super) const MEMBER_ASKED: Rule = check(
    "member-asked",
    "quorate must be able to query every running member.",
    "Gates depend on the members' responses.",
    "Give quorate read access to the file named in the refusal, or set other files in a `client` block.",
);

pub(super) const MEMBER_DECLARED: Rule = check(
    "member-declared",
    "The spec must declare every member of the cluster.",
    "Every member has to be upgraded, and every gate checks all of them.",
    "Declare the member. To remove it from the cluster, set state = \"absent\" in its block.",
);

pub(super) const MEMBER_FOUND: Rule = check(
    "member-found",
    "Each declared member of an existing cluster must be present on its host.",
    "quorate never creates an empty member in place of an existing one.",
    "Check the member's address, unit and data directory in the spec.",
);

pub(super) const MEMBER_HAS_DATA: Rule = check(
    "member-has-data",
    "A member must have its data to be upgraded.",
    "Without its data, the member could not rejoin its cluster.",
    "Check whether the data is in a directory other than data_dir, or on an unmounted disk. Only if it is \
     permanently lost, run `quorate apply -replace=NAME`.",
);

pub(super) const MEMBER_LISTED: Rule = check(
    "member-listed",
    "Every declared member must be in the cluster's member list.",
    "A process that belongs to no cluster, or to another cluster, must not be upgraded with this one.",
    "Set state = \"absent\" in its block. To bring it back, run `quorate apply -replace=NAME`.",
);

pub(super) const MEMBER_LIST_AGREED: Rule = check(
    "member-list-agreed",
    "All members must report the same member list.",
    "Different lists mean that a membership change is in progress, or that a member's list is stale.",
    "Wait for the change to finish, then plan again.",
);

pub(super) const MEMBER_NAMED: Rule = check(
    "member-named",
    "The label of a `member` block must be the member's name in etcd.",
    "quorate never guesses which host runs which member.",
    "Correct the label.",
);

pub(super) const MEMBER_NAMES_UNIQUE: Rule = check(
    "member-names-unique",
    "Each member of the cluster must have a unique name.",
    "With duplicate names, quorate would have to guess which member a host runs.",
    "Give one of the members a different --name, restart it, and plan again.",
);

pub(super) const MEMBER_NOT_DECLARED: Rule = check(
    "member-not-declared",
    "A member of the existing cluster is not declared, so it is neither stopped nor restored.",
    "If it keeps running, it keeps the old cluster alive next to the restored one. If the undeclared members have a \
     quorum, the restore is refused.",
    "Declare the member, remove it from the cluster, or make sure that it is stopped.",
);

pub(super) const MEMBER_STARTED: Rule = check(
    "member-started",
    "Every member in the member list must have started.",
    "A member that never responds blocks the cluster version from advancing, and counts against quorum.",
    "Start the member, or remove it from the member list.",
);

pub(super) const MEMBERS_HEALTHY: Rule = check(
    "members-healthy",
    "All members must report healthy before one is stopped.",
    "If one member is unhealthy, stopping another may lose quorum.",
    "Fix the unhealthy member. If it is down, `quorate apply` starts it, provided that the spec declares the version \
     that the cluster runs.",
);

pub(super) const MEMBERS_MADE: Rule = check(
    "members-made",
    "Every member exists as declared, and none has served clients yet.",
    "An interrupted creation continues from this point.",
    "No action is needed. `quorate apply` starts the members.",
);

pub(super) const NO_ALARM: Rule = check(
    "no-alarm",
    "No alarm may be active when a rung starts.",
    "NOSPACE blocks writes, and CORRUPT means that the members' data is inconsistent.",
    "For NOSPACE, run `quorate defrag -compact`, or raise quota-backend-bytes in `settings` and apply. \
     For CORRUPT, find the member whose data differs (HashKV), replace it, and run `etcdctl alarm disarm`.",
);

pub(super) const NO_LEARNER: Rule = check(
    "no-learner",
    "The member list must not contain a learner.",
    "Membership changes must finish before the version changes.",
    "Promote or remove the learner.",
);

pub(super) const NOTHING_TO_ADOPT: Rule = check(
    "nothing-to-adopt",
    "With adopt = true, there must be an existing cluster to adopt.",
    "No member was found on any host.",
    "Correct the addresses, or set adopt = false to create a cluster.",
);

pub(super) const ONE_CLUSTER: Rule = check(
    "one-cluster",
    "All declared members must have the same cluster ID.",
    "Two clusters in one spec would be upgraded as one, and a restore would replace both.",
    "Correct the addresses. If they are right, stop the member that was started on another cluster's data, and find \
     its own data.",
);

pub(super) const ONE_LEADER: Rule = check(
    "one-leader",
    "All members must report the same leader, which must be a declared member that responds.",
    "If they disagree, the cluster is about to lose quorum or has only just gained it.",
    "Wait for the election to finish, and check whether a member is partitioned from the others.",
);

pub(super) const QUORUM_WITHOUT_MEMBER: Rule = check(
    "quorum-without-member",
    "The cluster must keep quorum while one member is stopped.",
    "Writes must continue while members are upgraded one at a time.",
    "Add members until there are three, or accept the downtime with allow_downtime = true in the `rollout` block.",
);

pub(super) const QUOTA_ROOM: Rule = check(
    "quota-room",
    "The database must be well below its quota.",
    "Otherwise the upgrade could trigger a NOSPACE alarm.",
    "Run `quorate defrag -compact`, or raise the quota, before upgrading.",
);
