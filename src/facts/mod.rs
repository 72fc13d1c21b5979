//! What an observation found, as plain data. `observe` produces it, and the pure decisions consume it.

pub(crate) mod auth;
pub(crate) mod boot;
pub(crate) mod data_move;
pub(crate) mod data_swap;
pub(crate) mod holds;
pub(crate) mod identity;
pub mod inventory;
pub(crate) mod keys;
pub(crate) mod kubeadm;
pub(crate) mod log_damage;
pub(crate) mod log_end;
pub(crate) mod origin;
pub(crate) mod peer_identity;
pub(crate) mod pod;
pub(crate) mod profile;
pub(crate) mod raft;
pub(crate) mod service;
pub mod settings;
pub(crate) mod setup;
pub(crate) mod surroundings;
pub(crate) mod survey;
pub(crate) mod swap_markers;
pub(crate) mod tls_files;
pub(crate) mod tools;
pub(crate) mod url_list;
pub(crate) mod urls;
