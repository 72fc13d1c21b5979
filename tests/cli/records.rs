//! Stored records can be read without contacting a host.

use super::*;

#[test]
fn stored_records_are_readable_without_a_host_or_a_lock() {
    let dir = TestDir::new();
    std::fs::write(dir.path().join("main.hcl"), LOCAL_SPEC).unwrap();
    let json = |args: &[&str]| -> serde_json::Value {
        let output = run(&dir, args);
        assert_code(&output, 0);
        serde_json::from_slice(&output.stdout).unwrap()
    };
    assert_eq!(json(&["runs", "-json"])["count"], 0);
    assert_eq!(json(&["backup", "list", "-json"])["count"], 0);
    assert_eq!(json(&["backup", "verify", "all", "-json"])["bad"], 0);
    assert_eq!(json(&["backup", "prune", "-dry-run", "-json"])["prune"]["removed"], serde_json::json!([]));
    assert_eq!(json(&["unlock", "-json"])["state"], "free");
    for (args, hint) in [
        (&["runs", "show", "nothing"][..], "quorate runs"),
        (&["runs", "show", "../x"], "does not exist"),
        (&["backup", "verify", "nothing"], "quorate backup list"),
        (&["clean"], "quorate clean -auto-approve"),
        (&["runs", "-cluster=other"], "no such cluster"),
    ] {
        let output = run(&dir, args);
        assert_code(&output, 1);
        let words = stderr(&output).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.contains(hint), "{args:?}: {words}");
    }
}

/// A user who reviews past runs should not need their variable values.
#[test]
fn runs_are_listed_without_variable_values() {
    let dir = TestDir::new();
    let spec = LOCAL_SPEC.replace("\"3.2.32\"", "var.release");
    std::fs::write(dir.path().join("main.hcl"), format!("variable \"release\" {{}}\n{spec}")).unwrap();
    assert_code(&run(&dir, &["runs"]), 1);
    std::fs::create_dir(dir.path().join(".quorate")).unwrap();
    assert_code(&run(&dir, &["runs"]), 0);
    assert_code(&run(&dir, &["backup", "list"]), 1);
}

#[test]
fn the_report_of_a_run_is_one_private_file() {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;
    let dir = TestDir::new();
    fs::write(
        dir.path().join("a.hcl"),
        r#"
        cluster "prod" {
          version = "3.2.32"
          connection "local" {}
          runtime "process" { dir = "/srv/etcd" }
          member "m1" { address = "127.0.0.1" }
        }
        "#,
    )
    .unwrap();
    let output = run(&dir, &["report"]);
    assert_code(&output, 1);
    assert!(stderr(&output).contains("no runs have been recorded yet"), "{}", stderr(&output));

    assert!(!dir.path().join(".quorate").exists(), "a read-only command creates nothing");
    let run_dir = dir.path().join(".quorate/runs/20260102T150405Z-7f3a");
    fs::create_dir_all(&run_dir).unwrap();
    let saved = saved_plan_json();
    fs::write(run_dir.join("plan.json"), saved["plan"].to_string()).unwrap();
    let started = serde_json::json!({
        "format": 1, "seq": 1, "at": "2026-01-02T15:04:05.000Z", "entry": "run-started", "run": "20260102T150405Z-7f3a",
        "cluster": "prod", "plan": saved["sha256"], "who": "alice", "controller": "ops1", "pid": 1,
    });
    let ended = serde_json::json!({
        "format": 1, "seq": 2, "at": "2026-01-02T15:04:06.000Z", "entry": "run-ended", "ending": { "ending": "succeeded" },
    });
    fs::write(
        run_dir.join("journal.jsonl"),
        format!(
            "{started}
{ended}
"
        ),
    )
    .unwrap();
    for args in [&["report"][..], &["report", "20260102T150405Z-7f3a"]] {
        let output = run(&dir, args);
        assert_code(&output, 0);
        let path = run_dir.join("report.html");
        assert!(stdout(&output).contains("report.html"), "{}", stdout(&output));
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let html = fs::read_to_string(&path).unwrap();
        assert!(html.starts_with("<!DOCTYPE html>") && html.contains("cluster prod is at 3.2.32"));
        fs::remove_file(path).unwrap();
    }
    let output = run(&dir, &["report", "-out", "r.html", "-json"]);
    assert_code(&output, 0);
    let json: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let size = fs::metadata(dir.path().join("r.html")).unwrap().len();
    assert_eq!((&json["type"], &json["path"], &json["bytes"]), (&"report".into(), &"r.html".into(), &size.into()));
    assert!(!run_dir.join("report.html").exists());
    for (args, word) in [(&["report", "nothing"][..], "does not exist"), (&["report", "-out=."], "a directory")] {
        let output = run(&dir, args);
        assert_code(&output, 1);
        assert!(stderr(&output).contains(word), "{}", stderr(&output));
    }
}
