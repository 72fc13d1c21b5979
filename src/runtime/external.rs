//! Members that another tool runs. The planner refuses every plan that would control one, and this is the backstop.

use std::time::Duration;

use super::{
    CreateSpec, DataPaths, Digest, Installer, LogLines, MemberNow, MemberRuntime, RetiredService, Room, RuntimeError,
    StartOutcome, StopOutcome, Templates, Trial, TrialOutcome,
};
use crate::host::Host;
use crate::runtime::HostCall;

pub(super) struct ExternalMember<'a> {
    pub host: &'a Host,
}

fn refuse<T>() -> Result<T, RuntimeError> {
    Err(RuntimeError::invalid("runtime", "external", "has no access to a member's process"))
}

impl MemberRuntime for ExternalMember<'_> {
    fn installer(&self) -> &dyn Installer {
        self.host
    }

    fn has_service_account(&self) -> bool {
        false
    }

    fn start_watch(&self, ready_timeout: Duration) -> Duration {
        ready_timeout
    }

    fn is_running(&self, _digest: Digest) -> HostCall<'_, MemberNow> {
        Box::pin(async move { refuse() })
    }

    fn stop(&self, _timeout: Duration, _room: Room) -> HostCall<'_, StopOutcome> {
        Box::pin(async move { refuse() })
    }

    fn start(&self, _watch: Duration) -> HostCall<'_, StartOutcome> {
        Box::pin(async move { refuse() })
    }

    fn arm_timer<'a>(&'a self, _request: &'a super::restart_timer::TimerRequest<'a>) -> HostCall<'a, ()> {
        Box::pin(async move { refuse() })
    }

    fn start_joining<'a>(&'a self, _more: &'a [String], _watch: Duration) -> HostCall<'a, StartOutcome> {
        Box::pin(async move { refuse() })
    }

    fn end_joining(&self) -> HostCall<'_, ()> {
        Box::pin(async move { refuse() })
    }

    fn start_dependents(&self) -> HostCall<'_, ()> {
        Box::pin(async move { refuse() })
    }

    fn read_log<'a>(&'a self, _cursor: &'a str, _limit: u32) -> HostCall<'a, LogLines> {
        Box::pin(async move { refuse() })
    }

    fn create<'a>(&'a self, _spec: &'a CreateSpec, _templates: &'a Templates) -> HostCall<'a, ()> {
        Box::pin(async move { refuse() })
    }

    fn retire<'a>(&'a self, _at: DataPaths<'a>, _service: RetiredService, _id: &'a str) -> HostCall<'a, Vec<String>> {
        Box::pin(async move { refuse() })
    }

    fn enable(&self) -> HostCall<'_, ()> {
        Box::pin(async move { refuse() })
    }

    fn try_start<'a>(&'a self, _trial: &'a Trial, _timeout: Duration) -> HostCall<'a, TrialOutcome> {
        Box::pin(async move { refuse() })
    }
}
