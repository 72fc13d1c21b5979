//! Copies a release to the hosts, and has its binary check the options of each member.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::sync::Notify;

use super::early_checks::EarlyChecks;
use crate::erased::join_all;
use crate::execute::effects::pending::PendingResponses;
use crate::execute::effects::take_backup::EarlyBackup;
use crate::execute::effects::{Performer, done, failed, settings};
use crate::execute::interfaces::environment::pin;
use crate::execute::interfaces::error::{ExecuteError, Performed};
use crate::execute::interfaces::event::Event;
use crate::facts::inventory::{OptionFact, OptionSource};
use crate::host::{Sent, TRANSFER_STALL};
use crate::journal::Detail;
use crate::knowledge::Knowledge;
use crate::plan::model::{Action, ClusterOp, Step};
use crate::runtime::{PREFLIGHT_DEADLINE, Preflight, PreflightOutcome, Program, Staged};
use crate::units::{Bytes, Fix, MemberName, Version};

/// When the digest of a binary was verified before its preflight check. A binary from an earlier run may have changed
/// since, and is not run if it has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Checked {
    JustNow,
    Earlier,
}

/// The early backup and the early checks start about this long before the transfer ends.
const BACKUP_LEAD: Duration = Duration::from_secs(1);

fn is_nearly_sent(done: Bytes, total: Bytes, elapsed: Duration) -> bool {
    let left = total.0.saturating_sub(done.0);
    // The first half shows the rate.
    left <= done.0 && elapsed.as_millis() * u128::from(left) <= BACKUP_LEAD.as_millis() * u128::from(done.0)
}

impl Performer<'_> {
    pub(super) async fn stage(
        &mut self,
        step: &Step,
        version: &Version,
        members: &[MemberName],
        dir: &str,
        programs: &[String],
    ) -> Performed {
        // Several members may share a host, which is staged only once.
        let mut hosts: BTreeMap<String, Vec<&MemberName>> = BTreeMap::new();
        for name in members {
            hosts.entry(self.world.member(name)?.host.label().to_owned()).or_default().push(name);
        }
        let has_preflight =
            self.plan.steps().any(|step| matches!(step.action, Action::Cluster(ClusterOp::Preflight { .. })));
        let shared: &Self = self;
        let has_hosts = !hosts.is_empty();
        let nearly_sent = Notify::new();
        let each = hosts.into_values().map(async |names| {
            let staged = match names.first() {
                Some(name) => shared.stage_on(step, name, version, (dir, programs), &nearly_sent).await,
                None => Ok(Vec::new()),
            };
            nearly_sent.notify_one();
            let staged = staged?;
            let fingerprint =
                staged.iter().find(|program| program.path.ends_with("/etcd")).map(|etcd| etcd.print.clone());
            let fingerprints: Vec<_> =
                names.iter().filter_map(|name| Some(((*name).clone(), fingerprint.clone()?))).collect();
            // A host that finishes first need not wait for the others. If the preflight check fails here, it is
            // repeated and reported in its own step.
            let mut preflighted = Vec::new();
            if has_preflight {
                for name in names {
                    if let Ok(outcome) = shared.preflight_on(name, version, Checked::JustNow).await {
                        preflighted.push((name.clone(), outcome));
                    }
                }
            }
            let sent: Vec<Sent> = staged.iter().map(|program| program.sent).collect();
            Ok::<_, ExecuteError>((sent, fingerprints, preflighted))
        });
        // A backup from the beginning of a slow transfer would be too old at its own step.
        let early = async {
            if has_hosts {
                nearly_sent.notified().await;
            }
            tokio::join!(Box::pin(EarlyBackup::take(shared, step)), Box::pin(EarlyChecks::make(shared, step)))
        };
        let (results, (early_backup, early_checks)) = tokio::join!(join_all(each), early);
        self.early_checks = early_checks;
        self.early_backup = early_backup;
        let mut bytes = 0;
        let mut already_there = 0;
        let mut preflighted = BTreeMap::new();
        let mut fingerprints = BTreeMap::new();
        for host in results {
            let (sent, host_fingerprints, outcomes) = host?;
            let whole = |sent: &Sent| if let Sent::Whole(bytes) = sent { bytes.0 } else { 0 };
            bytes += sent.iter().map(whole).sum::<u64>();
            already_there += u32::from(!sent.iter().any(|sent| matches!(sent, Sent::Whole(_))));
            fingerprints.extend(
                host_fingerprints.into_iter().map(|(name, fingerprint)| ((name, version.clone()), fingerprint)),
            );
            preflighted.extend(outcomes);
        }
        self.staged.extend(fingerprints);
        self.preflighted = preflighted;
        Ok(done(Detail::Staged { bytes: Bytes(bytes), already_there }))
    }

    async fn stage_on(
        &self,
        step: &Step,
        name: &MemberName,
        version: &Version,
        (remote_dir, wanted): (&str, &[String]),
        nearly_sent: &Notify,
    ) -> Result<Vec<Staged>, ExecuteError> {
        let member = self.world.member(name)?;
        let pin = pin(self.plan, version, member.arch)?;
        let dir = self.world.release_dir(pin)?;
        let programs: Vec<Program> = pin
            .binaries
            .iter()
            .filter(|(program, _)| wanted.contains(program))
            .map(|(program, binary)| Program { name: program.clone(), local: dir.join(program), digest: binary.sha256 })
            .collect();
        if let Some(image) = pin.image() {
            member.runtime.installer().stage_image(image, version, &programs).await?;
        }
        let sent = parking_lot::Mutex::new(BTreeMap::<String, u64>::new());
        let sizes = pin.binaries.iter().filter(|(program, _)| wanted.contains(program));
        let total = Bytes(sizes.map(|(_, binary)| binary.size.0).sum());
        let transfer = self.world.clock.stopwatch();
        let progress = |program: &str, bytes: Bytes| {
            let mut sent = sent.lock();
            sent.insert(program.to_owned(), bytes.0);
            let done = Bytes(sent.values().sum());
            if is_nearly_sent(done, total, transfer.elapsed()) {
                nearly_sent.notify_one();
            }
            let what = format!("etcd {version} to {name}");
            (self.events)(Event::transfer(step.id, Some(name), what, done, Some(total), Some(TRANSFER_STALL)));
        };
        Ok(member.runtime.installer().stage(remote_dir, version, &programs, &progress).await?)
    }

    pub(super) async fn preflight(&mut self, step: &Step, version: &Version, members: &[MemberName]) -> Performed {
        let preflighted = std::mem::take(&mut self.preflighted);
        let pending_members = members.iter().filter(|name| !preflighted.contains_key(*name));
        let what = "the new binary to check the members' options";
        let pending = PendingResponses::new(self.events, step.id, what, PREFLIGHT_DEADLINE, pending_members);
        let each = members.iter().map(async |name| match preflighted.get(name) {
            Some(outcome) => (name, Ok(outcome.clone())),
            None => {
                let is_known = self.staged.contains_key(&(name.clone(), version.clone()));
                let checked = if is_known { Checked::JustNow } else { Checked::Earlier };
                (name, pending.track(name, self.preflight_on(name, version, checked)).await)
            }
        });
        let mut accepted = Vec::new();
        let mut errors = Vec::new();
        let mut todo = BTreeSet::new();
        for (name, outcome) in join_all(each).await {
            let (outcome, arguments) = outcome?;
            let (complaint, fix) = match outcome {
                PreflightOutcome::Accepted { .. } => {
                    accepted.push((name.clone(), arguments));
                    continue;
                }
                PreflightOutcome::Rejected { code, complaint } => (
                    format!("{name}: etcd {version} would exit with {code}: {complaint}"),
                    "remove or correct the options that the new version does not accept",
                ),
                PreflightOutcome::WrongVersion { printed } => (
                    format!("{name}: the staged binary reports version {printed}, not {version}"),
                    "check the archive in the spec's `release` block: it contains another version of etcd",
                ),
                PreflightOutcome::NotRunnable { code, said } => (
                    format!("{name}: the staged binary does not run on its host (status {code}): {said}"),
                    "check whether the binary is for another platform, lacks a library, is on a file system that \
                     is mounted noexec, or is not trusted by fapolicyd",
                ),
            };
            errors.push(complaint);
            todo.insert(format!("{fix} (no member was changed)"));
        }
        if errors.is_empty() {
            return Ok(done(Detail::Preflight { accepted }));
        }
        Ok(failed(errors.join("; "), todo.into_iter().map(Fix::from).collect()))
    }

    async fn preflight_on(
        &self,
        name: &MemberName,
        version: &Version,
        checked: Checked,
    ) -> Result<(PreflightOutcome, u32), ExecuteError> {
        let member = self.world.member(name)?;
        let changed = settings::args_after(self.plan, name).or_else(|| Some(&self.plan.creation_of(name)?.args));
        let args = match changed {
            Some(changed) => changed.clone(),
            None => {
                let facts = member.facts.ok_or_else(|| ExecuteError::NotSeen { member: name.clone() })?;
                let (at_start, options) = match &facts.next_start {
                    Some(next) => (&next.args, &next.options),
                    None => (&facts.args, &facts.options),
                };
                let variables = variables_as_arguments(options, version, self.world.knowledge);
                at_start.iter().cloned().chain(variables).collect()
            }
        };
        let count = u32::try_from(args.len()).unwrap_or(u32::MAX);
        let planned_binary = self.plan.binary_for(name, version);
        let default_path = || crate::plan::base::layout::staged(&self.world.cluster.runtime, version, "etcd");
        let request = Preflight {
            binary: planned_binary.map_or_else(default_path, |binary| binary.staged.clone()),
            sha256: if checked == Checked::Earlier { planned_binary.map(|binary| binary.new_sha256) } else { None },
            user: member.user.map(str::to_owned),
            args,
            unsupported_arch: self.world.knowledge.features(version).unsupported_arch(member.arch).map(str::to_owned),
            wanted: version.clone(),
        };
        Ok((member.runtime.installer().preflight(&request).await?, count))
    }
}

/// Converts environment options to flags. etcd does not read variables when it is run with `--version`, so their values
/// are validated as flags.
fn variables_as_arguments<'o>(
    options: &'o [OptionFact],
    version: &'o Version,
    knowledge: &'o Knowledge,
) -> impl Iterator<Item = String> + 'o {
    // etcd skips a variable that is not an option (ETCD_OPTS, ETCD_VERSION) with a warning.
    let is_read = |option: &&OptionFact| {
        option.effective && option.source == OptionSource::Environment && knowledge.has_flag(&option.name, version)
    };
    options.iter().filter(is_read).map(|option| format!("--{}={}", option.name, option.value))
}
