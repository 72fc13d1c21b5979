//! Describes the repairs on a host that need no restart.

use super::{Description, Marker};
use crate::plan::model::HostRepair;

pub(super) fn describe(repair: &HostRepair) -> Description {
    let member = &repair.member;
    let lines: Vec<String> = changes(repair).into_iter().map(|(_, text)| text).collect();
    Description {
        summary: match &repair.enables {
            Some(unit) => format!("enable {unit} on {member}"),
            None => format!("correct the modes on {member}"),
        },
        headline: format!("{}; the member is not restarted", lines.join("; ")),
        marker: Some(Marker::Changes),
        ..Description::titled("repair", member.as_str())
    }
}

/// Returns the attribute and the text of each change.
pub fn changes(HostRepair { member, enables, modes }: &HostRepair) -> Vec<(&'static str, String)> {
    let unit = enables.iter().map(|unit| ("unit", format!("{unit} disabled -> enabled on {member}")));
    let modes = modes.iter().map(|mode| ("mode", format!("{} {} -> {} on {member}", mode.path, mode.from, mode.to)));
    unit.chain(modes).collect()
}
