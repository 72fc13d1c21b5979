//! The `auth` block, as plain data.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::model::Password;
use crate::units::{Absent, Permission};

/// etcd's user and role that may do everything.
pub(crate) const ROOT: &str = "root";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Auth {
    pub(crate) enabled: bool,
    pub(crate) roles: BTreeMap<String, BTreeSet<Permission>>,
    pub(crate) users: BTreeMap<String, User>,
    pub(crate) absent_roles: BTreeSet<String>,
    pub(crate) absent_users: BTreeSet<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct User {
    /// Without one, a new user can only use a certificate, and an existing one keeps its password.
    pub(crate) password: Option<Password>,
    pub(crate) roles: BTreeSet<String>,
}

impl Auth {
    pub(super) fn has_sealed(&self) -> bool {
        self.users.values().any(|user| user.password == Some(Password::Sealed))
    }

    pub(super) fn sealed(&self) -> Self {
        let mut sealed = self.clone();
        sealed.users.values_mut().filter_map(|user| user.password.as_mut()).for_each(|it| *it = Password::Sealed);
        sealed
    }
}

impl super::model::Cluster {
    /// Returns the users whose declared password this machine does not have.
    pub(crate) fn absent_passwords(&self) -> impl Iterator<Item = (&str, &Absent)> {
        self.auth.iter().flat_map(|auth| &auth.users).filter_map(|(name, user)| match &user.password {
            Some(Password::Absent(absent)) => Some((name.as_str(), absent)),
            _ => None,
        })
    }

    /// The password that the spec gives a user, in the `auth` block or else in the `client` block.
    pub(crate) fn password_of(&self, user: &str) -> Option<&str> {
        let own = self.client.login.as_ref().filter(|login| login.user == user).map(|login| &login.password);
        match self.auth.as_ref().and_then(|auth| auth.users.get(user)?.password.as_ref()).or(own)? {
            Password::Inline(password) => Some(password),
            Password::Absent(_) | Password::Sealed => None,
        }
    }
}
