//! Compares the cluster's member list with the spec.

use super::cure::assignments;
use super::{Cause, CauseKind, Cure, CureStep, HostAction, SpecEdit};
use crate::erased::Order as _;
use crate::facts::inventory::ListedMember;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::urls::host_of;
use crate::spec::model::{Cluster, Member};
use crate::units::MemberName;

/// Returns the entry of a declared member.
pub(super) fn entry_of<'l>(
    cluster: &Cluster,
    member: &SurveyedMember<'_>,
    list: &'l [ListedMember],
) -> Option<&'l ListedMember> {
    let declared = cluster.members.iter().find(|declared| declared.name == member.view.name)?;
    member.entry_in(list).or_else(|| list.iter().find(|entry| declared.has_entry(cluster, entry)))
}

impl Member {
    /// An entry that never started has no name, so only its URL tells whose it is.
    fn has_entry(&self, cluster: &Cluster, entry: &ListedMember) -> bool {
        let is_derived = self.peer_url.is_none() && !cluster.runtime.is_managed();
        let is_own =
            |url: &String| cluster.is_peer_url_of(self, url) || (is_derived && host_of(url) == Some(&self.address));
        entry.name == self.name.as_str() || (entry.name.is_empty() && entry.peer_urls.iter().any(is_own))
    }
}

/// An entry that belongs to no member that is declared present.
pub(super) struct Stray<'a> {
    pub entry: &'a ListedMember,
    /// Its name in the spec, or the one to give it there.
    pub label: Option<MemberName>,
    is_absent: bool,
}

pub(super) fn strays<'a>(cluster: &Cluster, survey: &Survey<'_>, list: &'a [ListedMember]) -> Vec<Stray<'a>> {
    let declared: Vec<_> =
        survey.members.iter().filter_map(|member| Some(entry_of(cluster, member, list)?.id)).collect();
    let stray = |entry: &'a ListedMember| {
        let absent = cluster.absent.iter().find(|absent| absent.has_entry(cluster, entry));
        let own =
            if entry.name.is_empty() { format!("unstarted-{:.6}", entry.id.to_string()) } else { entry.name.clone() };
        Stray { entry, label: absent.map(|it| it.name.clone()).or(own.parse().ok()), is_absent: absent.is_some() }
    };
    let mut strays: Vec<Stray<'a>> = list.iter().filter(|entry| !declared.contains(&entry.id)).map(stray).collect();
    // `apply` is refused until the user has decided about those that have started.
    strays.order_by_key(|stray| !stray.has_started());
    strays
}

impl Stray<'_> {
    pub fn has_started(&self) -> bool {
        !self.entry.name.is_empty()
    }

    /// Returns the cause without its cures.
    pub fn cause(&self) -> Cause {
        let ListedMember { id, name, peer_urls, is_learner, .. } = self.entry;
        let (kind, subject) = match (self.has_started(), is_learner) {
            (true, _) if self.is_absent => (CauseKind::NotRemoved, name.clone()),
            (true, _) => (CauseKind::Undeclared, name.clone()),
            (false, true) => (CauseKind::LearnerNeverStarted, format!("member {id}")),
            (false, false) => (CauseKind::VoterNeverStarted, format!("member {id}")),
        };
        Cause::about(kind, &subject).evidence([format!("the member list has {id} at {}", peer_urls.join(", "))])
    }

    /// Returns the edit that declares it, if it needs one and can have one.
    pub fn declaration(&self, as_absent: bool) -> Option<CureStep> {
        if self.is_absent {
            return None;
        }
        let label = self.label.as_ref()?;
        let url = self.entry.peer_urls.first()?;
        let mut attributes = vec![("address", host_of(url)?), ("peer_url", url.as_str())];
        attributes.extend(as_absent.then_some(("state", "absent")));
        let text = format!("add a block member \"{label}\" with {}", assignments(&attributes));
        Some(CureStep::edit(SpecEdit::AddMember, Some(label), &attributes, text))
    }

    /// `apply` is the command that removes it while the cluster has quorum. It needs a block for each of `all` that
    /// never started.
    pub fn cures(&self, all: &[Self], apply: &CureStep) -> Vec<Cure> {
        let unstarted = all.iter().filter(|other| !other.has_started() && other.entry.id != self.entry.id);
        let declarations = [self].into_iter().chain(unstarted).filter_map(|stray| stray.declaration(true));
        let removal = Cure::of(declarations.chain([apply.clone()]));
        match self.declaration(false) {
            Some(keep) if self.has_started() => vec![Cure::of([keep]).when("to keep it"), removal.when("to remove it")],
            _ if self.is_absent => vec![removal],
            _ => vec![removal.when("unless it is about to start")],
        }
    }
}

pub(super) fn learners(survey: &Survey<'_>) -> Vec<Cause> {
    let learners = survey.serving_in_cluster().filter(|(_, etcd)| etcd.is_learner);
    let cause = |(view, etcd): (&crate::facts::inventory::MemberView, &crate::facts::inventory::EtcdFacts)| {
        let text = format!("promote it with `etcdctl member promote {}`", etcd.member_id);
        Cause::new(CauseKind::LearnerNotPromoted, vec![view.name.clone()])
            .cure(Cure::of([CureStep::on_hosts(HostAction::Promote, [&view.name], text)]).when("once it has caught up"))
    };
    learners.map(cause).collect()
}

/// A package starts etcd before it is configured, and etcd then ignores `initial-cluster`. The defaults give every such
/// member the same IDs.
pub(super) fn separate_clusters(survey: &Survey<'_>) -> Option<Cause> {
    let twins = survey.duplicate_ids();
    if twins.is_empty() || twins.iter().any(|(_, etcd)| etcd.members.len() > 1) {
        return None;
    }
    let members: Vec<MemberName> = twins.iter().map(|(view, _)| view.name.clone()).collect();
    let evidence = twins.iter().map(|(view, etcd)| {
        let keys = etcd.v3_keys.or(etcd.v2_keys).map(|keys| format!(", with {keys} keys")).unwrap_or_default();
        format!("{} is a cluster of one{keys}", view.name)
    });
    let cure = Cure::of([
        CureStep::edit(SpecEdit::SetState, None, &[], "declare only the member whose keys matter".to_owned()),
        CureStep::apply([]),
        CureStep::on_hosts(HostAction::RemoveMember, [], "stop the others and move their data directories away"),
        CureStep::edit(SpecEdit::AddMember, None, &[], "declare them again".to_owned()),
        CureStep::apply([]),
    ]);
    Some(
        Cause::new(CauseKind::SeparateClusters, members)
            .evidence(evidence)
            .cure(cure.risk("The keys of the others are not merged.")),
    )
}
