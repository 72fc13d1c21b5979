//! The restart timer, with which a stopped member comes back without its controller.
//!
//! It is a process on the member's host. Once the controller has been silent for [`TIMER_DELAY`], it fences the controller's commands
//! off, waits for those that still run, undoes their changes to the member's files, and starts the member. A start by the controller
//! disarms it.

use std::time::Duration;

use super::response::ScriptCall;
use super::response::retry_interrupted;
use super::response::{Response, nonce};
use super::scripts::{self, Text};
use super::service::MARGIN;
use super::{RuntimeError, Site};
use crate::host::{Fence, Host, part_separator};
use crate::units::host_text::identifier;
use crate::units::{MemberName, Sha256};

/// It outlasts the 25 seconds in which a connection counts as alive, and leaves the member 20 seconds to serve within a minute.
pub(crate) const TIMER_DELAY: Duration = Duration::from_secs(40);

/// How long the timer's start waits for the member.
pub(super) const TIMER_WATCH: Duration = Duration::from_secs(20);

/// An expired timer first waits for the copy or the hook that was running.
const SETTLE_DEADLINE: Duration = Duration::from_secs(1800);

pub(crate) struct TimerRequest<'a> {
    pub member: &'a MemberName,
    pub run: &'a str,
    /// The binaries that fit the member's options at its stop.
    pub binaries: Vec<Sha256>,
    /// Where its data is about to move.
    pub new_dir: Option<&'a str>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimerOrder {
    /// It stays armed if it still is. Commands that an earlier connection has left under it are awaited.
    Resume,
    /// It starts the member now.
    Expire,
    Disarm,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TimerState {
    Armed,
    /// There is none. A start or a reboot has removed it, or another run has.
    Gone,
    /// Its process ended before it did anything.
    Lost,
    Expired(TimerReport),
}

/// What an expired timer has done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TimerReport {
    pub member: String,
    pub run: String,
    /// The member has its files from before the stop. Otherwise it keeps the changed ones, with which it was already started.
    pub is_undone: bool,
    pub outcome: TimerOutcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimerOutcome {
    Started,
    StartFailed,
    NotRestored,
    BeingReplaced,
    NoData,
    OtherBinary,
}

impl std::fmt::Display for TimerReport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { member, run, is_undone, outcome } = self;
        write!(f, "run {run} lost contact with {member} while it was stopped, and the restart timer on its host ")?;
        f.write_str(match outcome {
            TimerOutcome::Started if *is_undone => "started it as it was before the stop",
            TimerOutcome::Started => "started it with the run's changes",
            TimerOutcome::StartFailed => "tried to start it, which failed",
            TimerOutcome::NotRestored => "did not start it, because its previous files could not be restored",
            TimerOutcome::BeingReplaced => "did not start it, because its data is being replaced",
            TimerOutcome::NoData => "did not start it, because its data is missing",
            TimerOutcome::OtherBinary => "did not start it, because its binary was replaced outside the run",
        })
    }
}

/// A script that the timer runs, with its arguments.
pub(super) struct SavedScript {
    pub text: Text,
    pub args: Vec<String>,
}

impl SavedScript {
    pub fn new(text: Text, args: &[&str]) -> Self {
        Self { text, args: args.iter().map(|&arg| arg.to_owned()).collect() }
    }
}

/// How a runtime brings its member back.
pub(super) struct Comeback<'a> {
    pub start: SavedScript,
    /// Runs before anything is undone.
    pub check: Option<SavedScript>,
    /// The file that the member executes, unless it runs an image.
    pub binary: Option<&'a str>,
}

impl<'a> Comeback<'a> {
    pub fn of_binary(start: SavedScript, site: &'a Site) -> Self {
        Self { start, check: None, binary: Some(&site.binary) }
    }

    pub fn of_image(start: SavedScript) -> Self {
        Self { start, check: None, binary: None }
    }
}

/// Returns the directory of the timer on this host.
pub(super) fn timer_dir(host: &Host) -> Result<String, RuntimeError> {
    let unlocked = || RuntimeError::Value { what: "host", value: host.label().to_owned(), rule: "is not locked" };
    host.timer_place().map(|place| place.dir).ok_or_else(unlocked)
}

/// Arms the timer of a member that is about to be stopped, in place of any earlier one on its host.
pub(super) async fn arm(
    host: &Host,
    site: &Site,
    request: &TimerRequest<'_>,
    comeback: Comeback<'_>,
) -> Result<(), RuntimeError> {
    let (fence, call) = arming(host, site, request, comeback)?;
    let args: Vec<&str> = call.args.iter().map(String::as_str).collect();
    run_outside_fence(host, scripts::ARM_TIMER, &format!("{}{}", call.prologue, call.text), &args, call.deadline)
        .await?;
    host.set_fence(Some(fence));
    Ok(())
}

/// Returns the script that [`arm`] runs, and the fence that it sets up.
pub(super) fn arming(
    host: &Host,
    site: &Site,
    request: &TimerRequest<'_>,
    comeback: Comeback<'_>,
) -> Result<(Fence, ScriptCall), RuntimeError> {
    let dir = timer_dir(host)?;
    let contact = host.timer_place().map(|place| place.contact).unwrap_or_default();
    let token = nonce(host, scripts::ARM_TIMER)?;
    let digests: Vec<String> = request.binaries.iter().map(Sha256::to_string).collect();
    let mut timer = SavedScript::new(
        scripts::RESTART_TIMER,
        &[
            &dir,
            &token,
            &contact,
            &TIMER_DELAY.as_secs().to_string(),
            request.member.as_str(),
            request.run,
            &site.data_dir,
            site.wal_dir.as_deref().unwrap_or_default(),
            comeback.binary.unwrap_or_default(),
            &digests.join(" "),
        ],
    );
    timer.args.extend(request.new_dir.map(str::to_owned));

    let mut text = String::new();
    let mut args = vec![dir.clone(), token.clone()];
    for (name, saved) in [("run", Some(timer)), ("start", Some(comeback.start)), ("check", comeback.check)] {
        let Some(saved) = saved else { continue };
        if let Some(arg) = saved.args.iter().find(|arg| arg.contains('\n')) {
            return Err(RuntimeError::invalid("argument", arg, "contains a line break"));
        }
        text.push_str(&printing_function(name, saved.text));
        args.extend([name.to_owned(), saved.args.len().to_string()]);
        args.extend(saved.args);
    }
    Ok((Fence { dir, token }, ScriptCall { prologue: text, args, ..ScriptCall::new(scripts::ARM_TIMER, &[], MARGIN) }))
}

/// Returns a shell function that prints a constant script. The separators let a session reuse the parts that it already has.
fn printing_function(name: &str, script: Text) -> String {
    let separator = part_separator!();
    format!("print_{name}() {{\ncat <<'END_OF_SCRIPT'\n{separator}{}END_OF_SCRIPT\n}}\n{separator}", script.text)
}

/// Gives an order to the timer that this run has armed on the host.
pub(super) async fn settle(host: &Host, order: TimerOrder) -> Result<TimerState, RuntimeError> {
    let Some(Fence { dir, token }) = host.fence() else { return Ok(TimerState::Gone) };
    let state = give_order(host, &dir, &token, order).await?;
    if state != TimerState::Armed {
        host.forget_timer().await;
    }
    Ok(state)
}

/// Makes the timer of an earlier run start its member now, and removes it. The caller must hold the host's lock.
pub(crate) async fn expire_earlier_timer(host: &Host) -> Result<TimerState, RuntimeError> {
    give_order(host, &timer_dir(host)?, "", TimerOrder::Expire).await
}

async fn give_order(host: &Host, dir: &str, token: &str, order: TimerOrder) -> Result<TimerState, RuntimeError> {
    let order = match order {
        TimerOrder::Resume => "resume",
        TimerOrder::Expire => "expire",
        TimerOrder::Disarm => "disarm",
    };
    let script = scripts::SETTLE_TIMER;
    let response = run_outside_fence(host, script, script.text, &[dir, token, order], SETTLE_DEADLINE).await?;
    Ok(match response.require("state")? {
        "armed" => TimerState::Armed,
        "lost" => TimerState::Lost,
        "expired" => TimerState::Expired(parse_report(&response)?),
        _ => TimerState::Gone,
    })
}

fn parse_report(response: &Response) -> Result<TimerReport, RuntimeError> {
    let outcome = match response.require("outcome")? {
        "started" => TimerOutcome::Started,
        "not-restored" => TimerOutcome::NotRestored,
        "replacing" => TimerOutcome::BeingReplaced,
        "no-data" => TimerOutcome::NoData,
        "other-binary" => TimerOutcome::OtherBinary,
        _ => TimerOutcome::StartFailed,
    };
    Ok(TimerReport {
        member: identifier(response.require("member")?),
        run: identifier(response.require("run")?),
        is_undone: response.require("files")? != "changed",
        outcome,
    })
}

async fn run_outside_fence(
    host: &Host,
    script: Text,
    text: &str,
    args: &[&str],
    deadline: Duration,
) -> Result<Response, RuntimeError> {
    let nonce = nonce(host, script)?;
    let args = [&[nonce.as_str()], args].concat();
    let output = retry_interrupted(|| host.script_outside_fence(script.name, text, &args, deadline)).await?;
    Response::read(host.label(), script.name, &nonce, &output.stdout, &output.stderr)
}
