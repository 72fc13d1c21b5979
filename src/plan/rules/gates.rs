//! Gates: the conditions that a run waits for.

use super::gate;
use crate::units::Rule;

pub(super) const ALL_HEALTHY: Rule = gate(
    "all-healthy",
    "Waits until all members respond and report healthy, and no alarm is active.",
    "If one member is unhealthy, stopping another may lose quorum.",
    "Check the log of the member named in the error, or the alarms (`etcdctl alarm list`). Once all members are \
     healthy, continue with `quorate apply`.",
);

pub(super) const ALL_SERVE: Rule = gate(
    "all-serve",
    "Waits until all members respond and report healthy. A NOSPACE alarm is allowed.",
    "A backup of a full cluster contains that alarm, and a plan that makes room has to work while it is active.",
    "Check the log of the member named in the error, then run the same command again to continue.",
);

pub(super) const MEMBER_LIST: Rule = gate(
    "member-list",
    "Waits until every member reports the member list that the plan was made for.",
    "A membership change during an upgrade changes the quorum.",
    "Find out who is adding or removing members, and have them wait. `quorate apply` plans again from the current \
     state.",
);

pub(super) const QUORUM_WITHOUT: Rule = gate(
    "quorum-without",
    "Waits until enough healthy, caught-up members remain for a quorum without the member that is stopped next.",
    "A voter that is far behind cannot help commit writes when it is needed.",
    "Fix the member named in the error, or wait for it to catch up, then run `quorate apply`.",
);

pub(super) const RUNS_VERSION: Rule = gate(
    "runs-version",
    "Waits until the member runs the new binary, identified by its digest, and reports the new version.",
    "This immediately detects a leftover old process, or a unit that starts a different binary.",
    "Check which binary the unit starts, and the last lines of the member's log.",
);

pub(super) const CAUGHT_UP: Rule = gate(
    "caught-up",
    "Waits until the member's raft index is close to the leader's.",
    "A lagging member cannot cover for the next one that stops. If it is serving but never catches up, the run fails \
     without stopping it again.",
    "Check the disk and network of the member named in the error, then run `quorate apply`. To allow more time, \
     raise gate_timeout in the `rollout` block.",
);

pub(super) const CLUSTER_VERSION: Rule = gate(
    "cluster-version",
    "Waits until every member reports the new cluster version.",
    "The upgrade is complete once the cluster version has advanced on all members. After that an older binary \
     refuses to start.",
    "Check that every listed member is running and responding, because a stopped member blocks the cluster version. \
     Then run `quorate apply`.",
);

pub(super) const STORAGE_READABLE: Rule = gate(
    "storage-readable",
    "Waits until every member has migrated its storage to the downgrade's target version.",
    "Each member migrates its storage once the cluster version has changed. An older binary refuses to read newer \
     storage.",
    "Wait, then run `quorate apply` again. If a member does not migrate, check its log.",
);

pub(super) const SERVING: Rule = gate(
    "serving",
    "Waits until the members started so far are serving and one of them is the leader.",
    "When members are started in sequence, the later ones are still down.",
    "Check the logs of those members, then run the same command again to continue.",
);

pub(super) const DECLARED_MEMBERS: Rule = gate(
    "declared-members",
    "Waits until every member lists exactly the declared member names.",
    "This confirms that the created or restored cluster is the declared one.",
    "Check which name is extra or missing, and that the spec describes this cluster.",
);

pub(super) const SOAK: Rule = gate(
    "soak",
    "Waits until all gates have passed continuously for the soak time.",
    "Some members crash a few seconds after they start.",
    "No action is needed. Set the duration with soak in the `rollout` block. If a member crashes during the soak, \
     check its log.",
);

pub(super) const V2_SETTLE: Rule = gate(
    "v2-settle",
    "Waits as the upgrade guides recommend for clusters with a lot of v2 data.",
    "More than 50 MB of v2 data is slow to send and apply, so the guides recommend two minutes per member.",
    "No action is needed. Set the duration with v2_settle in the `rollout` block.",
);
