//! The wait that the upgrade guides recommend after each member of a cluster with a lot of v2 data.

use crate::facts::survey::SurveyedMember;
use crate::plan::model::Gate;
use crate::plan::preconditions::preparation::backup::v2_size;
use crate::plan::steps::upgrade::StepInputs;
use crate::units::Span;

/// Returns the wait for this member, if the rung needs one.
pub fn gate(from: &StepInputs<'_>, member: &SurveyedMember<'_>) -> Option<Gate> {
    if !from.path.is_rung() {
        return None;
    }
    let rule = from.knowledge.timing().settle(&from.path.to)?;
    let size = v2_size(member.facts()?, member.etcd())?;
    let recommended = rule.wait_for(size)?;
    if !from.survey.serving().any(|(_, etcd)| etcd.v2_keys.is_some_and(|keys| keys > 0)) {
        return None;
    }
    // The spec's value replaces the guide's shorter wait. The longer wait is scaled in proportion.
    let declared = from.cluster.rollout.v2_settle;
    let span = if recommended > rule.wait {
        let factor = recommended.duration().as_secs_f64() / rule.wait.duration().as_secs_f64().max(1.0);
        Span::from(declared.duration().mul_f64(factor))
    } else {
        declared
    };
    if span.is_zero() {
        return None;
    }
    // Cite this rung's guide, if the rule lists it.
    let guide = format!("upgrade_{}.", from.path.to.minor().to_string().replace('.', "_"));
    let sources: Vec<String> = rule.fact.sources.iter().map(ToString::to_string).collect();
    let source = sources.iter().find(|source| source.contains(&guide)).or(sources.first()).cloned().unwrap_or_default();
    Some(Gate::V2Settle { span, size, source })
}
