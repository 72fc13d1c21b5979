//! Tests that edited files have exactly the intended options, and that nothing else in them changes.

mod config_file;
mod containers;
mod layouts;
mod real;
mod units;

use std::sync::LazyLock;

use proptest::prelude::*;

use crate::facts::inventory::{MemberFacts, OptionFact, OptionSource};
use crate::facts::settings::{SettingsFile, SettingsKind};
use crate::formats::config_file as yaml;
use crate::formats::options::Sources;
use crate::knowledge::{FlagState, Knowledge};
use crate::settings::{RequiredOptions, Rewrite, live, rewrite};
use crate::testing::member_facts;
use crate::units::{Sha256, Version};

static KNOWLEDGE: LazyLock<Knowledge> = LazyLock::new(|| Knowledge::embedded().unwrap());

fn version(text: &str) -> Version {
    text.parse().unwrap()
}

fn file(path: &str, kind: SettingsKind, text: &str) -> SettingsFile {
    SettingsFile { path: path.to_owned(), kind, text: text.to_owned() }
}

/// Returns the facts that `observe` would derive from these files and arguments.
fn facts(args: &[&str], environment: &[(&str, &str)], files: Vec<SettingsFile>) -> MemberFacts {
    let sources = Sources {
        args: args.iter().map(|&arg| arg.to_owned()).collect(),
        environment: environment.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect(),
    };
    let config = files.iter().find(|file| file.kind == SettingsKind::ConfigFile);
    let entries = config.map(|file| yaml::parse(&file.text).unwrap());
    MemberFacts {
        container: None,
        options: sources.options(entries.map(|entries| yaml::options(&entries, None, &KNOWLEDGE)), &KNOWLEDGE),
        config_file: config.map(|file| file.path.clone()),
        args: sources.args,
        files,
        ..member_facts(1, "3.4.23")
    }
}

fn process(text: &str) -> MemberFacts {
    let args: Vec<&str> = text.lines().collect();
    facts(&args, &[], vec![file("/srv/m1/args", SettingsKind::Arguments, text)])
}

fn config(text: &str) -> MemberFacts {
    let args = ["--config-file=/etc/etcd.yml"];
    let arguments = file("/srv/m1/args", SettingsKind::Arguments, "--config-file=/etc/etcd.yml\n");
    facts(&args, &[], vec![arguments, file("/etc/etcd.yml", SettingsKind::ConfigFile, text)])
}

fn unit(args: &[&str], text: &str) -> MemberFacts {
    facts(args, &[], vec![file("/etc/systemd/system/etcd.service", SettingsKind::Unit, text)])
}

fn from_to(facts: &MemberFacts, runs: &str, to: &str) -> Rewrite {
    rewrite(facts, (Some(&version(runs)), &version(to)), &RequiredOptions::default(), &KNOWLEDGE)
}

/// Returns the rewritten text of the only file of this kind.
fn text(rewrite: &Rewrite, kind: SettingsKind) -> &str {
    &rewrite.after.files.iter().find(|file| file.kind == kind).unwrap().text
}

fn reasons(rewrite: &Rewrite) -> Vec<&str> {
    rewrite.unfit.iter().map(|unfit| unfit.why.as_str()).collect()
}

#[test]
fn a_renamed_option_keeps_its_value_and_its_form() {
    let before = "--name=m1\n--experimental-corrupt-check-time=5m\n-experimental-memory-mlock\n--experimental-downgrade-check-time\n7s\n";
    let result = from_to(&process(before), "3.6.14", "3.7.1");
    assert_eq!(
        text(&result, SettingsKind::Arguments),
        "--name=m1\n--corrupt-check-time=5m\n-memory-mlock\n--downgrade-check-time\n7s\n"
    );
    assert_eq!(result.unfit, []);
    assert_eq!(
        result.change.unwrap().args,
        ["--name=m1", "--corrupt-check-time=5m", "-memory-mlock", "--downgrade-check-time", "7s"]
    );
}

#[test]
fn options_that_became_gates_become_one_option() {
    let before = "--experimental-initial-corrupt-check\n--name=m1\n--experimental-enable-lease-checkpoint=false\n";
    let result = from_to(&process(before), "3.6.14", "3.7.1");
    assert_eq!(
        text(&result, SettingsKind::Arguments),
        "--feature-gates=InitialCorruptCheck=true,LeaseCheckpoint=false\n--name=m1\n"
    );
    let beside = "--experimental-initial-corrupt-check=true\n--feature-gates=CompactHashCheck=true\n";
    let result = from_to(&process(beside), "3.6.14", "3.7.1");
    assert_eq!(
        text(&result, SettingsKind::Arguments),
        "--feature-gates=CompactHashCheck=true,InitialCorruptCheck=true\n"
    );
}

#[test]
fn removed_option_takes_its_value_with_it() {
    let result =
        from_to(&process("--enable-v2\n--proxy\noff\n--proxy-read-timeout=0\n--name=m1\n"), "3.5.33", "3.6.14");
    assert_eq!(text(&result, SettingsKind::Arguments), "--name=m1\n");
}

#[test]
fn replacement_depends_on_the_value() {
    let result =
        from_to(&process("--debug\n--log-package-levels=etcdserver=DEBUG\n--log-output=stdout\n"), "3.4.23", "3.5.33");
    assert_eq!(text(&result, SettingsKind::Arguments), "--log-level=debug\n--log-outputs=stdout\n");
    let result = from_to(&process("--debug=false\n--name=m1\n"), "3.4.23", "3.5.33");
    assert_eq!(text(&result, SettingsKind::Arguments), "--name=m1\n");
}

#[test]
fn ca_file_replacement_still_requires_client_certificates() {
    let result = from_to(&process("--ca-file=/ca.crt\n--peer-ca-file\n/p.crt\n"), "3.3.27", "3.4.23");
    assert_eq!(
        text(&result, SettingsKind::Arguments),
        "--trusted-ca-file=/ca.crt\n--client-cert-auth=true\n--peer-trusted-ca-file=/p.crt\n--peer-client-cert-auth=true\n"
    );
}

#[test]
fn conflicting_options_are_left_to_the_user() {
    let result = from_to(&process("--debug\n--log-level=warn\n"), "3.4.23", "3.5.33");
    assert_eq!(reasons(&result), ["log-level is also set, to \"warn\""]);
    assert_eq!(result.change, None);
    let result = from_to(
        &process("--experimental-initial-corrupt-check\n--feature-gates=InitialCorruptCheck=false\n"),
        "3.6.14",
        "3.7.1",
    );
    assert_eq!(reasons(&result), ["feature-gates already sets InitialCorruptCheck=false"]);
    let in_both = facts(
        &["--debug"],
        &[("ETCD_LOG_LEVEL", "info")],
        vec![file("/srv/m1/args", SettingsKind::Arguments, "--debug\n")],
    );
    assert_eq!(
        reasons(&from_to(&in_both, "3.4.23", "3.5.33")),
        ["its replacement log-level is already set in the environment"]
    );
}

/// A unit that takes its options from an environment file, as Debian's does.
fn by_environment(args: &[&str], text: &str) -> MemberFacts {
    let all = crate::formats::systemd::merged([crate::formats::environment_file::variables(text)]);
    let environment: Vec<(&str, &str)> = all
        .iter()
        .filter(|(name, _)| name.starts_with("ETCD_"))
        .map(|(name, value)| (name.as_str(), value.as_str()))
        .collect();
    let unit = "[Service]\nEnvironmentFile=-/etc/default/etcd\nExecStart=/usr/bin/etcd $DAEMON_ARGS\n";
    let unit = file("/lib/systemd/system/etcd.service", SettingsKind::Unit, unit);
    facts(args, &environment, vec![unit, file("/etc/default/etcd", SettingsKind::Environment, text)])
}

#[test]
fn declared_gates_are_merged_with_replacement_gates() {
    let declared: std::collections::BTreeMap<String, String> =
        [("feature-gates".to_owned(), "LeaseCheckpoint=true".to_owned())].into();
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let to = |text: &str, from: &str| {
        rewrite(&process(text), (Some(&version(from)), &version("3.7.1")), &wanted, &KNOWLEDGE)
    };
    let result = to("--name=m1\n--experimental-initial-corrupt-check=true\n", "3.6.14");
    let after = "--name=m1\n--feature-gates=LeaseCheckpoint=true,InitialCorruptCheck=true\n";
    assert_eq!(text(&result, SettingsKind::Arguments), after);
    // A second rewrite changes nothing.
    assert_eq!(to(after, "3.7.1").change, None);
    let result = to("--name=m1\n--feature-gates=InitialCorruptCheck=true\n", "3.7.1");
    assert_eq!(
        text(&result, SettingsKind::Arguments),
        "--name=m1\n--feature-gates=InitialCorruptCheck=true,LeaseCheckpoint=true\n"
    );
}

#[test]
fn option_declared_by_its_old_name_matches_its_replacement() {
    let declared = [("experimental-initial-corrupt-check".to_owned(), "true".to_owned())].into();
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let to = |text: &str, from: &str, to: &str| {
        rewrite(&process(text), (Some(&version(from)), &version(to)), &wanted, &KNOWLEDGE)
    };
    let gate = "--name=m1\n--feature-gates=InitialCorruptCheck=true\n";
    assert_eq!(to(gate, "3.7.1", "3.6.14").change, None);
    let off = gate.replace("true", "false");
    assert_eq!(text(&to(&off, "3.7.1", "3.6.14"), SettingsKind::Arguments), gate);
    let older = "--name=m1\n--experimental-initial-corrupt-check=true\n";
    assert_eq!(text(&to(gate, "3.6.14", "3.5.33"), SettingsKind::Arguments), older);
    assert_eq!(to(older, "3.6.14", "3.6.14").change, None);
    assert_eq!(live(&process(gate), "experimental-initial-corrupt-check", &KNOWLEDGE), Some("true"));
}

/// 3.4 knows both names, and exits if both are set.
#[test]
fn log_output_can_be_declared_by_either_name() {
    let to = |text: &str, declared: &str, to: &str| {
        let declared = [(declared.to_owned(), "stdout".to_owned())].into();
        let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
        rewrite(&process(text), (Some(&version("3.4.23")), &version(to)), &wanted, &KNOWLEDGE)
    };
    let newer = "--name=m1\n--log-outputs=stdout\n";
    assert_eq!(text(&to("--name=m1\n--log-output=stderr\n", "log-outputs", "3.4.23"), SettingsKind::Arguments), newer);
    assert_eq!(text(&to("--name=m1\n--log-outputs=stderr\n", "log-output", "3.4.23"), SettingsKind::Arguments), newer);
    assert_eq!(text(&to("--name=m1\n--log-output=stderr\n", "log-outputs", "3.5.33"), SettingsKind::Arguments), newer);
}

#[test]
fn required_option_is_set_in_the_effective_source() {
    let wanted =
        RequiredOptions { set: [("enable-v2".to_owned(), "true".to_owned())].into(), ..RequiredOptions::default() };
    let with =
        |facts: &MemberFacts| rewrite(facts, (Some(&version("3.3.27")), &version("3.4.23")), &wanted, &KNOWLEDGE);
    let result = with(&process("--name=m1\n--ca-file=/ca.crt\n"));
    let arguments = "--name=m1\n--trusted-ca-file=/ca.crt\n--client-cert-auth=true\n--enable-v2=true\n";
    assert_eq!(text(&result, SettingsKind::Arguments), arguments);
    let result = with(&config("name: m1\nlog-output: stderr"));
    assert_eq!(text(&result, SettingsKind::ConfigFile), "name: m1\nlog-output: [\"stderr\"]\nenable-v2: true\n");
    assert_eq!(result.after.option("enable-v2").unwrap().value, "true");
    let unit_text = "[Service]\nExecStart=/usr/bin/etcd \\\n  --name=m1 $MORE\n";
    let result = with(&unit(&["--name=m1"], unit_text));
    assert_eq!(text(&result, SettingsKind::Unit), unit_text.replace("etcd \\", "etcd --enable-v2=true \\"));
    assert_eq!(result.after.args, ["--enable-v2=true", "--name=m1"]);
    let packages = file("/lib/systemd/system/etcd.service", SettingsKind::Unit, "[Service]\nExecStart=/usr/bin/etcd\n");
    let result = with(&facts(&[], &[("ETCD_NAME", "m1")], vec![packages]));
    assert!(result.after.files[1].text.ends_with("\nExecStart=/usr/bin/etcd --enable-v2=true\n"), "{:?}", result.after);
    // An explicit value is kept.
    assert_eq!(with(&process("--enable-v2=false\n")).change, None);
}

#[test]
fn a_declared_option_gets_its_value_where_it_is_set() {
    let declared = [("snapshot-count", "5000"), ("log-level", "warn")];
    let declared = declared.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let with =
        |facts: &MemberFacts| rewrite(facts, (Some(&version("3.5.33")), &version("3.5.33")), &wanted, &KNOWLEDGE);
    let result = with(&process("--snapshot-count\n100\n--name=m1\n"));
    assert_eq!(text(&result, SettingsKind::Arguments), "--snapshot-count=5000\n--name=m1\n--log-level=warn\n");
    let result = with(&config("name: m1\nsnapshot-count: 100 # few\nlog-level: warn\n"));
    assert_eq!(text(&result, SettingsKind::ConfigFile), "name: m1\nsnapshot-count: 5000 # few\nlog-level: warn\n");
    let result = with(&config("snapshot-count: \"100\"   # \"few\"\nlog-level: 'debug' # it's loud\n"));
    let after = "snapshot-count: 5000   # \"few\"\nlog-level: \"warn\" # it's loud\n";
    assert_eq!(text(&result, SettingsKind::ConfigFile), after);
    let before = "# ours\nETCD_SNAPSHOT_COUNT=\"100\"\nETCD_LOG_LEVEL=warn\n";
    let by_variable = |text: &str| {
        let set = [("ETCD_SNAPSHOT_COUNT", "100"), ("ETCD_LOG_LEVEL", "warn")];
        let unit = "[Service]\nEnvironmentFile=/etc/default/etcd\nExecStart=/usr/bin/etcd\n";
        let unit = file("/lib/systemd/system/etcd.service", SettingsKind::Unit, unit);
        facts(&[], &set, vec![unit, file("/etc/default/etcd", SettingsKind::Environment, text)])
    };
    let result = with(&by_variable(before));
    assert_eq!(text(&result, SettingsKind::Environment), before.replace("\"100\"", "5000"));
    assert_eq!(result.after.option("snapshot-count").unwrap().value, "5000");
    // A second rewrite changes nothing.
    assert_eq!(with(&result.after).change, None);
    // The replacement of another option counts as that option.
    let newer =
        |facts: &MemberFacts| rewrite(facts, (Some(&version("3.4.45")), &version("3.5.33")), &wanted, &KNOWLEDGE);
    let result = newer(&process("--debug\n--snapshot-count=5000\n"));
    assert_eq!(text(&result, SettingsKind::Arguments), "--log-level=debug\n--snapshot-count=5000\n");
}

/// 3.4 exits if an option is set twice, even to the same value. In earlier versions, the argument overrides the
/// variable.
#[test]
fn option_set_twice_keeps_its_effective_source() {
    let text = "# ours\nETCD_NAME=m1\nETCD_SNAPSHOT_COUNT=\"5000\"\n";
    let member = by_environment(&["--snapshot-count=10000"], text);
    let rewrite = from_to(&member, "3.3.27", "3.4.23");
    assert_eq!(self::text(&rewrite, SettingsKind::Environment), "# ours\nETCD_NAME=m1\n");
    assert_eq!(reasons(&rewrite), [""; 0]);
    assert!(rewrite.after.options.iter().all(|option| option.value != "5000"));
    assert!(from_to(&member, "3.2.32", "3.3.27").change.is_none());
}

/// A member whose unit in /etc sets these variables itself.
fn by_unit(environment: &[(&str, &str)], text: &str) -> MemberFacts {
    facts(&[], environment, vec![file("/etc/systemd/system/etcd.service", SettingsKind::Unit, text)])
}

const UNIT: &str = "[Unit]\nDescription=etcd\n\n[Service]\nType=notify\nExecStart=-/usr/bin/etcd --name %H \\\n  --enable-v2=true \\\n  # why not\n  \
                    \"--listen-client-urls=http://0.0.0.0:2379\" --proxy off \\\n\t--experimental-corrupt-check-time=${EVERY} $MORE\n\n[Install]\nWantedBy=multi-user.target\n";

/// Returns each option that some version removes and that has a known replacement, with the versions before and after.
fn removed_options() -> Vec<(&'static str, Version, Version)> {
    let minors = KNOWLEDGE.minors();
    let pairs = minors.windows(2).filter_map(|pair| Some((KNOWLEDGE.latest(pair[0])?, KNOWLEDGE.latest(pair[1])?)));
    pairs
        .flat_map(|(from, to)| {
            KNOWLEDGE
                .flags()
                .iter()
                .filter(|flag| {
                    !matches!(flag.state(from), FlagState::Absent { .. })
                        && matches!(flag.state(to), FlagState::Absent { gone_after: Some(_), .. })
                        && flag.replacement.is_some()
                })
                .map(|flag| (flag.name.as_str(), from.clone(), to.clone()))
        })
        .collect()
}

fn absent(options: &[OptionFact], to: &Version) -> Vec<String> {
    let is_removed = |option: &&OptionFact| matches!(KNOWLEDGE.flag_state(&option.name, to), FlagState::Absent { .. });
    options.iter().filter(is_removed).map(|option| option.name.clone()).collect()
}

#[test]
fn every_removed_option_is_rewritten() {
    let removed = removed_options();
    assert!(removed.len() > 30, "{}", removed.len());
    for (name, from, to) in removed {
        for line in [format!("--name=m1\n--{name}=1\n"), format!("--{name}=true\n--name=m1\n")] {
            let result = from_to(&process(&line), &from.to_string(), &to.to_string());
            assert_eq!(result.unfit, [], "{name} {from} -> {to}");
            assert_eq!(absent(&result.after.options, &to), Vec::<String>::new());
            assert!(result.change.is_some());
        }
    }
}

prop_compose! {
    /// Options in any order, some of them removed in the newer version, each on one line of a config file or command
    /// line.
    fn some_options()(
        picked in proptest::collection::vec((0usize..64, "[a-z0-9]{1,4}", any::<bool>()), 1..7)
    ) -> (Version, Version, Vec<(String, String, bool)>) {
        let removed = removed_options();
        let (_, from, to) = removed[picked[0].0 % removed.len()].clone();
        let rung_options: Vec<&str> =
            removed.iter().filter(|(_, other, _)| *other == from).map(|(name, _, _)| *name).collect();
        let stay = ["name", "data-dir", "snapshot-count", "initial-cluster-token"];
        let mut options: Vec<(String, String, bool)> = Vec::new();
        for (number, value, form) in picked {
            let all: Vec<&str> = rung_options.iter().chain(&stay).copied().collect();
            let name = all[number % all.len()];
            if options.iter().all(|(other, _, _)| other != name) {
                let kind = KNOWLEDGE.flag(name).unwrap().kind;
                let value = if kind == crate::knowledge::FlagKind::Bool { form.to_string() } else { value };
                options.push((name.to_owned(), value, form));
            }
        }
        (from, to, options)
    }
}

proptest! {
    #[test]
    fn rewriting_is_idempotent((from, to, options) in some_options()) {
        let line = |(name, value, two): &(String, String, bool)| {
            let bool = KNOWLEDGE.flag(name).unwrap().kind == crate::knowledge::FlagKind::Bool;
            if *two && !bool { format!("--{name}\n{value}\n") } else { format!("--{name}={value}\n") }
        };
        let args: String = options.iter().map(line).collect();
        let key = |name: &str| KNOWLEDGE.flag(name).unwrap().config_key.clone().unwrap_or_else(|| name.to_owned());
        let entries = options.iter().filter(|(name, _, _)| !key(name).contains('.'));
        let yaml: String = entries.map(|(name, value, _)| format!("{}: \"{value}\" # {name}\n", key(name))).collect();
        let words = args.replace('\n', " ");
        let unit_text = format!("[Service]\nUser=etcd\nExecStart=/usr/bin/etcd {words}\nRestart=always\n");
        let as_unit: Vec<&str> = args.lines().collect();
        let variable = |name: &str| format!("ETCD_{}", name.replace('-', "_").to_uppercase());
        let variables: Vec<(String, &str)> = options.iter().map(|(name, value, _)| (variable(name), value.as_str())).collect();
        let variables: Vec<(&str, &str)> = variables.iter().map(|(name, value)| (name.as_str(), *value)).collect();
        let lines = variables.iter().zip(&options).map(|((name, value), (_, _, form))| match form {
            true => format!("Environment={name}={value}\n"),
            false => format!("Environment=GOGC=50 \"{name}={value}\" \\\n  GOMAXPROCS=2\n"),
        });
        let own = format!("[Service]\n{}ExecStart=/usr/bin/etcd\n", lines.collect::<String>());
        let all = [process(&args), config(&format!("# all\n{yaml}")), unit(&as_unit, &unit_text), by_unit(&variables, &own)];
        for before in all {
            let result = from_to(&before, &from.to_string(), &to.to_string());
            let left: Vec<String> = result.unfit.iter().map(|unfit| unfit.option.clone()).collect();
            for name in absent(&result.after.options, &to) {
                prop_assert!(left.contains(&name), "{} is still set: {:?}", name, result);
            }
            // The other options are preserved, in their order.
            let stays = |facts: &MemberFacts| -> Vec<(String, String)> {
                let others = facts.options.iter().filter(|option| options.iter().any(|(name, _, _)| *name == option.name));
                let known = others.filter(|option| !matches!(KNOWLEDGE.flag_state(&option.name, &to), FlagState::Absent { .. }));
                known.map(|option| (option.name.clone(), option.value.clone())).collect()
            };
            prop_assert_eq!(stays(&result.after), stays(&before));
            let again = from_to(&result.after, &from.to_string(), &to.to_string());
            prop_assert_eq!(&again.change, &None);
            if let Some(change) = &result.change {
                for (edit, old) in change.files.iter().map(|edit| (edit, before.files.iter().find(|file| file.path == edit.path).unwrap())) {
                    let new = &result.after.files.iter().find(|file| file.path == edit.path).unwrap().text;
                    let there = edit.apply(&old.text);
                    prop_assert_eq!(there.as_ref(), Some(new));
                    let back = edit.reversed().apply(new);
                    prop_assert_eq!(back.as_ref(), Some(&old.text));
                }
            }
        }
    }

    #[test]
    fn rewrite_never_panics(
        text in "(\\[Service\\]\n|ExecStart=|Environment=|ETCD_DEBUG=|/usr/bin/etcd|--debug|--enable-v2|=true|[ \t\n\\\\\"'$%;#@:-]|debug: |\\PC){0,40}"
    ) {
        for kind in [SettingsKind::Unit, SettingsKind::Arguments, SettingsKind::ConfigFile, SettingsKind::Environment] {
            let args = vec!["--debug".to_owned(), "--enable-v2=true".to_owned()];
            let environment = vec![("ETCD_DEBUG".to_owned(), "true".to_owned())];
            let set = MemberFacts {
                options: Sources { args: args.clone(), environment }.options(None, &KNOWLEDGE),
                args,
                files: vec![file("/etc/x", kind, &text)],
                ..member_facts(1, "3.4.23")
            };
            for to in ["3.5.33", "3.6.14"] {
                let result = from_to(&set, "3.4.23", to);
                for edit in result.change.iter().flat_map(|change| &change.files) {
                    prop_assert!(edit.apply(&text).is_some());
                }
            }
        }
    }
}

#[test]
fn declared_option_replaces_its_old_name() {
    let declared = [("feature-gates", "InitialCorruptCheck=true"), ("corrupt-check-time", "10m")];
    let declared = declared.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let to =
        |facts: &MemberFacts, to: &str| rewrite(facts, (Some(&version("3.5.33")), &version(to)), &wanted, &KNOWLEDGE);
    let old = "--name=m1\n--experimental-enable-lease-checkpoint=true\n--experimental-corrupt-check-time=5m\n";
    for release in ["3.6.14", "3.7.1"] {
        let result = to(&process(old), release);
        assert_eq!(result.unfit, Vec::new());
        let after = |name: &str| result.after.option(name).map(|option| option.value.clone());
        assert_eq!(after("corrupt-check-time").as_deref(), Some("10m"), "{release}");
        assert_eq!(after("experimental-corrupt-check-time"), None, "{release}");
    }
    // The declared gates are added, and the gate that replaces an option stays set.
    let text = to(&process(old), "3.7.1");
    assert!(
        text.after.option("feature-gates").unwrap().value.contains("LeaseCheckpoint=true"),
        "{:?}",
        text.after.args
    );
    assert!(
        text.after.option("feature-gates").unwrap().value.contains("InitialCorruptCheck=true"),
        "{:?}",
        text.after.args
    );
}

#[test]
fn declared_options_are_written_where_their_old_names_are() {
    let declared = [("feature-gates", "InitialCorruptCheck=true"), ("corrupt-check-time", "10m")];
    let declared = declared.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let wanted = RequiredOptions { declared, ..RequiredOptions::default() };
    let text =
        "ETCD_NAME=m3\nETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT=true\nETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=5m\n";
    let set = [
        ("ETCD_NAME", "m3"),
        ("ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT", "true"),
        ("ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME", "5m"),
    ];
    let member = facts(&[], &set, vec![file("/etc/default/etcd", SettingsKind::Environment, text)]);
    let result = rewrite(&member, (Some(&version("3.6.14")), &version("3.7.1")), &wanted, &KNOWLEDGE);
    assert_eq!(result.unfit, Vec::new());
    let after = |name: &str| result.after.option(name).map(|option| option.value.as_str());
    assert_eq!(after("corrupt-check-time"), Some("10m"), "{:?}", result.after);
    let gates = after("feature-gates").unwrap();
    assert!(gates.contains("LeaseCheckpoint=true") && gates.contains("InitialCorruptCheck=true"), "{gates}");
    assert!(!result.after.files[0].text.contains("EXPERIMENTAL"), "{}", result.after.files[0].text);
}
