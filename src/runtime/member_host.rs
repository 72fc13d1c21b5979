//! The interface for a member's files on its host, which are the same under every runtime.

use std::time::Duration;

use futures_util::future::BoxFuture;

use super::restart_timer::{TimerOrder, TimerState};
use super::{
    Aside, CopyProgress, CopyRequest, DataPaths, DataState, KeepSettings, Listener, PortState, RaftSnapshot, Replaced,
    RestoreRequest, RollbackPoint, SettingsState, StagedCopy, StagedRestore, Trial, TrialOutcome, TrialProgram,
};
use crate::facts::inventory::V2Entries;
use crate::facts::settings::FileEdit;
use crate::host::Host;
use crate::observe::wal::{self, WalTail};
use crate::runtime::{RuntimeError, Site};
use crate::units::{Bytes, Sha256, interface};

interface! {
    /// Operations on settings files, data directories and rollback points. Each method is documented at the function of the same name
    /// in this module or on [`Host`].
    trait MemberHost for Host {
        fn label(&self) -> &str => Host::label(self);
        fn answers_within(&self) -> Duration => Host::response_timeout(self);
        fn be_ready(&self) => Host::prepare_script_session(self);
        /// Whether this run has armed a restart timer here, and does not know of its end.
        fn has_timer(&self) -> bool => Host::fence(self).is_some();
        fn is_fenced_off(&self) -> bool => Host::is_fenced_off(self);
        async fn settle_timer(&self, order: TimerOrder) -> Result<TimerState, RuntimeError>
            => super::restart_timer::settle(self, order).await;
        async fn stage_settings(&self, edit: &FileEdit, keep: &KeepSettings) -> Result<SettingsState, RuntimeError>
            => super::stage_settings(self, edit, keep).await;
        async fn place_settings(&self, edit: &FileEdit, keep: &KeepSettings) -> Result<SettingsState, RuntimeError>
            => super::place_settings(self, edit, keep).await;
        async fn discard_settings(&self, edit: &FileEdit) -> Result<(), RuntimeError>
            => super::discard_settings(self, edit).await;
        async fn restore_settings(&self, back: &FileEdit, kept: &str) -> Result<SettingsState, RuntimeError>
            => super::restore_settings(self, back, kept).await;
        async fn copy_ahead(
            &self,
            site: &Site,
            request: &CopyRequest,
            deadline: Duration,
            progress: CopyProgress<'_>,
        ) -> Result<bool, RuntimeError>
            => super::copy_ahead(self, site, request, deadline, progress).await;
        async fn preload_copy(&self, site: &Site) -> Result<bool, RuntimeError> => super::preload_copy(self, site).await;
        async fn discard_copy_ahead(&self, site: &Site) -> Result<(), RuntimeError>
            => super::discard_copy_ahead(self, site).await;
        async fn copy_data_dir(
            &self,
            site: &Site,
            request: &CopyRequest,
            deadline: Duration,
            progress: CopyProgress<'_>,
        ) -> Result<RollbackPoint, RuntimeError>
            => super::copy_data_dir(self, site, request, deadline, progress).await;
        /// The future borrows nothing, so that it can run in the background. It does nothing until it is polled.
        fn flush_rollback_point(&self, point: &RollbackPoint) -> BoxFuture<'static, Result<(), RuntimeError>> => {
            let host = self.clone();
            let point = point.clone();
            Box::pin(async move { super::flush_rollback_point(&host, &point).await })
        };
        /// Returns the same kind of future as [`Self::flush_rollback_point`].
        fn seal_rollback_point(&self, point: &RollbackPoint) -> BoxFuture<'static, Result<(), RuntimeError>> => {
            let host = self.clone();
            let point = point.clone();
            Box::pin(async move { super::seal_rollback_point(&host, &point).await })
        };
        async fn abandon_points(&self, run: &str, points: &[String]) -> Result<(), RuntimeError>
            => super::abandon_points(self, run, points).await;
        async fn stage_rollback_point(
            &self,
            to: DataPaths<'_>,
            id: &str,
            point: DataPaths<'_>,
            deadline: Duration,
            progress: CopyProgress<'_>,
        ) -> Result<StagedCopy, RuntimeError>
            => super::stage_rollback_point(self, to, id, point, deadline, progress).await;
        async fn restore_beside(
            &self,
            site: &Site,
            request: &RestoreRequest<'_>,
            progress: CopyProgress<'_>,
        ) -> Result<StagedRestore, RuntimeError> => super::restore_beside(self, site, request, progress).await;
        async fn mark_replacement(&self, at: DataPaths<'_>, marker: &str) -> Result<String, RuntimeError>
            => super::mark_replacement(self, at, marker).await;
        async fn replace_data(&self, at: DataPaths<'_>, id: &str) -> Result<Replaced, RuntimeError>
            => super::replace_data(self, at, id).await;
        async fn unmark_replacement(&self, at: DataPaths<'_>) -> Result<(), RuntimeError>
            => super::unmark_replacement(self, at).await;
        async fn inspect_data(&self, at: DataPaths<'_>, id: &str) -> Result<DataState, RuntimeError>
            => super::inspect_data(self, at, id).await;
        async fn set_data_aside(&self, at: DataPaths<'_>, id: &str) -> Result<Option<String>, RuntimeError>
            => super::set_data_aside(self, at, id).await;
        async fn move_back(&self, site: &Site, from: Aside<'_>, id: &str) -> Result<(), RuntimeError>
            => super::data_aside::move_back(self, site, from, id).await;
        async fn try_program(
            &self,
            site: &Site,
            trial: (&Trial, &TrialProgram),
            timeout: Duration,
        ) -> Result<TrialOutcome, RuntimeError> => super::trial::try_program(self, site, trial, timeout).await;
        async fn database_is_missing(&self, site: &Site) -> Result<bool, RuntimeError>
            => super::database_is_missing(self, site).await;
        async fn sync_database_dir(&self, site: &Site) -> Result<(), RuntimeError>
            => super::database_file::sync_database_dir(self, site).await;
        async fn install_tool(&self, path: &str, staged: &str, digest: Sha256) -> Result<(), RuntimeError>
            => super::tools::install_tool(self, path, staged, digest).await;
        async fn restore_tool(&self, path: &str) -> Result<(), RuntimeError> => super::tools::restore_tool(self, path).await;
        async fn set_mode(&self, path: &str, mode: &str) -> Result<(), RuntimeError>
            => super::settings::set_mode(self, path, mode).await;
        async fn newest_raft_snapshot(&self, site: &Site) -> Result<Option<RaftSnapshot>, RuntimeError>
            => super::newest_raft_snapshot(self, site).await;
        async fn correct_raft_snapshot(&self, site: &Site, run: &str) -> Result<Option<String>, RuntimeError>
            => super::raft_snapshot::correct_raft_snapshot(self, site, run).await;
        /// See [`wal::v2_entries`].
        async fn wal_v2_entries(&self, tail: &WalTail<'_>, limit: Bytes) -> Option<V2Entries>
            => wal::v2_entries(self, tail, limit).await;
        /// Tries a TCP connection from this host.
        async fn probe_port(&self, address: &str, port: &str) -> Result<PortState, RuntimeError>
            => super::peer_port::probe_port(self, address, port).await;
        /// Listens on a port for a short time, with the program `etcd`. Returns `None` if that is not possible.
        async fn listen(&self, etcd: &str, address: &str, port: &str) -> Result<Option<Listener>, RuntimeError>
            => super::peer_port::listen(self, etcd, address, port).await;
        async fn stop_listening(&self, listener: Listener) -> Result<(), RuntimeError>
            => super::peer_port::stop_listening(self, listener).await;
    }
}
