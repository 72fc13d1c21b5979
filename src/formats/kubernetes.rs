//! The keys and values that kube-apiserver stores, as far as undoing a deletion needs them.
//!
//! Kubernetes deletes many objects in two steps. It first writes the object with a `deletionTimestamp`, and a controller
//! later removes it, after everything in it if it is a namespace. An object that is restored with that timestamp is deleted
//! again within seconds.

use std::time::Duration;

use prost::Message as _;

use crate::units::Timestamp;

/// The default of `--etcd-prefix`.
pub(crate) const REGISTRY: &str = "/registry/";
const PROTOBUF_MAGIC: &[u8] = b"k8s\0";

pub(crate) fn is_object(key: &[u8]) -> bool {
    key.starts_with(REGISTRY.as_bytes())
}

pub(crate) fn namespace_key(namespace: &str) -> Vec<u8> {
    format!("{REGISTRY}namespaces/{namespace}").into_bytes()
}

/// Returns the namespace that an object is in, or that it is.
pub(crate) fn namespace_of(key: &[u8]) -> Option<&str> {
    let path = str::from_utf8(key).ok()?.strip_prefix(REGISTRY)?;
    // No name has a slash, so the number of parts tells whether an object is in a namespace. Only a group has a dot.
    match path.split('/').collect::<Vec<_>>()[..] {
        ["namespaces", namespace] | ["services", "specs" | "endpoints", namespace, _] => Some(namespace),
        [group, _resource, namespace, _] if group.contains('.') => Some(namespace),
        [resource, namespace, _] if !resource.contains('.') => Some(namespace),
        _ => None,
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lifecycle {
    Active,
    /// It has a `deletionTimestamp`. Its deletion was requested at this time, by the API server's clock.
    Terminating {
        since: Timestamp,
    },
    /// It is encrypted, or no object.
    Unreadable,
}

impl Lifecycle {
    /// Built-in objects are stored as protobuf, and custom resources as JSON.
    pub fn of(value: &[u8]) -> Self {
        let deletion = match value.strip_prefix(PROTOBUF_MAGIC) {
            Some(envelope) => deletion_in_protobuf(envelope),
            None => serde_json::from_slice::<JsonObject>(value).ok().map(|object| {
                let JsonMetadata { deletion_timestamp, deletion_grace_period_seconds } = object.metadata;
                let due = deletion_timestamp.map(|text| text.parse::<Timestamp>().unwrap_or_default());
                Deletion { due, grace_seconds: deletion_grace_period_seconds.unwrap_or(0) }
            }),
        };
        match deletion {
            None => Self::Unreadable,
            Some(Deletion { due: None, .. }) => Self::Active,
            Some(Deletion { due: Some(due), grace_seconds }) => {
                Self::Terminating { since: due - Duration::from_secs(grace_seconds) }
            }
        }
    }

    pub fn is_terminating(self) -> bool {
        matches!(self, Self::Terminating { .. })
    }
}

/// The `deletionTimestamp` is the end of the grace period.
struct Deletion {
    due: Option<Timestamp>,
    grace_seconds: u64,
}

fn deletion_in_protobuf(envelope: &[u8]) -> Option<Deletion> {
    let metadata = Envelope::decode(envelope).ok()?.object?.metadata?;
    let due = metadata.deletion_timestamp.map(|time| Timestamp::from_unix_millis(time.seconds.saturating_mul(1000)));
    Some(Deletion { due, grace_seconds: metadata.deletion_grace_period_seconds })
}

/// `runtime.Unknown` of k8s.io/apimachinery.
#[derive(prost::Message)]
struct Envelope {
    #[prost(message, optional, tag = "2")]
    object: Option<Object>,
}

#[derive(prost::Message)]
struct Object {
    #[prost(message, optional, tag = "1")]
    metadata: Option<Metadata>,
}

/// `meta.v1.ObjectMeta`.
#[derive(prost::Message)]
struct Metadata {
    #[prost(message, optional, tag = "9")]
    deletion_timestamp: Option<Time>,
    #[prost(uint64, tag = "10")]
    deletion_grace_period_seconds: u64,
}

#[derive(prost::Message)]
struct Time {
    #[prost(uint64, tag = "1")]
    seconds: u64,
}

#[derive(serde::Deserialize)]
struct JsonObject {
    metadata: JsonMetadata,
}

#[derive(serde::Deserialize)]
#[serde(rename_all = "camelCase")]
struct JsonMetadata {
    deletion_timestamp: Option<String>,
    deletion_grace_period_seconds: Option<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_namespace_has_its_own_objects_and_no_others() {
        let inside = [
            "namespaces/shop",
            "secrets/shop/db",
            "services/specs/shop/web",
            "services/endpoints/shop/web",
            "example.com/widgets/shop/one",
        ];
        for path in inside {
            assert_eq!(namespace_of(format!("{REGISTRY}{path}").as_bytes()), Some("shop"), "{path}");
        }
        let outside = [
            "namespaces/shop2",
            "secrets/other/shop",
            "clusterroles/shop",
            "example.com/shop/one",
            "example.com/gadgets/shop",
            "example.com/shop/other/one",
        ];
        for path in outside {
            assert_ne!(namespace_of(format!("{REGISTRY}{path}").as_bytes()), Some("shop"), "{path}");
        }
        assert_eq!(namespace_of(b"/registry/services/specs/other/web"), Some("other"));
        assert_eq!(namespace_of(b"/app/secrets/shop/db"), None);
    }

    #[test]
    fn a_deletion_dates_from_before_its_grace_period() {
        let since = Timestamp::from_unix_millis(30_000);
        let pod = b"k8s\0\x0a\x09\x0a\x02v1\x12\x03Pod\x12\x0b\x0a\x09\x0a\x01a\x4a\x02\x08\x3c\x50\x1e";
        assert_eq!(Lifecycle::of(pod), Lifecycle::Terminating { since });
        assert_eq!(Lifecycle::of(b"k8s\0\x12\x05\x0a\x03\x0a\x01a"), Lifecycle::Active);
        let custom = br#"{"metadata": {"deletionTimestamp": "1970-01-01T00:00:30Z"}, "spec": {}}"#;
        assert_eq!(Lifecycle::of(custom), Lifecycle::Terminating { since });
        assert_eq!(Lifecycle::of(br#"{"metadata": {}, "spec": {"deletionTimestamp": "x"}}"#), Lifecycle::Active);
        assert_eq!(Lifecycle::of(b"k8s:enc:aescbc:v1:key:secret"), Lifecycle::Unreadable);
    }
}
