//! Runs the stored corpora as ordinary tests, and checks the fuzzing helpers.

use std::collections::BTreeSet;
use std::path::PathBuf;

use super::*;

fn corpus() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/fuzz/corpus")
}

#[test]
fn every_corpus_input_passes() {
    for (target, _) in TARGETS {
        let mut inputs = 0;
        for entry in std::fs::read_dir(corpus().join(target)).unwrap_or_else(|error| panic!("{target}: {error}")) {
            let path = entry.unwrap().path();
            // Print the path first, so that a failure identifies its input.
            println!("{}", path.display());
            run(target, &std::fs::read(&path).unwrap());
            inputs += 1;
        }
        assert!(inputs > 0, "{target} has no corpus");
    }
}

#[test]
fn each_target_has_a_corpus_and_a_program() {
    let names = |dir: &str| -> BTreeSet<String> {
        let dir = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/fuzz").join(dir);
        let entries = std::fs::read_dir(dir).unwrap();
        entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
    };
    let targets: BTreeSet<String> = TARGETS.iter().map(|(name, _)| (*name).to_owned()).collect();
    assert_eq!(names("corpus"), targets);
    assert_eq!(names("targets"), targets.iter().map(|name| format!("{name}.rs")).collect());
}

#[test]
fn an_input_is_split_at_separator_lines() {
    assert_eq!(parts(b"a\n=====\nb\n=====\n"), [&b"a"[..], b"b", b""]);
    assert_eq!(parts(b""), [b""]);
    assert_eq!(choose(b"1x", 3), Some((1, &b"x"[..])));
    assert_eq!(choose(b"", 3), None);
}

#[test]
fn the_assertions_reject_hidden_characters() {
    for text in ["\u{1b}[2J", "a\u{202e}b", "a\tb"] {
        assert!(std::panic::catch_unwind(|| assert_displayable(text)).is_err(), "{text:?}");
        assert!(std::panic::catch_unwind(|| assert_no_control_chars(text)).is_err(), "{text:?}");
    }
}
