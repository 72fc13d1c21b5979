//! Pure parsers of the files and command lines that start a member, shared by the code that observes and edits them,
//! and of the keys that Kubernetes stores.

pub(crate) mod bare_container;
pub(crate) mod compose;
pub(crate) mod compose_image;
pub(crate) mod config_file;
pub(crate) mod definition;
pub(crate) mod environment_file;
pub(crate) mod kubeadm;
pub(crate) mod kubernetes;
pub(crate) mod manifest;
pub(crate) mod options;
pub(crate) mod run_command;
pub(crate) mod shell_script;
pub(crate) mod systemd;
