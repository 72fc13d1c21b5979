//! Compares expressions and `fmt` with results recorded from OpenTofu by `tests/tools/record-opentofu`.

use std::path::Path;

use super::super::diagnostic::Reports;
use super::super::eval::Cx;
use super::super::source::{Shown, Sources};
use super::super::{format, functions, json, parse};

const DIR: &str = "src/spec/tests/opentofu";

fn recorded(name: &str) -> String {
    std::fs::read_to_string(Path::new(DIR).join(name)).unwrap()
}

struct Case {
    expression: String,
    opentofu: String,
    /// Our result, if it is known to differ.
    quorate: Option<String>,
}

fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    let mut pending = Vec::new();
    for line in recorded("expressions.txt").lines() {
        if let Some(result) = line.strip_prefix("=>") {
            cases.push(Case { expression: pending.join("\n"), opentofu: result.trim().to_owned(), quorate: None });
            pending.clear();
        } else if let Some(result) = line.strip_prefix("quorate =>") {
            cases.last_mut().unwrap().quorate = Some(result.trim().to_owned());
        } else if !pending.is_empty() || !(line.is_empty() || line.starts_with('#')) {
            pending.push(line.to_owned());
        }
    }
    cases
}

/// Returns the value as JSON, or `error`.
fn evaluate(expression: &str) -> String {
    let mut sources = Sources::default();
    let mut reports = Reports::default();
    let file = sources.add("", format!("x = {expression}\n"), Shown::Yes);
    let body = parse::parse(file, &sources, &mut reports);
    if reports.has_errors() {
        return "error".to_owned();
    }
    let mut cx = Cx::new(Path::new(DIR), &sources, reports);
    let outcome = cx.eval(file, &body.get_attribute("x").unwrap().value);
    assert_eq!(outcome.is_err(), cx.reports.has_errors(), "{expression}");
    outcome.map_or_else(|_| "error".to_owned(), |value| json::encode(&value))
}

#[test]
fn expressions_give_the_recorded_results() {
    let mut mismatches = Vec::new();
    for Case { expression, opentofu, quorate } in cases() {
        assert_ne!(
            quorate.as_ref(),
            Some(&opentofu),
            "{expression} is marked as a difference, but the results are equal"
        );
        let expected = quorate.unwrap_or(opentofu);
        let actual = evaluate(&expression);
        if actual != expected {
            mismatches.push(format!("{expression}\n  expected {expected}\n  actual   {actual}"));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[test]
fn every_function_has_a_recorded_result() {
    let cases = cases();
    for name in functions::names() {
        let call = format!("{name}(");
        assert!(cases.iter().any(|case| case.expression.starts_with(&call) && case.opentofu != "error"), "{name}");
    }
}

#[test]
fn fmt_gives_the_recorded_layout() {
    let formatted = recorded("formatted.txt");
    assert_eq!(format(&recorded("unformatted.txt")).unwrap(), formatted);
    assert_eq!(format(&formatted).unwrap(), formatted);
}
