//! Quorate moves an etcd cluster from its current version and membership to the declared ones, one member at a time,
//! without losing quorum.
//!
//! The supported interface is the `quorate` command line and its JSON output. The crate has no Rust API: its modules are
//! private, so that the compiler reports whatever is unused.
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

mod artifact;
mod atomic_file;
mod backup;
mod cli;
mod clock;
mod crypto;
mod diff;
mod doctor;
mod drift;
mod erased;
mod etcd;
mod execute;
mod facts;
#[doc(hidden)]
pub mod for_tests;
mod formats;
#[cfg(any(test, feature = "fuzz"))]
mod fuzzing;
mod git_ignore;
mod health;
mod host;
mod import;
mod journal;
mod knowledge;
mod kubernetes;
mod observe;
mod pki;
mod plan;
mod runtime;
mod sandbox;
mod session;
mod settings;
#[cfg(any(test, feature = "sim"))]
mod sim;
mod site;
mod spec;
mod state;
mod store;
#[cfg(any(test, feature = "sim", feature = "fuzz"))]
#[cfg_attr(not(test), allow(dead_code))]
mod testing;
mod units;
mod view;
mod watch;
mod yaml;

#[cfg(test)]
mod tests;

/// The program's entry point.
pub fn main() -> std::process::ExitCode {
    backup::relay_if_asked().unwrap_or_else(cli::main)
}
