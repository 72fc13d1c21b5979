//! Finds out about a member that cannot be queried: what holds up its process, and whether it follows the leader.

use std::time::Duration;

use crate::facts::inventory::{Limit, RecentLog};
use crate::facts::survey::{MemberState, Survey};
use crate::health::member_list;
use crate::knowledge::last_warning;
use crate::observe::Observation;
use crate::observe::prelude::*;
use crate::observe::records::Record;
use crate::units::MemberId;
use crate::units::host_text::sanitize;

/// How often the leader is asked, and the pause in which a slow follower can acknowledge an entry.
const PROGRESS_ATTEMPTS: u32 = 3;
const PROGRESS_PAUSE: Duration = Duration::from_millis(100);

/// Parses a `limit` record of `probe/silent.sh`.
pub(super) fn limit(record: &Record) -> Option<Limit> {
    let (kind, value) = record.split();
    Some(match kind {
        "frozen" => {
            let (thawed, file) = value.split_once(' ')?;
            Limit::Frozen { file: sanitize(file.as_bytes()), thawed: sanitize(thawed.as_bytes()) }
        }
        "traced" => Limit::Traced { by: value.parse().ok()? },
        "open-files" => Limit::OpenFiles { max: value.parse().ok()? },
        "tasks" => Limit::Tasks { max: value.parse().ok()? },
        "memory" => Limit::Memory { max: Bytes(value.parse().ok()?) },
        "cpu" => Limit::Cpu { percent: value.parse().ok()? },
        "disk-wait" => Limit::DiskWait,
        _ => return None,
    })
}

pub(super) fn recent_log(output: &ProbeOutput, knowledge: &Knowledge) -> Option<RecentLog> {
    let lines: Vec<String> = String::from_utf8_lossy(&output.recent_log).lines().map(str::to_owned).collect();
    (!lines.is_empty()).then(|| RecentLog {
        stall: knowledge.stall(&lines).map(|(stall, message)| (stall, sanitize(message.as_bytes()))),
        last_warning: last_warning(&lines).map(|message| sanitize(message.as_bytes())),
    })
}

/// Asks the leader which of the members that could not be queried have its newest entries. The observation has just
/// listed the alarms, which appends one, so a member that has stopped is behind even in an idle cluster.
pub(crate) async fn look_up_progress(observation: &mut Observation) {
    let survey = Survey::from_inventory(&observation.inventory);
    let unseen = survey.members.iter().filter(|member| {
        matches!(member.status, MemberState::HostUnknown { .. } | MemberState::Silent { .. })
            && !member.is_behind_endpoint()
    });
    let list = member_list::newest(&survey).unwrap_or_default();
    let mut awaited: Vec<MemberId> = unseen.filter_map(|member| Some(member.entry_in(list)?.id)).collect();
    let leader =
        survey.serving_voters().find(|(_, etcd)| etcd.leader == Some(etcd.member_id) && etcd.revision.is_some());
    let Some(client) = leader.and_then(|(view, _)| observation.clients.get(&view.name)) else { return };
    let mut wanted = None;
    for _ in 0..PROGRESS_ATTEMPTS {
        if awaited.is_empty() {
            return;
        } else if wanted.is_some() {
            tokio::time::sleep(PROGRESS_PAUSE).await;
        }
        let Ok(indexes) = client.replicated_indexes().await else { return };
        let newest = *wanted.get_or_insert(indexes.values().copied().max().unwrap_or_default());
        let has_newest = |id: &mut MemberId| indexes.get(id).is_some_and(|index| *index >= newest);
        observation.inventory.up_to_date.extend(awaited.extract_if(.., has_newest));
    }
}
