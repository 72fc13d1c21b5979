//! The names under which the planner reports: the checks of `health::catalogue`, and the facts in `modules/etcd`.

pub(crate) use crate::health::catalogue::PlanRule;
use crate::knowledge::Fact;
use crate::units::RuleId;

impl PlanRule {
    /// Returns `None` for a fact about etcd.
    pub fn from_id(id: &RuleId) -> Option<Self> {
        Self::ALL.iter().copied().find(|rule| rule.name() == id.as_str())
    }
}

/// A fact from `modules/etcd` that the planner reports under without looking it up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FactRule {
    OptionsAccepted,
    NoV2Content,
    V2ApiOff,
}

impl From<PlanRule> for RuleId {
    fn from(rule: PlanRule) -> Self {
        Self::named(rule.name())
    }
}

impl From<FactRule> for RuleId {
    fn from(rule: FactRule) -> Self {
        Self::named(match rule {
            FactRule::OptionsAccepted => "options-accepted",
            FactRule::NoV2Content => "no-v2-content",
            FactRule::V2ApiOff => "v2-api-off",
        })
    }
}

impl From<&Fact> for RuleId {
    fn from(fact: &Fact) -> Self {
        Self::named(&fact.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::knowledge::FactKind;
    use crate::testing::KNOWLEDGE;

    #[test]
    fn every_name_identifies_one_rule_and_no_fact() {
        for &rule in PlanRule::ALL {
            assert_eq!(PlanRule::from_id(&rule.into()), Some(rule));
            let fact = KNOWLEDGE.explain(rule.name()).filter(|fact| fact.kind != FactKind::Option);
            assert!(fact.is_none(), "{} is also the name of a fact", rule.name());
        }
    }

    #[test]
    fn every_fact_rule_is_explained() {
        for rule in [FactRule::OptionsAccepted, FactRule::NoV2Content, FactRule::V2ApiOff] {
            assert!(KNOWLEDGE.explain(RuleId::from(rule).as_str()).is_some(), "{rule:?}");
        }
    }

    /// Covers the gate names as they appear in plans and journals.
    #[test]
    fn every_gate_is_explained() {
        use crate::facts::inventory::ListedMembers;
        use crate::plan::model::Gate;
        use crate::units::{MemberName, Minor, RaftIndex, Sha256, Span, Version};
        let within: Span = Span::from_secs(1);
        let member: MemberName = "m1".parse().unwrap();
        let version = Version::new(3, 2, 32);
        let gates = [
            Gate::AllHealthy { within },
            Gate::AllServe { within },
            Gate::OneLeader { within },
            Gate::MemberList { members: ListedMembers::default(), within },
            Gate::QuorumWithout { member: member.clone(), within },
            Gate::RunsVersion { member: member.clone(), version, sha256: Sha256::of(b""), within },
            Gate::CaughtUp { member: member.clone(), entries: RaftIndex(1), within },
            Gate::ClusterVersion { minor: Minor::new(3, 2), within },
            Gate::StorageReadable { minor: Minor::new(3, 6), within },
            Gate::Serving { members: vec![member], within },
            Gate::DeclaredMembers { names: Vec::new(), within },
            Gate::Soak { span: within },
            Gate::Settled { member: "m1".parse().unwrap(), watchers: 0, within },
            Gate::Voters { members: Vec::new(), peer_urls: Vec::new(), corrupt: Vec::new(), no_space: false, within },
        ];
        for gate in gates {
            let value = serde_json::to_value(&gate).unwrap();
            let name = value["type"].as_str().unwrap();
            assert!(PlanRule::from_id(&RuleId::named(name)).is_some(), "no rule explains the gate {name}");
        }
        assert!(PlanRule::from_id(&RuleId::named("v2-settle")).is_some());
    }
}
