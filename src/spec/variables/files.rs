//! Reads the files that set variables, in HCL or JSON.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use hcl_edit::structure::Structure;

use super::{Assignment, Origin, Raw, Values, undeclared_variable_detail};
use crate::erased::CollectMap as _;
use crate::spec::diagnostic::Reports;
use crate::spec::eval::{Cx, site_of};
use crate::spec::load::VarArgument;
use crate::spec::mismatch::Step;
use crate::spec::rule::SpecRule;
use crate::spec::source::{self, FileId, Shown, Site, Sources};
use crate::spec::{json, parse};
use crate::units::has_extension;

const AUTO: [&str; 2] = [".auto.hclvars", ".auto.hclvars.json"];

/// The sources of variable values. They are read before declarations are evaluated, because reading them adds to the
/// set of source files.
#[derive(Default)]
pub struct Files {
    pub(super) read: Vec<ValueSource>,
}

/// One source of values. Sources are applied in order.
pub(super) enum ValueSource {
    File(FileId, FileKind),
    Argument { name: String, value: String },
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FileKind {
    Hcl,
    Json,
}

/// Returns whether `path` is a variable file that is loaded automatically.
pub fn is_auto_file(path: &Path) -> bool {
    path.file_name()
        .and_then(|name| name.to_str())
        .is_some_and(|name| AUTO.iter().any(|ending| name.to_ascii_lowercase().ends_with(ending)))
}

/// Reads the directory's `*.auto.hclvars` and `*.auto.hclvars.json` files, then the command-line arguments in order.
pub fn read_files(
    auto: &[PathBuf],
    given: &[VarArgument],
    shown: Shown,
    sources: &mut Sources,
    reports: &mut Reports,
) -> Files {
    let mut files = Files::default();
    let mut read = |path: &Path, piped: Option<&Result<Vec<u8>, String>>| {
        let has_json_extension = has_extension(path, "json");
        // A pipe has no file extension, so detect JSON from its contents.
        let is_json = |text: &Vec<u8>| text.trim_ascii_start().starts_with(b"{");
        let looks_like_json = piped.is_some_and(|text| text.as_ref().is_ok_and(is_json));
        let kind = if has_json_extension || looks_like_json { FileKind::Json } else { FileKind::Hcl };
        let file = match piped {
            Some(text) => source::add(path, text.clone(), shown, sources, reports),
            None => source::read(path, shown, sources, reports),
        };
        if file.is_none() {
            // The unreadable file could have set any variable.
            reports.mark_incomplete();
        }
        file.map(|file| ValueSource::File(file, kind))
    };
    files.read.extend(auto.iter().filter_map(|path| read(path, None)));
    files.read.extend(given.iter().filter_map(|given| match given {
        VarArgument::File(path) => read(path, None),
        VarArgument::Piped(path, text) => read(path, Some(text)),
        VarArgument::Value { name, value } => Some(ValueSource::Argument { name: name.clone(), value: value.clone() }),
    }));
    files
}

pub(super) fn from_file(file: FileId, kind: FileKind, names: &BTreeSet<String>, values: &mut Values, cx: &mut Cx) {
    let found = if kind == FileKind::Json { json_values(file, cx) } else { hcl_values(file, cx) };
    for (name, given) in found {
        if names.contains(&name) {
            values.insert(name, given);
        } else if let Origin::File { site } = given.origin
            && !cx.reports.may_be_unread(&[&name])
        {
            let detail = format!("{}{}", undeclared_variable_detail(&name, names, cx), " The value is ignored.");
            cx.reports.warning(SpecRule::VariableUndeclared, Some(site), "Value for undeclared variable", detail);
        }
    }
}

fn hcl_values(file: FileId, cx: &mut Cx) -> Vec<(String, Assignment)> {
    let before = cx.reports.count();
    let body = parse::parse(file, cx.sources, &mut cx.reports);
    // The parser does not know which values are sensitive, so redact all of them.
    cx.reports.hide_after(before, cx.sources.text(file));
    let mut values = Vec::new();
    for structure in body {
        match structure {
            Structure::Attribute(attribute) => {
                let site = site_of(file, &attribute.value, cx.sources.whole(file));
                let name = attribute.key.as_str().to_owned();
                let raw = Raw::Expression(file, Box::new(attribute.value));
                values.push((name, Assignment { raw, origin: Origin::File { site } }));
            }
            Structure::Block(block) => {
                let site = site_of(file, &block.ident, cx.sources.whole(file));
                let detail = "A variable file can contain only name = value lines. Move blocks to the spec.";
                cx.reports.error(SpecRule::VariableFile, site, "Unexpected block in variable file", detail);
            }
        }
    }
    values
}

fn json_values(file: FileId, cx: &mut Cx) -> Vec<(String, Assignment)> {
    let text = cx.sources.text(file);
    match crate::erased::json::from_str::<serde_json::Value>(text) {
        Ok(serde_json::Value::Object(_)) => {
            let places: BTreeMap<String, Range<usize>> = json::parts(text).into_iter().filter_map(named).collect_map();
            let given = |place: Range<usize>| {
                let origin = Origin::File { site: Site { file, start: place.start, end: place.end } };
                Assignment { raw: Raw::Value(json::decode(&text[place])), origin }
            };
            places.into_iter().map(|(name, place)| (name, given(place))).collect()
        }
        Ok(_) => {
            let detail = "A JSON variable file must contain a single object: { \"name\": value }.";
            cx.reports.error(SpecRule::VariableFile, cx.sources.whole(file), "Root value must be an object", detail);
            Vec::new()
        }
        Err(error) => {
            let start = offset_of(text, error.line(), error.column());
            let site = Site { file, start, end: start };
            let (summary, description) = match error.classify() {
                _ if json::is_too_deep(&error) => ("Nested too deeply", "Use fewer levels of lists and objects."),
                serde_json::error::Category::Eof => ("Invalid JSON", "The file ends unexpectedly."),
                _ => ("Invalid JSON", describe_json_error(text, start, &error.to_string())),
            };
            cx.reports.error(SpecRule::VariableFile, site, summary, description);
            cx.reports.mark_incomplete();
            Vec::new()
        }
    }
}

fn named((step, place): (Step, Range<usize>)) -> Option<(String, Range<usize>)> {
    if let Step::Key(key) = step { Some((key, place)) } else { None }
}

/// Describes the JSON syntax error at offset `at`.
fn describe_json_error(text: &str, at: usize, message: &str) -> &'static str {
    let rest = text.get(at.saturating_sub(1)..).unwrap_or_default().trim_start();
    if rest.starts_with(['/', '#']) {
        "JSON does not allow comments."
    } else if message.starts_with("trailing comma") {
        "JSON does not allow a trailing comma after the last element."
    } else if message.starts_with("key must be a string") {
        "Property names must be in double quotes: \"name\": value."
    } else if message.starts_with("expected `,`") {
        "A comma is missing before this element."
    } else {
        "The JSON syntax is invalid here."
    }
}

/// Returns the byte offset of a 1-based line and column. The column counts bytes.
fn offset_of(text: &str, line: usize, column: usize) -> usize {
    let before: usize = text.split_inclusive('\n').take(line.saturating_sub(1)).map(str::len).sum();
    (before + column.saturating_sub(1)).min(text.len())
}
