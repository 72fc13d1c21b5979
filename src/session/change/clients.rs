//! Sets the declared users and calls the `client_urls` hooks after a restore, a recovery or a rollback, which have no later
//! stages.

use super::apply::Change;
use super::frontend::{ApplyProgress, Completed, Frontend};
use crate::backup::Opened;
use crate::execute::StopSignal;
use crate::execute::event::Event;
use crate::facts::inventory::{Inventory, MemberView};
use crate::facts::url_list::ADVERTISE_CLIENT;
use crate::journal::Ending;
use crate::plan::changes::going_back;
use crate::plan::model::{ClientUrlChange, ClusterPart, Fate, Plan, WayBack};
use crate::plan::steps::clients;
use crate::session::base::{Events, SessionError};
use crate::session::observation::Observer;
use crate::session::planning::{Planned, Planner};
use crate::session::stored::stored_setup;
use crate::spec::model::Toggle;
use crate::units::{Problem, fix, quorate};

impl<F: Frontend> Change<'_, F> {
    /// Executes an approved plan, and then sets the users and calls the hooks that it owes.
    pub(in crate::session) async fn run_and_tell_clients(
        &self,
        Planned { plan, live }: Planned,
    ) -> Result<Ending, F::Error> {
        let stop = self.frontend.stop_signal()?;
        let ending = self.run_plan(&plan, live, Completed::default(), stop.clone()).await?;
        if ending != Ending::Succeeded {
            return Ok(ending);
        }
        match Box::pin(self.set_declared_users(&plan, stop.clone())).await {
            Ok(Ending::Succeeded) => self.tell_clients(&plan, stop).await,
            Ok(ending) => Ok(ending),
            // The members serve all the same, so their clients must find them.
            Err(error) => self.tell_clients(&plan, stop).await.and(Err(error)),
        }
    }

    async fn tell_clients(&self, plan: &Plan, stop: StopSignal) -> Result<Ending, F::Error> {
        let may_owe = plan.client_urls.is_some() || plan.kind.restores() || plan.kind.recovers();
        if !may_owe {
            return Ok(Ending::Succeeded);
        }
        let owed = self.frontend.show_planning(async |_| Box::pin(plan_owed_client_urls(self.observer)).await).await?;
        let Some(Planned { plan, live }) = owed else { return Ok(Ending::Succeeded) };
        self.frontend.report(ApplyProgress::Planned(&plan));
        Box::pin(self.run_plan(&plan, live, Completed::default(), stop)).await
    }

    /// The approval of `finished` covers this, because that plan has announced it.
    async fn set_declared_users(&self, finished: &Plan, stop: StopSignal) -> Result<Ending, F::Error> {
        // A rebuild has no data until the restore that follows it.
        if finished.fate_of(ClusterPart::Users) != Fate::AsDeclared || finished.way_back() == Some(WayBack::Rebuild) {
            return Ok(Ending::Succeeded);
        }
        // Quorate's own password may have gone back with the data.
        let plan_users = async |events: Events<'_>| {
            plan_declared_users(self.planner, events).await.inspect_err(|_| {
                let text = Problem::observed("the data is back, but the users and roles are still those of that data")
                    .fix(fix!("Resolve the error, and then set the declared ones with ", quorate!("apply")));
                events(Event::notice(text));
            })
        };
        let Some(Planned { plan, live }) = self.frontend.show_planning(plan_users).await? else {
            return Ok(Ending::Succeeded);
        };
        self.frontend.report(ApplyProgress::Planned(&plan));
        self.run_plan(&plan, live, Completed::default(), stop).await
    }
}

/// New hosts do not know where the cluster was, but the record of its members' files does.
pub(in crate::session) fn note_former_client_urls(
    observer: &Observer<'_>,
    plan: &mut Plan,
    opened: &Opened,
    inventory: &Inventory,
) {
    let input = observer.plain_input(inventory);
    let is_rebuilt = |view: &MemberView| !view.has_data() || view.unfinished_rebuild().is_some();
    if !plan.kind.restores() || !clients::has_hooks(&input) || !inventory.members.iter().any(is_rebuilt) {
        return;
    }
    let own_backup = opened.stored().filter(|backup| observer.store.backup_scope().may_own(&backup.manifest));
    let mut recorded = stored_setup(&observer.store, own_backup).map(|stored| stored.recorded).unwrap_or_default();
    // Old records also have members that left long ago.
    if let Some(own) = inventory.own_record().filter(|own| !own.members.is_empty()) {
        recorded.retain(|name, _| own.members.iter().any(|member| member.name == name.as_str()));
    }
    let lists = recorded.values().filter_map(|setup| setup.options.get(ADVERTISE_CLIENT));
    let old = lists.flat_map(|list| list.split(',')).map(str::to_owned).collect();
    let new = going_back::client_urls_after(plan, &input);
    clients::note_change(plan, &input, old, new);
}

async fn plan_owed_client_urls(observer: &Observer<'_>) -> Result<Option<Planned>, SessionError> {
    let Some(old) = observer.history.owed_client_urls()? else { return Ok(None) };
    let live = observer.observe(Toggle::Off).await?;
    let input = observer.plain_input(&live.observation.inventory);
    let plan = clients::plan(&input, ClientUrlChange { old, new: clients::current(&input) });
    Ok(plan.map(|plan| Planned { plan, live }))
}

async fn plan_declared_users(planner: &Planner<'_>, events: Events<'_>) -> Result<Option<Planned>, SessionError> {
    let mut live = planner.observer.observe(Toggle::Off).await?;
    match planner.decide(&mut live, events, going_back::declared_users).await {
        Ok(Some(plan)) => Ok(Some(Planned { plan, live })),
        no_plan => {
            live.close().await;
            no_plan.map(|_| None)
        }
    }
}
