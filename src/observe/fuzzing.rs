//! Entry points for [`crate::fuzzing`]: the probe's output, and the files that configure members.

use std::collections::BTreeMap;

use super::inventory::{HostFacts, OptionFact};
use super::member::{self, Declared};
use super::probe_output::{File, ProbeOutput};
use super::records::RecordError;
use super::wal::format::new_log::{KeptEntries, TailScan};
use super::wal::format::{FileScan as _, Scan, ScanProgress};
use super::{access, certificates, facts, records};
use crate::formats::options::Sources;
use crate::formats::{config_file, systemd};
use crate::fuzzing::assert_no_control_chars;
use crate::knowledge::Knowledge;
use crate::spec::model::{ClientAccess, Member, Runtime};
use crate::units::{RaftIndex, Timestamp, Version, is_secret};

const NOW: Timestamp = Timestamp::from_utc(jiff::civil::datetime(2026, 11, 21, 12, 0, 0, 0));
pub const NONCE: &str = "n";

/// Parses a probe's output, and then merges the same output again as if it came from a second probe.
pub fn host(bytes: &[u8], member: &Member, runtime: &Runtime, knowledge: &Knowledge) -> Result<HostFacts, RecordError> {
    let records = records::parse(bytes, NONCE).inspect_err(|error| assert_no_control_chars(&error.to_string()))?;
    let mut parsed = ProbeOutput::read(&records);
    let declared = Declared { member, runtime, knowledge, settings: &BTreeMap::new() };
    for _ in 0..2 {
        let setup = member::find(&parsed, &declared);
        let observed = facts::host_facts(&parsed, &setup, &declared, NOW);
        for (_, path) in member::missing_paths(&parsed, &setup, &declared) {
            // The path becomes an argument of the second probe.
            assert!(path.starts_with('/') && !path.contains('\n'), "{path:?}");
        }
        let target = access::target(observed.member.as_ref(), "http://127.0.0.1:2379", member, knowledge);
        assert!(target.is_err() || target.is_ok_and(|target| target.port != 0));
        let _ = access::materials(observed.member.as_ref(), (&ClientAccess::default(), &BTreeMap::new()), &setup.base);
        parsed.merge(parsed.clone());
    }
    let setup = member::find(&parsed, &declared);
    Ok(facts::host_facts(&parsed, &setup, &declared, NOW))
}

/// Scans a WAL file in two chunks.
pub fn wal(bytes: &[u8]) {
    let mut scan = Scan::after(None);
    let (first, second) = bytes.split_at(bytes.len() / 2);
    if scan.feed(first) == ScanProgress::More {
        scan.feed(second);
    }
    assert!(scan.pending() <= bytes.len());

    let mut tail = TailScan::new(KeptEntries { applied: RaftIndex(0), v3_writes: true, v2_after: Some(RaftIndex(0)) });
    tail.feed(bytes);
    assert!(tail.result().is_none_or(|tail| tail.v3_writes() <= bytes.len()));
}

/// Parses an etcd config file.
pub fn config(text: &str) {
    match config_file::parse(text) {
        Ok(entries) => {
            assert!(entries.len() <= 2000);
            let knowledge = &crate::testing::KNOWLEDGE;
            assert_secrets_hidden(
                &Sources::default().options(Some(config_file::options(&entries, None, knowledge)), knowledge),
            );
        }
        Err(error) => assert_no_control_chars(&error.to_string()),
    }
}

fn assert_secrets_hidden(options: &[OptionFact]) {
    for option in options {
        assert!(!is_secret(&option.name) || option.value == "(hidden)", "{option:?}");
    }
}

/// Parses what systemd reports about a unit: its properties, command and variables, and an environment file.
pub fn unit([properties, exec, variables, file]: [&str; 4]) {
    let properties = systemd::Properties::parse(properties);
    let facts = properties.facts(None);
    let files = properties.environment_files();
    assert!(facts.main_pid != Some(0) && files.len() < 100_000);
    let environment = systemd::merged([
        systemd::variables(variables),
        systemd::parse_busctl_variables(variables),
        crate::formats::environment_file::variables(file),
    ]);
    for (index, (name, _)) in environment.iter().enumerate() {
        assert!(!environment[..index].iter().any(|(other, _)| other == name), "{name:?} occurs twice");
    }
    for exec in [properties.exec_start(), systemd::parse_busctl_exec(exec)].into_iter().flatten() {
        command_line(&systemd::expanded(&exec.args, &environment), &environment);
    }
    // The same text as a wrapper script.
    for words in crate::formats::shell_script::expanded_commands(file, &environment, &[]) {
        if let Some(run) = crate::formats::run_command::RunCommand::parse(&words) {
            assert!(run.image_at < words.len() && run.arguments_at.is_none_or(|at| at <= words.len()));
            let _ = (run.mounts(), run.ports());
        }
    }
}

/// Parses a command line and an environment.
pub fn command_line(args: &[String], environment: &[(String, String)]) {
    let knowledge = &crate::testing::KNOWLEDGE;
    let sources = Sources { args: args.to_vec(), environment: environment.to_vec() };
    for version in [None, Some(&Version::new(3, 2, 32))] {
        let _ = sources.config_file(version, knowledge);
    }
    assert_secrets_hidden(&sources.options(None, knowledge));
    assert_eq!(sources.redacted_args(knowledge).len(), args.len());
    assert!(sources.same_as(&sources));
}

/// Parses a PEM certificate file.
pub fn certificate(content: &[u8]) {
    let file = File { content: content.to_vec(), ..File::default() };
    let mut facts = certificates::facts("cert-file", "/c", Some(&file), NOW);
    assert!(facts.problem.is_some() || facts.validity.is_some(), "{facts:?}");
    assert!(facts.dns_names.len() + facts.ip_addresses.len() <= 400);
    certificates::add_key_facts(&mut facts, "/k", Some(&file), Some(&File::default()));
    let _ = certificates::authorities("trusted-ca-file", "/c", Some(&file), NOW);
}
