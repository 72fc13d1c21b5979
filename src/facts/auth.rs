//! The users and roles of a cluster.

use std::collections::BTreeSet;

pub(crate) use crate::etcd::Accounts;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct AuthFacts {
    pub accounts: Accounts,
    /// The users that cannot log in with their declared password. Nobody can log in while authentication is disabled.
    pub wrong_passwords: BTreeSet<String>,
    /// The common names of the certificates with which quorate connects.
    pub certificate_users: BTreeSet<String>,
}
