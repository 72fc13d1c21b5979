//! Layouts of common packages and installers: a shell around etcd, quoted values, and variables in a packaged unit.

use super::*;

const OWN: &str = "/etc/systemd/system/etcd.service";
const PACKAGED: &str = "/usr/lib/systemd/system/etcd.service";
const ENVIRONMENT: &str = "/etc/default/etcd";
const COMMAND_DROP_IN: &str = "/etc/systemd/system/etcd.service.d/zz-quorate.conf";
const VARIABLES_DROP_IN: &str = "/etc/systemd/system/etcd.service.d/00-quorate-environment.conf";

fn service(start: &str) -> String {
    format!("[Service]\nExecStart={start}\nRestart=always\n")
}

/// Returns a member with an environment file, whose unit at `path` has this `ExecStart`.
fn started_by(path: &str, start: &str, args: &[&str], environment: &str) -> MemberFacts {
    let mut member = by_environment(args, environment);
    member.files[0] = file(path, SettingsKind::Unit, &service(start));
    member
}

/// Rewrites, and checks that nothing is refused, that a second rewrite changes nothing, and that every edit can be rolled back.
fn rewritten(member: &MemberFacts, (runs, to): (&str, &str), declared: &[(&str, &str)]) -> MemberFacts {
    let declared = declared.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let run = |member| rewrite(member, (Some(&version(runs)), &version(to)), &wanted, &KNOWLEDGE);
    let result = run(member);
    assert_eq!(result.unfit, []);
    assert_eq!(run(&result.after).change, None);
    for edit in result.change.as_ref().unwrap().reversed().files {
        assert_eq!(edit.apply(text_of(&result.after, &edit.path)).as_deref(), Some(text_of(member, &edit.path)));
        assert_eq!(edit.kind == SettingsKind::DropIn, text_of(member, &edit.path).is_empty());
    }
    result.after.clone()
}

/// Returns the file's text, which is empty if the file does not exist.
fn text_of<'a>(member: &'a MemberFacts, path: &str) -> &'a str {
    member.files.iter().find(|file| file.path == path).map_or("", |file| &file.text)
}

#[test]
fn behind_a_shell_options_are_added_to_the_environment_file_and_changed_there() {
    let start =
        r#"/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\"${ETCD_NAME}\" --max-wals=\"${ETCD_MAX_WALS}\" ""#;
    let before = "#[Member]\nETCD_NAME = \"m1\"\nETCD_MAX_WALS=\"5\"\nETCD_CORS=it's";
    let member = started_by(PACKAGED, start, &["--name=m1", "--max-wals=5"], before);

    let added = rewritten(&member, ("3.3.27", "3.3.27"), &[("enable-v2", "true")]);
    assert_eq!(text_of(&added, ENVIRONMENT), format!("{before}\nETCD_ENABLE_V2=true\n"));
    assert_eq!((added.files.len(), &added.args), (2, &member.args));

    let changed = rewritten(&member, ("3.3.27", "3.3.27"), &[("max-wals", "9")]);
    assert_eq!(text_of(&changed, ENVIRONMENT), before.replace("\"5\"", "9"));
    assert_eq!(changed.args, ["--name=m1"]);

    let upgraded = rewritten(&member, ("3.3.27", "3.4.23"), &[("enable-v2", "true"), ("max-wals", "9")]);
    assert!(text_of(&upgraded, COMMAND_DROP_IN).ends_with("=/bin/bash -c \"GOMAXPROCS=$(nproc) /usr/bin/etcd \"\n"));
    assert_eq!(text_of(&upgraded, ENVIRONMENT), format!("{}\nETCD_ENABLE_V2=true\n", before.replace("\"5\"", "9")));
}

#[test]
fn arguments_behind_a_shell_are_edited_in_place() {
    let start = "/bin/sh -c 'GOMAXPROCS=$(nproc --all) exec /usr/bin/etcd \\\n  --debug=\"true\" \\\n  --log-output=\"${OUT}\" \\\n  \
                 --log-package-levels \"a=INFO, b=INFO\" \\\n  --max-wals=${WALS}'";
    let args = ["--debug=true", "--log-output=stderr", "--log-package-levels", "a=INFO, b=INFO", "--max-wals=5"];
    let after = "/bin/sh -c 'GOMAXPROCS=$(nproc --all) exec /usr/bin/etcd --snapshot-count=7 \\\n  --log-level=debug \\\n  \
                 --log-outputs=\"${OUT}\" \\\n  --max-wals=9'";
    for (path, edited) in [(OWN, OWN), (PACKAGED, COMMAND_DROP_IN)] {
        let member = facts(&args, &[], vec![file(path, SettingsKind::Unit, &service(start))]);
        let result = rewritten(&member, ("3.4.23", "3.5.33"), &[("snapshot-count", "7"), ("max-wals", "9")]);
        assert!(text_of(&result, edited).contains(&format!("ExecStart={after}\n")), "{}", text_of(&result, edited));
        assert_eq!(result.args, ["--snapshot-count=7", "--log-level=debug", "--log-outputs=stderr", "--max-wals=9"]);
    }
}

#[test]
fn arguments_that_a_shell_takes_from_a_variable_are_edited_there() {
    let args = ["--name=m 1", "--enable-v2=true"];
    for start in [r#"/bin/bash -c "/usr/bin/etcd $OPTS""#, r#"/bin/bash -c "/usr/bin/etcd ${OPTS}""#] {
        let member = started_by(PACKAGED, start, &args[1..], "OPTS=\"--enable-v2=true\"\n");
        assert_eq!(text_of(&rewritten(&member, ("3.5.33", "3.6.14"), &[]), ENVIRONMENT), "OPTS=\n");
    }
    let member = started_by(PACKAGED, "/usr/bin/etcd $OPTS", &args, "OPTS=--name=\"m 1\" --enable-v2=\"true\"\n");
    assert_eq!(text_of(&rewritten(&member, ("3.5.33", "3.6.14"), &[]), ENVIRONMENT), "OPTS='--name=\"m 1\"'\n");
}

#[test]
fn quoted_values_are_removed_and_changed() {
    let start =
        "/usr/bin/etcd \\\n  --enable-v2=\"true\" \\\n  \"--max-wals=5\" \\\n  --proxy 'off' \\\n  --wal-dir=\"\" ";
    let member = unit(&["--enable-v2=true", "--max-wals=5", "--proxy", "off", "--wal-dir="], &service(start));
    let result = rewritten(&member, ("3.5.33", "3.6.14"), &[("max-wals", "9")]);
    assert_eq!(text_of(&result, OWN), service("/usr/bin/etcd \\\n  --max-wals=9 \\\n  --wal-dir=\"\" "));
}

#[test]
fn a_value_that_a_shell_would_interpret_is_refused() {
    let member = started_by(OWN, r#"/bin/bash -c "/usr/bin/etcd --cors=a""#, &["--cors=a"], "");
    for option in ["cors", "initial-cluster-token"] {
        let wanted = RequiredOptions {
            declared: [(option.to_owned(), "$(id); b".to_owned())].into(),
            ..RequiredOptions::default()
        };
        let result = rewrite(&member, (Some(&version("3.5.33")), &version("3.5.33")), &wanted, &KNOWLEDGE);
        assert_eq!(reasons(&result), ["the new value has characters that would need quotes"]);
        assert_eq!(result.change, None);
    }
}

#[test]
fn an_empty_variable_gets_the_declared_value() {
    let result = rewritten(&by_environment(&[], "ETCD_MAX_WALS=\"\"\n"), ("3.5.33", "3.5.33"), &[("max-wals", "9")]);
    assert_eq!((text_of(&result, ENVIRONMENT), result.args.len()), ("ETCD_MAX_WALS=9\n", 0));
}

#[test]
fn variables_of_a_packaged_unit_move_to_a_drop_in_before_the_administrators() {
    let packaged = "[Service]\nEnvironment=ETCD_NAME=%H \"ETCD_DEBUG=true\"\nEnvironment=\"OPTS=--log-output stderr\"\n\
                    ExecStart=/usr/bin/etcd $OPTS\n";
    let own = ("/etc/systemd/system/etcd.service.d/override.conf", "[Service]\nEnvironment=ETCD_MAX_WALS=5\n");
    let files = vec![file(PACKAGED, SettingsKind::Unit, packaged), file(own.0, SettingsKind::Unit, own.1)];
    let set = [("ETCD_NAME", "h1"), ("ETCD_DEBUG", "true"), ("ETCD_MAX_WALS", "5")];
    let result =
        rewritten(&facts(&["--log-output", "stderr"], &set, files), ("3.4.23", "3.5.33"), &[("max-wals", "9")]);
    assert_eq!(text_of(&result, PACKAGED), packaged);
    assert_eq!(text_of(&result, own.0), own.1.replace('5', "9"));
    assert_eq!(
        text_of(&result, VARIABLES_DROP_IN).split_once('\n').unwrap().1,
        "[Service]\nEnvironment=\nEnvironment=ETCD_NAME=%H\nEnvironment=ETCD_LOG_LEVEL=debug\n\
         Environment=\"OPTS=--log-outputs stderr\"\n"
    );
    // A later change edits the same drop-in.
    let later = rewritten(&result, ("3.5.33", "3.5.33"), &[("log-level", "warn")]);
    assert_eq!(text_of(&later, VARIABLES_DROP_IN), text_of(&result, VARIABLES_DROP_IN).replace("debug", "warn"));
}

#[test]
fn variables_of_a_packaged_drop_in_move_to_one_right_after_it() {
    let files = [
        (PACKAGED, "[Service]\nEnvironment=GOGC=50\nExecStart=/usr/bin/etcd\n"),
        ("/usr/lib/systemd/system/etcd.service.d/10-v2.conf", "[Service]\nEnvironment=ETCD_ENABLE_V2=true\n"),
    ];
    let files = files.map(|(path, text)| file(path, SettingsKind::Unit, text)).into();
    let result = rewritten(&facts(&[], &[("ETCD_ENABLE_V2", "true")], files), ("3.5.33", "3.6.14"), &[]);
    let drop_in = text_of(&result, "/etc/systemd/system/etcd.service.d/10-v2.conf-quorate.conf");
    assert!(drop_in.ends_with("\nEnvironment=\nEnvironment=GOGC=50\n"), "{drop_in}");
}

/// The marker files that a rollback reads are stored under these names.
#[test]
fn two_new_drop_ins_are_kept_under_different_names() {
    let text = "[Service]\nEnvironment=ETCD_DEBUG=true\nExecStart=/usr/bin/etcd --log-output=stderr\n";
    let member =
        facts(&["--log-output=stderr"], &[("ETCD_DEBUG", "true")], vec![file(PACKAGED, SettingsKind::Unit, text)]);
    let edits = from_to(&member, "3.4.23", "3.5.33").change.unwrap().files;
    let name = |edit| crate::plan::kept_settings_name(&"m1".parse().unwrap(), edit);
    assert_ne!(name(&edits[0]), name(&edits[1]));
}

#[test]
fn removing_a_variable_removes_the_assignments_that_it_overrides() {
    let mut member = by_environment(&[], "ETCD_ENABLE_V2=true\nETCD_NAME=m1\nETCD_ENABLE_V2=false\n");
    member.files[0].text.push_str("Environment=ETCD_ENABLE_V2=true\n");
    let result = rewritten(&member, ("3.5.33", "3.6.14"), &[]);
    assert_eq!(text_of(&result, ENVIRONMENT), "ETCD_NAME=m1\n");
    assert!(text_of(&result, VARIABLES_DROP_IN).ends_with("[Service]\nEnvironment=\n"));
}
