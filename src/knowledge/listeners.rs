//! What is known of etcd's listeners.

use crate::units::Version;

/// Whether a start may leave a port that serves both HTTP and HTTPS without plain gRPC (etcd issue 15495).
pub(crate) fn may_lose_plain_listener(version: &Version) -> bool {
    *version < Version::new(3, 4, 25) || (Version::new(3, 5, 0)..Version::new(3, 5, 8)).contains(version)
}
