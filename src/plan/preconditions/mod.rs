//! What a change needs before it can be planned, and whether the cluster may have it.

pub(crate) mod absent_secrets;
pub(crate) mod checks;
pub(crate) mod data_swap;
pub mod grounds;
pub(crate) mod identity;
pub(super) mod images;
pub(crate) mod needs;
pub(crate) mod origin;
pub(crate) mod past_changes;
pub(crate) mod path;
pub(crate) mod preparation;
pub(crate) mod provenance;
