//! Works out what has changed since the last notification.

use std::collections::BTreeMap;

use crate::drift::{Check, Drift, Finding, Outcome};
use crate::erased::CollectMap as _;
use crate::units::{ClusterName, MemberName};

/// Identifies a finding across checks, regardless of its wording. A certificate that expires in 17 days is the same
/// finding as when it expired in 18.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Muted"))]
pub struct Key {
    pub check: Check,
    pub member: Option<MemberName>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub subject: String,
}

impl Key {
    pub fn of(finding: &Finding) -> Self {
        Self { check: finding.rule, member: finding.member.clone(), subject: finding.subject.clone() }
    }
}

/// What a receiver was last notified of: the findings, and whether the check failed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Notified {
    pub findings: BTreeMap<Key, Finding>,
    /// The error, if the last check failed.
    pub failed: Option<String>,
}

/// What each receiver has been notified of. A notification that was not delivered is sent again after the next check.
#[derive(Debug, Clone, Default)]
pub struct NotificationState {
    pub cluster: Option<ClusterName>,
    pub webhook: Notified,
    pub alertmanager: Notified,
    /// When each current finding was first observed, in RFC 3339 format.
    pub since: BTreeMap<Key, crate::units::Timestamp>,
}

/// The changes to notify a receiver of.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub appeared: Vec<Finding>,
    pub gone: Vec<Finding>,
    /// Whether checks have started to fail, or have recovered.
    pub sight: Sight,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sight {
    AsBefore,
    Lost { why: String },
    Back,
}

impl Change {
    pub fn is_none(&self) -> bool {
        self.appeared.is_empty() && self.gone.is_empty() && self.sight == Sight::AsBefore
    }
}

/// Returns the current findings, plus earlier findings whose checks could not be run this time. A finding that a run in progress
/// explains is left out, unless it is known already. It is reported after that run, if it still applies.
pub fn known(before: &Notified, drift: &Drift) -> BTreeMap<Key, Finding> {
    let is_unchecked = |key: &Key| {
        let same = drift.checks.iter().find(|made| made.check == key.check && made.member == key.member);
        same.is_some_and(|made| matches!(made.outcome, Outcome::NotMade { .. }))
    };
    let open = before
        .findings
        .iter()
        .filter(|(key, _)| is_unchecked(key))
        .map(|(key, finding)| (key.clone(), finding.clone()));
    let is_reported = |finding: &&Finding| !drift.is_muted(finding) || before.findings.contains_key(&Key::of(finding));
    open.chain(drift.findings.iter().filter(is_reported).map(|finding| (Key::of(finding), finding.clone())))
        .collect_map()
}

/// Compares the last notification with the latest check. A failed check leaves the findings as they were.
pub fn change(heard: &Notified, check_result: Result<&Drift, &str>) -> Change {
    let drift = match check_result {
        Ok(drift) => drift,
        Err(why) => {
            let sight = if heard.failed.is_some() { Sight::AsBefore } else { Sight::Lost { why: why.to_owned() } };
            return Change { appeared: Vec::new(), gone: Vec::new(), sight };
        }
    };
    let now = known(heard, drift);
    let is_new = |finding: &&Finding| {
        let key = Key::of(finding);
        now.contains_key(&key) && !heard.findings.contains_key(&key)
    };
    Change {
        appeared: drift.findings.iter().filter(is_new).cloned().collect(),
        gone: heard
            .findings
            .iter()
            .filter(|(key, _)| !now.contains_key(key))
            .map(|(_, finding)| finding.clone())
            .collect(),
        sight: if heard.failed.is_some() { Sight::Back } else { Sight::AsBefore },
    }
}

/// Returns a receiver's state after it has been notified of this check.
pub fn heard(before: &Notified, check_result: Result<&Drift, &str>) -> Notified {
    match check_result {
        Err(why) => Notified { failed: Some(why.to_owned()), ..before.clone() },
        Ok(drift) => Notified { findings: known(before, drift), failed: None },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drift::muting::RunScope;
    use crate::drift::tests::scenario;
    use crate::plan::tests::builders::{Situation, healthy};
    use crate::testing::name;

    fn drift(situation: Situation) -> Drift {
        scenario(situation).drift()
    }

    #[test]
    fn only_new_and_resolved_findings_are_reported() {
        let up = drift(healthy("3.5.37"));
        let down = drift(healthy("3.5.37").down("m3"));
        let empty = Notified::default();
        assert!(change(&empty, Ok(&up)).is_none());
        let first = change(&empty, Ok(&down));
        assert_eq!((first.appeared.len(), first.gone.len()), (1, 0));
        let notified = heard(&empty, Ok(&down));
        assert!(change(&notified, Ok(&down)).is_none());
        let back = change(&notified, Ok(&up));
        assert_eq!((back.appeared.len(), back.gone.len()), (0, 1));
        assert_eq!(back.gone[0].rule, Check::MemberRunning);
    }

    #[test]
    fn rewording_a_finding_is_not_a_change() {
        let mut later = drift(healthy("3.5.37").down("m3"));
        let before = heard(&Notified::default(), Ok(&later));
        later.findings[0].observed = "in other words".to_owned();
        assert!(change(&before, Ok(&later)).is_none());
        later.findings[0].subject = "another".to_owned();
        let change = change(&before, Ok(&later));
        assert_eq!((change.appeared.len(), change.gone.len()), (1, 1));
    }

    /// A member that is briefly down does not report its version, so its version finding is not resolved.
    #[test]
    fn a_finding_stays_while_its_check_cannot_run() {
        let outdated = healthy("3.4.23").to("3.5.37");
        let is_about_m3 = |finding: &Finding| finding.member.as_ref().is_some_and(|name| name.as_str() == "m3");
        let before = drift(outdated.clone());
        let down = drift(outdated.down("m3"));
        let version_findings = before.findings.iter().filter(|finding| is_about_m3(finding)).count();
        assert!(version_findings > 0, "{before:?}");
        let notified = heard(&Notified::default(), Ok(&before));
        let stopped = change(&notified, Ok(&down));
        assert!(stopped.gone.is_empty(), "{:?}", stopped.gone);
        assert_eq!(stopped.appeared.iter().map(|finding| finding.rule).collect::<Vec<_>>(), [Check::MemberRunning]);
        let notified_again = heard(&notified, Ok(&down));
        let back = change(&notified_again, Ok(&before));
        assert!(back.appeared.is_empty(), "{:?}", back.appeared);
        assert_eq!(back.gone.iter().map(|finding| finding.rule).collect::<Vec<_>>(), [Check::MemberRunning]);
    }

    #[test]
    fn what_a_run_explains_is_reported_after_it_ends() {
        let after = drift(healthy("3.5.37").down("m3"));
        for scope in [RunScope::Members(vec![name("m3")]), RunScope::AnyOneMember, RunScope::Everything] {
            let mut during = after.clone();
            during.mute(&scope);
            assert!(change(&Notified::default(), Ok(&during)).is_none(), "{scope:?}");
            let notified = heard(&Notified::default(), Ok(&during));
            assert_eq!(change(&notified, Ok(&after)).appeared.len(), 1);
        }
    }

    #[test]
    fn what_a_run_does_not_explain_is_reported_at_once() {
        let down_members = |situation, scope| {
            let mut during = drift(situation);
            during.mute(&scope);
            let appeared = change(&Notified::default(), Ok(&during)).appeared;
            appeared.iter().filter(|finding| finding.rule == Check::MemberRunning).count()
        };
        let one = healthy("3.5.37").down("m3");
        let two = healthy("3.5.37").down("m2").down("m3");
        assert_eq!(down_members(one.clone(), RunScope::Members(vec![name("m2")])), 1);
        assert_eq!(down_members(one, RunScope::Nothing), 1);
        assert_eq!(down_members(two.clone(), RunScope::Members(vec![name("m2")])), 2);
        assert_eq!(down_members(two, RunScope::AnyOneMember), 2);
    }

    #[test]
    fn a_failed_check_is_reported_once_and_resolves_no_finding() {
        let down = drift(healthy("3.5.37").down("m3"));
        let before = heard(&Notified::default(), Ok(&down));
        let lost = change(&before, Err("no route"));
        assert_eq!(lost.sight, Sight::Lost { why: "no route".to_owned() });
        assert!(lost.gone.is_empty());
        let after_failure = heard(&before, Err("no route"));
        assert!(change(&after_failure, Err("no route, still")).is_none());
        let back = change(&after_failure, Ok(&down));
        assert_eq!((back.sight.clone(), back.appeared.len(), back.gone.len()), (Sight::Back, 0, 0));
        assert!(!back.is_none());
    }
}
