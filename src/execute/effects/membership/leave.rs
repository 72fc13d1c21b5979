//! Removes a member from the member list, once it is sure to come back as planned, and not by itself.

use std::net::IpAddr;

use super::Task;
use crate::erased::join_all;
use crate::execute::effects::done;
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::facts::urls::host_of;
use crate::journal::{Detail, EffectResult};
use crate::plan::model::Gate;
use crate::units::{MemberId, fix};

impl Task<'_, '_> {
    pub(super) async fn leave(&self, id: MemberId, observer: &mut Observer<'_>) -> Performed {
        if let Some(reason) = self.find_unresolved_name(id).await? {
            let fix = fix!(
                "correct its initial-advertise-peer-urls, or make that name resolve. A pod needs a headless Service \
                 with publishNotReadyAddresses. The member list was not changed"
            );
            return Ok(EffectResult::refusal(reason, vec![fix]));
        }
        // A removed member exits, and its script acts at the restart. If the others need its vote, the next step must win that race.
        if let Ok(member) = self.member()
            && self.have_peers_a_quorum()
            && member.runtime.rejoins_by_itself().await?
        {
            self.stop(observer).await?;
        }
        self.remove(id, &self.step.before, observer).await?;
        Ok(done(Detail::LeftCluster { id }))
    }

    fn have_peers_a_quorum(&self) -> bool {
        let others = self.peers.iter().filter(|peer| *peer != self.name).count();
        self.step
            .before
            .iter()
            .any(|gate| matches!(gate, Gate::Voters { peer_urls, .. } if others * 2 > peer_urls.len()))
    }

    /// Checks the URLs at which a container returns, if they exist only in its own network. An earlier step has connected to
    /// any other URL.
    async fn find_unresolved_name(&self, id: MemberId) -> Result<Option<String>, ExecuteError> {
        let plan = self.performer.plan;
        let (Some(joining), Ok(member)) = (plan.joining_of(self.name), self.member()) else { return Ok(None) };
        let Some(container) = member.facts.and_then(|facts| facts.container.as_ref()) else { return Ok(None) };
        let entry = plan.basis.member_list.iter().find(|listed| listed.id == id);
        let hosts = joining.peer_urls.iter().filter(|url| container.hides(url)).filter_map(|url| host_of(url));
        for name in hosts.filter(|host| host.parse::<IpAddr>().is_err()) {
            let is_in_use = entry.is_some_and(|entry| entry.peer_urls.iter().any(|url| host_of(url) == Some(name)));
            // The name of a container that is down may be gone until it starts again.
            if is_in_use && member.client.version().await.is_err() {
                continue;
            }
            let peers = self.peers.iter().filter_map(|peer| Some((peer, self.performer.world.member(peer).ok()?)));
            for (peer, result) in join_all(peers.map(async |(peer, it)| (peer, it.runtime.resolves(name).await))).await
            {
                if !result?.unwrap_or(is_in_use) {
                    return Ok(Some(format!("{peer} has not resolved {name}, at which {} would return", self.name)));
                }
            }
        }
        Ok(None)
    }
}
