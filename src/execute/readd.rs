//! Removes a member from the cluster and adds it again, empty and with an older binary. This is the rollback method
//! when the old binary cannot read the member's data.
//!
//! Each part checks the current state first and can be repeated, whatever an earlier run left. Two rules keep the
//! cluster safe: a member is removed only if all others are healthy, and an empty member is never started under an ID
//! that has run before.

use std::time::Duration;

use crate::etcd::EtcdAdmin;
use crate::execute::ExecuteError;
use crate::execute::effects::{Performer, done, skipped};
use crate::execute::environment::MemberHandle;
use crate::execute::gates::{GateObservation, judge};
use crate::execute::member::describe_death;
use crate::execute::observer::Observer;
use crate::execute::rollback::restore_binary;
use crate::journal::{Detail, EffectResult};
use crate::knowledge::{self, Flag, Knowledge};
use crate::observe::inventory::ListedMember;
use crate::plan::model::{Gate, MemberAction, MemberReplacement, Replacement};
use crate::runtime::{DataPaths, DataState, StartOutcome};
use crate::units::{Hinted, MemberId, MemberName, Span};

/// The timeout for a membership change to be requested and to show on every other member. It allows for an election.
const MEMBERSHIP_TIMEOUT: Duration = Duration::from_secs(60);

/// The interval between polls of the member list.
const MEMBERSHIP_POLL_INTERVAL: Duration = Duration::from_millis(100);

const PEER_URLS: &str = "initial-advertise-peer-urls";

/// The parts of the plan that describe the member being re-added.
struct Readding<'a> {
    marker: &'a Replacement,
    name: &'a MemberName,
    place: &'a MemberReplacement,
    before: &'a ListedMember,
}

impl<'a> Readding<'a> {
    fn from_action(action: &'a MemberAction) -> Result<Self, ExecuteError> {
        let marker = action.readd.as_deref();
        let parts = marker.and_then(|marker| marker.readded().map(|parts| (marker, parts)));
        let (marker, (name, place, before)) =
            parts.ok_or_else(|| ExecuteError::NoReadding { member: action.member.clone() })?;
        Ok(Self { marker, name, place, before })
    }

    fn paths(&self) -> DataPaths<'a> {
        DataPaths { data: &self.place.data_dir, wal: self.place.wal_dir.as_deref() }
    }

    fn id<'b>(&'b self, performer: &'b Performer<'_>) -> &'b str {
        self.marker.id.as_deref().unwrap_or(performer.run)
    }

    fn host<'w>(&self, performer: &Performer<'w>) -> Result<&'w MemberHandle<'w>, ExecuteError> {
        performer.world.member(self.name)
    }

    async fn in_place(&self, performer: &Performer<'_>) -> Result<DataState, ExecuteError> {
        Ok(self.host(performer)?.host.inspect_data(self.paths(), self.id(performer)).await?)
    }

    /// Returns each other responding member's entries for this member, matched by its old ID or its peer URLs.
    fn listed<'l>(&self, observation: &'l GateObservation) -> Vec<(&'l MemberName, Vec<&'l ListedMember>)> {
        let is_this_member = |listed: &&ListedMember| {
            listed.id == self.before.id || listed.peer_urls.iter().any(|url| self.before.peer_urls.contains(url))
        };
        let others = observation.responding().filter(|(name, _)| *name != self.name);
        others.map(|(name, facts)| (name, facts.members.iter().filter(is_this_member).collect())).collect()
    }

    /// Returns the client for membership changes. The leader is preferred, because it need not forward the request.
    fn peer<'w>(&self, performer: &Performer<'w>, observation: &GateObservation) -> Option<&'w dyn EtcdAdmin> {
        let leader = observation.leader_of_others(self.name);
        let first = || observation.responding().map(|(name, _)| name).find(|name| *name != self.name);
        Some(performer.world.member(leader.or_else(first)?).ok()?.client)
    }
}

/// Writes the marker file, removes the member, and waits until no other member lists it.
pub async fn leave(
    performer: &Performer<'_>,
    action: &MemberAction,
    observer: &mut Observer<'_>,
) -> Result<EffectResult, ExecuteError> {
    let readding = Readding::from_action(action)?;
    await_others_healthy(performer, &readding, observer).await?;
    mark(performer, &readding).await?;
    // If there is data in addition to the directory that was set aside, the member has already run under its new ID
    // too.
    let place = readding.in_place(performer).await?;
    let new_one_has_run = place.holds_data && place.set_aside;
    let has_run = |listed: &ListedMember| listed.id == readding.before.id || new_one_has_run;
    let first = observer.observation(&[], false).await;
    let to_remove: Vec<MemberId> =
        ids(&readding, &first).into_iter().filter(|listed| has_run(listed)).map(|one| one.id).collect();
    let Some(&id) = to_remove.first() else {
        return Ok(skipped("it has already been removed from the member list"));
    };
    let is_listed =
        |observation: &GateObservation| ids(&readding, observation).iter().any(|listed| to_remove.contains(&listed.id));
    let started_at = performer.world.clock.stopwatch();
    let mut observation = first;
    let mut last_error = None;
    while is_listed(&observation) {
        if started_at.elapsed() > MEMBERSHIP_TIMEOUT {
            return Err(ExecuteError::StillListed {
                member: action.member.clone(),
                waited: MEMBERSHIP_TIMEOUT,
                said: last_error,
            });
        }
        if let Some(client) = readding.peer(performer, &observation) {
            for id in &to_remove {
                // A leader that has just stepped down may return an error and still apply the change, so rely on the
                // member list.
                last_error = client.remove_member(*id).await.err().map(|error| error.advised().pack());
            }
        }
        performer.world.clock.sleep(MEMBERSHIP_POLL_INTERVAL).await;
        observation = observer.observation(&[], false).await;
    }
    Ok(done(Detail::LeftCluster { id }))
}

/// Returns the other members' distinct entries for this member.
fn ids<'l>(readding: &Readding<'_>, observation: &'l GateObservation) -> Vec<&'l ListedMember> {
    let mut all: Vec<&ListedMember> = readding.listed(observation).into_iter().flat_map(|(_, listed)| listed).collect();
    all.sort_unstable_by_key(|listed| listed.id);
    all.dedup_by_key(|listed| listed.id);
    all
}

/// Adds the member again with the same peer URLs, and waits until every other member lists it.
pub async fn join(
    performer: &Performer<'_>,
    action: &MemberAction,
    observer: &mut Observer<'_>,
) -> Result<EffectResult, ExecuteError> {
    let readding = Readding::from_action(action)?;
    await_others_healthy(performer, &readding, observer).await?;
    let started_at = performer.world.clock.stopwatch();
    let (mut last_error, mut requested) = (None, false);
    loop {
        let observation = observer.observation(&[], false).await;
        let listed = readding.listed(&observation);
        let new = ids(&readding, &observation);
        match new.as_slice() {
            [new] if new.id != readding.before.id && listed.iter().all(|(_, entries)| !entries.is_empty()) => {
                let id = new.id;
                return Ok(if requested {
                    done(Detail::JoinedCluster { id })
                } else {
                    skipped("it is already in the member list")
                });
            }
            [] => {
                if let Some(client) = readding.peer(performer, &observation) {
                    requested = true;
                    last_error =
                        client.add_member(&readding.before.peer_urls).await.err().map(|error| error.advised().pack());
                }
            }
            // Some members have not applied the addition, or the removal, yet.
            _ => {}
        }
        if started_at.elapsed() > MEMBERSHIP_TIMEOUT {
            return Err(ExecuteError::NotListed {
                member: action.member.clone(),
                waited: MEMBERSHIP_TIMEOUT,
                said: last_error,
            });
        }
        performer.world.clock.sleep(MEMBERSHIP_POLL_INTERVAL).await;
    }
}

/// Moves the member's old data aside. It has never run under its new ID, so any existing data belongs to another ID.
pub async fn set_aside(performer: &Performer<'_>, action: &MemberAction) -> Result<EffectResult, ExecuteError> {
    let readding = Readding::from_action(action)?;
    let host = readding.host(performer)?.host;
    match host.set_data_aside(readding.paths(), readding.id(performer)).await? {
        Some(aside) => Ok(done(Detail::Replaced { aside })),
        None => Ok(skipped("there is no data to move aside")),
    }
}

/// Starts the member so that it joins the cluster. The marker file is removed once it responds under its new ID.
pub async fn start(
    performer: &Performer<'_>,
    action: &MemberAction,
    timeout: Span,
    observer: &mut Observer<'_>,
) -> Result<EffectResult, ExecuteError> {
    let readding = Readding::from_action(action)?;
    let member = readding.host(performer)?;
    let mut observation = observer.observation(&[], false).await;
    let mut result = skipped("it is already running as a new member");
    if !has_joined(&readding, &observation) {
        observer.forget(&action.member);
        let more = arguments(&readding, &observation, performer.world.knowledge);
        let watch = member.runtime.start_watch(timeout.duration());
        let pid = match member.runtime.start_joining(&more, watch).await? {
            StartOutcome::Running(started) => {
                observer.record_started(&action.member, &started);
                started.pid
            }
            StartOutcome::Died(death) => {
                return Ok(EffectResult::failed(&describe_death(&action.member, &death), death.log));
            }
        };
        result = done(Detail::Started { pid });
        let started_at = performer.world.clock.stopwatch();
        let runs = [runs_old(&readding, timeout)?];
        loop {
            observation = observer.observation(&runs, false).await;
            if has_joined(&readding, &observation) {
                break;
            }
            if observation.dead.contains(readding.name) || started_at.elapsed() > timeout.duration() {
                return Err(ExecuteError::NotJoined { member: action.member.clone(), waited: started_at.elapsed() });
            }
            performer.world.clock.sleep(MEMBERSHIP_POLL_INTERVAL).await;
        }
    }
    member.runtime.end_joining().await?;
    member.host.unmark_replacement(readding.paths()).await?;
    Ok(result)
}

fn runs_old(readding: &Readding<'_>, within: Span) -> Result<Gate, ExecuteError> {
    let binary = readding.place.binary.as_ref();
    let sha256 = binary.ok_or_else(|| ExecuteError::NoReadding { member: readding.name.clone() })?.new_sha256;
    Ok(Gate::RunsVersion { member: readding.name.clone(), version: readding.marker.to.clone(), sha256, within })
}

/// Returns whether the member responds with the older version, under a new ID that is in the member list with its name.
fn has_joined(readding: &Readding<'_>, observation: &GateObservation) -> bool {
    let facts = observation.responding().find(|(name, _)| *name == readding.name).map(|(_, facts)| facts);
    facts.is_some_and(|facts| {
        let own = facts.members.iter().find(|listed| listed.id == facts.member_id);
        facts.server_version == readding.marker.to
            && facts.member_id != readding.before.id
            && own.is_some_and(|own| own.name == readding.name.as_str())
    })
}

/// Returns the one-time flags that make the member join. Its name and peer URLs are in the member list only once it has
/// published them, and its configured values may be older than the cluster's.
fn arguments(readding: &Readding<'_>, observation: &GateObservation, knowledge: &Knowledge) -> Vec<String> {
    let own = &readding.before.peer_urls;
    let others = observation.responding().filter(|(name, _)| *name != readding.name).map(|(_, facts)| &facts.members);
    let list = others.max_by_key(|members| members.len()).map(|members| members.as_slice()).unwrap_or_default();
    let others = list.iter().filter(|listed| !listed.peer_urls.iter().any(|url| own.contains(url)));
    let others = others.flat_map(|listed| listed.peer_urls.iter().map(|url| format!("{}={url}", listed.name)));
    let all: Vec<String> = own.iter().map(|url| format!("{}={url}", readding.name)).chain(others).collect();
    let mut arguments = vec![format!("--name={}", readding.name)];
    if !restores_address_option(readding.place, knowledge) {
        arguments.push(format!("--{PEER_URLS}={}", own.join(",")));
    }
    arguments.extend([format!("--initial-cluster={}", all.join(",")), "--initial-cluster-state=existing".to_owned()]);
    arguments
}

/// Returns whether the restored files set the peer URL through an address option. etcd exits if it is given both forms.
fn restores_address_option(place: &MemberReplacement, knowledge: &Knowledge) -> bool {
    let is_address =
        |flag: &&Flag| matches!(&flag.replacement, Some(knowledge::Replacement::Url(url)) if url.option == PEER_URLS);
    let hunks = place.settings.iter().flat_map(|change| &change.files).flat_map(|file| &file.hunks);
    let mut lines = hunks.flat_map(|hunk| &hunk.new);
    let addresses: Vec<&Flag> = knowledge.flags().iter().filter(is_address).collect();
    lines.any(|line| addresses.iter().any(|flag| line.contains(&flag.name) || line.contains(&flag.env)))
}

async fn mark(performer: &Performer<'_>, readding: &Readding<'_>) -> Result<(), ExecuteError> {
    let marker = Replacement { id: Some(readding.id(performer).to_owned()), ..readding.marker.clone() };
    let text = serde_json::to_string(&marker).map_err(|error| ExecuteError::Note { reason: error.to_string() })?;
    readding.host(performer)?.host.mark_replacement(readding.paths(), &text).await?;
    Ok(())
}

/// Waits until all other members are healthy and have a leader. They must form a cluster without this member, and all
/// of them are needed once it is added again. One of them must also run the older minor version, or the cluster version
/// would advance.
async fn await_others_healthy(
    performer: &Performer<'_>,
    readding: &Readding<'_>,
    observer: &mut Observer<'_>,
) -> Result<(), ExecuteError> {
    let within = performer.world.cluster.rollout.gate_timeout;
    let members = performer.world.members.keys().filter(|name| *name != readding.name).cloned().collect();
    let gates = [Gate::Serving { members, within }];
    let started_at = performer.world.clock.stopwatch();
    loop {
        let observation = observer.observation(&[], true).await;
        let judgement = judge(&gates, &observation, Duration::ZERO);
        if judgement.passes() {
            return if is_cluster_version_pinned(readding.marker, readding.name, &observation) {
                Ok(())
            } else {
                Err(ExecuteError::NotHeldBack { member: readding.name.clone(), minor: readding.marker.to.minor() })
            };
        }
        if started_at.elapsed() > within.duration() {
            let (member, reasons) = (readding.name.clone(), judgement.waiting.join("; "));
            return Err(ExecuteError::OthersUnwell { member, reasons, waited: started_at.elapsed() });
        }
        performer.world.clock.sleep(MEMBERSHIP_POLL_INTERVAL).await;
    }
}

/// Returns whether another member keeps the cluster version low enough for the older binary to join.
pub fn is_cluster_version_pinned(marker: &Replacement, member: &MemberName, observation: &GateObservation) -> bool {
    let minor = marker.to.minor();
    let others = || observation.responding().filter(|(name, _)| *name != member);
    others().any(|(_, facts)| facts.server_version.minor() == minor)
        && observation.cluster_version().is_none_or(|version| version <= minor)
}

/// Runs the whole re-add procedure after a new binary failed to start. The member is down, with its new binary in
/// place.
pub async fn roll_back(
    performer: &mut Performer<'_>,
    action: &MemberAction,
    observer: &mut Observer<'_>,
) -> Result<EffectResult, ExecuteError> {
    leave(performer, action, observer).await?;
    restore_binary(performer, action, observer).await?;
    join(performer, action, observer).await?;
    let aside = match set_aside(performer, action).await? {
        EffectResult::Done { detail: Detail::Replaced { aside } } => aside,
        _ => String::new(),
    };
    let timeout = performer.world.cluster.rollout.ready_timeout;
    match start(performer, action, timeout, observer).await? {
        EffectResult::Done { .. } | EffectResult::Skipped { .. } => {
            let old_id = Readding::from_action(action)?.before.id;
            Ok(done(Detail::Readded { was: old_id, aside }))
        }
        other => Ok(other),
    }
}

/// Returns whether the new binary has written to the member's data. It creates the database before it touches the log.
pub async fn is_touched(performer: &Performer<'_>, action: &MemberAction) -> Result<bool, ExecuteError> {
    Ok(Readding::from_action(action)?.in_place(performer).await?.has_database)
}

/// Returns whether a member whose rollback step failed is still listed under its old ID, and so can continue with its
/// previous binary and data.
pub async fn is_still_listed(action: &MemberAction, observer: &mut Observer<'_>) -> Result<bool, ExecuteError> {
    let readding = Readding::from_action(action)?;
    let observation = observer.observation(&[], false).await;
    let listed = readding.listed(&observation);
    Ok(!listed.is_empty() && listed.iter().all(|(_, entries)| entries.iter().any(|one| one.id == readding.before.id)))
}

/// Removes the marker file if the re-add never started.
pub async fn remove_marker(performer: &Performer<'_>, action: &MemberAction) -> Result<(), ExecuteError> {
    let readding = Readding::from_action(action)?;
    Ok(readding.host(performer)?.host.unmark_replacement(readding.paths()).await?)
}
