//! Turns the events of a run into sentences.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::execute::event::{Event, UnexpectedLines};
use crate::execute::interfaces::availability::Answers;
use crate::journal::{Detail, EffectResult, Entry, GateStage, KeysCompared, Line, OperationRef};
use crate::plan::model::{FIRST_KEY, Operation, Plan, StepId, TurnOp};
use crate::units::{Bytes, MemberName, listed, quorate};
use crate::view::plans::actions::{operations, titles};
use crate::view::plans::phrases::joined;
use crate::view::progress::availability;
use crate::view::progress::logs::not_read;
use crate::view::terminal::page::Tone;
use crate::view::terminal::words::{self, count, grouped, milliseconds, transfer};

/// One piece of output. Its text is not escaped yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProgressLine {
    /// A finished event, which stays on the screen.
    Finished { tone: Tone, text: String, below: Vec<String> },
    /// An activity in progress. The next one with the same `place` replaces it.
    Active { place: ActivityId, pace: Pace, text: String },
    /// The activity has ended. Without a member, all activities of the step have.
    Ended(ActivityId),
}

/// Identifies an activity by its step and member.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ActivityId {
    pub step: StepId,
    pub member: Option<MemberName>,
}

impl ActivityId {
    /// Whether this activity ends with `other`.
    pub(super) fn is_part_of(&self, other: &Self) -> bool {
        self.step == other.step && (other.member.is_none() || self.member == other.member)
    }
}

/// How often an activity is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pace {
    /// Once, so it always gets a line.
    Once,
    /// Many times a second, so its lines are throttled.
    Often,
}

/// Turns events into sentences. It remembers when each transfer began, to compute its rate.
pub struct Narrator {
    /// Titles of the steps, in order.
    titles: BTreeMap<StepId, String>,
    plan: Option<Plan>,
    transfers: BTreeMap<(ActivityId, String), (Duration, Bytes)>,
    /// A swap then changes the name of an image in a file, instead of the file itself.
    uses_images: bool,
}

impl Narrator {
    /// Without a plan, steps have no numbers and no titles.
    pub fn new(plan: Option<&Plan>) -> Self {
        Self {
            titles: plan.map(titles).unwrap_or_default(),
            plan: plan.cloned(),
            transfers: BTreeMap::new(),
            uses_images: plan.is_some_and(|plan| plan.declared.runtime.uses_images()),
        }
    }

    /// `elapsed` is the monotonic time since the run began.
    pub fn narrate(&mut self, event: &Event, elapsed: Duration) -> Vec<ProgressLine> {
        match event {
            Event::Journal(line) => self.journal_line(line),
            Event::Waiting { step, for_what, waited_ms, bound_ms, .. } => vec![ProgressLine::Active {
                place: ActivityId { step: *step, member: None },
                pace: Pace::Often,
                text: self.tag(*step) + &self.waiting(*step, for_what, *waited_ms, *bound_ms),
            }],
            Event::Progress { step, member, what, done, total, bound_ms, stall_ms } => {
                let place = ActivityId { step: *step, member: member.clone() };
                let rate = self.transferred(&place, what, *done, *total, elapsed);
                // Some activities transfer no bytes, or none yet.
                let rate = if done.0 == 0 && total.is_none() { String::new() } else { format!(": {rate}") };
                let timeout = bound_ms.map(|ms| format!(", timeout {}", milliseconds(ms))).unwrap_or_default();
                let stall = stall_ms.map(|ms| format!(", idle timeout {}", milliseconds(ms)));
                let timeout = timeout + &stall.unwrap_or_default();
                vec![ProgressLine::Active {
                    pace: Pace::Often,
                    text: format!("{}{}{what}{rate}{timeout}", self.tag(*step), prefix(member.as_ref())),
                    place,
                }]
            }
            Event::UnexpectedLog(UnexpectedLines { member, unread: Some(why), .. }) => {
                vec![said(Tone::Warn, not_read(member, why))]
            }
            Event::UnexpectedLog(unexpected) => {
                let text = format!(
                    "{}: {} in its log (shown at the end)",
                    unexpected.member,
                    count(unexpected.number(), "unexpected line")
                );
                vec![said(Tone::Warn, text)]
            }
            // Only the live view shows these.
            Event::Strip { .. } => Vec::new(),
            Event::Notice { text } => vec![said(Tone::Plain, text.to_plain_text())],
        }
    }

    /// Returns what a record of the run shows for a journal line: each tone and text, with the lines below it.
    pub(in crate::view) fn recount(&self, line: &Line) -> impl Iterator<Item = (Tone, String, Vec<String>)> {
        self.journal_line(line).into_iter().filter_map(|progress_line| match progress_line {
            ProgressLine::Finished { tone, text, below } => Some((tone, text, below)),
            ProgressLine::Active { text, .. } => Some((Tone::Faint, text, Vec::new())),
            ProgressLine::Ended(_) => None,
        })
    }

    /// `[4/7] `.
    fn tag(&self, step: StepId) -> String {
        let last = if self.titles.contains_key(&step) { self.titles.keys().next_back() } else { None };
        last.map(|last| format!("[{}/{}] ", step.0, last.0)).unwrap_or_default()
    }

    fn waiting(&self, step: StepId, for_what: &[String], waited_ms: u64, bound_ms: u64) -> String {
        let waited = milliseconds(waited_ms / 1000 * 1000);
        if for_what.is_empty() {
            let title = self.titles.get(&step).map_or("the step", String::as_str);
            return format!("still at work after {waited}: {title}");
        }
        let left = milliseconds(bound_ms.saturating_sub(waited_ms).div_ceil(1000) * 1000);
        format!("waiting {waited} ({left} left) for: {}", joined(for_what.iter().cloned()))
    }

    /// `[4/7] upgrade m1`.
    fn heading(&self, step: StepId) -> String {
        self.tag(step) + self.titles.get(&step).map_or("a step", String::as_str)
    }

    fn transferred(
        &mut self,
        place: &ActivityId,
        what: &str,
        done: Bytes,
        total: Option<Bytes>,
        now: Duration,
    ) -> String {
        let (began, first) = *self.transfers.entry((place.clone(), what.to_owned())).or_insert((now, done));
        // Bytes sent before the first report do not count toward the rate.
        let moved = Bytes(done.0.saturating_sub(first.0));
        let elapsed = now.saturating_sub(began);
        if moved.0 == 0 || elapsed.is_zero() {
            return transfer(done, total, Duration::ZERO);
        }
        // The time that all bytes so far would have taken at the observed rate.
        let scaled = elapsed.as_millis().saturating_mul(u128::from(done.0)) / u128::from(moved.0);
        transfer(done, total, Duration::from_millis(u64::try_from(scaled).unwrap_or(u64::MAX)))
    }

    fn journal_line(&self, line: &Line) -> Vec<ProgressLine> {
        match &line.entry {
            Entry::RunStarted { run, cluster, plan, who, controller, pid, accepted } => {
                let mut text = format!(
                    "run {run} started on cluster {cluster}, plan {}, by {who} on {controller} (pid {pid})",
                    plan.short()
                );
                if !accepted.is_empty() {
                    text.push_str(&format!(", who accepted {}", listed(accepted.iter().map(|rule| rule.as_str()))));
                }
                vec![said(Tone::Strong, text)]
            }
            // A task without a plan has one step, and its effects describe it.
            Entry::ReadyFor { .. } if self.titles.is_empty() => Vec::new(),
            Entry::StepDone { step, .. } if self.titles.is_empty() => vec![over(*step)],
            Entry::ReadyFor { step, leader, waited_ms, .. } => {
                let leads = leader.as_ref().map(|leader| format!("; leader {leader}")).unwrap_or_default();
                let text = format!("{}: ready{}{leads}", self.heading(*step), waited(*waited_ms));
                vec![over(*step), said(Tone::Strong, text)]
            }
            Entry::Intent { step, effect: what } => self.intent(*step, what),
            Entry::Outcome { step, effect: what, result, took_ms } => self.outcome(*step, what, result, *took_ms),
            Entry::StepDone { step, waited_ms, .. } => {
                let text = format!("{}: done{}", self.heading(*step), waited(*waited_ms));
                vec![over(*step), said(Tone::Good, text)]
            }
            Entry::StepUndone { step, waited_ms, .. } => {
                let text = format!("{}: rolled back and serving again{}", self.heading(*step), waited(*waited_ms));
                vec![over(*step), said(Tone::Warn, text)]
            }
            Entry::GateFailed { step, stage, reasons, waited_ms, .. } => {
                let when = match stage {
                    GateStage::Before => "these gates failed before the step began",
                    GateStage::After => "these gates failed after the step",
                    GateStage::Undo => "these gates failed after the rollback",
                };
                let waited = waited(*waited_ms);
                let text = format!("{}: {when}{waited}:", self.heading(*step));
                vec![over(*step), ProgressLine::Finished { tone: Tone::Bad, text, below: reasons.clone() }]
            }
            Entry::StopRequested { signal } => {
                let text = format!("{signal}: stopping at the next safe point; send it again to stop immediately");
                vec![said(Tone::Warn, text)]
            }
            Entry::LockLost { reason } => {
                let text = format!("{reason}, so this run ends early");
                vec![said(Tone::Bad, text)]
            }
            Entry::Availability { step: Some(step), answers } => self.availability(*step, answers),
            Entry::StallTooLong { step, stalled_ms, bound_ms } => {
                vec![said(Tone::Bad, availability::stall_too_long(*step, *stalled_ms, *bound_ms))]
            }
            Entry::FellSilent { members } => members.iter().map(stopped_responding).collect(),
            // The summary shows these.
            Entry::Availability { step: None, .. } | Entry::RunEnded { .. } => Vec::new(),
        }
    }

    /// Reports a step's availability only if it was unusual.
    fn availability(&self, step: StepId, answers: &Answers) -> Vec<ProgressLine> {
        let current = self.plan.as_ref().and_then(|plan| plan.step(step)?.action.subject());
        let message = availability::unusual(answers, current);
        message.map(|message| said(Tone::Warn, format!("{}clients: {message}", self.tag(step)))).into_iter().collect()
    }

    /// Returns the operation's name, and what it does. Without the plan, only the journal's name for it is known.
    fn describe<'a>(&self, step: StepId, what: &'a OperationRef) -> (&'a str, String) {
        match self.plan.as_ref().and_then(|plan| Some((plan, what.resolve(plan, step)?))) {
            Some((plan, operation)) => {
                let text = operations::describe(plan, operation);
                (text.name, text.does)
            }
            None => (what.name(), what.name().to_owned()),
        }
    }

    fn intent(&self, step: StepId, what: &OperationRef) -> Vec<ProgressLine> {
        let operation = self.plan.as_ref().and_then(|plan| what.resolve(plan, step));
        let does = match operation {
            Some(Operation::Turn(_, TurnOp::SwapBinary)) if self.uses_images => "change its image".to_owned(),
            _ => self.describe(step, what).1,
        };
        let place = ActivityId { step, member: what.member.clone() };
        let text = format!("{}{}{does}", self.tag(step), prefix(what.member.as_ref()));
        vec![ProgressLine::Active { place, pace: Pace::Once, text }]
    }

    fn outcome(&self, step: StepId, what: &OperationRef, result: &EffectResult, took_ms: u64) -> Vec<ProgressLine> {
        let (name, doing) = self.describe(step, what);
        let place = ActivityId { step, member: what.member.clone() };
        let head = format!("{}{}", self.tag(step), prefix(what.member.as_ref()));
        let message = match result {
            EffectResult::Done { detail } => {
                // "started" alone would not show that this is a rollback.
                let why = if what.index.is_none() { format!("{name}: ") } else { String::new() };
                let what = match detail {
                    Detail::Swapped { path, version } if self.uses_images => {
                        format!("{path} names the image of {version}")
                    }
                    _ => done(detail, &doing),
                };
                said(Tone::Plain, format!("{head}{why}{what} ({})", milliseconds(took_ms)))
            }
            EffectResult::Skipped { why } => said(Tone::Faint, format!("{head}{name}: nothing to do, {why}")),
            EffectResult::AlreadyDone { why } => said(Tone::Plain, format!("{head}{name}: already done, {why}")),
            EffectResult::LeftOff => {
                let took = milliseconds(took_ms);
                said(Tone::Plain, format!("{head}{name}: canceled after {took}; the next run starts it from scratch"))
            }
            EffectResult::Refused { reason, todo, .. } => ProgressLine::Finished {
                tone: Tone::Bad,
                text: format!("{head}{name}: not started: {reason}"),
                below: todo.iter().map(|what| format!("fix: {}", what.to_plain_text())).collect(),
            },
            EffectResult::Failed { reason, log, todo, .. } => {
                let log = log.iter().map(|line| format!("log: {line}"));
                ProgressLine::Finished {
                    tone: Tone::Bad,
                    text: format!("{head}{name} failed after {}: {reason}", milliseconds(took_ms)),
                    below: todo.iter().map(|what| format!("fix: {}", what.to_plain_text())).chain(log).collect(),
                }
            }
        };
        vec![ProgressLine::Ended(place), message]
    }
}

fn stopped_responding((member, why): (&MemberName, &String)) -> ProgressLine {
    ProgressLine::Finished {
        tone: Tone::Bad,
        text: format!("{member} does not respond after the last step: {why}"),
        below: vec![format!("fix: check it with {}", quorate!("status"))],
    }
}

fn said(tone: Tone, text: String) -> ProgressLine {
    ProgressLine::Finished { tone, text, below: Vec::new() }
}

fn over(step: StepId) -> ProgressLine {
    ProgressLine::Ended(ActivityId { step, member: None })
}

fn prefix(member: Option<&MemberName>) -> String {
    member.map(|member| format!("{member}: ")).unwrap_or_default()
}

/// Waits of less than a second are not mentioned.
fn waited(ms: u64) -> String {
    if ms < 1000 { String::new() } else { format!(" after waiting {}", milliseconds(ms)) }
}

fn done(detail: &Detail, doing: &str) -> String {
    match detail {
        Detail::Compacted { revision } => format!("compacted at revision {}", grouped(revision.0)),
        Detail::Defragmented { before, after } => format!("database {before} -> {after}"),
        Detail::HookOutput { lines } => format!("hook done, with {} of output", count(lines.len(), "line")),
        Detail::Rebooted { boot_id } => format!("host rebooted, boot ID {boot_id}"),
        Detail::Disarmed { .. } => "NOSPACE is disarmed".to_owned(),
        Detail::Nothing => format!("done: {doing}"),
        Detail::Staged { bytes, already_there } => {
            format!("release staged: {bytes} sent, already present on {}", count(*already_there, "host"))
        }
        Detail::Preflight { accepted } => {
            let each = accepted.iter().map(|(member, number)| format!("{member} {}", count(*number, "option")));
            format!("accepted by the new binary: {}", joined(each))
        }
        Detail::Backup { id, dir, size, revision, checks, disagreement } => {
            let revision = revision.map(|at| format!(", revision {}", grouped(at.0))).unwrap_or_default();
            format!(
                "backup {id}: {size}{revision}, in {dir}, {}: {}",
                words::verdict(disagreement.as_ref()),
                words::checks(checks)
            )
        }
        Detail::DataEqual { revision, hash, members } => format!(
            "data is consistent on {}: hash {hash:08x} at revision {}",
            count(*members, "member"),
            grouped(revision.0)
        ),
        Detail::FirstWrite { revision } => {
            format!("wrote and deleted {FIRST_KEY}; every member has revision {}", grouped(revision.0))
        }
        Detail::KeysRestored { written, skipped: 0 } => format!("wrote {}", count(*written, "key")),
        Detail::KeysRestored { written, skipped } => {
            format!("wrote {}, and skipped {skipped}", count(*written, "key"))
        }

        Detail::V2KeysDeleted { keys } => format!("deleted {}; none remain", count(*keys, "v2 key")),
        Detail::RaftSnapshots { no_ops, reached } => {
            let each = reached.iter().map(|(member, index)| format!("{member} {}", grouped(index.0)));
            format!("{} raft no-ops; raft snapshots reach: {}", grouped(*no_ops), joined(each))
        }
        Detail::DowngradeEnabled { to } => format!("the members confirm the downgrade to {to}"),
        Detail::DowngradeCancelled { to } => format!("the members confirm that the downgrade to {to} is canceled"),
        Detail::HandedOver { to } => format!("leadership transferred to {to}"),
        Detail::Prepared { kept } => {
            let each = kept.iter().map(|(member, path)| format!("{member} {path}"));
            format!("old binaries saved: {}", joined(each))
        }
        Detail::Stopped { took_ms } => format!("stopped in {}", milliseconds(*took_ms)),
        Detail::RollbackPoint { path, size, raft_index } => {
            let index = raft_index.map(|at| format!(", raft index {}", grouped(at.0))).unwrap_or_default();
            format!("rollback point {path}: {size}{index}")
        }
        Detail::Rewritten { paths } => format!("{} changed as planned", paths.join(" and ")),
        Detail::Swapped { path, version } => format!("installed {version} at {path}"),
        Detail::Started { pid } => format!("started, pid {pid}"),
        Detail::KeysEqual { members, v3, v2 } => {
            let one = |what: &str, keys: &KeysCompared| {
                let number = count(keys.keys, "key");
                format!("{what} {number}, sha256 {}", keys.digest.short())
            };
            let each = v3.iter().map(|keys| one("v3", keys)).chain(v2.iter().map(|keys| one("v2", keys)));
            let members = count(*members, "member");
            format!("data is consistent on {members}, compared key by key: {}", joined(each))
        }
        Detail::DataReady { size, already } => {
            let already = match already {
                0 => String::new(),
                some => format!(", already present on {}", count(*some, "host")),
            };
            format!("copies staged: {size}{already}")
        }
        Detail::Assembled { members, size } => {
            let members = count(*members, "member");
            format!("built a cluster of {members} from the backup and verified every key: {size} packed")
        }
        Detail::AsInBackup { members, revision, v3, v2 } => {
            let at = revision.map(|at| format!("revision {}", grouped(at.0)));
            let one = |what: &str, keys: &KeysCompared| {
                format!("{what} keys {}, sha256 {}", grouped(keys.keys), keys.digest.short())
            };
            let each = at.into_iter().chain(v3.iter().map(|keys| one("v3", keys)));
            let each = each.chain(v2.iter().map(|keys| one("v2", keys)));
            format!("the data of {} matches the backup: {}", count(*members, "member"), joined(each))
        }
        Detail::AllStopped { took_ms } => format!("all stopped in {}", milliseconds(*took_ms)),
        Detail::LeftCluster { id } => format!("removed from the cluster (its ID was {id})"),
        Detail::JoinedCluster { id } => format!("added to the cluster with the new ID {id}"),
        Detail::CopiedAside { path, size } => format!("copied to {path}: {size}"),
        Detail::Promoted { id } => format!("promoted to a voter (ID {id})"),
        Detail::Retired { aside } if aside.is_empty() => "stopped; there was nothing to move aside".to_owned(),
        Detail::Retired { aside } => format!("stopped, and moved aside to {}", aside.join(", ")),
        Detail::Readded { was, aside } => {
            let data = if aside.is_empty() { String::new() } else { format!("; its old data is at {aside}") };
            format!("removed (its ID was {was}) and added again, empty, with its old binary{data}")
        }
        Detail::Replaced { aside } => format!("replaced; the old data is at {aside}"),
    }
}
