//! Tests of the engine, the gates and the waits.

mod alarm;
mod engine;
mod gates;
mod wait;
