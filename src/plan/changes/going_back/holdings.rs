//! Decides how older data gets what clients hold today: their leases and their logins. What cannot be carried over is a decision.

use std::collections::BTreeSet;

use crate::facts::inventory::MemberView;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::health::traces::is_emptied;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::{Carry, Replacement, RestoreChoices};
use crate::plan::preconditions::data_swap::{self, Notes};
use crate::plan::preconditions::preparation::backup;
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::{Problem, Revision, Timestamp, fix, listed};

/// What is known about the data that a cluster goes back to.
pub(in crate::plan) struct OlderData {
    pub current_at: Timestamp,
    pub revision: Option<Revision>,
    /// It or today's cluster has leases.
    pub has_leases: bool,
    pub has_authentication: bool,
    /// Why it cannot be edited.
    pub obstacle: Option<String>,
}

pub(in crate::plan) fn carry(
    input: &Input<'_>,
    older: &OlderData,
    choices: RestoreChoices,
    findings: &mut Findings,
) -> Option<Box<Carry>> {
    let survey = Survey::from_inventory(input.inventory);
    let uses_authentication = uses_authentication(input.cluster, &survey);
    let keeps_users = !choices.restores_users;
    let why_not_users = older.obstacle.clone().or_else(|| why_users_are_unknown(input, &survey, older));
    if let Some(why) = &why_not_users
        && keeps_users
        && (uses_authentication || older.has_authentication)
    {
        ask_about_users(input.cluster, why, findings);
    }
    if let Some(why) = &older.obstacle {
        if older.has_leases && !choices.restores_leases {
            ask_about_locks(why, findings);
        }
        return None;
    }
    let source = backup::source(&survey).filter(|_| survey.infer_quorum() == Some(true));
    let carry = Carry {
        leases: !choices.restores_leases,
        users: keeps_users && why_not_users.is_none(),
        leases_are_in_files: source.is_none() && has_files_of_quorum(input, &survey),
        source: source.map(|member| member.view.name.clone()),
        undone_by: undone_by(input),
        uses_authentication,
        data_of: older.current_at,
    };
    (carry.leases || carry.users).then(|| Box::new(carry))
}

/// An interrupted run may have moved some of them aside.
fn has_files_of_quorum(input: &Input<'_>, survey: &Survey<'_>) -> bool {
    let has_database = |member: &&SurveyedMember<'_>| {
        member.view.data_dir().is_some_and(|data| data.db_size.is_some()) && !is_emptied(input.inventory, member)
    };
    data_swap::notes(input.inventory) != Notes::None
        || survey.members.iter().filter(has_database).count() >= survey.quorum()
}

pub(in crate::plan) fn undone_by(input: &Input<'_>) -> BTreeSet<String> {
    let Notes::One(note) = data_swap::notes(input.inventory) else { return BTreeSet::new() };
    let each = input.inventory.members.iter().filter_map(MemberView::data_dir);
    each.flat_map(|data| note.undone_by(data)).cloned().collect()
}

/// Returns the choices of a run that finishes `note`. Some members may have the result of the first run's.
pub(in crate::plan) fn resumed_choices(
    note: &Replacement,
    asked: RestoreChoices,
    findings: &mut Findings,
) -> RestoreChoices {
    let added = RestoreChoices {
        restores_leases: asked.restores_leases && !note.restores_leases,
        restores_users: asked.restores_users && !note.restores_users,
        ..RestoreChoices::default()
    };
    if added != RestoreChoices::default() {
        findings.rule(PlanRule::ReplacementUnderWay).refuse(
            Problem::observed(format!("run {} was started without {}", note.run_label(), listed(added.options())))
                .expected("all members must get the same leases and users")
                .fix(fix!("finish it with ", note.invocation())),
        );
    }
    RestoreChoices { restores_leases: note.restores_leases, restores_users: note.restores_users, ..asked }
}

pub(in crate::plan) fn uses_authentication(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    cluster.auth.as_ref().is_some_and(|auth| auth.enabled)
        || survey.is_authentication_on()
        || (cluster.client.login.is_some() && !survey.any_serving())
}

fn why_users_are_unknown(input: &Input<'_>, survey: &Survey<'_>, older: &OlderData) -> Option<String> {
    if !input.inventory.members.iter().any(MemberView::has_data) {
        return Some("no member has data".to_owned());
    }
    let live = survey.serving().filter_map(|(_, etcd)| etcd.revision).max();
    let is_behind = live.zip(older.revision).is_some_and(|(live, older)| live < older);
    (is_behind && !survey.is_authentication_on()).then(|| "the cluster is behind that data".to_owned())
}

fn ask_about_users(cluster: &Cluster, why: &str, findings: &mut Findings) {
    let cure = match cluster.auth {
        Some(_) => fix!("Quorate sets the declared ones once the members serve, and leaves any others"),
        None => fix!("Repeat the later changes right afterwards"),
    };
    let text = format!(
        "the users and roles go back with the data, because {why}. Deleted users, old passwords and revoked permissions \
         work again, and if authentication was off then, every client can read and write all keys"
    );
    findings.rule(PlanRule::UsersGoBack).warn(Problem::observed(text).fix(cure));
}

/// Pausing Patroni does not help, because that switch is a key too.
pub(super) fn ask_about_locks(why: &str, findings: &mut Findings) {
    let text = format!(
        "the leases and their keys go back with the data, because {why}. A lock that has changed hands since returns to \
         its former holder"
    );
    let fix = "Stop the clients that could take one back, such as Patroni on the replicas, until today's holders have theirs again";
    findings.rule(PlanRule::LocksGoBack).warn(Problem::observed(text).fix(fix));
}
