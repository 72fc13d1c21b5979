//! Checks that a joining member and the others can reach each other's peer ports, before the member list changes.

use futures_util::future::join;

use crate::erased::join_all;
use crate::execute::effects::{Performer, done, skipped};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::facts::urls::host_of;
use crate::journal::{Detail, EffectResult};
use crate::plan::base::layout;
use crate::plan::model::{MembershipChange, Plan};
use crate::runtime::PortState;
use crate::units::{MemberName, fix};

const MAX_ROUNDS: u32 = 3;

/// One connection attempt: from which member's host, to which URL, and its result.
type Attempt<'a> = (&'a MemberName, &'a str, PortState);

pub(super) async fn check(
    performer: &Performer<'_>,
    name: &MemberName,
    own_urls: &[String],
    peers: &[MemberName],
) -> Performed {
    let urls = peers.iter().flat_map(|peer| urls_to_try(performer.plan, peer));
    let outbound = join_all(urls.map(|url| attempt(performer, name, url)));
    let inbound = join_all(own_urls.iter().map(|url| repeated_attempts(performer, name, url, peers)));
    let (outbound, inbound) = join(outbound, inbound).await;
    let mut attempts = outbound.into_iter().collect::<Result<Vec<_>, _>>()?;
    for some in inbound {
        attempts.extend(some?);
    }
    let failed = attempts.iter().filter(|(.., state)| matches!(state, PortState::Closed | PortState::Unreachable));
    let problems: Vec<String> = failed.map(|(from, url, _)| format!("the host of {from} cannot reach {url}")).collect();
    Ok(if !problems.is_empty() {
        let todo = vec![fix!("check the peer URLs, routes and firewalls; the member list was not changed")];
        EffectResult::refusal(problems.join("; "), todo)
    } else if attempts.iter().all(|(.., state)| *state == PortState::Open) {
        done(Detail::Nothing)
    } else {
        skipped("some connections were not tried: that needs bash, and a TCP peer URL that the new host can listen on")
    })
}

/// Returns the URLs at which a peer must answer. An entry of the member list that the plan replaces may be wrong.
fn urls_to_try<'a>(plan: &'a Plan, peer: &MemberName) -> &'a [String] {
    let update = plan.steps().find(|step| step.action.peer_url_change().is_some_and(|(name, _)| name == peer));
    let Some(update) = update else {
        let entry = plan.basis.member_list.iter().find(|listed| listed.name == peer.as_str());
        return entry.map_or(&[], |listed| &listed.peer_urls);
    };
    match update.membership_change() {
        Some((_, MembershipChange::UpdatePeerUrls { change, is_listening: true })) => &change.to,
        // It does not listen at its new URLs yet. Its own steps check those.
        _ => &[],
    }
}

/// Repeats the attempts after a refusal, because the old member may be in a restart loop, and so listen only at times.
async fn repeated_attempts<'a>(
    performer: &Performer<'_>,
    name: &MemberName,
    url: &'a str,
    peers: &'a [MemberName],
) -> Result<Vec<Attempt<'a>>, ExecuteError> {
    for _ in 1..MAX_ROUNDS {
        let attempts = attempts_from_peers(performer, name, url, peers).await?;
        if attempts.iter().all(|(.., state)| *state != PortState::Closed) {
            return Ok(attempts);
        }
    }
    attempts_from_peers(performer, name, url, peers).await
}

/// Tries the new member's URL from each peer. A port without a listener refuses connections just as a firewall may, so
/// after a refusal the attempts are repeated with a temporary listener.
async fn attempts_from_peers<'a>(
    performer: &Performer<'_>,
    name: &MemberName,
    url: &'a str,
    peers: &'a [MemberName],
) -> Result<Vec<Attempt<'a>>, ExecuteError> {
    let from_all = || join_all(peers.iter().map(|peer| attempt(performer, peer, url)));
    let mut attempts = from_all().await.into_iter().collect::<Result<Vec<_>, _>>()?;
    let has = |wanted| attempts.iter().any(|(.., state)| *state == wanted);
    // If any peer connects, the member that is being replaced still listens.
    let is_unclear = has(PortState::Closed) && !has(PortState::Open);
    if !is_unclear {
        return Ok(attempts);
    }
    let Some((address, port)) = address_and_port(url) else { return Ok(attempts) };
    // A member that is replaced in place has already been reached at this URL.
    let mut started = performer.plan.basis.member_list.iter().filter(|listed| listed.name == name.as_str());
    if started.any(|listed| listed.peer_urls.iter().any(|old| old == url)) {
        attempts.retain(|(.., state)| *state != PortState::Closed);
        return Ok(attempts);
    }
    let world = performer.world;
    let member = performer.world.member(name)?;
    let etcd = match performer.plan.creation_of(name) {
        Some(create) => layout::staged(&world.cluster.runtime, &create.version, "etcd"),
        None => member.site.binary.clone(),
    };
    if let Some(listener) = member.host.listen(&etcd, address, port).await? {
        let repeated = from_all().await;
        member.host.stop_listening(listener).await?;
        return repeated.into_iter().collect();
    }
    for (.., state) in attempts.iter_mut().filter(|(.., state)| *state == PortState::Closed) {
        *state = PortState::Unknown;
    }
    Ok(attempts)
}

async fn attempt<'a>(
    performer: &Performer<'_>,
    from: &'a MemberName,
    url: &'a str,
) -> Result<Attempt<'a>, ExecuteError> {
    let state = match address_and_port(url) {
        Some((address, port)) => performer.world.member(from)?.host.probe_port(address, port).await?,
        None => PortState::Unknown,
    };
    Ok((from, url, state))
}

fn address_and_port(url: &str) -> Option<(&str, &str)> {
    Some((host_of(url)?, url.rsplit_once(':')?.1.trim_end_matches('/')))
}
