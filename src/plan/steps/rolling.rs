//! What all rolling passes have in common: the order of the members, and the precautions before each is disrupted.

use crate::erased::Order as _;
use crate::facts::survey::{MemberState, Survey, SurveyedMember};
use crate::knowledge::Feature;
use crate::plan::model::{Gate, HandOver, Role};
use crate::plan::preconditions::checks::quorum;
use crate::plan::steps::upgrade::StepInputs;
use crate::units::{MemberName, Version};

/// Returns the wanted members in order: stopped members, followers in spec order, then the leader.
pub fn order<'a>(survey: &Survey<'a>, is_wanted: impl Fn(&SurveyedMember<'a>) -> bool) -> Vec<SurveyedMember<'a>> {
    let mut members: Vec<_> = survey.members.iter().copied().filter(is_wanted).collect();
    members.order_by_key(|member| match role(member, survey.leader()) {
        Role::Down => 0,
        Role::Follower => 1,
        Role::Leader => 2,
    });
    members
}

/// Returns the member's role at planning time.
pub fn role(member: &SurveyedMember<'_>, leader: Option<&MemberName>) -> Role {
    match member.status {
        MemberState::Serving { .. } if leader == Some(&member.view.name) => Role::Leader,
        MemberState::Serving { .. } => Role::Follower,
        _ => Role::Down,
    }
}

/// Returns the gate that keeps quorum while `member` is disrupted, unless the spec accepts that quorum is lost.
pub fn quorum_gate(from: &StepInputs<'_>, member: &MemberName) -> Option<Gate> {
    let within = from.cluster.rollout.gate_timeout;
    (!quorum::accepts_downtime(from.cluster, from.survey))
        .then(|| Gate::QuorumWithout { member: member.clone(), within })
}

/// Returns how a member that runs `version` transfers leadership, or `None` if there is no other member.
pub fn hand_over(from: &StepInputs<'_>, version: &Version) -> Option<HandOver> {
    let features = from.knowledge.features(version);
    let how = if features.has(Feature::MoveLeader) {
        HandOver::MoveLeader
    } else if features.has(Feature::HandsOverAtStop) {
        HandOver::AtStop
    } else {
        HandOver::None
    };
    (from.survey.members.len() > 1).then_some(how)
}
