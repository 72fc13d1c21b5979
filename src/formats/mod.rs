//! Pure parsers of the files and command lines that start a member, shared by the code that observes and edits them.

pub(crate) mod config_file;
pub(crate) mod environment_file;
pub(crate) mod manifest;
pub(crate) mod options;
pub(crate) mod run_command;
pub(crate) mod shell_script;
pub(crate) mod systemd;
