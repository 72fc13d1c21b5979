//! The choices that make up a scenario, and stored scenarios.
//!
//! A seed means something else whenever the generator draws one number more. So a scenario that has found a fault is stored as
//! its choices, by name. Its seed then decides only the delays of the world, and any choice that was added later.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::sim::rng::Rng;
use crate::sim::{Weather, Work};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Choice {
    // The cluster and its spec.
    Members,
    Releases,
    Policy,
    Settings,
    AwaitsEvidence,
    IsFar,
    IsManaged,
    HasConfigFiles,
    Keys,
    UnitIsEnabled,
    UnitRestarts,
    Pace,
    KeepsPoints,
    SavesV2,
    // The faults.
    Faults,
    CrashPoints,
    UpgradeDiesAt,
    BadBinaryIsTheOldOne,
    Outages,
    FaultTarget,
    Disaster,
    IsSpared,
    FirstToFail,
    FailingMembers,
    HasHiddenQuorum,
    SurvivorDeafFor,
    Condition,
    // What the operator does.
    SavesPlans,
    SecondChange,
    ChangedMember,
    MemberFails,
    MovesToNewHost,
    GetsNewUrl,
    LostMemberEdit,
    NamesSurvivor,
    UpgradesFirst,
    RestoredRelease,
    UsesAnotherController,
    Command,
    Reverses,
    GoesOnAfterwards,
}

/// The answers to each choice, in the order in which they were needed.
pub type Choices = BTreeMap<Choice, Vec<Value>>;

/// The choices of one trial.
#[derive(Debug, Clone, Default)]
pub struct ChoiceLog {
    pub stored: Option<&'static Choices>,
    pub made: Choices,
}

/// One line of `regressions.jsonl`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StoredScenario {
    pub work: Work,
    pub weather: Weather,
    pub seed: u64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub checks_aborts: bool,
    /// Part of an event without which the scenario would not make its point.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_has: Option<String>,
    pub choices: Choices,
}

impl Rng {
    /// Returns the stored answer to a choice, or else the drawn one.
    pub fn choose<T: Serialize + DeserializeOwned>(&mut self, choice: Choice, draw: impl FnOnce(&mut Self) -> T) -> T {
        // Drawing in any case gives a stored scenario the delays that it had when it was recorded.
        let drawn = draw(self);
        let made = self.choices.made.entry(choice).or_default();
        let answer = match self.choices.stored.and_then(|stored| stored.get(&choice)?.get(made.len())) {
            Some(stored) => T::deserialize(stored).unwrap_or_else(|error| panic!("{choice:?} is {stored}: {error}")),
            None => drawn,
        };
        made.push(serde_json::json!(answer));
        answer
    }

    /// Chooses yes with this chance in percent.
    pub fn chance(&mut self, choice: Choice, percent: u64) -> bool {
        self.choose(choice, |rng| rng.percent(percent))
    }
}
