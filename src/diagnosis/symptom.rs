//! Links the findings of checks to the causes that explain them.

use super::Cause;
use super::CauseKind;
use crate::plan::model::Refusal;
use crate::plan::rules::PlanRule;
use crate::units::MemberName;

/// What a failed check shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Symptom {
    HostDown,
    /// A running member cannot be queried, or denies a request.
    NoAccess,
    /// A member does not serve.
    Down,
    DiskSpace,
    /// There is no leader, or a member reports that it is unhealthy.
    NoQuorum,
    OtherCluster,
    NoCluster,
    Unstarted,
    Learner,
    Undeclared,
    Certificate,
    BrokenLink,
    Elections,
    Alarm,
    Quota,
    DataDiffers,
    DataSwap,
    Versions,
    WrongCluster,
    DataLost,
    StaleVoters,
}

/// Returns the cause of a symptom of one member, or of the whole cluster.
pub(crate) fn cause_of<'c>(causes: &'c [Cause], symptom: Symptom, member: Option<&MemberName>) -> Option<&'c Cause> {
    let is_at_fault = |cause: &Cause| member.is_some_and(|name| cause.members.contains(name));
    let is_own = |cause: &&Cause| match symptom {
        Symptom::NoQuorum => is_at_fault(cause),
        _ => cause.kind.explains(symptom) && (member.is_none() || is_at_fault(cause)),
    };
    let follows = matches!(symptom, Symptom::NoQuorum | Symptom::Down);
    causes.iter().find(is_own).or_else(|| causes.iter().find(|cause| follows && cause.affects_others))
}

/// Replaces the hints of the refusals that a cause explains.
pub(crate) fn advise_refusals(causes: &[Cause], refusals: &mut [Refusal]) {
    for refusal in refusals {
        let symptom = PlanRule::from_name(&refusal.rule).and_then(symptom_of);
        let cause = symptom.and_then(|symptom| cause_of(causes, symptom, refusal.member.as_ref()));
        // A member that waits for stopped ones to give it a quorum has nothing of its own to repair.
        let is_awaited = |cause: &Cause| cause.kind == CauseKind::Stopped && refusal.is(PlanRule::MemberAnswers);
        // The hint of a backup also says how to save the data of a cluster that another tool runs.
        let cause =
            cause.filter(|cause| !(cause.kind == CauseKind::Unreachable && refusal.is(PlanRule::BackupThroughQuorum)));
        if let Some(cause) = cause.filter(|cause| !is_planned(cause) || is_awaited(cause)) {
            refusal.fix = cause.hint();
        }
    }
}

/// Whether `apply` cures it unaided. Its refusal then says what stands in the way.
fn is_planned(cause: &Cause) -> bool {
    use CauseKind::NotAdded;
    use CauseKind::NotCreated;
    use CauseKind::NotRemoved;
    use CauseKind::Stopped;
    use CauseKind::UnfinishedRun;
    matches!(cause.kind, NotAdded | NotCreated | NotRemoved | Stopped | UnfinishedRun)
}

fn symptom_of(rule: PlanRule) -> Option<Symptom> {
    use PlanRule as Rule;
    Some(match rule {
        Rule::HostReachable => Symptom::HostDown,
        Rule::MemberFound | Rule::MemberHasData | Rule::MemberAnswers | Rule::MemberListed | Rule::LogThere => {
            Symptom::Down
        }
        Rule::OneLeader | Rule::MembersHealthy | Rule::MembershipQuorum | Rule::ClusterAnswers => Symptom::NoQuorum,
        Rule::BackupThroughQuorum | Rule::MemberReplicates => Symptom::NoQuorum,
        Rule::RaftVoters => Symptom::StaleVoters,
        Rule::OneCluster | Rule::DataOfOneCluster => Symptom::OtherCluster,
        Rule::ClusterIdentity => Symptom::WrongCluster,
        Rule::DataKept => Symptom::DataLost,
        Rule::CreatedOnce => Symptom::NoCluster,
        Rule::MemberStarted => Symptom::Unstarted,
        Rule::NoLearner => Symptom::Learner,
        Rule::PeerLinks => Symptom::BrokenLink,
        Rule::NoAlarm => Symptom::Alarm,
        Rule::QuotaRoom => Symptom::Quota,
        Rule::DataEqual => Symptom::DataDiffers,
        _ => return None,
    })
}
