//! Tests of the engine, the gates and the waits.

mod engine;
mod gates;
mod wait;
