//! Hints for unsupported arguments and blocks: what the user probably meant, and where it belongs.

use super::{blocks, dynamic};
use crate::spec::eval::Cx;
use crate::spec::section::Schema;
use crate::spec::text;
use crate::units::listed;

/// The names that other tools, such as etcdctl, use for our arguments.
const ALIASES: [(&str, &str); 19] = [
    ("cacert", "ca"),
    ("ca_cert", "ca"),
    ("ca_file", "ca"),
    ("cert_file", "cert"),
    ("key_file", "key"),
    ("username", "user"),
    ("pass", "password"),
    ("passwd", "password"),
    ("addr", "address"),
    ("ip", "address"),
    ("host", "address"),
    ("hostname", "address"),
    ("key", "identity_file"),
    ("private_key", "identity_file"),
    ("private_key_path", "identity_file"),
    ("ssh_config", "config_file"),
    ("timeout", "connect_timeout"),
    ("checksum", "sha256"),
    ("path", "dir"),
];

/// Hints for arguments that users expect but that do not exist: the block's name in messages, the arguments, and the
/// hint.
const ARGUMENT_HINTS: [(&str, &[&str], &str); 6] = [
    (
        "connection block",
        &["password", "ssh_password", "ssh_pass", "passphrase"],
        "SSH password authentication is not supported. Set identity_file or use an SSH agent.",
    ),
    (
        "connection block",
        &["bastion", "bastion_host", "jump_host", "proxy_jump", "proxyjump", "gateway"],
        "Configure a jump host with ProxyJump in ~/.ssh/config.",
    ),
    (
        "backup block",
        &["enabled", "enable"],
        "Backups cannot be disabled. Set verify = \"hash\" for the fastest backup.",
    ),
    (
        "cluster block",
        &["peers", "nodes", "servers", "hosts", "endpoints", "initial_cluster"],
        "Declare each member in its own block: member \"m1\" { address = \"10.0.0.11\" }.",
    ),
    ("cluster block", &["config", "options", "flags", "args", "extra_args"], "Set etcd options in settings = { … }."),
    (
        "member block",
        &["settings"],
        "All members share the same etcd options. Move settings = { … } to the cluster block.",
    ),
];

/// The name of a `dynamic` block in messages.
pub const DYNAMIC_BLOCK: &str = "dynamic block";
const MOVE_INTO_CONTENT: &str = "If it belongs to the generated block, move it into content { … }.";

/// Returns the known name that the user probably meant, or `None` if `name` is itself known.
pub fn intended_name(name: &str, known: &[&'static str]) -> Option<&'static str> {
    if known.contains(&name) {
        return None;
    }
    let aliases = ALIASES.iter().filter(|(other, _)| *other == name);
    let same = aliases.filter_map(|(_, ours)| known.iter().find(|known| *known == ours)).next();
    same.copied().or_else(|| text::did_you_mean(name, known.iter().copied()))
}

fn suggestion(name: &str, what: &str, known: &[&'static str], section: &str) -> String {
    match intended_name(name, known) {
        Some(near) => format!("Did you mean {near}?"),
        None if known.is_empty() => format!("A {section} accepts no {what}."),
        None => format!("Valid {what} in a {section}: {}.", listed(known.iter().copied())),
    }
}

/// Returns the hint for an unsupported block in a section.
pub fn unknown_block_hint(name: &str, known: &Schema, section: &str) -> String {
    if known.attributes.contains(&name) {
        return format!("{name} is an argument. Write {name} = …");
    }
    if section == DYNAMIC_BLOCK && intended_name(name, known.blocks).is_none() {
        return MOVE_INTO_CONTENT.to_owned();
    }
    if let Some(keyword) = intended_name(name, &[dynamic::KEYWORD]) {
        return format!("Did you mean {keyword}?");
    }
    suggestion(name, "nested blocks", known.blocks, section)
}

/// Returns the hint for an unsupported argument in a section.
pub fn unknown_argument_hint(name: &str, known: &Schema, section: &str, cx: &Cx) -> String {
    if known.blocks.contains(&name) {
        return format!("{name} is a block. Write {} {{ … }}, without \"=\".", example_header(name));
    }
    if intended_name(name, known.attributes).is_some() {
        return suggestion(name, "arguments", known.attributes, section);
    }
    if section == DYNAMIC_BLOCK {
        return MOVE_INTO_CONTENT.to_owned();
    }
    let entry = ARGUMENT_HINTS.iter().find(|(block, names, _)| *block == section && names.contains(&name));
    if let Some((_, _, hint)) = entry {
        return (*hint).to_owned();
    }
    let parents: Vec<String> = blocks::blocks_accepting(name).map(|header| format!("{header} {{ … }}")).collect();
    if !parents.is_empty() {
        return format!("It belongs in {}.", parents.join(" or "));
    }
    if let Some(hint) = blocks::reserved_option_hint(name) {
        return hint.to_owned();
    }
    let option = name.replace('_', "-");
    if cx.names.options.iter().any(|known| known.name == option) {
        return format!("This is an etcd option. Set it in the cluster block: settings = {{ {option} = … }}.");
    }
    suggestion(name, "arguments", known.attributes, section)
}

/// Returns an example header for a block type.
fn example_header(name: &str) -> &str {
    match name {
        "connection" => "connection \"ssh\"",
        "runtime" => "runtime \"systemd\"",
        "member" => "member \"m1\"",
        "cluster" => "cluster \"prod\"",
        "variable" => "variable \"name\"",
        "state" => "state \"local\"",
        _ => name,
    }
}
