//! Checks of a restart or a defragmentation.

use super::check;
use crate::units::Rule;

pub(super) const DEFRAG_SAFE: Rule = check(
    "defrag-safe",
    "The running release must be able to defragment safely.",
    "Some releases may corrupt the database when they defragment it.",
    "Upgrade first. If the cluster is full, raise quota-backend-bytes in `settings` and apply that before the upgrade.",
);

pub(super) const ONE_RELEASE: Rule = check(
    "one-release",
    "A version change must be finished before members are restarted or defragmented.",
    "While versions are mixed, only an upgrade or a rollback knows which gates and rollbacks apply.",
    "Finish it with `quorate apply`, or revert it with `quorate rollback`.",
);
