//! Tests the availability statistics with synthetic requests.

use std::time::Duration;

use proptest::prelude::*;

use crate::execute::interfaces::availability::histogram::Histogram;
use crate::execute::interfaces::availability::record::RequestOutcome;
use crate::execute::interfaces::availability::strip::{MAX_CELLS, RecentStrip, RunStrip};
use crate::execute::interfaces::availability::{Answers, Cause, Mark, Quiet, Record};
use crate::plan::model::StepId;
use crate::spec::model::Probe;
use crate::units::MemberName;

fn name(number: usize) -> MemberName {
    format!("m{number}").parse().unwrap()
}

fn ms(number: u64) -> Duration {
    Duration::from_millis(number)
}

fn record(max_stall: Option<u64>) -> Record {
    Record::new(Probe::Read, (1..=3).map(name), max_stall.map(ms))
}

fn confirm_links(record: &mut Record, now: u64) {
    (1..=3).for_each(|member| record.confirm_link(&name(member), ms(now), MAX_GAP));
}

fn attempt(record: &mut Record, member: usize, result: (RequestOutcome, Duration), now: u64) {
    confirm_links(record, now);
    record.record_over_link(&name(member), result, ms(now), MAX_GAP);
}

/// Advances the clock, ticking as often as the probe does.
fn advance(record: &mut Record, from: u64, to: u64) {
    for now in (from..=to).step_by(50) {
        confirm_links(record, now);
    }
}

fn answered(record: &mut Record, member: usize, now: u64) {
    attempt(record, member, (RequestOutcome::Answered, ms(2)), now);
}

fn failed(record: &mut Record, member: usize, now: u64) {
    attempt(record, member, (RequestOutcome::Failed(Cause::Unreachable), ms(1)), now);
}

fn whole(record: &Record) -> Answers {
    record.whole().unwrap()
}

#[test]
fn a_cluster_stall_is_the_time_without_any_response() {
    let mut record = record(None);
    answered(&mut record, 1, 100);
    answered(&mut record, 2, 300);
    failed(&mut record, 1, 500);
    advance(&mut record, 500, 900);
    answered(&mut record, 3, 950);
    answered(&mut record, 1, 1000);
    let stats = whole(&record);
    assert_eq!((stats.cluster.stall_ms, stats.cluster.stalled_at_ms), (650, Some(300)));
    assert_eq!((stats.cluster.tries, stats.cluster.errors), (5, 1));
    assert_eq!(stats.members[&name(1)].stall_ms, 900);
    assert_eq!(stats.members[&name(1)].causes.unreachable, 1);
}

#[test]
fn time_before_the_first_response_is_not_a_stall() {
    let mut record = record(Some(1000));
    for now in (0..5000).step_by(200) {
        failed(&mut record, 1, now);
    }
    assert_eq!(record.stalled(), None);
    answered(&mut record, 1, 5000);
    assert_eq!(whole(&record).cluster.stall_ms, 0);
}

#[test]
fn an_ongoing_stall_is_detected_before_it_ends() {
    let mut record = record(Some(1000));
    record.enter_step(StepId(4));
    answered(&mut record, 1, 100);
    advance(&mut record, 100, 1100);
    assert_eq!(record.stalled(), None);
    advance(&mut record, 1150, 1200);
    let stalled = record.stalled().unwrap();
    assert_eq!(stalled.step, Some(StepId(4)));
    assert_eq!(record.longest_stall(), ms(1100));
}

/// A suspended controller sends no requests.
#[test]
fn time_while_the_controller_is_suspended_does_not_count() {
    let mut record = record(Some(2000));
    answered(&mut record, 1, 100);
    advance(&mut record, 100, 300);
    answered(&mut record, 2, 60_300);
    assert_eq!(record.stalled(), None);
    assert_eq!(whole(&record).cluster.stall_ms, 200);
}

#[test]
fn statistics_are_kept_for_each_step_and_for_the_run() {
    let mut record = record(None);
    record.enter_step(StepId(1));
    answered(&mut record, 1, 100);
    answered(&mut record, 2, 200);
    let first = record.end_step(StepId(1)).unwrap();
    record.enter_step(StepId(2));
    failed(&mut record, 3, 300);
    answered(&mut record, 1, 900);
    let second = record.end_step(StepId(2)).unwrap();
    assert_eq!((first.cluster.tries, first.cluster.errors, first.cluster.stall_ms), (2, 0, 100));
    assert_eq!((second.cluster.tries, second.cluster.errors, second.cluster.stall_ms), (2, 1, 700));
    assert_eq!((second.strip, record.end_step(StepId(2)), record.open_steps().len()), (None, None, 0));
    assert_eq!(whole(&record).cluster.tries, 4);
}

#[test]
fn a_run_without_requests_has_no_statistics() {
    let mut record = record(Some(1000));
    record.enter_step(StepId(1));
    advance(&mut record, 0, 3000);
    assert_eq!((record.whole(), record.end_step(StepId(1)), record.stalled()), (None, None, None));
}

#[test]
fn the_strip_shows_the_worst_outcome_of_each_interval() {
    let mut record = record(None);
    answered(&mut record, 1, 100);
    failed(&mut record, 1, 600);
    answered(&mut record, 1, 700);
    advance(&mut record, 700, 1600);
    attempt(&mut record, 2, (RequestOutcome::Answered, ms(700)), 1600);
    let strip = whole(&record).strip.unwrap();
    assert_eq!(
        (strip.cell_ms, strip.members[&name(1)].as_str(), strip.members[&name(2)].as_str()),
        (500, ".x", "-OOO")
    );
    assert_eq!(strip.members[&name(3)], "");
    let last: Vec<String> = record.recent(ms(2000)).into_iter().map(|one| one.letters).collect();
    assert_eq!(last, [".x--", "-OOO", "----"]);
}

#[test]
fn marks_round_trip_through_letters() {
    for mark in Mark::ALL {
        assert_eq!(Mark::of_letter(mark.letter()), Some(mark));
    }
    assert_eq!(Mark::of_letter('?'), None);
}

#[tokio::test]
async fn the_probe_is_suspended_while_the_guard_lives() {
    let quiet = Quiet::default();
    let client = crate::etcd::Client::new(crate::etcd::Endpoint {
        label: "m1".to_owned(),
        dial: crate::etcd::testing::dialer(1),
        tls: None,
        http: Vec::new(),
        login: None,
        deadline: ms(100),
    });
    let is_away = quiet.begin(&client);
    let away = quiet.suspend().await;
    assert!(*is_away.borrow());
    drop(away);
    assert!(!*is_away.borrow());
}

proptest! {
    #[test]
    fn a_quantile_is_accurate_to_a_sixteenth(mut times in prop::collection::vec(0u64..5_000_000, 1..200), percent in 1u64..=100) {
        let mut histogram = Histogram::default();
        times.iter().for_each(|us| histogram.add(Duration::from_micros(*us)));
        times.sort_unstable();
        let exact = times[(times.len() as u64 * percent).div_ceil(100).max(1) as usize - 1];
        let estimate = u64::try_from(histogram.quantile(percent).unwrap().as_micros()).unwrap();
        prop_assert!(estimate >= exact && estimate <= exact + exact / 16 + 1, "{estimate} for {exact}");
    }

    #[test]
    fn the_histogram_accepts_any_latency(us in any::<u64>()) {
        let mut histogram = Histogram::default();
        histogram.add(Duration::from_micros(us));
        prop_assert!(histogram.quantile(99).is_some());
    }

    /// A single member's stall is never shorter than the cluster's.
    #[test]
    fn statistics_are_consistent(tries in prop::collection::vec((1usize..=3, any::<bool>(), 1u64..900), 1..300)) {
        let mut record = record(None);
        let mut now = 0;
        let mut successes = 0;
        let mut last = None;
        let mut longest = 0;
        for (member, is_answer, later) in &tries {
            advance(&mut record, now, now + later);
            now += later;
            if *is_answer {
                longest = longest.max(last.map_or(0, |last| now - last));
                last = Some(now);
                successes += 1;
                answered(&mut record, *member, now);
            } else {
                failed(&mut record, *member, now);
            }
        }
        longest = longest.max(last.map_or(0, |last| now - last));
        let stats = whole(&record);
        prop_assert_eq!(stats.cluster.stall_ms, longest);
        prop_assert_eq!(stats.cluster.tries - stats.cluster.errors, successes);
        prop_assert_eq!(stats.members.values().map(|one| one.tries).sum::<u64>(), tries.len() as u64);
        for (number, one) in &stats.members {
            let ever = one.tries > one.errors;
            prop_assert!(!ever || number == &name(0) || one.stall_ms <= now);
        }
        let strip = stats.strip.unwrap();
        prop_assert!(strip.members.values().all(|letters| letters.len() <= MAX_CELLS));
    }

    #[test]
    fn a_strip_is_bounded_and_forgets_no_failure(spans in prop::collection::vec((0u64..20_000, 0u64..5_000), 1..400)) {
        let mut whole = RunStrip::default();
        let mut recent = RecentStrip::default();
        let mut now = 0;
        for (pause, took) in spans {
            now += pause;
            whole.note(Mark::Failed, ms(now), ms(now + took));
            recent.note(Mark::Failed, ms(now), ms(now + took));
            now += took;
        }
        let letters = whole.letters(whole.cell());
        prop_assert!(letters.len() <= MAX_CELLS && letters.ends_with('x'), "{letters}");
        prop_assert_eq!(whole.letters(whole.cell() * 4).len(), letters.len().div_ceil(4));
        prop_assert!(recent.letters(ms(now)).len() < 60);
    }
}

#[test]
fn members_count_only_between_joining_and_leaving() {
    let mut record = record(None);
    record.restrict_to(&[name(1), name(2)]);
    answered(&mut record, 1, 0);
    failed(&mut record, 3, 50);
    record.restrict_to(&[name(2), name(3)]);
    advance(&mut record, 50, 2000);
    failed(&mut record, 1, 2000);
    failed(&mut record, 3, 2000);
    let answers = whole(&record);
    assert_eq!((answers.members[&name(1)].errors, answers.members[&name(3)].errors), (0, 1));
    assert_eq!(answers.members[&name(1)].stall_ms, 50);
}

const MAX_GAP: Duration = Duration::from_millis(750);

fn all_answer_over_link(record: &mut Record, now: u64) {
    for member in 1..=3 {
        record.record_over_link(&name(member), (RequestOutcome::Answered, ms(100)), ms(now), MAX_GAP);
    }
}

/// The links to these members answer echoes, while no member responds.
fn echo(record: &mut Record, members: &[usize], from: u64, to: u64) {
    for now in (from..=to).step_by(250) {
        members.iter().for_each(|member| record.confirm_link(&name(*member), ms(now), MAX_GAP));
    }
}

#[test]
fn a_lost_link_is_unknown_time_and_no_stall() {
    let mut record = record(Some(2000));
    all_answer_over_link(&mut record, 100);
    all_answer_over_link(&mut record, 20_100);
    assert_eq!(record.stalled(), None);
    let unknown_ms = whole(&record).strip.unwrap().unknown_ms();
    assert!((19_000..=20_000).contains(&unknown_ms), "{unknown_ms}");
}

#[test]
fn silence_behind_a_working_link_is_a_stall() {
    let mut record = record(Some(2000));
    all_answer_over_link(&mut record, 100);
    echo(&mut record, &[1, 2, 3], 350, 2600);
    assert!(record.stalled().is_some());
}

#[test]
fn one_working_link_proves_no_stall() {
    let mut record = record(Some(2000));
    all_answer_over_link(&mut record, 100);
    echo(&mut record, &[1], 350, 10_000);
    assert_eq!(record.stalled(), None);
}

#[test]
fn a_stall_counts_on_both_sides_of_a_lost_link() {
    let mut record = record(Some(2000));
    all_answer_over_link(&mut record, 100);
    echo(&mut record, &[1, 2, 3], 350, 1600);
    echo(&mut record, &[1, 2, 3], 30_000, 30_250);
    assert_eq!(record.stalled(), None);
    echo(&mut record, &[1, 2, 3], 30_500, 31_000);
    assert!(record.stalled().is_some());
}
