//! Clears raft logs of entries that a new version cannot replay: sends raft no-ops until each affected member has taken a
//! snapshot that covers its current log. No data changes, and no member restarts.

use std::time::Duration;

use crate::clock::{Stopwatch, millis};
use crate::erased::{join_all, try_join_all};
use crate::etcd::EtcdError;
use crate::execute::effects::{Performer, done, failed, skipped};
use crate::execute::interfaces::environment::{Environment, Events};
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::facts::inventory::V2Entries;
use crate::journal::{Detail, EffectResult};
use crate::observe::wal::WalTail;
use crate::plan::model::{RaftSnapshots, Step, StepId, V2KeysInSnapshot};
use crate::plan::preconditions::checks::spec_hints;
use crate::plan::preconditions::preparation::raft_snapshots::{MAX_NO_OPS, until_next};
use crate::spec::model::Cluster;
use crate::units::{Bytes, Fix, MemberName, RaftIndex, fix};

/// The number of no-ops that are sent between two checks of the members.
const BATCH: u64 = 1_000;

/// Sending pauses while a member lags by this many entries. A member that lags by more than 5,000 would be sent the
/// whole database.
const MAX_LAG: u64 = 2_000;

/// How often a failed batch is retried through another member, or a failed check of the members is repeated.
const MAX_FAILURES: u32 = 10;
/// The interval between progress reports.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between checks for a new raft snapshot.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The minimum batch size.
const MIN_BATCH: u64 = 100;

/// The timeout for writing a snapshot file once it is due. The file contains the whole v2 store.
const SNAPSHOT_WRITE_TIMEOUT: Duration = Duration::from_secs(120);

/// Reading more of a member's WAL than this would take longer than the no-ops.
const MAX_WAL_READ: Bytes = Bytes::mebi(2048);

const ALL_CLEAN: &str = "the new version can replay every WAL";

/// One member's progress.
struct SnapshotProgress {
    name: MemberName,
    applied: RaftIndex,
    newest: Option<RaftIndex>,
    /// The number of entries until its next raft snapshot.
    needed: u64,
    v2_key: Option<String>,
}

impl SnapshotProgress {
    fn covers(&self, start: RaftIndex) -> bool {
        self.newest.is_some_and(|newest| newest >= start)
    }
}

/// The snapshots to take, and how.
pub(super) struct Request<'a> {
    pub wanted: &'a RaftSnapshots,
    /// The voters that propose the no-ops.
    pub through: Vec<MemberName>,
    pub max_no_ops: u64,
    pub events: Events<'a>,
    pub step: StepId,
}

pub async fn take(performer: &Performer<'_>, step: &Step, wanted: &RaftSnapshots) -> Performed {
    let through = performer.world.members.keys().cloned().collect();
    let request = Request { wanted, through, max_no_ops: MAX_NO_OPS + 1, events: performer.events, step: step.id };
    take_as_requested(performer.world, &request).await
}

/// Returns the result of [`take`] if that would have nothing to do. It only reads.
pub(super) async fn skip_if_clean(world: &Environment<'_>, wanted: &RaftSnapshots) -> Option<EffectResult> {
    let members = poll_progress(world, wanted).await.ok()?;
    (clean_members(world, &members, wanted.accepted).await.len() == members.len()).then(|| skipped(ALL_CLEAN))
}

pub(super) async fn take_as_requested(world: &Environment<'_>, request: &Request<'_>) -> Performed {
    let wanted = request.wanted;
    let started_at = world.clock.stopwatch();
    let mut due_since: Option<Stopwatch<'_>> = None;
    let mut sent = 0_u64;
    let mut failures = 0_u32;
    let mut start: Option<RaftIndex> = None;
    let mut clean: Option<Vec<MemberName>> = None;
    let report_waiting = |for_what: String| {
        (request.events)(Event::Waiting {
            step: request.step,
            for_what: vec![for_what],
            waited_ms: millis(started_at.elapsed()),
            bound_ms: millis(wanted.within.duration()),
            soaking: false,
        });
    };
    loop {
        let report_slow = || report_waiting("all members to respond; one of them is slow or hanging".to_owned());
        let members = match world.clock.report_while(PROGRESS_INTERVAL, poll_progress(world, wanted), report_slow).await
        {
            Ok(members) => members,
            Err(error) => {
                failures += 1;
                if failures >= MAX_FAILURES {
                    return Err(error);
                }
                world.clock.sleep(POLL_INTERVAL).await;
                continue;
            }
        };
        let start = *start.get_or_insert_with(|| members.iter().map(|one| one.applied).max().unwrap_or_default());
        let clean = match &mut clean {
            Some(clean) => clean,
            None => {
                let reading = || report_waiting("the WAL of each member to be read".to_owned());
                clean.insert(
                    world
                        .clock
                        .report_while(PROGRESS_INTERVAL, clean_members(world, &members, wanted.accepted), reading)
                        .await,
                )
            }
        };
        if clean.len() == members.len() {
            return Ok(skipped(ALL_CLEAN));
        }
        let pending: Vec<&SnapshotProgress> =
            members.iter().filter(|member| !member.covers(start) && !clean.contains(&member.name)).collect();
        if pending.is_empty() {
            let holders: Vec<String> = members
                .iter()
                .filter_map(|one| Some(format!("{} (such as {})", one.name, one.v2_key.as_ref()?)))
                .collect();
            if !holders.is_empty() && wanted.v2_keys == V2KeysInSnapshot::Refused {
                return Ok(v2_keys_found(&holders, world.cluster));
            }
            let reached = members.iter().map(|one| (one.name.clone(), one.newest.unwrap_or_default())).collect();
            return Ok(done(Detail::RaftSnapshots { no_ops: sent, reached }));
        }
        let needed = pending.iter().map(|member| member.needed).max().unwrap_or_default();
        let names: Vec<&str> = pending.iter().map(|member| member.name.as_str()).collect();
        if needed > request.max_no_ops {
            return Ok(EffectResult::refusal(
                format!("clearing the WAL of {} would take {needed} raft no-ops", names.join(", ")),
                vec![fix!("set snapshot-count to 10000 and apply that first; no member was stopped")],
            ));
        }
        let progress =
            || format!("a raft snapshot of {}: {sent} raft no-ops done, about {needed} to go", names.join(", "));
        report_waiting(progress());
        if started_at.elapsed() > wanted.within.duration() {
            return Ok(snapshot_not_taken(
                &names,
                start,
                &format!("within {}, after {sent} raft no-ops", wanted.within),
            ));
        }
        let slowest = members.iter().map(|one| one.applied).min().unwrap_or_default();
        let fastest = members.iter().map(|one| one.applied).max().unwrap_or_default();
        if fastest.0.saturating_sub(slowest.0) > MAX_LAG {
            world.clock.sleep(POLL_INTERVAL).await;
            continue;
        }
        if needed == 0 {
            // The snapshot is due. Either its file is being written, or the member is stuck.
            let since = *due_since.get_or_insert_with(|| world.clock.stopwatch());
            if since.elapsed() > SNAPSHOT_WRITE_TIMEOUT {
                let why = format!("{SNAPSHOT_WRITE_TIMEOUT:?} after its log grew by snapshot-count entries");
                return Ok(snapshot_not_taken(&names, start, &why));
            }
            world.clock.sleep(POLL_INTERVAL).await;
        } else {
            due_since = None;
        }
        // A member checks whether a snapshot is due only when it applies an entry.
        let batch = needed.clamp(MIN_BATCH, BATCH);
        let (acknowledged, error) = world
            .clock
            .report_while(PROGRESS_INTERVAL, send(world, &request.through, batch, failures), || {
                report_waiting(progress())
            })
            .await;
        sent += acknowledged;
        match error {
            None => failures = 0,
            Some(error) if acknowledged == 0 => {
                failures += 1;
                if failures >= MAX_FAILURES {
                    return Err(error.into());
                }
                world.clock.sleep(POLL_INTERVAL).await;
            }
            Some(_) => {}
        }
    }
}

/// Returns the members whose snapshot and WAL are verified to contain nothing that the new version rejects.
async fn clean_members(
    world: &Environment<'_>,
    members: &[SnapshotProgress],
    accepted: Option<V2Entries>,
) -> Vec<MemberName> {
    let each = members.iter().filter(|progress| progress.v2_key.is_none()).map(async |progress| {
        let accepted = accepted?;
        let member = world.member(&progress.name).ok()?;
        let tail = WalTail {
            data_dir: &member.site.data_dir,
            wal_dir: member.site.wal_dir.as_deref(),
            snapshot: progress.newest,
            applied: progress.applied,
        };
        (member.host.wal_v2_entries(&tail, MAX_WAL_READ).await? <= accepted).then(|| progress.name.clone())
    });
    join_all(each).await.into_iter().flatten().collect()
}

fn snapshot_not_taken(names: &[&str], start: RaftIndex, when: &str) -> EffectResult {
    failed(
        format!("{}: no raft snapshot at index {start} or later {when}", names.join(", ")),
        vec![fix!(
            "check that member's log for why it takes no snapshot (disk, snapshot-count); no member was stopped and \
             no data was changed"
        )],
    )
}

/// Reports v2 content in a snapshot, which would make 3.6 exit at startup. Querying the members does not reveal it,
/// because from 3.4 they do not serve it.
fn v2_keys_found(names: &[String], cluster: &Cluster) -> EffectResult {
    let delete =
        spec_hints::missing_to_delete_v2_keys(cluster).map(|missing| format!(", with {missing}")).unwrap_or_default();
    failed(
        format!(
            "{}: the v2 store still contains keys, users or roles, although the v2 API is not served; the new \
             version exits at startup if it finds them",
            names.join(", ")
        ),
        vec![
            Fix::from(format!("no member was stopped. To read the keys, {}", spec_hints::to_serve_v2_again(cluster))),
            fix!(
                "then save what you need, declare the new version again{delete}, and apply, which backs up and \
                 deletes the keys"
            ),
        ],
    )
}

/// Returns the applied index and latest snapshot of each member of the step.
async fn poll_progress(world: &Environment<'_>, wanted: &RaftSnapshots) -> Result<Vec<SnapshotProgress>, ExecuteError> {
    try_join_all(wanted.members.iter().map(async |(name, count)| {
        let member = world.member(name)?;
        let newest = member.host.newest_raft_snapshot(member.site).await?;
        let status = member.client.status().await?;
        let applied = status.raft_applied_index.unwrap_or(status.raft_index);
        // A snapshot received from the leader is on disk before the member has applied it to its database.
        let applied_snapshot = newest.filter(|snapshot| snapshot.index <= applied);
        let newest = applied_snapshot.as_ref().map(|snapshot| snapshot.index);
        Ok(SnapshotProgress {
            name: name.clone(),
            applied,
            newest,
            needed: until_next(newest, *count, applied),
            v2_key: applied_snapshot.and_then(|snapshot| snapshot.v2_key),
        })
    }))
    .await
}

/// Sends a batch of no-ops, rotating through the members so that one failing member does not block progress. Returns
/// the number that succeeded, and one of the errors.
async fn send(world: &Environment<'_>, through: &[MemberName], batch: u64, shift: u32) -> (u64, Option<EtcdError>) {
    let clients: Vec<_> = through.iter().filter_map(|name| Some(world.member(name).ok()?.client)).collect();
    let Some(client) = clients.get(shift as usize % clients.len().max(1)) else { return (0, None) };
    client.raft_noops(batch).await
}
