//! Drift checks of a member that runs as a plain process.

use crate::drift::Check;
use crate::drift::host::{facts, silent};
use crate::drift::judge::{Judged, Words, one};
use crate::plan::survey::{Standing, Surveyed};

pub(super) fn checks(member: &Surveyed<'_>) -> Vec<(Check, Judged)> {
    vec![(Check::MemberInFolder, in_folder(member))]
}

fn in_folder(member: &Surveyed<'_>) -> Judged {
    let facts = facts(member)?;
    let Standing::Serving { running, .. } = member.standing else { return Err(silent(member)) };
    one(running.is_none().then(|| {
        Words::new(
            format!("the member is run from {}", facts.binary.path),
            "it responds, but no such process is running",
        )
    }))
}
