//! Makes tests of the scripts in `tests/e2e`, for nextest or `cargo test --test e2e`.
//!
//! Each line `# suite: SUITE [ARGUMENT...]` of a script is one test, named `SUITE::PATH[@ARGUMENTS]`. A test is ignored if this
//! machine lacks something that the script's line `# needs:` names. `.config/nextest.toml` has the suites' timeouts.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use libtest_mimic::{Arguments, Failed, Trial};

const SUITES: [&str; 3] = ["default", "full", "nightly"];

/// What a script may need and `tests/run` cannot install, each with the shell command that checks it.
const NEEDS: [(&str, &str); 8] = [
    ("root", "test $(id -u) = 0"),
    ("namespaces", "unshare --map-root-user --net --pid --fork --mount-proc true"),
    ("amd64", "test $(uname -m) = x86_64"),
    ("landlock", "python3 -c 'import ctypes; exit(ctypes.CDLL(None).syscall(444, 0, 0, 1) < 3)'"),
    ("micromamba", "command -v micromamba"),
    ("go", "command -v go"),
    ("git-history", "test $(git rev-parse --is-shallow-repository) = false"),
    ("github", "curl -fsI --connect-timeout 4 https://github.com/etcd-io/etcd"),
];

/// The beginnings of the variables that describe this program's build. They would change a script's own calls of cargo.
const OF_OUR_BUILD: [&str; 6] =
    ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR", "RUSTC_WORKSPACE_WRAPPER", "CLIPPY_ARGS", "CARGO_INCREMENTAL"];

fn main() -> ExitCode {
    let arguments = Arguments::from_args();
    let mut trials = Vec::new();
    for script in
        entries(Path::new("tests/e2e")).flat_map(|place| entries(&place)).flat_map(|feature| entries(&feature))
    {
        let text = fs::read_to_string(&script).unwrap();
        let cases: Vec<Vec<&str>> = header_lines(&text, "# suite: ").collect();
        assert!(!cases.is_empty(), "{} has no line `# suite: SUITE`", script.display());
        let mut needs: Vec<&str> = header_lines(&text, "# needs: ").flatten().collect();
        if script.starts_with("tests/e2e/hosts") {
            needs.push("root");
        }
        for case in cases {
            let trial = trial(&script, &case);
            // nextest starts this program for each test, which should not check the needs of all others.
            if arguments.list || !arguments.is_filtered_out(&trial) {
                trials.push(trial.with_ignored_flag(!needs.iter().all(|need| is_met(need))));
            }
        }
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}

/// Returns the entries of a directory in order, and none for a file.
fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let mut paths: Vec<PathBuf> =
        fs::read_dir(directory).into_iter().flatten().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths.into_iter()
}

/// Returns the words of each line that has this prefix.
fn header_lines<'a>(text: &'a str, prefix: &'a str) -> impl Iterator<Item = Vec<&'a str>> {
    text.lines().filter_map(move |line| line.strip_prefix(prefix)).map(|words| words.split_whitespace().collect())
}

fn trial(script: &Path, case: &[&str]) -> Trial {
    let (suite, arguments) = case.split_first().expect("a suite is named");
    assert!(SUITES.contains(suite), "{} names the unknown suite {suite}", script.display());
    let mut name = format!("{suite}::{}", script.strip_prefix("tests/e2e").unwrap().with_extension("").display());
    if !arguments.is_empty() {
        name = format!("{name}@{}", arguments.join(","));
    }
    let mut command = Command::new("tests/tools/run-script");
    command.arg(script).args(arguments);
    for (variable, _) in std::env::vars() {
        if OF_OUR_BUILD.iter().any(|prefix| variable.starts_with(prefix)) {
            command.env_remove(variable);
        }
    }
    Trial::test(name, move || {
        let status = command.status()?;
        if status.success() { Ok(()) } else { Err(Failed::from(status)) }
    })
}

fn is_met(need: &str) -> bool {
    let (_, check) = NEEDS.iter().find(|(name, _)| *name == need).unwrap_or_else(|| panic!("unknown need {need}"));
    Command::new("sh").args(["-c", check]).stdout(Stdio::null()).stderr(Stdio::null()).status().unwrap().success()
}
