//! The plans of many clusters in one comment.

use std::collections::BTreeMap;

use super::{MAX_CHARACTERS, Markdown, cautions, changes, fitted, shortening_notice, text, warnings};
use crate::plan::model::Plan;
use crate::view::fleet::{Row, fleet_markdown};
use crate::view::rehearsal::mention;

/// How many clusters are named for something that they have in common.
const MAX_NAMES: usize = 5;
/// Room for the closing notices.
const RESERVED_CHARACTERS: usize = 500;

/// Renders each plan if all fit, and otherwise each distinct warning and diff once.
pub(crate) fn fleet_plan_markdown(plans: &[&Plan], rows: &[Row]) -> String {
    if plans.is_empty() {
        return "### No cluster has changes to apply.\n".to_owned();
    }
    let table = fleet_markdown(rows, None);
    let share = MAX_CHARACTERS.saturating_sub(table.chars().count()) / plans.len();
    let pages: Option<String> = plans.iter().map(|plan| fitted(plan, share)).collect();
    pages.map_or_else(|| digest(plans, &table), |pages| pages + &table)
}

/// Renders as much as fits, the gravest first, and says how much is missing.
pub(super) fn digest(plans: &[&Plan], table: &str) -> String {
    let callout = |kind| move |page: &mut Markdown, item: &str| page.callout(kind, &[item.to_owned()]);
    let sections = [
        grouped(plans, failed_rehearsal, callout("CAUTION")),
        grouped(plans, cautions, callout("CAUTION")),
        grouped(plans, warnings, callout("WARNING")),
        grouped(plans, |plan| changes(plan).into_iter().collect(), Markdown::verbatim),
    ];
    let mut page = Markdown::default();
    page.paragraph(&shortening_notice());
    let mut room = MAX_CHARACTERS - RESERVED_CHARACTERS;
    let mut omitted = 0;
    for section in sections.concat() {
        match room.checked_sub(section.chars().count()) {
            Some(left) => {
                room = left;
                page.out.push_str(&section);
            }
            None => omitted += 1,
        }
    }
    if omitted > 0 {
        page.callout("WARNING", &[format!("Warnings and diffs that do not fit here: {omitted}.")]);
    }
    if table.chars().count() <= room {
        page.out.push_str(table);
    }
    page.out
}

/// Returns a section for each distinct item, under the names of the clusters that have it.
fn grouped(plans: &[&Plan], items_of: fn(&Plan) -> Vec<String>, write: impl Fn(&mut Markdown, &str)) -> Vec<String> {
    let mut clusters_by_item: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for plan in plans {
        for item in items_of(plan) {
            clusters_by_item.entry(item).or_default().push(plan.cluster.as_str());
        }
    }
    let mut sections = Vec::new();
    for (item, clusters) in clusters_by_item {
        let mut title = clusters[..clusters.len().min(MAX_NAMES)].join(", ");
        if clusters.len() > MAX_NAMES {
            title.push_str(&format!(" and {} more", clusters.len() - MAX_NAMES));
        }
        let mut section = Markdown::default();
        section.heading(4, &title);
        write(&mut section, &item);
        sections.push(section.out);
    }
    sections
}

fn failed_rehearsal(plan: &Plan) -> Vec<String> {
    let failed = plan.rehearsal.iter().filter(|verdict| verdict.failure.is_some());
    failed.map(|verdict| text(&mention(verdict))).collect()
}
