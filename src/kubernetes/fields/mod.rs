//! Named accessors for the fields of Kubernetes objects. No I/O.
//!
//! Each type wraps the JSON as it was read. A part that is missing reads as empty, because Kubernetes omits empty texts
//! and lists.

mod container;
mod pod;
mod references;
mod status;
mod volume;

use std::time::Duration;

pub(crate) use container::{Container, ValueSource, Variable};
pub(crate) use pod::Pod;
pub(crate) use references::{expand, is_unresolved};
use serde_json::Value;
pub(crate) use status::{ContainerStatus, Event, Termination};
pub(crate) use volume::{ConfigSource, VolumeMount};

#[derive(Clone, Copy)]
pub(crate) struct Metadata<'a>(&'a Value);

pub(crate) struct Owner<'a> {
    pub kind: &'a str,
    pub name: &'a str,
}

impl<'a> Metadata<'a> {
    pub fn of(object: &'a Value) -> Self {
        Self(&object["metadata"])
    }

    pub fn name(self) -> &'a str {
        text(&self.0["name"])
    }

    pub fn uid(self) -> &'a str {
        text(&self.0["uid"])
    }

    pub fn generation(self) -> Option<u64> {
        self.0["generation"].as_u64()
    }

    pub fn label(self, key: &str) -> Option<&'a str> {
        self.0["labels"][key].as_str()
    }

    pub fn annotation(self, key: &str) -> Option<&'a str> {
        self.0["annotations"][key].as_str()
    }

    pub fn has_finalizer(self, name: &str) -> bool {
        items(&self.0["finalizers"]).iter().any(|finalizer| finalizer == name)
    }

    pub fn controller(self) -> Option<Owner<'a>> {
        let owner = items(&self.0["ownerReferences"]).iter().find(|owner| owner["controller"] == true)?;
        Some(Owner { kind: text(&owner["kind"]), name: text(&owner["name"]) })
    }
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// Sets a field of an object. Null removes it, as the API server would.
pub(super) fn set_field(object: &mut Value, name: &str, value: Value) {
    if !value.is_null() {
        object[name] = value;
    } else if let Some(fields) = object.as_object_mut() {
        fields.remove(name);
    }
}

/// Returns the entry of a list that has this name, or null.
fn named<'a>(list: &'a Value, name: &str) -> &'a Value {
    items(list).iter().find(|entry| entry["name"] == name).unwrap_or(&Value::Null)
}

/// A time in the future counts as now.
fn time_since(time: &Value) -> Option<Duration> {
    let elapsed = jiff::Timestamp::now().duration_since(text(time).parse().ok()?);
    Some(Duration::try_from(elapsed).unwrap_or_default())
}
