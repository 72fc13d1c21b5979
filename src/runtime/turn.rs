//! Sends a distant host the scripts of a member's turn at once, so that the member is not down for a round trip after each.
//!
//! The scripts are the usual ones. Each checks the lock and the restart timer as it does alone, and responds as soon as it ends.

use std::time::Duration;

use tokio::io::{AsyncBufReadExt, BufReader, DuplexStream};
use tokio::sync::mpsc;

use super::response::{Response, ScriptCall, nonce};
use super::service::{started, stopped};
use super::{CopyRequest, PreparedSwap, RollbackPoint, Room, RuntimeError, Site, StartOutcome, StopOutcome, SwapState};
use super::{binary, rollback_point, scripts};
use crate::erased::tasks;
use crate::host::{Fence, Host, part_separator};

const NAME: &str = "the member's turn";
const PIPE_SIZE: usize = 64 * 1024;

/// What follows the arming of the restart timer, in this order.
pub(crate) struct TurnRequest<'a> {
    pub stop: (Duration, Room),
    pub copy: Option<(CopyRequest, Duration)>,
    pub swap: Option<&'a PreparedSwap>,
    /// How long to watch the start.
    pub start: Option<Duration>,
}

/// The responses to a turn that a host is working on. Each method returns `None` if that script was not sent.
#[derive(Default)]
pub(crate) struct SentTurn(Option<(Host, mpsc::UnboundedReceiver<Result<Response, RuntimeError>>)>);

impl SentTurn {
    pub async fn stopped(&mut self) -> Option<Result<StopOutcome, RuntimeError>> {
        Some(self.next().await?.and_then(|response| stopped(&response)))
    }

    pub async fn copied(&mut self) -> Option<Result<RollbackPoint, RuntimeError>> {
        Some(self.next().await?.and_then(|response| rollback_point::copied(&response)))
    }

    pub async fn swapped(&mut self) -> Option<Result<SwapState, RuntimeError>> {
        Some(self.next().await?.and_then(|response| binary::swapped(&response)))
    }

    pub async fn started(&mut self) -> Option<Result<StartOutcome, RuntimeError>> {
        Some(self.next().await?.and_then(|response| started(&response)))
    }

    async fn next(&mut self) -> Option<Result<Response, RuntimeError>> {
        let (host, responses) = self.0.as_mut()?;
        let response = responses.recv().await?;
        Some(response.inspect(|response| response.lift_fence_if_disarmed(host)))
    }
}

/// Returns the scripts after the stop. `start` gives the runtime's own.
pub(super) fn calls_after_stop(
    site: &Site,
    turn: &TurnRequest<'_>,
    start: impl FnOnce(Duration) -> ScriptCall,
) -> Result<Vec<ScriptCall>, RuntimeError> {
    let mut calls = Vec::new();
    if let Some((request, deadline)) = &turn.copy {
        calls.push(rollback_point::copy_call(site, request, *deadline)?);
    }
    calls.extend(turn.swap.map(binary::commit_call));
    calls.extend(turn.start.map(start));
    Ok(calls)
}

/// Sends `calls`, of which the first arms the timer of `fence`, and returns once that has.
pub(super) async fn send(host: &Host, fence: Fence, calls: Vec<ScriptCall>) -> Result<SentTurn, RuntimeError> {
    let nonce = nonce(host, scripts::ARM_TIMER)?;
    let separator = part_separator!();
    let mut text = String::new();
    let mut args = Vec::new();
    for (number, call) in calls.iter().enumerate() {
        text.push_str(&format!("part_{number}() (\n{separator}{}{}\n)\n{separator}", call.prologue, call.text));
        args.extend([(call.args.len() + 1).to_string(), nonce.clone()]);
        args.extend(call.args.iter().cloned());
    }
    text.push_str(include_str!("scripts/in-sequence.sh"));

    // The host may arm the timer even if no response ever arrives.
    host.set_fence(Some(fence.clone()));
    let (sender, responses) = mpsc::unbounded_channel();
    let own_host = host.clone();
    // The task outlives the turn's owner, so that no script is cut off because nothing reads its output.
    drop(tasks::spawn(async move {
        let host = own_host;
        let deadline = calls.iter().map(|call| call.deadline).sum();
        let args: Vec<&str> = args.iter().map(String::as_str).collect();
        let (mut writer, reader) = tokio::io::duplex(PIPE_SIZE);
        let run = async {
            let ended = host.script_with_own_fence((NAME, &text, deadline), &fence, &args, &mut writer).await;
            drop(writer);
            ended
        };
        let (ended, unanswered) = tokio::join!(run, forward(&host, reader, &nonce, &calls, &sender));
        let failure = match (ended, unanswered) {
            (_, None) => return,
            (Err(error), Some(_)) => Err(error.into()),
            (Ok(output), Some(call)) => Response::read(host.label(), call.name, &nonce, &[], &output.stderr),
        };
        let _ = sender.send(failure);
    }));

    let mut turn = SentTurn(Some((host.clone(), responses)));
    match turn.next().await {
        Some(Err(error @ RuntimeError::Refused { .. })) => {
            host.set_fence(None);
            Err(error)
        }
        Some(Err(error)) => Err(error),
        Some(Ok(_)) | None => Ok(turn),
    }
}

/// Passes on each response as it is complete. Returns the first call that has none.
async fn forward<'c>(
    host: &Host,
    output: DuplexStream,
    nonce: &str,
    calls: &'c [ScriptCall],
    sender: &mpsc::UnboundedSender<Result<Response, RuntimeError>>,
) -> Option<&'c ScriptCall> {
    let end = format!("{nonce} end ");
    let mut output = BufReader::new(output);
    let mut calls = calls.iter();
    let mut response = Vec::new();
    loop {
        let line_start = response.len();
        if !matches!(output.read_until(b'\n', &mut response).await, Ok(1..)) {
            return calls.next();
        }
        if response[line_start..].starts_with(end.as_bytes())
            && let Some(call) = calls.next()
        {
            let _ = sender.send(Response::read(host.label(), call.name, nonce, &response, &[]));
            response.clear();
        }
    }
}
