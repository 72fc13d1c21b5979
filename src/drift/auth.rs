//! Compares the users and roles with the `auth` block.

use crate::drift::judge::Judge;
use crate::drift::{Check, Input};
use crate::facts::inventory::Observed;
use crate::health::{NotMade, Problem};
use crate::plan::auth::diff;
use crate::plan::model::AuthChange;

pub fn check(input: &Input<'_>, judge: &mut Judge) {
    let (cluster, Some(auth)) = (input.cluster, &input.cluster.auth) else { return };
    let live = match &input.inventory.auth {
        Some(Observed::Known(live)) => Ok(live),
        unknown => Err(NotMade::unknown(unknown.as_ref().and_then(Observed::why).unwrap_or("the users were not read"))),
    };
    let differences = live.clone().map(|live| {
        let is_known =
            |change: &AuthChange| live.accounts.is_enabled || !matches!(change, AuthChange::SetPassword { .. });
        let finding = |change| Problem::new("the `auth` block", format!("an apply would {change}")).about(change);
        diff::changes(cluster, auth, live).into_iter().filter(is_known).map(finding).collect()
    });
    judge.record(Check::AuthAsDeclared, None, differences);
    let undeclared = live.map(|live| {
        let (users, roles) = diff::undeclared(cluster, auth, live);
        let all =
            users.iter().map(|user| format!("user {user:?}")).chain(roles.iter().map(|role| format!("role {role:?}")));
        all.map(|it| Problem::new("only the declared users and roles exist", format!("there is a {it}")).about(it))
            .collect()
    });
    judge.record(Check::AuthUndeclared, None, undeclared);
}
