//! The versions between the live cluster and the declared one, and the releases that they need.

pub(crate) mod climb;
pub(crate) mod descent;
pub(crate) mod no_way_down;
pub(crate) mod releases;
pub(crate) mod target;
