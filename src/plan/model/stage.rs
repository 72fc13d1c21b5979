//! What the stages of a plan change.

use serde::{Deserialize, Serialize};

use super::{Action, ClusterOp, Foreseen, Kind, Plan, Step};
use crate::units::Version;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum StageSubject {
    /// Stopped members are started.
    Start,
    Creation,
    Members,
    Certificates,
    /// Peer URLs in the member list are corrected.
    MemberList,
    Addresses,
    /// The members get certificates, and serve clients with both HTTP and HTTPS.
    ServeTls,
    PeerTls,
    /// HTTP is dropped for clients, or comes back.
    ClientTls,
    /// Options change, or a binary is repaired.
    Settings,
    Version,
    Tools,
    Users,
    /// The members' data or WAL moves.
    Data,
    /// Only the `client_urls` hooks run.
    Clients,
    Kubeadm,
    /// Units are enabled, or modes are corrected.
    Hosts,
}

impl StageSubject {
    /// Returns the subject of a rolling pass whose planner has not named one.
    fn of_steps<'a>(changes_version: bool, steps: impl Iterator<Item = &'a Step>) -> Self {
        let actions: Vec<&Action> = steps.map(|step| &step.action).collect();
        let only_starts = |action: &&Action| match action {
            Action::Member(action) => action.only_starts(),
            Action::Cluster(ClusterOp::StartTogether { .. } | ClusterOp::CompareData { .. })
            | Action::Finish { .. } => true,
            _ => false,
        };
        if changes_version {
            Self::Version
        } else if actions.iter().any(|action| matches!(action, Action::Cluster(ClusterOp::Auth(_)))) {
            Self::Users
        } else if actions.iter().all(only_starts) {
            Self::Start
        } else {
            Self::Settings
        }
    }
}

impl Plan {
    /// Returns what the first stage changes.
    pub(crate) fn subject(&self) -> StageSubject {
        let to = &self.summary.to;
        let changes_version = self.summary.from.as_ref() != Some(to)
            || self.basis.cluster_version.is_some_and(|minor| minor != to.minor())
            || self.steps().any(|step| matches!(step.action, Action::Cluster(ClusterOp::CancelDowngrade(_))));
        self.stages.first().copied().unwrap_or_else(|| match self.kind {
            Kind::Create => StageSubject::Creation,
            Kind::Membership => StageSubject::Members,
            Kind::Certificates => StageSubject::Certificates,
            Kind::Tools => StageSubject::Tools,
            Kind::RepairHosts => StageSubject::Hosts,
            Kind::MoveData => StageSubject::Data,
            Kind::NotifyClients => StageSubject::Clients,
            Kind::EditKubeadmConfig => StageSubject::Kubeadm,
            _ => StageSubject::of_steps(changes_version, self.steps()),
        })
    }

    /// A pass that keeps the version is planned as an upgrade to it. This gives the finished plan the kind that is true of it.
    pub(crate) fn name_its_kind(&mut self) {
        self.kind = match (self.kind, self.subject()) {
            (Kind::Upgrade, StageSubject::Settings) => Kind::Reconfigure,
            (Kind::Upgrade, StageSubject::Start) => Kind::Start,
            (kind, _) => kind,
        };
    }

    /// Returns the later stages with what each changes.
    pub(crate) fn later_stages(&self) -> impl Iterator<Item = (StageSubject, &Foreseen)> {
        self.later.iter().enumerate().map(|(index, later)| {
            let by_steps = || StageSubject::of_steps(later.from != later.to, later.rung.steps.iter());
            (self.stages.get(index + 1).copied().unwrap_or_else(by_steps), later)
        })
    }

    /// Whether the approval of this plan covers the first stage of `next`, which was planned after some of its stages had
    /// run. A forecast may have a stage that turns out to be needless, and a member may have stopped since.
    pub(crate) fn covers(&self, next: &Plan) -> bool {
        let is_at = |version: &Version| *version == next.summary.to;
        let has_version = is_at(&self.summary.to) || self.later.iter().any(|later| is_at(&later.to));
        let has = |wanted| self.subject() == wanted || self.later_stages().any(|(subject, _)| subject == wanted);
        let has_subject = match next.subject() {
            StageSubject::Start | StageSubject::Clients => true,
            StageSubject::Settings => has(StageSubject::Settings) || has(StageSubject::Version),
            subject => has(subject),
        };
        has_version && has_subject
    }
}
