//! Plans the recovery from a lost quorum, and proves the survivors that the planner proposes.

use std::collections::BTreeMap;

use super::sources::open_backup;
use super::watchers::find_watchers;
use crate::backup::Opened;
use crate::erased::{CollectMap as _, join_all};
use crate::health::causes::crash_loop;
use crate::observe::wal;
use crate::plan::Input;
use crate::plan::commands::recover::{self, RecoveryRequest};
use crate::plan::commands::restore;
use crate::plan::preconditions::checks::external::{HostCommand, check_command};
use crate::plan::preconditions::identity::Intent;
use crate::plan::preconditions::needs::{Gathered, Need};
use crate::runtime::{find_retired, member_runtime};
use crate::session::base::{Events, SessionError};
use crate::session::observation::{Live, Observer, Scope};
use crate::session::planning::{Planned, Planner, check_ca_of_new_members, host_and_site};
use crate::spec::model::{Cluster, Toggle};
use crate::units::{Hinted as _, MemberName, Problem, Version};

const CRASH_LOOP_RETRIES: usize = 3;

/// Observes the cluster and the logs of its members, proves a survivor, fetches its release, and plans. `asked`
/// has what the command knows.
pub(crate) async fn plan_recovery(
    planner: &Planner<'_>,
    asked: RecoveryRequest,
    bump_revision: Option<u64>,
    events: Events<'_>,
) -> Result<Planned, SessionError> {
    check_command(planner.cluster.runtime.best_access(), HostCommand::Recover).map_err(SessionError::Refused)?;
    let mut live = planner.observer.observe_hosts(Scope::Membership, Toggle::Off).await?;
    // Members that crash in a loop would count as running, and so as a quorum that may be serving.
    for _ in 0..CRASH_LOOP_RETRIES {
        let unsettled = crash_loop::unsettled(&live.observation.inventory);
        if unsettled.is_empty() {
            break;
        }
        live.close().await;
        tokio::time::sleep(crash_loop::DELAY).await;
        live = planner.observer.observe_hosts(Scope::Membership, Toggle::Off).await?;
        if crash_loop::unsettled(&live.observation.inventory) == unsettled {
            break;
        }
    }
    live.intent = Intent::Recover;
    Box::pin(planner.observer.consult_backups(&mut live)).await;
    planner.observer.require_identity(&live, live.intent)?;
    Box::pin(planner.observer.check_not_running_elsewhere(&live)).await?;
    planner.observer.observe_new_members(&mut live.observation, &live.hosts).await;
    let (logs, retired, watchers) = tokio::join!(
        wal::log_ends(&live.observation.inventory, &live.hosts),
        retired(planner.cluster, &live),
        find_watchers(
            &planner.observer.store,
            &live,
            crate::plan::model::RestoreChoices { bump_revision, ..Default::default() }
        )
    );
    live.gathered.watchers = watchers;
    let forced = planner.history.forced_member();
    let request = RecoveryRequest { logs, forced, retired, ..asked };
    let decide = |input: &Input<'_>, gathered: &Gathered| recover::decide(input, &request, gathered);
    let mut plan = planner.decide(&mut live, events, decide).await?;
    if let Some(id) = live.gathered.met.iter().find_map(stored_data) {
        match Box::pin(open_for_survivor(&planner.observer, &id, &plan.summary.to, events)).await {
            Ok(opened) => live.newer_data = Some(opened),
            Err(problem) => {
                live.gathered.unopened.insert(id, problem);
                plan = planner.decide(&mut live, events, decide).await?;
            }
        }
    }
    Box::pin(check_ca_of_new_members(planner, &plan, &mut live, events)).await?;
    Ok(Planned { plan, live })
}

fn stored_data(need: &Need) -> Option<String> {
    match need {
        Need::StoredData(id) => Some(id.clone()),
        _ => None,
    }
}

/// Opens stored data that may take the place of the database of a survivor with this version.
async fn open_for_survivor(
    observer: &Observer<'_>,
    id: &str,
    version: &Version,
    events: Events<'_>,
) -> Result<Opened, Problem> {
    let opened = open_backup(observer, id, events).await.map_err(|error| error.problem())?;
    let written_by = &opened.kept.manifest.server_version;
    if !restore::is_known(&observer.modules.knowledge, written_by, false, version) {
        let observed = format!("it is of etcd {written_by}, which {version} cannot read");
        return Err(Problem::observed(observed)
            .fix("restore it with that version, or restore its keys afterwards with -prefix"));
    }
    Ok(opened)
}

/// Returns the newest run that has moved each member's data aside. A host that cannot tell is left out.
async fn retired(cluster: &Cluster, live: &Live) -> BTreeMap<MemberName, String> {
    let each = cluster.members.iter().map(async |member| {
        let (host, site) = host_and_site(cluster, live, &member.name)?;
        let files = member_runtime(host, &site).own_files();
        Some((member.name.clone(), find_retired(host, &site, &files).await.ok()??))
    });
    join_all(each).await.into_iter().flatten().collect_map()
}
