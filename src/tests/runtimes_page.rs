//! Compares the table in `docs/reference/runtimes.md` with the capabilities, and with the checks that rest on them.

use serde_json::json;

use crate::plan::preconditions::checks::external::{HostCommand, check_command};
use crate::spec::capabilities::{BootStart, MemberAccess};
use crate::spec::model::Runtime;

#[derive(Debug, PartialEq)]
enum Support {
    Full,
    Partial,
    None,
}

fn runtime_named(name: &str) -> Runtime {
    // Each runtime takes the fields that it has.
    let fields = json!({
        "type": name.replace('_', "-"), "unit": "u", "ownership": "adopted", "bin_dir": "/b", "user": "u",
        "store_dir": "/s", "dir": "/d", "manifest": "/m", "namespace": "n", "name": "n",
    });
    crate::erased::json::from_value(&fields).unwrap()
}

fn support(job: &str, runtime: &Runtime) -> Support {
    let access = runtime.best_access();
    let allows = |command| check_command(access, command).is_ok();
    let first_word = job.split([' ', ',']).next().unwrap().trim_matches('`');
    let (is_full, is_partial) = match first_word {
        "import" | "backup" => (runtime.has_hosts(), true),
        "defrag" => (access > MemberAccess::EtcdApi, true),
        "upgrade" | "add" => (allows(HostCommand::Restart), false),
        "reboot" => (allows(HostCommand::Reboot) && runtime.boot_start() != BootStart::Nothing, false),
        "restore" => (allows(HostCommand::Restore), false),
        "remove" => (allows(HostCommand::Recover), true),
        "certificates" | "host" => (runtime.has_hosts(), false),
        "auth" => (true, true),
        "create" => (allows(HostCommand::Destroy), false),
        "[restore" => (runtime.has_hosts(), allows(HostCommand::Restore)),
        "include_keys" => (runtime.has_hosts(), access != MemberAccess::HelperPod),
        _ => panic!("add the capability that {job} needs"),
    };
    match (is_full, is_partial) {
        (true, _) => Support::Full,
        (false, true) => Support::Partial,
        (false, false) => Support::None,
    }
}

#[test]
fn the_table_of_runtimes_agrees_with_their_capabilities() {
    let lines = include_str!("../../docs/reference/runtimes.md").lines().filter(|line| line.starts_with("| "));
    let rows: Vec<Vec<&str>> = lines.map(|line| line.trim_matches('|').split('|').map(str::trim).collect()).collect();
    let runtimes: Vec<Runtime> = rows[0][1..].iter().map(|name| runtime_named(name.trim_matches('`'))).collect();
    let schema = schemars::schema_for!(Runtime).to_value();
    assert_eq!(runtimes.len(), schema["oneOf"].as_array().unwrap().len(), "each runtime needs a column");
    for row in &rows[1..] {
        for (column, runtime) in runtimes.iter().enumerate() {
            let documented = match row[column + 1] {
                "no" => Support::None,
                cell if cell == "yes" || cell.starts_with("[yes]") => Support::Full,
                _ => Support::Partial,
            };
            assert_eq!(documented, support(row[0], runtime), "{} under {}", row[0], runtime.name());
        }
    }
}
