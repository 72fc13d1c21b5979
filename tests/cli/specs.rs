//! Validating and formatting specs, and custom modules.

use super::*;

#[test]
fn only_files_are_formatted() {
    let dir = TestDir::new();
    let link = dir.path().join("full.hcl");
    std::os::unix::fs::symlink("/dev/full", &link).unwrap();
    let output = run(&dir, &["fmt", "full.hcl"]);
    assert_code(&output, 1);
    assert!(stderr(&output).contains("is not a regular file"), "{}", stderr(&output));
    assert!(link.is_symlink());
}

#[test]
fn a_spec_is_validated_with_its_variables() {
    let dir = TestDir::new();
    std::fs::write(dir.path().join("main.hcl"), SPEC).unwrap();
    let output = run(&dir, &["validate", "-var", "etcd_version=3.2.32"]);
    assert_code(&output, 0);
    assert_eq!(stdout(&output), "The spec is valid.\n");
    let output = quorate(&dir).env("QUORATE_VAR_etcd_version", "3.2.32").args(["validate", "-json"]).output().unwrap();
    assert_code(&output, 0);
    let json: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((&json["type"], &json["valid"]), (&"diagnostics".into(), &true.into()));

    // As in Terraform, an unset variable is not a validation error.
    let without = run(&dir, &["validate"]);
    assert_code(&without, 0);
    assert!(stdout(&without).contains("depend on it were not validated."), "{}", stdout(&without));

    for args in [&["validate", "-var=etcd_version=latest"][..], &["validate", "-var", "nonsense"]] {
        assert_code(&run(&dir, args), 1);
    }
    let output = run(&dir, &["validate", "-json", "-var=etcd_version=latest"]);
    let json: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((&json["valid"], &json["error_count"]), (&false.into(), &1.into()));
    assert_eq!(json["diagnostics"][0]["labels"][0]["file"], "main.hcl");
    assert_eq!(json["diagnostics"][0]["rule"], "spec-value");
    let text = stderr(&run(&dir, &["validate", "-var=etcd_version=latest"]));
    assert!(text.ends_with("Details: quorate explain spec-value\n"), "{text}");
    let text = stderr(&run(&dir, &["validate", "-var=etcd_version=3.2"]));
    assert!(text.contains("\"3.2.32\""), "{text}");
    let text = stderr(&run(&dir, &["apply", "-var", "password", "hunter2"]));
    assert!(text.contains("NAME=VALUE") && !text.contains("hunter2"), "{text}");
}

/// Every error ends with a pointer to a rule, and `explain` describes that rule.
#[test]
fn every_error_names_a_rule_that_explain_knows() {
    let dir = TestDir::new();
    std::fs::write(dir.path().join("main.hcl"), LOCAL_SPEC).unwrap();
    std::fs::write(dir.path().join("odd.plan"), "{}").unwrap();
    for (args, rule) in [
        (&["plan", "-no-such-option"][..], "command-line"),
        (&["validate", "-var=nonsense"], "command-line"),
        (&["explain", "nothing"], "command-line"),
        (&["validate", "-var=x=1"], "variable-undeclared"),
        (&["-chdir=/var/empty/nowhere", "validate"], "file-usable"),
        (&["plan", "-cluster=other"], "cluster-chosen"),
        (&["show", "odd.plan"], "saved-plan-whole"),
        (&["show", "none.plan"], "file-usable"),
        (&["runs", "show", "nothing"], "id-known"),
        (&["report"], "id-known"),
        (&["backup", "verify", "nothing"], "id-known"),
        (&["clean"], "approved"),
        (&["fmt", "none.hcl"], "file-usable"),
    ] {
        let output = run(&dir, args);
        assert_code(&output, 1);
        let text = stderr(&output);
        assert!(text.contains(&format!("Details: quorate explain {rule}\n")), "{args:?}: {text}");
        assert!(text.contains("Fix: "), "{args:?}: {text}");
        assert_code(&run(&dir, &["explain", rule]), 0);
    }
}

#[test]
fn a_spec_with_escape_codes_is_quoted_without_them() {
    let dir = TestDir::new();
    std::fs::write(dir.path().join("main.hcl"), "cluster \"pr\u{1b}[2Jod\u{202e}\" {\n  versoin = 1\n}\n").unwrap();
    for args in [&["validate"][..], &["validate", "-json"], &["fmt", "-check"]] {
        let output = run(&dir, args);
        let text = stdout(&output) + &stderr(&output);
        assert!(!text.chars().any(|c| c != '\n' && quorate::for_tests::is_hidden(c)), "{text:?}");
    }
    assert_code(&run(&dir, &["validate"]), 1);
}

#[test]
fn specs_are_formatted_in_place_or_checked() {
    let dir = TestDir::new();
    let unformatted = SPEC.replace("  version = ", "      version=   ");
    let formatted = SPEC.trim_start();
    let path = dir.path().join("main.hcl");
    let subdir = dir.path().join("modules");
    std::fs::create_dir(&subdir).unwrap();
    for file in [path.clone(), subdir.join("more.hcl"), dir.path().join("notes.txt")] {
        std::fs::write(file, unformatted.trim_start()).unwrap();
    }

    let output = run(&dir, &["fmt", "-check", "-diff"]);
    assert_code(&output, 3);
    assert!(stdout(&output).starts_with("main.hcl\n--- main.hcl\n"), "{}", stdout(&output));
    assert!(stdout(&output).contains("+  version = var.etcd_version"), "{}", stdout(&output));
    assert_eq!(std::fs::read_to_string(&path).unwrap(), unformatted.trim_start());

    let output = run(&dir, &["fmt"]);
    assert_code(&output, 0);
    assert_eq!(stdout(&output), "main.hcl\n");
    assert_eq!(std::fs::read_to_string(&path).unwrap(), formatted);
    assert_code(&run(&dir, &["fmt", "-check"]), 0);
    std::fs::write(dir.path().join("modules/other.hcl"), "a=1\n").unwrap();
    let unwritten = |more: &str| stdout(&run(&dir, &["fmt", "-write=false", more, "modules/other.hcl"]));
    assert_eq!(unwritten("-list=true"), "modules/other.hcl\n");
    assert_eq!(unwritten("-list=false"), "a = 1\n");
    std::fs::remove_file(dir.path().join("modules/other.hcl")).unwrap();
    assert_code(&run(&dir, &["fmt", "-check", "-recursive"]), 3);
    assert_eq!(stdout(&run(&dir, &["fmt", "-recursive", "."])), "modules/more.hcl\n");
    assert_eq!(std::fs::read_to_string(dir.path().join("notes.txt")).unwrap(), unformatted.trim_start());
}

#[test]
fn a_file_that_cannot_be_formatted_does_not_hide_the_others() {
    let dir = TestDir::new();
    std::fs::write(dir.path().join("a.hcl"), "cluster {").unwrap();
    std::fs::write(dir.path().join("b.hcl"), b"x = \"\xff\"").unwrap();
    std::fs::write(dir.path().join("c.hcl"), "a={}").unwrap();
    let output = run(&dir, &["fmt"]);
    assert_code(&output, 1);
    assert!(stderr(&output).contains("a.hcl") && stderr(&output).contains("b.hcl"), "{}", stderr(&output));
    assert_eq!(stdout(&output), "c.hcl\n");
}

#[test]
fn standard_input_is_formatted_to_standard_output() {
    use std::io::Write as _;
    let dir = TestDir::new();
    let mut child = quorate(&dir).args(["fmt", "-"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(b"a=1\n").unwrap();
    assert_eq!(stdout(&child.wait_with_output().unwrap()), "a = 1\n");
}

#[test]
fn several_clusters_require_the_cluster_option() {
    let dir = TestDir::new();
    let cluster = |name: &str| {
        format!(
            "cluster \"{name}\" {{\n  version = \"3.2.32\"\n  member \"m1\" {{\n    address = \"{name}.example.com\"\n  }}\n}}\n"
        )
    };
    std::fs::write(dir.path().join("main.hcl"), cluster("prod") + &cluster("staging")).unwrap();
    for (args, expected) in [
        (&["plan"][..], "prod, staging"),
        (&["backup"], "prod, staging"),
        (&["apply", "-auto-approve"], "prod, staging"),
        (&["plan", "-cluster=stagin"], "did you mean \"staging\"?"),
    ] {
        let output = run(&dir, args);
        assert_code(&output, 1);
        let text = stderr(&output).split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains(expected), "{args:?}: {text}");
    }
}

/// The examples that users copy are valid and formatted.
#[test]
fn every_example_is_valid_and_formatted() {
    let examples = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples");
    let dir = TestDir::new();
    let mut names = Vec::new();
    for entry in std::fs::read_dir(&examples).unwrap() {
        let entry = entry.unwrap();
        let copy = TestDir::new();
        let copied = std::process::Command::new("cp").arg("-rT").args([&entry.path(), copy.path()]).status().unwrap();
        assert!(copied.success());
        let chdir = format!("-chdir={}", copy.path().display());
        assert_code(&run(&dir, &[&chdir, "cert", "init"]), 0);
        // An example must not have a key, because whoever copies it could not read their backups.
        let key = "age1g4hzlj454gmuuadq800sk8ugpx04lc0x7a8pszjrnq7u5a872cyqdg0cca";
        let variables = [("QUORATE_VAR_backup_key", key), ("QUORATE_VAR_bucket", "backups")];
        let output = quorate(&dir).args([&chdir, "validate"]).envs(variables).output().unwrap();
        assert_code(&output, 0);
        assert_eq!(stdout(&output), "The spec is valid.\n", "{chdir}");
        assert!(stderr(&output).is_empty(), "{chdir}: {}", stderr(&output));
        let output = run(&dir, &[&chdir, "fmt", "-check", "-diff"]);
        assert_code(&output, 0);
        names.push(entry.file_name());
    }
    names.sort();
    assert_eq!(
        names,
        [
            "adopt-ssh",
            "containers",
            "create-systemd",
            "drift",
            "environments",
            "fleet",
            "github-actions",
            "inventory",
            "kubeadm-external",
            "kubeadm-jobs",
            "quickstart",
            "statefulset-jobs",
            "static-pods",
            "terraform-module",
            "terraform-output",
            "tls"
        ]
    );
}

/// Plans a spec with one absent member and a custom modules directory.
fn with_modules(dir: &TestDir, modules: &str) -> Output {
    let spec = format!(
        "quorate {{\n  modules = \"{modules}\"\n}}\ncluster \"c\" {{\n  version = \"3.2.32\"\n  connection \"local\" {{}}\n  \
         runtime \"process\" {{ dir = \"members\" }}\n  release {{ url = \"file:///nowhere/${{version}}\" }}\n  member \"m1\" {{\n    \
         address = \"127.0.0.1\"\n  }}\n}}\n"
    );
    std::fs::write(dir.path().join("main.hcl"), spec).unwrap();
    run(dir, &["plan"])
}

#[test]
fn plans_use_custom_knowledge() {
    let dir = TestDir::new();
    let etcd = dir.path().join("own/etcd");
    std::fs::create_dir_all(&etcd).unwrap();
    let built_in = include_str!("../../modules/etcd/releases.hcl");
    let defect = "minor \"3.2\" {\n  defect \"found-by-us\" {\n    in = \"3.2.32\"\n    use_instead = \"3.2.31\"\n    weight = \"refuse\"\n    what = \"It ate our \
                  homework.\"\n    sources = [\"observed 3.2.32\"]\n  }\n";
    assert!(built_in.contains("minor \"3.2\" {\n"));
    std::fs::write(etcd.join("releases.hcl"), built_in.replacen("minor \"3.2\" {\n", defect, 1)).unwrap();
    let output = with_modules(&dir, "./own");
    assert_eq!(output.status.code(), Some(1));
    let text = stdout(&output) + &stderr(&output);
    assert!(text.contains("release-known") && text.contains("It ate our homework"), "{text}");

    // Without the custom defect, the only problem is the missing release.
    std::fs::remove_file(etcd.join("releases.hcl")).unwrap();
    let output = with_modules(&dir, "./own");
    let text = stdout(&output) + &stderr(&output);
    assert!(text.contains("release-available") && !text.contains("release-known"), "{text}");
}

#[test]
fn an_invalid_modules_directory_is_reported_with_a_hint() {
    let dir = TestDir::new();
    let output = with_modules(&dir, "./nowhere");
    assert_eq!(output.status.code(), Some(1));
    let text = stderr(&output);
    assert!(text.contains("nowhere") && text.contains("Fix: "), "{text}");

    std::fs::create_dir_all(dir.path().join("own/etcd")).unwrap();
    std::fs::write(dir.path().join("own/etcd/mine.hcl"), "flag \"x\" {\n}\n").unwrap();
    let text = stderr(&with_modules(&dir, "own"));
    assert!(text.contains("mine.hcl") && text.contains("Fix: "), "{text}");

    // The path is one level too deep, so none of its files would be read.
    let text = stderr(&with_modules(&dir, "own/etcd"));
    assert!(text.contains("own/etcd") && text.contains("subdirectory") && text.contains("Fix: "), "{text}");
}

#[test]
fn fmt_never_shows_the_values_of_a_variable_file() {
    let dir = TestDir::new();
    std::fs::write(dir.path().join("main.hcl"), SPEC.trim_start()).unwrap();
    let path = dir.path().join("s.auto.hclvars");
    let lines = [
        "pw=\"Hunter2SECRET\"",
        "pw = \"Hunter2SECRET",
        "pw: Hunter2SECRET",
        "pw = Hunter2SECRET!",
        "pw \"Hunter2SECRET\"",
    ];
    for line in lines {
        std::fs::write(&path, format!("{line}\n")).unwrap();
        let output = run(&dir, &["fmt", "-check", "-diff"]);
        let text = stdout(&output) + &stderr(&output);
        assert!(text.contains("s.auto.hclvars") && !text.contains("Hunter2"), "{line}: {text}");
    }
}

#[test]
fn options_are_checked_against_the_declared_version() {
    let dir = TestDir::new();
    let validate_with = |option: &str| {
        let settings = format!("  settings = {{ {option} = \"true\" }}\n}}\n");
        let spec =
            format!("cluster \"p\" {{\n  version = \"3.7.1\"\n  member \"m\" {{ address = \"10.0.0.1\" }}\n{settings}");
        std::fs::write(dir.path().join("main.hcl"), spec).unwrap();
        let output = run(&dir, &["validate"]);
        stdout(&output) + &stderr(&output)
    };
    let removed = validate_with("experimental-initial-corrupt-check");
    assert!(
        removed.contains("3.7.1 does not recognize this option") && removed.contains("InitialCorruptCheck=true"),
        "{removed}"
    );
    let unknown = validate_with("of-our-own-build");
    assert!(unknown.contains("A member created with it would"), "{unknown}");
}

/// Covers `-var-file=<(sops -d secrets.hclvars)`. A command reads its values more than once.
#[test]
fn variable_values_come_through_a_pipe() {
    let dir = TestDir::new();
    std::fs::write(dir.path().join("main.hcl"), SPEC).unwrap();
    let pipe = dir.path().join("values");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let writer = std::thread::spawn(move || std::fs::write(pipe, "etcd_version = \"latest\"\n"));
    let text = stderr(&run(&dir, &["plan", "-var-file=values"]));
    writer.join().unwrap().unwrap();
    assert!(text.contains("\"latest\" is not an exact version"), "{text}");
}

#[test]
fn validate_reports_a_value_that_etcd_rejects() {
    let dir = TestDir::new();
    let settings = "  settings = {\n    \"log-level\" = \"warning\"\n    \"logger\" = \"zap\"\n  }\n";
    let spec = SPEC.replacen("\n  member", &format!("\n{settings}  member"), 1);
    std::fs::write(dir.path().join("main.hcl"), spec).unwrap();
    let text = stderr(&run(&dir, &["validate", "-var=etcd_version=3.5.33"]));
    assert!(text.contains("Invalid value for etcd option") && text.contains("warn instead of warning"), "{text}");

    // Adopted members may run a custom build, with an option that no known version has.
    let settings = "  settings = {\n    \"db-limit\" = \"5\"\n  }\n";
    let spec = SPEC.replacen("\n  member", &format!("\n{settings}  member"), 1);
    std::fs::write(dir.path().join("main.hcl"), &spec).unwrap();
    assert_code(&run(&dir, &["validate", "-var=etcd_version=3.5.33"]), 1);
    let adopted = spec.replacen("  settings", "  runtime \"systemd\" { adopt = true }\n  settings", 1);
    std::fs::write(dir.path().join("main.hcl"), adopted).unwrap();
    let output = run(&dir, &["validate", "-var=etcd_version=3.5.33"]);
    assert_code(&output, 0);
    let text = (stdout(&output) + &stderr(&output)).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(text.contains("only if the members already run with it"), "{text}");
}

#[test]
fn a_dry_run_of_an_import_agrees_with_ansible() {
    let inventory = concat!(env!("CARGO_MANIFEST_DIR"), "/src/import/ansible/testdata/hosts.ini");
    let recorded = std::fs::read(format!("{inventory}.json")).unwrap();
    let recorded: serde_json::Value = serde_json::from_slice(&recorded).unwrap();
    let output = run(&TestDir::new(), &["import", "-inventory", inventory, "-dry-run", "-json"]);
    assert_code(&output, 0);
    let json: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let hosts = json["hosts"].as_array().unwrap();

    let names = |list: Vec<&serde_json::Value>| -> std::collections::BTreeSet<String> {
        list.into_iter().map(ToString::to_string).collect()
    };
    let expected = ["east", "west"].iter().flat_map(|group| recorded[group]["hosts"].as_array().unwrap());
    assert_eq!(names(hosts.iter().map(|host| &host["host"]).collect()), names(expected.collect()));
    for host in hosts {
        let variables = &recorded["_meta"]["hostvars"][host["host"].as_str().unwrap()];
        let variable = |name: &str| variables.get(name).map(|value| value.get("__ansible_unsafe").unwrap_or(value));
        let address = variable("ansible_host").or(variable("ansible_ssh_host")).unwrap_or(&host["host"]);
        assert_eq!((&host["address"], Some(&host["user"])), (address, variable("ansible_user")), "{host}");
        assert_eq!(Some(&host["port"]), variable("ansible_port"), "{host}");
    }
}
