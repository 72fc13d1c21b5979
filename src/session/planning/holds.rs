//! Finds what postpones maintenance: holds, edits that no person has accepted, and the work that earlier runs have left.

use crate::erased::try_join_all;
use crate::execute::ExecuteError;
use crate::facts::holds::Hold;
use crate::facts::inventory::Inventory;
use crate::facts::survey::Survey;
use crate::plan::commands::pending_work;
use crate::plan::model::Plan;
use crate::plan::preconditions::checks::restart::doubt_about_next_start;
use crate::runtime::activity;
use crate::session::base::SessionError;
use crate::session::observation::{Live, Observer};
use crate::session::stored::ClusterHistory;
use crate::units::MemberName;

/// Returns the holds in the state and on the hosts.
pub(in crate::session) async fn observe_holds(
    history: &ClusterHistory<'_>,
    live: &Live,
) -> Result<Vec<Hold>, SessionError> {
    let inventory = &live.observation.inventory;
    let mut holds = history.current_holds(inventory)?;
    holds.extend(inventory.pause_files());
    let lookups = inventory.members.iter().filter_map(|view| {
        let host = live.hosts.get(&view.name)?.as_ref().ok()?;
        Some(activity::data_user(host, &view.name, view.host.known()?))
    });
    let data_users = try_join_all(lookups).await.map_err(ExecuteError::from)?;
    holds.extend(data_users.into_iter().flatten());
    Ok(holds)
}

/// Returns the members whose next start would use a unit or options that no person has accepted.
pub(in crate::session) fn edited_members(observer: &Observer<'_>, inventory: &Inventory) -> Vec<MemberName> {
    let baseline = observer.history.baseline().unwrap_or_default();
    let survey = Survey::from_inventory(inventory);
    let edited = survey.members.iter().filter(|member| {
        baseline.has_pending_edit(observer.cluster, member, observer.drift, &observer.modules.knowledge)
    });
    edited.map(|member| member.view.name.clone()).collect()
}

/// Returns why another cluster's `maintain` must not reboot the host of this member.
pub(in crate::session) async fn objection_to_reboot(
    observer: &Observer<'_>,
    live: &Live,
    name: &MemberName,
) -> Result<Option<String>, SessionError> {
    let inventory = &live.observation.inventory;
    let hold = observe_holds(&observer.history, live).await?.iter().find(|hold| hold.covers(name)).map(Hold::to_string);
    let doubt = Survey::from_inventory(inventory).member(name).and_then(doubt_about_next_start);
    let is_edited = edited_members(observer, inventory).contains(name);
    Ok(hold.or(doubt).or_else(|| is_edited.then(|| "its unit may have been edited since the last apply".to_owned())))
}

/// Makes a plan that disrupts members heed the reservation, and finish the turns that earlier runs have left.
pub(super) fn add_pending_work(observer: &Observer<'_>, plan: &mut Plan, live: &Live) {
    // Most plans of a fleet are empty, and then only a hook could be owed.
    if plan.is_empty() && observer.cluster.hooks.is_empty() {
        return;
    }
    let holds = observer.history.current_holds(&live.observation.inventory).unwrap_or_default();
    let owed = observer.history.owed().unwrap_or_default().unwrap_or_default();
    pending_work::add(plan, &observer.plain_input(&live.observation.inventory), &holds, &owed);
}
