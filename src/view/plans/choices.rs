//! The rollback options after a completed upgrade, and what each one costs.

use serde_json::Value;

use crate::plan::commands::rollback::{Choices, PointSet};
use crate::units::{Fix, fix};
use crate::view::again::Again;
use crate::view::output::{Output, PointsOption, RestoreOption};
use crate::view::terminal::page::{Page, Style, Tone, cell, paragraph};
use crate::view::terminal::words::grouped;

const LABEL: usize = 8;

type WriteChoice = fn(&mut Page, &str, &Choices, &dyn Fn(&[&str]) -> Again);

/// Renders the options with a command for each. `again` adds the flags that the current command was given.
pub fn choices_text(choices: &Choices, again: &dyn Fn(&[&str]) -> Again, style: Style) -> String {
    let mut page = Page::new(style);
    let Choices { cluster, from, to, cluster_version, .. } = choices;
    let title = format!("Cluster {cluster}: the upgrade to {from} is complete (cluster version {cluster_version})");
    page.text(0, Tone::Strong, &title);
    page.text(2, Tone::Plain, "The old binaries can no longer be swapped back.");
    page.row(2, &[cell(Tone::Faint, "rule", LABEL)], Tone::Faint, &choices.no_swap);
    page.row(2, &[cell(Tone::Faint, "source", LABEL)], Tone::Faint, &choices.source);
    let choice = match choices.declare {
        Some(_) => "Only the first one keeps all writes.",
        None => "Each of them loses writes.",
    };
    page.text(2, Tone::Plain, &format!("Choose how to roll back to {to}. {choice}"));
    let order: [WriteChoice; 3] = match choices.declare {
        Some(_) => [write_downgrade, write_points, write_restore],
        None => [write_points, write_restore, write_downgrade],
    };
    for (write, number) in order.into_iter().zip(["1", "2", "3"]) {
        page.paragraph_break();
        write(&mut page, number, choices, again);
    }
    page.paragraph_break();
    page.text(0, Tone::Strong, "Nothing was changed.");
    page.finish()
}

fn write_downgrade(page: &mut Page, number: &str, choices: &Choices, again: &dyn Fn(&[&str]) -> Again) {
    let Some(how) = &choices.downgrade else { return };
    match &choices.declare {
        Some(version) => {
            head(page, number, Tone::Good, "downgrade one member at a time");
            row(page, "loses", "nothing");
            row(page, "stops", "one member at a time");
            row(page, "how", how);
            let command = again(&["apply"]).declaring(&choices.from, version);
            row(page, "run", fix!("declare version = \"{version}\" in the spec, then: ", command.invocation()));
        }
        None => {
            head(page, number, Tone::Faint, "downgrade: not supported by this version of quorate");
            row(page, "how", how);
            row(page, "loses", "nothing");
        }
    }
}

fn head(page: &mut Page, number: &str, tone: Tone, text: &str) {
    page.row(2, &[cell(tone, number, 4)], Tone::Strong, text);
}

fn row(page: &mut Page, label: &str, text: impl Into<Fix>) {
    page.hint(6, cell(Tone::Faint, label, LABEL), text);
}

fn write_points(page: &mut Page, number: &str, choices: &Choices, again: &dyn Fn(&[&str]) -> Again) {
    let command = again(&["rollback", "-points", &format!("-to={}", choices.to)]);
    match &choices.points {
        Ok(set) => {
            head(page, number, Tone::Good, "restore the rollback points of all members together");
            row(page, "loses", lost(set));
            row(page, "stops", "all members at once, for a few seconds");
            row(page, "keeps", "the current data, moved aside on each host");
            for (name, point) in &set.members {
                let index = point.raft_index.map_or_else(String::new, |at| format!(", raft index {}", grouped(at.0)));
                row(page, name.as_str(), format!("{} (taken {}{index})", point.path, point.taken_at));
            }
            row(page, "run", command.invocation());
        }
        Err(why) => {
            head(page, number, Tone::Faint, "restore the rollback points: not possible");
            for reason in why {
                row(page, "missing", reason);
            }
        }
    }
}

fn lost(set: &PointSet) -> String {
    let since = format!("every write since {}", set.taken_last());
    match set.lost {
        Some(entries) => format!("{since}: up to {} raft entries so far", grouped(entries)),
        None => since,
    }
}

fn write_restore(page: &mut Page, number: &str, choices: &Choices, again: &dyn Fn(&[&str]) -> Again) {
    match &choices.restore {
        Some(backup) => {
            head(page, number, Tone::Good, &format!("restore the last backup of {}", choices.to.minor()));
            let revision = backup.revision.map(|at| format!(", revision {}", grouped(at.0))).unwrap_or_default();
            row(page, "loses", format!("every write since {}{revision}", backup.taken_at));
            row(page, "stops", "all members at once, for a few seconds; the cluster gets a new ID");
            row(page, "keeps", "the current data, moved aside on each host");
            row(page, "backup", &backup.dir);
            // A restore uses the declared version.
            let command = again(&["restore", &backup.id]).declaring(&choices.from, &choices.to);
            row(
                page,
                "run",
                fix!(format!("declare version = \"{}\" in the spec, then: ", choices.to), command.invocation()),
            );
        }
        None => {
            head(page, number, Tone::Faint, "restore a backup: the state has no backup from before the upgrade");
        }
    }
}

/// The options as JSON.
pub fn choices_json(choices: &Choices) -> Value {
    let (points, missing) = match &choices.points {
        Ok(set) => (Some(PointsOption { set, lost_raft_entries: set.lost, taken_last: set.taken_last() }), &[][..]),
        Err(why) => (None, why.as_slice()),
    };
    let restore = choices.restore.as_ref().map(|backup| RestoreOption {
        id: &backup.id,
        dir: &backup.dir,
        taken_at: backup.taken_at,
        revision: backup.revision,
    });
    Output::RollbackChoices {
        cluster: &choices.cluster,
        from: &choices.from,
        to: &choices.to,
        cluster_version: choices.cluster_version,
        points,
        points_missing: missing,
        restore,
        downgrade: choices.downgrade.as_deref(),
        declare: choices.declare.as_ref(),
    }
    .to_value()
}

/// Reports that there is nothing to roll back.
pub fn nothing_text(cluster: &str, why: &str, style: Style) -> String {
    paragraph(Tone::Strong, &format!("Nothing to roll back. Cluster {cluster}: {why}."), style)
}
