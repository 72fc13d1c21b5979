//! Checks that all members have the same data by comparing hashes at one revision, which also works across minor versions.
//! Those of a small database come from `HashKV`, and those of a large one from snapshots. Failing that, all keys are read.

use std::time::Duration;

use super::Performer;
use crate::backup::MemberHashes;
use crate::erased::join_all;
use crate::erased::try_join_all;
use crate::etcd::EtcdAdmin;
use crate::etcd::{Consistency, EtcdError};
use crate::execute::effects::pending::PendingResponses;
use crate::execute::effects::{compare_keys, done, failed, skipped};
use crate::execute::interfaces::environment::HostWork;
use crate::execute::interfaces::environment::{Environment, Events};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::facts::inventory::HashKv;
use crate::journal::{Detail, EffectResult};
use crate::knowledge::Feature;
use crate::plan::model::Moment;
use crate::plan::model::{Plan, StepId};
use crate::units::Bytes;
use crate::units::{MemberName, Revision, fix};

/// The sink for progress events, and the step that they belong to.
pub type ProgressSink<'a> = (Events<'a>, StepId);

/// How often to try. A compaction between two members' responses makes their hashes incomparable.
const MAX_ATTEMPTS: u32 = 5;
/// The delay before retrying after a compaction.
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// The delay before a comparison that met an election is repeated.
const ELECTION_DELAY: Duration = Duration::from_millis(500);

/// Repeats a comparison that an election has interrupted. Its reads fail then, although the data is not in doubt.
pub async fn across_elections(world: &Environment<'_>, compare: impl AsyncFn() -> Performed) -> Performed {
    let wait = world.clock.wait_up_to(world.cluster.rollout.gate_timeout.duration()).every(ELECTION_DELAY);
    let mut is_first = true;
    loop {
        let result = compare().await;
        let is_interrupted = matches!(&result, Err(ExecuteError::Etcd(error)) if error.may_be_an_election());
        // The first attempt alone may outlast the timeout, if the data is large.
        if !is_interrupted || !(wait.pause().await || is_first) {
            return result;
        }
        is_first = false;
    }
}

/// The members that are compared.
pub(super) type Compared<'a> = Vec<(&'a MemberName, &'a dyn EtcdAdmin)>;

/// Compares the members at the lowest current revision among them.
pub async fn compare(performer: &Performer<'_>, step: StepId, moment: Moment) -> Performed {
    let Performer { world, plan, .. } = *performer;
    let takes_part = |name: &MemberName| moment == Moment::AtTheEnd || plan.keeps(name);
    let members: Compared<'_> =
        world.present().filter(|(name, _)| takes_part(name)).map(|(name, member)| (name, member.client)).collect();
    if moment == Moment::BeforeFirstStop
        && let Some(verdict) = by_backup(&performer.backup_hashes, &members)
    {
        return Ok(verdict);
    }
    // Replaced data is from an earlier time, and so are its users and passwords.
    let is_data_replaced = plan.replacement().is_some();
    match across_elections(world, async || compare_data(world, (performer.events, step), plan, &members).await).await {
        Err(ExecuteError::Etcd(EtcdError::Denied { .. })) if is_data_replaced => Ok(skipped(
            "the members were not compared, because authentication is enabled and these credentials cannot read all \
             keys",
        )),
        result => result,
    }
}

/// Returns `None` unless the backup's verification has read every member.
fn by_backup(hashes: &MemberHashes, members: &Compared<'_>) -> Option<EffectResult> {
    let each = members.iter().map(|&(name, _)| Some((name, HashKv::from(*hashes.get(name)?))));
    let responses: Vec<(&MemberName, HashKv)> = each.collect::<Option<_>>()?;
    verdict(responses.first()?.1.revision, &responses)
}

async fn compare_data(
    world: &Environment<'_>,
    progress: ProgressSink<'_>,
    plan: &Plan,
    members: &Compared<'_>,
) -> Performed {
    let versions = join_all(members.iter().map(|(_, client)| client.version())).await;
    let versions = versions.into_iter().map(|version| Ok(version?.server)).collect::<Result<Vec<_>, ExecuteError>>()?;
    let Some(oldest) = versions.iter().min() else {
        return Ok(skipped("there are no members"));
    };
    let features = world.knowledge.features(oldest);
    // The hash covers only v3 keys, but a rollback must end by verifying all data.
    let includes_v2 = plan.kind.rolls_back() && features.has(Feature::V2Api);
    if !features.has(Feature::HashKv) || (includes_v2 && has_v2_keys(world).await?) {
        return compare_keys::compare(world, progress, members, oldest).await;
    }
    let hashed = match world.host_work {
        Some(work) if plan.summary.compares_snapshots => by_snapshots(work, progress, members).await,
        _ => by_hash(world, progress, members).await,
    };
    match hashed {
        // Up to 3.4, HashKV fails at exactly the compacted revision, although the keys can be read there. And the controller
        // may have no space for a snapshot.
        Ok(None) | Err(ExecuteError::Etcd(EtcdError::Compacted { .. } | EtcdError::Sink { .. })) => {
            compare_keys::compare(world, progress, members, oldest).await
        }
        Ok(Some(verdict)) => Ok(verdict),
        Err(error) => Err(error),
    }
}

/// Returns whether the v2 keys of all members are readable, and at least one member has some.
async fn has_v2_keys(world: &Environment<'_>) -> Result<bool, ExecuteError> {
    let mut keys = 0;
    for member in world.members.values() {
        match member.client.v2_tree(Consistency::Serializable).await {
            Err(EtcdError::V2NotServed { .. } | EtcdError::Denied { .. }) => return Ok(false),
            tree => keys += tree?.digest().keys,
        }
    }
    Ok(keys > 0)
}

/// Returns the revision that all members have reached, and the size of the largest database.
async fn common_revision(members: &Compared<'_>) -> Result<(Revision, Bytes), ExecuteError> {
    let statuses = try_join_all(members.iter().map(|(_, client)| client.status())).await?;
    let revision = statuses.iter().map(|status| status.revision).min().unwrap_or_default();
    Ok((revision, statuses.iter().map(|status| status.db_size).max().unwrap_or_default()))
}

/// Returns `None` if a member has compacted the revision before its snapshot began.
async fn by_snapshots(
    work: &dyn HostWork,
    (events, step): ProgressSink<'_>,
    members: &Compared<'_>,
) -> Result<Option<EffectResult>, ExecuteError> {
    if members.len() < 2 {
        return Ok(Some(skipped("there is only one member")));
    }
    let (revision, size) = common_revision(members).await?;
    let names: Vec<&MemberName> = members.iter().map(|(name, _)| *name).collect();
    let reported = parking_lot::Mutex::new(vec![0; names.len()]);
    let progress = |position: usize, done: Bytes, total: Bytes| {
        let mebibytes = done.0 >> 20;
        if std::mem::replace(&mut reported.lock()[position], mebibytes) != mebibytes || done == total {
            let name = names[position];
            events(Event::transfer(step, Some(name), format!("a snapshot of {name}"), done, Some(total), None));
        }
    };
    let hashes = work.hash_snapshots(&names, (revision, size), &progress).await?;
    let responses: Option<Vec<_>> = names.iter().zip(hashes).map(|(name, hash)| Some((*name, hash?.into()))).collect();
    Ok(responses.and_then(|responses| verdict(revision, &responses)))
}

/// Returns `None` if a compaction came between the members' responses in every attempt.
async fn by_hash(
    world: &Environment<'_>,
    (events, step): ProgressSink<'_>,
    members: &Compared<'_>,
) -> Result<Option<EffectResult>, ExecuteError> {
    for _ in 0..MAX_ATTEMPTS {
        let (revision, _) = common_revision(members).await?;
        let longest = members.iter().map(|(_, client)| client.hash_deadline()).max().unwrap_or_default();
        let names = members.iter().map(|(name, _)| *name);
        let pending = PendingResponses::new(events, step, "the hash of all data", longest, names);
        let responses =
            join_all(members.iter().map(|(name, client)| pending.track(name, client.hash_kv(revision)))).await;
        let mut hashes = Vec::new();
        for ((name, _), response) in members.iter().zip(responses) {
            hashes.push((*name, response?));
        }
        if let Some(verdict) = verdict(revision, &hashes) {
            return Ok(Some(verdict));
        }
        world.clock.sleep(RETRY_DELAY).await;
    }
    Ok(None)
}

/// Returns `None` if the responses are not comparable.
fn verdict(revision: Revision, responses: &[(&MemberName, HashKv)]) -> Option<EffectResult> {
    let (_, first) = responses.first()?;
    if responses.iter().any(|(_, response)| response.compact_revision != first.compact_revision) {
        return None;
    }
    if responses.iter().all(|(_, response)| response.hash == first.hash) {
        let members = u32::try_from(responses.len()).unwrap_or(u32::MAX);
        return Some(done(Detail::DataEqual { revision, hash: first.hash, members }));
    }
    Some(failed(
        format!("members have different data at revision {revision}: {}", list(responses)),
        vec![fix!(
            "find out which member has the correct data before doing anything else (see etcd's guide on data \
             corruption)"
        )],
    ))
}

fn list(responses: &[(&MemberName, HashKv)]) -> String {
    let one = |(name, response): &(&MemberName, HashKv)| format!("{name} {:08x}", response.hash);
    responses.iter().map(one).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_is_equal_only_if_all_hashes_match() {
        let names: [MemberName; 3] = ["m1", "m2", "m3"].map(|name| name.parse().unwrap());
        let revision = Revision(7);
        let verdict_for = |hashes: [u32; 3], compacted: [u64; 3]| {
            let responses = hashes.into_iter().zip(compacted);
            let responses = responses
                .map(|(hash, compacted)| HashKv { revision, hash, compact_revision: Revision(compacted) })
                .collect::<Vec<_>>();
            verdict(revision, &names.iter().zip(responses).collect::<Vec<_>>())
        };
        let equal = done(Detail::DataEqual { revision, hash: 5, members: 3 });
        assert_eq!(verdict_for([5, 5, 5], [1, 1, 1]), Some(equal));
        let Some(EffectResult::Failed { reason, .. }) = verdict_for([5, 5, 6], [1, 1, 1]) else {
            panic!("they differ")
        };
        assert!(reason.contains("different data at revision 7") && reason.contains("m3 00000006"), "{reason}");
        assert_eq!(
            verdict_for([5, 5, 6], [1, 1, 2]),
            None,
            "hashes with different compact revisions are not comparable"
        );
    }
}
