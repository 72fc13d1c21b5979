//! Removes a member from the cluster and adds it again, empty and with an older binary. This is the rollback method
//! when the old binary cannot read the member's data.
//!
//! Each part checks the current state first and can be repeated, whatever an earlier run left. Two rules keep the
//! cluster safe: a member is removed only if all others are healthy, and an empty member is never started under an ID
//! that has run before.

use std::time::Duration;

use super::join::find;
use super::{Task, blocked_by};
use crate::erased::Order as _;
use crate::execute::effects::rollback::restore_binary;
use crate::execute::effects::{Performer, done, skipped};
use crate::execute::gates::GateObservation;
use crate::execute::gates::observer::Observer;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::facts::inventory::ListedMember;
use crate::journal::{Detail, EffectResult};
use crate::knowledge::{self, Flag, Knowledge};
use crate::plan::model::{Action, MemberAction, MemberReplacement, Replacement, Step};
use crate::runtime::{DataPaths, DataState};
use crate::units::MemberName;

const PEER_URLS: &str = "initial-advertise-peer-urls";

/// The member being re-added, as the plan describes it.
pub(in crate::execute) struct Readd<'t, 'w> {
    task: Task<'t, 'w>,
    marker: &'t Replacement,
    place: &'t MemberReplacement,
    /// Its entry in the member list before the re-add.
    before: &'t ListedMember,
}

impl<'t, 'w> Readd<'t, 'w> {
    pub fn new(performer: &'t Performer<'w>, action: &'t MemberAction) -> Result<Self, ExecuteError> {
        let readd = || {
            let marker = action.readd.as_deref()?;
            let (name, place, before) = marker.readded()?;
            let is_own = |step: &&Step| matches!(&step.action, Action::Member(own) if own.member == *name);
            let step = performer.plan.steps().find(is_own)?;
            let peers = performer.world.members.keys().filter(|other| *other != name).cloned().collect();
            Some(Self { task: Task { performer, step, name, peers, uses_v2_api: true }, marker, place, before })
        };
        readd().ok_or_else(|| ExecuteError::NoReadding { member: action.member.clone() })
    }

    fn paths(&self) -> DataPaths<'t> {
        DataPaths { data: &self.place.data_dir, wal: self.place.wal_dir.as_deref() }
    }

    fn id(&self) -> &str {
        self.marker.id.as_deref().unwrap_or(self.task.performer.run)
    }

    pub async fn data(&self) -> Result<DataState, ExecuteError> {
        Ok(self.task.member()?.host.inspect_data(self.paths(), self.id()).await?)
    }

    /// Waits until all other members are healthy and have a leader. They must form a cluster without this member, and
    /// all of them are needed once it is added again.
    async fn wait_for_peers(&self, observer: &mut Observer<'_>) -> Result<GateObservation, ExecuteError> {
        let gates = self.task.peers_serve();
        let name = self.task.name;
        let observation = self.task.wait_for(|observed| blocked_by(&gates, observed, Duration::ZERO), observer).await?;
        if !is_cluster_version_pinned(self.marker, name, &observation) {
            return Err(ExecuteError::NotHeldBack { member: name.clone(), minor: self.marker.to.minor() });
        }
        Ok(observation)
    }

    /// Writes the marker file, and removes the member under every ID that it has run with.
    pub async fn leave(&self, observer: &mut Observer<'_>) -> Performed {
        let observation = self.wait_for_peers(observer).await?;
        let marker = Replacement { id: Some(self.id().to_owned()), ..self.marker.clone() };
        let text = serde_json::to_string(&marker).map_err(|error| ExecuteError::Note { reason: error.to_string() })?;
        self.task.member()?.host.mark_replacement(self.paths(), &text).await?;
        // With data in addition to the directory that was set aside, the member has already run under its new ID too.
        let data = self.data().await?;
        let has_run = |listed: &&ListedMember| {
            let has_own_url = listed.peer_urls.iter().any(|url| self.before.peer_urls.contains(url));
            listed.id == self.before.id || (has_own_url && data.holds_data && data.set_aside)
        };
        let lists = observation.responding().filter(|(name, _)| *name != self.task.name);
        let mut ids: Vec<_> =
            lists.flat_map(|(_, facts)| &facts.members).filter(has_run).map(|listed| listed.id).collect();
        ids.order();
        ids.dedup();
        for id in &ids {
            self.task.remove(*id, &self.task.peers_serve(), observer).await?;
        }
        Ok(match ids.first() {
            Some(&id) => done(Detail::LeftCluster { id }),
            None => skipped("it has already been removed from the member list"),
        })
    }

    /// Adds the member again with the same peer URLs.
    pub async fn join(&self, observer: &mut Observer<'_>) -> Performed {
        let observation = self.wait_for_peers(observer).await?;
        let urls = &self.before.peer_urls;
        let is_new = |list: &[ListedMember]| find(list, urls).is_some_and(|entry| entry.id != self.before.id);
        let mut lists = observation.responding().filter(|(name, _)| *name != self.task.name);
        // An earlier run may have started it, so that its entry has a name.
        if lists.all(|(_, facts)| is_new(&facts.members)) {
            return Ok(skipped("it is already in the member list"));
        }
        self.task.add(urls, false, &self.task.peers_serve(), observer).await
    }

    /// Moves the member's old data aside. It has never run under its new ID, so any existing data belongs to another ID.
    pub async fn set_aside(&self) -> Performed {
        Ok(match self.task.member()?.host.set_data_aside(self.paths(), self.id()).await? {
            Some(aside) => done(Detail::Replaced { aside }),
            None => skipped("there is no data to move aside"),
        })
    }

    /// Starts the member so that it joins the cluster. The marker file is removed once it responds under its new ID.
    pub async fn start(&self, observer: &mut Observer<'_>) -> Performed {
        let runtime = &self.task.member()?.runtime;
        let world = self.task.performer.world;
        let observation = observer.observation(&[], false).await;
        let mut result = skipped("it is already running as a new member");
        if !self.has_joined(&observation) {
            observer.forget(self.task.name);
            let arguments = self.arguments(&observation);
            let watch = runtime.start_watch(world.cluster.rollout.ready_timeout.duration());
            let has_joined = async || self.has_joined(&observer.observation(&[], false).await);
            result = self.task.start_until(runtime.start_joining(&arguments, watch), has_joined).await?;
            if !matches!(result, EffectResult::Done { .. }) {
                return Ok(result);
            }
        }
        runtime.end_joining().await?;
        self.remove_marker().await?;
        Ok(result)
    }

    /// Returns whether the member responds with the older version, under a new ID that is listed with its name.
    fn has_joined(&self, observation: &GateObservation) -> bool {
        observation.responding().filter(|(name, _)| *name == self.task.name).any(|(name, facts)| {
            let own = facts.members.iter().find(|listed| listed.id == facts.member_id);
            facts.server_version == self.marker.to
                && own.is_some_and(|own| own.id != self.before.id && own.name == name.as_str())
        })
    }

    /// Returns the one-time flags that make the member join. Its name and peer URLs are in the member list only once it
    /// has published them, and its configured values may be older than the cluster's.
    fn arguments(&self, observation: &GateObservation) -> Vec<String> {
        let name = self.task.name;
        let own = &self.before.peer_urls;
        let lists = observation.responding().filter(|(other, _)| *other != name).map(|(_, facts)| &facts.members);
        let list = lists.max_by_key(|members| members.len()).map(|members| members.as_slice()).unwrap_or_default();
        let others = list.iter().filter(|listed| !listed.peer_urls.iter().any(|url| own.contains(url)));
        let others = others.flat_map(|listed| listed.peer_urls.iter().map(|url| format!("{}={url}", listed.name)));
        let all: Vec<String> = own.iter().map(|url| format!("{name}={url}")).chain(others).collect();
        let mut arguments = vec![format!("--name={name}")];
        if !restores_address_option(self.place, self.task.performer.world.knowledge) {
            arguments.push(format!("--{PEER_URLS}={}", own.join(",")));
        }
        arguments
            .extend([format!("--initial-cluster={}", all.join(",")), "--initial-cluster-state=existing".to_owned()]);
        arguments
    }

    /// Returns whether the member is still listed under its old ID, and so can continue with its binary and data.
    pub async fn is_still_listed(&self, observer: &mut Observer<'_>) -> bool {
        let observation = observer.observation(&[], false).await;
        let mut lists = observation.responding().filter(|(name, _)| *name != self.task.name).peekable();
        lists.peek().is_some() && lists.all(|(_, facts)| facts.members.iter().any(|listed| listed.id == self.before.id))
    }

    pub async fn remove_marker(&self) -> Result<(), ExecuteError> {
        Ok(self.task.member()?.host.unmark_replacement(self.paths()).await?)
    }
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

/// Returns whether another member keeps the cluster version low enough for the older binary to join.
pub fn is_cluster_version_pinned(marker: &Replacement, member: &MemberName, observation: &GateObservation) -> bool {
    let minor = marker.to.minor();
    let others = || observation.responding().filter(|(name, _)| *name != member);
    others().any(|(_, facts)| facts.server_version.minor() == minor)
        && observation.cluster_version().is_none_or(|version| version <= minor)
}

/// Runs the whole re-add after a new binary failed to start. The member is down, with its new binary in place.
pub async fn roll_back(performer: &mut Performer<'_>, action: &MemberAction, observer: &mut Observer<'_>) -> Performed {
    Readd::new(performer, action)?.leave(observer).await?;
    restore_binary(performer, action, observer).await?;
    let readd = Readd::new(performer, action)?;
    if let refused @ EffectResult::Refused { .. } = readd.join(observer).await? {
        return Ok(refused);
    }
    let aside = match readd.set_aside().await? {
        EffectResult::Done { detail: Detail::Replaced { aside } } => aside,
        _ => String::new(),
    };
    Ok(match readd.start(observer).await? {
        EffectResult::Done { .. } | EffectResult::Skipped { .. } => {
            done(Detail::Readded { was: readd.before.id, aside })
        }
        failed => failed,
    })
}
