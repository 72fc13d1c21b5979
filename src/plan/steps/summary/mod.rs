//! The plan's summary: its pace, its effect on clients, and its point of no return.

pub(crate) mod clients;
pub mod pace;
pub(crate) mod rung;
