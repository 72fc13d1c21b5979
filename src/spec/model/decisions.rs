//! The decisions that `accept` in a spec can make for good.

use serde::{Deserialize, Serialize};

macro_rules! standing_decisions {
    ($($variant:ident: $name:literal,)+) => {
        /// A decision about how the cluster is set up, whose answer is the same in every run. One about a single change is
        /// left to its command, so that it is never accepted out of habit.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[cfg_attr(test, derive(schemars::JsonSchema))]
        pub(crate) enum StandingDecision {
            $(#[serde(rename = $name)] $variant,)+
        }

        impl StandingDecision {
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            pub const fn has_name(name: &str) -> bool {
                $(name.eq_ignore_ascii_case($name))||+
            }

            /// The name of its rule.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }
        }
    };
}

standing_decisions! {
    DataNotDurable: "data-not-durable",
    EndpointsReplaced: "endpoints-replaced",
    InitialClusterOutdated: "initial-cluster-outdated",
    ManualChange: "manual-change",
    NoRestartTimer: "no-restart-timer",
    OpenToNetwork: "open-to-network",
    QuorumUnproved: "quorum-unproved",
    SharedBinary: "shared-binary",
    SharedCa: "shared-ca",
    StartUnproved: "start-unproved",
    SyncDuringRun: "sync-during-run",
    UndeclaredEtcd: "undeclared-etcd",
    UndoneByKubeadm: "undone-by-kubeadm",
    UndoneByOwner: "undone-by-owner",
}

impl super::Cluster {
    /// Whether the spec accepts the decisions of this rule for good.
    pub(crate) fn accepts(&self, rule: &crate::units::RuleId) -> bool {
        self.accepted.iter().any(|decision| decision.name() == rule.as_str())
    }
}
