//! The kinds of plan, and the questions that other modules ask about them.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Kind {
    /// A rolling restart that changes nothing.
    Restart,
    /// A defragmentation of every member.
    Defrag,
    NothingToDo,
    Create,
    /// The members get a newer release, or the change to one is completed.
    Upgrade,
    /// The members are restarted with other options, or a binary is repaired.
    Reconfigure,
    /// Stopped members are started.
    Start,
    /// A downgrade by one minor version, through etcd's downgrade API.
    Downgrade,
    /// A backup only.
    Backup,
    /// A rollback to the members' previous version.
    Rollback,
    /// A restore of the whole cluster from a backup.
    Restore,
    /// All members are stopped and moved aside.
    Destroy,
    /// Certificates are renewed, or the trusted CAs change.
    Certificates,
    /// Members are added, removed or replaced.
    Membership,
    /// A cluster without quorum is rebuilt from one of its members.
    Recover,
    /// Some keys are written back into the running cluster.
    RestoreKeys,
    /// The members get other addresses, or move to TLS.
    Urls,
    /// Users and roles change.
    Auth,
    /// `etcdctl` and `etcdutl` are replaced.
    Tools,
    /// Units are enabled, or the modes of files are corrected.
    RepairHosts,
    /// The hosts are rebooted, one at a time.
    Reboot,
    /// Empty hosts get the members that a backup records. A restore follows.
    Install,
    /// Members get the parts that their hosts have lost. The command that asked for that then plans again.
    InstallMissing,
    /// The members' data or WAL moves to another directory.
    MoveData,
    /// Only the `client_urls` hooks run.
    NotifyClients,
    /// The ConfigMap `kubeadm-config` is made to describe the members.
    EditKubeadmConfig,
}

/// Defines each question as an exhaustive match, so that a new kind does not compile until it answers all of them.
macro_rules! questions {
    ($($(#[$doc:meta])* $name:ident: $($yes:ident)|+, not $($no:ident)|+;)+) => {
        impl Kind {
            $($(#[$doc])* pub fn $name(self) -> bool {
                match self {
                    $(Self::$yes)|+ => true,
                    $(Self::$no)|+ => false,
                }
            })+
        }
    };
}

questions! {
    /// The plan may stop all members at once, which the user must have requested explicitly.
    may_stop_all: Certificates | Destroy | Rollback | Restore | Urls | Install,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Backup | Membership | Recover | RestoreKeys | Auth | Tools | RepairHosts | NotifyClients | EditKubeadmConfig
        | InstallMissing;
    /// The run changes nothing, so it does not count as the latest run.
    only_reads: Backup,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Rollback | Restore | Destroy | Certificates | Membership | Recover | RestoreKeys | Urls | Auth | Tools
        | RepairHosts | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The run leaves the members' versions, number and data directories as they are.
    is_maintenance: Restart | Reboot | Defrag | Certificates | RestoreKeys | Urls | Auth | Tools | RepairHosts
        | NotifyClients | EditKubeadmConfig,
        not NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade | Backup | Rollback | Restore
        | Destroy | Membership | Recover | Install | InstallMissing;
    /// The command works on every member each time that it is run, because it removes no difference from the spec.
    repeats_members: Restart | Reboot | Defrag,
        not NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade | Backup | Rollback | Restore
        | Destroy | Certificates | Membership | Recover | RestoreKeys | Urls | Auth | Tools | RepairHosts
        | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The run is a client of one member. Others may be down, and nothing about them is accepted as the drift baseline.
    is_only_a_client: Backup | RestoreKeys,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Rollback | Restore | Destroy | Certificates | Membership | Recover | Urls | Auth | Tools | RepairHosts
        | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// `apply` changes an existing cluster with it, and may follow it with another plan.
    is_phase_of_apply: Upgrade | Reconfigure | Start | MoveData | Downgrade | Certificates | Membership | Urls | Auth
        | Tools | RepairHosts | NotifyClients | EditKubeadmConfig,
        not Restart | Reboot | Defrag | NothingToDo | Create | Backup | Rollback | Restore | Destroy | Recover
        | RestoreKeys | Install | InstallMissing;
    /// The members move toward the declared version, or are restarted at it.
    moves_to_declared_version: Upgrade | Reconfigure | Start | MoveData | Downgrade,
        not Restart | Reboot | Defrag | NothingToDo | Create | Backup | Rollback | Restore | Destroy | Certificates
        | Membership | Recover | RestoreKeys | Urls | Auth | Tools | RepairHosts | NotifyClients | EditKubeadmConfig
        | Install | InstallMissing;
    /// The members get a newer release, or keep theirs.
    upgrades: Upgrade | Reconfigure | Start | MoveData,
        not Restart | Reboot | Defrag | NothingToDo | Create | Downgrade | Backup | Rollback | Restore | Destroy
        | Certificates | Membership | Recover | RestoreKeys | Urls | Auth | Tools | RepairHosts | NotifyClients
        | EditKubeadmConfig | Install | InstallMissing;
    /// The members get an older minor version through etcd's downgrade API.
    downgrades: Downgrade,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Backup
        | Rollback | Restore | Destroy | Certificates | Membership | Recover | RestoreKeys | Urls | Auth | Tools
        | RepairHosts | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The members return to the binaries, and maybe the data, that they had before.
    rolls_back: Rollback,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Backup | Restore | Destroy | Certificates | Membership | Recover | RestoreKeys | Urls | Auth | Tools
        | RepairHosts | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The data comes from a backup.
    restores: Restore,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Backup | Rollback | Destroy | Certificates | Membership | Recover | RestoreKeys | Urls | Auth | Tools
        | RepairHosts | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The cluster has no quorum at first, and some hosts may be gone.
    recovers: Recover,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Backup | Rollback | Restore | Destroy | Certificates | Membership | RestoreKeys | Urls | Auth | Tools
        | RepairHosts | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// Members leave or join, so the observation includes absent and new members.
    changes_members: Membership | Recover,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Backup | Rollback | Restore | Destroy | Certificates | RestoreKeys | Urls | Auth | Tools | RepairHosts
        | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The members that neither leave nor join keep running as they are.
    only_changes_members: Membership,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Backup | Rollback | Restore | Destroy | Certificates | Recover | RestoreKeys | Urls | Auth | Tools
        | RepairHosts | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The members' certificates or CAs change.
    changes_certificates: Certificates,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Backup | Rollback | Restore | Destroy | Membership | Recover | RestoreKeys | Urls | Auth | Tools | RepairHosts
        | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The cluster does not exist before the run.
    creates_cluster: Create,
        not Restart | Reboot | Defrag | NothingToDo | Upgrade | Reconfigure | Start | MoveData | Downgrade | Backup
        | Rollback | Restore | Destroy | Certificates | Membership | Recover | RestoreKeys | Urls | Auth | Tools
        | RepairHosts | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The run also works on empty hosts.
    may_create_cluster: Create | Restore,
        not Restart | Reboot | Defrag | NothingToDo | Upgrade | Reconfigure | Start | MoveData | Downgrade | Backup
        | Rollback | Destroy | Certificates | Membership | Recover | RestoreKeys | Urls | Auth | Tools | RepairHosts
        | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// The members, their URLs or their history may differ afterwards, so the record of the cluster's identity is renewed.
    changes_identity_record: Create | Rollback | Restore | Membership | Recover | Urls,
        not Restart | Reboot | Defrag | NothingToDo | Upgrade | Reconfigure | Start | MoveData | Downgrade | Backup
        | Destroy | Certificates | RestoreKeys | Auth | Tools | RepairHosts | NotifyClients | EditKubeadmConfig
        | Install | InstallMissing;
    /// The members' files may differ afterwards from what the backups record.
    changes_setup: Upgrade | Reconfigure | Start | MoveData | Downgrade | Rollback | Restore | Certificates | Membership
        | Recover | Urls,
        not Restart | Reboot | Defrag | NothingToDo | Create | Backup | Destroy | RestoreKeys | Auth | Tools
        | RepairHosts | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
    /// No member is left after the run.
    ends_cluster: Destroy,
        not Restart | Reboot | Defrag | NothingToDo | Create | Upgrade | Reconfigure | Start | MoveData | Downgrade
        | Backup | Rollback | Restore | Certificates | Membership | Recover | RestoreKeys | Urls | Auth | Tools
        | RepairHosts | NotifyClients | EditKubeadmConfig | Install | InstallMissing;
}
