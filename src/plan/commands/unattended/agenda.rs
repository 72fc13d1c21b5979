//! Decides which maintenance is due, which has to wait, and what is left to a person.

use std::time::Duration;

use super::routine::{self, Renewal};
use super::{Cadence, Chore, DueChore, Fault, FaultKind, Owed, Situation, healing};
use crate::facts::boot::BootObstacle;
use crate::facts::holds::{Hold, OutOfService};
use crate::facts::inventory::HostFacts;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::spec::maintenance::Maintenance;
use crate::units::{MemberName, Timestamp};

/// The service repeats a failed `after_start` hook at most this often.
const MIN_FINISH_INTERVAL: Duration = Duration::from_secs(15 * 60);

/// A renewal cannot wait if a certificate would have less than this left afterwards, because that attempt may fail.
const EXPIRY_MARGIN: Duration = Duration::from_secs(2 * 24 * 3600);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Agenda {
    pub due: Vec<DueChore>,
    /// What is needed, but cannot be done now.
    pub waiting: Vec<(DueChore, Delay)>,
    pub hindrances: Vec<Hindrance>,
    /// What is owed, and ends if the chores that are due succeed.
    pub settled: Vec<Owed>,
    pub pauses: Vec<Hold>,
}

/// What a chore waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Delay {
    Window,
    Held(Hold),
    HostBusy(BootObstacle),
    /// A hook whose controller has died may still run.
    OrphanedHook {
        ends_by: Timestamp,
    },
    /// A hook has vetoed the job, or its run has yielded.
    Postponed {
        reason: String,
    },
    /// A hindrance, or more urgent work.
    OtherWork,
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
    Owed(Owed),
    /// The member has failed again within a day of this run's replacement.
    SecondFailure {
        member: MemberName,
        run: String,
    },
    TooManyReplacements {
        member: MemberName,
    },
    /// The members that outvote the damaged one may only have copied their data.
    CopiedMajority {
        member: MemberName,
        copies: Vec<MemberName>,
    },
    UnitByHand {
        member: MemberName,
        state: OutOfService,
    },
    /// The chore would start the member. `doubt` is the planner's warning, if it has one.
    UnreviewedEdit {
        chore: Chore,
        member: MemberName,
        doubt: Option<String>,
    },
    /// The host asks for another reboot within a day.
    RebootedBefore {
        member: MemberName,
        run: String,
    },
    /// A renewal would also apply an edit of the `certificates` block, or a certificate has already expired.
    MoreThanRenewal,
    Expires {
        what: Expiring,
        at: Timestamp,
    },
    /// Its release can lose writes in a crash after a defragmentation, and its host is out of reach for the sync that prevents that.
    UnsyncedDefrag {
        member: MemberName,
    },
    /// It cannot be found out whether the member needs the chore.
    Unknown {
        chore: Chore,
        member: MemberName,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Expiring {
    /// Their renewal has to wait for too long.
    Members,
    Authority,
    /// That of the `client` block.
    Controller,
}

pub(crate) fn agenda(policy: &Maintenance, situation: &Situation<'_>) -> Agenda {
    let survey = Survey::from_inventory(situation.inventory);
    let mut agenda = Agenda::default();
    agenda.add_repair(policy, situation, &survey);
    let is_healthy = agenda.is_idle();
    // What a person's run owes is left to a person, who may have it finished here.
    let is_asked_to_finish = situation.unfinished_run.is_some()
        && situation.cadence == Cadence::Attended
        && health_problems(situation, &survey).is_empty();
    if is_healthy || is_asked_to_finish {
        agenda.add_finish(situation, &survey);
    }
    let is_free = agenda.is_idle();
    let do_all_serve = is_healthy && survey.stopped().next().is_none();

    let routine = routine::find(policy, situation, &survey);
    let scheduler = Scheduler { policy, situation, survey: &survey, is_free, do_all_serve };
    if let Some(renewal) = routine.renewal {
        scheduler.add_renewal(renewal, &mut agenda);
    }
    scheduler.add(Chore::Defrag, routine.defrag, &mut agenda);
    scheduler.add(Chore::Reboot, routine.reboot, &mut agenda);
    if is_free {
        agenda.hindrances.extend(routine.hindrances);
    }
    if is_free && agenda.due.is_empty() {
        agenda.hindrances.extend(situation.fault_hindrances());
    }
    let (settled, left): (Vec<Owed>, Vec<Owed>) = situation.owed.iter().cloned().partition(|owed| agenda.settles(owed));
    agenda.settled = settled;
    agenda.hindrances.extend(left.into_iter().map(Hindrance::Owed));
    agenda.pauses = situation.holds.iter().filter(|hold| hold.is_pause()).cloned().collect();
    agenda
}

impl Agenda {
    pub fn is_idle(&self) -> bool {
        self.due.is_empty() && self.waiting.is_empty() && self.hindrances.is_empty()
    }

    /// Whether a chore that cannot be done now is needed, or may be.
    pub fn is_held_back(&self, chore: Chore) -> bool {
        let is_about_chore = |hindrance: &Hindrance| match hindrance {
            Hindrance::Owed(owed) => owed.is_failure_of(chore) || (owed.turn().is_some() && chore != Chore::Renew),
            Hindrance::Unknown { chore: unknown, .. } => *unknown == chore,
            Hindrance::UnsyncedDefrag { .. } => chore == Chore::Defrag,
            // The patch that the later waves would get may be the cause.
            Hindrance::Fault { .. } | Hindrance::NotServing(_) | Hindrance::RebootedBefore { .. } => {
                chore == Chore::Reboot
            }
            _ => false,
        };
        self.waiting.iter().any(|(waiting, _)| waiting.chore == chore) || self.hindrances.iter().any(is_about_chore)
    }

    fn settles(&self, owed: &Owed) -> bool {
        self.due.iter().any(|due| match owed.turn() {
            Some(turn) => due.chore == Chore::Finish && due.members.contains(&turn.member),
            None => owed.is_failure_of(due.chore),
        })
    }

    /// Adds the replacement of a damaged member, or whatever else is wrong with the cluster.
    fn add_repair(&mut self, policy: &Maintenance, situation: &Situation<'_>, survey: &Survey<'_>) {
        if let Some(run) = situation.unfinished_run {
            self.hindrances.push(Hindrance::UnfinishedRun { run: run.to_owned() });
            self.hindrances.extend(situation.fault_hindrances());
            return;
        }
        let replacement = if policy.replace_damaged { healing::replacement(situation, survey) } else { Ok(None) };
        match replacement {
            Ok(None) => self.hindrances = health_problems(situation, survey),
            Ok(Some(member)) => {
                let due = DueChore::new(Chore::Replace, vec![member.clone()]);
                match situation.hold_on(member) {
                    None => self.due.push(due),
                    Some(hold) => {
                        self.waiting.push((due, Delay::Held(hold.clone())));
                        self.hindrances = situation.fault_hindrances();
                    }
                }
            }
            Err(hindrance) => self.hindrances.push(hindrance),
        }
    }

    /// Adds the rest of the turns that are owed. No window applies to it.
    fn add_finish(&mut self, situation: &Situation<'_>, survey: &Survey<'_>) {
        let turns = || situation.owed.iter().filter_map(Owed::turn);
        let members = survey.names_where(|member| turns().any(|turn| turn.member == member.view.name));
        if members.is_empty() {
            return;
        }
        let has_just_failed =
            situation.recent.first().is_some_and(|run| run.has_failed_to_finish && run.age < MIN_FINISH_INTERVAL);
        let hooks_end_by = situation.owed.iter().filter_map(|owed| owed.turn()?.hook_ends_by).max();
        let delay = if let Some(hold) = members.iter().find_map(|member| situation.hold_on(member)) {
            Some(Delay::Held(hold.clone()))
        } else if let Some(ends_by) = hooks_end_by.filter(|end| situation.now < *end) {
            Some(Delay::OrphanedHook { ends_by })
        } else {
            (has_just_failed && situation.cadence == Cadence::Service).then_some(Delay::OtherWork)
        };
        let due = DueChore::new(Chore::Finish, members);
        match delay {
            Some(delay) => self.waiting.push((due, delay)),
            None => self.due.push(due),
        }
    }
}

/// Returns what keeps routine maintenance from starting. A full database does not, because a defragmentation may be its cure.
fn health_problems(situation: &Situation<'_>, survey: &Survey<'_>) -> Vec<Hindrance> {
    // A stopped member is left to a person, unless an interrupted run of this command has stopped it.
    let may_start = |member: &SurveyedMember<'_>| {
        situation.owed.iter().filter_map(Owed::turn).any(|turn| turn.may_start && turn.member == member.view.name)
    };
    let left_stopped = survey.stopped().find(may_start);
    let is_left_stopped = |name: &MemberName| left_stopped.is_some_and(|member| member.view.name == *name);
    let is_tolerated = |fault: &Fault| match fault.kind {
        FaultKind::QuotaReached => true,
        FaultKind::Stopped => fault.members.iter().all(is_left_stopped),
        FaultKind::Damaged | FaultKind::HalfReplaced | FaultKind::Other => false,
    };
    if !situation.faults.iter().all(is_tolerated) {
        return situation.fault_hindrances();
    }
    let unseen = survey.members.iter().filter(|member| member.etcd().is_none() && !is_left_stopped(&member.view.name));
    let by_hand = left_stopped.and_then(|member| match member.host().and_then(HostFacts::unit_out_of_service) {
        None | Some(OutOfService::Stopped) => situation.unreviewed_edit(Chore::Finish, &member),
        Some(state) => Some(Hindrance::UnitByHand { member: member.view.name.clone(), state }),
    });
    unseen.map(|member| Hindrance::NotServing(member.view.name.clone())).chain(by_hand).collect()
}

/// Decides when the routine chores are done.
struct Scheduler<'a> {
    policy: &'a Maintenance,
    situation: &'a Situation<'a>,
    survey: &'a Survey<'a>,
    /// The cluster is healthy, and no turn has to be finished first.
    is_free: bool,
    /// The cluster is healthy, although hooks may be owed.
    do_all_serve: bool,
}

impl Scheduler<'_> {
    /// Adds a chore that can be done for some members and not for others.
    fn add(&self, chore: Chore, members: Vec<MemberName>, agenda: &mut Agenda) {
        for member in members {
            let edit = (chore == Chore::Reboot && self.is_free).then(|| self.unreviewed_edit(chore, &member)).flatten();
            let delay = if !self.is_free || edit.is_some() || self.is_barred_by_owed(chore) {
                Some(Delay::OtherWork)
            } else if let Some(hold) = self.situation.hold_on(&member) {
                Some(Delay::Held(hold.clone()))
            } else if !self.is_window_open() {
                Some(Delay::Window)
            } else {
                self.host_activity(chore, &member).map(Delay::HostBusy)
            };
            agenda.hindrances.extend(edit);
            let same = match &delay {
                None => agenda.due.iter_mut().find(|due| due.chore == chore),
                Some(delay) => {
                    let mut waiting = agenda.waiting.iter_mut();
                    waiting.find(|(other, reason)| other.chore == chore && reason == delay).map(|(other, _)| other)
                }
            };
            match (same, delay) {
                (Some(same), _) => same.members.push(member),
                (None, None) => agenda.due.push(DueChore::new(chore, vec![member])),
                (None, Some(delay)) => agenda.waiting.push((DueChore::new(chore, vec![member]), delay)),
            }
        }
    }

    /// A renewal has one plan for all members. One that restarts none disrupts nothing, so it may ignore the window.
    fn add_renewal(&self, Renewal { members, restarted, expiry }: Renewal, agenda: &mut Agenda) {
        let now = self.situation.now;
        let hold = members.iter().find_map(|member| self.situation.hold_on(member));
        let free_from = hold.and_then(Hold::until).unwrap_or(now);
        let next_chance = self.policy.window.as_ref().map_or(Some(free_from), |window| window.next_open(free_from));
        let is_urgent = next_chance.is_none_or(|chance| expiry <= chance + EXPIRY_MARGIN);

        let edits: Vec<_> = restarted.iter().filter_map(|member| self.unreviewed_edit(Chore::Renew, member)).collect();
        let has_failed = self.situation.owed.iter().any(|owed| owed.is_failure_of(Chore::Renew));
        let waits_for_owed = has_failed || !restarted.is_empty();
        let is_barred = waits_for_owed && (!self.is_free || self.is_barred_by_owed(Chore::Renew));
        let delay = if !self.do_all_serve || !edits.is_empty() || is_barred {
            Some(Delay::OtherWork)
        } else if let Some(hold) = hold {
            Some(Delay::Held(hold.clone()))
        } else if self.is_window_open() || (is_urgent && restarted.is_empty()) {
            None
        } else {
            Some(Delay::Window)
        };
        agenda.hindrances.extend(edits);
        let due = DueChore { chore: Chore::Renew, members, is_urgent };
        let Some(delay) = delay else { return agenda.due.push(due) };
        agenda.waiting.push((due, delay));
        if is_urgent {
            agenda.hindrances.push(Hindrance::Expires { what: Expiring::Members, at: expiry });
        }
    }

    /// While something is owed, no member is disrupted. Only a person may approve another attempt at the job that has failed.
    fn is_barred_by_owed(&self, chore: Chore) -> bool {
        let may_retry = |owed: &Owed| self.situation.cadence == Cadence::Attended && owed.is_failure_of(chore);
        !self.situation.owed.is_empty() && !self.situation.owed.iter().any(may_retry)
    }

    fn is_window_open(&self) -> bool {
        self.policy.window.as_ref().is_none_or(|window| window.is_open(self.situation.now))
    }

    fn unreviewed_edit(&self, chore: Chore, member: &MemberName) -> Option<Hindrance> {
        self.situation.unreviewed_edit(chore, self.survey.member(member)?)
    }

    fn host_activity(&self, chore: Chore, member: &MemberName) -> Option<BootObstacle> {
        if chore != Chore::Reboot {
            return None;
        }
        let boot = self.situation.boots.get(member)?.as_ref().ok()?;
        boot.obstacles.iter().find(|obstacle| obstacle.is_temporary()).cloned()
    }
}
