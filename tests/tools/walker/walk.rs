//! Takes the steps of a route, and checks what quorate claims after each.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, SystemTime};

use tempfile::TempDir;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::checker::{Checker, Verdict};
use crate::client::Client;
use crate::faults::Targets;
use crate::hosts::{Hosts, Slot};
use crate::load::Ledger;
use crate::manual::ManualChange;
use crate::neighbor::Neighbor;
use crate::quorate::{Quorate, RUN_STARTED, Ran};
use crate::spec::{Spec, VERSIONS};
use crate::steps::{Cut, HandChange, Route, Step, Tweak};
use crate::{Checked, Failure, FailureKind, pki, shell};

const MAX_STALL: Duration = Duration::from_secs(5);

/// Each may cause an election, and six of those are a fault of their own. Walks with an odd seed make none, so that they notice
/// every stall.
const MAX_TOLERANCE_TESTS: usize = 3;

/// A claim is false only if it stays so for this many seconds, because the checker may meet an election.
pub const SECONDS_TO_CONFIRM: u64 = 6;

/// With any of these words, a successful apply does not claim to have reached the spec.
const LEAVES_DIFFERENCES: [&str; 6] = [
    "would be refused",
    "apply again",
    "apply` again",
    "does not match the spec",
    "no user changes in this run",
    "quorate cannot turn TLS off",
];

/// What all walks share.
pub struct Tools {
    quorate: PathBuf,
    tests: PathBuf,
    etcdctl: PathBuf,
    releases: TempDir,
}

impl Tools {
    pub fn prepare(quorate: &Path, tests: &Path) -> Checked<Self> {
        let tests = tests.canonicalize()?;
        let releases = TempDir::new()?;
        shell::output(Command::new(tests.join("fixtures/release-dir")).arg(releases.path()).args(VERSIONS))?;
        let fixture = shell::output(Command::new(tests.join("fixtures/get")).arg(VERSIONS[1]))?;
        Ok(Self {
            quorate: quorate.canonicalize()?,
            etcdctl: Path::new(fixture.trim()).join("etcdctl"),
            tests,
            releases,
        })
    }
}

#[derive(Debug, Default)]
pub struct Counts {
    /// The commands that may change the cluster.
    pub changes: usize,
    claims: usize,
    writes: usize,
    /// The drills, rebuilds and forks that were not skipped.
    pub disasters: usize,
    /// How often a manual change had to be reported.
    pub manual_changes: usize,
}

impl fmt::Display for Counts {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { changes, claims, writes, disasters, manual_changes } = self;
        write!(formatter, "{changes} commands, {claims} claims, {writes} writes, {disasters} disasters, ")?;
        write!(formatter, "{manual_changes} reports of manual changes")
    }
}

pub struct Walk<'a> {
    tools: &'a Tools,
    ledger: &'a Ledger,
    pub quorate: &'a Quorate<'a>,
    pub client: Client<'a>,
    pub neighbor: Neighbor<'a>,
    pub spec: Spec,
    /// The cluster's identity, as `status` first reported it.
    pub identity: Option<String>,
    pub has_lost_state: bool,
    /// Those that nobody has accepted. A reverted one stays here, because a rollback may bring it back.
    pub manual_changes: BTreeSet<ManualChange>,
    /// The kinds of manual changes that a baseline may have.
    pub accepted_tweaks: BTreeSet<Tweak>,
    /// The team has changed a member by hand, or replaced the state. Until then, it has nothing to accept.
    pub has_bypassed_state: bool,
    /// The copies of the checkout from before each edit, oldest first.
    pub stale_checkouts: Vec<PathBuf>,
    /// The specs before each edit, oldest first.
    earlier_specs: Vec<Spec>,
    /// The faults, changes by hand and interruptions since the cluster was last healthy and as declared.
    pub faults: usize,
    /// When the first of those happened.
    broken_since: SystemTime,
    /// When the version first changed. No rollback point is older.
    first_upgrade: Option<SystemTime>,
    /// Clients may wait during the current step, because an approved plan has said so or the walker has broken something. A
    /// run that fails by itself is no excuse.
    pub is_stall_excused: bool,
    /// How often the walk may still stop a member to test a claim of `status`.
    pub tolerance_tests_left: usize,
    /// The last `Apply` step was refused.
    was_refused: bool,
    pub counts: Counts,
}

impl Walk<'_> {
    /// On a failure, returns it with the number of steps that were begun, and leaves what explains it in `evidence`.
    pub fn follow(tools: &Tools, route: &Route, evidence: &Path) -> Result<Counts, (usize, Failure)> {
        let mut taken = 0;
        let mut attempt = || {
            // The path of a socket in the state directory must be short.
            let dir = TempDir::with_prefix("w")?;
            let spec_dir = dir.path().join("spec");
            std::fs::create_dir(&spec_dir)?;
            pki::create(&spec_dir)?;
            let hosts = Hosts::start(&tools.tests, dir.path(), route.layout, route.version())?;
            let quorate =
                Quorate { binary: &tools.quorate, hosts: &hosts, spec_dir, transcript: dir.path().join("transcript") };
            let ledger = Ledger::default();
            let client = Client { hosts: &hosts, pki: &quorate.spec_dir, etcdctl: &tools.etcdctl };
            let mut walk = Walk {
                tools,
                ledger: &ledger,
                quorate: &quorate,
                client,
                neighbor: Neighbor::create(&quorate, client, tools.releases.path(), route.first_version)?,
                spec: Spec::new(route.first_version),
                identity: None,
                has_lost_state: false,
                manual_changes: BTreeSet::new(),
                accepted_tweaks: BTreeSet::new(),
                has_bypassed_state: false,
                stale_checkouts: Vec::new(),
                earlier_specs: Vec::new(),
                faults: 0,
                broken_since: SystemTime::now(),
                first_upgrade: None,
                is_stall_excused: false,
                tolerance_tests_left: if route.seed.is_multiple_of(2) { MAX_TOLERANCE_TESTS } else { 0 },
                was_refused: false,
                counts: Counts::default(),
            };
            let result = walk.take_all(&route.steps, &mut taken);
            if result.is_err() {
                walk.save_evidence(route, evidence)?;
            }
            result.map(|()| Counts { writes: ledger.len(), ..walk.counts })
        };
        attempt().map_err(|failure| (taken, failure))
    }

    fn take_all(&mut self, steps: &[Step], taken: &mut usize) -> Checked {
        self.declare(self.spec.clone())?;
        let first = self.change(&["apply"], None)?;
        // Claims are recognized by their words, so new wording must not pass unnoticed.
        let is_created = first.has_started_run() && first.is_done();
        if !(is_created || self.client.hosts.is_adopted() && first.succeeded()) {
            return Err(FailureKind::Setup.because("the first apply has failed"));
        }
        let status = self.quorate.run(&["status", "-json"])?.json();
        self.identity = status["status"]["identity"].as_str().map(str::to_owned);
        let ledger = self.ledger;
        let client = self.client;
        std::thread::scope(|scope| {
            scope.spawn(|| ledger.write(client));
            let result = steps.iter().try_for_each(|step| {
                *taken += 1;
                self.quorate.record(&format!("## step {taken}: {step:?}"))?;
                self.watching_clients(|walk| walk.take(step))
            });
            let result = result.and_then(|()| {
                self.quorate.record("## the end: following the advice")?;
                self.watching_clients(Self::follow_advice)
            });
            ledger.close();
            result
        })
    }

    /// Checks afterwards that the writing client has lost nothing and has not waited without a reason, and that the second
    /// cluster is as it was.
    fn watching_clients(&mut self, act: impl FnOnce(&mut Self) -> Checked) -> Checked {
        let started = SystemTime::now();
        self.is_stall_excused = self.faults > 0;
        let result = act(self);
        self.neighbor.check()?;
        result?;
        let stall = self.ledger.longest_stall(started);
        if stall > MAX_STALL && !self.is_stall_excused {
            return Err(FailureKind::Stall.because(format!("no write was acknowledged for {stall:.1?}")));
        }
        let readers = self.ledger.verify(self.client)?;
        if readers == 0 && self.faults == 0 {
            return Err(FailureKind::LostWrite.because("no member returns the writes"));
        }
        Ok(())
    }

    fn take(&mut self, step: &Step) -> Checked {
        match step {
            Step::Edit(edits) => {
                self.leave_checkout_behind()?;
                let mut spec = self.spec.clone();
                edits.iter().for_each(|edit| spec.edit(*edit));
                self.earlier_specs.push(self.spec.clone());
                self.declare(spec)?;
            }
            Step::Revert(edits) => {
                let Some(spec) = self.earlier_specs.get(self.earlier_specs.len().saturating_sub(*edits)).cloned()
                else {
                    return Ok(());
                };
                self.earlier_specs.push(self.spec.clone());
                self.declare(spec)?;
            }
            Step::Apply(cut) => {
                // Even a careless team reads a refusal the second time, and the rest of the route would be wasted otherwise.
                let is_refused = self.change(&["apply"], *cut)?.says("Nothing was changed");
                if std::mem::replace(&mut self.was_refused, is_refused) && is_refused {
                    return self.follow_advice();
                }
            }
            Step::Accept => self.accept_changes()?,
            Step::FreshCheckout => {
                self.discard_state();
                self.has_lost_state = true;
            }
            Step::ByHand(change, number) => {
                let began = SystemTime::now();
                if let Some(slot) = Targets::find(self.client).change(self.client, *change, *number)? {
                    if let HandChange::Undeclared(tweak) = *change {
                        self.manual_changes.insert(ManualChange { slot, tweak });
                    }
                    self.has_bypassed_state = true;
                    self.record_fault(began);
                    self.is_stall_excused = true;
                }
            }
            Step::Break { faults, is_repaired } => {
                let mut targets = Targets::find(self.client);
                let began = SystemTime::now();
                for (fault, number) in faults {
                    if targets.inject(self.client, *fault, *number)? {
                        self.record_fault(began);
                        self.is_stall_excused = true;
                    }
                }
                self.check_claims()?;
                return if *is_repaired { self.follow_advice() } else { Ok(()) };
            }
            Step::Rollback { by_points } => self.roll_back(*by_points)?,
            Step::Restore(age) => self.restore(*age)?,
            Step::Maintain(cut) => self.maintain(*cut)?,
            Step::PrepareStop(number) => self.stop_if_allowed(*number)?,
            // Plain processes run on this machine, which must not depend on a refusal to stay up.
            Step::Reboot(cut) if self.client.hosts.is_adopted() => self.reboot(*cut)?,
            Step::Restart | Step::Reboot(_) => self.restart()?,
            Step::Defrag => self.defrag()?,
            Step::Mistype(member, order) => self.mistype(*member, *order)?,
            Step::ShareStore { restores } => self.share_store(*restores)?,
            Step::Rebuild => self.rebuild(None, None)?,
            Step::RebuildAfter(edit, cut) => self.rebuild(Some(*edit), *cut)?,
            Step::Drill(cut) => self.drill(*cut)?,
            Step::OldHostsReturn => self.let_old_hosts_return()?,
            Step::EmptyCluster => self.empty_cluster()?,
            Step::StaleCheckout { age, keeps_state } => self.use_stale_checkout(*age, *keeps_state)?,
        }
        self.check_claims()
    }

    pub fn discard_state(&mut self) {
        let _ = std::fs::remove_dir_all(self.quorate.state_dir());
        self.has_bypassed_state = true;
        self.forget_acceptable_changes();
    }

    pub fn record_fault(&mut self, at: SystemTime) {
        if self.faults == 0 {
            self.broken_since = at;
        }
        self.faults += 1;
    }

    pub fn text_of(&self, spec: &Spec) -> String {
        spec.text(self.client.hosts, self.tools.releases.path())
    }

    pub fn declare(&mut self, spec: Spec) -> Checked {
        let text = self.text_of(&spec);
        self.quorate.record(&format!("# declared: {spec:?}"))?;
        self.spec = spec;
        Ok(std::fs::write(self.quorate.spec_dir.join("cluster.hcl"), text)?)
    }

    /// Returns the time and the ID of each backup, oldest first.
    pub fn backups(&self) -> Checked<Vec<(SystemTime, String)>> {
        let listing = self.quorate.run(&["backup", "list", "-json"])?.json();
        let describe = |backup: &serde_json::Value| {
            let taken_at = OffsetDateTime::parse(backup["taken_at"].as_str()?, &Rfc3339).ok()?;
            Some((taken_at.into(), backup["id"].as_str()?.to_owned()))
        };
        let mut backups: Vec<_> = listing["backups"].as_array().into_iter().flatten().filter_map(describe).collect();
        backups.sort();
        Ok(backups)
    }

    /// Runs a command that may change the cluster, approves whatever it plans, and checks its claim of success.
    pub fn change(&mut self, args: &[&str], cut: Option<Cut>) -> Checked<Ran> {
        let started = SystemTime::now();
        let minor_before = self.cluster_version();
        let words: Vec<&str> = [args[0], "-auto-approve"].into_iter().chain(args[1..].iter().copied()).collect();
        let outlasting = self.members_to_outlast(args[0], cut);
        let ran = self.quorate.run_deciding(&words, cut)?;
        self.check_absence(&outlasting, &ran)?;
        self.counts.changes += 1;
        if ran.says("~ version") {
            self.first_upgrade.get_or_insert(started);
        }
        if ran.has_started_run() {
            self.accept_losses(args, &ran)?;
            if !ran.succeeded() {
                self.record_fault(started);
            }
        }
        if !ran.succeeded() || ran.was_cut {
            return Ok(ran);
        }
        // Whatever has been approved must have been shown before the first stage.
        let approved = ran.output.split(RUN_STARTED).next().unwrap_or_default();
        let is_upgraded = minor_before.zip(self.cluster_version()).is_some_and(|(before, after)| before < after);
        // After an interruption the version may rise by itself, but not while a member has to be replaced.
        let is_cause = self.faults == 0 || args.iter().any(|arg| arg.starts_with("-replace"));
        if args[0] == "apply" && is_cause && is_upgraded && !approved.contains("no return") {
            return Err(FailureKind::FalseClaim.because("the approved plan did not show the point of no return"));
        }
        if args[0] == "apply" && !LEAVES_DIFFERENCES.iter().any(|words| ran.says(words)) {
            self.confirm("a successful apply", |checker| checker.matches_spec())?;
            self.check_reverted_or_shown(&ran)?;
        } else if args[0] != "apply" && ran.is_done() {
            self.confirm("Done", |checker| checker.is_healthy())?;
        }
        Ok(ran)
    }

    fn cluster_version(&self) -> Option<String> {
        let versions = self.client.get(&self.client.any_healthy_endpoint().ok()?, "/version").ok()?;
        let version = serde_json::from_str::<serde_json::Value>(&versions).ok()?["etcdcluster"].as_str()?.to_owned();
        // A new cluster reports 3.0 for its first seconds.
        Some(version).filter(|version| version.starts_with("3.") && !version.starts_with("3.0"))
    }

    /// Takes a plan at its word if it has announced downtime or the loss of writes.
    fn accept_losses(&mut self, args: &[&str], ran: &Ran) -> Checked {
        self.is_stall_excused |= ran.was_cut || ran.says("downtime");
        let lost_since = match args {
            ["restore", id, ..] => self.backups()?.into_iter().find(|(_, own)| own == id).map(|(taken_at, _)| taken_at),
            ["rollback", "-points"] => self.first_upgrade,
            ["recover", ..] if ran.says("lost") => Some(self.broken_since),
            _ => None,
        };
        // A backup's time is in whole seconds, and is taken after its snapshot has begun.
        lost_since.into_iter().for_each(|since| self.ledger.give_up(since - Duration::from_secs(2)));
        Ok(())
    }

    pub fn checker(&self) -> Checker<'_> {
        Checker { client: self.client, spec: &self.spec }
    }

    fn confirm(&mut self, claim: &str, check: impl Fn(&Checker<'_>) -> Verdict) -> Checked {
        self.counts.claims += 1;
        let verdict = shell::retry(SECONDS_TO_CONFIRM, || check(&self.checker()));
        verdict.map_err(|why| FailureKind::FalseClaim.because(format!("{claim}, but {why}")))
    }

    /// Asks the commands that only read, and checks every all-clear.
    pub fn check_claims(&mut self) -> Checked {
        let manual_changes = self.changes_in_effect();
        let plan = self.quorate.run(&["plan", "-detailed-exitcode"])?;
        self.check_reported(&manual_changes, &plan)?;
        let has_no_changes = plan.succeeded() || plan.says("No changes.");
        let drift = self.quorate.run(&["drift"])?;
        let has_no_drift = drift.succeeded() || drift.says("has no drift");
        let is_healthy = self.quorate.run(&["status"])?.says("walk is healthy");
        match (has_no_changes, has_no_drift) {
            (true, _) => self.confirm("\"No changes\"", |checker| checker.matches_spec())?,
            (_, true) => self.confirm("\"no drift\"", |checker| checker.matches_spec())?,
            _ if is_healthy => self.confirm("\"healthy\"", |checker| checker.is_healthy())?,
            _ => {}
        }
        if has_no_changes && is_healthy {
            if drift.status == Some(1) {
                return Err(FailureKind::Crash.because("drift cannot check a healthy cluster"));
            }
            self.faults = 0;
        }
        // The claim is most likely to be false while something is wrong. The first test is made in any case.
        let is_worth_testing = !is_healthy || self.faults > 0 || self.tolerance_tests_left == MAX_TOLERANCE_TESTS;
        if self.tolerance_tests_left > 0 && is_worth_testing {
            self.test_tolerance()?;
        }
        Ok(())
    }

    fn save_evidence(&self, route: &Route, dir: &Path) -> Checked {
        let _ = std::fs::remove_dir_all(dir);
        std::fs::create_dir_all(dir)?;
        route.write(&dir.join("route.json"))?;
        for slot in Slot::all() {
            std::fs::write(dir.join(format!("{slot}.log")), self.client.hosts.log(slot))?;
            std::fs::write(
                dir.join(format!("{slot}.options")),
                self.client.hosts.run(slot, "cat $files").unwrap_or_default(),
            )?;
        }
        let kept = [
            self.quorate.transcript.clone(),
            self.quorate.spec_dir.join("cluster.hcl"),
            self.quorate.state_dir().join("runs"),
        ];
        shell::output(Command::new("cp").arg("-r").args(kept.iter().filter(|path| path.exists())).arg(dir)).map(drop)
    }
}
