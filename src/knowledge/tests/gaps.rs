//! Checks that each kind of gap in the data is found, and that the message gives its location.

use super::super::{Knowledge, KnowledgeError, ReleaseStatus};
use super::version;
use crate::units::Minor;

/// Loads the built-in data, overlaid with these files.
fn load_with(files: &[(&str, &str)]) -> Result<Knowledge, KnowledgeError> {
    let dir = tempfile::tempdir().unwrap();
    for (path, text) in files {
        let path = dir.path().join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    Knowledge::load(Some(dir.path()))
}

fn built_in(path: &str) -> String {
    super::super::files::built_in().remove(path).unwrap()
}

#[track_caller]
fn refused(files: &[(&str, &str)], fragments: &[&str]) {
    let error = load_with(files).map(|_| ()).unwrap_err().to_string();
    for fragment in fragments {
        assert!(error.contains(fragment), "{fragment:?} is not in: {error}");
    }
}

const NOTE: &str = "note \"of-mine\" {\n  what = \"x\"\n  sources = [\"observed 3.2.32\"]\n}\n";

#[test]
fn a_user_file_is_added() {
    let knowledge = load_with(&[("mine.hcl", NOTE)]).unwrap();
    assert_eq!(knowledge.explain("of-mine").unwrap().fact.unwrap().what, "x");
}

#[test]
fn a_missing_rung_is_rejected() {
    refused(&[("rungs/3.1-3.2.hcl", "")], &["rung \"3.1\" \"3.2\"", "leaves a gap in the upgrade path"]);
}

#[test]
fn a_rung_without_its_rollback_rule() {
    let text = built_in("rungs/3.1-3.2.hcl");
    let at = text.find("  rollback ").unwrap();
    let text = format!("{}}}\n", &text[..at]);
    refused(
        &[("rungs/3.1-3.2.hcl", &text)],
        &["rungs/3.1-3.2.hcl: rung \"3.1\" \"3.2\"", "exactly one `rollback` block is needed; 0 found"],
    );
}

#[test]
fn a_fact_without_a_source() {
    refused(&[("mine.hcl", "note \"n\" {\n  what = \"x\"\n}\n")], &["mine.hcl: note \"n\": `sources` is missing"]);
    let odd = "note \"n\" {\n  what = \"x\"\n  sources = [\"somewhere\"]\n}\n";
    refused(&[("mine.hcl", odd)], &["mine.hcl: note \"n\": `sources`", "is not a valid source"]);
}

#[test]
fn a_duplicate_name_is_rejected() {
    let text = NOTE.replace("of-mine", "leader-last");
    refused(&[("mine.hcl", &text)], &["the name \"leader-last\" is already used by mine.hcl"]);
}

#[test]
fn an_expression_that_does_not_compile() {
    let log = r#"log "l" {
  in = "all"
  class = "trouble"
  regex = "(unclosed"
  what = "x"
  sources = ["observed 3.2.32"]
}"#;
    refused(&[("mine.hcl", log)], &["mine.hcl: log \"l\": `regex`", "unclosed group"]);
}

#[test]
fn a_range_that_is_inverted_or_names_no_minor() {
    let log = |range: &str| {
        format!(
            "log \"l\" {{\n  in = \"{range}\"\n  class = \"trouble\"\n  regex = \"x\"\n  what = \"x\"\n  sources = [\"observed 3.2.32\"]\n}}\n"
        )
    };
    refused(&[("mine.hcl", &log("3.4..3.2"))], &["mine.hcl: log \"l\"", "is inverted"]);
    refused(&[("mine.hcl", &log("4.1+"))], &["refers to 4.1, which has no `minor` block"]);
}

#[test]
fn a_minor_without_its_releases() {
    let releases = built_in("releases.hcl");
    let from = releases.find("minor \"3.1\"").unwrap();
    let to = releases.find("minor \"3.2\"").unwrap();
    let text = format!("{}{}", &releases[..from], &releases[to..]);
    refused(&[("releases.hcl", &text)], &["refers to 3.1, which has no `minor` block", "rung \"3.1\" \"3.2\""]);
}

#[test]
fn a_defect_with_an_affected_replacement_is_rejected() {
    let text = built_in("releases.hcl").replace("use_instead = \"3.2.32\"", "use_instead = \"3.2.0\"");
    refused(
        &[("releases.hcl", &text)],
        &["minor \"3.2\" > defect \"defect-3.2.0\"", "not an unaffected release of 3.2"],
    );
}

#[test]
fn unknown_and_missing_features_are_rejected() {
    let text = built_in("features.hcl").replace("feature \"hash-kv\"", "feature \"hash-kvx\"");
    refused(&[("features.hcl", &text)], &["feature \"hash-kvx\": the code uses no feature with this name"]);
    let text = built_in("features.hcl");
    let (before, rest) = text.split_once("feature \"hash-kv\"").unwrap();
    let after = rest.split_once("\nfeature ").map_or("", |(_, after)| after);
    refused(&[("features.hcl", &format!("{before}feature {after}"))], &["feature \"hash-kv\": the block is missing"]);
}

#[test]
fn unknown_attributes_and_blocks_are_rejected() {
    let attribute = NOTE.replace("what", "colour = 1\n  what");
    refused(&[("mine.hcl", &attribute)], &["note \"of-mine\": unknown attribute `colour`"]);
    refused(&[("mine.hcl", "remark \"x\" {}")], &["mine.hcl: remark \"x\": unknown block `remark`"]);
    let rule = built_in("config-rules.hcl").replace("\"url-hosts-are-ips\"", "\"url-hosts-are-nice\"");
    refused(&[("config-rules.hcl", &rule)], &["config_rule \"listen-urls-are-ips\"", "unknown variant"]);
    let parameter =
        built_in("rungs/3.2-3.3.hcl").replace("at_least = \"3.2.31\"\n    when", "atleast = \"3.2.31\"\n    when");
    refused(&[("rungs/3.2-3.3.hcl", &parameter)], &["requirement \"patch-3.2.31-with-auth\"", "atleast"]);
}

#[test]
fn dangling_references_are_rejected() {
    let rule = built_in("config-rules.hcl").replace("option  = \"logger\"", "option  = \"loger\"");
    refused(&[("config-rules.hcl", &rule)], &["logger-not-capnslog", "refers to the option \"loger\""]);
    let every = built_in("rungs/every.hcl").replace("= \"unsafe-no-fsync\"", "= \"unsafe-fsync\"");
    refused(&[("rungs/every.hcl", &every)], &["fsync-is-on", "refers to the option \"unsafe-fsync\""]);
    let change = built_in("rungs/3.1-3.2.hcl").replace("[\"snapshot-count\"]", "[\"snap-count\"]");
    refused(&[("rungs/3.1-3.2.hcl", &change)], &["snapshot-count-100000", "refers to the option \"snap-count\""]);
    let log = built_in("logs/trouble.hcl").replace("cause   = \"v2-only-data-3.2\"", "cause   = \"v2-only\"");
    refused(&[("logs/trouble.hcl", &log)], &["database-snapshot-missing", "no fact is named \"v2-only\""]);
}

#[test]
fn a_downgrade_method_without_a_block_is_rejected() {
    let text = built_in("rungs/3.1-3.2.hcl").replace("[\"rollback-points\"", "[\"downgrade-api\", \"rollback-points\"");
    refused(&[("rungs/3.1-3.2.hcl", &text)], &["specify different downgrade methods"]);
}

#[test]
fn invalid_hcl_is_rejected() {
    refused(&[("mine.hcl", "note \"x\" {")], &["mine.hcl: "]);
    refused(&[("mine.hcl", "note \"x\" {\n  what = nothing.there\n}\n")], &["mine.hcl: note \"x\": `what`"]);
}

#[test]
fn all_problems_are_reported_together() {
    let problems = |files: &[(&str, &str)]| match load_with(files).map(|_| ()).unwrap_err() {
        KnowledgeError::Data { problems, .. } => problems.len(),
        error => panic!("{error}"),
    };
    assert_eq!(problems(&[("mine.hcl", "remark \"x\" {}"), ("other.hcl", "remark \"y\" {}")]), 2);
    // Other files refer to this file's contents, but those references are checked only once it can be read.
    let wrong = built_in("releases.hcl").replacen("sources = [\"", "sources = [\"ticket OPS-1\", \"", 1);
    assert_eq!(problems(&[("releases.hcl", &wrong)]), 1);
}

#[test]
fn a_missing_directory_is_an_error() {
    let dir = tempfile::tempdir().unwrap();
    let error = Knowledge::load(Some(&dir.path().join("none"))).map(|_| ()).unwrap_err();
    assert!(matches!(error, KnowledgeError::Folder { .. }));
}

/// Without that file, quorate behaves like a release that does not know 3.8. Putting the file in a user's directory
/// adds full support again.
#[test]
fn a_new_minor_version_needs_only_a_data_file() {
    const FILE: &str = "rungs/3.7-3.8.hcl";
    let text = built_in(FILE);
    let alpha = version("3.8.0-alpha.0");
    let last = Minor::new(3, 7);
    let without = load_with(&[(FILE, "")]).unwrap();
    assert_eq!(without.minors().last(), Some(&last));
    assert_eq!(without.release_status(&alpha), ReleaseStatus::UnknownMinor { newest: last });
    let known = load_with(&[(FILE, ""), ("of-our-own.hcl", &text)]).unwrap();
    assert_eq!(known.next_minor(last), Some(alpha.minor()));
    assert!(known.rung(last, alpha.minor()).is_some() && known.rung_down_from(alpha.minor()).is_some());
    assert!(matches!(known.release_status(&alpha), ReleaseStatus::PreRelease { .. }));

    // Simulate the final release.
    let released = text.replace("\"3.8.0-alpha.0\"", "\"3.8.0\"").replace("\"pre-release\"", "\"supported\"");
    let known = load_with(&[(FILE, &released)]).unwrap();
    assert_eq!(known.release_status(&version("3.8.0")), ReleaseStatus::Latest);
}
