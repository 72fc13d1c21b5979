//! The state of the model at one moment. The driver decides on an observation and acts later, so its decisions are checked against
//! the state at the time of that observation.

use crate::sim::invariants::Listed;
use crate::sim::member_list::Roster;
use crate::sim::world::{MemberNo, ReleaseNo, World};
use crate::units::Minor;

#[derive(Debug, Clone)]
pub struct Truth {
    pub at: u64,
    pub members: Vec<MemberTruth>,
    pub leader: Option<MemberNo>,
    /// The leader's term, or 0 without a leader.
    pub term: u32,
    pub voters: usize,
    pub list: Roster,
    pub listed: Listed,
    pub alarm: Option<(MemberNo, &'static str)>,
}

#[derive(Debug, Clone, Copy)]
pub struct MemberTruth {
    /// Its process is starting or serving, or its host is unreachable.
    pub may_be_up: bool,
    pub serves: bool,
    pub answers: bool,
    pub is_healthy: bool,
    pub follows: Option<MemberNo>,
    pub commit: usize,
    pub runs: Option<ReleaseNo>,
    pub cluster_version: Minor,
}

impl Truth {
    pub fn quorum(&self) -> usize {
        self.voters / 2 + 1
    }
}

impl World {
    pub fn truth(&self) -> Truth {
        let members = self.members.iter().enumerate().map(|(no, member)| MemberTruth {
            may_be_up: self.is_up(no) || !self.reachable(no),
            serves: member.serves(),
            answers: self.responds(no),
            is_healthy: self.is_healthy(no),
            follows: member.node().and_then(|node| node.leader),
            commit: member.data.commit,
            runs: member.runs(),
            cluster_version: member.data.applied().cluster_version,
        });
        let leader = self.leader();
        let list = self.list();
        Truth {
            at: self.now,
            members: members.collect(),
            leader,
            term: leader.map_or(0, |leader| self.members[leader].data.term),
            voters: self.voters_in(&list),
            list,
            listed: self.listed(),
            alarm: self.alarm,
        }
    }
}
