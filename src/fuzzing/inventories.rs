//! The target for inventory files.

use std::collections::BTreeMap;

use super::{assert_no_control_chars, choose, scratch};
use crate::import::ansible::{AnsibleInventory, Overrides, SshHost};
use crate::spec::{Inputs, load};

/// An Ansible inventory, or a file for `csvdecode`, `yamldecode` or `templatefile`.
pub fn inventories(bytes: &[u8]) {
    let Some((kind, bytes)) = choose(bytes, 4) else { return };
    let expression = match kind {
        0 => return ansible(&String::from_utf8_lossy(bytes)),
        1 => "csvdecode(file(\"data\"))",
        2 => "yamldecode(file(\"data\"))",
        _ => "templatefile(\"data\", { a = [1] })",
    };
    let dir = scratch("inventories");
    std::fs::write(dir.join("data"), bytes).expect("a file can be written");
    std::fs::write(dir.join("main.hcl"), format!("locals {{ x = {expression} }}\n")).expect("a file can be written");
    let errors = load(&dir, &Inputs::default()).expect_err("the spec has no cluster");
    errors.0.iter().for_each(|error| assert_no_control_chars(&error.detail));
}

fn ansible(text: &str) {
    let Ok(inventory) = AnsibleInventory::parse(text, false) else { return };
    for host in inventory.hosts_in("all").unwrap_or_default().into_iter().take(3) {
        let Ok(groups) = inventory.groups_of(host) else { return };
        let variables = inventory.variables_of(host, &groups, &BTreeMap::new());
        match SshHost::new(host, &variables, Overrides::default()) {
            Ok(found) => assert!(!found.target.destination.starts_with('-'), "ssh would read an option"),
            Err(error) => assert_no_control_chars(&error.reason),
        }
    }
}
