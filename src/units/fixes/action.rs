//! The kinds of steps that are not commands of quorate.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum SpecEdit {
    AddMember,
    /// Change a member's `address`, and the URLs that contain it.
    SetAddress,
    SetState,
    SetSettings,
    SetVersion,
    AddCertificates,
    SetIdentity,
    SetDataDir,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
pub(crate) enum HostAction {
    MakeReachable,
    /// Let quorate query a member. That may take a change of the spec or of sshd.
    GrantAccess,
    Start,
    Stop,
    Restart,
    Continue,
    MountDisk,
    FreeDiskSpace,
    RepairDisk,
    SpeedUp,
    RaiseLimit,
    FreePort,
    ReleaseLock,
    Wait,
    RestoreAddress,
    FixPermissions,
    FixCertificates,
    FixOptions,
    ReadLog,
    RepairNetwork,
    SetClock,
    ReduceWrites,
    DisarmAlarm,
    Promote,
    /// Make the change with the tool that runs an external cluster.
    UseOwnTool,
    /// Remove what another cluster has left on the host.
    RemoveMember,
    /// Do what the refusal of the next command would ask for. That may also be a change of the spec.
    MeetPrecondition,
    /// Repair what starts the member, such as the kubelet or Docker.
    RepairRunner,
}
