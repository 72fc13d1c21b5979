//! Why one declared member does not serve, judged by its own host.

use super::{CauseKind, HostAction, Input};
use crate::facts::inventory::{HostFacts, ListedMember, MemberFacts, UNKNOWN_FILE_SYSTEM};
use crate::knowledge::Crash;
use crate::plan::DISK_HEADROOM;
use crate::plan::checks::hosts::other_data_dir;
use crate::plan::create::conflicts;
use crate::plan::survey::{MemberState, Survey, SurveyedMember};
use crate::units::MemberName;

pub(super) struct Ailment<'a> {
    pub member: &'a MemberName,
    pub kind: CauseKind,
    pub outlook: Outlook,
    pub evidence: Option<String>,
    /// What has to be done on its host, whatever follows.
    pub repair: Option<(HostAction, String)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outlook {
    /// It has a process, and its data.
    Running,
    /// It can be started on its data, after any repair.
    Startable,
    /// Its host cannot be observed.
    Unknown,
    /// It needs the data of the others.
    Lost,
    /// It is not a member, and `apply` adds it.
    New,
}

/// Returns `None` if the member serves, or if the spec may be why it cannot be found or queried. `entry` is its entry in
/// the member list, which is the inner `None` if a list is known and lacks it.
pub(super) fn of<'a>(
    input: &Input<'_>,
    survey: &Survey<'a>,
    member: &SurveyedMember<'a>,
    entry: Option<Option<&ListedMember>>,
) -> Option<Ailment<'a>> {
    let name = &member.view.name;
    let is_unlisted = entry == Some(None);
    let (kind, evidence) = match member.status {
        MemberState::HostUnknown { why } => (CauseKind::HostUnreachable, Some(why.to_owned())),
        MemberState::Serving { etcd, .. } if survey.is_in_other_cluster(etcd) => {
            (CauseKind::ForeignData, Some(format!("it serves cluster {}", etcd.cluster_id)))
        }
        MemberState::Serving { .. } => return None,
        MemberState::Silent { kind, .. } if !kind.is_unresponsive() => return None,
        MemberState::Absent { host } if host.unprivileged || !conflicts(input.cluster, host).is_empty() => return None,
        MemberState::NeverStarted { facts } if let Some(wanted) = other_data_dir(input.cluster, member) => {
            let evidence = format!("it uses {}, which has no data, and the spec has {wanted}", facts.data_dir.path);
            (CauseKind::WrongDataDir, Some(evidence))
        }
        MemberState::Absent { .. } | MemberState::NeverStarted { .. } => without_data(member, entry),
        MemberState::Silent { facts, .. } | MemberState::Stopped { facts } => {
            let foreign = facts.data_dir.cluster_id.filter(|own| survey.cluster_id().is_some_and(|id| id != *own));
            match (foreign, member.status) {
                (Some(id), _) => (CauseKind::ForeignData, Some(format!("its WAL belongs to cluster {id}"))),
                _ if is_unlisted => (CauseKind::Removed, Some("the member list does not have it".to_owned())),
                (_, MemberState::Silent { .. }) if suspended_pid(member).is_some() => (CauseKind::Suspended, None),
                (_, MemberState::Silent { why, .. }) => (CauseKind::Unresponsive, Some(why.to_owned())),
                _ => stopped(member.host()?, facts),
            }
        }
    };
    Some(Ailment { member: name, kind, outlook: outlook(kind), evidence, repair: repair(kind, member) })
}

fn without_data(member: &SurveyedMember<'_>, entry: Option<Option<&ListedMember>>) -> (CauseKind, Option<String>) {
    let data = member.facts().map(|facts| &facts.data_dir).or_else(|| member.host()?.data_without_member.as_ref());
    let evidence = data.map(|data| format!("there is no member data in {}", data.path));
    let kind = match entry {
        _ if data.is_some_and(|data| data.unmounted.is_some()) => CauseKind::DiskUnmounted,
        Some(None) => CauseKind::NotAdded,
        Some(Some(entry)) if entry.name.is_empty() && entry.is_learner => CauseKind::LearnerNeverStarted,
        Some(Some(entry)) if entry.name.is_empty() => CauseKind::VoterNeverStarted,
        _ if member.facts().is_none() => CauseKind::MemberMissing,
        _ => CauseKind::DataMissing,
    };
    (kind, evidence)
}

fn stopped(host: &HostFacts, facts: &MemberFacts) -> (CauseKind, Option<String>) {
    let data = &facts.data_dir;
    if data.file_system != UNKNOWN_FILE_SYSTEM && data.free < DISK_HEADROOM {
        return (CauseKind::DiskFull, Some(format!("{} are free in {}", data.free, data.path)));
    }
    if data.lacks_log {
        return (
            CauseKind::WalDamaged,
            Some(format!("there is no WAL in {}", data.wal_dir.as_ref().unwrap_or(&data.path))),
        );
    }
    let kind = match host.crash {
        // The disk has space again.
        None | Some(Crash::DiskFull) => CauseKind::Stopped,
        Some(Crash::DatabaseDamaged) => CauseKind::DatabaseDamaged,
        Some(Crash::WalDamaged) => CauseKind::WalDamaged,
        Some(Crash::DataDiffers) => CauseKind::DataDiffers,
        Some(Crash::DiskFailing) => CauseKind::DiskFailing,
        Some(Crash::PortInUse) => CauseKind::PortInUse,
        Some(Crash::AddressMissing) => CauseKind::AddressChanged,
        Some(Crash::PermissionDenied) => CauseKind::PermissionDenied,
        Some(Crash::CertificateUnusable) => CauseKind::CertificateUnusable,
        Some(Crash::OptionsRejected) => CauseKind::OptionsRejected,
        Some(Crash::BinaryTooOld) => CauseKind::BinaryTooOld,
        Some(Crash::OutOfMemory) => CauseKind::OutOfMemory,
        Some(Crash::TooManyFiles) => CauseKind::TooManyFiles,
        Some(Crash::Other) => CauseKind::Crashed,
    };
    let evidence: Vec<String> =
        host.ended.iter().cloned().chain(host.service().map(|service| service.describe_stopped())).collect();
    (kind, (!evidence.is_empty()).then(|| evidence.join("; ")))
}

fn suspended_pid(member: &SurveyedMember<'_>) -> Option<u32> {
    Some(member.host()?.processes.iter().find(|process| process.is_declared_member && process.suspended)?.pid)
}

fn outlook(kind: CauseKind) -> Outlook {
    use CauseKind as Kind;
    match kind {
        Kind::HostUnreachable => Outlook::Unknown,
        Kind::Suspended | Kind::Unresponsive => Outlook::Running,
        Kind::NotAdded => Outlook::New,
        Kind::MemberMissing
        | Kind::DataMissing
        | Kind::DatabaseDamaged
        | Kind::WalDamaged
        | Kind::DataDiffers
        | Kind::ForeignData
        | Kind::Removed
        | Kind::VoterNeverStarted
        | Kind::LearnerNeverStarted => Outlook::Lost,
        _ => Outlook::Startable,
    }
}

fn repair(kind: CauseKind, member: &SurveyedMember<'_>) -> Option<(HostAction, String)> {
    let name = &member.view.name;
    let data = member.facts().map(|facts| &facts.data_dir).or_else(|| member.host()?.data_without_member.as_ref());
    Some(match kind {
        CauseKind::Suspended => {
            (HostAction::Continue, format!("continue {name} with `kill -CONT {}`", suspended_pid(member)?))
        }
        CauseKind::DiskUnmounted => (HostAction::MountDisk, format!("mount {} for {name}", data?.unmounted.as_ref()?)),
        CauseKind::DiskFull => {
            (HostAction::FreeDiskSpace, format!("free up at least {DISK_HEADROOM} on the disk of {name}"))
        }
        CauseKind::DiskFailing => (HostAction::RepairDisk, format!("check the disk and the file system of {name}")),
        CauseKind::OutOfMemory => (HostAction::RaiseLimit, format!("give {name} more memory")),
        CauseKind::TooManyFiles => (HostAction::RaiseLimit, format!("raise the limit of open files for {name}")),
        CauseKind::PortInUse => (HostAction::FreePort, format!("stop the process that has the port of {name}")),
        CauseKind::AddressChanged => {
            (HostAction::RestoreAddress, format!("give the host of {name} that address again"))
        }
        CauseKind::PermissionDenied => (HostAction::FixPermissions, format!("give the account of {name} that access")),
        CauseKind::CertificateUnusable => (HostAction::FixCertificates, format!("correct that file for {name}")),
        CauseKind::OptionsRejected => (HostAction::FixOptions, format!("correct that option of {name}")),
        CauseKind::WrongDataDir => (
            HostAction::FixOptions,
            format!("correct the data-dir of {name} (or data_dir in the spec, if that is outdated)"),
        ),
        CauseKind::Crashed => (HostAction::ReadLog, format!("fix what the log of {name} reports")),
        CauseKind::ForeignData if member.has_process() => (HostAction::Stop, format!("stop {name}")),
        _ => return None,
    })
}
