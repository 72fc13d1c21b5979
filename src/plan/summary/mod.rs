//! The plan's summary: its duration, its effect on clients, and its point of no return.

pub(crate) mod clients;
pub(crate) mod estimate;
pub(crate) mod hold;
pub mod pace;
pub(crate) mod rung;
