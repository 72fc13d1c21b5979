//! What all parts of the executor share: the interfaces to the outside, errors, events, and the record of availability.

pub mod availability;
pub(crate) mod environment;
pub(super) mod error;
pub mod event;
