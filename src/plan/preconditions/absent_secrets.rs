//! Refuses a run that needs a secret which this machine does not have. Its plan can be made without.

use crate::plan::model::{AuthChange, ClusterOp, ClusterPart, Fate, Kind, Plan, Refusal, StageSubject};
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::{Absent, Problem};

pub(crate) fn check(cluster: &Cluster, plan: &Plan) -> Result<(), Vec<Refusal>> {
    if let Some(absent) = cluster.certificates.as_ref().and_then(|policy| policy.absent_key())
        && signs(plan)
    {
        return Err(of_ca_key(absent));
    }
    if let Some((user, absent)) = cluster.absent_passwords().find(|(user, _)| may_set_password(plan, user)) {
        let observed = format!("this run may have to set the password of user {user:?}, but {absent}");
        let problem = Problem::new("the users and roles must become as declared", observed)
            .fix("provide it, or remove that user's `password` from the spec, which leaves any password as it is");
        return Err(PlanRule::AuthAsDeclared.refusal(problem));
    }
    Ok(())
}

pub(crate) fn of_ca_key(absent: &Absent) -> Vec<Refusal> {
    let observed = format!("signing certificates needs ca_key, but {absent}");
    let problem = Problem::new("certificates are issued only with the CA's key", observed);
    PlanRule::CaUsable.refusal(problem.fix("provide it, or run the command on a machine that has it"))
}

fn signs(plan: &Plan) -> bool {
    let is_about_certificates = |subject| matches!(subject, StageSubject::Certificates | StageSubject::ClientTls);
    plan.kind.changes_certificates()
        || plan.creates_members()
        || plan.certifies()
        || plan.later_stages().any(|(subject, _)| is_about_certificates(subject))
}

fn may_set_password(plan: &Plan, name: &str) -> bool {
    let changes = plan.cluster_ops().flat_map(|operation| match operation {
        ClusterOp::Auth(action) => action.changes.as_slice(),
        _ => &[],
    });
    let mut users = changes.filter_map(|change| match change {
        AuthChange::AddUser { user, .. } | AuthChange::SetPassword { user, .. } => Some(user),
        _ => None,
    });
    // The plans that follow do not exist yet. A recovery does not wait for them, because its users are nearly always today's.
    let is_followed_by_users = plan.kind == Kind::Create
        || plan.later_stages().any(|(subject, _)| subject == StageSubject::Users)
        || (plan.fate_of(ClusterPart::Users) == Fate::AsDeclared && !plan.kind.recovers());
    is_followed_by_users || users.any(|user| user == name)
}
