//! Rules for the recovery from a lost quorum.

use super::check;
use crate::units::Rule;

pub(super) const LOST_MEMBERS: Rule = check(
    "lost-members",
    "A recovery leaves out the members whose hosts cannot be reached, and cannot stop them.",
    "The recovered cluster rejects them, but a majority of them would serve the old data as a second cluster.",
    "Keep their hosts off, or disable etcd and move its data aside there. Give each a new address or declare it absent, \
     and apply.",
);

pub(super) const QUORUM_LOST: Rule = check(
    "quorum-lost",
    "A cluster is recovered only if it has no quorum, and the members that cannot be observed are too few to form one.",
    "A recovery next to a live quorum would split the cluster in two.",
    "Make the hosts reachable. If they are gone for good, name each member with `quorate recover -lost=NAME`.",
);

pub(super) const RECOVERY_LOSES_WRITES: Rule = check(
    "recovery-loses-writes",
    "A recovery keeps only the writes that the survivor knows to be committed.",
    "The other members may have acknowledged more, and etcd discards the survivor's unconfirmed entries.",
    "If a majority of the members can be started with their data, do that instead.",
);

pub(super) const SURVIVOR_FOUND: Rule = check(
    "survivor-found",
    "A cluster is recovered from a declared voter whose data has been shown to start, with an additional option.",
    "All other members copy their data from it.",
    "Choose another member with `quorate recover -from=NAME`. If no member has data, restore a backup.",
);
