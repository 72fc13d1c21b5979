//! Checks of `quorate destroy`.

use super::check;
use crate::units::Rule;

pub(super) const CREATED_BY_QUORATE: Rule = check(
    "created-by-quorate",
    "Only a cluster that quorate created can be destroyed. Its members are recognized by their cluster token.",
    "The units and binaries of any other cluster belong to whatever installed them.",
    "Check the cluster's name and addresses. Remove an adopted cluster the way it was installed.",
);

pub(super) const FINAL_BACKUP: Rule = check(
    "final-backup",
    "A cluster is backed up before it is destroyed, which needs quorum.",
    "The backup is what `quorate restore` brings back.",
    "Start the members with `quorate apply`. If they cannot form a quorum, run `quorate destroy -skip-backup`.",
);
