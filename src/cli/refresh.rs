//! `plan -refresh-only` and `apply -refresh-only`: show the manual changes, and accept them after approval.

use super::approve::{self, ApprovalRequest};
use super::context::Context;
use super::failure::{Failure, session_failure};
use super::fleet::args::FleetOptions;
use super::{again, session};
use crate::session::{Events, Observer, refresh};
use crate::view::health::refresh::{Verdict, accepted_text, refresh_json, refresh_text};

/// Goes through the selected clusters one at a time. Without `approval`, it only shows the changes. Returns whether there were any.
pub(super) fn run(
    context: &Context,
    fleet: &FleetOptions,
    approval: Option<&ApprovalRequest>,
) -> Result<bool, Failure> {
    if let Some(request) = approval {
        approve::can_ask(context, request)?;
    }
    if !fleet.is_fleet(context)? {
        return run_on_one(context, approval);
    }
    let mut has_changes = false;
    for selected in &fleet.open(context)?.clusters {
        let context = Context { cluster: Some(selected.cluster.name.to_string()), ..context.clone() };
        has_changes |= run_on_one(&context, approval)?;
    }
    Ok(has_changes)
}

fn run_on_one(context: &Context, approval: Option<&ApprovalRequest>) -> Result<bool, Failure> {
    let screen = &context.screen;
    session::runtime()?.block_on(async {
        let session =
            if approval.is_some() { session::open_locked(context, "apply")? } else { session::open(context)? };
        let observer = Observer::new(&session);
        let cluster = &session.cluster.name;
        let failure = |error| session_failure(error, &session.cluster);
        let found =
            session::observe(context, &observer, async |_| refresh::find(&observer).await).await.map_err(failure)?;
        let changes = &found.changes;
        let has_changes = !changes.accepted.is_empty();
        let accepting = again::command(context, &["apply", "-refresh-only"], &session.sensitive);
        screen.print_text(|style| refresh_text(cluster, changes, approval.is_none().then_some(&accepting), style));

        let mut verdict = Verdict::Shown;
        if let Some(request) = approval
            && has_changes
        {
            if !request.auto_approve {
                let what = format!(
                    "Quorate will make these changes the drift baseline of cluster \"{cluster}\". No member is changed."
                );
                approve::ask_about(&what, request.command, screen)?;
            }
            let accept = async |events: Events<'_>| found.accept(&observer, events).await;
            session::observe(context, &observer, accept).await.map_err(failure)?;
            verdict = Verdict::Accepted;
        }
        screen.print(|| refresh_json(cluster, changes, verdict), |style| accepted_text(changes, verdict, style));
        found.close().await;
        Ok(has_changes)
    })
}
