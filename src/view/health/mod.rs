//! Status and drift, for people and for monitoring systems.

pub(crate) mod causes;
pub(crate) mod doctor;
pub(crate) mod doctor_page;
pub(crate) mod drift;
pub(crate) mod drift_page;
pub(in crate::view) mod exposure;
pub(crate) mod metrics;
pub(crate) mod notice;
pub(crate) mod refresh;
pub(crate) mod status;
