//! The life of a member in a cluster whose member list changes: how it is created, joins, publishes its name, learns of
//! its removal, and is retired.

use std::collections::BTreeSet;

use crate::runtime::{CreateSpec, Refusal, TrialOutcome, member_args};
use crate::sim::member::Publication;
use crate::sim::member_list::{member_id, peer_url};
use crate::sim::raft::{Data, Payload};
use crate::sim::world::{MemberNo, World};

/// The maximum number of entries that a new member lacks after it has received a snapshot.
const MAX_ENTRIES_AFTER_SNAPSHOT: usize = 40;

/// How long a leader keeps running after it has applied its own removal, so that the others learn of the commit.
const REMOVED_LEADER_DELAY: u64 = 1000;

impl World {
    /// Gives a starting member without data its ID and a snapshot. Returns false if it exits instead.
    pub fn join_if_empty(&mut self, no: MemberNo) -> bool {
        let member = &self.members[no];
        if member.has_data {
            return true;
        }
        if !member.joins() {
            // Its peers report that it was bootstrapped before.
            self.check_empty_bootstrap(no);
            return false;
        }
        let initial = member.option("initial-cluster").unwrap_or_default().split(',');
        let expected: BTreeSet<String> = initial.filter_map(|peer| Some(peer.split_once('=')?.1.to_owned())).collect();
        let is_asked = |peer: &MemberNo| {
            self.members[*peer].serves() && self.connected(no, *peer) && expected.contains(&peer_url(*peer))
        };
        let Some(peer) = (0..self.members.len()).find(is_asked) else { return false };
        let list = self.members[peer].data.applied().list;
        let listed: BTreeSet<String> =
            (0..self.members.len()).filter(|&no| list.seats[no].is_some()).map(peer_url).collect();
        let matches = listed == expected && self.added_voters + self.added_learners == 0;
        // Under an ID that has run before, it would panic at the leader's first message.
        let Some(seat) = list.seats[no].filter(|seat| matches && !seat.has_started) else { return false };
        let mut data = Data { vote: None, newest_writer: None, ..self.members[peer].data.clone() };
        data.commit = data.commit.saturating_sub(self.rng.index(MAX_ENTRIES_AFTER_SNAPSHOT)).max(1);
        data.log.truncate(data.commit);
        let member = &mut self.members[no];
        member.data = data;
        member.has_data = true;
        member.serial = seat.serial;
        member.id = member_id(no, seat.serial);
        true
    }

    /// Advances a started member toward serving clients, which it does once it has applied its own name from the log.
    pub fn publish(&mut self, no: MemberNo) {
        let member = &self.members[no];
        let Some(process) = member.process.as_ref() else { return };
        if !member.serves() {
            return;
        }
        let proposed_in = match process.publication {
            Publication::Applied => return,
            Publication::Pending => None,
            Publication::Proposed { index, term } => {
                if member.data.commit >= index && member.data.log[index - 1].term == term {
                    self.members[no].process.iter_mut().for_each(|process| process.publication = Publication::Applied);
                    self.log(|world| format!("{} is ready for clients", world.members[no].name));
                    return;
                }
                Some(term)
            }
        };
        let leader = member.node().and_then(|node| node.leader);
        let Some(leader) = leader.filter(|&leader| self.is_healthy(no) && self.connected(no, leader)) else { return };
        let serial = member.serial;
        let data = &mut self.members[leader].data;
        if proposed_in != Some(data.term) {
            data.append(data.term, Payload::Publish { no, serial });
            let publication = Publication::Proposed { index: data.log.len(), term: data.term };
            self.members[no].process.iter_mut().for_each(|process| process.publication = publication);
        }
    }

    /// Ends a member once it has applied its own removal, or a peer has rejected it as removed.
    pub fn exit_if_removed(&mut self, no: MemberNo) {
        let serial = self.members[no].serial;
        let knows = |peer: MemberNo| {
            let member = &self.members[peer];
            member.serves() && member.data.applied().list.has_removed(no, serial) && self.connected(no, peer)
        };
        if !self.members[no].serves() || !(0..self.members.len()).any(knows) {
            return;
        }
        if self.members[no].leads() {
            let at = self.now + REMOVED_LEADER_DELAY;
            self.members[no].process.iter_mut().for_each(|process| process.dies_at = process.dies_at.or(Some(at)));
        } else {
            self.log(|world| format!("{} learns that it was removed and exits", world.members[no].name));
            self.die(no);
        }
    }

    /// Installs a member's binary and service, as `create-systemd.sh` and `create-process.sh` do.
    pub fn create(&mut self, no: MemberNo, spec: &CreateSpec, is_supervised: bool) -> Result<(), Refusal> {
        let text = member_args(spec).map_err(|_| Refusal::Failed)?.join("\n") + "\n";
        let member = &self.members[no];
        if member.process.is_some() || member.has_data || (member.has_service && member.settings.text != text) {
            return Err(Refusal::Exists);
        }
        let release = self.release(&spec.version).filter(|release| member.has_in_store(*release));
        let release = release.ok_or(Refusal::Missing)?;
        self.need_space(no)?;
        let member = &mut self.members[no];
        member.has_service = true;
        member.binary = Some(release);
        member.settings.text = text;
        member.has_data_dir = true;
        member.unit_enabled = is_supervised;
        member.restarts = is_supervised;
        Ok(())
    }

    /// Disables a member and renames its data directory, as `retire-systemd.sh` and `retire-process.sh` do. Returns whether it had data.
    pub fn retire(&mut self, no: MemberNo, id: &str) -> Result<bool, Refusal> {
        let member = &mut self.members[no];
        member.unit_enabled = false;
        member.next_start_args.clear();
        member.cancel_restart();
        if member.process.is_some() {
            return Err(Refusal::Busy);
        }
        let had_data = member.has_data;
        if had_data {
            member.replacement.aside.push((id.to_owned(), member.data.clone()));
            member.lose_data();
            // A plain process creates the directory itself.
            member.has_data_dir = !member.restarts;
        }
        member.was_retired = true;
        Ok(had_data)
    }

    /// The result of a trial start, which shares only the disk, and with `copies_data` the data, with the member.
    pub fn trial(&self, no: MemberNo, copies_data: bool) -> TrialOutcome {
        let fails = self.disk_is_full(no) || (copies_data && self.members[no].is_damaged);
        if fails { TrialOutcome::Exited { log: Vec::new() } } else { TrialOutcome::Served }
    }
}
