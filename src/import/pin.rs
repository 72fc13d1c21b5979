//! Pins the imported cluster's identity in its spec.

use crate::facts::inventory::Inventory;

/// Adds `identity` after the cluster's `version`, unless no member shows which cluster it belongs to.
pub(crate) fn with_pin(spec: String, inventory: &Inventory) -> String {
    let Some(record) = inventory.identity.as_ref().and_then(|found| found.record.as_ref()) else { return spec };
    let mut lines: Vec<&str> = spec.lines().collect();
    let Some(version) = lines.iter().position(|line| line.starts_with("  version ")) else { return spec };
    let pin = format!("\n  identity = \"{}\" # any other cluster at these addresses is refused", record.identity);
    lines.insert(version + 1, &pin);
    lines.join("\n") + "\n"
}
