//! Rules for membership and cluster health.

use super::check;
use crate::units::Rule;

pub(super) const CLUSTER_ANSWERS: Rule = check(
    "cluster-answers",
    "At least one member of a cluster that exists answers.",
    "What the cluster is, its versions and members, can only be learned from it.",
    "Start the members; their data is there.",
);

pub(super) const DATA_EQUAL: Rule = check(
    "data-equal",
    "All members hold the same data, by HashKV at one revision.",
    "A member that differs is found before an upgrade is blamed for it.",
    "Find out which member is right; remove the other and add it again.",
);

pub(super) const DATA_OF_ONE_CLUSTER: Rule = check(
    "data-of-one-cluster",
    "A member that is down has data of the cluster that it is declared in, by the id in its log.",
    "Started on the data of another cluster it would serve foreign or old keys to clients, or not come up.",
    "Put the member's own data directory in place, or correct its data-dir; if its data is lost, take it off the cluster \
     and add it again, empty.",
);

pub(super) const CREATED_ONCE: Rule = check(
    "created-once",
    "A cluster that has served, or may have, is not created a second time.",
    "Where no member has any data, a disk may not be mounted, or the hosts are new ones: an empty cluster in the place of the \
     old one would be taken for it.",
    "Find the data, or put a backup in its place with `quorate restore`. For a new, empty cluster choose another name.",
);

pub(super) const LET_IN: Rule = check(
    "let-in",
    "Where authentication is on, the members let quorate ask for everything that a run asks for: the user has the role root.",
    "What is denied in the middle of a run stops it there, with members on two versions.",
    "Set `user` and `password` in the `client` block, and grant the user the role root.",
);

pub(super) const MEMBER_ANSWERS: Rule = check(
    "member-answers",
    "A member whose process runs answers on its client URL.",
    "Nothing is stopped while one is silent: it may be the one that is needed.",
    "See its log; mind client_url and the certificates of the spec.",
);

pub(super) const MEMBER_ASKED: Rule = check(
    "member-asked",
    "Every member that runs can be asked how it is.",
    "Gates rest on what members answer.",
    "Let quorate read the file that is named, or name others in a `client` block.",
);

pub(super) const MEMBER_DECLARED: Rule = check(
    "member-declared",
    "The spec declares every member of the cluster.",
    "All are upgraded, and all are asked at each gate.",
    "Declare it, or remove it from the cluster.",
);

pub(super) const MEMBER_FOUND: Rule = check(
    "member-found",
    "Each declared member of a cluster that exists is on its host.",
    "A new, empty member is never put in place of an old one.",
    "See that address, unit and data directory are those of the member.",
);

pub(super) const MEMBER_HAS_DATA: Rule = check(
    "member-has-data",
    "A member that is to be upgraded has its data.",
    "Started without, it would be a stranger to its cluster.",
    "Find where its data is: in another folder than data_dir says, or on a disk that is not mounted? Only where it is lost for good, remove the \
     member and add it again.",
);

pub(super) const MEMBER_LISTED: Rule = check(
    "member-listed",
    "Every declared member is in the cluster's list of members.",
    "A process that belongs to no cluster, or to another one, is not upgraded with it.",
    "Take it out of the spec. To have it back, add it by hand as a new member: `etcdctl member add`, and a start on an empty data \
     directory with --initial-cluster-state=existing; then declare it again.",
);

pub(super) const MEMBER_LIST_AGREED: Rule = check(
    "member-list-agreed",
    "All members agree on who is a member.",
    "A change of membership is under way, or somebody sees an old list.",
    "Let the change end, then plan again.",
);

pub(super) const MEMBER_NAMED: Rule = check(
    "member-named",
    "The label of a `member` block is the name that etcd knows the member by.",
    "Which host is which member is never guessed.",
    "Correct the label.",
);

pub(super) const MEMBER_NAMES_UNIQUE: Rule = check(
    "member-names-unique",
    "Each member of the cluster has a name of its own.",
    "Which one a host runs could only be guessed.",
    "Give one another --name, restart it, plan again.",
);

pub(super) const MEMBER_NOT_DECLARED: Rule = check(
    "member-not-declared",
    "A member of the cluster that is there is not declared, and so neither stopped nor restored.",
    "If it runs on, it keeps the old cluster alive beside the restored one; where those have a quorum, nothing is restored.",
    "Declare it, remove it from the cluster, or see that it does not run.",
);

pub(super) const MEMBER_STARTED: Rule = check(
    "member-started",
    "Every member of the list has started.",
    "One that never answers keeps the cluster version from moving, and counts against quorum.",
    "Start it, or remove it from the list.",
);

pub(super) const MEMBERS_HEALTHY: Rule = check(
    "members-healthy",
    "All members say that they are healthy before one is stopped.",
    "With one unhealthy, stopping another may take quorum away.",
    "Bring the member to health. One that is down is started by `quorate apply` as long as the spec declares the version that the cluster runs.",
);

pub(super) const MEMBERS_MADE: Rule = check(
    "members-made",
    "Every member is there as declared, and none has served yet.",
    "A creation that was cut off goes on from there.",
    "Nothing: `quorate apply` starts them.",
);

pub(super) const NO_ALARM: Rule = check(
    "no-alarm",
    "No alarm is raised when a rung begins.",
    "NOSPACE stops writes, CORRUPT means that data differs.",
    "NOSPACE: compact, defragment each member, then `etcdctl alarm disarm`; raise quota-backend-bytes if needed. CORRUPT: find the \
     member whose data differs (HashKV), replace it, then `etcdctl alarm disarm`.",
);

pub(super) const NO_LEARNER: Rule = check(
    "no-learner",
    "There is no learner in the list of members.",
    "Membership is settled before a version changes.",
    "Promote it, or remove it.",
);

pub(super) const NOTHING_TO_ADOPT: Rule = check(
    "nothing-to-adopt",
    "With adopt = true there is a cluster to take over.",
    "Nothing was found on any host.",
    "Correct the addresses, or say adopt = false to create one.",
);

pub(super) const ONE_CLUSTER: Rule = check(
    "one-cluster",
    "All declared members belong to one cluster, by its id.",
    "Two clusters in one spec would be upgraded as one, and a restore would take the place of both.",
    "Correct the addresses; where they are right, stop the member that was started on the data of another cluster, and \
     find its own data.",
);

pub(super) const ONE_LEADER: Rule = check(
    "one-leader",
    "All members see one leader, and it is a declared member that answers.",
    "Where they do not agree, quorum is about to be lost or was just won.",
    "Wait for the election; see why a member is cut off.",
);

pub(super) const QUORUM_WITHOUT_MEMBER: Rule = check(
    "quorum-without-member",
    "While a member is stopped, the others hold quorum.",
    "Writes go on while members are upgraded one by one.",
    "Add members until there are three.",
);

pub(super) const QUOTA_ROOM: Rule = check(
    "quota-room",
    "The database is well below its quota.",
    "An upgrade must not be what raises NOSPACE.",
    "Compact and defragment, or raise the quota, before the rung.",
);
