//! Writes the `auth` block of a cluster that has authentication enabled.

use super::text::{comment, quoted};
use crate::facts::auth::Accounts;
use crate::facts::inventory::Inventory;
use crate::spec::auth::ROOT;
use crate::units::Permission;

/// Adds the block at the end of the spec's cluster.
pub(crate) fn with_auth(spec: String, inventory: &Inventory) -> String {
    let mut versions = inventory.members.iter().filter_map(|view| Some(&view.etcd.known()?.server_version));
    let facts = if versions.all(crate::plan::changes::auth::is_supported) {
        inventory.auth.as_ref().and_then(|auth| auth.known())
    } else {
        None
    };
    let (Some(facts), Some(body)) = (facts.filter(|it| it.accounts.is_enabled), spec.strip_suffix("}\n")) else {
        return spec;
    };
    let note = "etcd does not reveal passwords. A user without `password` keeps the one that it has.";
    crate::spec::format(&format!("{body}\n  # {note}\n  auth {{\n{}  }}\n}}\n", blocks(&facts.accounts)))
        .unwrap_or(spec)
}

fn blocks(accounts: &Accounts) -> String {
    let mut out = String::new();
    let mut add = |kind: &str, name: &str, body: Option<String>| match body {
        Some(body) if is_plain(name) => out.push_str(&format!("    {kind} {} {{\n{body}    }}\n", quoted(name))),
        _ => out.push_str(&format!("    # The {kind} {} has characters that a spec cannot have.\n", comment(name))),
    };
    for (role, permissions) in accounts.roles.iter().filter(|(role, _)| *role != ROOT) {
        add("role", role, permissions.iter().map(permission).collect());
    }
    for (user, roles) in &accounts.users {
        let roles: Option<Vec<String>> = roles.iter().map(|role| is_plain(role).then(|| quoted(role))).collect();
        add("user", user, roles.map(|roles| format!("      roles = [{}]\n", roles.join(", "))));
    }
    out
}

fn permission(Permission { keys, access }: &Permission) -> Option<String> {
    let attribute = |(name, key): (&str, &[u8])| {
        str::from_utf8(key)
            .ok()
            .filter(|key| comment(key) == *key)
            .map(|key| format!("        {name} = {}\n", quoted(key)))
    };
    let attributes: String = keys.attributes().into_iter().map(attribute).collect::<Option<_>>()?;
    let is_valid = !keys.key.is_empty() && (keys.end.is_empty() || keys.end == [0] || keys.end > keys.key);
    is_valid.then(|| format!("      permission \"{}\" {{\n{attributes}      }}\n", access.word()))
}

/// A label has no escapes for templates.
fn is_plain(name: &str) -> bool {
    comment(name) == name && !name.contains("${") && !name.contains("%{")
}
