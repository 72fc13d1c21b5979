//! Warns of variable files that Terraform would load by itself, and Quorate does not.

use std::collections::BTreeMap;
use std::path::Path;

use serde::de::IgnoredAny;

use crate::erased::{Order as _, json};
use crate::spec::eval::Cx;
use crate::spec::rule::SpecRule;
use crate::spec::source::FileId;
use crate::spec::text;

const CONVENTIONAL_NAMES: [&str; 3] = ["terraform.tfvars", "quorate.tfvars", "quorate.hclvars"];
const MAX_FILE_BYTES: u64 = 16 * 1024 * 1024;

/// A file that sets no declared variable gets no warning, because it belongs to a Terraform configuration in the same directory.
pub(super) fn warn(read: &[FileId], is_declared: impl Fn(&str) -> bool, cx: &mut Cx) {
    let entries = std::fs::read_dir(cx.dir).into_iter().flatten().flatten();
    let mut names: Vec<String> = entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.order();
    for name in names {
        let (base, json) = name.strip_suffix(".json").map_or((name.as_str(), ""), |base| (base, ".json"));
        let is_conventional = CONVENTIONAL_NAMES.contains(&base) || base.ends_with(".auto.tfvars");
        if !is_conventional || read.iter().any(|file| cx.sources.place(cx.sources.whole(*file)).file.ends_with(&name)) {
            continue;
        }
        let mut variables = variables_in(&cx.dir.join(&name)).unwrap_or_default();
        variables.retain(|variable| is_declared(variable));
        if variables.is_empty() {
            continue;
        }
        let stem = base.trim_end_matches(".tfvars").trim_end_matches(".hclvars").trim_end_matches(".auto");
        let detail = format!(
            "{} sets {}, but is not loaded automatically. Rename it to {stem}.auto.hclvars{json}, or pass it with -var-file.",
            text::quoted(&name),
            crate::units::listed(variables.iter())
        );
        cx.reports.warning(SpecRule::VariableFile, None, "Variable file is ignored", detail);
    }
}

/// HCL is only scanned for `NAME =` outside brackets, so that a file that is not loaded can cause no error.
fn variables_in(path: &Path) -> Option<Vec<String>> {
    path.metadata().ok().filter(|file| file.is_file() && file.len() <= MAX_FILE_BYTES)?;
    let text = String::from_utf8_lossy(&std::fs::read(path).ok()?).replace('\u{feff}', "");
    if let Ok(values) = json::from_str::<BTreeMap<String, IgnoredAny>>(&text) {
        return Some(values.into_keys().collect());
    }
    let mut names = Vec::new();
    let mut depth = 0;
    for line in text.lines() {
        if depth == 0
            && let Some((name, _)) = line.split_once('=')
        {
            names.push(name.trim().to_owned());
        }
        depth = (depth + line.matches(['{', '[']).count()).saturating_sub(line.matches(['}', ']']).count());
    }
    Some(names)
}
