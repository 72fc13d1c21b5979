//! Rules for adding, removing and replacing members.

use super::{check, gate};
use crate::units::Rule;

pub(super) const CLIENT_URLS: Rule = check(
    "client-urls",
    "Clients must know the endpoints that remain before a member's client URL goes away.",
    "A client that knows only removed members loses the cluster, and with it its leases and locks.",
    "Update the clients first. If their new endpoints do not exist yet, set hold_before = \"remove\" in the `rollout` block.",
);

pub(super) const INITIAL_CLUSTER: Rule = check(
    "initial-cluster",
    "A member's initial-cluster should list the current members once the member list has changed.",
    "etcd ignores it while the member has data. Started without data, the member could form a new, empty cluster.",
    "Set initial-cluster as the warning shows, and initial-cluster-state to existing, or set settings = \"rewrite\".",
);

pub(super) const MEMBER_CAN_JOIN: Rule = check(
    "member-can-join",
    "A new or replaced member must be able to start before the member list changes.",
    "Otherwise a replacement would leave the cluster with one member fewer.",
    "Correct the member's block or its configuration, as the refusal describes.",
);

pub(super) const MEMBER_FILES: Rule = check(
    "member-files",
    "A new member of an adopted cluster gets copies of an existing member's unit and configuration files.",
    "All members are then maintained the same way. If the files cannot be copied, it gets quorate's own unit.",
    "Review the files with `quorate plan -verbose`, and install whatever else the unit needs on the new host.",
);

pub(super) const MEMBER_RETIRED: Rule = check(
    "member-retired",
    "A removed member is stopped and disabled, and its data is moved aside, if its host can be reached.",
    "The cluster rejects a removed member, but its service would keep trying to start.",
    "If the host returns, apply again while the member is declared absent, or stop and disable etcd there.",
);

pub(super) const REPLACED_ONCE: Rule = check(
    "replaced-once",
    "An apply that stopped after its replacements does not repeat them when it is run again.",
    "Members are changed only while all others are healthy, and an interrupted upgrade may have left one down.",
    "To replace the member a second time, finish this apply, then run it again.",
);

pub(super) const MEMBERSHIP_FIRST: Rule = check(
    "membership-first",
    "Members change first, at the running version. Changes of the version and the settings follow.",
    "A failed member can then be replaced even if the rest of the spec cannot be applied yet.",
    "After the members have changed, run `quorate plan` to see what is refused.",
);

pub(super) const MEMBERSHIP_QUORUM: Rule = check(
    "membership-quorum",
    "The cluster must have quorum to change its member list, and at least one serving member must stay.",
    "A membership change is a raft entry, and a new member copies its data from the leader.",
    "Start the members that have their data. If a majority is lost, run `quorate recover`.",
);

pub(super) const MEMBERSHIP_SUPPORTED: Rule = check(
    "membership-supported",
    "Members are changed through the v3 API, outside a downgrade, and join as learners if the version has them.",
    "A member that joins as a voter raises the quorum before it has started.",
    "Finish any downgrade. If possible, upgrade to a version with learners first.",
);

pub(super) const ODD_VOTERS: Rule = check(
    "odd-voters",
    "A cluster should have an odd number of voters, and at least three.",
    "An even number raises the quorum without tolerating another failure.",
    "Add or remove one more member.",
);

pub(super) const VOTERS: Rule = gate(
    "voters",
    "The members that stay are healthy and caught up, agree on the leader, and list exactly the expected voters.",
    "The member list changes one member at a time, and only while the other members hold quorum.",
    "Check the members that the message names, and whether the member list was changed outside this run.",
);
