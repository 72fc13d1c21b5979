//! Plans and refusals, as text, Markdown and graphs.

mod auth;
mod certificates;
pub(crate) mod choices;
pub(crate) mod diff;
pub(crate) mod graph;
pub(in crate::view) mod hooks;
mod keys;
pub(crate) mod markdown;
mod membership;
mod merge;
pub(crate) mod phrases;
pub(crate) mod plan;
pub(crate) mod refusal;
pub(crate) mod restore;
pub(crate) mod stages;
pub(crate) mod step;
mod tools;
