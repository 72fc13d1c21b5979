//! The blocks of a spec. Each module decodes and validates one block and returns its part of the model.

mod address;
mod auth;
mod azure;
mod certificates;
mod client;
mod cluster;
mod cluster_group;
mod connection;
mod container;
mod drift;
mod external;
pub mod for_each;
mod hook;
mod lists;
mod maintenance;
mod member;
pub mod output;
mod paths;
mod policies;
mod release;
mod runtime;
mod settings;
mod shared;
mod stateful_set;
mod static_pod;
mod store;
mod tool;

use super::section::Schema;

/// The header and schema of each block in a cluster.
const CLUSTER_BLOCKS: [(&str, &Schema); 11] = [
    ("member \"NAME\"", &member::SCHEMA),
    ("rollout", &policies::ROLLOUT),
    ("connection \"ssh\"", &connection::SSH),
    ("runtime \"systemd\"", &runtime::SYSTEMD),
    ("client", &client::SCHEMA),
    ("release", &release::SCHEMA),
    ("backup", &policies::BACKUP),
    ("rollback_points", &policies::ROLLBACK_POINTS),
    ("drift", &drift::SCHEMA),
    ("certificates", &certificates::SCHEMA),
    ("cluster \"NAME\"", &cluster::SCHEMA),
];

/// The blocks inside a cluster that require a label, each with an example.
const LABELED_BLOCKS: [(&str, &str); 7] = [
    ("member", "m1"),
    ("connection", "ssh"),
    ("runtime", "systemd"),
    ("hook", "before_stop"),
    ("user", "app"),
    ("role", "app"),
    ("permission", "read"),
];

/// Returns a valid label for a block inside a cluster, or `None` if it needs none.
pub fn example_label(block_type: &str) -> Option<&'static str> {
    LABELED_BLOCKS.iter().find(|(labeled, _)| *labeled == block_type).map(|(_, example)| *example)
}

/// Attributes whose meaning differs from block to block.
const AMBIGUOUS_ATTRIBUTES: [&str; 18] = [
    "address", "ca", "cert", "dir", "enabled", "endpoint", "host", "keep", "key", "name", "password", "port", "region",
    "settings", "sha256", "to", "url", "verify",
];

/// Returns the headers of the blocks that accept this attribute.
pub fn blocks_accepting(attribute: &str) -> impl Iterator<Item = &'static str> {
    let has = move |known: &Schema| known.attributes.contains(&attribute) && !AMBIGUOUS_ATTRIBUTES.contains(&attribute);
    CLUSTER_BLOCKS.iter().filter(move |(_, known)| has(known)).map(|(header, _)| *header)
}

pub(crate) use certificates::tls_settings;
pub use cluster::{DecodedCluster, SCHEMA as IN_CLUSTER};
pub use cluster_group::{MAX_CLUSTERS, read as read_clusters};
pub(crate) use policies::{default_backup_dir, default_backup_of};
pub use settings::{is_reserved_option, reserved_option_hint};
pub use shared::compare as compare_clusters;
pub use tool::{default_state_dir, read as read_tool_settings};
