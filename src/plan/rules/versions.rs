//! Rules for releases and for the path between versions.

use super::check;
use crate::units::Rule;

pub(super) const CLUSTER_VERSION_ABOUT_TO_MOVE: Rule = check(
    "cluster-version-about-to-move",
    "Old binaries are only put back while the cluster version has not moved and will not move meanwhile.",
    "The leader moves it within seconds once all members run the new minor; from then on an older binary refuses to start.",
    "Go back by rollback points or a restore, or on.",
);

pub(super) const CLUSTER_VERSION_DECIDED: Rule = check(
    "cluster-version-decided",
    "The cluster version is decided, and all members tell the same one.",
    "All plans start from it.",
    "Wait some seconds; if it stays so, a member does not answer /version on its peer URL.",
);

pub(super) const DOWNGRADE_UNDER_WAY: Rule = check(
    "downgrade-under-way",
    "One downgrade is finished, or cancelled, before anything else is done about versions.",
    "etcd was told to go down (`downgrade enable`): it keeps the cluster at that version, whatever members run.",
    "Declare the version that it leads to, or the one that it came from, and apply.",
);

pub(super) const MEMBERS_ABOVE: Rule = check(
    "members-above",
    "Members that are all down are on a release of the minor above the declared one, and etcd has a way down.",
    "How far they are on that way only they can tell. They are started as they are.",
    "Apply again to go down.",
);

pub(super) const MEMBERS_OF_TWO_MINORS: Rule = check(
    "members-of-two-minors",
    "Members that are all down are on two releases: of one minor, or of one and the next.",
    "A run between the two was cut off, and then the hosts went. They are started as they are: nobody can tell how far the \
     cluster version is before they serve.",
    "Apply again to go on, or roll back.",
);

pub(super) const MEMBERS_NEAR_CLUSTER_VERSION: Rule = check(
    "members-near-cluster-version",
    "Every member runs a release of the cluster's minor, or of the one that is declared.",
    "Anything else is a way that nobody has begun, or two of them.",
    "Declare a release of the minor that members run already.",
);

pub(super) const NO_STEP_DOWN: Rule = check(
    "no-step-down",
    "No member is taken to an older release than it runs, but for one minor down where etcd has a way for that.",
    "An older binary refuses to start on newer data, or starts and is wrong.",
    "Declare the newest release that runs; `quorate rollback` goes back, `quorate restore` puts back a backup.",
);

pub(super) const NOTHING_TO_HOLD_BEFORE: Rule = check(
    "nothing-to-hold-before",
    "hold_before stops a run only where a minor is completed.",
    "A patch release can be taken back at any time: there is no point of no return to stop before.",
    "To stop after a member: Ctrl-C, which ends the run at a safe place; `quorate apply` goes on.",
);

pub(super) const ONE_MINOR_AT_A_TIME: Rule = check(
    "one-minor-at-a-time",
    "A cluster goes one minor at a time.",
    "etcd does not support to step over one, and its servers do not stop anybody who tries.",
    "Name a release of the minors in between (via).",
);

pub(super) const RELEASE_AVAILABLE: Rule = check(
    "release-available",
    "The release can be had for the architecture of every host.",
    "It is on all hosts before anything is stopped.",
    "Correct the `release` blocks.",
);

pub(super) const RELEASE_CHECKSUM: Rule = check(
    "release-checksum",
    "Something vouches for the checksum of a release.",
    "Else it is trusted as first seen, and pinned in the plan.",
    "Pin it in the spec: sha256 in the `release` block.",
);

pub(super) const RELEASE_KNOWN: Rule = check(
    "release-known",
    "The declared version is a release that is known, and not known to be bad.",
    "Some releases lose data or do not start.",
    "Declare the release that is named.",
);

pub(super) const RUNG_KNOWN: Rule = check(
    "rung-known",
    "What a rung demands is known.",
    "A step that nobody has written down is not taken.",
    "Use a knowledge folder that has it.",
);

pub(super) const WAY_DOWN_KNOWN: Rule = check(
    "way-down-known",
    "A completed cluster is taken down one minor only where etcd itself has a call for it.",
    "It brings the cluster version and each member's storage down first: else an older binary would not start.",
    "Declare a version that can be gone down to; below that, a restore is what is left.",
);
