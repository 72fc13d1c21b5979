//! Gates: the conditions that a run waits for.

use super::gate;
use crate::units::Rule;

pub(super) const ALL_HEALTHY: Rule = gate(
    "all-healthy",
    "All members answer, say that they are healthy, and no alarm is raised.",
    "With one unhealthy, stopping another may take quorum away.",
    "See the log of the member that is named, or the alarm (`etcdctl alarm list`). `quorate apply` goes on once all are well.",
);

pub(super) const ALL_SERVE: Rule = gate(
    "all-serve",
    "All restored members answer and say that they are healthy; the alarm that space has run out may be raised.",
    "A backup of a full cluster holds that alarm: its restore is complete all the same, and only then can space be made.",
    "See the log of the member that is named; then run `quorate restore` again, which goes on.",
);

pub(super) const MEMBER_LIST: Rule = gate(
    "member-list",
    "Every member lists the members that the plan was made for.",
    "Membership that changes in the middle of an upgrade changes what quorum is.",
    "Find out who adds or removes members, and let them wait. `quorate apply` plans anew from what is there.",
);

pub(super) const QUORUM_WITHOUT: Rule = gate(
    "quorum-without",
    "Without the member that is stopped next, healthy and caught-up members hold quorum.",
    "A voter that is far behind counts for nothing when it is needed.",
    "Bring the member that is named to health, or wait until it has caught up; then `quorate apply`.",
);

pub(super) const RUNS_VERSION: Rule = gate(
    "runs-version",
    "The member's process is of the new binary, by its digest, and answers its version.",
    "A unit that starts something else, or an old process, is found at once.",
    "See what the unit starts, and the last lines of the member's log.",
);

pub(super) const CAUGHT_UP: Rule = gate(
    "caught-up",
    "The member's raft index is near the leader's.",
    "One that lags is no spare for the next stop. One that serves and never catches up ends the run; it is not stopped again.",
    "Look at the disk and the network of the member that is named; then `quorate apply`. gate_timeout in the `rollout` block gives it longer.",
);

pub(super) const CLUSTER_VERSION: Rule = gate(
    "cluster-version",
    "Every member tells the new cluster version.",
    "The upgrade counts when it has moved everywhere; an older binary refuses to start from then on.",
    "See that every member in the list runs and answers: one that is down keeps the version from moving. Then `quorate apply`.",
);

pub(super) const STORAGE_READABLE: Rule = gate(
    "storage-readable",
    "Every member has brought its storage to the version that it goes down to.",
    "Each does so by itself once the cluster version has moved. An older binary refuses to read newer storage.",
    "Wait, and run `quorate apply` again. Where one stays behind, its log says why.",
);

pub(super) const SERVING: Rule = gate(
    "serving",
    "The members that were started serve, and see a leader among themselves.",
    "Of a cluster that is started in an order, others are still down.",
    "See the logs of these members; then run the same command again, which goes on.",
);

pub(super) const DECLARED_MEMBERS: Rule = gate(
    "declared-members",
    "Every member lists exactly the declared names.",
    "A created or restored cluster is the one that was declared.",
    "See which name is too much or missing, and whether the spec is of this cluster.",
);

pub(super) const SOAK: Rule = gate(
    "soak",
    "All gates hold without a break for so long.",
    "Some members die seconds after their start.",
    "Nothing: soak in the `rollout` block says how long. Where a member dies meanwhile, its log says why.",
);

pub(super) const V2_SETTLE: Rule = gate(
    "v2-settle",
    "The wait that the upgrade guides ask for where there is much v2 data.",
    "More than 50 MB of v2 data is sent and applied slowly: the guides say two minutes a member.",
    "Nothing: v2_settle in the `rollout` block says how long.",
);
