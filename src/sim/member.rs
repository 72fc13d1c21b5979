//! A member and its host: its files, its process, and how its binaries will behave.

use serde::{Deserialize, Serialize};

use crate::sim::member_list::member_id;
use crate::sim::raft::{Data, Node};
use crate::sim::replacement_files::ReplacementFiles;
use crate::sim::settings::{Settings, bypasses_config_file};
use crate::sim::timer::Watch;
use crate::sim::world::ReleaseNo;
use crate::units::{MemberId, MemberName, RaftIndex};

/// What a binary does when it is started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Behavior {
    Healthy,
    /// Logs an error and exits.
    Exits,
    /// Runs but never responds.
    NeverServes,
    /// Serves for this long, then exits.
    DiesAfter(u64),
    /// Serves, but with a quota below its database, so it raises NOSPACE whenever no alarm is active.
    RaisesNoSpace,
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

/// A starting member publishes its name through the log, and serves clients only once it has applied that entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Publication {
    Pending,
    Proposed { index: usize, term: u32 },
    Applied,
}

/// What the spec says about a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Declared {
    Present,
    Absent,
    /// Its member's block has another address now.
    No,
}

#[derive(Debug, Clone)]
pub struct Process {
    pub release: ReleaseNo,
    pub state: State,
    pub pid: u32,
    /// The time at which the process exits on its own.
    pub dies_at: Option<u64>,
    pub node: Node,
    pub publication: Publication,
    /// The one-time arguments that it was started with.
    pub extra_args: Vec<String>,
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
    /// The serial of the seat that its data belongs to.
    pub serial: u8,
    pub declared: Declared,
    /// False if the host has no unit or directory for a member.
    pub has_service: bool,
    /// Whether a controller has moved its data aside.
    pub was_retired: bool,
    /// One-time arguments in a drop-in, which a reboot removes.
    pub next_start_args: Vec<String>,
    pub data: Data,
    /// False if the data directory is missing or empty, in which case `data` is meaningless.
    pub has_data: bool,
    /// False if the data directory itself is missing. A supervised member's account cannot create it.
    pub has_data_dir: bool,
    /// etcd exits when it starts on this data, although its log looks whole.
    pub is_damaged: bool,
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
    pub watch: Watch,
}

impl Member {
    /// The boot time of a host that is gone.
    pub const NEVER: u64 = u64::MAX;

    pub fn new(number: usize, name: MemberName, release: ReleaseNo, data: Data) -> Self {
        Self {
            name,
            id: member_id(number, 0),
            serial: 0,
            declared: Declared::Present,
            has_service: true,
            was_retired: false,
            next_start_args: Vec::new(),
            data,
            has_data: true,
            has_data_dir: true,
            is_damaged: false,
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
            watch: Watch::default(),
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

    pub fn is_ready_for_clients(&self) -> bool {
        let is_ready =
            |process: &Process| process.state == State::Serving && process.publication == Publication::Applied;
        self.process.as_ref().is_some_and(is_ready)
    }

    pub fn is_gone(&self) -> bool {
        self.boots_at == Some(Self::NEVER)
    }

    /// Returns the value of an option for the current process, or else for the next one. The last occurrence wins.
    pub fn option(&self, name: &str) -> Option<&str> {
        let extra = self.process.as_ref().map_or(&self.next_start_args, |process| &process.extra_args);
        // etcd ignores its flags if it reads a config file.
        let (own, extra) = match (self.settings.is_config_file, bypasses_config_file(extra)) {
            (true, false) => (self.settings.text.as_str(), &[][..]),
            (true, true) => ("", extra.as_slice()),
            (false, _) => (self.settings.text.as_str(), extra.as_slice()),
        };
        let args = own.lines().chain(extra.iter().map(String::as_str));
        args.rev().find_map(|arg| arg.strip_prefix("--")?.strip_prefix(name)?.strip_prefix('='))
    }

    /// Returns whether a start without data joins a cluster, instead of founding one.
    pub fn joins(&self) -> bool {
        self.option("initial-cluster-state") == Some("existing")
    }

    pub fn is_forced(&self) -> bool {
        self.option("force-new-cluster") == Some("true")
    }

    pub fn remove_service(&mut self) {
        self.has_service = false;
        self.unit_enabled = false;
        self.binary = None;
        self.settings.text.clear();
        self.settings.is_config_file = false;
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

    pub fn raises_no_space(&self) -> bool {
        self.serves() && self.runs().is_some_and(|release| self.behavior_of(release) == Behavior::RaisesNoSpace)
    }

    /// Empties the member's data directory.
    pub fn lose_data(&mut self) {
        self.data = Data::fresh();
        self.has_data = false;
        self.is_damaged = false;
        self.has_run = false;
    }

    /// Cancels a pending restart, as an explicit stop does.
    pub fn cancel_restart(&mut self) {
        self.restart_at = None;
        self.restarted = 0;
    }
}
