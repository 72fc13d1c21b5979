//! Changes a member's peer URLs in the member list, and checks that the others reach it there.

use std::time::Duration;

use super::{POLL_INTERVAL, Task};
use crate::etcd::MemberRequest;
use crate::execute::effects::{Performer, done};
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::facts::inventory::{EtcdFacts, ListedMember};
use crate::facts::url_list::are_same;
use crate::journal::Detail;
use crate::plan::model::{Action, Gate, Kind, MemberAction, MembershipChange, PeerUrlChange, Step, TurnOp};
use crate::runtime::{Digest, MemberNow};
use crate::units::{Hinted as _, MemberId, MemberName};

fn task<'t, 'w>(
    performer: &'t Performer<'w>,
    step: &'t Step,
    name: &'t MemberName,
    peers: Vec<MemberName>,
) -> Task<'t, 'w> {
    Task { performer, step, name, peers, uses_v2_api: false }
}

fn others(performer: &Performer<'_>, name: &MemberName) -> Vec<MemberName> {
    performer.world.present().map(|(other, _)| other.clone()).filter(|other| other != name).collect()
}

impl Task<'_, '_> {
    async fn set_urls(
        &self,
        id: MemberId,
        peer_urls: &[String],
        gates: &[Gate],
        observer: &mut Observer<'_>,
    ) -> Performed {
        let is_done =
            |list: &[ListedMember]| list.iter().any(|listed| listed.id == id && are_same(&listed.peer_urls, peer_urls));
        self.change_list(MemberRequest::Update { id, peer_urls }, gates, is_done, observer).await?;
        Ok(done(Detail::Nothing))
    }

    /// Changes the entry of a member that is not restarted.
    pub(super) async fn correct_urls(
        &self,
        change: &PeerUrlChange,
        is_listening: bool,
        observer: &mut Observer<'_>,
    ) -> Performed {
        if is_listening {
            check(self.performer, self.name, &change.to, &self.peers).await?;
        }
        self.set_urls(change.id, &change.to, &self.step.before, observer).await
    }
}

/// Changes the entry of a member that is about to be restarted.
pub(in crate::execute) async fn update(
    performer: &Performer<'_>,
    step: &Step,
    name: &MemberName,
    change: &PeerUrlChange,
    observer: &mut Observer<'_>,
) -> Performed {
    let all = performer.world.present().map(|(name, _)| name.clone()).collect();
    task(performer, step, name, all).set_urls(change.id, &change.to, &step.before, observer).await
}

/// Gives a member that was rolled back its old entry.
pub(in crate::execute) async fn revert(
    performer: &Performer<'_>,
    action: &MemberAction,
    observer: &mut Observer<'_>,
) -> Result<(), ExecuteError> {
    let step = performer.plan.steps().find(|step| matches!(&step.action, Action::Member(own) if own == action));
    for operation in &action.operations {
        let (TurnOp::UpdatePeerUrls(change), Some(step)) = (operation, step) else { continue };
        let mut peers = others(performer, &action.member);
        if peers.len() < 2 {
            peers.push(action.member.clone());
        }
        task(performer, step, &action.member, peers).set_urls(change.id, &change.from, &[], observer).await?;
    }
    Ok(())
}

/// After a failed run, gives each member that has not come up at its new URLs its old entry. It may still run at the old ones.
pub(in crate::execute) async fn revert_unused(performer: &Performer<'_>, observer: &mut Observer<'_>) {
    if performer.plan.kind != Kind::Urls {
        return;
    }
    for step in performer.plan.steps() {
        let Some((name, MembershipChange::UpdatePeerUrls { change, is_listening: false })) = step.membership_change()
        else {
            continue;
        };
        let observation = observer.observation(&[], false).await;
        let has_new_entry = |etcd: &EtcdFacts| {
            etcd.members.iter().any(|listed| listed.id == change.id && are_same(&listed.peer_urls, &change.to))
        };
        let is_changed = observation.responding().any(|(_, etcd)| has_new_entry(etcd));
        let has_joined = observation.facts(name).is_some_and(|etcd| etcd.leader.is_some());
        if !is_changed || has_joined || change.from.is_empty() || keeps_running(performer, name).await {
            continue;
        }
        let peers = observation.responding().map(|(peer, _)| peer.clone()).filter(|peer| peer != name).collect();
        let old = change.from.join(", ");
        match task(performer, step, name, peers).set_urls(change.id, &change.from, &[], observer).await {
            Ok(_) => {
                performer.notice(format!("the member list has {name} at {old} again"));
                // Its supervisor would keep trying, and might bring it up beside the original, under the same ID.
                if let Err(error) = performer.world.stop(name).await {
                    performer.notice(error.problem().context(format!("{name} may still start at its new address")));
                }
            }
            Err(error) => {
                performer
                    .notice(error.problem().context(format!("the member list cannot be given {old} for {name} again")));
            }
        }
    }
}

/// Whether one process of the member lasts. It may only be slow to catch up, for which it needs its new entry.
async fn keeps_running(performer: &Performer<'_>, name: &MemberName) -> bool {
    const LONGER_THAN_A_FAILED_START: Duration = Duration::from_secs(3);
    let process = async || match performer.world.member(name).ok()?.runtime.is_running(Digest::Skip).await.ok()? {
        MemberNow::Running(process) => Some((process.pid, process.started)),
        MemberNow::Stopped => None,
    };
    let Some(first) = process().await else { return false };
    performer.world.clock.sleep(LONGER_THAN_A_FAILED_START).await;
    process().await == Some(first)
}

pub(in crate::execute) async fn check_after_restart(
    performer: &Performer<'_>,
    name: &MemberName,
    urls: &[String],
) -> Performed {
    check(performer, name, urls, &others(performer, name)).await?;
    Ok(done(Detail::Nothing))
}

/// Tries until the member's start times out, or its process has exited.
async fn check(
    performer: &Performer<'_>,
    name: &MemberName,
    urls: &[String],
    peers: &[MemberName],
) -> Result<(), ExecuteError> {
    let world = performer.world;
    let member = performer.world.member(name)?;
    let timeout = world.cluster.rollout.ready_timeout.duration();
    let wait = world.clock.wait_up_to(timeout).every(POLL_INTERVAL * 5);
    let is_hidden = |url: &str| {
        member.facts.and_then(|facts| facts.container.as_ref()).is_some_and(|container| container.hides(url))
    };
    for from in peers.iter().filter(|peer| *peer != name) {
        for url in urls.iter().filter(|url| !is_hidden(url)) {
            while let Err(problem) = world.observer.connect_as_peer(from, url).await {
                let has_exited = matches!(member.runtime.is_running(Digest::Skip).await, Ok(MemberNow::Stopped));
                if has_exited || !wait.pause().await {
                    return Err(ExecuteError::PeerUnreachable {
                        member: name.clone(),
                        from: from.clone(),
                        url: url.clone(),
                        problem,
                    });
                }
            }
        }
    }
    Ok(())
}
