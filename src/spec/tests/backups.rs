//! Tests of the defaults of the `backup` block.

use super::{Fixture, cluster_with};

const RECIPIENT: &str = "encrypt_to = [\"age1g4hzlj454gmuuadq800sk8ugpx04lc0x7a8pszjrnq7u5a872cyqdg0cca\"]";

fn with_backup(attributes: &str) -> Fixture {
    cluster_with(&format!("backup {{\n{attributes}\n}}"))
}

#[test]
fn days_and_weeks_are_kept_unless_the_spec_sets_keep() {
    let kept = |fixture: Fixture| {
        let policy = fixture.cluster().backup;
        (policy.keep, policy.retention.daily, policy.retention.weekly)
    };
    assert_eq!(kept(cluster_with("")), (7, 7, 4));
    assert_eq!(kept(with_backup("keep_daily = 30")), (7, 30, 4));
    assert_eq!(kept(with_backup("keep = 7")), (7, 0, 0));
    assert_eq!(kept(with_backup("keep = 3\nkeep_weekly = 2")), (3, 0, 2));
}

#[test]
fn a_bucket_gets_nothing_until_the_spec_chooses() {
    let withholds = |choice: &str| with_backup(&format!("to = \"s3://bucket\"\n{choice}")).cluster().backup.withholds();
    assert!(withholds(""));
    assert!(!withholds("encrypt = false"));
    assert!(!withholds(RECIPIENT));
    assert!(!with_backup("").cluster().backup.withholds());
    assert!(with_backup("encrypt = true").rendered_errors().contains("encrypt requires encrypt_to"));
    assert!(with_backup(&format!("encrypt = false\n{RECIPIENT}")).rendered_errors().contains("contradicts"));
}

#[test]
fn a_mistyped_url_is_no_directory() {
    assert!(with_backup("to = \"s3:/bucket/x\"").rendered_errors().contains("s3://BUCKET/PREFIX"));
    let state = cluster_with("").file("state.hcl", "quorate {\nstate \"local\" { path = \"s3://bucket\" }\n}\n");
    assert!(state.rendered_errors().contains("looks like a URL"));
}
