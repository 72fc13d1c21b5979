//! Finds options that a running member has been given since its start, and with which its own version would exit.

use crate::facts::survey::SurveyedMember;
use crate::knowledge::{Effect, Knowledge};
use crate::plan::base::findings::Findings;
use crate::plan::base::transition::Transition;
use crate::plan::model::Refusal;
use crate::plan::preconditions::checks::options;
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::RuleId;

pub(crate) fn refusals(cluster: &Cluster, member: &SurveyedMember<'_>, knowledge: &Knowledge) -> Vec<Refusal> {
    let (Some(facts), Some(etcd)) = (member.facts(), member.etcd()) else { return Vec::new() };
    if facts.next_start.is_none() && !facts.restart.config_is_newer {
        return Vec::new();
    }
    let version = &etcd.server_version;
    let restart = Transition::restart(version, [member.view.name.clone()].into());
    let mut findings = Findings::default();
    options::check_member(cluster, &restart, knowledge, member, None, &mut findings);
    let exits = |refusal: &Refusal| {
        let mut rules = knowledge.config_rules(version);
        refusal.is(PlanRule::OptionRemoved)
            || rules.any(|rule| rule.effect == Effect::Exits && refusal.rule == RuleId::from(&rule.fact))
    };
    findings.refusals.into_iter().filter(exits).collect()
}
