//! What a step does, and how the exported and stored [`Plan`] expresses that.
//!
//! [`Action`] and [`Operation`] cannot gain variants, so newer work is stored as an older variant. Only this file knows which.

use super::*;
use crate::facts::kubeadm::KubeadmChange;

/// The meaning of a step. The executor and the views match on this. A variant without a comment is the [`Action`] of its name.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Work<'a> {
    /// Keep each member's old binary, and stage the new one beside it.
    PrepareSwaps(&'a [MemberName]),
    /// Stop a member, change its binary or options, and start it.
    ChangeMember(&'a MemberAction),
    /// End the moves that earlier runs have begun, and copy the bulk for the new ones.
    PrepareMoves(&'a [MemberName]),
    /// Stop a member, complete the copy of its data or WAL, and point the member at that.
    MoveData(&'a MemberAction, &'a DataMove),
    /// Run the `client_urls` hooks.
    NotifyClients(&'a ClientUrlChange, &'a [HookCall]),
    /// Make the ConfigMap `kubeadm-config` describe the members.
    EditKubeadmConfig(&'a [KubeadmChange]),
    /// Return a stopped member to the data and the binary that it had before an unfinished restore.
    RevertData(&'a ReplaceAction),
    /// Have every member store the member list again, and check the result in its snapshot.
    RewriteMemberList,
    EndTurn(&'a MemberName, &'a [HookCall]),
    ReplaceTools(&'a [ToolChange]),
    Compact(Revision, Span),
    Defragment(&'a DefragAction),
    DisarmNoSpace(&'a BTreeMap<MemberName, Bytes>),
    Stage {
        version: &'a Version,
        members: &'a [MemberName],
        dir: &'a str,
        programs: &'a [String],
    },
    Preflight(&'a Version, &'a [MemberName]),
    Backup(&'a BackupAction),
    CompareData(Moment),
    FirstWrite(&'a FirstWrite),
    DeleteV2Keys {
        through: &'a MemberName,
        keys: u64,
        hidden: &'a [String],
        others: &'a [String],
    },
    TakeRaftSnapshots(&'a RaftSnapshots),
    EnableDowngrade(&'a DowngradeOrder),
    CancelDowngrade(&'a DowngradeOrder),
    RepairBinary(&'a BinaryRepair),
    InstallMember(&'a InstallAction),
    CreateMember(&'a CreateAction),
    StartTogether(&'a [MemberName]),
    ReadyData(Option<&'a str>, &'a BTreeMap<MemberName, MemberReplacement>),
    StopAll(&'a [MemberName], Span),
    MarkReplacement(&'a Replacement),
    LayRestored(&'a RestoreAction),
    ReplaceData(&'a ReplaceAction),
    CompareRestored(&'a RestoreSource),
    EndReplacement(&'a BTreeMap<MemberName, MemberReplacement>),
    Finish(&'a Version, Minor),
    Certificates(&'a CertificateAction),
    Membership(&'a MembershipAction),
    RestoreKeys(&'a KeyRestore),
    Auth(&'a AuthAction),
}

/// The operations by which [`Work::MoveData`] differs from a restart.
pub(crate) enum MoveOperation<'a> {
    FinishCopy { from: &'a str },
    SwitchPaths,
    StartAtTarget,
}

impl Plan {
    pub(crate) fn work<'a>(&'a self, action: &'a Action) -> Work<'a> {
        match action {
            Action::Prepare { members } if self.kind() == PlanKind::MoveData => Work::PrepareMoves(members),
            Action::Prepare { members } => Work::PrepareSwaps(members),
            Action::Member(turn) if let Some(planned) = self.move_by(turn) => Work::MoveData(turn, planned),
            Action::Member(turn) => Work::ChangeMember(turn),
            Action::EndTurn { member, hooks } => match action.client_url_change() {
                Some(change) => Work::NotifyClients(change, hooks),
                None => Work::EndTurn(member, hooks),
            },
            Action::ReplaceTools { tools } if tools.is_empty() => Work::EditKubeadmConfig(&self.kubeadm_changes),
            Action::ReplaceTools { tools } => Work::ReplaceTools(tools),
            Action::Compact { revision, within } => Work::Compact(*revision, *within),
            Action::Defragment(action) => Work::Defragment(action),
            Action::DisarmNoSpace { quotas } => Work::DisarmNoSpace(quotas),
            Action::Stage { version, members, folder: dir, programs } => {
                Work::Stage { version, members, dir, programs }
            }
            Action::Preflight { .. } if action.rewrites_member_list() => Work::RewriteMemberList,
            Action::Preflight { version, members } => Work::Preflight(version, members),
            Action::Backup(action) => Work::Backup(action),
            Action::CompareData { moment } => Work::CompareData(*moment),
            Action::FirstWrite(write) => Work::FirstWrite(write),
            Action::DeleteV2Keys { through, keys, hidden, others } => {
                Work::DeleteV2Keys { through, keys: *keys, hidden, others }
            }
            Action::TakeRaftSnapshots(snapshots) => Work::TakeRaftSnapshots(snapshots),
            Action::EnableDowngrade(order) => Work::EnableDowngrade(order),
            Action::CancelDowngrade(order) => Work::CancelDowngrade(order),
            Action::RepairBinary(repair) => Work::RepairBinary(repair),
            Action::InstallMember(action) => Work::InstallMember(action),
            Action::CreateMember(action) => Work::CreateMember(action),
            Action::StartTogether { members } => Work::StartTogether(members),
            Action::ReadyData { id, members } => Work::ReadyData(id.as_deref(), members),
            Action::StopAll { members, timeout } => Work::StopAll(members, *timeout),
            Action::MarkReplacement(replacement) => Work::MarkReplacement(replacement),
            Action::LayRestored(action) => Work::LayRestored(action),
            Action::ReplaceData(action) if self.undoes_restore => Work::RevertData(action),
            Action::ReplaceData(action) => Work::ReplaceData(action),
            Action::CompareRestored { backup } => Work::CompareRestored(backup),
            Action::EndReplacement { members, .. } => Work::EndReplacement(members),
            Action::Finish { version, minor } => Work::Finish(version, *minor),
            Action::Certificates(action) => Work::Certificates(action),
            Action::Membership(action) => Work::Membership(action),
            Action::RestoreKeys(restore) => Work::RestoreKeys(restore),
            Action::Auth(action) => Work::Auth(action),
        }
    }

    /// Returns what the steps of the first stage do, in order.
    pub(crate) fn all_work(&self) -> impl Iterator<Item = Work<'_>> {
        self.steps().map(|step| self.work(&step.action))
    }

    fn move_by(&self, turn: &MemberAction) -> Option<&DataMove> {
        let source = turn.moves_from()?;
        self.moves.iter().find(|planned| planned.member == turn.member && planned.record.from == source)
    }

    pub(crate) fn kind(&self) -> PlanKind {
        PlanKind::from_stored(self.kind, self.stages.first().copied())
    }

    pub(in crate::plan) fn set_kind(&mut self, kind: PlanKind) {
        let (stored, subject) = kind.to_stored();
        self.kind = stored;
        self.stages = Vec::from_iter(subject);
    }
}

/// Defines [`PlanKind`] and its conversions, from the stored kinds and from those that are stored as a kind with a subject.
macro_rules! plan_kinds {
    ($($same:ident),+; $($own:ident = $kind:ident about $subject:ident),+) => {
        /// What a plan is for.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub(crate) enum PlanKind { $($same,)+ $($own,)+ }

        impl PlanKind {
            pub fn from_stored(kind: Kind, subject: Option<StageSubject>) -> Self {
                match (kind, subject) {
                    $((_, Some(StageSubject::$subject)) => Self::$own,)+
                    $((Kind::$same, _) => Self::$same,)+
                }
            }

            pub fn to_stored(self) -> (Kind, Option<StageSubject>) {
                match self {
                    $(Self::$same => (Kind::$same, None),)+
                    $(Self::$own => (Kind::$kind, Some(StageSubject::$subject)),)+
                }
            }
        }
    };
}

plan_kinds! {
    Restart, Defrag, NothingToDo, Create, Upgrade, Downgrade, Backup, Rollback, Restore, Destroy, Certificates, Membership, Recover,
    RestoreKeys, Urls, Auth, Tools, Reboot, Install, InstallMissing;
    MoveData = Upgrade about Data,
    NotifyClients = Tools about Clients,
    EditKubeadmConfig = Tools about Kubeadm
}

/// For a record that keeps no stages.
impl From<Kind> for PlanKind {
    fn from(kind: Kind) -> Self {
        Self::from_stored(kind, None)
    }
}

impl Action {
    /// The plan's `moves` and `unfinished_moves` have the details.
    pub(in crate::plan) fn prepare_moves(members: Vec<MemberName>) -> Self {
        Self::Prepare { members }
    }

    /// The plan's `kubeadm_changes` have the details.
    pub(in crate::plan) fn edit_kubeadm_config() -> Self {
        Self::ReplaceTools { tools: Vec::new() }
    }

    pub(in crate::plan) fn rewrite_member_list(to: &Version) -> Self {
        Self::Preflight { version: to.clone(), members: Vec::new() }
    }

    pub(crate) fn rewrites_member_list(&self) -> bool {
        matches!(self, Self::Preflight { members, .. } if members.is_empty())
    }

    /// The journal records the calls under the name of `member`.
    pub(in crate::plan) fn notify_clients(member: &MemberName, hooks: Vec<HookCall>) -> Self {
        Self::EndTurn { member: member.clone(), hooks }
    }

    /// Returns the change that a [`Work::NotifyClients`] announces.
    pub(crate) fn client_url_change(&self) -> Option<&ClientUrlChange> {
        self.hooks().first()?.client_urls.as_deref()
    }
}

impl Operation {
    pub(in crate::plan) fn finish_copy(from: &str, size: Bytes) -> Self {
        Self::CopyDataDir { from: from.to_owned(), wal_dir: None, size }
    }
}

impl MemberAction {
    /// Only a change of version leaves a rollback point, so any other copy is that of a move.
    fn moves_from(&self) -> Option<&str> {
        self.operations.iter().find_map(|operation| match operation {
            Operation::CopyDataDir { from, .. } if self.from == self.to => Some(from.as_str()),
            _ => None,
        })
    }

    pub(crate) fn move_operation(&self, operation: &Operation) -> Option<MoveOperation<'_>> {
        let from = self.moves_from()?;
        match operation {
            Operation::CopyDataDir { .. } => Some(MoveOperation::FinishCopy { from }),
            Operation::RewriteSettings => Some(MoveOperation::SwitchPaths),
            Operation::Start { .. } => Some(MoveOperation::StartAtTarget),
            _ => None,
        }
    }
}
