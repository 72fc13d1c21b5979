//! Fuzz targets: one function for each kind of external input, for use by a fuzzer or a test.
//!
//! Each target takes bytes that a user, a host, etcd or a mirror might send. It passes them to the product's own
//! parsers, processes the result as far as possible without a host, and panics if an invariant is violated. The module
//! is compiled only for tests, and with the `fuzz` feature for the targets in `tests/fuzz`.
//!
//! If a format has parts that a fuzzer cannot guess (a digest, a checksum, base64), the target generates them and takes
//! the rest from the input. If a target has several kinds of input, the first byte selects one: `0`, `1`, …. Lines of
//! `=====` separate multiple texts in one input.

mod common;
mod definitions;
mod etcd;
mod files;
mod hosts;
mod inventories;
#[cfg(test)]
mod seeds;
mod spec;
#[cfg(test)]
mod tests;

pub(crate) use common::{assert_displayable, assert_no_control_chars, choose, parts, scratch};
pub use definitions::definitions;
pub use etcd::{connections, etcd_answers, snapshot};
pub use files::{archives, journal, plan_file, records, segment};
pub use hosts::{member_texts, probe, scripts};
pub use inventories::inventories;
pub use spec::{layout, spec};

/// Runs the named target.
#[cfg(test)]
fn run(target: &str, bytes: &[u8]) {
    let found = TARGETS.iter().find(|(name, _)| *name == target);
    found.unwrap_or_else(|| panic!("no target {target}")).1(bytes);
}

/// A fuzz target.
pub type Target = fn(&[u8]);

/// All targets, by the name of their corpus.
pub const TARGETS: [(&str, Target); 15] = [
    ("archives", archives),
    ("connections", connections),
    ("definitions", definitions),
    ("etcd_answers", etcd_answers),
    ("inventories", inventories),
    ("journal", journal),
    ("layout", layout),
    ("member_texts", member_texts),
    ("plan_file", plan_file),
    ("probe", probe),
    ("records", records),
    ("scripts", scripts),
    ("segment", segment),
    ("snapshot", snapshot),
    ("spec", spec),
];
