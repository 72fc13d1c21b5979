//! The text of the first spec: what was found, with comments that say where it is from.

use std::collections::BTreeSet;

use super::access::{is_data_dir_known, missing_rights};
use super::draft::of_target;
use super::runner::nobody;
use super::settings::{ImportedSettings, select_settings};
use super::{Asked, BecomeSudo, ImportError, PASSWORD, Reach, Target, version};
use crate::knowledge::Knowledge;
use crate::observe::inventory::{EtcdFacts, Inventory, MemberFacts, MemberView};
use crate::plan::host_of;
use crate::spec;
use crate::units::escape::escape;
use crate::units::whole_second;

/// The spec. `at`: when the look was, for a comment.
pub fn spec_text(asked: &Asked, inventory: &Inventory, knowledge: &Knowledge) -> Result<String, ImportError> {
    let (version, mixed) = version(asked, inventory)?;
    let of_version = if mixed.is_none() { "what all members run" } else { "the newest that a member runs" };
    let then = mixed.map_or_else(
        || {
            "`quorate plan` says \"No changes\" as long as that is so.\n\
             # Raise `version` to upgrade; what else a spec may say: docs/reference/spec.md.\n\n"
                .to_owned()
        },
        |each| {
            format!(
                "An upgrade was begun: {}.\n# `quorate plan` shows what is left of it; declare the older version instead to go back.\n\n",
                comment(&each)
            )
        },
    );
    let mut out = format!("# What `quorate import` found at {}. {then}", comment(&whole_second(&inventory.taken_at)));
    out.push_str(&password(asked));
    out.push_str(&format!(
        "cluster {} {{\n  version = {} # {of_version}\n\n",
        quoted(asked.cluster.as_str()),
        quoted(&version.to_string())
    ));
    if version.pre_release().is_some() {
        out.push_str("  rollout {\n    pre_releases = \"allow\" # without it, version names a release\n  }\n\n");
    }
    if missing_rights(inventory).is_some() {
        out.push_str("  # This account is not root. What it could not read is omitted, and an upgrade needs become = \"sudo\".\n");
    }
    out.push_str(&connection(&asked.reach));
    out.push('\n');
    out.push_str(&stored(asked.run_by.spec_block(), inventory));
    out.push('\n');
    if let Some(url) = &asked.release_url {
        // `${version}` and `${arch}` in it are meant.
        out.push_str(&format!(
            "  release {{\n    url = \"{}\"\n  }}\n\n",
            url.replace('\\', "\\\\").replace('"', "\\\"")
        ));
    }
    let has_auth =
        inventory.members.iter().filter_map(|view| view.etcd.known()).any(|etcd| etcd.auth_enabled == Some(true));
    if has_auth && asked.etcd_user.is_none() {
        out.push_str("  # Authentication is enabled. The test restore of a backup needs `user` and `password` in a `client` block.\n");
    }
    let client = client(asked);
    if !client.is_empty() {
        out.push_str(&client);
        out.push('\n');
    } else if inventory.members.iter().filter_map(facts).any(|facts| !facts.certificates.is_empty()) {
        out.push_str(
            "  # Members are asked with their own certificates, which are read on their hosts. To ask with another one:\n\
             \x20 # client {\n  #   ca   = \"/etc/…/ca.crt\"\n  #   cert = \"/etc/…/client.crt\"\n  #   key  = \"/etc/…/client.key\"\n  # }\n\n",
        );
    }
    for (view, target) in inventory.members.iter().zip(&asked.targets) {
        write_member(&mut out, asked, view, target)?;
    }
    write_settings(&mut out, &select_settings(inventory, &version, knowledge));
    let mut out = out.trim_end().to_owned();
    out.push_str("\n}\n");
    let laid_out = spec::format(&out);
    laid_out.map_err(|wrong| {
        ImportError(vec![format!(
            "this is a bug in quorate: the spec that it made cannot be laid out: {}",
            wrong.first().map_or("", |wrong| &wrong.detail)
        )])
    })
}

fn facts(view: &MemberView) -> Option<&MemberFacts> {
    view.host.known()?.member.as_ref()
}

pub(super) fn connection(reach: &Reach) -> String {
    match reach {
        Reach::Local => "  connection \"local\" {}\n".to_owned(),
        Reach::Ssh { user, become_sudo, config_file, identity_file } => {
            let mut out = "  connection \"ssh\" {\n".to_owned();
            for (name, value) in [("user", user), ("config_file", config_file), ("identity_file", identity_file)] {
                if let Some(value) = value {
                    out.push_str(&format!("    {name} = {}\n", quoted(value)));
                }
            }
            if *become_sudo == BecomeSudo::Yes {
                out.push_str("    become = \"sudo\"\n");
            }
            out + "  }\n"
        }
    }
}

/// The variable for the password of etcd's own authentication, where a user was named.
pub(super) fn password(asked: &Asked) -> String {
    let variable = format!("variable {} {{\n  type = string\n  sensitive = true\n}}\n\n", quoted(PASSWORD));
    asked.etcd_user.as_ref().map(|_| variable).unwrap_or_default()
}

pub(super) fn client(asked: &Asked) -> String {
    let files = asked.certificates.iter().map(|(name, path)| format!("    {name} = {}\n", quoted(path)));
    let user =
        asked.etcd_user.iter().map(|user| format!("    user = {}\n    password = var.{PASSWORD}\n", quoted(user)));
    let lines: String = files.chain(user).collect();
    if lines.is_empty() { lines } else { format!("  client {{\n{lines}  }}\n") }
}

/// With a place for releases, where the usual one cannot be written.
fn stored(runtime: String, inventory: &Inventory) -> String {
    // Only root can tell a read-only file system from a lack of rights.
    let mut hosts = inventory.members.iter().filter_map(|view| view.host.known());
    if !hosts.any(|host| host.store_read_only && !host.unprivileged) {
        return runtime;
    }
    runtime.replacen(
        "    adopt = true\n",
        "    adopt = true\n    store_dir = \"/opt/quorate\" # /usr is read-only: releases are staged here\n",
        1,
    )
}

fn write_member(out: &mut String, asked: &Asked, view: &MemberView, target: &Target) -> Result<(), ImportError> {
    let (Some(etcd), Some(facts)) = (view.etcd.known(), facts(view)) else {
        return Err(ImportError(vec![nobody(view, Some(target), asked)]));
    };
    let own = etcd.members.iter().find(|listed| listed.id == etcd.member_id);
    let peer_url = own.and_then(|listed| listed.peer_urls.first()).cloned().unwrap_or_default();
    // What several tell their clients leads to a load balancer: each member is found at its own address.
    let is_shared = |url: &String| etcd.members.iter().filter(|listed| listed.client_urls.contains(url)).count() > 1;
    let client_url = own.and_then(|listed| listed.client_urls.iter().find(|url| !is_shared(url)));
    let client_url = client_url.cloned().unwrap_or_default();
    let address = host_of(&peer_url).filter(|host| !host.is_empty()).unwrap_or(&target.destination).to_owned();
    for line in told(facts, etcd) {
        out.push_str(&format!("  # {}\n", comment(&line)));
    }
    out.push_str(&format!("  member {} {{\n    address = {}\n", quoted(view.name.as_str()), quoted(&address)));
    let host = if address.contains(':') { format!("[{address}]") } else { address.clone() };
    for (name, url, port) in [("client_url", &client_url, 2379), ("peer_url", &peer_url, 2380)] {
        if !url.is_empty() && *url != format!("http://{host}:{port}") {
            out.push_str(&format!("    {name} = {}\n", quoted(url)));
        }
    }
    let data_dir = &facts.data_dir.path;
    let is_usual = asked.run_by.members_dir().is_some_and(|dir| *data_dir == format!("{dir}/{}/data", view.name));
    if !is_usual && is_data_dir_known(facts) {
        out.push_str(&format!("    data_dir = {}\n", quoted(data_dir)));
    }
    // Where they differ, each says its own: who reads one member need not look at the others.
    let differ = asked.targets.iter().any(|target| target.unit.is_some());
    if let Some(unit) = asked.unit_of(target).filter(|_| differ) {
        out.push_str(&format!("    unit = {}\n", quoted(unit)));
    }
    if matches!(asked.reach, Reach::Ssh { .. }) {
        out.push_str(&own_connection(target, &address));
    }
    out.push_str("  }\n\n");
    Ok(())
}

/// Where ssh has to go for it, where that is not its address.
fn own_connection(target: &Target, address: &str) -> String {
    let own = of_target(target);
    if target.destination == address {
        return own;
    }
    let host = format!("      host = {}\n", quoted(&target.destination));
    if own.is_empty() {
        return format!("    connection \"ssh\" {{\n{host}    }}\n");
    }
    own.replacen("{\n", &format!("{{\n{host}"), 1)
}

/// What it is, and each of its certificates, a line each.
fn told(facts: &MemberFacts, etcd: &EtcdFacts) -> Vec<String> {
    let binary = if facts.binary.path.is_empty() { "etcd" } else { &facts.binary.path };
    let mut parts = vec![format!("{binary} {}", etcd.server_version)];
    if let Some(file) = &facts.config_file {
        parts.push(format!("configured by {file}"));
    }
    if is_data_dir_known(facts) {
        parts.push(format!("data in {}", facts.data_dir.path));
    } else {
        parts.push("data directory unknown".to_owned());
    }
    let wal = facts.data_dir.outer_wal_dir().filter(|_| !facts.is_guessed("wal-dir"));
    parts.extend(wal.map(|wal| format!("its log in {wal} (wal-dir)")));
    let certificates =
        facts.certificates.iter().filter(|one| !one.not_after.is_empty() && !facts.is_guessed(&one.option));
    let certificates = certificates.map(|one| format!("{} {} until {}", one.option, one.path, one.not_after));
    std::iter::once(parts.join(", ")).chain(certificates).collect()
}

/// Names of options are 20 characters long, more or less.
const NAMES_IN_A_LINE: usize = 4;

fn write_settings(out: &mut String, settings: &ImportedSettings) {
    write_omitted(out, "Members differ in these options, so they are not declared:", &settings.differing);
    write_omitted(
        out,
        "A later etcd drops these options or their values, so they are not declared:",
        &settings.short_lived,
    );
    write_omitted(
        out,
        "These options could not be read from the running members, so they are not declared:",
        &settings.unread,
    );
    if settings.declared.is_empty() {
        return;
    }
    out.push_str("  # What all members are started with. It is held against what they run with; take out what shall be free.\n  settings = {\n");
    for (name, value) in &settings.declared {
        out.push_str(&format!("    {name} = {}\n", quoted(value)));
    }
    out.push_str("  }\n");
}

fn write_omitted(out: &mut String, heading: &str, names: &BTreeSet<String>) {
    if !names.is_empty() {
        out.push_str(&format!("  # {heading}\n"));
    }
    for line in names.iter().map(String::as_str).collect::<Vec<_>>().chunks(NAMES_IN_A_LINE) {
        out.push_str(&format!("  #   {}\n", comment(&line.join(", "))));
    }
}

/// A string of HCL that stands for exactly this text.
pub(super) fn quoted(text: &str) -> String {
    let mut out = String::from("\"");
    let mut rest = text.chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            '"' | '\\' => {
                out.push('\\');
                out.push(c);
            }
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            // A template begins with these two.
            '$' | '%' if rest.peek() == Some(&'{') => {
                out.push(c);
                out.push(c);
            }
            c => out.push(c),
        }
    }
    out + "\""
}

/// Text for a comment: one line, with nothing hidden in it.
fn comment(text: &str) -> String {
    escape(text)
}
