//! Options that the new version does not accept.

use insta::assert_snapshot;

use super::builders::*;
use super::config_file::with_lines;
use crate::facts::inventory::{NextStart, OptionSource};
use crate::plan::model::{Note, Plan};
use crate::view::{Style, plan_text};

fn to_3_4() -> Situation {
    healthy("3.3.27").to("3.4.45")
}

#[test]
fn a_listen_url_with_a_name() {
    let named = healthy("3.1.20").to("3.2.32").option("m1", "listen-client-urls", "http://db1.example:2379");
    assert_snapshot!(named.refused("listen-urls-are-ips"));
}

#[test]
fn listen_url_with_a_name_on_an_upgraded_member() {
    // The member already runs with the option, so this rung does not introduce the violation.
    healthy("3.2.20").to("3.2.32").runs("m1", "3.2.32").option("m1", "listen-client-urls", "http://x:2379").planned();
}

#[test]
fn empty_options_count_as_unset() {
    // As in etcd's sample config file.
    let situation = healthy("3.1.20").to("3.2.32").option("m1", "initial-cluster", "m1=http://10.0.0.11:2380");
    let sample = situation.clone().option("m1", "discovery", "").option("m1", "discovery-srv", "");
    sample.planned();
    situation.option("m1", "discovery", "http://10.0.0.1/x").refused_by(&["one-way-to-find-members"]);
}

#[test]
fn a_removed_option_as_an_argument() {
    assert_snapshot!(to_3_4().option("m1", "ca-file", "/etc/etcd/ca.crt").refused("option-removed"));
}

/// A member restarted with an option that only the new version accepts would fail to start.
#[test]
fn replacement_is_suggested_now_only_if_the_running_version_accepts_it() {
    let refusal = |from: &str, to: &str, option: &str, value: &str| {
        let text = healthy(from).to(to).by(&[from]).option("m1", option, value).refused("option-removed");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let later = refusal("3.4.23", "3.5.37", "experimental-backend-bbolt-freelist-type", "array");
    let advice =
        "remove it (3.4.23 does not accept --backend-bbolt-freelist-type=array, so add that once 3.5.37 is running)";
    assert!(later.contains(advice), "{later}");
    let down = refusal("3.6.18", "3.5.37", "feature-gates", "InitialCorruptCheck=true");
    let advice = "write --experimental-initial-corrupt-check=true instead; restart the member on 3.6.18";
    assert!(down.contains(advice), "{down}");
    let now = refusal("3.3.27", "3.4.45", "ca-file", "/etc/etcd/ca.crt");
    assert!(now.contains("write --client-cert-auth=true and --trusted-ca-file=/etc/etcd/ca.crt instead"), "{now}");
}

#[test]
fn an_option_under_its_old_and_its_new_name() {
    let key = |key: &str| OptionSource::ConfigFile { key: key.to_owned(), yaml_type: "string".to_owned() };
    let to_3_6 = healthy("3.5.37").to("3.6.18");
    let int_key = |key: &str| OptionSource::ConfigFile { key: key.to_owned(), yaml_type: "int".to_owned() };
    let old = "experimental-corrupt-check-time";
    let both = to_3_6.clone().option_from("m1", old, "4h", int_key(old));
    let both = both.option_from("m1", "corrupt-check-time", "4h", int_key("corrupt-check-time"));
    assert_snapshot!(both.refused("old-and-new-name-together"));
    let old = "experimental-initial-corrupt-check";
    let gated = to_3_6.option_from("m1", old, "true", key(old));
    let gated = gated.option_from("m1", "feature-gates", "InitialCorruptCheck=true", key("feature-gates"));
    gated.refused("option-and-feature-gate-together");
}

#[test]
fn a_removed_option_in_the_environment() {
    let set = healthy("3.4.23").to("3.5.37").option_from("m1", "debug", "true", OptionSource::Environment);
    assert_snapshot!(set.planned());
}

#[test]
fn removed_security_option_in_the_environment() {
    // As an argument it would make the new binary exit. In the environment it is ignored, so clients would no longer
    // need a certificate.
    let set = to_3_4().option_from("m1", "ca-file", "/etc/etcd/ca.crt", OptionSource::Environment);
    assert_snapshot!(set.clone().refused("option-that-guards"));
    let half = set.option("m1", "trusted-ca-file", "/etc/etcd/ca.crt");
    half.clone().refused("option-that-guards");
    // The replacement is already set, so no protection is lost.
    half.option("m1", "client-cert-auth", "true").planned();
}

#[test]
fn warning_for_several_members_is_shown_once() {
    let set = |hosts: Situation, member: &str| hosts.option_from(member, "debug", "true", OptionSource::Environment);
    let all = ["m1", "m2", "m3"].into_iter().fold(healthy("3.4.23").to("3.5.37"), set);
    let planned = all.planned().split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(planned.contains("m1, m2 and m3: debug is set in its environment; 3.5.37"), "{planned}");
    assert_eq!(planned.matches("debug is set").count(), 1, "{planned}");
}

/// etcd's sample config file has an empty `ca-file` in both sections.
#[test]
fn empty_removed_option_is_ignored_except_as_an_argument() {
    let key = |name: &str| OptionSource::ConfigFile { key: name.to_owned(), yaml_type: "null".to_owned() };
    let set = to_3_4()
        .option_from("m1", "ca-file", "", key("client-transport-security.ca-file"))
        .option_from("m1", "peer-ca-file", "", OptionSource::Environment)
        .planned();
    assert!(!set.contains("ca-file"), "{set}");
    let argument = to_3_4().option("m1", "ca-file", "").refused("option-removed");
    assert!(argument.contains("remove it"), "{argument}");
}

#[test]
fn a_removed_option_in_the_config_file() {
    let key = "client-transport-security.ca-file".to_owned();
    let source = OptionSource::ConfigFile { key, yaml_type: "string".to_owned() };
    let gateway = OptionSource::ConfigFile { key: "enable-grpc-gateway".to_owned(), yaml_type: "bool".to_owned() };
    let set = to_3_4()
        .option_from("m1", "enable-grpc-gateway", "true", gateway)
        .option_from("m1", "ca-file", "/etc/etcd/ca.crt", source)
        .facts("m1", |facts| facts.config_file = Some("/etc/etcd/etcd.yml".to_owned()));
    assert_snapshot!(set.refused("option-that-guards"));
}

#[test]
fn a_removed_option_that_only_the_next_start_would_use() {
    let changed = to_3_4().facts("m1", |facts| {
        let mut next = NextStart { args: facts.args.clone(), options: facts.options.clone() };
        next.options.push(argument("ca-file", "/etc/etcd/ca.crt"));
        next.args.push("--ca-file=/etc/etcd/ca.crt".to_owned());
        facts.next_start = Some(next);
    });
    assert_snapshot!(changed.refused("option-removed"));
}

#[test]
fn an_option_set_in_two_places() {
    let twice = to_3_4().option("m1", "snapshot-count", "5000");
    let twice = twice.option_from("m1", "snapshot-count", "5000", OptionSource::Environment);
    assert_snapshot!(twice.refused("option-in-one-place"));
}

#[test]
fn argument_rules_do_not_apply_with_a_config_file() {
    let to_3_6 = healthy("3.5.37").to("3.6.18");
    to_3_6.clone().option("m1", "discovery-fallback", "proxy").refused("discovery-fallback-not-proxy");
    let key = "discovery-fallback".to_owned();
    let source = OptionSource::ConfigFile { key, yaml_type: "string".to_owned() };
    let by_file = to_3_6
        .option_from("m1", "discovery-fallback", "proxy", source)
        .option("m1", "snapshot-count", "5000")
        .option_from("m1", "snapshot-count", "5000", OptionSource::Environment)
        .facts("m1", |facts| facts.config_file = Some("/etc/etcd/etcd.yml".to_owned()));
    assert!(by_file.planned().contains("3.6.18"));
}

#[test]
fn v2_keys_where_the_new_version_does_not_serve_them() {
    let used = to_3_4().v2_data(40, crate::units::Bytes::mebi(1)).started_with("");
    let on_each = "v2-users-set-enable-v2";
    assert_snapshot!(used.refused_by(&[on_each, on_each, on_each]));
    // If rewrites are allowed, the option is set together with the binary.

    let rewriting = used.with_rewrites();
    assert!(rewriting.planned().contains("+ExecStart=/usr/bin/etcd --enable-v2=true"), "{}", rewriting.planned());
    // It is refused if the spec itself disables the option.
    let off = rewriting.setting("enable-v2", "false").refused(on_each);
    assert!(off.contains("remove enable-v2 from `settings`"), "{off}");
}

const FIVE_OPTIONS: &str = "\
experimental-initial-corrupt-check: true
experimental-compact-hash-check-enabled: true
experimental-stop-grpc-service-on-defrag: true
experimental-enable-lease-checkpoint: true
experimental-compaction-batch-limit: 500
";

fn about_options(plan: &Plan) -> Vec<&Note> {
    plan.warnings.iter().filter(|note| note.rule.as_str().starts_with("option-")).collect()
}

#[test]
fn options_that_an_upgrade_turns_off_are_one_decision_with_one_diff() {
    let situation = with_lines("3.6.18", "3.7.5", FIVE_OPTIONS);
    let plan = situation.plan().unwrap();
    let [note] = about_options(&plan)[..] else { panic!("{:?}", plan.warnings) };
    assert!(plan.open_decisions().eq([note]), "{note:?}");
    assert!(note.joined_fix().contains("settings = \"rewrite\""), "{note:?}");
    let added: Vec<&str> = note.diff[2..].iter().filter_map(|line| line.strip_prefix('+')).collect();
    let gates = "InitialCorruptCheck=true,CompactHashCheck=true,StopGRPCServiceOnDefrag=true,LeaseCheckpoint=true";
    assert_eq!(added, [&format!("feature-gates: \"{gates}\""), "compaction-batch-limit: 500"]);

    let saved: Plan = serde_json::from_slice(&serde_json::to_vec(&plan).unwrap()).unwrap();
    assert!(plan_text(&saved, Style::plain(100)).contains("+compaction-batch-limit: 500"));
    for cured in [with_lines("3.6.18", "3.7.5", &(added.join("\n") + "\n")), situation.with_rewrites()] {
        assert_eq!(about_options(&cured.plan().unwrap()), [] as [&Note; 0]);
    }
}

#[test]
fn an_option_whose_loss_changes_nothing_needs_no_decision() {
    for (from, to, lines) in [
        ("3.6.18", "3.7.5", "experimental-initial-corrupt-check: false\n"),
        ("3.6.18", "3.7.5", "discovery-proxy: http://proxy\n"),
        ("3.5.37", "3.6.18", "enable-v2: false\nproxy: 'off'\nproxy-failure-wait: 5000\ndiscovery-fallback: proxy\n"),
        ("3.4.45", "3.5.37", "debug: true\nlog-level: debug\n"),
    ] {
        let plan = with_lines(from, to, lines).plan().unwrap();
        assert!(!about_options(&plan).is_empty() && plan.decisions().next().is_none(), "{lines}: {:?}", plan.warnings);
    }
}

#[test]
fn an_edit_that_quorate_cannot_make_is_described_as_a_whole() {
    let variables = [
        ("experimental-initial-corrupt-check", "true"),
        ("experimental-enable-lease-checkpoint", "true"),
        ("feature-gates", "CompactHashCheck=true"),
    ];
    let set = |situation: Situation, (name, value)| situation.option_from("m1", name, value, OptionSource::Environment);
    let unreadable = variables.into_iter().fold(healthy("3.6.18").to("3.7.5"), set);
    let edit = "write ETCD_FEATURE_GATES=CompactHashCheck=true,InitialCorruptCheck=true,LeaseCheckpoint=true instead of \
                ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK, ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT and ETCD_FEATURE_GATES";
    for situation in [unreadable.clone(), unreadable.with_rewrites()] {
        let plan = situation.plan().unwrap();
        let [note] = about_options(&plan)[..] else { panic!("{:?}", plan.warnings) };
        assert!(note.is_decision() && note.joined_fix().contains(edit), "{note:?}");
    }
}

#[test]
fn a_diff_that_the_running_version_would_exit_on_is_not_for_editing_by_hand() {
    let renamed = healthy("3.4.45").to("3.5.37").started_with("--experimental-backend-bbolt-freelist-type=array");
    let refusal = renamed.plan().unwrap_err().remove(0);
    let fix = refusal.joined_fix();
    assert!(
        !refusal.diff.is_empty() && fix.contains("add that once 3.5.37 is running") && !fix.contains("by hand"),
        "{fix}"
    );
}
