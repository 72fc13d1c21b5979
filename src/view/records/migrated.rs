//! The output of `state migrate`.

use std::path::Path;

use serde_json::Value;

use crate::session::Migrated;
use crate::view::output::Output;
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::count;

pub(crate) fn migrated_text(from: &Path, to: &Path, clusters: &[Migrated], style: Style) -> String {
    let mut page = Page::new(style);
    for one in clusters {
        let runs = count(one.runs, "run", "runs");
        let backups = count(one.backups, "backup", "backups");
        let already =
            if one.already_there == 0 { String::new() } else { format!(", {} already there", one.already_there) };
        page.text(0, Tone::Plain, &format!("Cluster {}: copied {runs} and {backups}{already}.", one.cluster));
        for why in &one.skipped {
            page.row(2, &[cell(Tone::Warn, "not copied:", 12)], Tone::Plain, why);
        }
    }
    page.text(0, Tone::Strong, &format!("The state is now in {}. {} was left as it is.", to.display(), from.display()));
    page.finish()
}

pub(crate) fn migrated_json(from: &Path, to: &Path, clusters: &[Migrated]) -> Value {
    Output::StateMigrate { from: from.display().to_string(), to: to.display().to_string(), clusters }.to_value()
}
