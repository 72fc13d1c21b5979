//! Plans the changes to users and roles. Each follows from what etcd reports, so an interrupted run needs no record.

pub(crate) mod diff;
#[cfg(test)]
mod tests;

use crate::facts::auth::AuthFacts;
use crate::facts::inventory::Observed;
use crate::plan::checks::{disk_space, health};
use crate::plan::maintenance::wanted_releases;
use crate::plan::model::{AuthAction, AuthChange, Foreseen, Note, Rung};
use crate::plan::needs::{FOR_BACKUP, Gathered, Lookup, Need, Outcome, needs};
use crate::plan::prelude::*;
use crate::plan::steps::backup;
use crate::spec::auth::{Auth, ROOT};
use crate::spec::model::Password;

/// Whether users can be without a password, which the user root may need.
pub(crate) fn is_supported(version: &Version) -> bool {
    version.minor() >= Minor::new(3, 4)
}

/// Adds the changes of users to a plan of `apply`: as the whole plan if that has nothing else to do, and otherwise as its forecast.
pub(crate) fn after(mut plan: Plan, input: &Input<'_>, gathered: &Gathered) -> Outcome {
    let Some(auth) = &input.cluster.auth else { return Ok(plan) };
    gathered.require([Need::Lookup(Lookup::Auth)])?;
    let mut findings = Findings::default();
    let new = AuthFacts::default();
    let live = match &input.inventory.auth {
        _ if plan.kind.creates_cluster() => Some(&new),
        Some(Observed::Known(live)) => Some(live),
        unknown => {
            let why = unknown.as_ref().and_then(Observed::why).unwrap_or_default();
            refuse(
                PlanRule::AuthAsDeclared,
                format!("the users cannot be read: {why}"),
                "check the `client` block",
                &mut findings,
            );
            None
        }
    };
    let steps = live.map(|live| steps(input, auth, live, &mut findings)).unwrap_or_default();
    // A repair or an upgrade must not wait for the users.
    if !findings.refusals.is_empty() && !plan.is_empty() && !plan.kind.creates_cluster() {
        let note = |it: &Refusal| {
            Note::new(PlanRule::AuthAsDeclared, format!("no user changes in this run, because {}", it.seen))
        };
        plan.warnings.extend(findings.refusals.iter().map(note));
        return Ok(plan);
    }
    findings.stop_if_refused()?;
    if plan.is_empty() && !steps.is_empty() {
        findings.warnings.extend(plan.warnings);
        return with_backup(input, steps, findings, gathered);
    }
    if !steps.is_empty() && plan.goal() == &input.cluster.version {
        let (version, estimate) = (plan.goal().clone(), estimate::total(steps.iter()));
        let mut rung = [Rung::new(Some(version.minor()), version.minor(), steps)];
        crate::plan::draft::number_steps(&mut rung);
        let [rung] = rung;
        plan.later.push(Foreseen { from: version.clone(), to: version, rung, estimate });
        plan.warnings.extend(findings.warnings);
    }
    Ok(plan)
}

fn with_backup(input: &Input<'_>, changes: Vec<Step>, findings: Findings, gathered: &Gathered) -> Outcome {
    let (cluster, wanted) = (input.cluster, wanted_releases(input.inventory));
    gathered.require(needs(&wanted, if cluster.runtime.is_external() { &[] } else { FOR_BACKUP }))?;
    let plan = gathered.with_releases(input, &wanted, |input| {
        let (survey, mut findings, mut steps) = (Survey::from_inventory(input.inventory), findings, Vec::new());
        let version = survey.serving().map(|(_, etcd)| &etcd.server_version).min().unwrap_or(&cluster.version);
        health::all_authorized(&survey, &mut findings);
        backup::check(cluster, &survey, input.knowledge, &mut findings);
        if let Some(action) = backup::action(cluster, &survey, input.knowledge, version) {
            disk_space::check_controller(input, &survey, &action, &mut findings);
            let (duration, why) =
                (backup::estimate(&action, &survey), "the backup has the users and roles as they are");
            steps.extend(backup::stage_tool(cluster, &action));
            steps.push(Step::new(Action::Backup(action), why).takes(duration));
        }
        findings.stop_if_refused()?;
        steps.extend(changes);
        Ok::<_, Vec<Refusal>>(
            Draft::at(Kind::Auth, version)
                .steps(steps, Vec::new())
                .releases(input.releases)
                .finish(input, &survey, findings),
        )
    })??;
    gathered.pin_test_restore_releases(input, plan)
}

/// The switch is a step of its own, so that the journal shows whether it was reached.
fn steps(input: &Input<'_>, auth: &Auth, live: &AuthFacts, findings: &mut Findings) -> Vec<Step> {
    let (cluster, survey) = (input.cluster, Survey::from_inventory(input.inventory));
    check(cluster, auth, live, findings);
    let mut changes = diff::changes(cluster, auth, live);
    let switch = changes.pop_if(|change| matches!(change, AuthChange::Enable | AuthChange::Disable));
    match switch {
        Some(AuthChange::Enable) => {
            let text = "once authentication is enabled, clients without a user are cut off. To prepare them first, set enabled = false \
                        in the `auth` block";
            findings.rule(PlanRule::AuthAsDeclared).warn(text);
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
        let action = Action::Auth(AuthAction { through: through.clone(), before: before.take(), changes });
        Step::new(action, why).before(gates.clone()).after(gates.clone()).undo(Undo::RestoreBackup)
    };
    parts.into_iter().filter(|(changes, _)| !changes.is_empty()).map(step).collect()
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
            lockout(
                format!("{:?} is declared absent, but is the `client` block's user", login.user),
                "connect as another user first",
            );
        }
        Some(login) => {
            let declared: Option<&Password> = auth.users.get(&login.user).and_then(|user| user.password.as_ref());
            if declared.is_some_and(|password| *password != login.password) {
                let seen = format!("the `auth` and `client` blocks give {:?} different passwords", login.user);
                lockout(seen, "to change that password, connect as another user with the root role");
            }
        }
        None if auth.enabled && !live.accounts.is_enabled => {
            lockout(
                "authentication would be enabled, but quorate has no user".to_owned(),
                "set `user` and `password` in the `client` block",
            );
        }
        None => {
            let loses_root = |name: &&String| {
                auth.absent_users.contains(*name) || auth.users.get(*name).is_some_and(|it| !it.roles.contains(ROOT))
            };
            for name in live
                .certificate_users
                .iter()
                .filter(|name| live.accounts.is_enabled && *name != ROOT)
                .filter(loses_root)
            {
                lockout(
                    format!("quorate's certificate is for {name:?}, who would lose the root role"),
                    "keep that user, with the role \"root\"",
                );
            }
        }
    }
}

fn refuse(rule: PlanRule, observed: String, hint: &str, findings: &mut Findings) {
    let expected = match rule {
        PlanRule::AuthLockout => "quorate must keep the root role",
        _ => "the users and roles must become as declared",
    };
    findings.rule(rule).refuse(Finding { observed, expected, hint });
}
