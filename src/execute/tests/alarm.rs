//! Tests which alarms count as raised by a member's change. The step changes m1.

use std::time::Duration;

use super::gates::{change, name, observation, unresponsive};
use crate::execute::gates::alarm::Change;
use crate::execute::gates::{GateObservation, judge};
use crate::facts::inventory::{Alarm, IllHealth};
use crate::plan::model::{Gate, Step};
use crate::testing::{KNOWLEDGE, argument, member_facts};
use crate::units::{Bytes, MemberId, Span};
use crate::view::testing::fixtures::upgrade;

const AMPLE: &str = "1073741824";

fn step() -> Step {
    let plan = upgrade();
    let step = plan.steps().find(|step| step.action.disrupts() == Some(&name("m1"))).unwrap();
    let within = Span::from_secs(10);
    Step { before: vec![Gate::AllHealthy { within }, Gate::OneLeader { within }], ..step.clone() }
}

fn change_from<'s>(step: &'s Step, previous_quota: &str) -> Option<Change<'s>> {
    let mut facts = member_facts(1, "3.1.20");
    facts.options.push(argument("quota-backend-bytes", previous_quota));
    Change::of(step, |_| Some(&facts), &KNOWLEDGE)
}

/// Each database has 41 MB.
fn with_alarms(alarms: &[(u64, &str)]) -> GateObservation {
    let mut observation = observation();
    for member in ["m1", "m2", "m3"] {
        change(&mut observation, member, |facts| {
            facts.db_size = Some(Bytes::mebi(41));
            facts.unhealthy = Some(IllHealth::Reported("ALARM".to_owned()));
            facts.alarms =
                alarms.iter().map(|(id, kind)| Alarm { member: MemberId(*id), kind: (*kind).to_owned() }).collect();
        });
    }
    observation
}

#[test]
fn only_the_changed_member_is_blamed_for_its_alarm() {
    let step = step();
    for previous_quota in [AMPLE, "0", "-1"] {
        let failure = change_from(&step, previous_quota).unwrap().failure(&with_alarms(&[(1, "NOSPACE")])).unwrap();
        assert_eq!(Vec::from_iter(failure.unwell), [name("m1")]);
        assert!(failure.waiting[0].contains("quota-backend-bytes"), "{:?}", failure.waiting);
    }
}

#[test]
fn an_alarm_that_the_previous_quota_also_justifies_stays() {
    let step = step();
    for previous_quota in [Bytes::mebi(40), Bytes::mebi(42), Bytes::mebi(44)] {
        let change = change_from(&step, &previous_quota.0.to_string()).unwrap();
        assert_eq!(change.raised_alarm(&with_alarms(&[(1, "NOSPACE")])), None, "{previous_quota}");
    }
}

#[test]
fn corruption_and_the_alarms_of_other_members_stay() {
    let step = step();
    let change = change_from(&step, AMPLE).unwrap();
    for other in [(1, "CORRUPT"), (2, "NOSPACE")] {
        assert_eq!(change.raised_alarm(&with_alarms(&[other])), None);
        assert_eq!(change.failure(&with_alarms(&[(1, "NOSPACE"), other])), None);
    }
}

#[test]
fn an_alarm_that_may_be_older_than_the_step_stays() {
    let step = Step { before: vec![Gate::AllServe { within: Span::from_secs(10) }], ..step() };
    assert!(change_from(&step, AMPLE).is_none());
}

#[test]
fn the_member_is_stopped_again_only_while_the_others_serve() {
    let step = step();
    let gates = change_from(&step, AMPLE).unwrap().gates_for_rollback();
    let mut observation = with_alarms(&[(1, "NOSPACE")]);
    assert!(judge(&gates, &observation, Duration::MAX).passes());
    unresponsive(&mut observation, "m3");
    assert!(!judge(&gates, &observation, Duration::MAX).passes());
}
