//! Refuses a run that needs a secret which this machine does not have. Its plan can be made without.

use crate::plan::model::{Kind, Plan, Refusal, StageSubject};
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::{Absent, Problem};

const FIX: &str = "provide it, or run the command on a machine that has it";

pub(crate) fn check(cluster: &Cluster, plan: &Plan) -> Result<(), Vec<Refusal>> {
    if let Some(absent) = cluster.certificates.as_ref().and_then(|policy| policy.absent_key())
        && signs(plan)
    {
        return Err(of_ca_key(absent));
    }
    if let Some((user, absent)) = cluster.absent_passwords().next()
        && may_set_users(plan)
    {
        let observed = format!("this run may have to set the password of user {user:?}, but {absent}");
        let problem = Problem::new("the users and roles must become as declared", observed).fix(FIX);
        return Err(PlanRule::AuthAsDeclared.refusal(problem));
    }
    Ok(())
}

pub(crate) fn of_ca_key(absent: &Absent) -> Vec<Refusal> {
    let observed = format!("signing certificates needs ca_key, but {absent}");
    PlanRule::CaUsable.refusal(Problem::new("certificates are issued only with the CA's key", observed).fix(FIX))
}

fn signs(plan: &Plan) -> bool {
    let is_about_certificates = |subject| matches!(subject, StageSubject::Certificates | StageSubject::ClientTls);
    plan.kind.changes_certificates()
        || plan.creates_members()
        || plan.certifies()
        || plan.later_stages().any(|(subject, _)| is_about_certificates(subject))
}

/// A run that replaces the data is followed by one that sets the users, whose plan does not exist yet.
fn may_set_users(plan: &Plan) -> bool {
    matches!(plan.kind, Kind::Auth | Kind::Create | Kind::Restore | Kind::Rollback | Kind::Install)
        || plan.later_stages().any(|(subject, _)| subject == StageSubject::Users)
}
