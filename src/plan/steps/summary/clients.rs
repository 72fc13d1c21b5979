//! How clients and a rolling restart affect each other: open watches delay each stop, and stops interrupt requests.

use crate::facts::inventory::HostFacts;
use crate::facts::survey::Survey;
use crate::knowledge::{Feature, Knowledge};
use crate::plan::base::input::Input;
use crate::plan::model::{Action, ClusterOp, Step};
use crate::plan::preconditions::checks::hosts::election_timeout;
use crate::plan::preconditions::checks::quorum;
use crate::units::{Span, Version};

/// The time to elect a leader when the old one cannot transfer leadership: 1 to 2 s.
const MAX_ELECTION: Span = Span::from_secs(2);

/// A stop resets the connections that are left after half a second (`runtime/scripts/lib-reset.sh`).
const UNTIL_RESET: Span = Span::from_secs(1);

/// Returns the longest etcd request timeout of any member.
fn request_timeout(survey: &Survey<'_>, knowledge: &Knowledge) -> Span {
    let election = survey.members.iter().map(|member| election_timeout(member, knowledge)).max();
    knowledge.timing().stop.request_timeout(election.unwrap_or_default()).into()
}

/// Returns how long a member that runs `version` waits for open watches before it stops.
pub(crate) fn drain_time(survey: &Survey<'_>, knowledge: &Knowledge, version: &Version) -> Span {
    if !knowledge.timing().stop.drains_streams(version) || survey.watch_streams() == 0 {
        Span::default()
    } else if can_reset_connections(survey) {
        UNTIL_RESET
    } else {
        request_timeout(survey, knowledge)
    }
}

/// That takes root, a view of the member's process, which a helper pod lacks, and support by the kernel.
fn can_reset_connections(survey: &Survey<'_>) -> bool {
    let can_reset = |host: &HostFacts| {
        !host.unprivileged && host.launch.in_set.is_none() && !host.vitals.surroundings.may_lack_socket_reset
    };
    survey.members.iter().all(|member| member.host().is_some_and(can_reset))
}

/// Describes the effect on clients of stopping members that run `from` one at a time.
pub(crate) fn notes(input: &Input<'_>, from: &Version, steps: &[Step]) -> Vec<String> {
    let stops = |step: &Step| matches!(&step.action, Action::Member(action) if action.stops());
    let survey = Survey::from_inventory(input.inventory);
    let defragments = steps.iter().any(|step| matches!(step.action, Action::Defragment(_)));
    if !defragments && !steps.iter().any(stops) {
        return vec!["no impact: no member is stopped".to_owned()];
    }
    let compaction = steps.iter().find_map(|step| match step.action {
        Action::Cluster(ClusterOp::Compact { revision, .. }) => {
            Some(format!("reads and watches before revision {revision} fail"))
        }
        _ => None,
    });
    if quorum::accepts_downtime(input.cluster, &survey) {
        let outage = "requests fail or wait during each member's step, because the others have no quorum";
        return std::iter::once(outage.to_owned()).chain(compaction).collect();
    }
    if defragments {
        let blocked = "requests to a member wait while it is defragmented; the other members keep serving";
        return std::iter::once(blocked.to_owned()).chain(compaction).collect();
    }
    let timeout = request_timeout(&survey, input.knowledge);
    let features = input.knowledge.features(from);
    let transfers = features.has(Feature::MoveLeader) || features.has(Feature::HandsOverAtStop);
    let mut lines =
        vec!["connections to a member are dropped when it stops, and clients fail over to another endpoint".to_owned()];
    if input.knowledge.timing().stop.drains_streams(from) {
        match survey.watch_streams() {
            0 => {}
            _ if can_reset_connections(&survey) => {}
            streams => lines.push(format!(
                "each member takes up to {timeout} longer to stop, because etcd waits for open watch streams \
                 ({streams} now); the estimate includes this"
            )),
        }
    }
    lines.push(if transfers {
        format!(
            "writes pause for about 0.1 s when leadership moves; a write sent at that moment can hang for {timeout} and \
             fail, so clients must retry"
        )
    } else {
        format!(
            "writes pause for 1 to 2 s when the leader stops, and some may fail, because {} cannot transfer \
             leadership and needs an election",
            from.minor()
        )
    });
    if let Some(max_stall) = input.cluster.rollout.availability.max_stall {
        let caveat = if !transfers && max_stall < MAX_ELECTION {
            "; expect that here, because an election takes longer"
        } else {
            ""
        };
        lines.push(format!(
            "if no member responds for longer than {max_stall}, the current member is started again and the run halts \
             (max_stall){caveat}"
        ));
    }
    lines
}
