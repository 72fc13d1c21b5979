//! Tests rewriting systemd units, their variables and their environment files.

use super::*;

#[test]
fn a_word_with_quotes_in_it_is_renamed() {
    let args = ["--name=m1", "--experimental-warning-apply-duration=200ms"];
    let text_of = |value: &str| format!("[Service]\nExecStart=/usr/bin/etcd --name=m1 --{value}\n");
    let before = text_of("experimental-warning-apply-duration=\"200ms\"");
    let done = from_to(&unit(&args, &before), "3.6.14", "3.7.1");
    assert_eq!(why(&done), Vec::<&str>::new());
    assert_eq!(text(&done, SettingsKind::Unit), text_of("warning-apply-duration=\"200ms\""));
}

#[test]
fn an_environment_file_keeps_its_comments_order_and_quotes() {
    let before = "# ours\nETCD_NAME='m 1'\n\nETCD_DEBUG=true\n  ETCD_LOG_OUTPUT=\"stderr\"\nGOGC=50\n";
    let done = from_to(&by_environment(&[], before), "3.4.23", "3.5.33");
    assert_eq!(why(&done), Vec::<&str>::new());
    assert_eq!(
        text(&done, SettingsKind::Environment),
        "# ours\nETCD_NAME='m 1'\n\nETCD_LOG_LEVEL=debug\n  ETCD_LOG_OUTPUTS=\"stderr\"\nGOGC=50\n"
    );
    assert_eq!(absent(&done.after.options, &version("3.5.33")), Vec::<String>::new());
    let gates = "ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true\nETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT=1\n";
    let done = from_to(&by_environment(&[], gates), "3.6.14", "3.7.1");
    assert_eq!(
        text(&done, SettingsKind::Environment),
        "ETCD_FEATURE_GATES=\"InitialCorruptCheck=true,LeaseCheckpoint=true\"\n".replace('"', "")
    );
}

/// The unit of the RHEL 7 package, and a common handwritten variant.
#[test]
fn an_argument_that_is_made_of_its_own_variable_goes_and_the_variable_stays() {
    let env = "ETCD_NAME=m1\nETCD_DATA_DIR=/var/lib/etcd\nETCD_ENABLE_PPROF=true\n";
    let args = ["--name=m1", "--data-dir", "/var/lib/etcd"];
    let by_unit = |start: &str, path: &str| {
        let mut member = by_environment(&args, env);
        member.files[0] = file(path, SettingsKind::Unit, &format!("[Service]\nExecStart={start}\nRestart=always\n"));
        from_to(&member, "3.3.27", "3.4.23")
    };
    let shell =
        r#"/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\"${ETCD_NAME}\" --data-dir=\"${ETCD_DATA_DIR}\"""#;
    let done = by_unit(shell, "/usr/lib/systemd/system/etcd.service");
    let [change] = &done.change.as_ref().unwrap().files[..] else { panic!("{:?}", done.change) };
    assert_eq!(
        (change.path.as_str(), change.kind),
        ("/etc/systemd/system/etcd.service.d/zz-quorate.conf", SettingsKind::DropIn)
    );
    assert_eq!(change.hunks[0].new.last().unwrap(), r#"ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd""#);
    assert_eq!((why(&done), done.after.args.len()), (vec![], 0));
    assert!(done.after.options.iter().all(|option| option.effective && option.source == OptionSource::Environment));
    let lines = "/usr/bin/etcd \\\n  --name ${ETCD_NAME} \\\n  --data-dir=\"${ETCD_DATA_DIR}\"";
    let done = by_unit(lines, "/etc/systemd/system/etcd.service");
    assert_eq!(text(&done, SettingsKind::Unit), "[Service]\nExecStart=/usr/bin/etcd\nRestart=always\n");
    // The argument contains more than the variable, or is built by a script that quorate does not read.
    for start in ["/usr/bin/etcd --name=${ETCD_NAME} --data-dir=${ETCD_DATA_DIR}/.", "/usr/local/bin/start-etcd"] {
        let done = by_unit(start, "/etc/systemd/system/etcd.service");
        assert!(
            why(&done).contains(&"the unit's command builds an argument from ETCD_DATA_DIR"),
            "{start}: {:?}",
            done.unfit
        );
        assert_eq!(text(&done, SettingsKind::Environment), env);
    }
}

#[test]
fn a_text_for_a_shell_that_is_odd_is_no_trouble() {
    for text in ["\"", "'", "\"é", "\"\"", "\"a\u{a0}\u{3000}b --name=${ETCD_NAME}\"", "exec"] {
        let mut member = by_environment(&["--name=m1"], "ETCD_NAME=m1\n");
        member.files[0].text = format!("[Service]\nExecStart=/bin/bash -c {text}\n");
        let done = from_to(&member, "3.3.27", "3.4.23");
        assert_eq!((done.change, done.unfit.len()), (None, 1), "{text}");
    }
}

#[test]
fn no_argument_is_added_to_a_shell_that_does_more_than_start_etcd() {
    let start = r#"/bin/bash -c "sleep 1; exec /usr/bin/etcd --name=m1""#;
    let member = unit(&["--name=m1"], &format!("[Service]\nExecStart={start}\n"));
    let declared = [("snapshot-count".to_owned(), "5000".to_owned())].into();
    let wanted = Wanted { declared, ..Wanted::default() };
    let done = rewrite(&member, (Some(&version("3.4.23")), &version("3.4.45")), &wanted, &KNOWLEDGE);
    assert_eq!((done.change.clone(), why(&done)), (None, vec!["the unit starts etcd through bash"]));
}

#[test]
fn words_that_a_variable_puts_on_the_command_line_change_in_its_file() {
    let before = "DAEMON_ARGS=\"--name m1 --enable-v2 --proxy off\"\n";
    let done = from_to(&by_environment(&["--name", "m1", "--enable-v2", "--proxy", "off"], before), "3.5.33", "3.6.14");
    assert_eq!(why(&done), Vec::<&str>::new());
    assert_eq!(text(&done, SettingsKind::Environment), "DAEMON_ARGS=\"--name m1\"\n");
    assert_eq!(done.after.args, ["--name", "m1"]);
    assert_eq!(done.change.unwrap().files.len(), 1);
}

#[test]
fn a_variable_that_is_there_twice_is_left_to_a_person() {
    let mut twice = by_environment(&["--debug", "--debug"], "DAEMON_ARGS=--debug\n");
    twice.files[0].text = "[Service]\nExecStart=/usr/bin/etcd $DAEMON_ARGS $DAEMON_ARGS\n".to_owned();
    let done = from_to(&twice, "3.4.23", "3.5.33");
    assert_eq!(done.change, None);
    assert!(why(&done)[0].contains("by a variable of the unit"), "{:?}", done.unfit);
}

#[test]
fn what_an_environment_file_does_not_show_is_left_to_a_person() {
    let by = |text: &str, part: &str| {
        let done = from_to(&by_environment(&[], text), "3.4.23", "3.5.33");
        assert!(why(&done).iter().any(|why| why.contains(part)), "{text}: {:?}", done.unfit);
        assert_eq!((done.change, done.unfit[0].source.clone()), (None, OptionSource::Environment), "{text}");
    };
    by("ETCD_DEBUG=true\nETCD_NAME=\"m1\\\n2\"\n", "does not read in full");
    by("ETCD_DEBUG=true\nETCD_LOG_LEVEL=warn\n", "log-level is also set, to \"warn\"");
    let by_unit = facts(&[], &[("ETCD_DEBUG", "true")], Vec::new());
    assert!(why(&from_to(&by_unit, "3.4.23", "3.5.33"))[0].contains("does not read in full"));
    let both = by_environment(&["--log-level=warn"], "ETCD_DEBUG=true\n");
    assert_eq!(why(&from_to(&both, "3.4.23", "3.5.33")), ["its replacement log-level is already set as an argument"]);
}

#[test]
fn variables_of_a_unit_keep_their_lines_order_and_quotes() {
    let before = "[Unit]\nEnvironment=ETCD_DEBUG=1\n[Service]\n# ours\nEnvironment=ETCD_NAME=m1 \"ETCD_DEBUG=true\" \\\n  \
                  'ETCD_LOG_OUTPUT=stderr'\nEnvironment=ETCD_PROXY=off\nEnvironment=GOGC=50\nExecStart=/usr/bin/etcd\n";
    let set = [("ETCD_NAME", "m1"), ("ETCD_DEBUG", "true"), ("ETCD_LOG_OUTPUT", "stderr")];
    let done = from_to(&by_unit(&set, before), "3.4.23", "3.5.33");
    assert_eq!(why(&done), Vec::<&str>::new());
    let after = before.replace("\"ETCD_DEBUG=true\"", "ETCD_LOG_LEVEL=debug").replace("LOG_OUTPUT", "LOG_OUTPUTS");
    assert_eq!(text(&done, SettingsKind::Unit), after);
    assert_eq!(done.after.option("log-level").unwrap().value, "debug");

    // Removing the last variable of a line removes the line, because an empty directive would reset the earlier ones.
    let set = [("ETCD_NAME", "m1"), ("ETCD_PROXY", "off"), ("ETCD_ENABLE_V2", "false")];
    let before = "[Service]\nEnvironment=ETCD_NAME=m1 ETCD_ENABLE_V2=false\nEnvironment=ETCD_PROXY=off\nExecStart=/usr/bin/etcd\n";
    let done = from_to(&by_unit(&set, before), "3.5.33", "3.6.14");
    assert_eq!(why(&done), Vec::<&str>::new());
    assert_eq!(text(&done, SettingsKind::Unit), "[Service]\nEnvironment=ETCD_NAME=m1\nExecStart=/usr/bin/etcd\n");
}

#[test]
fn words_that_a_variable_of_the_unit_puts_on_the_command_line_change_there() {
    let before = "[Service]\nEnvironment=\"OPTS=--name m1 --debug\"\nExecStart=/usr/bin/etcd $OPTS\n";
    let done = from_to(&unit(&["--name", "m1", "--debug"], before), "3.4.23", "3.5.33");
    assert_eq!(why(&done), Vec::<&str>::new());
    assert_eq!(text(&done, SettingsKind::Unit), before.replace("--debug", "--log-level=debug"));
    assert_eq!(done.after.args, ["--name", "m1", "--log-level=debug"]);
}

#[test]
fn variables_of_a_unit_that_are_not_edited_are_left_to_a_person() {
    let by = |path: &str, text: &str, part: &str| {
        let facts = facts(&[], &[("ETCD_DEBUG", "true")], vec![file(path, SettingsKind::Unit, text)]);
        let done = from_to(&facts, "3.4.23", "3.5.33");
        assert!(why(&done)[0].contains(part), "{text}: {:?}", done.unfit);
        assert_eq!(done.change, None, "{text}");
    };
    let unit = "/etc/systemd/system/etcd.service";
    by("/lib/systemd/system/etcd@.service", "[Service]\nEnvironment=ETCD_DEBUG=true\n", "belongs to a package");
    by("/lib/systemd/system/etcd.service", "[Service]\nEnvironment=ETCD_DEBUG=%i\n", "specifiers");
    by(unit, "[Service]\nEnvironment=ETCD_DEBUG=%i\n", "specifiers");
    // The variable is reset or has another value here, so a file that was not read must set it.
    by(unit, "[Service]\nEnvironment=ETCD_DEBUG=true\nEnvironment=\n", "does not read in full");
    by(unit, "[Service]\nEnvironment=ETCD_DEBUG=false\n", "does not read in full");
    // The second-to-last line is a comment. Without the last line, the following text would become part of the
    // directive.
    let text =
        "[Service]\nEnvironment=GOGC=50 \\\n# ours\n  ETCD_ENABLE_V2=false\n[Install]\nWantedBy=multi-user.target\n";
    let done = from_to(&by_unit(&[("ETCD_ENABLE_V2", "false")], text), "3.5.33", "3.6.14");
    assert_eq!(why(&done), ["its Environment uses a syntax that quorate does not edit"]);
    assert_eq!(done.change, None);
}

#[test]
fn a_unit_keeps_all_but_the_words_that_change() {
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
    let done = from_to(&unit(&args, UNIT), "3.5.33", "3.6.14");
    assert_eq!(why(&done), Vec::<&str>::new());
    assert_eq!(
        text(&done, SettingsKind::Unit),
        UNIT.replace("  --enable-v2=true \\\n", "").replace(" --proxy off", "")
    );
    assert_eq!(
        done.after.args,
        [
            "--name",
            "h1",
            "--listen-client-urls=http://0.0.0.0:2379",
            "--experimental-corrupt-check-time=5m",
            "--logger=zap"
        ]
    );
    let done = from_to(
        &unit(&args[3..4], "[Service]\nExecStart=/e \"--listen-client-urls=http://0.0.0.0:2379\"\n"),
        "3.5.33",
        "3.6.14",
    );
    assert_eq!(done.change, None);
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
fn the_last_word_of_a_command_takes_its_line_along() {
    let done = from_to(
        &unit(&["--name=m1", "--enable-v2"], "[Service]\nExecStart=/e --name=m1 \\\n   --enable-v2\nRestart=always\n"),
        "3.5.33",
        "3.6.14",
    );
    assert_eq!(text(&done, SettingsKind::Unit), "[Service]\nExecStart=/e --name=m1\nRestart=always\n");
}

#[test]
fn the_drop_in_that_counts_is_the_one_that_changes() {
    let unit_file =
        file("/lib/systemd/system/etcd.service", SettingsKind::Unit, "[Service]\nExecStart=/usr/bin/etcd --debug\n");
    let drop_in = file(
        "/etc/systemd/system/etcd.service.d/x.conf",
        SettingsKind::Unit,
        "[Service]\nExecStart=\nExecStart=/usr/bin/etcd --debug\n",
    );
    let done = from_to(&facts(&["--debug"], &[], vec![unit_file.clone(), drop_in]), "3.4.23", "3.5.33");
    assert_eq!(done.after.files[0], unit_file);
    assert_eq!(done.after.files[1].text, "[Service]\nExecStart=\nExecStart=/usr/bin/etcd --log-level=debug\n");
}

#[test]
fn a_unit_of_a_package_gets_a_drop_in() {
    let path = "/usr/lib/systemd/system/etcd.service";
    let whole = "[Service]\nType=notify\nExecStart=-/usr/bin/etcd --name=%H \\\n  --debug ${MORE}\n";
    let unit = file(path, SettingsKind::Unit, whole);
    let args = ["--name=h1", "--debug", "--logger=zap"];
    let done = from_to(&facts(&args, &[], vec![unit.clone()]), "3.4.23", "3.5.33");
    assert_eq!(why(&done), Vec::<&str>::new());
    let [before, ours] = done.after.files.as_slice() else { panic!("{:?}", done.after.files) };
    assert_eq!(*before, unit);
    assert_eq!(ours.path, "/etc/systemd/system/etcd.service.d/zz-quorate.conf");
    let command = "[Service]\nExecStart=\nExecStart=-/usr/bin/etcd --name=%H --log-level=debug ${MORE}\n";
    assert!(ours.text.ends_with(command), "{}", ours.text);
    let change = done.change.unwrap();
    assert_eq!((change.files[0].kind, change.files[0].before), (SettingsKind::DropIn, Sha256::of(b"")));
    assert_eq!(change.files[0].reversed().apply(&ours.text).as_deref(), Some(""));
    // From then on, it is a drop-in like any other.
    let after = MemberFacts { options: Vec::new(), ..done.after.clone() };
    let next = from_to(&MemberFacts { args: vec!["--log-level=debug".to_owned()], ..after }, "3.5.33", "3.6.14");
    assert_eq!(next.change, None);

    let refused = |path: &str, more: Vec<SettingsFile>| {
        let unit = file(path, SettingsKind::Unit, "[Service]\nExecStart=/usr/bin/etcd --debug\n");
        let files = std::iter::once(unit).chain(more).collect();
        let done = from_to(&facts(&["--debug"], &[], files), "3.4.23", "3.5.33");
        assert_eq!(done.change, None);
        assert!(why(&done)[0].contains("belongs to a package"), "{:?}", done.unfit);
    };
    refused("/usr/lib/systemd/system/etcd@.service", Vec::new());
    let there = file("/etc/systemd/system/etcd.service.d/zz-quorate.conf", SettingsKind::Unit, "[Service]\nNice=1\n");
    refused(path, vec![there]);
}

#[test]
fn what_a_unit_does_not_show_is_left_to_a_person() {
    let by = |line: &str, part: &str| {
        let set = unit(&["--debug", "--ca-file=/x"], &format!("[Service]\nExecStart={line}\n"));
        let done = from_to(&set, "3.3.27", "3.5.33");
        assert!(why(&done).iter().any(|why| why.contains(part)), "{line}: {:?}", done.unfit);
        assert_eq!(done.change, None, "{line}");
    };
    by("/usr/bin/etcd $OPTIONS", "set by a variable");
    by("/usr/bin/etcd --debug --ca-file $CA", "the variable $CA");
    by("@/usr/bin/etcd etcd --debug --ca-file=/x", "another name");
    by("/usr/bin/etcd --debug --ca-file=/x ; /bin/true", "several commands");
    by("/usr/bin/etcd --debug --ca-file=/%i", "with a specifier");
    let nothing = facts(&["--debug"], &[], Vec::new());
    assert!(why(&from_to(&nothing, "3.4.23", "3.5.33"))[0].contains("is unknown"));
}
