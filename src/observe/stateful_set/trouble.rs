//! Finds why a pod is not ready, in its status, its events and its log.

use k8s_openapi::api::core::v1::{ContainerStateTerminated, ContainerStatus, Event, Pod, PodCondition};

use crate::facts::pod::{PodTrouble, PodTroubleKind as Kind};
use crate::knowledge::{Crash, Knowledge, fatal_message};
use crate::kubernetes::{ContainerRun, Namespace};
use crate::units::host_text::sanitize;

const PULL_FAILURES: [&str; 4] = ["ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"];
/// An older exit does not explain why a container that runs is not ready.
const RECENT_EXIT_SECONDS: i64 = 600;

fn is_running(pod: &Pod, container: &str) -> bool {
    status_of(pod, container).and_then(|status| status.state.as_ref()).is_some_and(|state| state.running.is_some())
}

/// Returns `None` if the pod is ready.
pub(super) async fn find(
    namespace: &Namespace,
    pod: &Pod,
    container: &str,
    knowledge: &Knowledge,
) -> Option<PodTrouble> {
    let is_ready = condition(pod, "Ready").is_some_and(|ready| ready.status == "True");
    if is_ready && is_running(pod, container) && pod.metadata.deletion_timestamp.is_none() {
        return None;
    }
    let events = namespace.warnings(pod.metadata.uid.as_deref().unwrap_or_default()).await.unwrap_or_default();
    let exit = status_of(pod, container).and_then(last_exit);
    let log = match exit {
        Some((_, run)) => namespace.log(pod.metadata.name.as_deref().unwrap_or_default(), container, run).await,
        None => Ok(Vec::new()),
    };
    let log = log.unwrap_or_else(|error| vec![format!("(unknown: {error})")]);
    let reports = Reports { pod, container, exit: exit.map(|(exit, _)| exit), events: &events, log: &log };
    Some(reports.explain(knowledge))
}

fn status_of<'a>(pod: &'a Pod, container: &str) -> Option<&'a ContainerStatus> {
    pod.status.as_ref()?.container_statuses.as_ref()?.iter().find(|status| status.name == container)
}

fn condition<'a>(pod: &'a Pod, name: &str) -> Option<&'a PodCondition> {
    pod.status.as_ref()?.conditions.as_ref()?.iter().find(|condition| condition.type_ == name)
}

fn last_exit(status: &ContainerStatus) -> Option<(&ContainerStateTerminated, ContainerRun)> {
    let state = status.state.as_ref()?;
    if let Some(exit) = &state.terminated {
        return Some((exit, ContainerRun::Current));
    }
    let exit = status.last_state.as_ref()?.terminated.as_ref()?;
    let age = time::OffsetDateTime::now_utc().unix_timestamp() - exit.finished_at.as_ref()?.0.as_second();
    let is_over = state.running.is_some() && (status.ready || age > RECENT_EXIT_SECONDS);
    (!is_over).then_some((exit, ContainerRun::Previous))
}

fn trouble(kind: Kind, evidence: &str) -> PodTrouble {
    PodTrouble { kind, evidence: sanitize(evidence.as_bytes()) }
}

struct Reports<'a> {
    pod: &'a Pod,
    container: &'a str,
    exit: Option<&'a ContainerStateTerminated>,
    events: &'a [Event],
    log: &'a [String],
}

impl Reports<'_> {
    fn explain(&self, knowledge: &Knowledge) -> PodTrouble {
        let status = status_of(self.pod, self.container);
        let unmet = |name| condition(self.pod, name).filter(|condition| condition.status != "True");
        // Only the node controller marks a pod as not ready without giving a reason.
        if unmet("Ready").is_some_and(|ready| ready.reason.is_none()) && status.is_some_and(|status| status.ready) {
            return trouble(Kind::NodeLost, "its node has stopped reporting");
        }
        if self.pod.metadata.deletion_timestamp.is_some() {
            return trouble(Kind::Terminating, "its pod is being deleted");
        }
        let mut containers = self.pod.spec.iter().flat_map(|spec| &spec.containers);
        if containers
            .any(|own| own.image.as_ref().is_some_and(|image| image.ends_with(crate::units::image::STOPPED_SUFFIX)))
        {
            return trouble(Kind::StoppedByRun, "a run has stopped its container");
        }
        let of_init = self.pod.status.iter().flat_map(|status| status.init_container_statuses.iter().flatten());
        for waiting in of_init.chain(status).filter_map(|status| status.state.as_ref()?.waiting.as_ref()) {
            if let Some(reason) = waiting.reason.as_deref().filter(|reason| PULL_FAILURES.contains(reason)) {
                return trouble(Kind::ImageNotPulled, waiting.message.as_deref().unwrap_or(reason));
            }
        }
        if let Some(exit) = self.exit {
            return self.explain_exit(exit, knowledge);
        }
        let message_of = |name| unmet(name)?.message.as_deref();
        if is_running(self.pod, self.container) {
            let message = self.failed_probes().next_back().or_else(|| message_of("Ready"));
            return trouble(Kind::ProbeFails, message.unwrap_or("its pod is not ready"));
        }
        let newest_event = || self.events.last()?.message.as_deref();
        let message = message_of("PodScheduled").or_else(newest_event).or_else(|| message_of("Initialized"));
        trouble(Kind::Pending, message.unwrap_or("its container has not started yet"))
    }

    fn explain_exit(&self, exit: &ContainerStateTerminated, knowledge: &Knowledge) -> PodTrouble {
        if exit.reason.as_deref() == Some("OOMKilled") {
            return trouble(Kind::OutOfMemory, "the kernel killed its container: out of memory");
        }
        let fatal = fatal_message(self.log);
        let was_stopped = fatal.is_none() && !(1..128).contains(&exit.exit_code);
        if was_stopped && let Some(probe) = self.failed_probes().rfind(|message| !message.starts_with("Readiness")) {
            return trouble(Kind::ProbeFails, &format!("the kubelet restarts it: {probe}"));
        }
        let kind = if knowledge.crash(self.log) == Some(Crash::DiskFull) { Kind::VolumeFull } else { Kind::CrashLoop };
        let words = fatal.as_ref().or(exit.message.as_ref()).or(self.log.last());
        let words = words.map(|words| format!(", after logging: {words}")).unwrap_or_default();
        trouble(kind, &format!("it exited with status {}{words}", exit.exit_code))
    }

    fn failed_probes(&self) -> impl DoubleEndedIterator<Item = &str> {
        let failures = self.events.iter().filter(|event| event.reason.as_deref() == Some("Unhealthy"));
        failures.filter_map(|event| event.message.as_deref())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn kind_of(status: &Value, event: &str) -> Kind {
        let pod: Pod = serde_json::from_value(json!({ "status": status })).unwrap();
        let event = Event { reason: Some("Unhealthy".into()), message: Some(event.into()), ..Event::default() };
        let exit = status_of(&pod, "etcd").and_then(last_exit).map(|(exit, _)| exit);
        let reports = Reports { pod: &pod, container: "etcd", exit, events: &[event], log: &[] };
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
