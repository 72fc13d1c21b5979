//! Plans the changes to users and roles. Each follows from what etcd reports, so an interrupted run needs no record.

#[cfg(test)]
mod tests;

use crate::diff::{auth as diff, tls};
use crate::facts::auth::AuthFacts;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::NotMade;
use crate::plan::base::draft::{Draft, Projected};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::changes::maintenance::wanted_releases;
use crate::plan::model::{AuthAction, AuthChange, ClusterOp, Gate, Kind, Plan, Refusal, Step, Undo};
use crate::plan::preconditions::checks::{gateway, health};
use crate::plan::preconditions::needs::{FOR_BACKUP, Gathered, PlanResult, needs};
use crate::plan::rules::PlanRule;
use crate::plan::steps::backup;
use crate::spec::auth::{Auth, ROOT};
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::Cluster;
use crate::units::{MemberName, Minor, Problem, Version};

const AS_DECLARED: &str = "the users and roles must become as declared";

/// Whether users can be without a password, which the user root may need.
pub(crate) fn is_supported(version: &Version) -> bool {
    version.minor() >= Minor::new(3, 4)
}

/// Returns the plan and the users that it leaves, or `None` if they are as declared.
pub(in crate::plan) fn decide(input: &Input<'_>, gathered: &Gathered) -> PlanResult<Option<Projected<AuthFacts>>> {
    let Some(auth) = &input.cluster.auth else { return Ok(None) };
    let mut findings = Findings::default();
    let live = live_users(input)?;
    let steps = steps(input, auth, live, &mut findings);
    findings.stop_if_refused()?;
    if steps.is_empty() {
        return Ok(None);
    }
    let mut after = live.clone();
    diff::changes(input.cluster, auth, live).into_iter().for_each(|change| project(change, &mut after));
    Ok(Some(Projected { plan: with_backup(input, steps, findings, gathered)?, after }))
}

/// Like [`decide`], for data that has just come from a backup or a copy. Its old users must not wait for another backup.
pub(in crate::plan) fn plan_without_backup(input: &Input<'_>) -> Result<Option<Plan>, Vec<Refusal>> {
    let Some(auth) = &input.cluster.auth else { return Ok(None) };
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    let steps = steps(input, auth, live_users(input)?, &mut findings);
    findings.stop_if_refused()?;
    if steps.is_empty() {
        return Ok(None);
    }
    let version = survey.oldest_running().unwrap_or(&input.cluster.version);
    Ok(Some(Draft::at(Kind::Auth, version).steps(steps, Vec::new()).finish(input, &survey, findings)))
}

fn live_users<'a>(input: &Input<'a>) -> Result<&'a AuthFacts, Vec<Refusal>> {
    diff::live(input.inventory).map_err(|(NotMade::Unknown(why) | NotMade::NotApplicable(why))| {
        let observed = format!("the users cannot be read: {why}");
        PlanRule::AuthAsDeclared.refusal(Problem::new(AS_DECLARED, observed).fix("check the `client` block"))
    })
}

fn project(change: AuthChange, users: &mut AuthFacts) {
    let accounts = &mut users.accounts;
    match change {
        AuthChange::AddRole { role } => {
            accounts.roles.entry(role).or_default();
        }
        AuthChange::GrantPermission { role, permission } => {
            let permissions = accounts.roles.entry(role).or_default();
            permissions.retain(|old| old.keys != permission.keys);
            permissions.insert(permission);
        }
        AuthChange::RevokePermission { role, permission } => {
            accounts.roles.entry(role).or_default().retain(|old| old.keys != permission.keys);
        }
        AuthChange::AddUser { user, .. } => {
            accounts.users.entry(user).or_default();
        }
        AuthChange::SetPassword { user, .. } => {
            users.wrong_passwords.remove(&user);
        }
        AuthChange::GrantRole { user, role } => {
            accounts.users.entry(user).or_default().insert(role);
        }
        AuthChange::RevokeRole { user, role } => {
            accounts.users.entry(user).or_default().remove(&role);
        }
        AuthChange::DeleteUser { user } => {
            accounts.users.remove(&user);
        }
        AuthChange::DeleteRole { role } => {
            accounts.roles.remove(&role);
            accounts.users.values_mut().for_each(|roles| roles.retain(|own| *own != role));
        }
        AuthChange::Enable => accounts.is_enabled = true,
        AuthChange::Disable => accounts.is_enabled = false,
    }
}

fn with_backup(input: &Input<'_>, changes: Vec<Step>, findings: Findings, gathered: &Gathered) -> PlanResult {
    let cluster = input.cluster;
    let wanted = wanted_releases(input.inventory);
    gathered
        .require(needs(&wanted, if input.inventory.access() == MemberAccess::EtcdApi { &[] } else { FOR_BACKUP }))?;
    let plan = gathered.with_releases(input, &wanted, |input| {
        let survey = Survey::from_inventory(input.inventory);
        let mut findings = findings;
        let mut steps = Vec::new();
        let version = survey.oldest_running().unwrap_or(&cluster.version);
        health::all_authorized(&survey, &mut findings);
        if let Some(action) = backup::checked_action(input, &survey, version, &mut findings) {
            steps.extend(backup::stage_tool(cluster, &action));
            steps.push(backup::step(action, &survey, "the backup has the users and roles as they are"));
        }
        findings.stop_if_refused()?;
        steps.extend(changes);
        let draft = Draft::at(Kind::Auth, version).steps(steps, Vec::new()).releases(input.releases);
        Ok::<_, Vec<Refusal>>(draft.finish(input, &survey, findings))
    })??;
    gathered.pin_test_restore_releases(input, plan)
}

/// The switch is a step of its own, so that the journal shows whether it was reached.
fn steps(input: &Input<'_>, auth: &Auth, live: &AuthFacts, findings: &mut Findings) -> Vec<Step> {
    let cluster = input.cluster;
    let survey = Survey::from_inventory(input.inventory);
    check(cluster, auth, live, findings);
    let mut changes = diff::changes(cluster, auth, live);
    if changes_own_password(cluster, &changes) {
        let text = "quorate's own password changes. It works with both until you put the new one in the `client` block";
        findings.rule(PlanRule::AuthAsDeclared).warn(text);
    }
    let switch = changes.pop_if(|change| matches!(change, AuthChange::Enable | AuthChange::Disable));
    match switch {
        // A cluster that has yet to be created has no clients.
        Some(AuthChange::Enable) if !survey.any_serving() => {}
        Some(AuthChange::Enable) => {
            let text = "once authentication is enabled, clients without a user are cut off. To prepare them first, set enabled = false \
                        in the `auth` block";
            let rule = if survey.watch_streams() > 0 { PlanRule::ClientsLockedOut } else { PlanRule::AuthAsDeclared };
            findings.rule(rule).warn(text);
            if checks_certificates(cluster, &survey) {
                findings.warnings.push(gateway::warning());
            }
        }
        Some(_) => findings
            .rule(PlanRule::AuthAsDeclared)
            .warn("without authentication, every client can read and write all keys"),
        None => {}
    }
    let voters: Vec<MemberName> = survey.serving_voters().map(|(view, _)| view.name.clone()).collect();
    let Some(through) = voters.first().or(cluster.members.first().map(|member| &member.name)) else {
        return Vec::new();
    };
    // Behind one endpoint, the leader may be out of sight.
    let is_visible = !survey.members.iter().any(SurveyedMember::is_behind_endpoint);
    let gates = Vec::from_iter(
        is_visible.then(|| Gate::Serving { members: voters.clone(), within: cluster.rollout.gate_timeout }),
    );
    let mut before = Some(live.accounts.digest());
    let parts =
        [(changes, "rights are granted before others are revoked"), (Vec::from_iter(switch), "all users are in place")];
    let step = |(changes, why)| {
        let action = ClusterOp::Auth(AuthAction { through: through.clone(), before: before.take(), changes });
        Step::new(action, why).between(gates.clone()).undo(Undo::RestoreBackup)
    };
    parts.into_iter().filter(|(changes, _)| !changes.is_empty()).map(step).collect()
}

fn changes_own_password(cluster: &Cluster, changes: &[AuthChange]) -> bool {
    let Some((login, auth)) = cluster.client.login.as_ref().zip(cluster.auth.as_ref()) else { return false };
    let declared = auth.users.get(&login.user).and_then(|user| user.password.as_ref());
    let is_set = |change: &AuthChange| matches!(change, AuthChange::SetPassword { user, .. } if *user == login.user);
    declared.is_some_and(|declared| *declared != login.password) && changes.iter().any(is_set)
}

/// Whether the members have `client-cert-auth`. Without their options, an HTTPS URL shows that they may.
fn checks_certificates(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    let checks = |member: &SurveyedMember<'_>| match (member.facts(), member.etcd()) {
        (Some(facts), _) => tls::is_on(facts, "client-cert-auth"),
        (None, Some(etcd)) => {
            etcd.members.iter().flat_map(|entry| &entry.client_urls).any(|url| url.starts_with("https:"))
        }
        (None, None) => cluster.settings.get("client-cert-auth").is_some_and(|value| value != "false"),
    };
    survey.members.iter().any(checks)
}

fn check(cluster: &Cluster, auth: &Auth, live: &AuthFacts, findings: &mut Findings) {
    if !is_supported(&cluster.version) {
        let seen = format!("the spec declares users for etcd {}", cluster.version);
        refuse(PlanRule::AuthAsDeclared, seen, "upgrade to 3.4 or later, or remove the `auth` block", findings);
    }
    let exists =
        |role: &String| role == ROOT || auth.roles.contains_key(role) || live.accounts.roles.contains_key(role);
    for (name, user) in &auth.users {
        for role in user.roles.iter().filter(|role| !exists(role) || auth.absent_roles.contains(*role)) {
            let seen = format!("user {name:?} has the role {role:?}, which would not exist");
            refuse(PlanRule::AuthAsDeclared, seen, "declare that role, or remove it from `roles`", findings);
        }
    }
    let mut lockout = |seen: String, hint: &str| refuse(PlanRule::AuthLockout, seen, hint, findings);
    if auth.absent_roles.contains(ROOT)
        || ((auth.enabled || live.accounts.is_enabled) && auth.absent_users.contains(ROOT))
    {
        lockout("root is declared absent, but etcd requires that user and role".to_owned(), "remove that block");
    }
    match &cluster.client.login {
        Some(login) if auth.absent_users.contains(&login.user) => {
            let seen = format!("{:?} is declared absent, but is the `client` block's user", login.user);
            lockout(seen, "connect as another user first");
        }
        Some(_) => {}
        None if auth.enabled && !live.accounts.is_enabled => {
            let seen = "authentication would be enabled, but quorate has no user".to_owned();
            lockout(seen, "set `user` and `password` in the `client` block");
        }
        None => {
            let loses_root = |name: &&String| {
                auth.absent_users.contains(*name)
                    || auth.users.get(*name).is_some_and(|user| !user.roles.contains(ROOT))
            };
            let in_force = live.certificate_users.iter().filter(|name| live.accounts.is_enabled && *name != ROOT);
            for name in in_force.filter(loses_root) {
                let seen = format!("quorate's certificate is for {name:?}, who would lose the root role");
                lockout(seen, "keep that user, with the role \"root\"");
            }
        }
    }
}

fn refuse(rule: PlanRule, observed: String, hint: &str, findings: &mut Findings) {
    let expected = match rule {
        PlanRule::AuthLockout => "quorate must keep the root role",
        _ => AS_DECLARED,
    };
    findings.rule(rule).refuse(Problem::observed(observed).expected(expected).fix(hint));
}
