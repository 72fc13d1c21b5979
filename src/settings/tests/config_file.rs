//! Tests rewriting etcd's config file.

use super::*;

#[test]
fn a_config_file_in_json_stays_json() {
    let before = "{\n  \"name\": \"m1\",\n  \"debug\": true,\n  \"data-dir\": \"/d\"\n}\n";
    let result = from_to(&config(before), "3.4.23", "3.5.33");
    assert_eq!(text(&result, SettingsKind::ConfigFile), before.replace("\"debug\": true", "\"log-level\": \"debug\""));
    // Removing or adding a line would break the JSON, so the file is left unchanged.
    let before = before.replace("\"debug\": true,\n  \"data-dir\": \"/d\"", "\"log-package-levels\": \"a=DEBUG\"");
    let result = from_to(&config(&before), "3.4.23", "3.5.33");
    assert_eq!(text(&result, SettingsKind::ConfigFile), before);
}

#[test]
fn a_value_is_written_as_the_version_reads_it() {
    let text_3_2 = "name: m1\nauto-compaction-retention: 1 # hour\n";
    let to = |to: &str| {
        rewrite(&config(text_3_2), (Some(&version("3.2.32")), &version(to)), &RequiredOptions::default(), &KNOWLEDGE)
    };
    assert_eq!(to("3.2.32").change, None);
    let result = to("3.3.27");
    assert_eq!(text(&result, SettingsKind::ConfigFile), "name: m1\nauto-compaction-retention: \"1\" # hour\n");
    let text_3_0 = config("name: m1\nauto-compaction-retention: '1' # hour\n");
    let result =
        rewrite(&text_3_0, (Some(&version("3.0.17")), &version("3.1.20")), &RequiredOptions::default(), &KNOWLEDGE);
    assert_eq!(text(&result, SettingsKind::ConfigFile), "name: m1\nauto-compaction-retention: 1 # hour\n");
}

#[test]
fn a_config_file_keeps_its_comments_order_and_quotes() {
    let before = "# made by hand\nname: 'm1'   # who\n\nexperimental-initial-corrupt-check: yes  # check\n\
                  experimental-watch-progress-notify-interval: \"10m\" # often\nquota-backend-bytes:   4294967296\n\
                  experimental-enable-lease-checkpoint: true\nexperimental-snapshot-catch-up-entries: 7000\n\
                  client-transport-security:\n    cert-file: /a.crt\n";
    let result = from_to(&config(before), "3.6.14", "3.7.1");
    assert_eq!(reasons(&result), Vec::<&str>::new());
    assert_eq!(
        text(&result, SettingsKind::ConfigFile),
        "# made by hand\nname: 'm1'   # who\n\nfeature-gates: \"InitialCorruptCheck=true,LeaseCheckpoint=true\"  # check\n\
         watch-progress-notify-interval: \"10m\" # often\nquota-backend-bytes:   4294967296\n\
         snapshot-catchup-entries: 7000\nclient-transport-security:\n    cert-file: /a.crt\n"
    );
}

/// etcd's own sample config has entries without a value.
#[test]
fn entry_without_a_value_does_not_block_other_changes() {
    for line_end in ["\n", "\r\n"] {
        let before = [
            "name: m1",
            "discovery:",
            "discovery-proxy:   # none",
            "experimental-initial-corrupt-check: true",
            "discovery-srv:",
            "",
        ];
        let rewrite = from_to(&config(&before.join(line_end)), "3.6.14", "3.7.1");
        assert_eq!(reasons(&rewrite), Vec::<&str>::new());
        let after = text(&rewrite, SettingsKind::ConfigFile);
        assert!(!after.contains("discovery:") && !after.contains("experimental-"), "{after:?}");
        assert!(after.contains("InitialCorruptCheck=true") && after.contains("name: m1"), "{after:?}");
    }
}

#[test]
fn nested_key_stays_in_its_section() {
    let before = "client-transport-security:\r\n  ca-file: /ca.crt\r\n  cert-file: /a.crt\r\npeer-transport-security:\r\n  ca-file: '/p.crt'";
    let result = from_to(&config(before), "3.3.27", "3.4.23");
    assert_eq!(
        text(&result, SettingsKind::ConfigFile),
        "client-transport-security:\r\n  trusted-ca-file: /ca.crt\r\n  client-cert-auth: true\r\n  cert-file: /a.crt\r\n\
         peer-transport-security:\r\n  trusted-ca-file: '/p.crt'\n  client-cert-auth: true"
    );
}

#[test]
fn a_list_stays_a_list() {
    let result =
        from_to(&config("log-output: [stderr, /var/log/etcd.log]\ndebug: true\nname: m1\n"), "3.4.23", "3.5.33");
    assert_eq!(
        text(&result, SettingsKind::ConfigFile),
        "log-outputs: [stderr, /var/log/etcd.log]\nlog-level: \"debug\"\nname: m1\n"
    );
}

#[test]
fn single_line_config_file_is_left_to_the_user() {
    let result = from_to(&config("{\"name\": \"m1\", \"enable-v2\": true}\n"), "3.5.33", "3.6.14");
    assert_eq!(result.change, None);
    assert!(reasons(&result)[0].contains("syntax that quorate does not edit"), "{:?}", result.unfit);
}

fn declaring(before: &MemberFacts, (name, value): (&str, &str), at: &str) -> Rewrite {
    let wanted =
        RequiredOptions { declared: [(name.to_owned(), value.to_owned())].into(), ..RequiredOptions::default() };
    rewrite(before, (Some(&version(at)), &version(at)), &wanted, &KNOWLEDGE)
}

#[test]
fn a_declared_option_is_written_where_and_as_etcd_reads_it() {
    let auth = ("client-cert-auth", "true");
    for (before, option, after) in [
        ("name: m1", auth, "name: m1\nTLS:\n  client-cert-auth: true\n"),
        ("client-cert-auth: true\n", auth, "client-cert-auth: true\nTLS:\n  client-cert-auth: true\n"),
        ("TLS:\nname: m1\n", auth, "TLS:\n  client-cert-auth: true\nname: m1\n"),
        (
            "TLS: # a\r\n # b\r\n    key-file: /k\r\n",
            auth,
            "TLS: # a\r\n    client-cert-auth: true\r\n # b\r\n    key-file: /k\r\n",
        ),
        (
            "TLS:\n  trusted-ca-file:\nname: m1\n",
            ("trusted-ca-file", "/ca"),
            "TLS:\n  trusted-ca-file: \"/ca\"\nname: m1\n",
        ),
        ("cors: null # who\n", ("cors", "*"), "cors: \"*\" # who\n"),
        ("", ("grpc-keepalive-timeout", "1m30s"), "grpc-keepalive-timeout: 90000000000\n"),
        ("", ("auto-compaction-retention", "1"), "auto-compaction-retention: \"1\"\n"),
        ("", ("cipher-suites", "A,B"), "cipher-suites: [\"A\", \"B\"]\n"),
    ] {
        let whole = |text: &str| text.replace("TLS", "client-transport-security");
        let result = declaring(&config(&whole(before)), option, "3.5.33");
        assert_eq!(text(&result, SettingsKind::ConfigFile), whole(after), "{:?}", result.unfit);
        assert!(crate::settings::is_as_declared(option.0, live(&result.after, option.0, &KNOWLEDGE), option.1));
        assert_eq!(declaring(&result.after, option, "3.5.33").change, None);
    }
}

#[test]
fn ineffective_option_is_not_written() {
    for (before, option, at) in [
        ("name: m1\n", ("client-crl-file", "/crl"), "3.5.33"),
        ("name: m1\n", ("peer-cert-allowed-cn", "etcd"), "3.4.23"),
        ("client-transport-security: {key-file: /k}\n", ("client-cert-auth", "true"), "3.5.33"),
        ("'client-transport-security':\n  key-file: /k\n", ("client-cert-auth", "true"), "3.5.33"),
    ] {
        let result = declaring(&config(before), option, at);
        assert_eq!((result.change, result.unfit.len()), (None, 1), "{before}");
    }
}

#[test]
fn ignored_keys_do_not_suppress_security_options() {
    let top = "client-cert-auth: true\ntrusted-ca-file: /ca\nclient-transport-security:\n";
    let result = from_to(&config(&format!("{top}  ca-file: /ca\n  trusted-ca-file:\n")), "3.3.27", "3.4.23");
    assert_eq!(
        text(&result, SettingsKind::ConfigFile),
        format!("{top}  trusted-ca-file: /ca\n  client-cert-auth: true\n")
    );
}
