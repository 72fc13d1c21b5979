//! What `apply` does about the findings of each check of `drift`.

use super::Check;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Remedy {
    /// A stage removes the finding. Otherwise the planner refuses, or says why it cannot.
    Repairs,
    /// A stage removes it in the cases that the text describes. A plan that is empty or ends early shows it.
    RepairsIf(&'static str),
    /// Each finding is reverted or shown, as the text describes.
    Reverts(&'static str),
    /// Every plan shows the finding. The text says why it takes a person.
    Leaves(&'static str),
}

impl Remedy {
    pub const fn text(self) -> &'static str {
        match self {
            Self::Repairs => "Repairs it.",
            Self::RepairsIf(text) | Self::Reverts(text) | Self::Leaves(text) => text,
        }
    }
}

impl Check {
    pub(crate) const fn remedy(self) -> Remedy {
        use Remedy::{Leaves, Repairs, RepairsIf, Reverts};
        match self {
            Self::ClusterVersionFollows
            | Self::OneVersion
            | Self::VersionAsDeclared
            | Self::RunFinished
            | Self::AuthAsDeclared
            | Self::CertificatesAsDeclared
            | Self::ToolsAsDeclared
            | Self::PeerUrlListed => Repairs,
            Self::SettingsAsDeclared | Self::UrlsAsDeclared | Self::DataDirAsDeclared | Self::OptionsAtNextStart => {
                RepairsIf("Repairs it if quorate has created the cluster, or with settings = \"rewrite\".")
            }
            Self::NextStart => RepairsIf(
                "Reverts a pending edit of an option, as for options-unchanged. Only a person knows whether another is intended.",
            ),
            Self::OptionsUnchanged => Reverts(
                "Reverts it if quorate has created the cluster, or with settings = \"rewrite\". It leaves URLs, directories and \
                 TLS files to a person, because the earlier ones may no longer work.",
            ),
            Self::UnitUnchanged | Self::ManifestUnchanged => Reverts(
                "Writes it again if quorate has created it, unless its binary, account or mounts have changed, or a changed \
                 line has a secret. An adopted cluster keeps its owner's files.",
            ),
            Self::UnitEnabled => {
                Reverts("Enables the unit if quorate has created the cluster, or with settings = \"rewrite\".")
            }
            Self::ModesAsCreated => Reverts("Corrects the mode, unless the spec has settings = \"keep\"."),
            Self::BinaryOfRelease => Reverts(
                "Installs the release if quorate has created the member. In an adopted cluster, the build may be its owner's.",
            ),
            Self::BinaryOnDisk => RepairsIf(
                "Repairs it if quorate has created the member, or a package has installed an older file. Another file may be \
                 part of a person's work.",
            ),
            Self::StartPermitted => RepairsIf(
                "Corrects the mode of a created member's binary, and creates a missing account. Only a person knows who else \
                 may read a file.",
            ),
            Self::UnitLoaded => RepairsIf("Installs a missing unit. A unit is masked on purpose."),
            Self::ClusterCreated => {
                RepairsIf("Creates a new cluster. It never replaces one that has served, which takes a restore.")
            }
            Self::MemberRunning
            | Self::MemberAnswers
            | Self::MembersHealthy
            | Self::MemberReplicates
            | Self::OneLeader
            | Self::PeerLinks
            | Self::LeaderStable => RepairsIf(
                "Starts the members that are only stopped. Any other cause is in a host, a link or the data, and `status` names it.",
            ),
            Self::MemberFound | Self::MemberHasData | Self::MemberListed | Self::LogThere => RepairsIf(
                "Adds a new member, and installs missing parts. A disk may only be unmounted, so data is replaced only with -replace.",
            ),
            Self::MemberDeclared | Self::MemberStarted | Self::NoLearner | Self::MemberListAgreed => RepairsIf(
                "Finishes the membership changes that the spec declares. An undeclared member may be another person's.",
            ),
            Self::PeerUrlsUnchanged => RepairsIf(
                "Reverts a URL that is only in the member list. One that is also in the member's options takes `apply -refresh-only`.",
            ),
            Self::NoAlarm | Self::QuotaRoom => RepairsIf(
                "Raises a declared quota, and then disarms NOSPACE. Compacting or replacing data is a person's choice.",
            ),
            Self::CertificateReadable
            | Self::CertificateValid
            | Self::CertificateLasts
            | Self::CaAtNextStart
            | Self::KubeadmCaKey => {
                RepairsIf("Repairs it with a `certificates` block. Otherwise another tool issues the certificates.")
            }
            Self::ReleaseExposure => {
                RepairsIf("Upgrades to the declared version. Choosing another one is up to a person.")
            }
            Self::NothingOwed => RepairsIf(
                "Runs the owed hooks before it stops a member. The rest is for `maintain`, or for a person to dismiss.",
            ),
            Self::PodReady | Self::PodTemplate => RepairsIf(
                "Gives the pods the declared image and options. Anything else belongs to the StatefulSet's owner.",
            ),
            Self::BackupRecent | Self::RestorePossible => {
                RepairsIf("A run that stops members takes a backup. Schedules and stores are outside the cluster.")
            }
            Self::ClusterIdentity | Self::OneCluster | Self::DataKept | Self::DataEqual => {
                Leaves("Leaves it, because only a person knows which data is the right one.")
            }
            Self::ReplacementUnderWay => Leaves("Leaves it to the `rollback` or `restore` that has begun it."),
            Self::RaftVoters => RepairsIf(
                "Corrects the voters of a member that it starts. Otherwise that takes `restart -correct-voters`.",
            ),
            Self::Fragmentation => {
                Leaves("Leaves it to `defrag` or `maintain`, because a member blocks while it is defragmented.")
            }
            Self::BaselineIntact => {
                Leaves("Leaves it, because only a person who has reviewed the members can accept them.")
            }
            Self::AuthUndeclared => Leaves("Leaves it, because a client may depend on that user or role."),
            Self::EncryptionChosen | Self::MemberNamed | Self::MemberNamesUnique => {
                Leaves("Leaves it, because it takes an edit of the spec or a new name.")
            }
            Self::HostReachable | Self::MemberAsked | Self::LetIn => {
                Leaves("Leaves it, because quorate cannot give itself access.")
            }
            Self::LogCurrent | Self::LogIntact => {
                Leaves("Leaves it, because the recorder and the store are outside the cluster.")
            }
            Self::DiskData | Self::Clocks | Self::ProxySparesPeers => {
                Leaves("Leaves it, because the host's disks, clock and environment serve other programs too.")
            }
            Self::MemberInUnit | Self::MemberInFolder => {
                Leaves("Leaves it, because it does not stop a process that the declared service does not run.")
            }
            Self::UnitReloaded => Leaves("Leaves it, because a reload activates edits that it cannot see until then."),
            Self::NoForcedCluster | Self::DataAtNextStart => {
                Leaves("Leaves it, because the edit may be a step of a recovery or a move by hand.")
            }
            Self::MemberRestartable => {
                RepairsIf("Repairs it together with its cause, if that is a difference from the spec.")
            }
        }
    }

    /// Whether a finding differs from the spec or the baseline, and so counts for `plan -detailed-exitcode`. The others are
    /// about health or upkeep.
    pub(crate) const fn is_difference(self) -> bool {
        matches!(self.remedy(), Remedy::Reverts(_))
            || matches!(
                self,
                Self::BaselineIntact
                    | Self::AuthUndeclared
                    | Self::PeerUrlsUnchanged
                    | Self::NextStart
                    | Self::OptionsAtNextStart
                    | Self::DataAtNextStart
                    | Self::NoForcedCluster
                    | Self::BinaryOnDisk
                    | Self::UnitLoaded
                    | Self::UnitReloaded
                    | Self::MemberInUnit
                    | Self::MemberInFolder
                    | Self::PodTemplate
            )
    }
}
