//! Sample plans, refusals and runs for tests.

pub(crate) mod fixtures;
#[cfg(test)]
pub(crate) mod hostile;
#[cfg(test)]
pub(crate) mod refused;
#[cfg(test)]
pub(crate) mod runs;
#[cfg(test)]
pub(crate) mod schema;
#[cfg(test)]
pub(crate) mod strictness;
