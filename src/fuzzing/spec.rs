//! Targets for loading and formatting specs.

use super::common::assert_safe_json;
use super::{assert_displayable, parts, scratch};
use crate::spec::{Diagnostic, Diagnostics, Inputs, Loaded, Severity, VarArgument, format, load};
use crate::units::escape::escape_lines;
use crate::view::{Style, diagnostics_json, diagnostics_text};

/// Shorter secrets could appear in a message by chance, as could parts of the redaction placeholder.
const MIN_SECRET_LEN: usize = 8;

/// A spec, followed by its variable values in HCL, in JSON, on the command line (`-var x=…`) and in the environment
/// (`QUORATE_VAR_x`). Lines of `=====` separate them.
pub fn spec(bytes: &[u8]) {
    let dir = scratch("spec");
    let put = |name: &str, text: &[u8]| std::fs::write(dir.join(name), text).expect("a file can be written");
    let mut inputs = Inputs::default();
    for (place, text) in parts(bytes).into_iter().enumerate() {
        match place {
            0 => put("main.hcl", text),
            1 => put("values.auto.hclvars", text),
            2 => {
                put("given.json", text);
                inputs.given.push(VarArgument::File(dir.join("given.json")));
            }
            3 => {
                let value = String::from_utf8_lossy(text).into_owned();
                inputs.given.push(VarArgument::Value { name: "x".to_owned(), value });
            }
            4 => inputs.env.push(("QUORATE_VAR_x".to_owned(), String::from_utf8_lossy(text).into_owned())),
            _ => break,
        }
    }
    check_loaded(load(&dir, &inputs), bytes);
}

fn check_loaded(result: Result<Loaded, Diagnostics>, from: &[u8]) {
    match result {
        Ok(loaded) => {
            assert!(!loaded.spec.clusters.is_empty());
            check_diagnostics(&loaded.warnings, from);
            for warning in &loaded.warnings {
                assert_no_secrets(warning, &loaded.secrets);
            }
            for cluster in &loaded.spec.clusters {
                let text = serde_json::to_string(cluster).expect("a cluster serializes");
                assert_eq!(
                    &serde_json::from_str::<crate::spec::model::Cluster>(&text).expect("a cluster deserializes"),
                    cluster
                );
            }
        }
        Err(Diagnostics(diagnostics)) => {
            assert!(diagnostics.iter().any(|one| one.severity == Severity::Error));
            check_diagnostics(&diagnostics, from);
        }
    }
}

/// The text that marks an internal error in a diagnostic.
const INTERNAL_ERROR: &str = "bug in quorate";

fn check_diagnostics(diagnostics: &[Diagnostic], from: &[u8]) {
    let all = || diagnostics.iter().map(|one| one as &dyn miette::Diagnostic);
    // libFuzzer learns this text from the comparison below, and inserts it into specs.
    let quoted = String::from_utf8_lossy(from).contains(INTERNAL_ERROR);
    for one in diagnostics {
        assert!(quoted || !one.detail.contains(INTERNAL_ERROR), "{one:?}");
        assert_displayable(&escape_lines(&one.to_string()));
    }
    assert_displayable(&diagnostics_text(all(), Style::plain(80)));
    assert_safe_json(&diagnostics_json(all()));
}

fn assert_no_secrets(diagnostic: &Diagnostic, secrets: &[String]) {
    let snippet = diagnostic.place.as_deref().map_or("", |place| place.snippet.as_str());
    for secret in secrets.iter().filter(|secret| secret.chars().count() >= MIN_SECRET_LEN) {
        let by_chance = "(sensitive value)".contains(secret.as_str()) || secret.contains(['(', ')']);
        for text in [diagnostic.summary.as_str(), &diagnostic.detail, snippet] {
            assert!(by_chance || !text.contains(secret.as_str()), "{secret:?} is in {diagnostic:?}");
        }
    }
}

/// Text to format. Formatting must preserve its meaning and be idempotent.
pub fn layout(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let once = match format(text) {
        Ok(once) => once,
        Err(error) => {
            assert_ne!(error[0].summary, "Failed to format file", "{text:?}");
            check_diagnostics(&error, bytes);
            return;
        }
    };
    assert_eq!(format(&once).as_deref(), Ok(once.as_str()), "input: {text:?}");
    let read = |text: &str| {
        let dir = scratch("layout");
        std::fs::write(dir.join("main.hcl"), text).expect("a file can be written");
        load(&dir, &Inputs::default()).map(|loaded| loaded.spec.clusters).map_err(drop)
    };
    assert_eq!(read(text), read(&once), "{text:?} became {once:?}");
}
