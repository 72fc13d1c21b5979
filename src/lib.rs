//! Quorate moves an etcd cluster from its current version and membership to the declared ones, one member at a time,
//! without losing quorum.
//!
//! The supported interface is the `quorate` command line and its JSON output. The Rust items of this crate exist for the
//! binary and its tests. Released paths and signatures stay, and the changelog lists any type that gains a field or a variant.
//! New features add no public items.
//!
//! Data flow:
//!
//! ```text
//! spec text --> Spec --+
//!                      +--> plan() --> Plan --> execute() --> journal, report
//! live hosts -> Inventory -+            ^           |
//! knowledge ---------------+            +--observe--+
//! ```
//!
//! `docs/architecture.md` and each directory's `mod.rs` describe the modules and what each may depend on.

// The layout of an effect's future is computed through every call down to the transport.
#![recursion_limit = "256"]

pub mod artifact;
mod atomic_file;
pub mod backup;
pub mod cli;
pub mod crypto;
mod diff;
mod doctor;
pub mod drift;
mod erased;
pub mod etcd;
pub mod execute;
mod facts;
mod formats;
#[cfg(any(test, feature = "fuzz"))]
#[doc(hidden)]
pub mod fuzzing;
mod health;
pub mod host;
pub mod import;
pub mod journal;
pub mod knowledge;
mod kubernetes;
mod legacy;
pub mod observe;
mod pki;
pub mod plan;
pub mod runtime;
#[doc(hidden)]
pub mod s3;
mod sandbox;
pub mod session;
pub mod settings;
#[cfg(any(test, feature = "sim"))]
pub mod sim;
mod site;
pub mod spec;
pub mod state;
pub mod store;
pub mod units;
pub mod view;
pub mod watch;
mod yaml;

#[cfg(test)]
mod tests;
