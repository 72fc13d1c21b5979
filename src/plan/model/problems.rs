//! The problems that a planner reports, and the form in which a plan stores its warnings.

use serde::{Deserialize, Serialize};

use crate::knowledge::Fact;
use crate::plan::rules::PlanRule;
use crate::units::{MemberName, Problem, RuleId};

/// One reason why a plan was refused. There may be several.
pub type Refusal = Problem<RuleId>;

/// A warning or a remark in a plan. One about a member does not name it, so that equal ones are shown once.
pub type Note = Problem<RuleId>;

impl Problem<RuleId> {
    /// Returns a problem of the whole cluster.
    pub fn of(rule: PlanRule, problem: impl Into<Problem>) -> Self {
        problem.into().under(rule.into())
    }

    /// Returns a warning or a decision about the whole cluster.
    pub fn warning(rule: PlanRule, problem: impl Into<Problem>) -> Self {
        debug_assert!(rule.may_warn(), "the catalogue does not say why {} is harmless", rule.name());
        Self::of(rule, problem)
    }

    /// Returns a problem of the whole cluster that follows from a fact about etcd.
    pub fn of_fact(fact: &Fact, problem: impl Into<Problem>) -> Self {
        Self { source: fact.sources.first().map(ToString::to_string), ..problem.into().under(fact.into()) }
    }

    /// Whether this was reported under `rule`.
    pub fn is(&self, rule: PlanRule) -> bool {
        self.rule.as_str() == rule.name()
    }

    /// The planner's rule, or `None` if it was reported under a fact about etcd.
    pub fn plan_rule(&self) -> Option<PlanRule> {
        PlanRule::from_id(&self.rule)
    }
}

/// A message with the stable name of the rule that produced it.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Note"))]
pub(super) struct StoredNote<Text> {
    rule: RuleId,
    member: Option<MemberName>,
    text: Text,
    source: Option<String>,
    /// The file changes that quorate would make if the spec allowed them, in `diff -u` format.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    diff: Vec<String>,
}

/// The format has one text for the message and its fix, so a note that was read has all of it as its message.
pub(super) mod stored_notes {
    use serde::{Deserializer, Serializer};

    use super::*;

    pub fn serialize<S: Serializer>(notes: &[Note], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(notes.iter().map(|note| StoredNote {
            rule: note.rule.clone(),
            member: note.member.clone(),
            text: note.paragraph(),
            source: note.source.clone(),
            diff: note.diff.clone(),
        }))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Note>, D::Error> {
        let read = |StoredNote { rule, member, text, source, diff }: StoredNote<String>| Note {
            member,
            source,
            diff,
            ..Problem::observed(text).under(rule)
        };
        Ok(Vec::deserialize(deserializer)?.into_iter().map(read).collect())
    }
}
