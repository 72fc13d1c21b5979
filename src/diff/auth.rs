//! Compares the users and roles of a cluster with the `auth` block.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::erased::CollectMap as _;
use crate::facts::auth::AuthFacts;
use crate::facts::inventory::{Inventory, Observed};
use crate::health::{Judged, NotMade};
use crate::spec::auth::{Auth, ROOT};
use crate::spec::model::Cluster;
use crate::units::{Permission, Problem};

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

/// Returns the users and roles, if they were read.
pub(crate) fn live(inventory: &Inventory) -> Result<&AuthFacts, NotMade> {
    match &inventory.auth {
        Some(Observed::Known(live)) => Ok(live),
        unknown => Err(NotMade::unknown(unknown.as_ref().and_then(Observed::why).unwrap_or("the users were not read"))),
    }
}

pub(super) fn compare(cluster: &Cluster, inventory: &Inventory) -> Judged {
    let auth = cluster.auth.as_ref().ok_or_else(|| NotMade::not_applicable("the spec has no `auth` block"))?;
    let live = live(inventory)?;
    let is_known = |change: &AuthChange| live.accounts.is_enabled || !matches!(change, AuthChange::SetPassword { .. });
    let problem = |change| Problem::new("the `auth` block", format!("an apply would {change}")).about(change);
    Ok(changes(cluster, auth, live).into_iter().filter(is_known).map(problem).collect())
}

/// Returns why some of the declared passwords were not compared.
pub(crate) fn untried_passwords(cluster: &Cluster) -> Option<String> {
    let reason = |(user, absent)| format!("the password of user {user:?} was not tried, because {absent}");
    let reasons: Vec<String> = cluster.absent_passwords().map(reason).collect();
    (!reasons.is_empty()).then(|| reasons.join("; "))
}

/// Returns each user's roles. The `client` block's user, and the user root that etcd requires, have the root role and keep their
/// others unless they are declared.
pub(super) fn wanted_users(cluster: &Cluster, auth: &Auth, live: &AuthFacts) -> BTreeMap<String, BTreeSet<String>> {
    let mut users: BTreeMap<_, _> =
        auth.users.iter().map(|(name, user)| (name.clone(), user.roles.clone())).collect_map();
    let own = cluster.client.login.iter().map(|login| login.user.as_str());
    for name in own.chain(auth.enabled.then_some(ROOT)) {
        let kept =
            || live.accounts.users.get(name).into_iter().flatten().filter(|role| !auth.absent_roles.contains(*role));
        users.entry(name.to_owned()).or_insert_with(|| kept().cloned().collect()).insert(ROOT.to_owned());
    }
    users
}

/// Returns the changes in their order: grants, revocations, and the switch. Nothing is set to the value that it has, because every
/// change ends all JWT sessions.
pub(crate) fn changes(cluster: &Cluster, auth: &Auth, live: &AuthFacts) -> Vec<AuthChange> {
    let accounts = &live.accounts;
    let enables = auth.enabled && !accounts.is_enabled;
    let mut grants = Vec::new();
    let mut revocations = Vec::new();
    if enables && !accounts.roles.contains_key(ROOT) && !auth.roles.contains_key(ROOT) {
        grants.push(AuthChange::AddRole { role: ROOT.to_owned() });
    }
    for (role, wanted) in &auth.roles {
        let has = accounts.roles.get(role);
        grants.extend(has.is_none().then(|| AuthChange::AddRole { role: role.clone() }));
        // etcd reports a permission for the root role that nobody has granted.
        if role != ROOT {
            permissions(role, has.unwrap_or(&BTreeSet::new()), wanted, &mut grants, &mut revocations);
        }
    }
    for (user, wanted) in wanted_users(cluster, auth, live) {
        let has = accounts.users.get(&user);
        let is_absent = cluster.absent_passwords().any(|(name, _)| name == user);
        let has_password = is_absent || cluster.password_of(&user).is_some();
        match has {
            None => grants.push(AuthChange::AddUser { user: user.clone(), has_password }),
            // A password cannot be tried while authentication is disabled.
            Some(roles) if live.wrong_passwords.contains(&user) || (enables && has_password) => {
                grants.push(AuthChange::SetPassword { user: user.clone(), roles: roles.clone() });
            }
            Some(_) => {}
        }
        let has = has.cloned().unwrap_or_default();
        grants.extend(
            wanted.difference(&has).map(|role| AuthChange::GrantRole { user: user.clone(), role: role.clone() }),
        );
        revocations.extend(
            has.difference(&wanted).map(|role| AuthChange::RevokeRole { user: user.clone(), role: role.clone() }),
        );
    }
    let users = auth.absent_users.iter().filter(|user| accounts.users.contains_key(*user));
    revocations.extend(users.map(|user| AuthChange::DeleteUser { user: user.clone() }));
    let roles = auth.absent_roles.iter().filter(|role| accounts.roles.contains_key(*role));
    revocations.extend(roles.map(|role| AuthChange::DeleteRole { role: role.clone() }));
    let switch =
        (auth.enabled != accounts.is_enabled).then_some(if enables { AuthChange::Enable } else { AuthChange::Disable });
    grants.into_iter().chain(revocations).chain(switch).collect()
}

fn permissions(
    role: &str,
    has: &BTreeSet<Permission>,
    wanted: &BTreeSet<Permission>,
    grants: &mut Vec<AuthChange>,
    revocations: &mut Vec<AuthChange>,
) {
    let grant =
        |permission: &Permission| AuthChange::GrantPermission { role: role.to_owned(), permission: permission.clone() };
    let revoke = |permission: &Permission| AuthChange::RevokePermission {
        role: role.to_owned(),
        permission: permission.clone(),
    };
    for permission in wanted {
        let same_start = || has.iter().chain(wanted).filter(|other| other.keys.key == permission.keys.key);
        let same_range: Vec<_> = has.iter().filter(|granted| granted.keys == permission.keys).collect();
        match same_range[..] {
            [] => grants.push(grant(permission)),
            [old] if old == permission => {}
            // A grant replaces the access to its range, unless another range starts at the same key.
            [_] if same_start().all(|other| other.keys == permission.keys) => match permission.access {
                crate::units::Access::ReadWrite => grants.push(grant(permission)),
                _ => revocations.push(grant(permission)),
            },
            [old, ..] => revocations.extend([revoke(old), grant(permission)]),
        }
    }
    let mut dropped: Vec<_> = has.iter().filter(|old| wanted.iter().all(|new| new.keys != old.keys)).collect();
    dropped.dedup_by_key(|permission| &permission.keys);
    revocations.extend(dropped.into_iter().map(revoke));
}

pub(crate) struct Undeclared<'f> {
    pub users: Vec<&'f String>,
    pub roles: Vec<&'f String>,
}

/// Returns the users and the roles that the spec says nothing about.
pub(crate) fn undeclared<'f>(cluster: &Cluster, auth: &Auth, live: &'f AuthFacts) -> Undeclared<'f> {
    let wanted = wanted_users(cluster, auth, live);
    let users =
        live.accounts.users.keys().filter(|user| !wanted.contains_key(*user) && !auth.absent_users.contains(*user));
    let roles =
        live.accounts.roles.keys().filter(|role| !auth.roles.contains_key(*role) && !auth.absent_roles.contains(*role));
    Undeclared {
        users: users.filter(|user| *user != ROOT).collect(),
        roles: roles.filter(|role| *role != ROOT).collect(),
    }
}
