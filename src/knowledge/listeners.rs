//! What is known of etcd's listeners.

use crate::units::Version;

/// Whether a start may leave a port that serves both HTTP and HTTPS without plain gRPC (etcd issue 15495).
pub(crate) fn may_lose_plain_listener(version: &Version) -> bool {
    plain_listener_fix(version).is_some()
}

/// Returns the first later release without that defect, if this one has it.
pub(crate) fn plain_listener_fix(version: &Version) -> Option<Version> {
    let fixed = if *version < Version::new(3, 5, 0) { Version::new(3, 4, 25) } else { Version::new(3, 5, 8) };
    (*version < fixed).then_some(fixed)
}
