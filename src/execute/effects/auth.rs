//! Changes users and roles.

use crate::etcd::{AuthRequest, EtcdAdmin, EtcdError};
use crate::execute::effects::{Performer, done};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::journal::{Detail, EffectResult};
use crate::plan::model::{AuthAction, AuthChange};
use crate::spec::auth::ROOT;
use crate::spec::model::Cluster;
use crate::units::fix;

pub(super) async fn change(performer: &Performer<'_>, action: &AuthAction) -> Performed {
    let cluster = performer.world.cluster;
    let client = performer.world.member(&action.through)?.client;
    let accounts = client.accounts().await?;
    if action.before.is_some_and(|digest| digest != accounts.digest()) {
        let reason = "the users or roles have changed since the plan was made".to_owned();
        return Ok(EffectResult::refusal(reason, vec![fix!("find out who changed them")]));
    }
    for change in &action.changes {
        let request = match change {
            AuthChange::AddRole { role } => AuthRequest::AddRole(role),
            AuthChange::GrantPermission { role, permission } => AuthRequest::GrantPermission { role, permission },
            AuthChange::AddUser { user, .. } => AuthRequest::AddUser { user, password: cluster.password_of(user) },
            AuthChange::SetPassword { user, roles } => {
                set_password(cluster, client, user, roles, accounts.is_enabled).await?;
                continue;
            }
            AuthChange::GrantRole { user, role } => AuthRequest::GrantRole { user, role },
            AuthChange::RevokeRole { user, role } => AuthRequest::RevokeRole { user, role },
            AuthChange::RevokePermission { role, permission } => {
                AuthRequest::RevokePermission { role, keys: &permission.keys }
            }
            AuthChange::DeleteUser { user } => AuthRequest::DeleteUser(user),
            AuthChange::DeleteRole { role } => AuthRequest::DeleteRole(role),
            AuthChange::Enable => AuthRequest::Enable,
            AuthChange::Disable => AuthRequest::Disable,
        };
        client.change_accounts(request).await?;
    }
    // Only the root role may read them, so this shows that quorate is not locked out.
    client.accounts().await?;
    Ok(done(Detail::Nothing))
}

/// etcd accepts a new password for a user that was created without one, and then ignores it. Only a login shows that, so the user is
/// always created again while authentication is disabled.
async fn set_password(
    cluster: &Cluster,
    client: &dyn EtcdAdmin,
    user: &str,
    roles: &std::collections::BTreeSet<String>,
    is_enabled: bool,
) -> Result<(), ExecuteError> {
    let unusable = || ExecuteError::NoPassword { user: user.to_owned() };
    let password = cluster.password_of(user).ok_or_else(unusable)?;
    if is_enabled {
        match client.change_accounts(AuthRequest::ChangePassword { user, password }).await {
            // Newer releases refuse it for such a user.
            Err(EtcdError::Refused { said, .. }) if said.contains("no password") => {}
            changed => changed?,
        }
        if client.accepts_password(user, password).await? {
            return Ok(());
        }
        if user == ROOT || roles.contains(ROOT) && cluster.client.login.as_ref().is_none_or(|login| login.user == user)
        {
            return Err(unusable());
        }
    }
    client.change_accounts(AuthRequest::DeleteUser(user)).await?;
    client.change_accounts(AuthRequest::AddUser { user, password: Some(password) }).await?;
    for role in roles {
        client.change_accounts(AuthRequest::GrantRole { user, role }).await?;
    }
    Ok(())
}
