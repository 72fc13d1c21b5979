//! Tests that each gate of a wait has its own timeout.

use std::time::Duration;

use crate::execute::gates::Judgement;
use crate::execute::gates::wait::{Verdict, Wait};
use crate::plan::model::Gate;
use crate::units::{MemberName, RaftTerm, Sha256, Span, Version};

const START: usize = 0;
const HEALTHY: usize = 1;

fn name(text: &str) -> MemberName {
    text.parse().unwrap()
}

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// Returns gates that allow a member ten minutes to start, and then eight seconds for all members to become healthy.
fn gates() -> [Gate; 3] {
    [
        Gate::RunsVersion {
            member: name("m1"),
            version: Version::new(3, 2, 32),
            sha256: Sha256::of(b"etcd"),
            within: Span::from_secs(600),
        },
        Gate::AllHealthy { within: Span::from_secs(8) },
        Gate::Soak { span: Span::from_secs(6) },
    ]
}

fn unmet(indexes: &[usize], culprit: &str) -> Judgement {
    Judgement {
        waiting: vec![format!("{culprit} fails the gate")],
        culprits: [name(culprit)].into(),
        not_up: indexes.contains(&START),
        unmet: indexes.iter().copied().collect(),
        ..Judgement::default()
    }
}

fn soaking() -> Judgement {
    Judgement { waiting: vec!["soak".to_owned()], time_left: seconds(5), ..Judgement::default() }
}

fn has_failed(verdict: &Verdict) -> bool {
    matches!(verdict, Verdict::Failed(_))
}

#[test]
fn a_member_that_dies_during_the_soak_gets_its_gates_timeout() {
    let mut wait = Wait::new(&gates(), seconds(0));
    assert!(!has_failed(&wait.update(soaking(), true, seconds(1))));
    assert_eq!(wait.timeout(), seconds(6));
    assert!(!has_failed(&wait.update(unmet(&[HEALTHY], "m3"), true, seconds(2))));
    assert_eq!(wait.timeout(), seconds(10), "the reported timeout is the one that is enforced");
    assert!(!has_failed(&wait.update(unmet(&[HEALTHY], "m3"), true, seconds(10))));
    assert!(has_failed(&wait.update(unmet(&[HEALTHY], "m3"), true, seconds(11))));
}

/// A member with a flapping connection causes an election each time, and all members are healthy in between.
#[test]
fn one_election_restarts_the_soak_and_repeated_ones_fail_it() {
    let with_term = |term| Judgement { term: Some(RaftTerm(term)), ..soaking() };
    let mut wait = Wait::new(&gates(), seconds(0));
    for (at, term) in [(1, 7), (4, 7), (5, 8)] {
        assert!(!has_failed(&wait.update(with_term(term), true, seconds(at))));
    }
    assert_eq!(wait.steady(seconds(7)), seconds(2));
    for (at, term) in [(8, 9), (11, 10)] {
        assert!(!has_failed(&wait.update(with_term(term), true, seconds(at))));
    }
    let Verdict::Failed(judgement) = wait.update(with_term(11), true, seconds(14)) else {
        panic!("the wait should have failed")
    };
    assert!(judgement.waiting[0].contains("keep electing") && judgement.waiting[0].contains("11"), "{judgement:?}");
    // Elections that a start causes are over before all members are healthy.
    let mut wait = Wait::new(&gates(), seconds(0));
    for term in 1..20 {
        let starting = Judgement { term: Some(RaftTerm(term)), ..unmet(&[START, HEALTHY], "m1") };
        assert!(!has_failed(&wait.update(starting, true, seconds(term))));
    }
    assert!(!has_failed(&wait.update(with_term(20), true, seconds(21))));
}

#[test]
fn only_the_start_is_timed_while_the_current_member_starts() {
    let mut wait = Wait::new(&gates(), seconds(0));
    for at in (0..600).step_by(10) {
        assert!(!has_failed(&wait.update(unmet(&[START, HEALTHY], "m1"), true, seconds(at))));
    }
    // The member is up, and the other gates' timers start now.
    assert!(!has_failed(&wait.update(unmet(&[HEALTHY], "m1"), true, seconds(600))));
    assert!(!has_failed(&wait.update(unmet(&[HEALTHY], "m1"), true, seconds(608))));
    assert!(has_failed(&wait.update(unmet(&[HEALTHY], "m1"), true, seconds(609))));
}

#[test]
fn a_member_that_does_not_start_fails_at_its_own_timeout() {
    let mut wait = Wait::new(&gates(), seconds(0));
    for at in (0..=600).step_by(10) {
        assert!(!has_failed(&wait.update(unmet(&[START], "m1"), true, seconds(at))));
    }
    assert!(has_failed(&wait.update(unmet(&[START], "m1"), true, seconds(601))));
}

#[test]
fn an_observation_from_before_a_suspension_does_not_fail_a_wait() {
    let mut wait = Wait::new(&gates(), seconds(0));
    assert!(!has_failed(&wait.update(unmet(&[HEALTHY], "m1"), true, seconds(1))));
    wait.should_check_health(seconds(2));
    // The observation started before the suspension, and finishes an hour later.
    assert!(!has_failed(&wait.update(unmet(&[HEALTHY], "m1"), true, seconds(3602))));
    // The timer continues where it stopped, with 2 of its 8 s used.
    wait.should_check_health(seconds(3603));
    assert!(!has_failed(&wait.update(unmet(&[HEALTHY], "m1"), true, seconds(3608))));
    assert_eq!(wait.timeout(), seconds(3609), "the reported timeout is in clock time");
    assert!(has_failed(&wait.update(unmet(&[HEALTHY], "m1"), true, seconds(3610))));
    assert_eq!(wait.elapsed(seconds(3610)), seconds(3610), "so is the elapsed time");
}

#[test]
fn a_repeatedly_suspended_controller_does_not_wait_forever() {
    let mut wait = Wait::new(&gates(), seconds(0));
    let failed_at = (0..100).find(|turn| has_failed(&wait.update(unmet(&[HEALTHY], "m1"), true, seconds(turn * 60))));
    assert_eq!(failed_at, Some(9));
}

#[test]
fn a_flapping_gate_eventually_times_out() {
    let mut wait = Wait::new(&gates(), seconds(0));
    let failed_at = (0..2000).step_by(2).find(|&at| {
        wait.update(soaking(), true, seconds(at));
        has_failed(&wait.update(unmet(&[HEALTHY], "m3"), true, seconds(at + 1)))
    });
    assert_eq!(failed_at, Some(614));
}

#[test]
fn health_checks_back_off() {
    let mut wait = Wait::new(&gates(), seconds(0));
    let mut checked_at = Vec::new();
    for at in (0..6000).step_by(10) {
        let now = Duration::from_millis(at);
        if wait.should_check_health(now) {
            checked_at.push(at);
        }
        assert!(!has_failed(&wait.update(unmet(&[HEALTHY], "m1"), true, now)));
    }
    assert_eq!(checked_at, [0, 100, 300, 700, 1500, 2500, 3500, 4500, 5500]);
}
