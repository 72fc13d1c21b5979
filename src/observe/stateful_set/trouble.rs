//! Finds why a pod is not ready, in its status, its events and its log.

use std::time::Duration;

use crate::facts::pod::{PodTrouble, PodTroubleKind as Kind};
use crate::knowledge::{Crash, Knowledge, fatal_message};
use crate::kubernetes::fields::{ContainerStatus, Event, Termination};
use crate::kubernetes::{ContainerRun, Namespace, SetPod};
use crate::units::host_text::sanitize;

/// An older exit does not explain why a container that runs is not ready.
const MAX_EXIT_AGE: Duration = Duration::from_secs(600);

/// Returns `None` if the pod is ready.
pub(super) async fn find(namespace: &Namespace, pod: &SetPod, knowledge: &Knowledge) -> Option<PodTrouble> {
    if pod.is_ready() && pod.is_running() && !pod.is_terminating() {
        return None;
    }
    let events = namespace.warnings(pod.uid()).await.unwrap_or_default();
    let exit = last_exit(pod.etcd_status());
    let log = match exit {
        Some((_, run)) => namespace.log(pod.name(), &pod.container, run).await,
        None => Ok(Vec::new()),
    };
    let log = log.unwrap_or_else(|error| vec![format!("(unknown: {error})")]);
    let reports = Reports { pod, exit: exit.map(|(exit, _)| exit), events: &events, log: &log };
    Some(reports.explain(knowledge))
}

fn last_exit(status: ContainerStatus<'_>) -> Option<(Termination<'_>, ContainerRun)> {
    if let Some(exit) = status.termination() {
        return Some((exit, ContainerRun::Current));
    }
    let exit = status.previous_termination()?;
    let is_old = exit.age()? > MAX_EXIT_AGE;
    if status.is_running() && (status.is_ready() || is_old) {
        return None;
    }
    Some((exit, ContainerRun::Previous))
}

fn trouble(kind: Kind, evidence: &str) -> PodTrouble {
    PodTrouble { kind, evidence: sanitize(evidence.as_bytes()) }
}

struct Reports<'a> {
    pod: &'a SetPod,
    exit: Option<Termination<'a>>,
    events: &'a [Event],
    log: &'a [String],
}

impl Reports<'_> {
    fn explain(&self, knowledge: &Knowledge) -> PodTrouble {
        let unmet = |name| self.pod.condition(name).filter(|condition| !condition.is_met());
        if self.pod.has_lost_node() {
            return trouble(Kind::NodeLost, "its node has stopped reporting");
        }
        if self.pod.is_terminating() && !self.pod.has_finalizer() {
            return trouble(Kind::Terminating, "its pod is being deleted");
        }
        if self.pod.is_stopped() {
            return trouble(Kind::StoppedByRun, "a run has stopped its container");
        }
        if let Some(status) = self.pod.statuses_up_to(&self.pod.container).iter().find(|status| status.lacks_image()) {
            return trouble(Kind::ImageNotPulled, status.why_waiting());
        }
        if let Some(exit) = self.exit {
            return self.explain_exit(exit, knowledge);
        }
        let message_of = |name| unmet(name)?.message();
        if self.pod.is_running() {
            let message = self.failed_probes().next_back().or_else(|| message_of("Ready"));
            return trouble(Kind::ProbeFails, message.unwrap_or("its pod is not ready"));
        }
        let newest_event = || self.events.last()?.message.as_deref();
        let message = message_of("PodScheduled").or_else(newest_event).or_else(|| message_of("Initialized"));
        trouble(Kind::Pending, message.unwrap_or("its container has not started yet"))
    }

    fn explain_exit(&self, exit: Termination<'_>, knowledge: &Knowledge) -> PodTrouble {
        if exit.is_out_of_memory() {
            return trouble(Kind::OutOfMemory, "the kernel killed its container: out of memory");
        }
        let fatal = fatal_message(self.log);
        let was_stopped = fatal.is_none() && !(1..128).contains(&exit.exit_code());
        if was_stopped && let Some(probe) = self.failed_probes().rfind(|message| !message.starts_with("Readiness")) {
            return trouble(Kind::ProbeFails, &format!("the kubelet restarts it: {probe}"));
        }
        let kind = match knowledge.crash(self.log) {
            Some(Crash::DiskFull) => Kind::VolumeFull,
            Some(Crash::Removed) => Kind::Removed,
            _ => Kind::CrashLoop,
        };
        let words = fatal.as_deref().or(exit.message()).or(self.log.last().map(String::as_str));
        let words = words.map(|words| format!(", after logging: {words}")).unwrap_or_default();
        trouble(kind, &format!("it exited with status {}{words}", exit.exit_code()))
    }

    fn failed_probes(&self) -> impl DoubleEndedIterator<Item = &str> {
        let failures = self.events.iter().filter(|event| event.is_failed_probe);
        failures.filter_map(|event| event.message.as_deref())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn kind_of(status: &Value, event: &str) -> Kind {
        let pod = SetPod { pod: json!({ "status": status }).into(), container: "etcd".to_owned() };
        let event = Event::of(&json!({ "reason": "Unhealthy", "message": event }));
        let exit = last_exit(pod.etcd_status()).map(|(exit, _)| exit);
        let reports = Reports { pod: &pod, exit, events: &[event], log: &[] };
        reports.explain(&Knowledge::embedded().unwrap()).kind
    }

    #[test]
    fn a_probe_is_blamed_only_for_an_exit_that_it_can_cause() {
        let exited = |code: i32, reason: &str| {
            let state = json!({ "terminated": { "exitCode": code, "reason": reason } });
            json!({ "containerStatuses": [{ "name": "etcd", "state": state }] })
        };
        assert_eq!(kind_of(&exited(143, "Error"), "Liveness probe failed"), Kind::ProbeFails);
        assert_eq!(kind_of(&exited(143, "Error"), "Readiness probe failed"), Kind::CrashLoop);
        assert_eq!(kind_of(&exited(1, "Error"), "Liveness probe failed"), Kind::CrashLoop);
        assert_eq!(kind_of(&exited(137, "OOMKilled"), "Liveness probe failed"), Kind::OutOfMemory);
    }

    #[test]
    fn the_stale_status_of_a_lost_node_is_not_a_failing_probe() {
        let status = json!({
            "conditions": [{ "type": "Ready", "status": "False" }],
            "containerStatuses": [{ "name": "etcd", "ready": true, "state": { "running": {} } }],
        });
        assert_eq!(kind_of(&status, "Readiness probe failed"), Kind::NodeLost);
    }
}
