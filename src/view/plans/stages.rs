//! Names the stages of a plan by what they change, and the points at which they pause or become final.

use crate::plan::model::{FirstMemberHold, Foreseen, Plan, Rung, StageSubject, StepId};
use crate::units::{MemberName, Version, listed};

/// The caveat that is shown with every later stage.
pub(in crate::view) const FORECAST_NOTE: &str =
    "a forecast from the current state; this stage is planned again when its turn comes";

pub(crate) fn subject_name(subject: StageSubject) -> &'static str {
    match subject {
        StageSubject::Start => "stopped members",
        StageSubject::Creation => "new cluster",
        StageSubject::Members => "members",
        StageSubject::Certificates => "certificates",
        StageSubject::MemberList => "member list",
        StageSubject::Addresses => "addresses",
        StageSubject::ServeTls => "TLS beside HTTP",
        StageSubject::PeerTls => "TLS for peers",
        StageSubject::ClientTls => "TLS for clients",
        StageSubject::Settings => "settings",
        StageSubject::Version => "version",
        StageSubject::Hosts => "units and modes",
        StageSubject::Tools => "tools",
        StageSubject::Data => "move of data",
        StageSubject::Clients => "clients",
        StageSubject::Kubeadm => "kubeadm-config",
        StageSubject::Users => "users and roles",
    }
}

fn title(number: usize, total: usize, subject: StageSubject, from: Option<&Version>, to: &Version) -> String {
    let versions = from.filter(|from| *from != to).map(|from| format!(" {from} -> {to}"));
    format!("stage {number} of {total}: {}{}", subject_name(subject), versions.unwrap_or_default())
}

/// The title of the stage that the plan executes, after `completed` others of the same approval.
pub(super) fn first_title(plan: &Plan, completed: usize) -> String {
    let number = completed + 1;
    title(number, number + plan.later.len(), plan.subject(), plan.summary.from.as_ref(), &plan.summary.to)
}

pub(in crate::view) fn later_title(plan: &Plan, index: usize, later: &Foreseen) -> String {
    let subject = plan.later_stages().nth(index).map_or(StageSubject::Version, |(subject, _)| subject);
    let title = title(index + 2, plan.later.len() + 1, subject, Some(&later.from), &later.to);
    match plan.declared.rollout.rung_soak {
        soak if soak.is_zero() => title,
        soak => format!("{title}, after {soak}"),
    }
}

pub(super) fn is_downgrade(rung: &Rung) -> bool {
    rung.from.is_some_and(|from| from > rung.to)
}

/// Whether this rung has the plan's point of no return. Every rung of an upgrade ends the use of some binaries, but only the
/// first decides whether the cluster can get back to where it is now.
pub(super) fn has_point_of_no_return(plan: &Plan, rung: &Rung) -> bool {
    let mut rungs = plan.rungs.iter().chain(plan.later.iter().map(|later| &later.rung));
    rungs.find(|rung| rung.no_return.is_some() && !is_downgrade(rung)).is_some_and(|first| first == rung)
}

/// The name of the line in a rung after which its old binaries no longer work. A downgrade can be upgraded again.
pub(in crate::view) fn no_return_title(plan: &Plan, rung: &Rung) -> &'static str {
    if is_downgrade(rung) {
        "last member on the newer version"
    } else if has_point_of_no_return(plan, rung) {
        "point of no return"
    } else {
        "last member on the older version"
    }
}

/// Returns the line about the pause and the step that follows it, if they are in this rung of `stage`.
pub(super) fn pause_line(stage: &Plan, rung: &Rung) -> Option<(StepId, String)> {
    let hold = stage.hold_after.as_ref()?;
    let (first_turn, _) = *stage.turns().first()?;
    let position = rung.steps.iter().position(|step| step.id == first_turn)?;
    match hold {
        FirstMemberHold::Pauses => {
            let next = rung.steps.get(position + 1)?;
            Some((next.id, "the run pauses here, after the first member (hold_after)".to_owned()))
        }
        FirstMemberHold::Continues(paused) => {
            let done: Vec<MemberName> = paused.done.iter().cloned().collect();
            Some((first_turn, format!("run {} paused; this run continues after {}", paused.run, listed(&done))))
        }
    }
}
