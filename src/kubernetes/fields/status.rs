//! What Kubernetes reports about a pod and its containers.

use std::time::Duration;

use serde_json::Value;

use super::{text, time_since};

#[derive(Clone, Copy)]
pub(crate) struct ContainerStatus<'a>(pub(super) &'a Value);

impl<'a> ContainerStatus<'a> {
    /// `None` until the container has been created.
    pub fn container_id(self) -> Option<&'a str> {
        self.0["containerID"].as_str()
    }

    pub fn image_id(self) -> &'a str {
        text(&self.0["imageID"])
    }

    pub fn restarts(self) -> u64 {
        self.0["restartCount"].as_u64().unwrap_or_default()
    }

    pub fn is_ready(self) -> bool {
        self.0["ready"] == true
    }

    pub fn is_running(self) -> bool {
        self.0["state"]["running"].is_object()
    }

    pub fn termination(self) -> Option<Termination<'a>> {
        self.0["state"].get("terminated").map(Termination)
    }

    pub fn previous_termination(self) -> Option<Termination<'a>> {
        self.0["lastState"].get("terminated").map(Termination)
    }

    /// Whether it waits for any other reason than its ordinary creation.
    pub fn has_failed_to_start(self) -> bool {
        !matches!(self.waiting_reason(), "" | "ContainerCreating" | "PodInitializing")
    }

    pub fn is_backing_off(self) -> bool {
        self.waiting_reason() == "CrashLoopBackOff"
    }

    pub fn has_invalid_image_name(self) -> bool {
        self.waiting_reason() == "InvalidImageName"
    }

    pub fn lacks_image(self) -> bool {
        self.has_invalid_image_name()
            || matches!(self.waiting_reason(), "ErrImagePull" | "ImagePullBackOff" | "ErrImageNeverPull")
    }

    pub fn why_waiting(self) -> &'a str {
        self.0["state"]["waiting"]["message"].as_str().unwrap_or(self.waiting_reason())
    }

    fn waiting_reason(self) -> &'a str {
        text(&self.0["state"]["waiting"]["reason"])
    }

    pub(super) fn user(self) -> Option<u64> {
        self.0["user"]["linux"]["uid"].as_u64()
    }

    pub(super) fn group(self) -> Option<u64> {
        self.0["user"]["linux"]["gid"].as_u64()
    }
}

/// How a container has ended.
#[derive(Clone, Copy)]
pub(crate) struct Termination<'a>(&'a Value);

impl<'a> Termination<'a> {
    pub fn exit_code(self) -> i64 {
        self.0["exitCode"].as_i64().unwrap_or_default()
    }

    pub fn reason(self) -> &'a str {
        text(&self.0["reason"])
    }

    pub fn message(self) -> Option<&'a str> {
        self.0["message"].as_str()
    }

    pub fn is_out_of_memory(self) -> bool {
        self.reason() == "OOMKilled"
    }

    pub fn age(self) -> Option<Duration> {
        time_since(&self.0["finishedAt"])
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Condition<'a>(pub(super) &'a Value);

impl<'a> Condition<'a> {
    pub fn is_met(self) -> bool {
        self.0["status"] == "True"
    }

    pub fn has_reason(self) -> bool {
        self.0["reason"].is_string()
    }

    pub fn message(self) -> Option<&'a str> {
        self.0["message"].as_str()
    }
}

pub(crate) struct Event {
    pub is_failed_probe: bool,
    pub message: Option<String>,
    pub last_seen: Option<jiff::Timestamp>,
}

impl Event {
    pub fn of(event: &Value) -> Self {
        Self {
            is_failed_probe: event["reason"] == "Unhealthy",
            message: event["message"].as_str().map(str::to_owned),
            last_seen: text(&event["lastTimestamp"]).parse().ok(),
        }
    }
}
