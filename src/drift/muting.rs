//! Decides which findings a run in progress explains. No notification is sent about those until it has ended.

use std::collections::BTreeSet;

use super::change::Key;
use crate::drift::{Check, Drift, Finding, Severity};
use crate::units::MemberName;

/// The members that a run may have taken down.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RunScope {
    Nothing,
    Members(Vec<MemberName>),
    /// The run's journal is in another state, but no rolling pass takes down more than one member.
    AnyOneMember,
    Everything,
}

impl Drift {
    pub(crate) fn is_muted(&self, finding: &Finding) -> bool {
        self.muted.contains(&Key::of(finding))
    }

    pub(crate) fn mute(&mut self, scope: &RunScope) {
        let outages = || self.findings.iter().filter(|finding| is_outage(finding));
        let members: Vec<&MemberName> = match scope {
            RunScope::Nothing => return,
            RunScope::Everything => {
                self.muted = self.findings.iter().map(Key::of).collect();
                return;
            }
            RunScope::Members(members) => members.iter().collect(),
            RunScope::AnyOneMember => {
                let troubled: BTreeSet<_> = outages().filter_map(|finding| finding.member.as_ref()).collect();
                if troubled.len() == 1 { troubled.into_iter().collect() } else { Vec::new() }
            }
        };
        let is_explained = |finding: &Finding| match (&finding.member, finding.rule) {
            (Some(member), _) => members.contains(&member),
            // The subject of a link is the names of its two ends.
            (None, Check::PeerLinks) => {
                finding.subject.split(' ').any(|end| members.iter().any(|member| member.as_str() == end))
            }
            (None, Check::MemberStarted | Check::MemberListAgreed | Check::ReplacementUnderWay) => !members.is_empty(),
            (None, _) => false,
        };
        // After a second fault, the engineer on call needs to know that the run has a member down too.
        let mutes_outages = outages().all(is_explained);
        let is_muted = |finding: &&Finding| {
            may_follow_from_a_run(finding.rule) && (finding.severity() == Severity::Warning || mutes_outages)
        };
        self.muted = self.findings.iter().filter(is_muted).map(Key::of).collect();
    }
}

fn is_outage(finding: &Finding) -> bool {
    finding.severity() == Severity::Critical && may_follow_from_a_run(finding.rule)
}

/// Whether a run that goes as planned may make this check fail for a while.
fn may_follow_from_a_run(check: Check) -> bool {
    use Check::*;
    let is_about_data = matches!(check, ClusterIdentity | DataKept | DataEqual | NoAlarm | QuotaRoom | DiskData);
    let is_about_time = matches!(check, CertificateValid | CertificateLasts | BackupRecent | ReleaseExposure);
    let is_about_records = matches!(check, BaselineIntact | LogCurrent | LogIntact | NothingOwed);
    !is_about_data && !is_about_time && !is_about_records
}
