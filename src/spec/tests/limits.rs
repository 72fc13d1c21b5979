//! Large, deeply nested and hostile input must load correctly or fail with an error, in limited time and memory and on
//! a small stack.

use std::time::{Duration, Instant};

use super::super::{format, read_pipe, scan};
use super::{Fixture, cluster_with, setting};

/// Far longer than any of these tests takes, and far shorter than a runaway evaluation would.
const TIME_LIMIT: Duration = Duration::from_secs(20);

fn summaries(fixture: &Fixture) -> Vec<String> {
    let start = Instant::now();
    let found = fixture.errors().into_iter().map(|error| error.summary).collect();
    assert!(start.elapsed() < TIME_LIMIT, "{:?}", start.elapsed());
    found
}

#[test]
fn excessive_nesting_is_rejected() {
    let deep = 10_000;
    let texts = [
        "[".repeat(deep),
        format!("x = {}1{}", "[".repeat(deep), "]".repeat(deep)),
        format!("x = {}1{}", "(".repeat(deep), ")".repeat(deep)),
        format!("x = {}", "{ a = ".repeat(deep)),
        format!("x = {}", "\"${".repeat(deep)),
        format!("x = \"{}\"", "%{ if true }".repeat(deep)),
        format!("x = {}1", "-".repeat(deep)),
        format!("x = {}true", "!".repeat(deep)),
        format!("x = {}1", "1 + ".repeat(deep)),
        format!("x = {}1", "true ? 1 : ".repeat(deep)),
        format!("x = a{}", "[0]".repeat(deep)),
        format!("x = a{}", ".b".repeat(deep)),
        format!("x = {}1{}", "f(".repeat(deep), ")".repeat(deep)),
        format!("x = <<A\n{}", "${<<A\n".repeat(deep)),
        "b {\n".repeat(deep),
        "b {\n".repeat(deep) + &"}\n".repeat(deep),
        "/*".repeat(deep),
        "{".repeat(deep),
    ];
    for text in texts {
        let found = summaries(&Fixture::new(&text));
        assert!(!found.is_empty(), "{}", &text[..40.min(text.len())]);
        let _ = format(&text);
    }
}

#[test]
fn allowed_nesting_works_on_a_small_stack() {
    let deep = 40;
    let worker = std::thread::Builder::new().stack_size(512 * 1024);
    let handle = worker.spawn(move || {
        let brackets = setting(&format!("length({}1{})", "[".repeat(deep), "]".repeat(deep)));
        assert_eq!(brackets.cluster().settings["x"], "1");
        let operators = setting(&format!("{}1", "1 + ".repeat(120)));
        assert_eq!(operators.cluster().settings["x"], "121");
        let templates = setting(&format!("{}1{}", "\"a${".repeat(deep / 2), "}\"".repeat(deep / 2)));
        assert!(templates.cluster().settings["x"].ends_with("a1"));
        let text = format!("x = {}1{}\n", "[".repeat(deep), "]".repeat(deep));
        assert_eq!(format(&text), Ok(text));
    });
    handle.unwrap().join().unwrap();
}

#[test]
fn nesting_beyond_the_parser_limit_is_rejected() {
    for text in [
        format!("{}true", "!".repeat(100)),
        format!("{}1", "true ? 1 : ".repeat(100)),
        format!("{}1", "1 + ".repeat(200)),
        format!("[1]{}", "[*]".repeat(20_000)),
    ] {
        assert!(summaries(&setting(&text)).iter().any(|summary| summary.contains("too")), "{text}");
    }
}

#[test]
fn value_size_is_limited() {
    let doubling: String = (1..60).map(|n| format!("  a{n} = \"${{local.a{0}}}${{local.a{0}}}\"\n", n - 1)).collect();
    let texts = Fixture::new(&format!("locals {{\n  a0 = \"xxxxxxxxxxxxxxxx\"\n{doubling}}}\n"));
    assert_eq!(summaries(&texts), ["Evaluation limit exceeded"]);
    let lists: String = (1..60).map(|n| format!("  a{n} = [local.a{0}, local.a{0}]\n", n - 1)).collect();
    let lists = Fixture::new(&format!("locals {{\n  a0 = []\n{lists}}}\n"));
    assert_eq!(summaries(&lists), ["Evaluation limit exceeded"]);
    let loops = setting("[for a in range(1000) : [for b in range(1000) : [for c in range(1000) : a]]]");
    assert_eq!(summaries(&loops), ["Evaluation limit exceeded"]);
    let empty_loops = setting(
        "\"%{ for a in range(1000) }%{ for b in range(1000) }%{ for c in range(1000) }%{ endfor }%{ endfor }%{ endfor }\"",
    );
    assert_eq!(summaries(&empty_loops), ["Evaluation limit exceeded"]);
    let tried = setting("can([for a in range(1000) : [for b in range(1000) : [for c in range(1000) : a]]])");
    assert_eq!(summaries(&tried), ["Evaluation limit exceeded"]);
    let tried = setting("try([for a in range(1000) : [for b in range(1000) : [for c in range(1000) : a]]], 1)");
    assert!(!summaries(&tried).is_empty());
    let replaced = setting(
        "length(replace(join(\"\", [for x in range(1000) : \"aaaaaaaaaaaaaaaaaaaa\"]), \"a\", join(\"\", [for x in range(1000) : \"bbbbbbbb\"])))",
    );
    assert_eq!(summaries(&replaced), ["replace() failed"]);
}

#[test]
fn generated_blocks_are_limited() {
    let dynamic = |block_type: &str, for_each: &str, content: &str| {
        format!(
            "dynamic \"{block_type}\" {{\nfor_each = {for_each}\nlabels = [\"x${{{block_type}.key}}\"]\n\
             content {{\n{content}\n}}\n}}\n"
        )
    };
    let members = dynamic("member", "range(100)", "address = \"h${member.key}\"");
    assert_eq!(summaries(&cluster_with(&members)), ["Too many members"]);

    let users = |for_each| cluster_with(&format!("auth {{\n{}}}", dynamic("user", for_each, "")));
    assert_eq!(users("setproduct(range(100), range(100))").cluster().auth.unwrap().users.len(), 10_000);
    assert_eq!(summaries(&users("setproduct(range(101), range(100))")), ["Too many blocks"]);

    let nested = (0..20).fold(String::new(), |content, _| dynamic("role", "range(10)", &content));
    let with_for_each = dynamic("role", "range(1000)", "for_each = local.names\nname = \"${role.key}-${each.key}\"");
    for roles in [nested, with_for_each] {
        let fixture =
            cluster_with(&format!("auth {{\n{roles}}}")).file("locals.hcl", "locals { names = toset(range(1000)) }\n");
        assert!(summaries(&fixture).contains(&"Evaluation limit exceeded".to_owned()));
    }
}

#[test]
fn deep_chains_of_locals_do_not_recurse() {
    let chain: String = (1..5_000).map(|n| format!("  a{n} = local.a{}\n", n - 1)).collect();
    let head = "cluster \"p\" {\n  version = local.a4999\n  member \"m\" { address = \"a\" }\n}\n";
    let fixture = Fixture::new(&format!("{head}locals {{\n  a0 = \"3.2.32\"\n{chain}}}\n"));
    assert_eq!(fixture.cluster().version.to_string(), "3.2.32");
    let nested: String = (1..5_000).map(|n| format!("  a{n} = [local.a{}]\n", n - 1)).collect();
    let fixture = Fixture::new(&format!("locals {{\n  a0 = []\n{nested}}}\n"));
    assert_eq!(summaries(&fixture), ["Nesting too deep"]);
    let cycle: String = (0..5_000).map(|n| format!("  a{n} = local.a{}\n", (n + 1) % 5_000)).collect();
    assert_eq!(summaries(&Fixture::new(&format!("locals {{\n{cycle}}}\n"))), ["Cycle in local values"]);
}

#[test]
fn large_files_are_read_up_to_the_limit() {
    let line = "  # a comment that takes some space, again and again\n";
    let padding = line.repeat(3_900_000 / line.len());
    let fixture = Fixture::new(&format!(
        "{padding}cluster \"p\" {{\n  version = \"3.2.32\"\n  member \"m\" {{ address = \"a\" }}\n}}\n"
    ));
    let start = Instant::now();
    assert_eq!(fixture.cluster().version.to_string(), "3.2.32");
    assert!(start.elapsed() < TIME_LIMIT);
    let one_line = Fixture::new(&format!("x = \"{}\" y", "a".repeat(3_900_000)));
    let errors = one_line.errors();
    assert!(errors.iter().all(|error| error.place.as_ref().is_none_or(|place| place.snippet.len() < 1000)));
}

#[test]
fn long_malformed_input_fails_quickly() {
    let texts = [
        "= ",
        "a = 1\n? 1\n",
        "a = b = c ? d : e\n",
        "[for => ",
        "x = [for a in b : a => a]\n",
        "a { b { # }\n",
        "a = 1.2.3 ",
        "-- a\n",
        "```\n",
    ];
    for text in texts {
        let long = format!("x = {}\n", text.repeat(1_000_000 / text.len()));
        assert!(!summaries(&Fixture::new(&long)).is_empty(), "{text}");
    }
}

#[test]
fn many_errors_are_counted_and_not_all_shown() {
    let members: String = (0..1_000).map(|n| format!("  member \"m{n}\" {{ address = \"{n}\" }}\n")).collect();
    let errors = Fixture::new(&format!("cluster \"p\" {{\n  version = \"3.2.32\"\n{members}}}\n")).errors();
    assert_eq!(errors.len(), 101);
    assert_eq!(errors[100].summary, "900 more not shown");
    let broken = "x = = 1\n".repeat(1_000);
    assert!(summaries(&Fixture::new(&broken)).len() <= 21);
    assert!(scan::scan(&"'".repeat(100_000)).faults.len() <= 20);
}

#[test]
fn the_search_for_intended_names_ends_after_many_errors() {
    let locals: String = (1000..3000).map(|n| format!("name{n} = local.nme{n}\n")).collect();
    let errors = Fixture::new(&format!("locals {{\n{locals}}}\n")).errors();
    let errors: Vec<_> = errors.iter().filter(|error| error.detail.starts_with("No local named")).collect();
    assert!(errors[0].detail.contains("Did you mean local.name1000?"), "{}", errors[0].detail);
    assert!(!errors[90].detail.contains("Did you mean"), "{}", errors[90].detail);
}

#[test]
fn a_named_pipe_does_not_block() {
    let fixture = Fixture::empty();
    let path = fixture.path().join("main.hcl");
    let status = std::process::Command::new("mkfifo").arg(&path).status().unwrap();
    assert!(status.success());
    let errors = fixture.errors();
    assert_eq!(errors[0].detail, "The path is not a regular file.");
}

#[test]
fn error_at_a_final_multibyte_character_is_reported() {
    for text in ["ዘ\"\"a\u{10a38}", "a = 1 é", "a \u{10a38}", "é", "a = \"é\" = é"] {
        assert!(summaries(&Fixture::new(text)).iter().all(|summary| !summary.is_empty()), "{text}");
    }
}

/// A shell creates such a pipe for `<(sops -d secrets.hclvars)`.
#[test]
fn variable_values_are_read_from_a_pipe() {
    let fixture = Fixture::empty();
    let path = fixture.path().join("piped");
    assert_eq!(read_pipe(&path), None);
    assert!(std::process::Command::new("mkfifo").arg(&path).status().unwrap().success());
    let writer = std::thread::spawn({
        let path = path.clone();
        move || std::fs::write(path, "{\"a\": 1}")
    });
    assert_eq!(read_pipe(&path), Some(Ok(b"{\"a\": 1}".to_vec())));
    writer.join().unwrap().unwrap();
}
