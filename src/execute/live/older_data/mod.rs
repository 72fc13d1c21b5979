//! Edits the data that a cluster goes back to. The controller has one copy of its database, and every member gets the same bytes,
//! because members that differ in a revision would go on to store different data.

mod draft;
mod own_data;
mod survivor;
mod today;

use async_trait::async_trait;

pub(crate) use self::draft::Draft;
use self::own_data::OwnData;
use self::today::Today;
use super::backup_tools::local_tools;
use super::member_files::{all_locations, location_of};
use crate::backup;
use crate::erased::CollectMap as _;
use crate::etcd::StoredCluster;
use crate::execute::interfaces::environment::{
    EditedData, ExpectedKeys, OlderData, SurvivorEditError, SurvivorMoment, Turn,
};
use crate::execute::interfaces::error::ExecuteError;
use crate::execute::live::world::World;
use crate::plan::model::{CarryOver, RestoreAction};
use crate::runtime::stored_data::{DataGeneration, DataLocation};
use crate::units::{MemberName, is_below};

#[async_trait(?Send)]
impl OlderData for World {
    async fn draft_backup(
        &self,
        turn: &Turn<'_>,
        id: &str,
        action: &RestoreAction,
    ) -> Result<EditedData, ExecuteError> {
        let no_backup = || ExecuteError::NoBackup { wanted: action.backup.clone(), opened: None };
        let opened = &self.restore.as_ref().ok_or_else(no_backup)?.opened;
        let peer_urls =
            action.members.iter().map(|(name, member)| (name.clone(), member.peer_urls.clone())).collect_map();
        let cluster = StoredCluster::new(&peer_urls, &format!("quorate-restore-{id}"));
        let open = async {
            Draft::open(backup::copy_database(opened, self.copies_dir()?).await?, &opened.kept.path, cluster).await
        };
        let (draft, today) = tokio::try_join!(open, Today::while_running(self, turn))?;
        self.keep_draft(turn, draft, today).await
    }

    async fn draft_points(&self, turn: &Turn<'_>, id: &str) -> Result<EditedData, ExecuteError> {
        let order = turn.plan.carry_over().ok_or(ExecuteError::NoMembers)?;
        let copy = async {
            let own = OwnData::read(self, turn, points_of(self, order)?, own_data::Unapplied::Drop).await?;
            own.send(turn, &locations(self, order, id)?).await?;
            Ok(own.draft)
        };
        let (draft, today) = tokio::try_join!(copy, Today::while_running(self, turn))?;
        self.keep_draft(turn, draft, today).await
    }

    async fn test_draft(&self) -> Result<(), ExecuteError> {
        let draft = self.draft.lock().await;
        draft
            .as_ref()
            .ok_or(ExecuteError::NoDraft)?
            .test(&local_tools(self, &self.cluster.version)?, &self.scratch_dir)
            .await
            .map(drop)
    }

    async fn install_draft(&self, turn: &Turn<'_>, id: &str) -> Result<(), ExecuteError> {
        let order = turn.plan.carry_over().ok_or(ExecuteError::NoMembers)?;
        let mut draft = self.draft.lock().await;
        draft
            .as_mut()
            .ok_or(ExecuteError::NoDraft)?
            .install(self, &locations(self, order, id)?, draft::Stage::Draft)
            .await
    }

    async fn carry_over(&self, turn: &Turn<'_>, id: &str, order: &CarryOver) -> Result<EditedData, ExecuteError> {
        let targets = locations(self, order, id)?;
        let mut draft = self.draft.lock().await;
        if order.is_in_place {
            let own =
                OwnData::read(self, turn, all_locations(self, &[DataGeneration::InPlace])?, own_data::Unapplied::Keep)
                    .await?;
            let others: Vec<_> = targets.iter().filter(|(member, _)| *member != own.source).cloned().collect();
            own.send(turn, &others).await?;
            *draft = Some(own.draft);
        }
        let draft = draft.as_mut().ok_or(ExecuteError::NoDraft)?;
        let today = Today::after_stop(self, turn, draft.today.as_ref()).await?;
        let edited = draft.carry(turn.plan, today.as_ref()).await?;
        draft.install(self, &targets, draft::Stage::Final).await?;
        Ok(edited)
    }

    async fn expected_keys(&self) -> Result<ExpectedKeys, ExecuteError> {
        self.draft.lock().await.as_ref().ok_or(ExecuteError::NoDraft)?.expected_keys().await
    }

    async fn edit_survivor(
        &self,
        turn: &Turn<'_>,
        bump: Option<u64>,
        moment: SurvivorMoment,
    ) -> Result<EditedData, SurvivorEditError> {
        survivor::edit(self, turn, bump, moment).await
    }
}

impl World {
    async fn keep_draft(
        &self,
        turn: &Turn<'_>,
        mut draft: Draft,
        today: Option<Today>,
    ) -> Result<EditedData, ExecuteError> {
        let edited = draft.carry(turn.plan, today.as_ref()).await?;
        draft.today = today;
        *self.draft.lock().await = Some(draft);
        Ok(edited)
    }
}

/// Returns the data that the members are to start on.
fn locations(world: &World, order: &CarryOver, id: &str) -> Result<Vec<(MemberName, DataLocation)>, ExecuteError> {
    let generation = if order.is_in_place { DataGeneration::InPlace } else { DataGeneration::Staged(id.to_owned()) };
    let mut locations = Vec::new();
    for (name, member) in &order.members {
        let observed = location_of(world, name, generation.clone())?;
        let wal = member.wal_dir.clone().or(observed.wal);
        locations.push((name.clone(), DataLocation { data: member.data_dir.clone(), wal, ..observed }));
    }
    Ok(locations)
}

fn points_of(world: &World, order: &CarryOver) -> Result<Vec<(MemberName, DataLocation)>, ExecuteError> {
    let mut points = Vec::new();
    for (name, member) in &order.members {
        let Some(point) = &member.copy_of else { continue };
        let site = &world.member(name)?.site;
        // A WAL inside the data directory was copied with it.
        let inside = site.wal_dir.as_deref().filter(|wal| is_below(wal, &site.data_dir));
        let wal = point.wal.clone().or(inside.map(|wal| wal.replacen(&site.data_dir, &point.data, 1)));
        points
            .push((name.clone(), DataLocation { data: point.data.clone(), wal, generation: DataGeneration::InPlace }));
    }
    Ok(points)
}
