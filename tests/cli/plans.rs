//! Saved plans, and approval before applying.

use super::*;

#[test]
fn a_saved_plan_takes_no_variables() {
    let folder = Folder::new();
    let file = folder.saved_plan().display().to_string();
    let output = run(&folder, &["apply", &file, "-var", "x=1"]);
    assert_code(&output, 1);
    assert!(stderr(&output).contains("cannot be used with a saved plan"), "{}", stderr(&output));
}

#[test]
fn a_folder_without_a_spec_has_no_plan() {
    let folder = Folder::new();
    for args in
        [&["plan"][..], &["plan", "-detailed-exitcode"], &["validate"], &["apply", "-auto-approve"], &["backup"]]
    {
        let output = run(&folder, args);
        assert_code(&output, 1);
        assert!(!output.stderr.is_empty(), "{args:?}");
    }
}

#[test]
fn apply_asks_nobody_where_nobody_is() {
    let folder = Folder::new();
    std::fs::write(folder.path().join("main.hcl"), SPEC).unwrap();
    let output = run(&folder, &["apply", "-var", "etcd_version=3.2.32"]);
    assert_code(&output, 1);
    let said = stderr(&output).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.contains("not a terminal"), "{said}");
    // The hint repeats the variables, because the plan would differ without them.
    assert!(said.contains("`quorate apply -var etcd_version=3.2.32 -auto-approve`"), "{said}");
}

/// Without its `-until` or its backup, the suggested command would do something different.
#[test]
fn what_is_advised_without_a_question_is_what_was_asked_for() {
    let folder = Folder::new();
    std::fs::write(folder.path().join("main.hcl"), SPEC).unwrap();
    for (asked, advised) in [
        (["apply", "-until=3.2"], "`quorate apply -var etcd_version=3.3.27 -until=3.2 -auto-approve`"),
        (["apply", "-until=3.2"], "`quorate plan -var etcd_version=3.3.27 -until=3.2 -out=FILE`"),
        (["restore", "b1"], "`quorate restore -var etcd_version=3.3.27 b1 -auto-approve`"),
    ] {
        let said = stderr(&run(&folder, &[asked[0], "-var", "etcd_version=3.3.27", asked[1]]));
        assert!(said.contains(advised), "{said}");
    }
}

#[test]
fn a_saved_plan_is_shown() {
    let folder = Folder::new();
    folder.saved_plan();
    let output = run(&folder, &["show", "prod.plan"]);
    assert_code(&output, 0);
    let style = quorate::view::Style::plain(quorate::view::USUAL_WIDTH);
    assert_eq!(stdout(&output), quorate::view::plan_text(&upgrade_plan(), style));

    let output = run(&folder, &["show", "-json", "prod.plan"]);
    assert_code(&output, 0);
    let json: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(serde_json::from_value::<plan::model::Plan>(json["plan"].clone()).unwrap(), upgrade_plan());
}

#[test]
fn a_saved_plan_is_written_for_a_pull_request_and_drawn() {
    let folder = Folder::new();
    folder.saved_plan();
    let plan = upgrade_plan();
    for (args, expected) in [
        (&["show", "prod.plan", "-markdown"][..], quorate::view::plan_markdown(&plan)),
        (&["graph", "prod.plan"], quorate::view::plan_graph(&plan, quorate::view::GraphKind::Mermaid)),
        (&["graph", "-dot", "prod.plan"], quorate::view::plan_graph(&plan, quorate::view::GraphKind::Dot)),
    ] {
        let output = run(&folder, args);
        assert_code(&output, 0);
        assert_eq!(stdout(&output), expected);
        assert_eq!(stderr(&output), "");
    }
    for args in [&["show", "prod.plan", "-markdown", "-json"][..], &["graph", "prod.plan", "-var", "a=b"]] {
        let output = run(&folder, args);
        assert_code(&output, 1);
        let said = stdout(&output) + &stderr(&output);
        assert!(said.contains("cannot be used with"), "{said}");
    }
    // Without a file, `graph` makes a plan, which fails because there is no spec.
    let output = run(&folder, &["graph"]);
    assert_code(&output, 1);
    assert!(stdout(&output).is_empty() && stderr(&output).contains(".hcl"), "{}", stderr(&output));
}

#[test]
fn what_is_not_a_saved_plan_is_told_apart() {
    let folder = Folder::new();
    let good = std::fs::read_to_string(folder.saved_plan()).unwrap();
    for (text, told) in [
        (String::new(), "the file is empty"),
        (good[..good.len() / 2].to_owned(), "cut short"),
        ("cluster \"prod\" {}\n".to_owned(), "not JSON"),
        ("{\"type\":\"plan\"}".to_owned(), "not a saved plan"),
        (good.replacen("\"format\":1", "\"format\":99", 1), "newer"),
        (good.replacen("\"format\":1", "\"format\":0", 1), "older"),
        (good.replacen("/usr/bin/etcd", "/usr/bin/evil", 1), "edited"),
    ] {
        std::fs::write(folder.path().join("odd.plan"), text).unwrap();
        for command in ["show", "apply"] {
            let output = run(&folder, &[command, "odd.plan"]);
            assert_code(&output, 1);
            let text = stderr(&output).split_whitespace().collect::<Vec<_>>().join(" ");
            assert!(text.contains(told) && text.contains("Fix:"), "{told}: {text}");
            assert!(text.contains("Details: quorate explain saved-plan-whole"), "{text}");
        }
    }
}
