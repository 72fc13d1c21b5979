//! Fault injection. Each fault occurs once, at or some time after a controller instruction that the seed chooses, so
//! that every phase of a run is covered. `heal` ends all faults.

use serde::{Deserialize, Serialize};

use crate::sim::member::Behavior;
use crate::sim::rng::Rng;
use crate::sim::world::{MAX_MEMBERS, MemberNo, ReleaseNo, TICK, World};

/// The possible upper limits for a fault's instruction, so that some faults come early and some late.
const LAST_INSTRUCTION: [u64; 3] = [60, 130, 260];

/// The maximum duration of a temporary fault.
const MAX_DURATION: u64 = 90_000;

/// The chance of an outage at each effect of a membership change, while any are left.
const OUTAGE_PERCENT: u64 = 25;

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub enum FaultKind {
    HostReboots {
        takes: u64,
    },
    HostCut {
        duration: u64,
    },
    /// The controller reaches no host.
    LinkLost {
        duration: u64,
    },
    PortClosed {
        duration: u64,
    },
    /// The next command on the host runs, but its result is lost.
    ResultLost {
        duration: u64,
    },
    Killed,
    LeaderMoves,
    BadBinary {
        behavior: Behavior,
    },
    DiskFull {
        duration: u64,
    },
    VoterAdded,
    LearnerAdded,
    PeerUrlChanged,
    NoSpaceAlarm,
    CorruptAlarm,
    VersionHidden {
        duration: u64,
    },
    SlowFollower {
        duration: u64,
    },
    /// The member is partitioned from its peers. `Mute` and `Deaf` cut one direction each.
    Mute {
        duration: u64,
    },
    Deaf {
        duration: u64,
    },
    Partitioned {
        duration: u64,
    },
    StopHangs {
        duration: u64,
    },
    BackupFails,
    PreflightRejects,
    /// The running binary is replaced externally by the new one.
    FileReplaced {
        by: ReleaseNo,
    },
    /// The directory of saved binaries is emptied externally.
    SavedBinariesRemoved,
    /// The controller is suspended, like a closed laptop.
    Suspended {
        duration: u64,
    },
    /// Ctrl-C.
    StopRequested,
    SecondController,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Fault {
    pub kind: FaultKind,
    pub member: MemberNo,
    at_instruction: u32,
    delay: u64,
    #[serde(skip)]
    due: Option<u64>,
}

/// Draws a random fault.
pub fn draw(rng: &mut Rng, members: usize, new: ReleaseNo) -> Fault {
    let duration = if rng.percent(50) { rng.between(1, 50) * TICK } else { rng.between(1, MAX_DURATION / TICK) * TICK };
    let behavior = match rng.below(3) {
        0 => Behavior::Exits,
        1 => Behavior::NeverServes,
        _ => Behavior::DiesAfter(rng.between(1, 80) * TICK),
    };
    let kind = match rng.below(32) {
        0 | 1 => FaultKind::HostReboots { takes: duration },
        2 | 3 => FaultKind::HostCut { duration },
        4 => FaultKind::PortClosed { duration },
        5 | 6 => FaultKind::ResultLost { duration },
        7 | 8 => FaultKind::Killed,
        9 => FaultKind::LeaderMoves,
        10 | 11 => FaultKind::BadBinary { behavior },
        12 => FaultKind::DiskFull { duration },
        13 => FaultKind::VoterAdded,
        14 => FaultKind::LearnerAdded,
        15 => FaultKind::PeerUrlChanged,
        16 => rng.pick(&[FaultKind::NoSpaceAlarm, FaultKind::CorruptAlarm]),
        17 => FaultKind::VersionHidden { duration },
        18 | 19 => FaultKind::SlowFollower { duration },
        20 => FaultKind::Mute { duration },
        21 => FaultKind::Deaf { duration },
        22 => FaultKind::Partitioned { duration },
        23 => FaultKind::StopHangs { duration },
        24 => rng.pick(&[FaultKind::BackupFails, FaultKind::PreflightRejects]),
        25 => rng.pick(&[FaultKind::FileReplaced { by: new }, FaultKind::SavedBinariesRemoved]),
        28 | 29 => FaultKind::LinkLost { duration: duration * rng.between(1, 3) },
        26 | 30 => FaultKind::Suspended { duration: rng.between(1, 600) * 1000 },
        27 => FaultKind::StopRequested,
        _ => FaultKind::SecondController,
    };
    let delay = if rng.percent(60) { 0 } else { rng.between(1, 100) * TICK };
    let last = rng.pick(&LAST_INSTRUCTION);
    let at_instruction = u32::try_from(rng.below(last)).unwrap_or(0);
    Fault { kind, member: rng.index(members), at_instruction, delay, due: None }
}

impl Fault {
    /// Returns the same fault, delayed by a number of instructions.
    pub fn later(self, instructions: u32) -> Self {
        Self { at_instruction: self.at_instruction + instructions, ..self }
    }
}

impl World {
    /// Injects the faults that are due.
    pub fn inject_due_faults(&mut self) {
        let mut at = 0;
        while at < self.faults.len() {
            let now = self.now;
            let fault = &mut self.faults[at];
            if fault.due.is_none() && fault.at_instruction <= self.instructions {
                fault.due = Some(now + fault.delay);
            }
            if fault.due.is_some_and(|due| due <= now) {
                let fault = self.faults.swap_remove(at);
                self.inject(&fault);
            } else {
                at += 1;
            }
        }
    }

    /// Called when an effect changes the membership of `target`. Sometimes schedules an outage: several faults within the
    /// next seconds. Faults that are drawn independently seldom overlap in such a short effect.
    pub fn maybe_outage(&mut self, target: MemberNo) {
        if self.outages == 0 || !self.rng.percent(OUTAGE_PERCENT) {
            return;
        }
        self.outages -= 1;
        for member in 0..self.members.len() {
            if !self.rng.percent(if member == target { 70 } else { 50 }) {
                continue;
            }
            let duration = self.rng.pick(&[5, 20, 60, 400]) * TICK;
            let kind = self.rng.pick(&[
                FaultKind::Killed,
                FaultKind::HostReboots { takes: duration },
                FaultKind::PortClosed { duration },
                FaultKind::PortClosed { duration },
                FaultKind::HostCut { duration },
                FaultKind::Partitioned { duration },
            ]);
            let due = Some(self.now + self.rng.pick(&[0, 0, 1, 2, 4, 8, 15, 30]) * TICK);
            self.faults.push(Fault { kind, member, at_instruction: 0, delay: 0, due });
        }
    }

    fn inject(&mut self, fault: &Fault) {
        let no = fault.member;
        let now = self.now;
        if self.members[no].is_gone() {
            return;
        }
        self.injected += 1;
        self.log(|world| format!("FAULT {:?} at {}", fault.kind, world.members[no].name));
        match fault.kind {
            FaultKind::HostReboots { takes } => {
                self.members[no].process = None;
                self.members[no].cancel_restart();
                self.members[no].next_start_args.clear();
                self.members[no].watch = Default::default();
                self.members[no].boots_at = Some(now + takes.max(TICK));
                self.invariants.killed_by_fault[no] = true;
            }
            FaultKind::HostCut { duration } => self.cut_until[no] = now + duration,
            FaultKind::LinkLost { duration } => {
                self.link_down_until = now + duration;
                self.has_lost_locks = true;
            }
            FaultKind::PortClosed { duration } => self.port_closed_until[no] = now + duration,
            FaultKind::ResultLost { duration } => self.loses_next[no] = Some(duration),
            FaultKind::Killed => {
                self.invariants.killed_by_fault[no] = true;
                if self.members[no].process.is_some() {
                    self.die(no);
                }
            }
            FaultKind::LeaderMoves => {
                if self.leader() != Some(no) {
                    self.transfer_leadership(no);
                }
            }
            FaultKind::BadBinary { behavior } => self.members[no].bad = Some((self.installing, behavior)),
            FaultKind::DiskFull { duration } => self.members[no].disk_full_until = now + duration,
            FaultKind::VoterAdded => self.added_voters += 1,
            FaultKind::LearnerAdded => self.added_learners += 1,
            FaultKind::PeerUrlChanged => self.moved[no] = true,
            FaultKind::NoSpaceAlarm => self.alarm = Some((no, "NOSPACE")),
            FaultKind::CorruptAlarm => self.alarm = Some((no, "CORRUPT")),
            FaultKind::VersionHidden { duration } => self.version_hidden_until[no] = now + duration,
            FaultKind::SlowFollower { duration } => self.slow_until[no] = now + duration,
            FaultKind::Mute { duration } => self.mute_until[no] = now + duration,
            FaultKind::Deaf { duration } => self.deaf_until[no] = now + duration,
            FaultKind::Partitioned { duration } => {
                self.mute_until[no] = now + duration;
                self.deaf_until[no] = now + duration;
            }
            FaultKind::StopHangs { duration } => self.members[no].stop_hangs_until = now + duration,
            FaultKind::BackupFails => self.next_backup_fails = true,
            FaultKind::PreflightRejects => self.preflight_rejects = true,
            FaultKind::FileReplaced { by } => {
                if self.members[no].process.is_some() {
                    self.members[no].binary = Some(by);
                    self.invariants.changed_externally[no] = true;
                    self.invariants.replaced_since_plan[no] = true;
                }
            }
            FaultKind::SavedBinariesRemoved => {
                self.members[no].empty_store();
                self.invariants.saved_binary_removed[no] = true;
            }
            FaultKind::Suspended { duration } => self.suspended_for = duration,
            FaultKind::StopRequested => self.stop_requested = true,
            FaultKind::SecondController => self.second_controller = true,
        }
    }

    /// Ends every fault, as the cluster's operators would. Members that are down stay down.
    pub fn heal(&mut self) {
        self.faults.clear();
        self.outages = 0;
        self.log(|_| "all faults are over".to_owned());
        for no in 0..MAX_MEMBERS {
            for until in [
                &mut self.mute_until,
                &mut self.deaf_until,
                &mut self.cut_until,
                &mut self.port_closed_until,
                &mut self.version_hidden_until,
                &mut self.slow_until,
            ] {
                until[no] = 0;
            }
        }
        self.link_down_until = 0;
        self.loses_next = [None; MAX_MEMBERS];
        self.moved = [false; MAX_MEMBERS];
        self.added_voters = 0;
        self.added_learners = 0;
        self.alarm = None;
        self.next_backup_fails = false;
        self.preflight_rejects = false;
        self.suspended_for = 0;
        self.stop_requested = false;
        self.second_controller = false;
        for member in &mut self.members {
            member.disk_full_until = 0;
            member.stop_hangs_until = 0;
            member.bad = None;
        }
        for no in 0..self.members.len() {
            self.kill_hung_process(no);
        }
    }
}
