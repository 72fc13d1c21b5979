//! The etcd facts behind quorate's built-in rules: the versions that each rule applies to, and the documents or
//! binaries that support it.

use serde::Serialize;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Grounds {
    /// The etcd versions that the rule applies to, in the notation of the knowledge files, such as `3.6+`.
    pub versions: &'static str,
    /// The sources, as `KIND REFERENCE`. Empty if the rule is quorate's own precaution and no etcd document requires
    /// it.
    pub sources: &'static [&'static str],
}

const ALL_VERSIONS: &str = "all";
const BUILT_IN: Grounds = Grounds { versions: ALL_VERSIONS, sources: &[] };

const UPGRADE: &str = "guide Documentation/upgrades/upgrade_3_2.md";
const DOWNGRADE: &str = "doc v3.7/downgrades/downgrade_3_6.md";
const MAINTENANCE: &str = "doc v3.6/op-guide/maintenance.md";
const RECOVERY: &str = "doc v3.6/op-guide/recovery.md";
const MEMBERSHIP: &str = "doc v3.6/op-guide/runtime-configuration.md";
const FAILURES: &str = "doc v3.6/op-guide/failures.md";
const EACH_OPTION: &str = "observed 2.1.1 to 3.7.1, each option on each binary";

/// The rules, grouped by their versions and sources.
const GROUNDS: &[(&[&str], Grounds)] = &[
    (
        &[
            "one-minor-at-a-time",
            "members-healthy",
            "all-healthy",
            "members-near-cluster-version",
            "members-of-two-minors",
        ],
        Grounds { versions: ALL_VERSIONS, sources: &[UPGRADE] },
    ),
    (
        &["cluster-version", "cluster-version-decided", "cluster-version-about-to-move", "cluster-version-follows"],
        Grounds { versions: "2.1+", sources: &[UPGRADE, "observed 2.1.1 to 3.7.1"] },
    ),
    (&["v2-settle"], Grounds { versions: "2.1..3.5", sources: &["guide Documentation/upgrade_2_2.md", UPGRADE] }),
    (
        &["rollback-points", "writes-lost"],
        Grounds { versions: ALL_VERSIONS, sources: &["observed 2.1.1, 2.3.8, 3.1.20, 3.3.27, 3.5.33, 3.6.14"] },
    ),
    (
        &["no-alarm", "quota-room", "backup-holds-alarm", "all-serve", "defrag-safe"],
        Grounds { versions: "3.0+", sources: &[MAINTENANCE] },
    ),
    (
        &["quorum-without-member", "quorum-without", "one-leader", "member-running"],
        Grounds { versions: ALL_VERSIONS, sources: &[FAILURES, "doc v3.7/faq.md"] },
    ),
    (&["data-equal"], Grounds { versions: "3.3+", sources: &["doc v3.5/op-guide/data_corruption.md"] }),
    (&["no-forced-cluster"], Grounds { versions: ALL_VERSIONS, sources: &[RECOVERY] }),
    (&["no-learner"], Grounds { versions: "3.4+", sources: &[MEMBERSHIP] }),
    (
        &["member-listed", "member-started", "member-list", "member-list-agreed", "way-back-by-adding-again"],
        Grounds { versions: ALL_VERSIONS, sources: &[MEMBERSHIP] },
    ),
    (
        &["downgrade-under-way", "way-down-known", "members-above", "storage-readable"],
        Grounds { versions: "3.6+", sources: &[DOWNGRADE] },
    ),
    (&["no-step-down"], Grounds { versions: ALL_VERSIONS, sources: &[UPGRADE, DOWNGRADE] }),
    (&["restore-loses-writes", "member-name"], Grounds { versions: ALL_VERSIONS, sources: &[RECOVERY] }),
    (
        &["v2-backup-possible", "v2-keys-not-in-backup"],
        Grounds { versions: "2.0..3.5", sources: &[RECOVERY, "doc v2.3.8:Documentation/admin_guide.md"] },
    ),
    (
        &["option-removed", "option-that-guards", "option-without-effect", "settings-rewritten"],
        Grounds { versions: ALL_VERSIONS, sources: &[EACH_OPTION] },
    ),
    (&["let-in", "trial-let-in"], Grounds { versions: "2.1+", sources: &["doc v3.6/op-guide/authentication/rbac.md"] }),
];

/// Returns the versions and sources of the rule called `name`.
pub fn for_rule(name: &str) -> Grounds {
    GROUNDS.iter().find(|(names, _)| names.contains(&name)).map_or(BUILT_IN, |(_, grounds)| *grounds)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::knowledge::{Source, Versions};

    #[test]
    fn entries_name_existing_rules_once_and_parse() {
        let names: Vec<&str> = GROUNDS.iter().flat_map(|(names, _)| *names).copied().collect();
        for (index, name) in names.iter().enumerate() {
            assert!(!names[..index].contains(name), "{name} is listed twice");
            assert!(crate::health::catalogue::rules().iter().any(|rule| rule.name == *name), "there is no rule {name}");
        }
        for (_, grounds) in GROUNDS {
            grounds.versions.parse::<Versions>().unwrap();
            grounds.sources.iter().for_each(|source| drop(source.parse::<Source>().unwrap()));
        }
    }
}
