//! Sample refusals like the planner's, for view tests.

use crate::plan::model::Refusal;
use crate::testing::name;

/// Returns three sample refusals.
pub fn refusals() -> Vec<Refusal> {
    vec![
        Refusal {
            rule: crate::units::RuleId::named("disk-space"),
            member: Some(name("m3")),
            host: Some("deploy@10.0.0.13".to_owned()),
            observed: "96 MB free on /var/lib (ext4)".to_owned(),
            expected: "the rollback point of m3 needs 105 MB and 10 % to spare: 116 MB".to_owned(),
            fixes: vec![
                "free 20 MB on /var/lib, or turn rollback points off: rollback_points { enabled = false }".into(),
            ],
            subject: String::new(),
            source: None,
            diff: Vec::new(),
        },
        Refusal {
            rule: crate::units::RuleId::named("listen-urls-are-ips"),
            member: Some(name("m1")),
            host: Some("deploy@10.0.0.11".to_owned()),
            observed: "--listen-peer-urls=http://m1.example:2380, from the unit file".to_owned(),
            expected: "3.2 does not start with a host name in a listen URL".to_owned(),
            fixes: vec![
                "write the IP address: --listen-peer-urls=http://10.0.0.11:2380; then restart m1 at 3.1.20".into(),
            ],
            subject: String::new(),
            source: Some("upgrade guide of 3.2".to_owned()),
            diff: Vec::new(),
        },
        Refusal {
            rule: crate::units::RuleId::named("one-minor-at-a-time"),
            member: None,
            host: None,
            observed: "the members run 3.1.20, but 3.3.0 is declared".to_owned(),
            expected: "a cluster must be upgraded one minor version at a time".to_owned(),
            fixes: vec!["declare 3.2.32 first".into()],
            subject: String::new(),
            source: Some("https://etcd.io/docs/v3.3/upgrades/upgrade_3_3/".to_owned()),
            diff: Vec::new(),
        },
    ]
}
