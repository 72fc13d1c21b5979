//! Runs the binary under test, and keeps what it prints.

use std::fs::{File, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::hosts::Hosts;
use crate::steps::{Cut, Signal};
use crate::{Checked, FailureKind, shell};

/// The longest apply has eight stages, and every timeout in the spec is below a minute.
const MAX_TIME: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const LINK_LOST_FOR: Duration = Duration::from_secs(55);
/// The hosts release the locks of a silent controller within this time.
const VANISHED_FOR: Duration = Duration::from_secs(75);
const PANIC_STATUS: i32 = 101;
pub const RUN_STARTED: &str = "started on cluster";

pub struct Quorate<'a> {
    pub binary: &'a Path,
    pub hosts: &'a Hosts,
    pub spec_dir: PathBuf,
    /// Gets every command with its output.
    pub transcript: PathBuf,
}

pub struct Ran {
    /// `None` if it was killed.
    pub status: Option<i32>,
    /// Both streams.
    pub output: String,
    /// A signal has told it to end.
    pub was_cut: bool,
    pub signal: Option<Signal>,
}

impl Ran {
    pub fn succeeded(&self) -> bool {
        self.status == Some(0)
    }

    /// Returns the lines in which a command that ran to its end reports the success of each of its runs.
    pub fn claims_of_success(&self) -> Vec<&str> {
        if !self.succeeded() || self.was_cut {
            return Vec::new();
        }
        self.output.lines().filter(|line| line.starts_with("Done in")).collect()
    }

    pub fn is_done(&self) -> bool {
        !self.claims_of_success().is_empty()
    }

    /// Returns the options that a refusal for decisions asks for.
    fn open_decisions(&self) -> Vec<&str> {
        if self.succeeded() || self.has_started_run() || !self.says("Refused:") {
            return Vec::new();
        }
        let options = self.output.split_whitespace().filter(|word| word.starts_with("-accept="));
        Vec::from_iter(options.collect::<std::collections::BTreeSet<_>>())
    }

    /// Whether the plan had this decision.
    pub fn has_decided(&self, rule: &str) -> bool {
        self.says(&format!("({rule})"))
    }

    pub fn has_started_run(&self) -> bool {
        self.says(RUN_STARTED)
    }

    /// Whether the output has these words, wherever its lines break.
    pub fn says(&self, words: &str) -> bool {
        self.output.split_whitespace().collect::<Vec<_>>().join(" ").contains(words)
    }

    /// Returns the last line of JSON.
    pub fn json(&self) -> Value {
        self.output.lines().rev().find_map(|line| serde_json::from_str(line).ok()).unwrap_or_default()
    }
}

impl Quorate<'_> {
    pub fn in_checkout(&self, spec_dir: PathBuf) -> Self {
        Self { spec_dir, transcript: self.transcript.clone(), ..*self }
    }

    pub fn record(&self, text: &str) -> Checked {
        Ok(writeln!(OpenOptions::new().create(true).append(true).open(&self.transcript)?, "{text}")?)
    }

    pub fn run(&self, args: &[&str]) -> Checked<Ran> {
        self.run_until(args, None)
    }

    /// Accepts the decisions that a refusal names, which must be all that the plan has.
    pub fn run_deciding(&self, args: &[&str], cut: Option<Cut>) -> Checked<Ran> {
        let ran = self.run_until(args, cut)?;
        let options = ran.open_decisions();
        if options.is_empty() {
            return Ok(ran);
        }
        let again = self.run_until(&[args, &options].concat(), cut)?;
        if again.open_decisions().is_empty() {
            return Ok(again);
        }
        Err(FailureKind::UselessAdvice.because("a plan's decisions have taken more than one further command"))
    }

    /// Fails if quorate crashes or hangs.
    pub fn run_until(&self, args: &[&str], mut cut: Option<Cut>) -> Checked<Ran> {
        let path = self.transcript.with_extension("last");
        let file = File::create(&path)?;
        let entries_before = self.journal_entries();
        let started = Instant::now();
        // A background job inherits an ignored SIGINT.
        let mut command = self.hosts.command("env");
        command
            .arg("--default-signal=INT")
            .arg(self.binary)
            .args(args)
            .current_dir(&self.spec_dir)
            .env("NO_COLOR", "1");
        let mut child = command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file).spawn()?;
        let mut sent = None;
        let mut is_hung = false;
        let status = loop {
            if let Some(status) = child.try_wait()? {
                break status;
            }
            let is_due = |cut: &mut Cut| {
                self.journal_entries() >= entries_before + cut.entries
                    && (!cut.signal.is_absence() || self.is_member_stopped())
            };
            if let Some(Cut { signal, .. }) = cut.take_if(is_due) {
                self.send(signal, child.id())?;
                sent = Some(signal);
            }
            if started.elapsed() > MAX_TIME {
                child.kill()?;
                is_hung = true;
            }
            std::thread::sleep(POLL_INTERVAL);
        };
        let output = String::from_utf8_lossy(&std::fs::read(path)?).into_owned();
        let line = format!("quorate {}", args.join(" "));
        self.record(&format!("$ {line}\n{output}[{status} after {:.1?}, sent {sent:?}]\n", started.elapsed()))?;
        if is_hung {
            return Err(FailureKind::Hang.because(format!("`{line}` still ran after {MAX_TIME:?}")));
        }
        if status.code() == Some(PANIC_STATUS)
            || (status.code().is_none() && sent.is_none())
            || output.contains("panicked at")
        {
            return Err(FailureKind::Crash.because(format!("`{line}` ended with {status}")));
        }
        let was_cut = sent.is_some_and(|signal| signal != Signal::LoseLink);
        Ok(Ran { status: status.code(), output, was_cut, signal: sent })
    }

    fn send(&self, signal: Signal, pid: u32) -> Checked {
        let kill = |name: &str| shell::output(Command::new("kill").args([name, &pid.to_string()])).map(drop);
        match signal {
            Signal::Interrupt => kill("-INT"),
            Signal::Kill => kill("-KILL"),
            Signal::Vanish if self.hosts.is_adopted() => self.hosts.without_link(VANISHED_FOR, || kill("-KILL")),
            Signal::Vanish => kill("-KILL"),
            Signal::LoseLink if self.hosts.is_adopted() => self.hosts.without_link(LINK_LOST_FOR, || Ok(())),
            Signal::LoseLink => {
                kill("-STOP")?;
                std::thread::sleep(LINK_LOST_FOR);
                kill("-CONT")
            }
        }
    }

    /// Returns whether the newest journal has a stop with no start after it.
    fn is_member_stopped(&self) -> bool {
        let journal = self.journals().max().and_then(|path| std::fs::read_to_string(path).ok()).unwrap_or_default();
        journal.rfind(r#""type":"stop""#) > journal.rfind(r#""type":"start""#)
    }

    pub fn state_dir(&self) -> PathBuf {
        self.spec_dir.join(".quorate")
    }

    fn journals(&self) -> impl Iterator<Item = PathBuf> {
        let runs = std::fs::read_dir(self.state_dir().join("runs")).into_iter().flatten().flatten();
        runs.map(|run| run.path().join("journal.jsonl"))
    }

    fn journal_entries(&self) -> usize {
        let journals = self.journals().filter_map(|path| std::fs::read(path).ok());
        journals.map(|journal| memchr::memchr_iter(b'\n', &journal).count()).sum()
    }
}
