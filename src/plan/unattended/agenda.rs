//! Decides which maintenance is due, and what has to be left to a person.

use std::time::Duration;

use time::OffsetDateTime;

use super::{Chore, DueChore, RecentRun};
use crate::diff::certificates::{Needs, Observed};
use crate::plan::membership::RunOutcome;
use crate::plan::prelude::*;
use crate::plan::reboot::Boots;
use crate::spec::maintenance::{DefragThreshold, Maintenance};

/// The service defragments a member at most this often, however fast its database frees space.
const MIN_DEFRAG_INTERVAL: Duration = Duration::from_secs(3600);

pub(crate) struct Situation<'a> {
    pub cluster: &'a Cluster,
    pub inventory: &'a Inventory,
    pub knowledge: &'a Knowledge,
    pub faults: &'a [Fault],
    /// `None` if the spec has no `certificates` block, or the files cannot be read.
    pub certificates: Option<&'a Observed>,
    pub boots: &'a Boots,
    /// Newest first.
    pub recent: &'a [RecentRun],
    /// The latest run, if another command has left it unfinished.
    pub unfinished_run: Option<&'a str>,
    /// The command repeats by itself, so it must limit its own attempts.
    pub is_service: bool,
    pub now: OffsetDateTime,
}

/// A cause that the diagnosis has found.
#[derive(Debug, Clone)]
pub(crate) struct Fault {
    pub kind: FaultKind,
    pub members: Vec<MemberName>,
    pub summary: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FaultKind {
    /// The database or the WAL is damaged, or the data differs from that of the others.
    Damaged,
    Stopped,
    /// What an interrupted replacement leaves.
    HalfReplaced,
    QuotaReached,
    Other,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Agenda {
    pub due: Vec<DueChore>,
    /// What would be due if the window were open.
    pub waiting: Vec<DueChore>,
    pub hindrances: Vec<Hindrance>,
}

/// Why maintenance needs a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Hindrance {
    Fault {
        summary: String,
    },
    NotServing(MemberName),
    UnfinishedRun {
        run: String,
    },
    /// The member has failed again within a day of this run's replacement.
    SecondFailure {
        member: MemberName,
        run: String,
    },
    /// The service has tried the chore within the last day.
    FailedBefore {
        chore: Chore,
        run: String,
    },
    /// The host asks for another reboot within a day.
    RebootedBefore {
        member: MemberName,
        run: String,
    },
    /// A renewal would also apply an edit of the `certificates` block, or a certificate has already expired.
    MoreThanRenewal,
    /// It cannot be found out whether the member needs the chore.
    Unknown {
        chore: Chore,
        member: MemberName,
    },
}

pub(crate) fn agenda(policy: &Maintenance, situation: &Situation<'_>) -> Agenda {
    let survey = Survey::from_inventory(situation.inventory);
    let mut agenda = Agenda::default();
    if let Some(run) = situation.unfinished_run {
        agenda.hindrances.push(Hindrance::UnfinishedRun { run: run.to_owned() });
        agenda.hindrances.extend(situation.faults.iter().map(Fault::hindrance));
        return agenda;
    }
    if policy.replace_damaged {
        match replacement(situation, &survey) {
            Ok(None) => {}
            Ok(Some(member)) => agenda.due.push(DueChore { chore: Chore::Replace, members: vec![member.clone()] }),
            Err(hindrance) => agenda.hindrances.push(hindrance),
        }
        if agenda != Agenda::default() {
            return agenda;
        }
    }

    // A stopped member is left to a person, unless an interrupted run of this command has stopped it.
    let interrupted = situation.interrupted().filter(|run| run.chore != Some(Chore::Replace));
    let is_stopped = |name: &&MemberName| survey.stopped().any(|member| member.view.name == **name);
    let left_stopped = interrupted.and_then(|run| run.current.as_ref()).filter(is_stopped);
    agenda.hindrances = health_problems(situation, &survey, left_stopped);
    if !agenda.hindrances.is_empty() {
        return agenda;
    }
    let is_open = policy.window.as_ref().is_none_or(|window| window.is_open(situation.now));
    for chore in [Chore::Renew, Chore::Defrag, Chore::Reboot] {
        let is_resumed = interrupted.is_some_and(|run| run.chore == Some(chore));
        let mut members = match (chore, &policy.defrag) {
            _ if left_stopped.is_some() && !is_resumed => continue,
            (Chore::Renew, _) if policy.renew_certificates => to_renew(situation, &survey),
            (Chore::Defrag, Some(threshold)) => to_defragment(threshold, situation, &survey),
            (Chore::Reboot, _) if policy.reboot_if_required => to_reboot(situation, &survey),
            _ => continue,
        };
        let latest = situation.recent.iter().find(|run| run.chore.is_none_or(|other| other == chore));
        let failed = latest.filter(|run| run.chore.is_some() && run.outcome == RunOutcome::Failed);
        // A member may have its last hooks left, although it is no longer fragmented.
        if chore == Chore::Defrag
            && !situation.cluster.hooks.is_empty()
            && let Some(current) = latest.filter(|run| run.chore.is_some()).and_then(|run| run.current.as_ref())
            && let Ok(members) = &mut members
            && !members.contains(current)
        {
            members.push(current.clone());
        }
        // A reboot may have its last hooks left, although no host asks for it any more.
        let has_rest = chore == Chore::Reboot && (is_resumed || failed.is_some());
        match (members, failed) {
            (Err(hindrance), _) => agenda.hindrances.push(hindrance),
            (Ok(members), _) if members.is_empty() && !has_rest => {}
            (Ok(_), Some(run)) if situation.is_service => {
                agenda.hindrances.push(Hindrance::FailedBefore { chore, run: run.id.clone() });
            }
            (Ok(members), _) if is_open || left_stopped.is_some() => agenda.due.push(DueChore { chore, members }),
            (Ok(members), _) => agenda.waiting.push(DueChore { chore, members }),
        }
    }
    if agenda.due.is_empty() {
        agenda.hindrances.extend(situation.faults.iter().map(Fault::hindrance));
    }
    agenda
}

impl Fault {
    fn hindrance(&self) -> Hindrance {
        Hindrance::Fault { summary: self.summary.clone() }
    }

    fn is_only_of(&self, member: &MemberName) -> bool {
        self.members == std::slice::from_ref(member)
    }
}

impl Situation<'_> {
    /// Returns the latest run, if it is one of `maintain` that was killed or interrupted.
    fn interrupted(&self) -> Option<&RecentRun> {
        self.recent.first().filter(|run| run.chore.is_some() && run.outcome == RunOutcome::Unfinished)
    }

    fn runs_on(&self, chore: Chore, member: &MemberName) -> impl Iterator<Item = &RecentRun> {
        self.recent.iter().filter(move |run| run.chore == Some(chore) && run.handled.contains(member))
    }
}

/// Returns the member to replace, if its damage is the only fault of the cluster.
fn replacement<'a>(situation: &Situation<'a>, survey: &Survey<'_>) -> Result<Option<&'a MemberName>, Hindrance> {
    let [fault] = situation.faults else { return Ok(None) };
    let [member] = fault.members.as_slice() else { return Ok(None) };
    let interrupted = situation.interrupted();
    let is_resumed = interrupted.is_some_and(|run| run.chore == Some(Chore::Replace) && run.handled.contains(member));
    // A WAL that is gone may be on a disk that is not mounted.
    let lacks_wal = survey.member(member).and_then(SurveyedMember::facts).is_some_and(|facts| facts.data_dir.lacks_log);
    match fault.kind {
        FaultKind::Damaged | FaultKind::HalfReplaced if is_resumed => Ok(Some(member)),
        FaultKind::Damaged if !lacks_wal => match situation.runs_on(Chore::Replace, member).next() {
            Some(run) => Err(Hindrance::SecondFailure { member: member.clone(), run: run.id.clone() }),
            None => Ok(Some(member)),
        },
        _ => Ok(None),
    }
}

/// Returns what keeps routine maintenance from starting. A full database does not, because a defragmentation may be its cure.
fn health_problems(
    situation: &Situation<'_>,
    survey: &Survey<'_>,
    left_stopped: Option<&MemberName>,
) -> Vec<Hindrance> {
    let is_tolerated = |fault: &Fault| match fault.kind {
        FaultKind::QuotaReached => true,
        FaultKind::Stopped => left_stopped.is_some_and(|member| fault.is_only_of(member)),
        FaultKind::Damaged | FaultKind::HalfReplaced | FaultKind::Other => false,
    };
    if !situation.faults.iter().all(is_tolerated) {
        return situation.faults.iter().map(Fault::hindrance).collect();
    }
    let unseen =
        survey.members.iter().filter(|member| member.etcd().is_none() && Some(&member.view.name) != left_stopped);
    unseen.map(|member| Hindrance::NotServing(member.view.name.clone())).collect()
}

fn to_defragment(
    threshold: &DefragThreshold,
    situation: &Situation<'_>,
    survey: &Survey<'_>,
) -> Result<Vec<MemberName>, Hindrance> {
    let mut members = Vec::new();
    for (view, etcd) in survey.serving() {
        let (Some(size), Some(in_use)) = (etcd.db_size, etcd.db_size_in_use) else {
            return Err(Hindrance::Unknown { chore: Chore::Defrag, member: view.name.clone() });
        };
        let is_too_soon = situation.is_service
            && situation.runs_on(Chore::Defrag, &view.name).any(|run| run.age < MIN_DEFRAG_INTERVAL);
        if threshold.is_reached(size, in_use) && !is_too_soon {
            members.push(view.name.clone());
        }
    }
    Ok(members)
}

fn to_reboot(situation: &Situation<'_>, survey: &Survey<'_>) -> Result<Vec<MemberName>, Hindrance> {
    let mut members = Vec::new();
    for name in survey.members.iter().map(|member| &member.view.name) {
        let is_required = situation.boots.get(name).and_then(|boot| boot.as_ref().ok()?.is_required);
        match (is_required, situation.runs_on(Chore::Reboot, name).next()) {
            (None, _) => return Err(Hindrance::Unknown { chore: Chore::Reboot, member: name.clone() }),
            (Some(false), _) => {}
            (Some(true), None) => members.push(name.clone()),
            (Some(true), Some(run)) => {
                return Err(Hindrance::RebootedBefore { member: name.clone(), run: run.id.clone() });
            }
        }
    }
    Ok(members)
}

fn to_renew(situation: &Situation<'_>, survey: &Survey<'_>) -> Result<Vec<MemberName>, Hindrance> {
    let Situation { cluster, inventory, knowledge, certificates, .. } = *situation;
    let compared = crate::diff::Input { cluster, inventory, knowledge, certificates };
    let mut members = Vec::new();
    for member in &survey.members {
        let needs = certificates.and_then(|observed| Needs::find(&compared, observed, *member));
        let Some(needs) = needs.filter(|needs| needs.files.iter().all(|file| !file.content.is_empty())) else {
            return Err(Hindrance::Unknown { chore: Chore::Renew, member: member.view.name.clone() });
        };
        if needs.is_more_than_renewal() {
            return Err(Hindrance::MoreThanRenewal);
        }
        if !needs.renewals.is_empty() || !needs.kubeadm.clients.is_empty() || needs.needs_restart_to_serve {
            members.push(member.view.name.clone());
        }
    }
    Ok(members)
}
