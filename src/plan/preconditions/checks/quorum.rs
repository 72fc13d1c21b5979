//! Checks that the cluster keeps quorum while one member is disrupted, or that the spec accepts the downtime.

use std::time::Duration;

use crate::facts::kubeadm::is_stacked;
use crate::facts::survey::{Survey, SurveyedMember};
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::base::transition::Transition;
use crate::plan::base::{estimate, transition};
use crate::plan::model::{Action, Step};
use crate::plan::preconditions::checks::readd;
use crate::plan::rules::PlanRule;
use crate::spec::model::Cluster;
use crate::units::{Problem, Span};

/// The smallest cluster that has quorum without one of its voters.
pub const MIN_VOTERS: usize = 3;

/// The kubelet asks the API server about a static pod before it starts it. Without etcd, those requests have to time out.
const KUBELET_DELAY: Duration = Duration::from_secs(180);

/// A voter that is not in the spec gets its own refusal.
fn voters(survey: &Survey<'_>) -> usize {
    survey.members.len().max(survey.voters())
}

fn describe_size(voters: usize) -> String {
    format!("the cluster has {voters} voting member{}", if voters == 1 { "" } else { "s" })
}

/// Returns whether disrupting a member loses quorum, and the spec allows that. A larger cluster keeps all its gates,
/// whatever the spec allows.
pub fn accepts_downtime(cluster: &Cluster, survey: &Survey<'_>) -> bool {
    cluster.rollout.allow_downtime && voters(survey) < MIN_VOTERS
}

/// Checks a plan that disrupts the members in `way.left`, one at a time.
pub fn check(input: &Input<'_>, survey: &Survey<'_>, path: &Transition, findings: &mut Findings) {
    if path.left.is_empty() {
        return;
    }
    let voters = voters(survey);
    if voters >= MIN_VOTERS {
        let text =
            format!("{} of {voters} voters stay up while one is stopped; quorum is {}", voters - 1, voters / 2 + 1);
        match survey.stopped().next() {
            None => findings.pass(PlanRule::QuorumWithoutMember, text),
            Some(_) => findings.later(PlanRule::QuorumWithoutMember, format!("once all members are up, {text}")),
        }
        return;
    }
    // Starting a stopped member disrupts no other.
    if !survey.members.iter().any(|member| transition::needs_change(member, path)) {
        return;
    }
    let from = path.from.minor();
    let to = path.to.minor();
    let fix = if readd::rolls_back_by_readd(input.knowledge, from, to) {
        format!(
            "add members until there are three. allow_downtime is not enough, because a member returns from {to} to \
             {from} only by leaving the cluster and copying its data from the others"
        )
    } else if input.cluster.rollout.allow_downtime {
        return;
    } else {
        "add members until there are three, or set allow_downtime = true in the `rollout` block".to_owned()
    };
    let must = "the cluster must keep quorum while one member is stopped, which takes at least three voters".to_owned();
    findings
        .rule(PlanRule::QuorumWithoutMember)
        .refuse(Problem::observed(describe_size(voters)).expected(must).fix(fix));
}

/// States the downtime that the steps cause, if any.
pub fn warn_downtime(cluster: &Cluster, survey: &Survey<'_>, steps: &[Step], findings: &mut Findings) {
    // A member that is only started is down already.
    let interrupts = |step: &&Step| match &step.action {
        Action::Member(action) => !action.only_starts(),
        action => action.disrupts().is_some(),
    };
    let outage = |step: &Step| step.estimate.duration().saturating_sub(estimate::wait(&step.after).duration());
    let outages: Vec<Duration> = steps.iter().filter(interrupts).map(outage).collect();
    if outages.is_empty() || !accepts_downtime(cluster, survey) {
        return;
    }
    let expected: Duration = outages.iter().sum();
    let duration = if survey.members.iter().filter_map(SurveyedMember::host).any(is_stacked) {
        let delays: Duration = outages.iter().map(|_| KUBELET_DELAY).sum();
        format!(
            "up to {} in total, because the kubelet waits for the API server before it starts etcd",
            Span::from(expected + delays)
        )
    } else {
        format!("about {} in total", Span::from(expected))
    };
    let text = format!(
        "downtime: {}, so it is unavailable {}, for {duration}. If a member does not come back, the cluster stays down \
         until it is repaired",
        describe_size(voters(survey)),
        if outages.len() == 1 { "once" } else { "twice" },
    );
    findings.rule(PlanRule::QuorumWithoutMember).warn(text);
}
