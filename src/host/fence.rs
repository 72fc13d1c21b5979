//! Keeps a controller that returns late from changing a member that its host has started again.
//!
//! While a restart timer is armed, every command registers in the timer's directory, and then checks that the timer is still armed.
//! The timer does the reverse: it expires, and then waits for the registered commands. So one of the two always sees the other.

use parking_lot::Mutex;

use super::link::Link;
use super::{Host, HostError, Output};
use crate::kubernetes::Helper;

/// Precedes a command or a script, and consumes its first two arguments: the directory and the token.
pub(super) const CHECK: &str = "quorate_timer=$1; \
    { read -r s < /proc/$$/stat && printf %s \"$s\" > \"$1/running.$$\"; } 2> /dev/null; \
    { read -r s < \"$1/armed\"; } 2> /dev/null && [ \"$s\" = \"$2\" ] || { echo \"$2\" >&2; exit 75; }; shift 2";

const REFUSED: i32 = 75;

/// A restart timer that this run has armed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Fence {
    pub dir: String,
    pub token: String,
}

/// Where a host's restart timer is, and the file that shows it that the controller is still there.
pub(crate) struct TimerPlace {
    pub dir: String,
    pub contact: String,
}

#[derive(Default)]
pub(super) struct FenceState {
    /// The timer belongs to the host's lock, whose heartbeats keep it from expiring.
    lock_timer_dir: Option<String>,
    fence: Option<Fence>,
    has_refused: bool,
}

pub(super) type SharedFence = Mutex<FenceState>;

impl Host {
    /// Returns `None` unless this run has asked for the host's lock.
    pub(crate) fn timer_place(&self) -> Option<TimerPlace> {
        if self.is_pod() {
            return Some(TimerPlace { dir: Helper::TIMER_DIR.to_owned(), contact: Helper::CONTACT_FILE.to_owned() });
        }
        let dir = self.0.fence.lock().lock_timer_dir.clone()?;
        Some(TimerPlace { contact: format!("{dir}/contact"), dir })
    }

    pub(super) fn set_timer_dir(&self, dir: String) {
        self.0.fence.lock().lock_timer_dir = Some(dir);
    }

    pub(crate) fn fence(&self) -> Option<Fence> {
        self.0.fence.lock().fence.clone()
    }

    pub(crate) fn set_fence(&self, fence: Option<Fence>) {
        let mut state = self.0.fence.lock();
        state.fence = fence;
        state.has_refused = false;
    }

    /// Lifts the fence of a timer that has ended, and deletes the pod that has served it.
    pub(crate) async fn forget_timer(&self) {
        self.set_fence(None);
        if let Link::Pod(helper) = self.link() {
            helper.drop_holder().await;
        }
    }

    /// Returns whether a command was refused, because the timer is no longer armed.
    pub(crate) fn is_fenced_off(&self) -> bool {
        self.0.fence.lock().has_refused
    }

    /// Turns the output of a command that the fence has refused into an error.
    pub(super) fn unless_refused(&self, fence: &Fence, command: &str, output: Output) -> Result<Output, HostError> {
        if output.status != Some(REFUSED) || output.stderr.trim_ascii() != fence.token.as_bytes() {
            return Ok(output);
        }
        let mut state = self.0.fence.lock();
        state.has_refused |= state.fence.as_ref() == Some(fence);
        Err(HostError::Start {
            host: self.label().to_owned(),
            command: command.to_owned(),
            reason: "the member's restart timer is no longer armed, so the member may be running".to_owned(),
        })
    }
}
