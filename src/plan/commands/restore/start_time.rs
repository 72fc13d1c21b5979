//! Refuses a restore whose members systemd would kill while they load the restored data.

use crate::facts::inventory::Inventory;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::findings::Findings;
use crate::plan::model::Refusal;
use crate::plan::rules::PlanRule;
use crate::units::{Bytes, Problem, Span};

/// How fast a starting etcd builds its index and reads its database, on a host that is busy with the restore.
const RECORDS_PER_SECOND: u64 = 100_000;
const BYTES_PER_SECOND: u64 = 100 * 1024 * 1024;
/// A member is only ready once a leader has been elected.
const ELECTION_SECONDS: u64 = 2;

pub(crate) fn check(inventory: &Inventory, size: Bytes, records: u64) -> Result<(), Vec<Refusal>> {
    let needed = Span::from_secs(ELECTION_SECONDS + records / RECORDS_PER_SECOND + size.0 / BYTES_PER_SECOND);
    let mut findings = Findings::default();
    for member in &Survey::from_inventory(inventory).members {
        let Some((unit, timeout)) = start_timeout(member).filter(|(_, timeout)| *timeout < needed) else { continue };
        findings.rule(PlanRule::StartTimeout).member(member.view).refuse(
            Problem::observed(format!("systemd stops {unit} if it is not ready within {timeout}"))
                .expected(format!("the member may need {needed} to load the restored data"))
                .fix(format!(
                    "run `systemctl edit {unit}` on its host, and set TimeoutStartSec=0 in the [Service] section"
                )),
        );
    }
    findings.stop_if_refused()
}

fn start_timeout<'a>(member: &SurveyedMember<'a>) -> Option<(&'a str, Span)> {
    let host = member.host()?;
    Some((host.unit.as_ref()?.name.as_str(), host.vitals.start_timeout?))
}
