//! Every diagnostic names a rule, and every rule can be violated by some spec.

use std::collections::BTreeSet;

use super::super::{RULES, SpecRule};
use super::{Fixture, cluster_with, setting};

/// Returns a spec whose setting uses a variable declared with `body`.
fn variable(body: &str) -> Fixture {
    setting("var.x").file("variables.hcl", format!("variable \"x\" {{\n{body}\n}}\n"))
}

/// Returns a spec that violates each rule, except `Internal`.
fn violating_specs() -> Vec<(SpecRule, Fixture)> {
    let slo = "  rollout {\n    availability = \"off\"\n    slo {\n      max_stall = \"2s\"\n    }\n  }";
    let condition = "  validation {\n    condition = var.x < 10\n    error_message = \"At most nine.\"\n  }";
    vec![
        (SpecRule::Files, Fixture::empty()),
        (SpecRule::Syntax, Fixture::new("cluster \"p\" {\n")),
        (SpecRule::Characters, Fixture::new("# \u{202e}\n")),
        (SpecRule::Limits, setting(&format!("\"{}\"", "a".repeat(5000)))),
        (SpecRule::UnknownSetting, cluster_with("  verison = \"3.2.32\"")),
        (SpecRule::Label, Fixture::new("cluster {\n}\n")),
        (SpecRule::UnknownName, setting("nope")),
        (SpecRule::Missing, Fixture::new("cluster \"p\" {\n}\n")),
        (SpecRule::Duplicate, cluster_with("  member \"m1\" { address = \"10.0.0.12\" }")),
        (SpecRule::Type, cluster_with("  settings = \"x\"")),
        (SpecRule::Value, cluster_with("  backup {\n    to = \"gs://bucket\"\n  }")),
        (SpecRule::Name, cluster_with("  member \"a b\" { address = \"10.0.0.12\" }")),
        (SpecRule::Hosts, cluster_with("  member \"m2\" { address = \"10.0.0.11\" }")),
        (SpecRule::Secret, variable("  sensitive = true").var("x", "hunter2")),
        (SpecRule::Expression, setting("1 / 0")),
        (SpecRule::Release, cluster_with("  release {\n    url = \"http://m.example/$${version}\"\n  }")),
        (SpecRule::NoEffect, cluster_with(slo)),
        (SpecRule::RequiredVersion, setting("1").file("tool.hcl", "quorate {\n  required_version = \"> 99\"\n}\n")),
        (SpecRule::VariableType, variable("  type = strin")),
        (SpecRule::VariableNotSet, variable("")),
        (SpecRule::VariableValue, variable("  type = number").var("x", "many")),
        (SpecRule::VariableUndeclared, variable("  default = 1").var("xx", "2")),
        (SpecRule::VariableCondition, variable(&format!("  default = 50\n{condition}"))),
        (SpecRule::VariableFile, variable("  default = 1").file("v.json", "[1]").var_file("v.json")),
    ]
}

#[test]
fn each_rule_is_violated_by_some_spec_and_named_in_the_output() {
    let specs = violating_specs();
    for (rule, fixture) in &specs {
        let errors = fixture.errors();
        let named: BTreeSet<SpecRule> = errors.iter().map(|error| error.rule).collect();
        assert!(named.contains(rule), "expected {rule:?}, got {named:?}: {}", fixture.render(&errors));
        let shown = fixture.render(&errors);
        assert!(shown.lines().any(|line| line == rule.name()), "{rule:?} is not named: {shown}");
    }
    // No spec violates these by itself. tests/e2e/local/fleet/team.sh has an undeclared cluster.
    let others = [SpecRule::Internal, SpecRule::Undeclared];
    let broken: BTreeSet<SpecRule> = specs.into_iter().map(|(rule, _)| rule).chain(others).collect();
    let all: BTreeSet<SpecRule> = SpecRule::ALL.iter().copied().collect();
    assert_eq!(broken, all);
}

#[test]
fn each_rule_has_a_unique_name_and_a_full_description() {
    let names: BTreeSet<&str> = SpecRule::ALL.iter().map(|rule| rule.name()).collect();
    assert_eq!(names.len(), SpecRule::ALL.len());
    assert!(SpecRule::ALL.iter().map(|rule| rule.name()).eq(RULES.iter().map(|rule| rule.name)));
    for rule in RULES {
        assert!(rule.name.starts_with("spec-") || rule.name.starts_with("variable-"), "{}", rule.name);
        for text in [rule.what, rule.why, &(rule.fix)().to_string()] {
            assert!(text.len() > 20 && text.ends_with('.'), "{}: {text}", rule.name);
        }
    }
}
