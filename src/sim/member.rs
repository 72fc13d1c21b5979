//! A member and its host: its files, its process, and how its binaries will behave.

use crate::sim::raft::{Data, Node};
use crate::sim::replacement_files::ReplacementFiles;
use crate::sim::settings::Settings;
use crate::sim::world::ReleaseNo;
use crate::units::{MemberId, MemberName, RaftIndex};

/// What a binary does when it is started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Behavior {
    Healthy,
    /// Logs an error and exits.
    Exits,
    /// Runs but never responds.
    NeverServes,
    /// Serves for this long, then exits.
    DiesAfter(u64),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    Starting {
        ready_at: u64,
    },
    Serving,
    /// Has been signaled to stop.
    Stopping {
        gone_at: u64,
    },
    /// Is running but unresponsive.
    Stuck,
}

#[derive(Debug, Clone)]
pub struct Process {
    pub release: ReleaseNo,
    pub state: State,
    pub pid: u32,
    /// The time at which the process exits on its own.
    pub dies_at: Option<u64>,
    pub node: Node,
}

/// A rollback point on a host.
#[derive(Debug, Clone)]
pub struct Point {
    pub version: ReleaseNo,
    /// The number of the run that took it.
    pub run: u32,
    pub taken_at: u64,
    /// The member's raft index when the controller last observed it.
    pub raft_index: Option<RaftIndex>,
    pub data: Data,
    /// Whether a rollback to an earlier point abandoned this one.
    pub abandoned: bool,
}

/// A member and its host.
#[derive(Debug, Clone)]
pub struct Member {
    pub name: MemberName,
    pub id: MemberId,
    pub data: Data,
    /// False if the data directory is missing or empty, in which case `data` is meaningless.
    pub has_data: bool,
    /// Whether a process was started on the data since it was installed.
    pub has_run: bool,
    pub replacement: ReplacementFiles,
    pub process: Option<Process>,
    /// `None` while the host is up.
    pub boots_at: Option<u64>,
    pub unit_enabled: bool,
    /// Whether systemd restarts the member when it dies.
    pub restarts: bool,
    pub restart_at: Option<u64>,
    pub restarted: u32,
    /// The installed binary, or `None` if it is not a known release.
    pub binary: Option<ReleaseNo>,
    /// The binary that is staged for a swap.
    pub prepared: Option<ReleaseNo>,
    /// A bit set of the staged or saved releases.
    store: u32,
    pub points: Vec<Point>,
    /// The release that misbehaves on this host, and how. All others run normally.
    pub bad: Option<(ReleaseNo, Behavior)>,
    pub disk_full_until: u64,
    pub stop_hangs_until: u64,
    pub next_pid: u32,
    pub settings: Settings,
}

impl Member {
    pub fn new(number: usize, name: MemberName, release: ReleaseNo, data: Data) -> Self {
        Self {
            name,
            id: MemberId(0xa1b2_c300 + number as u64),
            data,
            has_data: true,
            has_run: true,
            replacement: ReplacementFiles::default(),
            process: None,
            boots_at: None,
            unit_enabled: true,
            restarts: true,
            restart_at: None,
            restarted: 0,
            binary: Some(release),
            prepared: None,
            store: 0,
            points: Vec::new(),
            bad: None,
            disk_full_until: 0,
            stop_hangs_until: 0,
            next_pid: 700,
            settings: Settings::default(),
        }
    }

    pub fn node(&self) -> Option<&Node> {
        self.process.as_ref().filter(|process| process.state == State::Serving).map(|process| &process.node)
    }

    pub fn node_mut(&mut self) -> Option<&mut Node> {
        self.process.as_mut().filter(|process| process.state == State::Serving).map(|process| &mut process.node)
    }

    /// Returns the release that the member's process is running.
    pub fn runs(&self) -> Option<ReleaseNo> {
        self.process.as_ref().map(|process| process.release)
    }

    pub fn serves(&self) -> bool {
        self.node().is_some()
    }

    /// Returns whether the member communicates with its peers.
    pub fn takes_part(&self) -> bool {
        self.serves()
    }

    pub fn has_in_store(&self, release: ReleaseNo) -> bool {
        self.store & (1 << release) != 0
    }

    pub fn put_in_store(&mut self, release: ReleaseNo) {
        self.store |= 1 << release;
    }

    /// Removes all staged and saved releases.
    pub fn empty_store(&mut self) {
        self.store = 0;
    }

    pub fn behavior_of(&self, release: ReleaseNo) -> Behavior {
        self.bad.filter(|(bad, _)| *bad == release).map_or(Behavior::Healthy, |(_, behavior)| behavior)
    }

    /// Empties the member's data directory.
    pub fn lose_data(&mut self) {
        self.data = Data::fresh();
        self.has_data = false;
        self.has_run = false;
    }

    /// Cancels a pending restart, as an explicit stop does.
    pub fn cancel_restart(&mut self) {
        self.restart_at = None;
        self.restarted = 0;
    }
}
