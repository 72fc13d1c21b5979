//! Keys as a cluster or a backup has them, and the writes that restore them.

pub(crate) use crate::etcd::{ConditionalPut, Record};
