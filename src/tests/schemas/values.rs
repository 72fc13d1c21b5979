//! Schemas of the types that have a custom serialization or a constrained value. They are inlined where they are used.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::facts::inventory::{ListedMember, ListedMembers};
use crate::units::{
    Bytes, ClusterId, ClusterName, MemberId, MemberName, Minor, RaftIndex, RaftTerm, Revision, Sha256, Span, Version,
};

macro_rules! inline_schemas {
    ($($($name:ty),+ => $schema:expr;)+) => {$($(
        impl JsonSchema for $name {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(generator: &mut SchemaGenerator) -> Schema {
                $schema(generator)
            }
        }
    )+)+};
}

fn string(pattern: &str, description: &str) -> Schema {
    json_schema!({ "type": "string", "pattern": pattern, "description": description })
}

inline_schemas! {
    Bytes => |_| json_schema!({ "type": "integer", "minimum": 0, "description": "Bytes." });
    Revision, RaftIndex, RaftTerm => u64::json_schema;
    MemberId, ClusterId => |_| string("^[0-9a-f]{1,16}$", "An etcd ID, in hexadecimal.");
    Sha256 => |_| string("^[0-9a-f]{64}$", "A SHA-256 digest, in hexadecimal.");
    MemberName, ClusterName => |_| json_schema!({ "type": "string", "minLength": 1 });
    Version => |_| string(r"^[0-9]+\.[0-9]+\.[0-9]+", "An etcd release, such as 3.2.32.");
    Minor => |_| string(r"^[0-9]+\.[0-9]+$", "An etcd minor version, such as 3.2.");
    Span => |_| string("^([0-9]+(ms|s|m|h))+$|^0$", "A duration, such as 10s.");
    crate::drift::Check => |_| json_schema!({ "type": "string", "description": "A rule name for `explain`." });
    ListedMembers => Vec::<ListedMember>::json_schema;
}
