//! What an import came to.

use std::path::Path;

use serde_json::Value;

use crate::session::Imported;
use crate::view::output::Output;
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::{count, listed};

#[must_use]
pub fn import_json(file: &Path, cluster: &str, imported: &Imported) -> Value {
    Output::Import {
        file: file.display().to_string(),
        cluster,
        version: &imported.version,
        members: &imported.members,
        problems: &imported.problems,
    }
    .to_value()
}

/// `plan` is the command that plans it.
#[must_use]
pub fn import_text(file: &Path, cluster: &str, imported: &Imported, plan: &str, style: Style) -> String {
    let mut page = Page::new(style);
    // Only where there is nothing to do do all of them run it.
    let at = if imported.problems.is_empty() { "at" } else { "declared at" };
    let what = format!(
        "Wrote {}: cluster {cluster}, {} {at} {}: {}.",
        file.display(),
        count(imported.members.len(), "member", "members"),
        imported.version,
        listed(&imported.members)
    );
    page.text(0, Tone::Strong, &what);
    if imported.problems.is_empty() {
        page.text(0, Tone::Good, &format!("`{plan}` says that there is nothing to do."));
    } else {
        page.text(0, Tone::Warn, &format!("Check the following, then run `{plan}`:"));
        for problem in &imported.problems {
            page.row(2, &[cell(Tone::Warn, "-", 2)], Tone::Plain, problem);
        }
    }
    page.finish()
}
