//! Records the checks of the whole cluster.

use crate::diff::{Aspect, Diff, auth};
use crate::drift::judge::Judge;
use crate::drift::{Check, Input};
use crate::facts::clocks::ClockSkew;
use crate::facts::inventory::{EtcdFacts, Inventory};
use crate::facts::survey::Survey;
use crate::health::cluster::{self, describe_each, require_all_visible, require_serving_member};
use crate::health::{Judged, NotMade, elections, identity, one};
use crate::knowledge::Feature;
use crate::spec::capabilities::MemberAccess;
use crate::spec::model::Toggle;
use crate::units::{Minor, Problem, Version};

pub fn check(input: &Input<'_>, survey: &Survey<'_>, judge: &mut Judge) {
    let mut record = |check, judged| judge.record(check, None, judged);
    if let Some(found) = input.inventory.identity.as_deref() {
        let judged = match identity::checks::fork(found) {
            Some(fork) => Ok(vec![fork]),
            None => identity::checks::identity(input.cluster, survey, found),
        };
        record(Check::ClusterIdentity, judged);
        record(Check::DataKept, identity::checks::data_kept(found));
    }
    record(Check::ClusterCreated, cluster::created(input.inventory, survey));
    for check in Check::ALL {
        let judged = match check {
            Check::LeaderStable => Some(elections::leader_stable(survey, input.inventory.time_on_hosts(input.now))),
            _ => check.definition().judge_cluster(survey),
        };
        if let Some(judged) = judged {
            record(check, judged);
        }
    }
    record(Check::ClusterVersionFollows, cluster_version(survey));
    if input.policy.compare_hashes == Toggle::On || input.policy.compare_harmlessly == Toggle::On {
        record(Check::DataEqual, data_equal(input, survey));
    }
}

fn data_equal(input: &Input<'_>, survey: &Survey<'_>) -> Judged {
    let can_hash = |etcd: &EtcdFacts| input.knowledge.features(&etcd.server_version).has(Feature::HashKv);
    let is_hashed = input.policy.compare_hashes == Toggle::On
        || input.inventory.has_compared_snapshots
        || cluster::is_cheap_to_hash(input.inventory);
    if survey.serving().any(|(_, etcd)| !can_hash(etcd) || etcd.is_learner)
        && survey.by_hash().is_none_or(|groups| groups.len() < 2)
    {
        return Err(NotMade::not_applicable("learners and versions before 3.3 do not hash their data"));
    } else if !is_hashed {
        let why = "a database of this size is compared once a day by `drift`, if that can write to the state";
        return Err(NotMade::not_applicable(why));
    }
    cluster::data_equal(survey)
}

/// Checks the cluster version. It is skipped while members run different minor versions, because the cluster version
/// must then lag behind some of them.
fn cluster_version(survey: &Survey<'_>) -> Judged {
    require_serving_member(survey)?;
    let Some(minor) = survey.agreed(|etcd| etcd.server_version.minor()) else {
        return Err(NotMade::not_applicable("the members run different minor versions"));
    };
    if survey.serving().any(|(view, etcd)| view.access() == MemberAccess::EtcdApi && etcd.metrics.is_none()) {
        return Err(NotMade::unknown("only a member's HTTP port reports the cluster version"));
    }
    require_all_visible(survey)?;
    let reported_minor = |etcd: &EtcdFacts| etcd.cluster_version.as_ref().map(Version::minor);
    if survey.serving_in_cluster().all(|(_, etcd)| reported_minor(etcd) == Some(minor)) {
        return Ok(Vec::new());
    }
    let describe = |reported_minor: Option<Minor>| {
        reported_minor.map_or_else(|| "reports that it is not decided".to_owned(), |minor| format!("reports {minor}"))
    };
    let found = match survey.agreed(reported_minor) {
        Some(Some(minor)) => format!("all report {minor}"),
        _ => describe_each(survey, |etcd| describe(reported_minor(etcd))),
    };
    one(Some(Problem::new(format!("cluster version {minor}, which all members run"), found)))
}

/// Records whether the users and roles match the `auth` block.
pub fn check_auth(input: &Input<'_>, diff: &Diff, judge: &mut Judge) {
    let (cluster, Some(declared)) = (input.cluster, &input.cluster.auth) else { return };
    let as_declared = match (diff.judged(Aspect::Users, None), auth::untried_passwords(cluster)) {
        (Ok(problems), Some(why)) if problems.is_empty() => Err(NotMade::unknown(why)),
        (judged, _) => judged,
    };
    judge.record(Check::AuthAsDeclared, None, as_declared);
    let undeclared = auth::live(input.inventory).map(|live| {
        let auth::Undeclared { users, roles } = auth::undeclared(cluster, declared, live);
        let users = users.iter().map(|user| format!("user {user:?}"));
        let all = users.chain(roles.iter().map(|role| format!("role {role:?}")));
        all.map(|account| {
            Problem::new("only the declared users and roles exist", format!("there is a {account}")).about(account)
        })
        .collect()
    });
    judge.record(Check::AuthUndeclared, None, undeclared);
}

/// Compares the clocks. The controller is no part of the cluster, so its own skew is only returned as advice.
pub(super) fn check_clocks(inventory: &Inventory, judge: &mut Judge) -> Vec<Problem> {
    let (of_hosts, of_controller): (Vec<_>, Vec<_>) =
        inventory.clock_skews().into_iter().partition(|skew| skew.member.is_some());
    let judged = match inventory.clock_offsets().next() {
        Some(_) => Ok(of_hosts.iter().map(skew_problem).collect()),
        None => Err(NotMade::not_applicable("no host has reported its time")),
    };
    judge.record(Check::Clocks, None, judged);
    of_controller.iter().map(skew_problem).collect()
}

fn skew_problem(skew: &ClockSkew) -> Problem {
    let problem = Problem::new("the clocks agree within a minute", skew.to_string());
    match &skew.member {
        Some(member) => problem.about(member.as_str()),
        None => problem,
    }
}
