//! Compares what a run would report if it were aborted at a journal entry with what it has really done to the members.

use std::collections::BTreeSet;

use crate::execute::event::Event;
use crate::journal::{Entry, JOURNAL_FORMAT, Line};
use crate::plan::model::Transition;
use crate::sim::bridge::ActiveRun;
use crate::sim::world::{MAX_MEMBERS, MemberNo};
use crate::units::Timestamp;
use crate::view::{AbortReport, Again, Style};

/// What the reports of a trial have said of a member, without its name.
pub type Claims = BTreeSet<String>;

#[derive(Default)]
pub struct AbortCheck {
    report: Option<AbortReport>,
    /// The last command that the run has given to each member's runtime.
    latest: [Option<Transition>; MAX_MEMBERS],
    /// The members of which it has ended a process.
    has_stopped: [bool; MAX_MEMBERS],
    /// The last process that each member has had when the run stopped it.
    pid_at_stop: [u32; MAX_MEMBERS],
}

impl AbortCheck {
    pub fn note_stop(&mut self, no: MemberNo, was_running: bool, last_pid: u32) {
        self.pid_at_stop[no] = last_pid;
        self.latest[no] = Some(Transition::Stop);
        self.has_stopped[no] |= was_running;
    }

    pub fn note_start(&mut self, no: MemberNo) {
        self.latest[no] = Some(Transition::Start);
    }
}

impl ActiveRun<'_> {
    pub(super) fn check_abort_report(&mut self, entry: &Entry) {
        let Some(claims) = &mut self.sim.abort_claims else { return };
        let report = self.aborts.report.get_or_insert_with(|| AbortReport::new(self.plan, Again::default()));
        report.add(&Event::Journal(Line {
            format: JOURNAL_FORMAT,
            seq: 1,
            at: Timestamp::EPOCH,
            entry: entry.clone(),
        }));
        let text = report.text("SIGINT", Style::plain(1000));
        let world = &mut self.sim.world;
        for no in 0..world.members.len() {
            let name = format!("{} ", world.members[no].name);
            let claim = text.lines().find_map(|line| line.trim_start().strip_prefix(&name));
            let latest = self.aborts.latest[no];
            let is_true = match claim {
                None => !self.aborts.has_stopped[no],
                Some(claim) if claim.starts_with("was not stopped") => !self.aborts.has_stopped[no],
                Some(claim) if claim.starts_with("is down") => latest != Some(Transition::Start),
                Some(claim) if claim.starts_with("is up") || claim.starts_with("was started") => {
                    // A host that has the whole turn, or a restart timer, starts a member without another command.
                    latest != Some(Transition::Stop) || world.members[no].next_pid > self.aborts.pid_at_stop[no]
                }
                // The others say that the outcome is open.
                Some(_) => true,
            };
            claims.extend(claim.map(str::to_owned));
            if !is_true {
                world.violate("abort-report", format!("it says {claim:?} of {name}after {latest:?}, at {entry:?}"));
            }
        }
    }
}
