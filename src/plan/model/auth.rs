//! The changes to users and roles. None has a password: a run takes those from the spec.

use serde::{Deserialize, Serialize};

use crate::diff::auth::AuthChange;
use crate::units::{MemberName, Sha256};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AuthAction {
    pub(crate) through: MemberName,
    /// The digest of the users and roles that the plan saw. The step is refused if they have changed.
    pub(crate) before: Option<Sha256>,
    /// In the order of execution.
    pub(crate) changes: Vec<AuthChange>,
}
