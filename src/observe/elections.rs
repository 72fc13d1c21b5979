//! Reads when a member has learned of its last leaders. Its metrics only count them since its start.

/// Returns the time of each line that has one, in seconds since the Unix epoch.
pub(super) fn times(log: &[u8]) -> Vec<i64> {
    String::from_utf8_lossy(log).lines().filter_map(time_of).collect()
}

/// The journal puts the time first. Otherwise only a line in JSON has one with a time zone.
fn time_of(line: &str) -> Option<i64> {
    let of_journal = line.split_once('.').and_then(|(seconds, _)| seconds.parse().ok());
    of_journal.or_else(|| {
        let (_, rest) = line.split_once(r#""ts":""#)?;
        let (time, _) = rest.split_once('"')?;
        Some(time.parse::<jiff::Timestamp>().ok()?.as_second())
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn times_are_read_from_the_journal_and_from_json() {
        let log = r#"1767225600.123456 h1 etcd[7]: raft.node: a elected leader b at term 3
{"level":"info","ts":"2026-01-01T01:00:01.5+0100","msg":"raft.node: a changed leader from b to c at term 4"}
{"level":"info","ts":"2026-01-01T00:00:02.000001Z","msg":"raft.node: a elected leader b at term 5"}
2026-01-01 00:00:03.000001 I | raft: raft.node: a elected leader b at term 6"#;
        assert_eq!(super::times(log.as_bytes()), [1_767_225_600, 1_767_225_601, 1_767_225_602]);
    }
}
