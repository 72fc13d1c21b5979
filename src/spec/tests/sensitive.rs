//! The keys of a sensitive map are as sensitive as its values.

use super::{Fixture, setting};

const KEY: &str = "hunter2";

fn with_variable(body: &str, expression: &str) -> Fixture {
    setting(expression).file("variables.hcl", format!("variable \"v\" {{\n{body}\n  sensitive = true\n}}\n"))
}

fn assert_hidden(fixture: &Fixture, case: &str) {
    let shown = format!("{:?}", fixture.errors());
    assert!(!shown.to_lowercase().contains(&KEY[1..]), "{case}:\n{shown}");
}

#[test]
fn an_invalid_value_does_not_show_its_keys() {
    for (kind, value) in [
        ("map(number)", r#"{ "hunter2" : "x" }"#),
        ("map(number)", "{\n  \"hunter2\" : \"x\"\n}"),
        ("list(map(object({ port = number })))", r#"[{ "hunter2" : {} }]"#),
        ("object({ hunter3 = string })", r#"{ "hunter2" : "x" }"#),
        ("list(string)", r#"{ "hunter2" : "x" }"#),
        ("map(any)", "{\n  hunter2 = 1\n  hunter2 = 2\n}"),
        ("map(any)", "{\n  hunter2 = 1\n  (\"hunter2\") = 2\n}"),
        ("map(any)", "{\n  a = 1 hunter2 = 2\n}"),
        ("map(any)", "{\n  8hunter2 = 2\n}"),
        ("map(any)", "{\n  hunter2 = x\n}"),
        ("map(any)", "{\n  hunter2 = \"x\n}"),
        ("map(any)", "{\n  hunter2 = [\n}"),
        ("map(any)", "{\n  a = { hunter2 = 1 }.hunter3\n}"),
    ] {
        let declared = || with_variable(&format!("  type = {kind}"), "1");
        assert_hidden(&declared().var("v", value), value);
        assert_hidden(&declared().env("QUORATE_VAR_v", value), value);
        assert_hidden(&declared().file("v.auto.hclvars", format!("v = {value}\n")), value);
        assert_hidden(&declared().file("v.auto.hclvars.json", format!("{{\"v\": {value}}}")), value);
        assert_hidden(&with_variable(&format!("  type = {kind}\n  default = {value}"), "1"), value);
    }
}

#[test]
fn a_failing_expression_does_not_show_the_keys() {
    for expression in [
        "var.v",
        "var.v.hunter3",
        "var.v[\"other\"]",
        "file(keys(var.v)[0])",
        "file(upper(keys(var.v)[0]))",
        "[for key, value in var.v : key + 1]",
        "{ for key, value in var.v : key => value }",
        "true ? var.v : []",
        "{ a = 1 }[keys(var.v)[0]]",
    ] {
        assert_hidden(&with_variable("  type = map(string)", expression).var("v", "{ hunter2 = \"x\" }"), expression);
    }
}

#[test]
fn an_error_still_names_the_attributes_of_the_declared_type() {
    let fixture =
        with_variable("  type = map(object({ port = number }))", "1").var("v", "{ hunter2 = { port = \"x\" } }");
    assert!(fixture.errors()[0].detail.contains("at a sensitive key: at \"port\": expected number"));
}
