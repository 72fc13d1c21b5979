//! The blocks of a spec. Each module decodes and validates one block and returns its part of the model.

mod address;
mod client;
mod cluster;
mod connection;
mod drift;
mod member;
mod paths;
mod policies;
mod release;
mod runtime;
mod settings;
mod shared;
mod tool;

use super::section::Known;

/// The header and schema of each block in a cluster.
const HOLDERS: [(&str, &Known); 10] = [
    ("member \"NAME\"", &member::KNOWN),
    ("rollout", &policies::ROLLOUT),
    ("connection \"ssh\"", &connection::SSH),
    ("runtime \"systemd\"", &runtime::SYSTEMD),
    ("client", &client::KNOWN),
    ("release", &release::KNOWN),
    ("backup", &policies::BACKUP),
    ("rollback_points", &policies::ROLLBACK_POINTS),
    ("drift", &drift::KNOWN),
    ("cluster \"NAME\"", &cluster::KNOWN),
];

/// Attributes whose meaning differs from block to block.
const OF_EACH: [&str; 16] = [
    "address", "ca", "cert", "dir", "enabled", "host", "keep", "key", "name", "password", "port", "settings", "sha256",
    "to", "url", "verify",
];

/// Returns the headers of the blocks that accept this attribute.
pub fn holders(attribute: &str) -> impl Iterator<Item = &'static str> {
    let has = move |known: &Known| known.attributes.contains(&attribute) && !OF_EACH.contains(&attribute);
    HOLDERS.iter().filter(move |(_, known)| has(known)).map(|(opening, _)| *opening)
}

pub use cluster::{KNOWN as IN_CLUSTER, read as read_cluster};
pub use policies::default_backup_dir;
pub use settings::{is_said_elsewhere, said_elsewhere};
pub use shared::compare as compare_clusters;
pub use tool::{default_state_dir, read as read_tool_settings};
