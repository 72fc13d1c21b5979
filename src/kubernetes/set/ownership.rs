//! Kubernetes records which tool has written each field. A tool that applies on the server, as Helm 4 does, fails if it
//! changes a field of another one. No I/O.

use serde_json::Value;

use crate::kubernetes::FIELD_MANAGER;

/// Removes quorate from `managedFields`.
///
/// Its part of the template passes to the tool that applies the StatefulSet, which can then also remove what a run has added.
/// The rest gets no owner, because a manifest without `replicas` would reset that field.
pub(super) fn give_up(managed_fields: &mut Value) {
    let Some(entries) = managed_fields.as_array_mut() else { return };
    let Some(position) = entries.iter().position(|entry| entry["manager"] == FIELD_MANAGER) else { return };
    let own = entries.remove(position);
    let applies_set =
        |entry: &&mut Value| entry["operation"] == "Apply" && entry["fieldsV1"]["f:spec"]["f:selector"].is_object();
    if let Some(tool) = entries.iter_mut().find(applies_set) {
        merge(&mut tool["fieldsV1"]["f:spec"]["f:template"], &own["fieldsV1"]["f:spec"]["f:template"]);
    }
}

fn merge(fields: &mut Value, more: &Value) {
    for (name, inner) in more.as_object().into_iter().flatten() {
        match &mut fields[name] {
            missing @ Value::Null => inner.clone_into(missing),
            present => merge(present, inner),
        }
    }
}
