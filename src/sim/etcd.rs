//! The simulated etcd API: members' responses, and the effects of requests on the model.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;

use crate::etcd::{
    Accounts, AuthRequest, Comparison, Consistency, EtcdAdmin, EtcdError, HashKv, KeyDigest, ListedMember,
    MemberRequest, PageMismatch, StatusAnswer, V2Content, V2Key, V2Node, V2Tree, VersionAnswer,
};
use crate::etcd::{Metrics, Record};
use crate::execute::ExecuteError;
use crate::execute::gates::GateObservation;
use crate::execute::interfaces::environment::Links;
use crate::execute::interfaces::environment::{LinkState, Observer};
use crate::facts::inventory::{EtcdFacts, Observed};
use crate::observe::QuickOptions;
use crate::sim::bridge::{ActiveRun, Bridge, SimMember};
use crate::sim::host::CONNECT_TIMEOUT;
use crate::sim::member_list::{ListChange, peer_url};
use crate::sim::mutation::Mutation;
use crate::sim::render::fold;
use crate::sim::world::{MemberNo, Release, TICK, World};
use crate::spec::model::Toggle;
use crate::units::{MemberId, MemberName, Minor, RaftIndex, Revision, Sha256};

/// The duration of an observation, normally and when a member is unresponsive.
const OBSERVATION_TIME: u64 = 20;
const UNRESPONSIVE_OBSERVATION_TIME: u64 = 1500;

/// The timeout of a quorum read.
const READ_TIMEOUT: u64 = 5000;

/// The chance, in percent, that a batch of no-ops makes a member take a raft snapshot.
const SNAPSHOT_CHANCE: u64 = 60;

/// The v3 keys of a member whose writes have this digest.
pub fn key_digest(revision: u64, digest: u64) -> KeyDigest {
    KeyDigest { revision: Some(Revision(revision)), keys: revision, digest: Sha256::of(&digest.to_le_bytes()) }
}

/// The v2 keys of a member whose writes have this digest. Simulated clients use the v3 API if it exists, and otherwise
/// overwrite one v2 key.
pub fn v2_tree(release: &Release, revision: u64, digest: u64) -> V2Tree {
    if release.v3 {
        return V2Tree { index: 0, nodes: Vec::new() };
    }
    let node = V2Node::Value(u128::from(digest).to_le_bytes());
    V2Tree { index: revision, nodes: vec![V2Key { path: "/key".into(), node, modified: revision, expires: false }] }
}

#[async_trait(?Send)]
impl Observer for Bridge<'_> {
    async fn observe(&self, options: &QuickOptions<'_>) -> Vec<(MemberName, Observed<EtcdFacts>)> {
        let any_unreachable = self.with(|run| run.hosts.iter().any(|&no| !run.sim.world.reachable(no)));
        self.pass(if any_unreachable { UNRESPONSIVE_OBSERVATION_TIME } else { OBSERVATION_TIME }).await;
        self.with(|run| {
            let hides_version = run.is_rolling_back() && run.sim.mutated(Mutation::PutBackTooLate);
            let sim = &mut *run.sim;
            let mut answers = Vec::with_capacity(sim.world.members.len());
            for &no in &run.hosts {
                let mut seen = sim.renderer.answer(&sim.world, no);
                if let Observed::Known(facts) = &mut seen {
                    if options.health == Toggle::Off {
                        facts.unhealthy = None;
                    }
                    if sim.mutated(Mutation::PromotesEarly) && !sim.world.list().is_voter(no) {
                        facts.raft_applied_index = Some(RaftIndex(u64::MAX));
                    }
                    if hides_version {
                        facts.cluster_version = None;
                    }
                }
                answers.push((sim.world.members[no].name.clone(), seen));
            }
            run.observed = sim.world.truth();
            if run.is_rolling_back() {
                let look = GateObservation { members: answers.iter().cloned().collect(), ..GateObservation::default() };
                run.notes.saw_no_leader = look.leader().is_none();
            }
            // The responses are in flight, and age while the controller is suspended.
            run.maybe_suspend();
            answers
        })
    }

    /// Only needed after a compaction.
    async fn compare_pages(
        &self,
        reference: &MemberName,
        _others: &[&MemberName],
    ) -> Result<Comparison<KeyDigest, PageMismatch>, ExecuteError> {
        Err(self.unmodeled_request(reference.as_str(), "compare page by page").into())
    }

    async fn links(&self, members: &[(&MemberName, &EtcdFacts)]) -> Links {
        self.with(|run| {
            let world = &run.sim.world;
            let number = |facts: &EtcdFacts| world.members.iter().position(|member| member.id == facts.member_id);
            let mut broken = Vec::new();
            for (index, (one, own)) in members.iter().enumerate() {
                for (other, its) in &members[index + 1..] {
                    if number(own).zip(number(its)).is_some_and(|(from, to)| !world.connected(from, to)) {
                        broken.push([(*one).clone(), (*other).clone()]);
                    }
                }
            }
            let metrics = members.iter().filter_map(|&(name, facts)| {
                let process = world.members[number(facts)?].process.as_ref()?;
                Some((name.clone(), Metrics { started_at: Some(process.pid.into()), ..Metrics::default() }.into()))
            });
            Links { broken, metrics: metrics.collect() }
        })
    }

    async fn connect_as_peer(&self, _from: &MemberName, url: &str) -> Result<(), String> {
        self.pass(OBSERVATION_TIME).await;
        let is_open = self.with(|run| {
            let world = &run.sim.world;
            world.present().any(|no| world.is_up(no) && world.listens_at(no) == url)
        });
        is_open.then_some(()).ok_or_else(|| "connection refused".to_owned())
    }

    async fn check_locks(&self) -> Result<(), String> {
        if self.world(|world| world.has_lost_locks) { Err("the link was lost".to_owned()) } else { Ok(()) }
    }

    fn have_locks_lapsed(&self) -> bool {
        self.with(|run| run.sim.absence.has_lapsed && !run.is_blind_to_sleep())
    }

    async fn is_link_steady(&self) -> bool {
        self.with(|run| {
            // The driver asks this after an effect, which may never get an outcome.
            run.effect = None;
            !run.sim.world.has_lost_locks || run.sim.mutated(Mutation::LinkIgnored)
        })
    }

    fn is_link_silent(&self) -> bool {
        self.world(|world| world.now < world.link_down_until)
    }

    async fn restore_link(&self) -> LinkState {
        self.pass(UNRESPONSIVE_OBSERVATION_TIME).await;
        if self.is_link_silent() {
            return LinkState::Down("the link is lost".to_owned());
        }
        self.with(ActiveRun::take_locks_again)
    }
}

impl Bridge<'_> {
    /// Fails the seed, because a plan needs something that the model cannot do.
    fn unmodeled_request(&self, endpoint: &str, request: &str) -> EtcdError {
        self.world(|world| world.violate("modeled", format!("the model lacks the request `{request}`")));
        EtcdError::Unsupported { endpoint: endpoint.to_owned(), request: request.to_owned() }
    }

    /// A linearizable read of this member: it has then applied all that was acknowledged before.
    pub async fn read_through_quorum(&self, no: MemberNo) -> Result<(), EtcdError> {
        let applied = |world: &World, no: MemberNo| world.members[no].data.applied().revision;
        let wanted = self.world(|world| {
            let leader = world.leader()?;
            if !world.is_healthy(no) {
                return None;
            }
            Some(applied(world, leader).max(world.acknowledged.1))
        });
        let has_caught_up = |world: &World| wanted.is_some_and(|wanted| applied(world, no) >= wanted);
        self.wait_until(READ_TIMEOUT, |world| !world.responds(no) || has_caught_up(world)).await;
        self.world(|world| {
            if world.responds(no) && has_caught_up(world) {
                return Ok(());
            }
            let endpoint = world.members[no].name.to_string();
            let deadline = Duration::from_millis(READ_TIMEOUT);
            Err(EtcdError::NoQuorum { endpoint, request: "Range".to_owned(), deadline })
        })
    }
}

impl<'a> SimMember<'a> {
    /// One request. `answer` returns `None` if etcd refuses it.
    async fn request<T>(
        &self,
        request: &str,
        answer: impl FnOnce(&mut ActiveRun<'a>) -> Option<T> + Send,
    ) -> Result<T, EtcdError> {
        let is_reachable = self.bridge.world(|world| world.reachable(self.no));
        self.bridge.pass(if is_reachable { OBSERVATION_TIME } else { CONNECT_TIMEOUT }).await;
        let endpoint = || self.label.to_owned();
        self.bridge.with(|run| {
            if !run.sim.world.responds(self.no) {
                return Err(EtcdError::Dial { endpoint: endpoint(), reason: "connection refused".to_owned() });
            }
            answer(run).ok_or_else(|| EtcdError::Refused {
                endpoint: endpoint(),
                request: request.to_owned(),
                code: "FailedPrecondition".to_owned(),
                said: "refused".to_owned(),
            })
        })
    }

    /// A request that changes the cluster. The controller may crash before or after it.
    async fn propose(
        &self,
        request: &str,
        act: impl FnOnce(&mut ActiveRun<'a>) -> bool + Send,
    ) -> Result<(), EtcdError> {
        self.bridge.instruction().await;
        let result = self
            .request(request, |run| {
                run.check_not_overtaken(request);
                act(run).then_some(())
            })
            .await;
        self.bridge.instruction().await;
        result
    }

    async fn facts(&self, request: &str) -> Result<EtcdFacts, EtcdError> {
        let no = self.no;
        self.request(request, |run| match run.sim.renderer.answer(&run.sim.world, no) {
            Observed::Known(facts) => Some(facts),
            Observed::Unknown { .. } => None,
        })
        .await
    }

    async fn digest_of_writes(&self, request: &str, revision: Revision) -> Result<u64, EtcdError> {
        let no = self.no;
        self.bridge.pass_between(1, 5 * TICK).await;
        self.request(request, |run| run.sim.world.members[no].data.digest_at(revision.0)).await
    }

    async fn disarm(&self, member: MemberId, kind: &str) -> Result<(), EtcdError> {
        self.propose("Alarm", |run| {
            let is_rollback = run.is_rolling_back();
            let world = &mut run.sim.world;
            let Some((no, _)) = world.alarm.take_if(|(no, raised)| world.members[*no].id == member && *raised == kind)
            else {
                return true;
            };
            if is_rollback && (kind != "NOSPACE" || world.members[no].raises_no_space()) {
                world.violate("alarm-has-no-cause", format!("a rollback disarms {kind} while its cause remains"));
            }
            run.sim.counts.disarmed += u32::from(is_rollback);
            true
        })
        .await
    }

    fn unmodeled<T>(&self, request: &str) -> Result<T, EtcdError> {
        Err(self.bridge.unmodeled_request(self.label, request))
    }
}

#[async_trait(?Send)]
impl EtcdAdmin for SimMember<'_> {
    async fn compact(&self, _revision: Revision, _timeout: Duration) -> Result<(), EtcdError> {
        self.unmodeled("Compact")
    }

    async fn defragment(&self, _timeout: Duration) -> Result<(), EtcdError> {
        self.unmodeled("Defragment")
    }

    async fn alarms(&self) -> Result<Vec<crate::etcd::Alarm>, EtcdError> {
        Ok(self.facts("Alarm").await?.alarms)
    }

    async fn disarm_no_space(&self, member: MemberId) -> Result<(), EtcdError> {
        self.disarm(member, "NOSPACE").await
    }

    async fn disarm_corrupt(&self, member: MemberId) -> Result<(), EtcdError> {
        self.disarm(member, "CORRUPT").await
    }

    fn deadline(&self) -> Duration {
        Duration::from_millis(READ_TIMEOUT)
    }

    fn hash_deadline(&self) -> Duration {
        self.deadline()
    }

    async fn close(&self) {}

    async fn version(&self) -> Result<VersionAnswer, EtcdError> {
        let facts = self.facts("/version").await?;
        Ok(VersionAnswer {
            server: facts.server_version,
            cluster: facts.cluster_version,
            storage: facts.storage_version,
        })
    }

    async fn status(&self) -> Result<StatusAnswer, EtcdError> {
        let facts = self.facts("Status").await?;
        Ok(StatusAnswer {
            member_id: facts.member_id,
            cluster_id: facts.cluster_id,
            revision: facts.revision.unwrap_or(Revision(0)),
            version: facts.server_version.to_string(),
            db_size: facts.db_size.unwrap_or_default(),
            db_size_in_use: facts.db_size_in_use,
            leader: facts.leader,
            raft_index: facts.raft_index.unwrap_or_default(),
            raft_term: facts.raft_term.unwrap_or_default(),
            raft_applied_index: facts.raft_applied_index,
            errors: Vec::new(),
            is_learner: facts.is_learner,
            downgrade_to: if self.bridge.with(|run| run.notes.cancel_was_dropped) { None } else { facts.downgrade_to },
        })
    }

    async fn member_list(&self) -> Result<Vec<ListedMember>, EtcdError> {
        let facts = self.facts("MemberList").await?;
        Ok(facts.members.to_vec())
    }

    async fn v2_change_members(&self, _request: MemberRequest<'_>) -> Result<(), EtcdError> {
        self.unmodeled("a v2 change of the member list")
    }

    /// The model's leader keeps no record of its followers, so the gates judge them by their own indexes.
    async fn replicated_indexes(&self) -> Result<BTreeMap<MemberId, RaftIndex>, EtcdError> {
        Ok(BTreeMap::new())
    }

    async fn move_leader(&self, to: MemberId) -> Result<(), EtcdError> {
        let no = self.no;
        self.propose("MoveLeader", |run| {
            let world = &mut run.sim.world;
            if world.changes_members {
                // The leader first sends its newest entries. That matters where the transferee needs its vote.
                world.raft_tick();
            }
            let transferee = world.members.iter().position(|member| member.id == to);
            transferee.is_some_and(|transferee| world.members[no].leads() && world.transfer_leadership(transferee))
        })
        .await
    }

    /// The model validates a downgrade when it is enabled.
    async fn downgrade_validate(&self, _target: Minor) -> Result<(), EtcdError> {
        self.request("Downgrade", |_| Some(())).await
    }

    async fn downgrade_enable(&self, target: Minor) -> Result<(), EtcdError> {
        let no = self.no;
        self.propose("Downgrade", |run| run.sim.world.request_downgrade(no, Some(target))).await
    }

    async fn downgrade_cancel(&self) -> Result<(), EtcdError> {
        let no = self.no;
        self.propose("Downgrade", |run| {
            if run.sim.mutated(Mutation::CancelBelieved) {
                run.notes.cancel_was_dropped = true;
            } else {
                run.sim.world.request_downgrade(no, None);
            }
            // etcd reports success whether or not the cancellation took effect.
            true
        })
        .await
    }

    /// The no-ops are not added to the model's log. Each batch makes some members take a raft snapshot.
    async fn raft_noops(&self, count: u64) -> (u64, Option<EtcdError>) {
        let through = self.no;
        self.bridge.pass_between(TICK, 50 * TICK).await;
        let sent = self.propose("Alarm", |run| {
            let world = &mut run.sim.world;
            if !world.is_healthy(through) {
                return false;
            }
            for no in 0..world.members.len() {
                if world.is_healthy(no) && world.rng.percent(SNAPSHOT_CHANCE) {
                    world.take_raft_snapshot(no);
                }
            }
            true
        });
        match sent.await {
            Ok(()) => (count, None),
            Err(error) => (0, Some(error)),
        }
    }

    /// The product only writes a key that it deletes again, so a write needs quorum and leaves the data as it is.
    async fn put(&self, _key: &[u8], _value: &[u8]) -> Result<Revision, EtcdError> {
        self.linearizable_read().await
    }

    async fn delete(&self, _key: &[u8]) -> Result<Revision, EtcdError> {
        self.linearizable_read().await
    }

    async fn linearizable_read(&self) -> Result<Revision, EtcdError> {
        let no = self.no;
        self.bridge.read_through_quorum(no).await?;
        self.request("Range", |run| Some(Revision(run.sim.world.members[no].data.applied().revision))).await
    }

    async fn hash_kv(&self, revision: Revision) -> Result<HashKv, EtcdError> {
        let hash = fold(self.digest_of_writes("HashKV", revision).await?);
        Ok(HashKv { revision, hash, compact_revision: Revision(0) })
    }

    async fn digest_at(&self, revision: Option<Revision>) -> Result<KeyDigest, EtcdError> {
        let revision = match revision {
            Some(revision) => revision,
            None => self.linearizable_read().await?,
        };
        Ok(key_digest(revision.0, self.digest_of_writes("Range", revision).await?))
    }

    async fn find_missing(&self, records: &[Record], revision: Revision) -> Result<Option<String>, EtcdError> {
        let digest = self.digest_at(Some(revision)).await?.digest;
        Ok(records.iter().any(|record| record.value != digest.0).then(|| "of the model".to_owned()))
    }

    async fn count_keys_at(&self, revision: Revision) -> Result<u64, EtcdError> {
        let no = self.no;
        let oldest = self.request("Range", |run| Some(run.sim.world.members[no].data.log[0].revision)).await?;
        if revision.0 < oldest {
            return Err(EtcdError::Compacted { endpoint: no.to_string(), request: "Range".to_owned(), revision });
        }
        Ok(revision.0)
    }

    async fn v2_tree(&self, consistency: Consistency) -> Result<V2Tree, EtcdError> {
        let no = self.no;
        if consistency == Consistency::Linearizable {
            self.bridge.read_through_quorum(no).await?;
        }
        self.request("/v2/keys", |run| {
            let world = &run.sim.world;
            let applied = world.members[no].data.applied();
            Some(v2_tree(&world.releases[world.members[no].runs()?], applied.revision, applied.digest))
        })
        .await
    }

    async fn v2_content(&self) -> Result<V2Content, EtcdError> {
        self.unmodeled("list v2 content")
    }

    async fn v2_count(&self) -> Result<u64, EtcdError> {
        Ok(self.facts("/v2/keys").await?.v2_keys.unwrap_or(0))
    }

    async fn v2_count_hidden(&self, _paths: &[String]) -> Result<u64, EtcdError> {
        self.unmodeled("count hidden v2 keys")
    }

    async fn v2_digest(&self) -> Result<KeyDigest, EtcdError> {
        Ok(self.v2_tree(Consistency::Linearizable).await?.digest())
    }

    async fn v2_delete_all(&self) -> Result<u64, EtcdError> {
        self.unmodeled("delete v2 keys")
    }

    async fn v2_delete_hidden(&self, _paths: &[String]) -> Result<u64, EtcdError> {
        self.unmodeled("delete hidden v2 keys")
    }

    async fn v2_delete_accounts(&self) -> Result<(), EtcdError> {
        self.unmodeled("delete v2 accounts")
    }

    async fn accounts(&self) -> Result<Accounts, EtcdError> {
        self.unmodeled("list users")
    }

    async fn change_accounts(&self, _request: AuthRequest<'_>) -> Result<(), EtcdError> {
        self.unmodeled("change users")
    }

    async fn accepts_password(&self, _user: &str, _password: &str) -> Result<bool, EtcdError> {
        self.unmodeled("log in")
    }

    /// Reports success if the change was proposed, although it may be committed later or never.
    async fn change_members(&self, request: MemberRequest<'_>) -> Result<(), EtcdError> {
        let through = self.no;
        let proposed = self.propose("a membership change", |run| {
            let world = &run.sim.world;
            let list = world.members[through].data.applied().list;
            let change = match request {
                MemberRequest::Add { peer_urls, as_learner } => (0..world.members.len())
                    .find(|&no| peer_urls == [peer_url(no)])
                    .map(|no| ListChange::Add { no, as_learner: as_learner && world.releases[0].learners }),
                MemberRequest::Promote(id) => list.find(id).map(ListChange::Promote),
                MemberRequest::Update { id, peer_urls } => {
                    list.find(id).map(|no| ListChange::Update { no, is_moved: peer_urls != [peer_url(no)] })
                }
                MemberRequest::Remove(id) => list.find(id).map(ListChange::Remove),
            };
            let Some(change) = change else { return false };
            run.check_change(change);
            let is_proposed = run.sim.world.propose_change(through, change);
            run.sim.counts.list_changes += u32::from(is_proposed);
            is_proposed
        });
        proposed.await?;
        self.bridge.pass(2 * TICK).await;
        Ok(())
    }
}
