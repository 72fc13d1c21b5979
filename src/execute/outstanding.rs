//! Tracks which members a step is still waiting for, and reports progress as they respond, so that the user can see
//! which one is slow.

use std::collections::BTreeSet;
use std::future::Future;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::execute::event::Event;
use crate::plan::model::StepId;
use crate::units::MemberName;

/// The members that were queried in parallel and have not responded yet.
pub struct Outstanding<'a> {
    events: &'a (dyn Fn(Event) + Send + Sync),
    step: StepId,
    /// What is expected from each member, such as "the hash of its data".
    what: &'static str,
    /// The timeout for each response.
    bound: Duration,
    left: Mutex<BTreeSet<MemberName>>,
}

impl<'a> Outstanding<'a> {
    pub fn new(
        (events, step): (&'a (dyn Fn(Event) + Send + Sync), StepId),
        (what, bound): (&'static str, Duration),
        members: impl IntoIterator<Item = &'a MemberName>,
    ) -> Self {
        let left = Mutex::new(members.into_iter().cloned().collect());
        let outstanding = Self { events, step, what, bound, left };
        outstanding.tell(&outstanding.left.lock().unwrap_or_else(PoisonError::into_inner));
        outstanding
    }

    /// Awaits one member's response.
    pub async fn of<T>(&self, member: &MemberName, answer: impl Future<Output = T>) -> T {
        let answer = answer.await;
        let mut left = self.left.lock().unwrap_or_else(PoisonError::into_inner);
        left.remove(member);
        self.tell(&left);
        answer
    }

    fn tell(&self, left: &BTreeSet<MemberName>) {
        if left.is_empty() {
            return;
        }
        let names: Vec<&str> = left.iter().map(MemberName::as_str).collect();
        let what = format!("waiting for {} ({})", self.what, names.join(", "));
        (self.events)(Event::takes_time(self.step, what, Some(self.bound)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn tells_who_is_left() {
        let told = Mutex::new(Vec::new());
        let events = |event| {
            let Event::Progress { what, bound_ms, .. } = event else { panic!("{event:?}") };
            told.lock().unwrap().push((what, bound_ms));
        };
        let members: Vec<MemberName> = ["m1", "m2"].map(|name| name.parse().unwrap()).to_vec();
        let asked = Outstanding::new((&events, StepId(3)), ("the hash", Duration::from_secs(2)), &members);
        assert_eq!(asked.of(&members[0], async { 7 }).await, 7);
        asked.of(&members[1], async {}).await;
        let line = |who: &str| (format!("waiting for the hash ({who})"), Some(2_000));
        assert_eq!(*told.lock().unwrap(), [line("m1, m2"), line("m2")]);
    }
}
