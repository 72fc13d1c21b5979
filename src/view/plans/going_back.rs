//! Shows what a rollback, a downgrade, a restore or a recovery takes back, and what it leaves.

use crate::plan::model::{ClusterPart, Fate, Plan};
use crate::units::listed;
use crate::view::terminal::page::{Page, Tone, cell};

const LABEL_WIDTH: usize = 13;
const FATES: [(Fate, &str); 4] = [
    (Fate::GoesBack, "Goes back:"),
    (Fate::Bumped, "Bumped:"),
    (Fate::AsDeclared, "As declared:"),
    (Fate::Stays, "Stays:"),
];

pub(super) fn write_fates(page: &mut Page, plan: &Plan) {
    if plan.way_back().is_none() || plan.has_gone_back() {
        return;
    }
    page.paragraph_break();
    for (fate, label) in FATES {
        let parts = ClusterPart::ALL.into_iter().filter(|part| plan.fate_of(*part) == fate);
        let nouns: Vec<&str> = parts.map(Into::into).collect();
        if !nouns.is_empty() {
            page.row(0, &[cell(Tone::Strong, label, LABEL_WIDTH)], Tone::Plain, &listed(&nouns));
        }
    }
}
