//! Settle: the guides' wait after each member of a cluster with much v2 data.

use crate::observe::inventory::{EtcdFacts, MemberFacts};
use crate::plan::model::Gate;
use crate::plan::steps::upgrade::Ingredients;
use crate::plan::survey::Surveyed;
use crate::units::{Bytes, Span};

/// How much v2 data a member holds, as the guides estimate it: the size of its newest raft snapshot. What was written since, and
/// before the first one everything, is in the log still: what the keys themselves take counts where that is more.
pub fn v2_size(facts: &MemberFacts, etcd: Option<&EtcdFacts>) -> Option<Bytes> {
    let on_disk = facts.data_dir.newest_snap.as_ref().map(|snap| snap.size).or(facts.data_dir.log_size);
    on_disk.max(etcd.and_then(|etcd| etcd.v2_size))
}

/// The wait for this member, where the rung asks for one.
pub fn gate(from: &Ingredients<'_>, member: &Surveyed<'_>) -> Option<Gate> {
    let rule = from.knowledge.timing().settle(&from.way.to).filter(|_| from.way.is_rung())?;
    let size = v2_size(member.facts()?, member.etcd())?;
    let by_the_guide = rule.wait_for(size)?;
    if !from.survey.serving().any(|(_, etcd)| etcd.v2_keys.is_some_and(|keys| keys > 0)) {
        return None;
    }
    // What the spec sets stands for the guide's shorter wait; the longer one keeps its proportion.
    let declared = from.cluster.rollout.v2_settle;
    let span = if by_the_guide > rule.wait {
        let times = by_the_guide.duration().as_secs_f64() / rule.wait.duration().as_secs_f64().max(1.0);
        Span::from(declared.duration().mul_f64(times))
    } else {
        declared
    };
    if span.is_zero() {
        return None;
    }
    // The guide of this rung, where the rule has it.
    let guide = format!("upgrade_{}.", from.way.to.minor().to_string().replace('.', "_"));
    let sources: Vec<String> = rule.fact.sources.iter().map(ToString::to_string).collect();
    let source = sources.iter().find(|source| source.contains(&guide)).or(sources.first()).cloned().unwrap_or_default();
    Some(Gate::V2Settle { span, size, source })
}
