//! Finds user data in the v2 store that no API shows: on members that do not serve v2, and under hidden names.
//!
//! A version without the v2 API exits at startup if it finds any (3.6: `detected disallowed custom content in
//! v2store`). So that the plan can report this, `v2-left.sh` reads each member's newest raft snapshot and the WAL after
//! it.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::erased::join_all;
use crate::facts::inventory::{DataDirFacts, EtcdFacts, Observed, V2Left};
use crate::host::{Host, Privilege, Script};
use crate::knowledge::Knowledge;
use crate::observe::facts::hidden_paths;
use crate::observe::observation::Observation;
use crate::units::MemberName;

const SCRIPT: &str = concat!(crate::host::path_helpers!(), include_str!("v2-left.sh"));

/// The script's findings.
struct ScanResult {
    left: V2Left,
    /// Paths with a name that starts with `_`, written after the newest raft snapshot. The probe reads only that
    /// snapshot.
    hidden: Vec<String>,
}

/// Searches the hosts of responding members, in one round trip each within `deadline`. `nonce` marks the script's
/// output. If a host returns nothing, the result stays unknown.
pub async fn look_up(
    observation: &mut Observation,
    hosts: &BTreeMap<MemberName, Result<Host, String>>,
    (nonce, deadline): (&str, Duration),
) {
    search(observation, hosts, &|_| Some(Search::All), (nonce, deadline)).await;
}

/// Finds the keys that decide whether a backup includes the v2 store: hidden ones on a member whose v2 API lists no key, and
/// all on one whose API is off.
pub(crate) async fn look_up_unlisted(
    observation: &mut Observation,
    hosts: &BTreeMap<MemberName, Result<Host, String>>,
    knowledge: &Knowledge,
    (nonce, deadline): (&str, Duration),
) {
    let choose = |etcd: &EtcdFacts| match etcd.v2_keys {
        Some(0) => Some(Search::HiddenKeys),
        None if knowledge.backs_up_v2(&etcd.server_version) => Some(Search::All),
        Some(_) | None => None,
    };
    search(observation, hosts, &choose, (nonce, deadline)).await;
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Search {
    All,
    HiddenKeys,
}

async fn search(
    observation: &mut Observation,
    hosts: &BTreeMap<MemberName, Result<Host, String>>,
    choose: &dyn Fn(&EtcdFacts) -> Option<Search>,
    (nonce, deadline): (&str, Duration),
) {
    let clients = &observation.clients;
    let each = observation.inventory.members.iter_mut().map(async |view| {
        let host = hosts.get(&view.name)?.as_ref().ok()?;
        let client = clients.get(&view.name)?;
        let (Observed::Known(facts), Observed::Known(etcd)) = (&mut view.host, &mut view.etcd) else { return None };
        let search = choose(etcd)?;
        let data_dir = &mut facts.member.as_mut()?.data_dir;
        let result = scan_host(host, data_dir, search, (nonce, deadline)).await?;
        let mut new_paths = hidden_paths(&result.hidden);
        new_paths.retain(|path| !data_dir.v2_hidden.contains(path));
        data_dir.v2_hidden.extend(new_paths.iter().cloned());
        match &mut etcd.v2_keys {
            None => data_dir.v2_left = Some(result.left),
            Some(keys) => match client.v2_count_hidden(&new_paths).await {
                Ok(more) => *keys += more,
                Err(error) => view.set_unobserved(error),
            },
        }
        Some(())
    });
    join_all(each).await;
}

async fn scan_host(
    host: &Host,
    data_dir: &DataDirFacts,
    search: Search,
    (nonce, deadline): (&str, Duration),
) -> Option<ScanResult> {
    let script = Script { name: "search for v2 keys", text: SCRIPT, privilege: Privilege::Elevated, deadline };
    let wal = data_dir.wal_dir.as_deref().unwrap_or_default();
    let only = if search == Search::HiddenKeys { "hidden" } else { "" };
    let output = host.script(&script, &[nonce, &data_dir.path, wal, only]).await.ok()?;
    read(&String::from_utf8_lossy(&output.stdout), nonce)
}

fn read(text: &str, nonce: &str) -> Option<ScanResult> {
    let mut first = Vec::new();
    let mut hidden = Vec::new();
    let mut may_have_more = false;
    for line in text.lines().filter_map(|line| line.strip_prefix(nonce)?.strip_prefix(' ')) {
        match line.split_once(' ')? {
            ("hidden", path) => hidden.push(path.to_owned()),
            ("path", path) => first.push(describe_path(path)),
            ("uncertain", _) => may_have_more = true,
            ("left", keys) => {
                return keys
                    .parse()
                    .ok()
                    .map(|keys| ScanResult { left: V2Left { keys, first, may_have_more }, hidden });
            }
            _ => return None,
        }
    }
    None
}

/// Describes a path of the v2 store, which keeps keys under `/1` and its users and roles under `/2`.
fn describe_path(path: &str) -> String {
    let quote = |name: &str| format!("{name:?}");
    match path.strip_prefix("/1").or_else(|| path.strip_prefix("/2/")) {
        Some(relative) => match relative.split_once('/') {
            Some(("users", name)) => format!("user {}", quote(name)),
            Some(("roles", name)) => format!("role {}", quote(name)),
            _ => quote(relative),
        },
        None => quote(path),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::process::Command;

    use super::*;

    fn run_script(data: &Path, shell: &[&str]) -> Option<ScanResult> {
        let output =
            Command::new(shell[0]).args(&shell[1..]).args(["-c", SCRIPT, "sh", "n0"]).arg(data).output().unwrap();
        assert!(output.stderr.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
        read(&String::from_utf8_lossy(&output.stdout), "n0")
    }

    /// Encodes a WAL entry as etcd does: the tagged method, path and value, each with its length.
    fn entry(method: &str, path: &str) -> Vec<u8> {
        let mut entry = vec![0x08, 0x07, 0x12, u8::try_from(method.len()).unwrap()];
        entry.extend(method.as_bytes());
        entry.extend([0x1a, u8::try_from(path.len()).unwrap()]);
        entry.extend(path.as_bytes());
        entry.extend([0x22, 1, b'x', 0x28, 0, 0]);
        entry
    }

    fn node(path: &str, expires: &str) -> String {
        format!(
            r#"{{"Path":"{path}","CreatedIndex":5,"ModifiedIndex":5,"ExpireTime":"{expires}","ACL":"","Value":"x","Children":null}}"#
        )
    }

    #[test]
    fn snapshot_and_later_writes_are_counted() {
        const NEVER: &str = "0001-01-01T00:00:00Z";
        let dir = tempfile::tempdir().unwrap();
        let snap = dir.path().join("member/snap");
        let wal = dir.path().join("member/wal");
        std::fs::create_dir_all(&snap).unwrap();
        std::fs::create_dir_all(&wal).unwrap();
        let file = |name: &str, entries: &[(&str, &str)]| {
            let mut bytes: Vec<u8> = entries.iter().flat_map(|(method, path)| entry(method, path)).collect();
            bytes.resize(4096, 0);
            std::fs::write(wal.join(name), bytes).unwrap();
        };
        let shells: [&[&str]; 3] = [&["dash"], &["bash"], &["busybox", "sh"]];
        let available = shells.into_iter().filter(|shell| Command::new(shell[0]).arg("-c").arg(":").output().is_ok());
        let available: Vec<_> = available.collect();
        assert!(!available.is_empty());
        let check = |keys: u64, first: &[&str]| {
            for shell in &available {
                let found = run_script(dir.path(), shell).map(|result| (result.left.keys, result.left.first));
                let first = first.iter().map(|&name| name.to_owned()).collect();
                assert_eq!(found, Some((keys, first)), "{shell:?}");
            }
        };
        check(0, &[]);
        std::fs::write(wal.join("0000000000000000-0000000000000000.wal"), "a v3 value: \"PUT\":\"/1/users\"").unwrap();
        check(0, &[]);
        // The path has ten characters, so its length byte is a newline.
        file(
            "0000000000000000-0000000000000000.wal",
            &[("PUT", "/0/version"), ("PUT", "/1/1234567"), ("PUT", "/1/gone"), ("DELETE", "/1/gone")],
        );
        check(1, &["\"/1234567\""]);

        // The snapshot's contents count, except for keys that expire or were deleted later.
        let nodes = [
            node("/0/version", NEVER),
            node("/1/dir/a b", NEVER),
            node("/1/dir/c", NEVER),
            node("/1/for-now", "2026-12-23T10:00:00Z"),
        ];
        std::fs::write(
            snap.join("0000000000000002-0000000000000010.snap"),
            nodes.join(",") + &node("/2/users/root", NEVER),
        )
        .unwrap();
        file("0000000000000001-0000000000000009.wal", &[("PUT", "/1/before")]);
        file("0000000000000002-000000000000000f.wal", &[("PUT", "/1/late"), ("QGET", "/1/dir/c")]);
        check(4, &["\"/dir/a b\"", "\"/dir/c\"", "\"/late\""]);
        file(
            "0000000000000002-000000000000000f.wal",
            &[("PUT", "/1/late"), ("DELETE", "/1/dir"), ("DELETE", "/1/late")],
        );
        check(1, &["user \"root\""]);

        assert!(available.iter().all(|shell| !run_script(dir.path(), shell).unwrap().left.may_have_more));

        // This key may have a TTL, so it is not counted.
        file("0000000000000003-0000000000000020.wal", &[("PUT", "/1/_né w/a"), ("QGET", "/1/_read"), ("SYNC", "")]);
        check(1, &["user \"root\""]);
        assert!(available.iter().all(|shell| run_script(dir.path(), shell).unwrap().left.may_have_more));
        // Its path is still reported, so that a member that serves the API can be queried.
        assert!(available.iter().all(|shell| run_script(dir.path(), shell).unwrap().hidden == ["/_né w"]));
    }
}
