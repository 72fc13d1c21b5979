//! Moves a member's data or WAL to another directory of its host, in the order that [`crate::facts::data_move`] gives.

use std::time::Duration;

use super::copy_progress::{CopyProgress, while_copying};
use super::data_swap::check_id;
use super::response::{Response, run_script};
use super::scripts::{self, Text};
use super::{COPY_DEADLINE, RuntimeError, settings};
use crate::erased::CollectMap as _;
use crate::facts::data_move::{DataPart, FileSystem, MoveRecord, MoveSide, TargetFacts, TargetQuery};
use crate::facts::settings::FileEdit;
use crate::host::Host;
use crate::plan::model::DataMove;
use crate::site::check_path;
use crate::site::moves::drop_in_names;
use crate::units::{Bytes, interface};

#[derive(Clone, Copy)]
pub(crate) enum CopyMoment {
    WhileRunning,
    /// This copy is the one that the member starts on.
    WhileStopped,
}

/// The host of a member that moves.
pub(crate) struct MoveSite {
    pub host: Host,
    pub store: String,
    pub unit: Option<String>,
    /// For any script, because each may have to wait for a copy.
    pub timeout: Duration,
}

interface! {
    trait DataMover for MoveSite {
        /// Returns whether the SELinux label of the target survives a relabeling.
        async fn begin(&self, planned: &DataMove) -> Result<bool, RuntimeError> => begin(self, planned).await;
        async fn copy(&self, planned: &DataMove, moment: CopyMoment, progress: CopyProgress<'_>) -> Result<(), RuntimeError>
            => copy(self, planned, moment, progress).await;
        /// Keeps no record of the old file, because the rollback of a version must not bring it back without the data.
        async fn edit(&self, edit: &FileEdit) -> Result<(), RuntimeError>
            => settings::place_unrecorded(&self.host, edit).await;
        /// Returns the side with the current data of the stopped member.
        async fn newer_side(&self, record: &MoveRecord) -> Result<MoveSide, RuntimeError> => {
            let response = self.run(scripts::FIND_NEWER_SIDE, record, &[]).await?;
            Ok(if response.require("side")? == "source" { MoveSide::Source } else { MoveSide::Target })
        };
        /// Clears the other side, and returns what it has moved aside.
        async fn end(&self, record: &MoveRecord, in_use: MoveSide, run: &str) -> Result<Vec<String>, RuntimeError>
            => end(self, record, in_use, run).await;
    }
}

impl MoveSite {
    async fn run(&self, script: Text, record: &MoveRecord, more: &[&str]) -> Result<Response, RuntimeError> {
        let file = format!("{}/moves/{:x}.json", self.store, record.id);
        let part = match record.part {
            DataPart::Data => "data",
            DataPart::Wal => "wal",
        };
        let from = check_path("directory", &record.from)?;
        let to = check_path("directory", &record.to)?;
        let inner_wal = record.inner_wal.as_deref().unwrap_or_default();
        check_path("WAL directory", &format!("{from}/{inner_wal}"))?;
        let shared = [file.as_str(), part, &from, &to, inner_wal, self.unit.as_deref().unwrap_or_default()];
        run_script(&self.host, script, &[&shared[..], more].concat(), self.timeout).await
    }
}

async fn begin(site: &MoveSite, planned: &DataMove) -> Result<bool, RuntimeError> {
    let text = serde_json::json!(planned.record).to_string();
    let carried = planned.carried.join("\n");
    let args = [text.as_str(), &planned.target.file_system.mount_point, &carried];
    Ok(site.run(scripts::BEGIN_MOVE, &planned.record, &args).await?.get("unrecorded-label").is_none())
}

async fn copy(
    site: &MoveSite,
    planned: &DataMove,
    moment: CopyMoment,
    progress: CopyProgress<'_>,
) -> Result<(), RuntimeError> {
    let moment = match moment {
        CopyMoment::WhileRunning => "running",
        CopyMoment::WhileStopped => "stopped",
    };
    let mut args = vec![planned.target.file_system.mount_point.as_str(), moment];
    args.extend(planned.target.drop_ins.iter().flat_map(|drop_in| [drop_in.name.as_str(), &drop_in.text]));
    let copying = site.run(scripts::COPY_MOVE, &planned.record, &args);
    while_copying(&site.host, &[&planned.record.to], "move", progress, copying).await.map(drop)
}

async fn end(site: &MoveSite, record: &MoveRecord, in_use: MoveSide, run: &str) -> Result<Vec<String>, RuntimeError> {
    let finished = record.finished_at(in_use);
    let text = serde_json::json!(finished).to_string();
    let side = match in_use {
        MoveSide::Source => "source",
        MoveSide::Target => "target",
    };
    let [for_mount, for_sandbox] = drop_in_names(&finished.from);
    let args = [side, check_id(run)?, &text, &for_mount, &for_sandbox];
    Ok(site.run(scripts::END_MOVE, record, &args).await?.texts("aside"))
}

pub(crate) async fn inspect_target(host: &Host, query: &TargetQuery) -> Result<TargetFacts, RuntimeError> {
    let to = check_path("directory", &query.to)?;
    let args = [query.from.as_str(), &to, &query.data_dir, query.unit.as_deref().unwrap_or_default()];
    let response = run_script(host, scripts::INSPECT_TARGET, &args, COPY_DEADLINE).await?;
    let text = |key| response.texts(key).into_iter().next();
    let pair = |(one, other): (&str, &str)| (one.to_owned(), other.to_owned());
    let file_system = |key| {
        parse_file_system(response.require(key)?).ok_or_else(|| response.malformed("it has no valid file system", ""))
    };
    Ok(TargetFacts {
        source: file_system("source")?,
        target: file_system("target")?,
        real_source: response.require("real-source")?.to_owned(),
        real_target: response.require("real-target")?.to_owned(),
        size: kilobytes(response.require_number("size")?),
        staged: kilobytes(response.require_number("staged")?),
        entries: response.texts("entry"),
        is_same_directory: text("same").is_some(),
        is_read_only: text("read-only").is_some(),
        is_parent_foreign: text("foreign-parent").is_some(),
        is_mounted_by_hand: text("by-hand").is_some(),
        unmounted: text("unmounted"),
        file_in_the_way: text("not-a-directory"),
        holder: text("holder"),
        enclosing_data: text("inside"),
        link_in_source: text("link"),
        denied: text("denied").and_then(|line| line.split_once(' ').map(pair)),
        source_mount_unit: text("mount-unit"),
        unit_lines: response.texts("unit-line").iter().filter_map(|line| line.split_once(' ')).map(pair).collect(),
        sandbox: response.all("property").into_iter().filter_map(|line| line.split_once('=')).map(pair).collect_map(),
    })
}

fn kilobytes(number: u64) -> Bytes {
    Bytes(number.saturating_mul(1024))
}

fn parse_file_system(line: &str) -> Option<FileSystem> {
    let mut fields = line.splitn(5, ' ');
    Some(FileSystem {
        free: kilobytes(fields.next()?.parse().ok()?),
        device_number: fields.next()?.parse().ok()?,
        kind: fields.next()?.to_owned(),
        device: fields.next()?.to_owned(),
        mount_point: fields.next()?.to_owned(),
    })
}
