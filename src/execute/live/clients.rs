//! Resets the connections of a stopping member's clients.

use url::Url;

use crate::execute::live::world::World;
use crate::facts::url_list::{self, LISTEN_CLIENT, LISTEN_HTTP};
use crate::runtime::clients::drop_clients;
use crate::units::MemberName;

const DEFAULT_CLIENT_PORT: u16 = 2379;

/// Returns false if the host cannot do that. The member then only takes longer to stop.
pub(super) async fn drop_all(world: &World, name: &MemberName, pid: u32) -> bool {
    let Ok(member) = world.member(name) else { return false };
    let Some(facts) = &member.facts else { return false };
    let urls = [LISTEN_CLIENT, LISTEN_HTTP].into_iter().flat_map(|option| url_list::urls(facts, option));
    let mut ports: Vec<u16> = urls.filter_map(|url| Url::parse(&url).ok()?.port_or_known_default()).collect();
    ports.sort_unstable();
    ports.dedup();
    if ports.is_empty() {
        ports.push(DEFAULT_CLIENT_PORT);
    }
    let dropped = drop_clients(&member.host, pid, &ports).await;
    dropped.inspect_err(|error| tracing::debug!(%error, "the member will wait for its clients")).is_ok()
}
