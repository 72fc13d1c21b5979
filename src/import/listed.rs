//! The members of the cluster that is imported: as a member lists them, or as the members' options do if none responds.

use crate::erased::Order as _;
use crate::facts::inventory::{Inventory, ListedMember, MemberFacts, MemberView};
use crate::facts::survey::Survey;
use crate::units::MemberId;

pub(super) struct MemberList {
    /// Sorted by name. Those from options have ID 0.
    pub members: Vec<ListedMember>,
    /// A member has reported it. `initial-cluster` may be outdated.
    pub is_live: bool,
}

impl MemberList {
    pub fn of(inventory: &Inventory) -> Self {
        let survey = Survey::from_inventory(inventory);
        let newest = survey.serving().max_by_key(|(_, etcd)| (!etcd.is_learner, etcd.raft_index));
        let mut members = match newest {
            Some((_, etcd)) => etcd.members.to_vec(),
            None => {
                let all = || inventory.members.iter().filter_map(facts);
                all().map(own_entry).chain(all().flat_map(initial_cluster)).collect()
            }
        };
        members.order_by(|one, other| one.name.cmp(&other.name));
        if newest.is_none() {
            members.dedup_by(|later, first| later.name == first.name);
        }
        Self { members, is_live: newest.is_some() }
    }

    /// Returns what is known of the URLs of a member.
    pub fn entry(&self, view: &MemberView) -> Option<ListedMember> {
        let is_own = |entry: &&ListedMember| match view.etcd.known() {
            Some(etcd) => entry.id == etcd.member_id,
            None => entry.name == view.name.as_str(),
        };
        self.members.iter().find(is_own).cloned().or_else(|| facts(view).map(own_entry))
    }
}

pub(super) fn facts(view: &MemberView) -> Option<&MemberFacts> {
    view.host.known()?.member.as_ref()
}

/// The entry that a member's options describe.
pub(super) fn own_entry(facts: &MemberFacts) -> ListedMember {
    ListedMember {
        id: MemberId(0),
        name: items(facts, "name").pop().unwrap_or_else(|| "default".to_owned()),
        peer_urls: items(facts, "initial-advertise-peer-urls"),
        client_urls: items(facts, "advertise-client-urls"),
        is_learner: false,
    }
}

fn initial_cluster(facts: &MemberFacts) -> Vec<ListedMember> {
    let entry = |item: &String| {
        let (name, url) = item.split_once('=')?;
        let name = name.to_owned();
        let peer_urls = vec![url.to_owned()];
        Some(ListedMember { id: MemberId(0), name, peer_urls, client_urls: Vec::new(), is_learner: false })
    };
    items(facts, "initial-cluster").iter().filter_map(entry).collect()
}

fn items(facts: &MemberFacts, option: &str) -> Vec<String> {
    let items = facts.option(option).into_iter().flat_map(|option| option.value.split(','));
    items.map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
}
