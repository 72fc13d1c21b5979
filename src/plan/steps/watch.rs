//! How a member is watched after its turn, before the next one may begin.

use crate::facts::survey::SurveyedMember;
use crate::plan::model::Gate;
use crate::spec::hooks::HookPoint;
use crate::spec::model::{Cluster, Rollout};
use crate::units::{MemberName, Span};

/// The crashes that are reported for a member that has served come with its first commits and requests. A longer wait would
/// only reach timers that run on the leader, or minutes later (docs/explanation/safety.md).
const FIRST_MEMBER: Span = Span::from_secs(2);

/// Two of etcd's intervals between commits. The later members run the same binary on the same entries as the first.
const LATER_MEMBER: Span = Span::from_millis(200);

/// A hook may only ask a load balancer to send clients back. Nothing shows when it does, because they need not move.
const AFTER_HOOK: Span = Span::from_secs(10);

/// A member's place in its pass.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::plan) enum Place {
    /// No other member has shown yet that the change works.
    First,
    Later,
}

/// Returns the gates that follow the health gates of a member's turn.
pub(in crate::plan) fn after_turn(cluster: &Cluster, member: &SurveyedMember<'_>, place: Place) -> Vec<Gate> {
    // Each API server of a control plane uses only the member on its own node.
    let has_fixed_clients = member.host().is_some_and(|host| host.vitals.is_control_plane);
    let open = member.etcd().and_then(|etcd| etcd.watch_streams).unwrap_or(0);
    let watchers = if has_fixed_clients { open / 2 } else { 0 };
    let has_hook = cluster.hooks.iter().any(|hook| hook.point == HookPoint::AfterStart);
    let span = match place {
        _ if has_hook => AFTER_HOOK,
        Place::First => FIRST_MEMBER,
        Place::Later => LATER_MEMBER,
    };
    gates(&cluster.rollout, &member.view.name, watchers, span)
}

pub(in crate::plan) fn after_join(rollout: &Rollout, member: &MemberName) -> Vec<Gate> {
    gates(rollout, member, 0, FIRST_MEMBER)
}

/// For members that are started together, so that none is the first.
pub(in crate::plan) fn after_start_of_all(rollout: &Rollout) -> Option<Gate> {
    let span = if rollout.awaits_evidence { FIRST_MEMBER } else { rollout.soak };
    (!span.is_zero()).then_some(Gate::Soak { span })
}

fn gates(rollout: &Rollout, member: &MemberName, watchers: u64, span: Span) -> Vec<Gate> {
    if !rollout.awaits_evidence {
        return Vec::from_iter(after_start_of_all(rollout));
    }
    // An API server that was restarted too may take minutes.
    let within = if watchers > 0 { rollout.ready_timeout } else { rollout.gate_timeout };
    vec![Gate::Settled { member: member.clone(), watchers, within }, Gate::Soak { span }]
}
