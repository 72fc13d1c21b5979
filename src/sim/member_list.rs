//! The member list, which is part of the replicated state, and how etcd changes it. Each member acts on the list that
//! it has applied.

use crate::sim::raft::Payload;
use crate::sim::world::{MAX_MEMBERS, MemberNo, World};
use crate::units::MemberId;

/// etcd promotes a learner only if it has this share of the leader's log, in percent.
const READY_PERCENT: usize = 90;

/// A member's entry in the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Seat {
    /// Distinguishes the members that a host has had. It is 0 for a founding member.
    pub serial: u8,
    pub is_learner: bool,
    /// Whether the member has published its name.
    pub has_started: bool,
    /// Whether the list has the second peer URL of its host.
    pub is_moved: bool,
}

/// A member list. It has one seat for each host at most, because etcd rejects a duplicate peer URL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Roster {
    pub seats: [Option<Seat>; MAX_MEMBERS],
    /// The highest serial that was ever in the list.
    issued: u8,
    /// How often the list was rewritten by force.
    pub forced: u8,
}

/// A log entry that changes the member list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ListChange {
    Add {
        no: MemberNo,
        as_learner: bool,
    },
    Promote(MemberNo),
    Remove(MemberNo),
    Update {
        no: MemberNo,
        is_moved: bool,
    },
    /// `force-new-cluster` removes all members but this one.
    Force(MemberNo),
}

pub fn member_id(no: MemberNo, serial: u8) -> MemberId {
    MemberId(0xa1b2_c300 + no as u64 + (u64::from(serial) << 32))
}

pub fn address(no: MemberNo) -> String {
    format!("10.0.0.{}", 11 + no)
}

pub fn peer_url(no: MemberNo) -> String {
    format!("http://{}:2380", address(no))
}

pub fn moved_peer_url(no: MemberNo) -> String {
    format!("http://10.2.0.{}:2380", 11 + no)
}

impl Roster {
    /// Returns the list of a cluster that was founded on the first `count` hosts.
    pub fn founders(count: usize) -> Self {
        let mut seats = [None; MAX_MEMBERS];
        seats[..count].fill(Some(Seat { serial: 0, is_learner: false, has_started: true, is_moved: false }));
        Self { seats, issued: 0, forced: 0 }
    }

    pub fn apply(&mut self, change: ListChange) {
        match change {
            ListChange::Add { no, as_learner } => {
                self.issued += 1;
                self.seats[no] =
                    Some(Seat { serial: self.issued, is_learner: as_learner, has_started: false, is_moved: false });
            }
            ListChange::Promote(no) => self.seats[no].iter_mut().for_each(|seat| seat.is_learner = false),
            ListChange::Remove(no) => self.seats[no] = None,
            ListChange::Update { no, is_moved } => self.seats[no].iter_mut().for_each(|seat| seat.is_moved = is_moved),
            ListChange::Force(no) => {
                self.seats = std::array::from_fn(|other| if other == no { self.seats[other] } else { None });
                self.forced += 1;
            }
        }
    }

    /// Returns the seat of a host, unless it belongs to an earlier or later member there.
    pub fn seat(&self, no: MemberNo, serial: u8) -> Option<Seat> {
        match self.seats[no] {
            Some(seat) if seat.serial == serial => Some(seat),
            _ => None,
        }
    }

    pub fn is_voter(&self, no: MemberNo) -> bool {
        matches!(self.seats[no], Some(Seat { is_learner: false, .. }))
    }

    pub fn has_removed(&self, no: MemberNo, serial: u8) -> bool {
        serial <= self.issued && self.seat(no, serial).is_none()
    }

    /// Returns the host of the member with this ID.
    pub fn find(&self, id: MemberId) -> Option<MemberNo> {
        (0..MAX_MEMBERS).find(|&no| self.seats[no].is_some_and(|seat| member_id(no, seat.serial) == id))
    }
}

impl World {
    /// Returns the newest committed member list.
    pub fn list(&self) -> Roster {
        let newest = self
            .members
            .iter()
            .filter(|member| member.has_data)
            .max_by_key(|member| (member.data.forced(), member.data.commit));
        newest.map_or(Roster::founders(self.members.len()), |member| member.data.applied().list)
    }

    /// Returns the seat of the member whose data is on this host.
    pub fn seat_in(&self, list: &Roster, no: MemberNo) -> Option<Seat> {
        list.seat(no, self.members[no].serial)
    }

    pub fn votes_in(&self, list: &Roster, no: MemberNo) -> bool {
        matches!(self.seat_in(list, no), Some(Seat { is_learner: false, .. }))
    }

    /// Returns the number of voters, including any that were added externally.
    pub fn voters_in(&self, list: &Roster) -> usize {
        (0..self.members.len()).filter(|&no| list.is_voter(no)).count() + self.added_voters
    }

    /// Proposes a change through a member. Returns false if etcd rejects it.
    ///
    /// The model leaves out `strict-reconfig-check`, because it can be turned off, and so quorate must not rely on it.
    pub fn propose_change(&mut self, through: MemberNo, change: ListChange) -> bool {
        let Some(leader) = self.leader().filter(|&leader| self.connected(leader, through)) else { return false };
        let data = &self.members[leader].data;
        let list = data.applied().list;
        // Raft drops a change while another one is not applied.
        let is_pending = data.log[data.commit..].iter().any(|entry| matches!(entry.payload, Payload::List(_)));
        let is_valid = match change {
            ListChange::Add { no, as_learner } => {
                let has_learner = self.added_learners > 0 || list.seats.iter().flatten().any(|seat| seat.is_learner);
                list.seats[no].is_none() && !(as_learner && has_learner)
            }
            ListChange::Promote(no) => {
                let matched = self.members[leader].node().map_or(0, |node| node.matched[no]);
                list.seats[no].is_some_and(|seat| seat.is_learner) && matched * 100 >= data.log.len() * READY_PERCENT
            }
            ListChange::Remove(no) | ListChange::Update { no, .. } => list.seats[no].is_some(),
            ListChange::Force(_) => false,
        };
        if is_pending || !is_valid {
            return false;
        }
        let data = &mut self.members[leader].data;
        data.append(data.term, Payload::List(change));
        self.log(|world| format!("{} proposes {change:?}", world.members[leader].name));
        true
    }
}
