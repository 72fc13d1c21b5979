//! Works out what has changed since the last notification.

use std::collections::BTreeMap;

use crate::drift::{Check, Drift, Finding, Outcome};
use crate::units::{ClusterName, MemberName};

/// Identifies a finding across checks, regardless of its wording. A certificate that expires in 17 days is the same
/// finding as when it expired in 18.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    pub check: Check,
    pub member: Option<MemberName>,
    pub subject: String,
}

impl Key {
    #[must_use]
    pub fn of(finding: &Finding) -> Self {
        Self { check: finding.check, member: finding.member.clone(), subject: finding.subject.clone() }
    }
}

/// What a receiver was last notified of: the findings, and whether the check failed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Heard {
    pub findings: BTreeMap<Key, Finding>,
    /// The error, if the last check failed.
    pub failed: Option<String>,
}

/// What each receiver has been notified of. A notification that was not delivered is sent again after the next check.
#[derive(Debug, Clone, Default)]
pub struct Told {
    pub cluster: Option<ClusterName>,
    pub webhook: Heard,
    pub alertmanager: Heard,
    /// When each current finding was first observed, in RFC 3339 format.
    pub since: BTreeMap<Key, String>,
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
    #[must_use]
    pub fn is_none(&self) -> bool {
        self.appeared.is_empty() && self.gone.is_empty() && self.sight == Sight::AsBefore
    }
}

/// Returns the current findings, plus earlier findings whose checks could not be run this time. While a run is in
/// progress, returns the findings from before it: whatever the run changes is reported after it ends, if it still
/// applies.
#[must_use]
pub fn known(before: &Heard, drift: &Drift) -> BTreeMap<Key, Finding> {
    if drift.under_way.is_some() {
        return before.findings.clone();
    }
    let is_open = |key: &Key| {
        let same = drift.checks.iter().find(|made| made.check == key.check && made.member == key.member);
        same.is_some_and(|made| matches!(made.outcome, Outcome::NotMade { .. }))
    };
    let open =
        before.findings.iter().filter(|(key, _)| is_open(key)).map(|(key, finding)| (key.clone(), finding.clone()));
    open.chain(drift.findings.iter().map(|finding| (Key::of(finding), finding.clone()))).collect()
}

/// Compares the last notification with the latest check. A failed check leaves the findings as they were.
#[must_use]
pub fn change(heard: &Heard, looked: Result<&Drift, &str>) -> Change {
    let drift = match (looked, &heard.failed) {
        (Err(_), Some(_)) => return Change { appeared: Vec::new(), gone: Vec::new(), sight: Sight::AsBefore },
        (Err(why), None) => {
            return Change { appeared: Vec::new(), gone: Vec::new(), sight: Sight::Lost { why: why.to_owned() } };
        }
        (Ok(drift), _) => drift,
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
#[must_use]
pub fn heard(before: &Heard, looked: Result<&Drift, &str>) -> Heard {
    match looked {
        Err(why) => Heard { failed: Some(why.to_owned()), ..before.clone() },
        Ok(drift) => Heard { findings: known(before, drift), failed: None },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drift::tests::told;
    use crate::plan::tests::builders::{Situation, healthy};

    fn drift(situation: Situation) -> Drift {
        told(situation).drift()
    }

    #[test]
    fn only_what_is_new_or_gone_is_told() {
        let (well, down) = (drift(healthy("3.5.33")), drift(healthy("3.5.33").down("m3")));
        let nobody = Heard::default();
        assert!(change(&nobody, Ok(&well)).is_none());
        let first = change(&nobody, Ok(&down));
        assert_eq!((first.appeared.len(), first.gone.len()), (1, 0));
        let heard_of_it = heard(&nobody, Ok(&down));
        assert!(change(&heard_of_it, Ok(&down)).is_none());
        let back = change(&heard_of_it, Ok(&well));
        assert_eq!((back.appeared.len(), back.gone.len()), (0, 1));
        assert_eq!(back.gone[0].check, Check::MemberRunning);
    }

    #[test]
    fn other_words_for_the_same_thing_are_no_change() {
        let mut later = drift(healthy("3.5.33").down("m3"));
        let before = heard(&Heard::default(), Ok(&later));
        later.findings[0].found = "in other words".to_owned();
        assert!(change(&before, Ok(&later)).is_none());
        later.findings[0].subject = "another".to_owned();
        let change = change(&before, Ok(&later));
        assert_eq!((change.appeared.len(), change.gone.len()), (1, 1));
    }

    /// A member that is briefly down does not report its version, so its version finding is not resolved.
    #[test]
    fn what_cannot_be_checked_stays_as_it_was() {
        let there = healthy("3.4.23").to("3.5.33");
        let of_m3 = |finding: &Finding| finding.member.as_ref().is_some_and(|name| name.as_str() == "m3");
        let (before, down) = (drift(there.clone()), drift(there.down("m3")));
        let of_version = before.findings.iter().filter(|finding| of_m3(finding)).count();
        assert!(of_version > 0, "{before:?}");
        let heard_of_it = heard(&Heard::default(), Ok(&before));
        let stopped = change(&heard_of_it, Ok(&down));
        assert!(stopped.gone.is_empty(), "{:?}", stopped.gone);
        assert_eq!(stopped.appeared.iter().map(|finding| finding.check).collect::<Vec<_>>(), [Check::MemberRunning]);
        let heard_of_that = heard(&heard_of_it, Ok(&down));
        let back = change(&heard_of_that, Ok(&before));
        assert!(back.appeared.is_empty(), "{:?}", back.appeared);
        assert_eq!(back.gone.iter().map(|finding| finding.check).collect::<Vec<_>>(), [Check::MemberRunning]);
    }

    #[test]
    fn what_a_run_changes_is_told_when_it_has_ended() {
        let mut during = drift(healthy("3.5.33").down("m3"));
        during.under_way = Some("20260102T030000Z-aaaaaaaa".to_owned());
        assert!(change(&Heard::default(), Ok(&during)).is_none());
        let heard_of_it = heard(&Heard::default(), Ok(&during));
        during.under_way = None;
        assert_eq!(change(&heard_of_it, Ok(&during)).appeared.len(), 1);
    }

    #[test]
    fn a_look_that_failed_is_told_once_and_makes_no_finding_go() {
        let down = drift(healthy("3.5.33").down("m3"));
        let before = heard(&Heard::default(), Ok(&down));
        let lost = change(&before, Err("no route"));
        assert_eq!(lost.sight, Sight::Lost { why: "no route".to_owned() });
        assert!(lost.gone.is_empty());
        let blind = heard(&before, Err("no route"));
        assert!(change(&blind, Err("no route, still")).is_none());
        let back = change(&blind, Ok(&down));
        assert_eq!((back.sight.clone(), back.appeared.len(), back.gone.len()), (Sight::Back, 0, 0));
        assert!(!back.is_none());
    }
}
