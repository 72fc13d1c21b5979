//! What has to be done on the host of a member, with the file, the account and the value.

use super::comparison::Deviation;
use super::{CauseKind, CureStep, DiagnosisInput, HostAction, names};
use crate::facts::inventory::{DataDirFacts, Limit, MemberFacts};
use crate::facts::survey::{Survey, SurveyedMember};
use crate::facts::url_list;
use crate::facts::url_list::{LISTEN_CLIENT, LISTEN_PEER};
use crate::facts::urls::{address_of, host_of};
use crate::health::capacity::{DISK_HEADROOM, is_disk_full};
use crate::health::{binary, certificates};
use crate::units::{MemberName, listed, shell_word, shell_words};

/// More than the 40,000 that etcd's own unit sets.
const ENOUGH_FILES: u64 = 65_536;

/// It does not name its member, so that members which need the same share a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Repair {
    action: HostAction,
    text: String,
    command: Option<String>,
}

impl Repair {
    pub fn new(action: HostAction, text: impl Into<String>) -> Self {
        Self { action, text: text.into(), command: None }
    }

    pub fn with_command(self, words: &[&str]) -> Self {
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        Self { command: Some(shell_words(&words)), ..self }
    }

    pub fn step(&self, members: &[&MemberName]) -> CureStep {
        let hosts = names(members.iter().copied());
        let text = &self.text;
        let command = self.command.as_ref().map(|command| format!(" with `{command}`")).unwrap_or_default();
        let step = CureStep::on_hosts(self.action, members.iter().copied(), format!("on {hosts}, {text}{command}"));
        CureStep { command: self.command.clone(), ..step }
    }
}

pub(super) fn data_dir<'a>(member: &SurveyedMember<'a>) -> Option<&'a DataDirFacts> {
    member.facts().map(|facts| &facts.data_dir).or_else(|| member.host()?.data_without_member.as_ref())
}

pub(super) fn of(kind: CauseKind, survey: &Survey<'_>, member: &SurveyedMember<'_>) -> Option<Repair> {
    use HostAction as Action;
    let data = data_dir(member);
    let unit = member.host()?.service().and_then(|service| service.unit_name());
    let os_error = member.host()?.vitals.os_error.as_ref();
    let failed_path = os_error.and_then(|error| error.path.as_ref());
    // Where a limit is set.
    let raise = |property: &str, what: &str| match unit {
        Some(unit) => Repair::new(Action::RaiseLimit, format!("raise {property} in {unit}")),
        None => Repair::new(Action::RaiseLimit, format!("raise the limit of {what} for etcd")),
    };
    if let Some(limit) = member.host()?.vitals.limits.first()
        && !is_stopped_by_signal(member)
    {
        if kind == CauseKind::ForeignData {
            return stop(kind, member);
        }
        return of_limit(limit, member, unit).or_else(|| stop(kind, member));
    }
    Some(match kind {
        CauseKind::Suspended => {
            let pid = member.own_process()?.pid.to_string();
            Repair::new(Action::Continue, "continue the process").with_command(&["kill", "-CONT", &pid])
        }
        CauseKind::DiskUnmounted => mount(data?.unmounted.as_ref()?),
        CauseKind::DiskFull if !is_disk_full(data?) => {
            let path = failed_path.unwrap_or(&data?.path);
            Repair::new(
                Action::FreeDiskSpace,
                format!("make sure that the disk of {path} has free space, inodes and quota (`df`, `df -i`)"),
            )
        }
        CauseKind::SystemError => {
            let path = failed_path.map(|path| format!(" for {path}")).unwrap_or_default();
            Repair::new(Action::ReadLog, format!("remove the cause of {}{path}", os_error?.symbol))
        }
        CauseKind::PermissionDenied if let Some(repair) = grant_access_to_path(member) => repair,
        CauseKind::DiskFull => Repair::new(
            Action::FreeDiskSpace,
            format!("free up at least {DISK_HEADROOM} on the disk of {}", data?.path),
        ),
        CauseKind::DiskFailing | CauseKind::DiskStalled => check_disk(member)?,
        CauseKind::OutOfMemory if unit.is_some() => raise("MemoryMax (or add memory to the host)", "memory"),
        CauseKind::OutOfMemory => Repair::new(Action::RaiseLimit, "give etcd more memory"),
        CauseKind::TooManyFiles => raise(&format!("LimitNOFILE to {ENOUGH_FILES}"), "open files"),
        CauseKind::TooManyThreads => raise("TasksMax and LimitNPROC", "processes"),
        CauseKind::FileSizeLimited => raise("LimitFSIZE to infinity", "file size"),
        // Without a quorum, it has only waited for the others.
        CauseKind::StartTimedOut if survey.has_quorum() => raise("TimeoutStartSec to infinity", "startup time"),
        CauseKind::PortInUse => free_port(member)?,
        CauseKind::AddressChanged => {
            let urls = listen_urls(member.facts()?);
            let mut hosts: Vec<&str> = urls.iter().filter_map(|url| host_of(url)).collect();
            hosts.retain(|host| !url_list::is_loopback(host) && *host != url_list::ANY_ADDRESS);
            hosts.dedup();
            let address = if hosts.is_empty() { "its old address".to_owned() } else { listed(hosts) };
            Repair::new(Action::RestoreAddress, format!("give the host {address} again"))
        }
        CauseKind::PermissionDenied => grant_access(member.facts()?, member.host()?.vitals.account.as_deref()),
        CauseKind::CertificateUnusable => {
            let unusable = member.facts()?.certificates.iter().find(|certificate| certificate.problem.is_some());
            let file = unusable.map_or_else(|| "the file that the error names".to_owned(), certificates::describe);
            Repair::new(Action::FixCertificates, format!("correct {file}"))
        }
        CauseKind::OptionsRejected => {
            Repair::new(Action::FixOptions, format!("correct that option{}", option_files(member.facts()?)))
        }
        CauseKind::WrongDataDir => {
            let files = option_files(member.facts()?);
            Repair::new(
                Action::FixOptions,
                format!("correct data-dir{files} (or data_dir in the spec, if that is outdated)"),
            )
        }
        CauseKind::DatabaseLocked => {
            let database = format!("{}/member/snap/db", data?.path);
            let text = format!(
                "end the other process that has locked {database} (`lslocks` shows it), or wait if there is none"
            );
            Repair::new(Action::ReleaseLock, text)
        }
        CauseKind::ClientPortBlocked => {
            let urls = url_list::urls(member.facts()?, LISTEN_CLIENT).join(", ");
            Repair::new(
                Action::RepairNetwork,
                format!(
                    "wait if the log shows a defragmentation or a start, and otherwise find what holds up \
                     connections to {urls}, which quorate does not know (`ss -tn` and the firewall's rules may \
                     show it)"
                ),
            )
        }
        CauseKind::PeerSchemeDiffers => {
            let files = option_files(member.facts()?);
            Repair::new(Action::FixOptions, format!("give listen-peer-urls{files} the scheme that the member list has"))
        }
        CauseKind::PeerCertificateRejected => {
            let own = member.facts()?.certificates.iter().filter(|certificate| certificate.option.starts_with("peer-"));
            let files: Vec<String> = own.map(certificates::describe).collect();
            let files = if files.is_empty() { "the peer certificate".to_owned() } else { files.join(" or ") };
            Repair::new(Action::FixCertificates, format!("correct what the error says of {files}, and restart etcd"))
        }
        CauseKind::NameUnresolved => {
            Repair::new(Action::RepairNetwork, "make that name resolve, in DNS or in /etc/hosts")
        }
        CauseKind::CatchingUp => {
            Repair::new(Action::Wait, "let it finish, because a restart would begin the transfer again")
        }
        CauseKind::Crashed | CauseKind::RestartLoop => {
            Repair::new(Action::ReadLog, "find the reason in the log of etcd and in any difference shown")
        }
        _ => return stop(kind, member),
    })
}

fn is_stopped_by_signal(member: &SurveyedMember<'_>) -> bool {
    member.own_process().is_some_and(|process| process.suspended)
}

fn stop(kind: CauseKind, member: &SurveyedMember<'_>) -> Option<Repair> {
    (kind == CauseKind::ForeignData && member.has_process()).then(|| Repair::new(HostAction::Stop, "stop etcd"))
}

/// Most of these repairs take effect without a restart.
fn of_limit(limit: &Limit, member: &SurveyedMember<'_>, unit: Option<&str>) -> Option<Repair> {
    let lift = |what: &str, properties: &[&str]| {
        let repair = Repair::new(HostAction::RaiseLimit, format!("lift the limit on {what}"));
        // A container is not in the cgroup of the unit that starts it.
        match unit.filter(|unit| member.own_process().is_some_and(|process| process.unit.as_deref() == Some(unit))) {
            Some(unit) => repair.with_command(&[&["systemctl", "set-property", unit], properties].concat()),
            None => repair,
        }
    };
    Some(match limit {
        Limit::Frozen { file, thawed } => Repair {
            command: Some(format!("echo {} > {}", shell_word(thawed), shell_word(file))),
            ..Repair::new(HostAction::Continue, "thaw the cgroup")
        },
        Limit::Traced { by } => {
            Repair::new(HostAction::Continue, format!("detach the debugger, which is process {by}"))
        }
        Limit::OpenFiles { max } => {
            let wanted = max.saturating_mul(2).max(ENOUGH_FILES);
            // etcd derives its limit of connections once, when it starts.
            let limit = unit.map_or_else(
                || format!("allow {wanted} open files"),
                |unit| format!("set LimitNOFILE={wanted} in {unit}"),
            );
            Repair::new(HostAction::RaiseLimit, format!("{limit}, and restart etcd"))
        }
        Limit::Tasks { .. } => lift("its tasks", &["TasksMax=infinity"]),
        Limit::Memory { .. } => lift("its memory", &["MemoryHigh=infinity", "MemoryMax=infinity"]),
        Limit::Cpu { .. } => lift("its CPU time", &["CPUQuota="]),
        Limit::DiskWait => check_disk(member)?,
    })
}

fn check_disk(member: &SurveyedMember<'_>) -> Option<Repair> {
    let failed_path = member.host()?.vitals.os_error.as_ref().and_then(|error| error.path.as_ref());
    let path = failed_path.unwrap_or(&data_dir(member)?.path);
    let text = format!("check the disk and the file system of {path}, and any limit on its I/O");
    Some(Repair::new(HostAction::RepairDisk, text))
}

fn listen_urls(facts: &MemberFacts) -> Vec<String> {
    [LISTEN_PEER, LISTEN_CLIENT].into_iter().flat_map(|option| url_list::urls(facts, option)).collect()
}

fn free_port(member: &SurveyedMember<'_>) -> Option<Repair> {
    let urls = listen_urls(member.facts()?);
    let listening = &member.host()?.listening;
    let taken = urls.iter().filter_map(|url| Some(address_of(url)?.1)).find(|port| listening.contains(port));
    let port = taken.map_or_else(|| "that port".to_owned(), |port| format!("port {port}"));
    Some(Repair::new(HostAction::FreePort, format!("stop the process that listens on {port} (`ss -ltnp` shows it)")))
}

fn grant_access(facts: &MemberFacts, account: Option<&str>) -> Repair {
    let Some(file) = facts.restart.denied.first() else {
        let DataDirFacts { path, owner, mode, .. } = &facts.data_dir;
        if let Some(problem) = facts.certificates.iter().find_map(certificates::readable) {
            return Repair::new(HostAction::FixPermissions, format!("correct {}", problem.observed));
        } else if let Some(account) = account.filter(|account| account != owner && !owner.is_empty()) {
            let text = format!("{path} belongs to {owner}, but etcd runs as {account}, so change its owner");
            return Repair::new(HostAction::FixPermissions, text).with_command(&["chown", "-R", "--", account, path]);
        }
        let account = account.unwrap_or("etcd");
        let text =
            format!("give {account} the access that the error names ({path} belongs to {owner}, and has mode {mode})");
        return Repair::new(HostAction::FixPermissions, text);
    };
    let verb = file.needs.verb();
    let text = format!(
        "let {} {verb} {}, which belongs to {} and has mode {}",
        file.account, file.path, file.owner, file.mode
    );
    Repair::new(HostAction::FixPermissions, text)
}

/// ` in /etc/default/etcd or /etc/systemd/system/etcd.service`, or nothing if the files are unknown.
fn option_files(facts: &MemberFacts) -> String {
    let paths: Vec<&str> = match &facts.config_file {
        Some(path) => vec![path],
        None => facts.files.iter().map(|file| file.path.as_str()).collect(),
    };
    if paths.is_empty() { String::new() } else { format!(" in {}", paths.join(" or ")) }
}

pub(super) fn mount(point: &str) -> Repair {
    Repair::new(HostAction::MountDisk, format!("mount {point}"))
}

pub(super) fn revert(deviation: &Deviation, member: &SurveyedMember<'_>) -> Repair {
    let subject = deviation.subject();
    let restart = if member.has_process() { ", and restart etcd" } else { "" };
    let text = match &deviation.usual {
        None => format!("remove {subject}{restart}"),
        Some(usual) if deviation.has_changed => format!("change {subject} back to {usual}{restart}"),
        Some(_) => format!("set {subject} as on {}{restart}", names(&deviation.peers)),
    };
    Repair::new(HostAction::FixOptions, text)
}

/// Returns `None` if `apply` installs the right binary.
pub(super) fn of_binary(
    input: &DiagnosisInput<'_>,
    survey: &Survey<'_>,
    member: &SurveyedMember<'_>,
) -> Option<Repair> {
    let binary = &member.facts()?.binary;
    let is_executable = u32::from_str_radix(&binary.mode, 8).is_ok_and(|mode| mode & 0o111 != 0);
    if is_executable && !binary.read_only && binary::replacement(input.cluster, survey, member).is_some() {
        return None;
    }
    let serving = survey.serving_in_cluster().map(|(_, etcd)| &etcd.server_version).max();
    let text = format!("make {} an executable etcd {}", binary.path, serving.unwrap_or(&input.cluster.version));
    Some(Repair::new(HostAction::FixOptions, text))
}

/// For a path that the error names, if the checks of the usual files find nothing.
fn grant_access_to_path(member: &SurveyedMember<'_>) -> Option<Repair> {
    let vitals = &member.host()?.vitals;
    let facts = member.facts()?;
    let path = vitals.os_error.as_ref()?.path.as_ref()?;
    let account = vitals.account.as_ref().filter(|account| **account == facts.data_dir.owner)?;
    let text = format!("give {account} access to {path}, by its owner, its mode and the directories above it");
    facts.restart.denied.is_empty().then(|| Repair::new(HostAction::FixPermissions, text))
}
