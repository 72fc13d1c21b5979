//! Tests of the probe and of what is derived from its output.

mod member;
mod probe;
mod real;
