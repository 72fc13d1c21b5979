//! Exported items that only earlier releases need.

use std::convert::Infallible;
use std::time::Duration;

use crate::execute::engine::Engine;
use crate::execute::gates::wait::{Verdict, Wait};
use crate::execute::gates::{GateObservation, Judgement};
use crate::execute::interfaces::availability::{Away, Quiet, Record, RequestOutcome};
use crate::execute::interfaces::event::Event;
use crate::execute::live::probe::{Reporter, Watcher};
use crate::execute::live::world::MemberWorld;
use crate::facts::inventory::EtcdFacts;
use crate::plan::model::{Gate, StepId};
use crate::units::{MemberName, renamed_methods};

renamed_methods! {
    impl Watcher {
        fn turn_to(&self, step: StepId) => self.enter_step(step);
        fn teller(&self) -> Reporter => self.reporter();
    }
    impl Reporter {
        async fn tell(self, events: &(dyn Fn(Event) + Send + Sync)) -> Infallible => self.report(events).await;
    }
    impl Quiet {
        async fn keep_away(&self) -> Away => self.suspend().await;
    }
    impl Record {
        fn turn_to(&mut self, step: StepId) => self.enter_step(step);
        fn tried(&mut self, name: &MemberName, outcome: RequestOutcome, took: Duration, now: Duration)
            => self.record_attempt(name, outcome, took, now);
    }
    impl Engine<'_> {
        fn member_that_is_down(&self) -> Option<MemberName> => self.stopped_member();
    }
    impl Event {
        fn takes_time(step: StepId, what: impl Into<String>, bound: Option<Duration>) -> Self
            => Self::slow_operation(step, what, bound);
    }
    impl Judgement {
        fn holds(&self) -> bool => self.passes();
    }
    impl GateObservation {
        fn answering(&self) -> impl Iterator<Item = (&MemberName, &EtcdFacts)> => self.responding();
    }
    impl Wait {
        fn go_on(self, gates: &[Gate], now: Duration) -> Self => self.resume(gates, now);
        fn bound(&self) -> Duration => self.timeout();
        fn has_told(&self) -> bool => self.has_reported();
        fn asks_health(&mut self, now: Duration) -> bool => self.should_check_health(now);
        fn take(&mut self, judgement: Judgement, includes_health: bool, now: Duration) -> Verdict
            => self.update(judgement, includes_health, now);
    }
    impl MemberWorld {
        async fn let_go(&self) -> Away => self.disconnect().await;
    }
}
