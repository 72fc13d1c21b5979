//! Recognizes a snapshot of another cluster. A plain file does not record whose it is.

use crate::facts::identity::{KeySample, Likeness};
use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::units::listed;

/// What a snapshot shows about its cluster.
pub(crate) struct SnapshotTraits {
    pub peer_urls: Vec<String>,
    pub first_keys: Vec<KeySample>,
}

/// Returns why the snapshot is not of the observed cluster. Either trait alone can change within one history, so the keys or
/// the addresses are enough, unless the keys contradict each other.
pub(crate) fn why_foreign(snapshot: &SnapshotTraits, inventory: &Inventory) -> Option<String> {
    let record = inventory.own_record();
    let recorded_keys = record.and_then(|own| own.position.as_ref()).map_or(&[][..], |position| &position.keys);
    match KeySample::compare(recorded_keys, &snapshot.first_keys) {
        Likeness::Same => return None,
        Likeness::Contradictory => return Some("its keys have other values at the same revisions".to_owned()),
        Likeness::Unrelated => {}
    }
    let survey = Survey::from_inventory(inventory);
    let mut known: Vec<&String> =
        survey.serving().flat_map(|(_, etcd)| &etcd.members).flat_map(|member| &member.peer_urls).collect();
    if let Some(own) = record {
        known.extend(own.members.iter().map(|member| &member.peer_url).chain(&own.former_urls));
    }
    // The scheme changes with a move to TLS.
    let address = |url: &str| url.split_once("://").map(|(_, address)| address.to_owned());
    let is_known = |url: &String| known.iter().any(|known| address(known) == address(url));
    let is_unrelated = !known.is_empty() && !snapshot.peer_urls.is_empty() && !snapshot.peer_urls.iter().any(is_known);
    is_unrelated.then(|| format!("its members were at {}", listed(snapshot.peer_urls.iter())))
}
