//! Tests rewriting systemd units, their variables and their environment files.

use super::*;

#[test]
fn a_word_with_quotes_in_it_is_renamed() {
    let args = ["--name=m1", "--experimental-warning-apply-duration=200ms"];
    let text_of = |value: &str| format!("[Service]\nExecStart=/usr/bin/etcd --name=m1 --{value}\n");
    let before = text_of("experimental-warning-apply-duration=\"200ms\"");
    let result = from_to(&unit(&args, &before), "3.6.14", "3.7.1");
    assert_eq!(reasons(&result), Vec::<&str>::new());
    assert_eq!(text(&result, SettingsKind::Unit), text_of("warning-apply-duration=\"200ms\""));
}

#[test]
fn an_environment_file_keeps_its_comments_order_and_quotes() {
    let before = "# ours\nETCD_NAME='m 1'\n\nETCD_DEBUG=true\n  ETCD_LOG_OUTPUT=\"stderr\"\nGOGC=50\n";
    let result = from_to(&by_environment(&[], before), "3.4.23", "3.5.33");
    assert_eq!(reasons(&result), Vec::<&str>::new());
    assert_eq!(
        text(&result, SettingsKind::Environment),
        "# ours\nETCD_NAME='m 1'\n\nETCD_LOG_LEVEL=debug\n  ETCD_LOG_OUTPUTS=\"stderr\"\nGOGC=50\n"
    );
    assert_eq!(absent(&result.after.options, &version("3.5.33")), Vec::<String>::new());
    let gates = "ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true\nETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT=1\n";
    let result = from_to(&by_environment(&[], gates), "3.6.14", "3.7.1");
    assert_eq!(
        text(&result, SettingsKind::Environment),
        "ETCD_FEATURE_GATES=\"InitialCorruptCheck=true,LeaseCheckpoint=true\"\n".replace('"', "")
    );
}

/// The unit of the RHEL 7 package, and a common handwritten variant.
#[test]
fn argument_that_repeats_its_variable_is_removed() {
    let env = "ETCD_NAME=m1\nETCD_DATA_DIR=/var/lib/etcd\nETCD_ENABLE_PPROF=true\n";
    let args = ["--name=m1", "--data-dir", "/var/lib/etcd"];
    let by_unit = |start: &str, path: &str| {
        let mut member = by_environment(&args, env);
        member.files[0] = file(path, SettingsKind::Unit, &format!("[Service]\nExecStart={start}\nRestart=always\n"));
        from_to(&member, "3.3.27", "3.4.23")
    };
    let shell =
        r#"/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\"${ETCD_NAME}\" --data-dir=\"${ETCD_DATA_DIR}\"""#;
    let result = by_unit(shell, "/usr/lib/systemd/system/etcd.service");
    let [change] = &result.change.as_ref().unwrap().files[..] else { panic!("{:?}", result.change) };
    assert_eq!(
        (change.path.as_str(), change.kind),
        ("/etc/systemd/system/etcd.service.d/zz-quorate.conf", SettingsKind::DropIn)
    );
    assert_eq!(change.hunks[0].new.last().unwrap(), r#"ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd""#);
    assert_eq!((reasons(&result), result.after.args.len()), (vec![], 0));
    assert!(result.after.options.iter().all(|option| option.effective && option.source == OptionSource::Environment));
    let lines = "/usr/bin/etcd \\\n  --name ${ETCD_NAME} \\\n  --data-dir=\"${ETCD_DATA_DIR}\"";
    let result = by_unit(lines, "/etc/systemd/system/etcd.service");
    assert_eq!(text(&result, SettingsKind::Unit), "[Service]\nExecStart=/usr/bin/etcd\nRestart=always\n");
    // The argument contains more than the variable, or is built by a script that quorate does not read.
    for start in ["/usr/bin/etcd --name=${ETCD_NAME} --data-dir=${ETCD_DATA_DIR}/.", "/usr/local/bin/start-etcd"] {
        let result = by_unit(start, "/etc/systemd/system/etcd.service");
        assert!(
            reasons(&result).contains(&"the unit's command builds an argument from ETCD_DATA_DIR"),
            "{start}: {:?}",
            result.unfit
        );
        assert_eq!(text(&result, SettingsKind::Environment), env);
    }
}

#[test]
fn malformed_shell_command_is_not_edited() {
    for text in ["\"", "'", "\"é", "\"\"", "\"a\u{a0}\u{3000}b --name=${ETCD_NAME}\"", "exec"] {
        let mut member = by_environment(&["--name=m1"], "ETCD_NAME=m1\n");
        member.files[0].text = format!("[Service]\nExecStart=/bin/bash -c {text}\n");
        let result = from_to(&member, "3.3.27", "3.4.23");
        assert_eq!((result.change, result.unfit.len()), (None, 1), "{text}");
    }
}

#[test]
fn no_argument_is_added_to_a_shell_that_does_more_than_start_etcd() {
    let start = r#"/bin/bash -c "sleep 1; exec /usr/bin/etcd --name=m1""#;
    let member = unit(&["--name=m1"], &format!("[Service]\nExecStart={start}\n"));
    let declared = [("snapshot-count".to_owned(), "5000".to_owned())].into();
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let result = rewrite(&member, (Some(&version("3.4.23")), &version("3.4.45")), &wanted, &KNOWLEDGE);
    assert_eq!((result.change.clone(), reasons(&result)), (None, vec!["the unit starts etcd through bash"]));
}

#[test]
fn arguments_from_an_environment_file_are_edited_in_that_file() {
    let before = "DAEMON_ARGS=\"--name m1 --enable-v2 --proxy off\"\n";
    let result =
        from_to(&by_environment(&["--name", "m1", "--enable-v2", "--proxy", "off"], before), "3.5.33", "3.6.14");
    assert_eq!(reasons(&result), Vec::<&str>::new());
    assert_eq!(text(&result, SettingsKind::Environment), "DAEMON_ARGS=\"--name m1\"\n");
    assert_eq!(result.after.args, ["--name", "m1"]);
    assert_eq!(result.change.unwrap().files.len(), 1);
}

#[test]
fn variable_used_twice_is_left_to_the_user() {
    let mut twice = by_environment(&["--debug", "--debug"], "DAEMON_ARGS=--debug\n");
    twice.files[0].text = "[Service]\nExecStart=/usr/bin/etcd $DAEMON_ARGS $DAEMON_ARGS\n".to_owned();
    let result = from_to(&twice, "3.4.23", "3.5.33");
    assert_eq!(result.change, None);
    assert!(reasons(&result)[0].contains("by a variable of the unit"), "{:?}", result.unfit);
}

#[test]
fn uneditable_environment_file_is_left_to_the_user() {
    let check = |text: &str, part: &str| {
        let result = from_to(&by_environment(&[], text), "3.4.23", "3.5.33");
        assert!(reasons(&result).iter().any(|why| why.contains(part)), "{text}: {:?}", result.unfit);
        assert_eq!((result.change, result.unfit[0].source.clone()), (None, OptionSource::Environment), "{text}");
    };
    check("ETCD_DEBUG=true\nETCD_NAME=\"m1\\\n2\"\n", "does not read in full");
    check("ETCD_DEBUG=true\nETCD_LOG_LEVEL=warn\n", "log-level is also set, to \"warn\"");
    let by_unit = facts(&[], &[("ETCD_DEBUG", "true")], Vec::new());
    assert!(reasons(&from_to(&by_unit, "3.4.23", "3.5.33"))[0].contains("does not read in full"));
    let both = by_environment(&["--log-level=warn"], "ETCD_DEBUG=true\n");
    assert_eq!(
        reasons(&from_to(&both, "3.4.23", "3.5.33")),
        ["its replacement log-level is already set as an argument"]
    );
}

#[test]
fn variables_of_a_unit_keep_their_lines_order_and_quotes() {
    let before = "[Unit]\nEnvironment=ETCD_DEBUG=1\n[Service]\n# ours\nEnvironment=ETCD_NAME=m1 \"ETCD_DEBUG=true\" \\\n  \
                  'ETCD_LOG_OUTPUT=stderr'\nEnvironment=ETCD_PROXY=off\nEnvironment=GOGC=50\nExecStart=/usr/bin/etcd\n";
    let set = [("ETCD_NAME", "m1"), ("ETCD_DEBUG", "true"), ("ETCD_LOG_OUTPUT", "stderr")];
    let result = from_to(&by_unit(&set, before), "3.4.23", "3.5.33");
    assert_eq!(reasons(&result), Vec::<&str>::new());
    let after = before.replace("\"ETCD_DEBUG=true\"", "ETCD_LOG_LEVEL=debug").replace("LOG_OUTPUT", "LOG_OUTPUTS");
    assert_eq!(text(&result, SettingsKind::Unit), after);
    assert_eq!(result.after.option("log-level").unwrap().value, "debug");

    // Removing the last variable of a line removes the line, because an empty directive would reset the earlier ones.
    let set = [("ETCD_NAME", "m1"), ("ETCD_PROXY", "off"), ("ETCD_ENABLE_V2", "false")];
    let before = "[Service]\nEnvironment=ETCD_NAME=m1 ETCD_ENABLE_V2=false\nEnvironment=ETCD_PROXY=off\nExecStart=/usr/bin/etcd\n";
    let result = from_to(&by_unit(&set, before), "3.5.33", "3.6.14");
    assert_eq!(reasons(&result), Vec::<&str>::new());
    assert_eq!(text(&result, SettingsKind::Unit), "[Service]\nEnvironment=ETCD_NAME=m1\nExecStart=/usr/bin/etcd\n");
}

#[test]
fn arguments_from_a_unit_variable_are_edited_in_the_unit() {
    let before = "[Service]\nEnvironment=\"OPTS=--name m1 --debug\"\nExecStart=/usr/bin/etcd $OPTS\n";
    let result = from_to(&unit(&["--name", "m1", "--debug"], before), "3.4.23", "3.5.33");
    assert_eq!(reasons(&result), Vec::<&str>::new());
    assert_eq!(text(&result, SettingsKind::Unit), before.replace("--debug", "--log-level=debug"));
    assert_eq!(result.after.args, ["--name", "m1", "--log-level=debug"]);
}

#[test]
fn uneditable_unit_variables_are_left_to_the_user() {
    let check = |path: &str, text: &str, part: &str| {
        let facts = facts(&[], &[("ETCD_DEBUG", "true")], vec![file(path, SettingsKind::Unit, text)]);
        let result = from_to(&facts, "3.4.23", "3.5.33");
        assert!(reasons(&result)[0].contains(part), "{text}: {:?}", result.unfit);
        assert_eq!(result.change, None, "{text}");
    };
    let unit = "/etc/systemd/system/etcd.service";
    check("/lib/systemd/system/etcd@.service", "[Service]\nEnvironment=ETCD_DEBUG=true\n", "belongs to a package");
    check("/lib/systemd/system/etcd.service", "[Service]\nEnvironment=ETCD_DEBUG=%i\n", "specifiers");
    check(
        "/lib/systemd/system/etcd.service",
        "[Service]\nEnvironment=ETCD_DEBUG=true LOGIN=root:hunter2\n",
        "may be a secret",
    );
    check(unit, "[Service]\nEnvironment=ETCD_DEBUG=%i\n", "specifiers");
    // The variable is reset or has another value here, so a file that was not read must set it.
    check(unit, "[Service]\nEnvironment=ETCD_DEBUG=true\nEnvironment=\n", "does not read in full");
    check(unit, "[Service]\nEnvironment=ETCD_DEBUG=false\n", "does not read in full");
    // The second-to-last line is a comment. Without the last line, the following text would become part of the
    // directive.
    let text =
        "[Service]\nEnvironment=GOGC=50 \\\n# ours\n  ETCD_ENABLE_V2=false\n[Install]\nWantedBy=multi-user.target\n";
    let result = from_to(&by_unit(&[("ETCD_ENABLE_V2", "false")], text), "3.5.33", "3.6.14");
    assert_eq!(reasons(&result), ["its Environment uses a syntax that quorate does not edit"]);
    assert_eq!(result.change, None);
}

#[test]
fn editing_a_unit_preserves_everything_but_the_changed_arguments() {
    let args = [
        "--name",
        "h1",
        "--enable-v2=true",
        "--listen-client-urls=http://0.0.0.0:2379",
        "--proxy",
        "off",
        "--experimental-corrupt-check-time=5m",
        "--logger=zap",
    ];
    let result = from_to(&unit(&args, UNIT), "3.5.33", "3.6.14");
    assert_eq!(reasons(&result), Vec::<&str>::new());
    assert_eq!(
        text(&result, SettingsKind::Unit),
        UNIT.replace("  --enable-v2=true \\\n", "").replace(" --proxy off", "")
    );
    assert_eq!(
        result.after.args,
        [
            "--name",
            "h1",
            "--listen-client-urls=http://0.0.0.0:2379",
            "--experimental-corrupt-check-time=5m",
            "--logger=zap"
        ]
    );
    let result = from_to(
        &unit(&args[3..4], "[Service]\nExecStart=/e \"--listen-client-urls=http://0.0.0.0:2379\"\n"),
        "3.5.33",
        "3.6.14",
    );
    assert_eq!(result.change, None);
    let renamed = from_to(
        &unit(
            &["--experimental-corrupt-check-time=5m"],
            "[Service]\nExecStart=/e \"--experimental-corrupt-check-time=5m\"",
        ),
        "3.6.14",
        "3.7.1",
    );
    assert_eq!(text(&renamed, SettingsKind::Unit), "[Service]\nExecStart=/e \"--corrupt-check-time=5m\"");
}

#[test]
fn removing_the_last_word_removes_its_line() {
    let result = from_to(
        &unit(&["--name=m1", "--enable-v2"], "[Service]\nExecStart=/e --name=m1 \\\n   --enable-v2\nRestart=always\n"),
        "3.5.33",
        "3.6.14",
    );
    assert_eq!(text(&result, SettingsKind::Unit), "[Service]\nExecStart=/e --name=m1\nRestart=always\n");
}

#[test]
fn the_effective_drop_in_is_edited() {
    let unit_file =
        file("/lib/systemd/system/etcd.service", SettingsKind::Unit, "[Service]\nExecStart=/usr/bin/etcd --debug\n");
    let drop_in = file(
        "/etc/systemd/system/etcd.service.d/x.conf",
        SettingsKind::Unit,
        "[Service]\nExecStart=\nExecStart=/usr/bin/etcd --debug\n",
    );
    let result = from_to(&facts(&["--debug"], &[], vec![unit_file.clone(), drop_in]), "3.4.23", "3.5.33");
    assert_eq!(result.after.files[0], unit_file);
    assert_eq!(result.after.files[1].text, "[Service]\nExecStart=\nExecStart=/usr/bin/etcd --log-level=debug\n");
}

#[test]
fn packaged_unit_gets_a_drop_in() {
    let path = "/usr/lib/systemd/system/etcd.service";
    let whole = "[Service]\nType=notify\nExecStart=-/usr/bin/etcd --name=%H \\\n  --debug ${MORE}\n";
    let unit = file(path, SettingsKind::Unit, whole);
    let args = ["--name=h1", "--debug", "--logger=zap"];
    let result = from_to(&facts(&args, &[], vec![unit.clone()]), "3.4.23", "3.5.33");
    assert_eq!(reasons(&result), Vec::<&str>::new());
    let [before, ours] = result.after.files.as_slice() else { panic!("{:?}", result.after.files) };
    assert_eq!(*before, unit);
    assert_eq!(ours.path, "/etc/systemd/system/etcd.service.d/zz-quorate.conf");
    let command = "[Service]\nExecStart=\nExecStart=-/usr/bin/etcd --name=%H --log-level=debug ${MORE}\n";
    assert!(ours.text.ends_with(command), "{}", ours.text);
    let change = result.change.unwrap();
    assert_eq!((change.files[0].kind, change.files[0].before), (SettingsKind::DropIn, Sha256::of(b"")));
    assert_eq!(change.files[0].reversed().apply(&ours.text).as_deref(), Some(""));
    // From then on, it is a drop-in like any other.
    let after = MemberFacts { options: Vec::new(), ..result.after.clone() };
    let next = from_to(&MemberFacts { args: vec!["--log-level=debug".to_owned()], ..after }, "3.5.33", "3.6.14");
    assert_eq!(next.change, None);

    let refused = |path: &str, more: Vec<SettingsFile>| {
        let unit = file(path, SettingsKind::Unit, "[Service]\nExecStart=/usr/bin/etcd --debug\n");
        let files = std::iter::once(unit).chain(more).collect();
        let result = from_to(&facts(&["--debug"], &[], files), "3.4.23", "3.5.33");
        assert_eq!(result.change, None);
        assert!(reasons(&result)[0].contains("belongs to a package"), "{:?}", result.unfit);
    };
    refused("/usr/lib/systemd/system/etcd@.service", Vec::new());
    let existing =
        file("/etc/systemd/system/etcd.service.d/zz-quorate.conf", SettingsKind::Unit, "[Service]\nNice=1\n");
    refused(path, vec![existing]);
}

#[test]
fn uneditable_command_is_left_to_the_user() {
    let check = |line: &str, part: &str| {
        let set = unit(&["--debug", "--ca-file=/x"], &format!("[Service]\nExecStart={line}\n"));
        let result = from_to(&set, "3.3.27", "3.5.33");
        assert!(reasons(&result).iter().any(|why| why.contains(part)), "{line}: {:?}", result.unfit);
        assert_eq!(result.change, None, "{line}");
    };
    check("/usr/bin/etcd $OPTIONS", "set by a variable");
    check("/usr/bin/etcd --debug --ca-file $CA", "the variable $CA");
    check("@/usr/bin/etcd etcd --debug --ca-file=/x", "overrides the program name");
    check("/usr/bin/etcd --debug --ca-file=/x ; /bin/true", "several commands");
    check("/usr/bin/etcd --debug --ca-file=/%i", "with a specifier");
    let nothing = facts(&["--debug"], &[], Vec::new());
    assert!(reasons(&from_to(&nothing, "3.4.23", "3.5.33"))[0].contains("is unknown"));
}
