//! Classifies log lines from real members. Normal rolling upgrades produce no warnings, and known problems are
//! identified.

use std::collections::BTreeSet;

use super::super::{Knowledge, LogLevel, LogMoment, LogVerdict};
use super::{knowledge, version};

const ROLLS: [(&str, &str); 3] = [
    ("2.1.1 to 2.2.5", include_str!("../testdata/roll-2.1-2.2.log")),
    ("3.1.20 to 3.2.32", include_str!("../testdata/roll-3.1-3.2.log")),
    ("the other rungs", include_str!("../testdata/roll-others.log")),
];

fn lines(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.lines().filter(|line| !line.starts_with('#')).map(|line| line.split_once(' ').unwrap())
}

fn expected<'a>(knowledge: &'a Knowledge, member: &str, line: &str) -> &'a super::super::LogPattern {
    match knowledge.classify_log_line(&version(member), line) {
        LogVerdict::Expected(pattern) => pattern,
        other => panic!("{line}: {other:?}"),
    }
}

#[test]
fn a_normal_rolling_upgrade_logs_nothing_unexpected() {
    let knowledge = knowledge();
    for (roll, text) in ROLLS {
        let mut unexpected = Vec::new();
        for (member, line) in lines(text) {
            match knowledge.classify_log_line(&version(member), line) {
                LogVerdict::Unexpected(level) => unexpected.push(format!("{level:?} {member} {line}")),
                LogVerdict::Trouble(pattern) => unexpected.push(format!("{} {member} {line}", pattern.fact.name)),
                LogVerdict::Expected(_) | LogVerdict::Success(_) | LogVerdict::Ordinary => {}
            }
        }
        assert!(unexpected.is_empty(), "{roll}:\n{}", unexpected.join("\n"));
    }
}

/// These lines come from clients that were active while members were stopped, and from long-standing options.
#[test]
fn lines_from_planned_stops_and_old_options_are_expected() {
    let knowledge = knowledge();
    for (member, line, name) in [
        (
            "3.1.20",
            "2026-12-24 01:05:11.412091 E | etcdserver/api/v2http: got unexpected response error (etcdserver: server stopped)",
            "request-ended-by-the-stop",
        ),
        (
            "2.2.5",
            "2026-12-24 01:09:40.105512 E | etcdserver: publish error: etcdserver: request timed out, possibly due to previous leader failure",
            "request-lost-with-its-leader",
        ),
        (
            "2.1.1",
            "2026-12-24 01:09:38.913377 W | etcdmain: discovery token ignored since a cluster has already been initialized. Valid log found at \"/var/lib/etcd2\"",
            "discovery-token-not-used",
        ),
        (
            "3.5.33",
            r#"{"level":"warn","caller":"rafthttp/http.go:394","msg":"rejected stream from remote peer because it was removed"}"#,
            "removed-peer-calls",
        ),
        (
            "3.5.37",
            r#"{"level":"warn","msg":"failed to process Raft message","error":"cannot process message from removed member"}"#,
            "removed-peer-calls",
        ),
        (
            "3.5.37",
            r#"{"level":"warn","msg":"leadership transfer failed","error":"etcdserver: unhealthy cluster"}"#,
            "leader-stops-last",
        ),
        (
            "3.4.23",
            "2026-12-27 00:57:10.140265 W | etcdmain: found invalid file/dir member.quorate-replaced-20261227T005702Z-7ac41dc0 under data dir /var/lib/etcd (Ignore this if you are upgrading etcd)",
            "data-moved-aside",
        ),
        (
            "3.2.32",
            "2026-12-24 01:03:02.551000 W | etcdserver/api/v3rpc: ignoring common name in gRPC-gateway proxy request writer",
            "gateway-common-name-ignored",
        ),
        (
            "3.1.20",
            "2026-12-24 12:57:55.161329 W | embed: The scheme of client url http://127.0.0.1:2379 is HTTP while peer key/cert files are presented. Ignored key/cert files.",
            "http-beside-tls",
        ),
        (
            "3.4.23",
            r#"{"level":"warn","ts":"2026-12-24T14:26:05.4Z","caller":"rafthttp/stream.go:436","msg":"stopped TCP streaming connection with remote peer","stream-writer-type":"stream Message"}"#,
            "peer-connection-lost",
        ),
        (
            "3.7.1",
            r#"{"level":"warn","ts":"2026-12-24T12:58:05.437998Z","caller":"embed/etcd.go:569","msg":"scheme is HTTP while key and cert files are present; ignoring key and cert files","peer-url":"http://127.0.0.1:2380"}"#,
            "http-beside-tls",
        ),
        (
            "3.5.33",
            r#"{"level":"warn","ts":"2026-12-24T01:12:00.1Z","caller":"etcdmain/etcd.go:1","msg":"--enable-v2 is deprecated in 3.5"}"#,
            "option-deprecated",
        ),
    ] {
        assert_eq!(expected(&knowledge, member, line).fact.name, name, "{line}");
    }
}

#[test]
fn a_rolling_upgrade_logs_its_progress() {
    let knowledge = knowledge();
    for (roll, text) in &ROLLS[..2] {
        let reached: BTreeSet<&str> = lines(text)
            .filter_map(|(member, line)| match knowledge.classify_log_line(&version(member), line) {
                LogVerdict::Success(pattern) => Some(pattern.fact.name.as_str()),
                _ => None,
            })
            .collect();
        assert!(reached.contains("member-published"), "{roll}");
        assert!(reached.contains("cluster-version-updated"), "{roll}");
    }
}

#[test]
fn mixed_versions_are_distinguished_from_a_down_member() {
    let knowledge = knowledge();
    for (member, line, moment) in [
        (
            "2.1.1",
            "2015/09/02 10:00:05 etcdserver: the etcd version 2.1.2+git is not up-to-date",
            LogMoment::MixedVersions,
        ),
        (
            "2.1.1",
            "2015/09/02 10:00:05 etcdserver: member 6e3bd23ae5f1eae0 has a higher version &{2.2.0 2.1.0}",
            LogMoment::MixedVersions,
        ),
        (
            "2.2.5",
            "2015-09-02 10:00:42.691384 W | rafthttp: the connection to peer 6e3bd23ae5f1eae0 is unhealthy",
            LogMoment::MixedVersions,
        ),
        (
            "3.1.20",
            "2017-04-27 10:00:21.073 W | etcdserver: the local etcd version 3.1.7 is not up-to-date",
            LogMoment::MixedVersions,
        ),
        (
            "3.1.20",
            "2017-04-27 10:00:31.693 E | rafthttp: failed to dial 6d4f535bae3ab960 on stream Message (dial tcp [::1]:2380: getsockopt: connection refused)",
            LogMoment::MemberDown,
        ),
        (
            "2.1.1",
            "2015/09/02 10:00:35 rafthttp: failed to write a8266ecf031671f3 on pipeline (dial tcp [::1]:12380: getsockopt: connection refused)",
            LogMoment::MemberDown,
        ),
        (
            "3.6.14",
            r#"{"level":"warn","ts":"2026-11-30T15:55:02Z","msg":"remotes server has mismatching etcd version","target-version":"3.6.0"}"#,
            LogMoment::MixedVersions,
        ),
    ] {
        assert_eq!(expected(&knowledge, member, line).moment, moment, "{line}");
    }
}

#[test]
fn a_known_problem_is_reported_with_its_cause() {
    let knowledge = knowledge();
    for (member, line, cause) in [
        (
            "3.2.32",
            "2026-11-21 09:00:00.000001 C | etcdserver: recovering backend from snapshot error: failed to find database snapshot file (snap: snapshot file doesn't exist)",
            "v2-only-data-3.2",
        ),
        (
            "3.2.32",
            "2026-11-21 09:00:00.000001 C | etcdmain: error verifying flags, expected IP in URL for binding (http://host:2380).",
            "listen-urls-are-ips",
        ),
        (
            "3.6.14",
            r#"{"level":"panic","msg":"detected disallowed v2 WAL for stage --v2-deprecation=write-only"}"#,
            "leftover-v2-entries-3.6",
        ),
        (
            "3.7.1",
            r#"{"level":"panic","msg":"unmarshal should never fail","error":"proto: cannot parse invalid wire-format data"}"#,
            "leftover-v2-entries-3.7",
        ),
        ("3.4.23", "flag provided but not defined: -ca-file", "options-accepted"),
    ] {
        let verdict = knowledge.classify_log_line(&version(member), line);
        let LogVerdict::Trouble(pattern) = verdict else { panic!("{line}: {verdict:?}") };
        assert_eq!(pattern.cause.as_deref(), Some(cause), "{line}");
    }
}

#[test]
fn unknown_lines_are_classified_by_level() {
    let knowledge = knowledge();
    let unexpected_level = |member: &str, line: &str| match knowledge.classify_log_line(&version(member), line) {
        LogVerdict::Unexpected(level) => Some(level),
        _ => None,
    };
    assert_eq!(
        unexpected_level("3.2.32", "2026-11-21 09:00:00.1 W | wal: sync duration of 2.3s, expected less than 1s"),
        Some(LogLevel::Warning)
    );
    assert_eq!(unexpected_level("3.2.32", "2026-11-21 09:00:00.1 I | wal: segmented"), None);
    assert_eq!(unexpected_level("3.5.33", r#"{"level":"error","msg":"something new"}"#), Some(LogLevel::Error));
    assert_eq!(unexpected_level("2.1.1", "2026/11/21 09:00:00 wal: sync failed"), Some(LogLevel::Unmarked));
    assert_eq!(unexpected_level("2.1.1", "2026/11/21 09:00:00 wal: segmented"), None);
}

#[test]
fn arbitrary_lines_do_not_panic() {
    let knowledge = knowledge();
    let long = format!("2026-11-21 09:00:00.1 W | {}", "ä".repeat(100_000));
    for line in ["", "\u{1b}[31m", "{\"level\":\"", "\0\0", long.as_str()] {
        for member in ["2.1.1", "3.2.32", "3.7.1", "9.9.9"] {
            let _ = knowledge.classify_log_line(&version(member), line);
        }
    }
    assert!(matches!(
        knowledge.classify_log_line(&version("3.2.32"), &long),
        LogVerdict::Unexpected(LogLevel::Warning)
    ));
}

#[test]
fn an_alarm_replayed_at_startup_is_not_trouble() {
    let knowledge = knowledge();
    let is_trouble = |text: &str| {
        let line = format!("2026-12-25 03:52:35.199174 {text}");
        matches!(knowledge.classify_log_line(&version("3.4.23"), &line), LogVerdict::Trouble(_))
    };
    assert!(!is_trouble("W | etcdserver: alarm NOSPACE raised by peer 54aa21cb50ba0a59"));
    assert!(!is_trouble("I | etcdserver: alarm disarmed action:DEACTIVATE memberID:6100725802343205465 alarm:NOSPACE"));
    assert!(is_trouble("W | etcdserver/api/etcdhttp: /health error due to memberID:6100725802343205465 alarm:NOSPACE"));
}

#[test]
fn slow_requests_of_quorate_are_expected_and_those_of_clients_are_not() {
    let knowledge = knowledge();
    let slow = |request: &str| {
        let request = serde_json::Value::from(request);
        format!(r#"{{"level":"warn","msg":"apply request took too long","took":"1.2s","request":{request}}}"#)
    };
    let stats =
        |call: &str| format!(r#"{{"level":"warn","msg":"request stats","response type":"/etcdserverpb.{call}"}}"#);
    for line in [
        slow("header:<ID:3276266133222809364 > alarm:<> "),
        slow("limit:1 keys_only:true "),
        slow(r#"key:"\000" "#),
        slow(r#"key:"\000" serializable:true "#),
        slow(r#"key:"\000" range_end:"\000" serializable:true count_only:true "#),
        stats("Maintenance/Alarm"),
    ] {
        assert!(expected(&knowledge, "3.5.33", &line).fact.name.starts_with("own-"), "{line}");
    }
    for line in [
        slow(r#"header:<ID:1 > put:<key:"a" value_size:1 >"#),
        slow(r#"key:"\000" range_end:"\000" "#),
        slow(r#"key:"/registry/pods/" range_end:"/registry/pods0" count_only:true "#),
        stats("KV/Txn"),
    ] {
        assert!(matches!(knowledge.classify_log_line(&version("3.5.33"), &line), LogVerdict::Unexpected(_)), "{line}");
    }
}
