//! Rules for releases and for the path between versions.

use super::check;
use crate::units::Rule;

pub(super) const CLUSTER_VERSION_ABOUT_TO_MOVE: Rule = check(
    "cluster-version-about-to-move",
    "Old binaries can be swapped back only if the cluster version has not advanced and cannot advance during the \
     rollback.",
    "The leader advances the cluster version within seconds of all members running the new minor version. After that \
     an older binary refuses to start.",
    "Roll back with rollback points, restore a backup, or continue the upgrade.",
);

pub(super) const CLUSTER_VERSION_DECIDED: Rule = check(
    "cluster-version-decided",
    "The cluster version must be decided, and all members must report the same one.",
    "Every plan starts from the cluster version.",
    "Wait a few seconds. If the problem persists, find the member that does not respond to /version on its peer URL.",
);

pub(super) const DOWNGRADE_UNDER_WAY: Rule = check(
    "downgrade-under-way",
    "A downgrade in progress must be finished or canceled before any other version change.",
    "After `downgrade enable`, etcd holds the cluster at the target version, whichever version the members run.",
    "Declare the downgrade's target version to finish it, or the original version to cancel it, then apply.",
);

pub(super) const MEMBERS_ABOVE: Rule = check(
    "members-above",
    "All members are down on the minor version above the declared one, and etcd supports that downgrade.",
    "Only running members can report how far a downgrade has progressed, so they are started unchanged.",
    "Apply again to downgrade.",
);

pub(super) const MEMBERS_OF_TWO_MINORS: Rule = check(
    "members-of-two-minors",
    "All members are down, on two releases of the same or adjacent minor versions.",
    "A run between the two releases was interrupted, and then the hosts went down. The members are started \
     unchanged, because the cluster version is unknown until they are serving.",
    "Apply again to continue, or roll back.",
);

pub(super) const MEMBERS_NEAR_CLUSTER_VERSION: Rule = check(
    "members-near-cluster-version",
    "Every member must run the cluster's minor version or the declared one.",
    "Any other version does not fit a single upgrade or downgrade.",
    "Declare a release of the minor version that members already run.",
);

pub(super) const NO_STEP_DOWN: Rule = check(
    "no-step-down",
    "No member is moved to an older release, except by one minor version where etcd supports that downgrade.",
    "An older binary refuses to start on newer data, or starts and misbehaves.",
    "Declare the newest running release. To return to an older one, use `quorate rollback`, or restore a backup with \
     `quorate restore`.",
);

pub(super) const NOTHING_TO_HOLD_BEFORE: Rule = check(
    "nothing-to-hold-before",
    "hold_before pauses a run only before it completes a minor version upgrade.",
    "A patch upgrade can be rolled back at any time, so it has no point of no return to pause before.",
    "To stop after a member, press Ctrl-C, which ends the run at a safe point. Continue with `quorate apply`.",
);

pub(super) const ONE_MINOR_AT_A_TIME: Rule = check(
    "one-minor-at-a-time",
    "A cluster must be upgraded one minor version at a time.",
    "etcd does not support skipping a minor version, but does not prevent it either.",
    "Use `via` to set a release for each minor version in between.",
);

pub(super) const RELEASE_AVAILABLE: Rule = check(
    "release-available",
    "The release must be available for every host's architecture.",
    "It is staged on all hosts before any member is stopped.",
    "Correct the `release` blocks.",
);

pub(super) const RELEASE_CHECKSUM: Rule = check(
    "release-checksum",
    "A release should be verified against a known checksum.",
    "Otherwise its checksum is trusted on first use and pinned in the plan.",
    "Set sha256 in the `release` block.",
);

pub(super) const RELEASE_KNOWN: Rule = check(
    "release-known",
    "The declared version must be a known release that is not marked as bad.",
    "Some releases lose data or do not start.",
    "Declare the release that the message suggests.",
);

pub(super) const RUNG_KNOWN: Rule = check(
    "rung-known",
    "The requirements of a rung must be known.",
    "quorate does not apply a rung that has no knowledge file.",
    "Use a knowledge directory that has the rung.",
);

pub(super) const WAY_DOWN_KNOWN: Rule = check(
    "way-down-known",
    "A fully upgraded cluster is downgraded by one minor version only if etcd's downgrade API supports it.",
    "The API first lowers the cluster version and each member's storage version. Without that, an older binary would \
     not start.",
    "Declare a version that supports a downgrade. To reach an older one, restore a backup.",
);
