//! Checks that every spec in the documentation is valid. Fragments are first wrapped in a complete spec.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::pages::{Code, Page, pages};

/// The wrapper for a fragment of a cluster block.
const CLUSTER: &str = "cluster \"prod\" {\n  @\n}\n";
const VERSION: &str = "version = \"3.5.33\"\n";
const MEMBERS: &str = "member \"m1\" { address = \"10.0.0.11\" }\n";
/// The top-level blocks.
const TOP_LEVEL_BLOCKS: [&str; 6] = ["variable ", "locals ", "quorate ", "cluster ", "module ", "output "];

/// Builds a complete spec from a fragment, by dropping `…` lines and adding whatever is missing.
fn complete_spec(piece: &str) -> String {
    let piece: String = piece.lines().filter(|line| line.trim() != "…").map(|line| format!("{line}\n")).collect();
    let begins = |word: &str| piece.lines().any(|line| line.starts_with(word));
    let mut text =
        if TOP_LEVEL_BLOCKS.iter().any(|word| begins(word)) { piece.clone() } else { CLUSTER.replace('@', &piece) };
    if !text.lines().any(|line| line.starts_with("cluster ")) {
        text.push_str(&CLUSTER.replace('@', ""));
    }
    let mut missing = String::new();
    let has = |word: &str| text.lines().any(|line| line.trim_start().starts_with(word));
    if !has("version ") {
        missing.push_str(VERSION);
    }
    if !has("member ") {
        missing.push_str(MEMBERS);
    }
    let inside = text.find("cluster ").and_then(|at| Some(at + text[at..].find('{')? + 1)).unwrap();
    text.insert_str(inside, &format!("\n{missing}"));
    for name in variables(&text) {
        if !text.contains(&format!("variable \"{name}\"")) {
            text.push_str(&format!(
                "variable \"{name}\" {{\n  default = \"https://example.net\"\n  sensitive = true\n}}\n"
            ));
        }
    }
    text
}

fn variables(text: &str) -> Vec<String> {
    let end = |rest: &str| rest.find(|letter: char| !letter.is_alphanumeric() && letter != '_').unwrap_or(rest.len());
    text.split("var.")
        .skip(1)
        .map(|rest| &rest[..end(rest)])
        .filter(|name| !name.is_empty())
        .map(str::to_owned)
        .collect()
}

/// Returns the validation output if there are errors or warnings.
fn problem(spec: &str, dir: &Path) -> Option<String> {
    std::fs::write(dir.join("cluster.hcl"), spec).unwrap();
    std::fs::create_dir_all(dir.join("modules/etcd")).unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .current_dir(dir)
        .stdin(Stdio::null())
        .env("QUORATE_VAR_etcd_password", "x")
        .env("QUORATE_VAR_sudo_password", "x")
        .env("QUORATE_VAR_bucket", "backups")
        .env("QUORATE_VAR_backup_key", "age1g4hzlj454gmuuadq800sk8ugpx04lc0x7a8pszjrnq7u5a872cyqdg0cca")
        .args(["validate", "-no-color"])
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    (!output.status.success() || text.contains("warning")).then_some(text)
}

/// Copies an example, so that a spec finds its modules and inventories.
fn copy_of(example: &Path) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    assert!(Command::new("cp").arg("-R").arg(example.join(".")).arg(dir.path()).status().unwrap().success());
    create_ca(dir.path(), &[]);
    dir
}

fn create_ca(dir: &Path, options: &[&str]) {
    let init =
        Command::new(env!("CARGO_BIN_EXE_quorate")).current_dir(dir).args(["cert", "init"]).args(options).output();
    assert!(init.unwrap().status.success());
}

fn hcl(page: &Page) -> Vec<Code> {
    page.code().into_iter().filter(|code| code.block && code.language == "hcl").collect()
}

#[test]
fn every_spec_in_the_documents_is_valid() {
    let dir = copy_of(&crate::pages::root().join("examples/inventory"));
    create_ca(dir.path(), &["-out=new-ca"]);
    let mut problems = Vec::new();
    let mut checked = 0;
    for page in pages() {
        for code in hcl(&page) {
            checked += 1;
            if let Some(why) = problem(&complete_spec(&code.text), dir.path()) {
                problems.push(format!("{}:{}: {why}\n{}", page.name, code.line, complete_spec(&code.text)));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n\n"));
    assert!(checked > 12, "found only {checked} specs; the parser may be broken");
}

#[test]
fn every_example_is_valid() {
    let mut checked = 0;
    for entry in std::fs::read_dir(crate::pages::root().join("examples")).unwrap() {
        let spec = entry.unwrap().path().join("cluster.hcl");
        let Ok(text) = std::fs::read_to_string(&spec) else { continue };
        let dir = copy_of(spec.parent().unwrap());
        assert_eq!(problem(&text, dir.path()), None, "{}", spec.display());
        checked += 1;
    }
    assert!(checked > 3);
}

/// A spec in a block that is not marked as `hcl` would never be validated.
#[test]
fn no_spec_in_the_documents_goes_unmarked() {
    let blocks =
        ["cluster", "member", "connection", "runtime", "release", "client", "rollout", "backup", "drift", "variable"];
    let opens_block = |line: &str| {
        let line = line.trim();
        let first = line.split(' ').next().unwrap_or_default();
        line.ends_with('{') && blocks.contains(&first)
    };
    for page in pages() {
        for code in page.code().into_iter().filter(|code| code.block && !code.language.starts_with("hcl")) {
            let line = code.text.lines().find(|line| opens_block(line));
            assert_eq!(line, None, "{}:{}: mark it as ```hcl", page.name, code.line);
        }
    }
}

#[test]
fn documented_facts_exist_in_the_knowledge() {
    let mut checked = 0;
    for page in pages() {
        for code in page.code().into_iter().filter(|code| code.language == "hcl fact") {
            let body: hcl_edit::structure::Body =
                code.text.parse().unwrap_or_else(|error| panic!("{}: {error}", page.name));
            for block in body.blocks() {
                let label = block.labels.first().unwrap().as_str();
                let is_known = quorate::for_tests::known_names().iter().any(|known| known.name == label);
                assert!(is_known, "{}:{}: unknown fact {label}", page.name, code.line);
                checked += 1;
            }
        }
    }
    assert!(checked > 0);
}

#[test]
fn an_invalid_fragment_is_detected() {
    let dir = tempfile::tempdir().unwrap();
    assert!(problem(&complete_spec("rollout { no_such = 1 }\n"), dir.path()).is_some());
    assert_eq!(problem(&complete_spec("rollout { soak = \"1s\" }\n"), dir.path()), None);
}
