//! The changes to users and roles. None has a password: a run takes those from the spec.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::units::{MemberName, Permission, Sha256};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct AuthAction {
    pub(crate) through: MemberName,
    /// The digest of the users and roles that the plan saw. The step is refused if they have changed.
    pub(crate) before: Option<Sha256>,
    /// In the order of execution.
    pub(crate) changes: Vec<AuthChange>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "type", rename_all = "kebab-case")]
pub enum AuthChange {
    AddRole {
        role: String,
    },
    GrantPermission {
        role: String,
        permission: Permission,
    },
    AddUser {
        user: String,
        has_password: bool,
    },
    /// A user that was created without a password is created again, with its `roles`.
    SetPassword {
        user: String,
        roles: BTreeSet<String>,
    },
    GrantRole {
        user: String,
        role: String,
    },
    RevokeRole {
        user: String,
        role: String,
    },
    RevokePermission {
        role: String,
        permission: Permission,
    },
    DeleteUser {
        user: String,
    },
    DeleteRole {
        role: String,
    },
    Enable,
    Disable,
}

impl fmt::Display for AuthChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AddRole { role } => write!(f, "add role {role:?}"),
            Self::GrantPermission { role, permission } => write!(f, "grant role {role:?} {permission}"),
            Self::AddUser { user, has_password: true } => write!(f, "add user {user:?}"),
            Self::AddUser { user, has_password: false } => write!(f, "add user {user:?}, without a password"),
            Self::SetPassword { user, .. } => write!(f, "set the password of user {user:?}"),
            Self::GrantRole { user, role } => write!(f, "grant user {user:?} the role {role:?}"),
            Self::RevokeRole { user, role } => write!(f, "revoke the role {role:?} from user {user:?}"),
            Self::RevokePermission { role, permission } => write!(f, "revoke {permission} from role {role:?}"),
            Self::DeleteUser { user } => write!(f, "delete user {user:?}"),
            Self::DeleteRole { role } => write!(f, "delete role {role:?}"),
            Self::Enable => f.write_str("enable authentication"),
            Self::Disable => f.write_str("disable authentication"),
        }
    }
}
