//! Renders the manual changes that `-refresh-only` finds.

use serde_json::Value;

use super::drift::write_findings;
use crate::drift::Finding;
use crate::drift::left::Refresh;
use crate::units::{ClusterName, Fix, fix};
use crate::view::Again;
use crate::view::output::Output;
use crate::view::terminal::page::{Page, Style, Tone, cell};
use crate::view::terminal::words::count;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    Shown,
    Accepted,
}

pub(crate) fn refresh_json(cluster: &ClusterName, changes: &Refresh, verdict: Verdict) -> Value {
    let Refresh { accepted: changes, remaining } = changes;
    Output::Refresh { cluster, changes, remaining, accepted: verdict == Verdict::Accepted }.to_value()
}

/// `accepting` is the command that accepts the changes, unless this one does.
pub(crate) fn refresh_text(
    cluster: &ClusterName,
    changes: &Refresh,
    accepting: Option<&Again>,
    style: Style,
) -> String {
    let mut page = Page::new(style);
    match changes.accepted.len() {
        0 => page.text(0, Tone::Strong, &format!("Cluster {cluster} has no manual change to accept.")),
        number => {
            page.text(0, Tone::Strong, &format!("Cluster {cluster} has {} to accept.", count(number, "manual change")))
        }
    }
    let without_fix = |finding: &Finding| Finding { fixes: Vec::<Fix>::new(), ..finding.clone() };
    write_findings(&mut page, &changes.accepted.iter().map(without_fix).collect::<Vec<_>>(), &[]);
    if !changes.remaining.is_empty() {
        page.blank();
        page.text(0, Tone::Warn, "These stay, because they differ from the spec or their member does not respond:");
        write_findings(&mut page, &changes.remaining, &[]);
    }
    page.blank();
    if let Some(again) = accepting
        && !changes.accepted.is_empty()
    {
        page.hint(0, cell(Tone::Plain, "", 0), fix!("To accept, run ", again.invocation()));
    }
    page.finish()
}

/// Empty unless the changes were accepted.
pub(crate) fn accepted_text(changes: &Refresh, verdict: Verdict, style: Style) -> String {
    let mut page = Page::new(style);
    if verdict == Verdict::Accepted {
        page.text(
            0,
            Tone::Good,
            &format!("Accepted {} as the drift baseline.", count(changes.accepted.len(), "change")),
        );
    }
    page.finish()
}
