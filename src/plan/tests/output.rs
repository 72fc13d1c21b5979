//! The default output for plans that the real planner makes.

use insta::assert_snapshot;

use super::builders::*;
use crate::plan::model::Plan;
use crate::units::Bytes;
use crate::view::{Again, Style, plan_text, saved_text, verbose_plan_text};

/// What `quorate plan` prints on a terminal of 100 columns.
fn printed(plan: &Plan) -> String {
    plan_text(plan, Style::plain(100)) + &saved_text(plan, None, &Again::default(), Style::plain(100))
}

#[test]
fn a_three_member_upgrade_fits_in_40_lines_of_100_columns() {
    let versions =
        ["2.1.3", "2.2.5", "2.3.8", "3.0.17", "3.1.20", "3.2.32", "3.3.27", "3.4.45", "3.5.37", "3.6.18", "3.7.5"];
    for pair in versions.windows(2) {
        let text = printed(&healthy(pair[0]).to(pair[1]).plan().unwrap());
        assert!(text.contains("Plan: 3 members to upgrade."), "{text}");
        assert!(text.lines().count() <= 40, "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
    }
}

#[test]
fn an_upgrade() {
    assert_snapshot!(printed(&healthy("3.5.37").to("3.6.18").plan().unwrap()));
}

#[test]
fn a_downgrade() {
    assert_snapshot!(printed(&healthy("3.6.18").to("3.5.37").by(&["3.6.18"]).plan().unwrap()));
}

#[test]
fn a_multi_version_upgrade_shows_the_options_that_later_rungs_change() {
    let situation = healthy("3.3.27").to("3.5.37").by(&["3.4.45"]).started_with("--debug").with_rewrites();
    assert_snapshot!(printed(&situation.plan().unwrap()));
}

#[test]
fn a_change_of_settings() {
    let situation = healthy("3.5.37").started_with("--snapshot-count=100").with_rewrites().declared(|cluster| {
        cluster.settings.insert("snapshot-count".to_owned(), "5000".to_owned());
    });
    assert_snapshot!(printed(&situation.plan().unwrap()));
}

#[test]
fn only_changes_that_are_specific_to_the_cluster_are_warnings() {
    let plan = healthy("3.3.27").to("3.4.45").started_with("--debug").plan().unwrap();
    let text = printed(&plan);
    assert!(text.contains("(log-options-deprecated)") && !text.contains("snapshot-file-mode-0600"), "{text}");
    let verbose = verbose_plan_text(&plan, Style::plain(100));
    assert!(verbose.contains("log-options-deprecated") && verbose.contains("snapshot-file-mode-0600"), "{verbose}");
}

#[test]
fn a_problem_of_all_members_is_one_finding_that_ends_with_its_fix() {
    let situation = healthy("3.3.27").to("3.4.45").v2_data(40, Bytes::mebi(1));
    let text = situation.refused_by(&["v2-users-set-enable-v2"; 3]);
    assert_eq!((text.matches("Error:").count(), text.matches("Fix:").count()), (1, 1), "{text}");
    assert!(text.find("Fix:") > text.find("Details:"), "{text}");
}
