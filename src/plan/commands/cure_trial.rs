//! Plans the commands that a diagnosis suggests, so that none is offered that would be refused.
//!
//! Nothing is downloaded or looked up for that. A later stage can refuse the whole of an `apply`, so its planner goes on as if
//! every release were available and every lookup had found nothing. The other planners run until their first need.

use crate::facts::inventory::Inventory;
use crate::health::causes::{Cause, CauseKind, Cure, CureAction, CureStep, RepairCommand, cause_of};
use crate::plan::base::input::Input;
use crate::plan::changes::certificates;
use crate::plan::changes::maintenance::{self, Job};
use crate::plan::commands::apply::{self, ApplyRequest};
use crate::plan::commands::correct_voters;
use crate::plan::commands::recover::{self, RecoveryRequest};
use crate::plan::model::{PinnedBinary, Refusal, ReleasePin};
use crate::plan::preconditions::needs::{Gathered, Lookup, Need, NoPlan, PlanResult, ProofVerdict};
use crate::plan::rules::PlanRule;
use crate::spec::model::{Cluster, SettingsPolicy};
use crate::units::{Bytes, MemberName, Sha256, SpecEdit, Verification, Version, fix};

/// The caller makes the first. The others can only add refusals.
const SKIPPED_LOOKUPS: [Lookup; 3] = [Lookup::NewMembers, Lookup::PeerNames, Lookup::Packages];
const MAX_PRECONDITIONS: usize = 2;

pub(crate) struct AdvicePlanner<'a> {
    /// Its inventory has the absent members only if they were observed.
    pub input: Input<'a>,
    pub apply: ApplyRequest<'a>,
    /// See [`RecoveryRequest::forced`].
    pub forced: Option<MemberName>,
}

impl AdvicePlanner<'_> {
    /// Puts the fixes of a refusal before the command that would get it.
    pub fn revise(&self, causes: &mut [Cause]) {
        let diagnosis = causes.to_vec();
        for (position, cause) in causes.iter_mut().enumerate() {
            let mut is_first_refused = false;
            for (rank, mut cure) in std::mem::take(&mut cause.cures).into_iter().enumerate() {
                let mut refusals = self.refusals_of(&cure);
                // These are meant for a time when something else has been done or tried.
                if position > 0 || rank > 0 {
                    refusals.retain(|refusal| !is_symptom(refusal, &diagnosis));
                }
                let is_alternative_removal = rank > 0 && cure.removes_members();
                // Quorate creates no cluster from members that another tool has set up.
                let is_impossible_creation = cause.kind == CauseKind::NotCreated
                    && refusals.iter().any(|refusal| refusal.is(PlanRule::MemberHasData));
                if refusals.is_empty() {
                    // A host that has been wiped is usually set up again by another tool, which needs the old entry gone.
                    let is_better =
                        is_first_refused && is_alternative_removal && cause.kind == CauseKind::MemberMissing;
                    cause.cures.insert(if is_better { 0 } else { cause.cures.len() }, cure);
                } else if !is_alternative_removal && !is_impossible_creation {
                    is_first_refused |= rank == 0;
                    cure.steps.splice(..0, preconditions(&refusals));
                    cause.cures.push(cure);
                }
            }
        }
    }

    /// Plans the cure's first command, after its edits. Nothing can be planned past an action on a host.
    fn refusals_of(&self, cure: &Cure) -> Vec<Refusal> {
        let Some(mut cluster) = self.cluster() else { return Vec::new() };
        for step in &cure.steps {
            if let Some(command) = &step.repair {
                return self.refusals(&cluster, command);
            }
            if apply_edit(&mut cluster, &step.action).is_none() {
                break;
            }
        }
        Vec::new()
    }

    /// Returns `None` if the observation lacks what the real command would see.
    fn cluster(&self) -> Option<Cluster> {
        let Input { cluster, inventory, .. } = self.input;
        let has_absent_hosts = cluster.absent.iter().all(|member| inventory.member(&member.name).is_some());
        let needs_absent_hosts = !has_absent_hosts && may_list_absent_member(cluster, inventory);
        let lacks_certificates = cluster.certificates.is_some() && self.apply.certificates.is_none();
        if needs_absent_hosts || lacks_certificates || inventory.access() != cluster.runtime.best_access() {
            return None;
        }
        let absent = if has_absent_hosts { cluster.absent.clone() } else { Vec::new() };
        // Users change last, and never hold up a repair.
        Some(Cluster { absent, auth: None, updates_kubeadm: false, ..cluster.clone() })
    }

    fn refusals(&self, cluster: &Cluster, command: &RepairCommand) -> Vec<Refusal> {
        let mut gathered = Gathered { met: SKIPPED_LOOKUPS.map(Need::Lookup).into(), ..Gathered::default() };
        gathered.verdicts.extend(cluster.members.iter().map(|member| (member.name.clone(), ProofVerdict::Served)));
        let input = Input { cluster, ..self.input };
        // What follows from an image cannot be told without it.
        let may_assume = matches!(command, RepairCommand::Apply { .. }) && !cluster.runtime.uses_images();
        let mut refusals = loop {
            match self.plan(&input, command, &gathered) {
                Err(NoPlan::Refused(refusals)) => break refusals,
                Err(NoPlan::Needs(needs)) if may_assume && needs.iter().all(can_be_assumed) => {
                    for need in needs {
                        if let Need::Release(version, arch) = &need {
                            gathered.releases.push(assumed_release(input.inventory, version, arch));
                        }
                        gathered.met.push(need);
                    }
                }
                Err(NoPlan::Needs(_)) | Ok(_) => break Vec::new(),
            }
        };
        // The choice of a survivor needs the WALs, which only `recover` reads.
        refusals.retain(|refusal| !refusal.is(PlanRule::ReleaseAvailable) && !refusal.is(PlanRule::SurvivorFound));
        if refusals.is_empty() {
            return self.check_ca(&input, command).err().unwrap_or_default();
        }
        refusals
    }

    /// The commands make this check on their finished plan, which needs a download.
    fn check_ca(&self, input: &Input<'_>, command: &RepairCommand) -> Result<(), Vec<Refusal>> {
        let Some(observed) = self.apply.certificates else { return Ok(()) };
        let (replaced, has_rejoining_member) = match command {
            RepairCommand::Apply { replace } => (replace, !replace.is_empty()),
            RepairCommand::Recover { lost, .. } => (lost, input.cluster.members.len() > 1),
            RepairCommand::Compact | RepairCommand::CorrectVoters => return Ok(()),
        };
        let present = input.inventory.without_absent(input.cluster);
        let has_empty_host =
            present.members.iter().filter_map(|view| view.host.known()).any(|host| host.member.is_none());
        // An adopted member rejoins with the certificates that it has.
        let creates_member = has_empty_host || (has_rejoining_member && input.cluster.runtime.is_managed());
        if !creates_member {
            return Ok(());
        }
        let kept =
            present.only(|name| !replaced.contains(name) && present.member(name).is_some_and(|view| view.has_data()));
        certificates::check_block(input.cluster, observed)?;
        certificates::check_new_member(&Input { inventory: &kept, ..*input }, observed)
    }

    fn plan(&self, input: &Input<'_>, command: &RepairCommand, gathered: &Gathered) -> PlanResult {
        let present = input.inventory.without_absent(self.input.cluster);
        let of_present = &Input { inventory: &present, ..*input };
        match command {
            RepairCommand::Apply { replace } => apply::plan(input, &ApplyRequest { replace, ..self.apply }, gathered),
            RepairCommand::Recover { from, lost } => {
                let forced = self.forced.clone();
                let request = RecoveryRequest { from: from.clone(), lost: lost.clone(), forced, ..Default::default() };
                recover::decide(input, &request, gathered)
            }
            RepairCommand::Compact => maintenance::decide(of_present, Job::Defrag { compact: true }, gathered),
            RepairCommand::CorrectVoters => correct_voters::decide(of_present, gathered),
        }
    }
}

/// Whether the member list may still have a member that is declared absent, whose host a plan would then observe.
pub(crate) fn may_list_absent_member(cluster: &Cluster, inventory: &Inventory) -> bool {
    let lists = inventory.members.iter().filter_map(|view| view.etcd.known());
    let mut entries = lists.flat_map(|etcd| etcd.members.iter());
    !cluster.absent.is_empty()
        && entries.any(|entry| cluster.members.iter().all(|member| member.name.as_str() != entry.name))
}

fn can_be_assumed(need: &Need) -> bool {
    matches!(need, Need::Release(..) | Need::Lookup(_))
}

/// Stands for a release that is not downloaded. A member that has that version is taken to have its binary.
fn assumed_release(inventory: &Inventory, version: &Version, arch: &str) -> ReleasePin {
    let hosts = inventory.members.iter().filter_map(|view| view.host.known()).filter(|host| host.arch == arch);
    let binaries = hosts.filter_map(|host| Some(&host.member.as_ref()?.binary));
    let installed = binaries.filter(|binary| binary.version.as_ref() == Some(version)).find_map(|binary| binary.sha256);
    let sha256 = installed.unwrap_or_else(|| Sha256::of(version.to_string().as_bytes()));
    let program = |name: &str| (name.to_owned(), PinnedBinary { sha256, size: Bytes(0) });
    ReleasePin {
        version: version.clone(),
        arch: arch.to_owned(),
        source: String::new(),
        archive_sha256: None,
        checked: Verification::Pinned,
        binaries: ["etcd", "etcdctl", "etcdutl"].map(program).into(),
    }
}

/// Returns `None` unless the step is an edit whose values are known.
fn apply_edit(cluster: &mut Cluster, action: &CureAction) -> Option<()> {
    let CureAction::Edit { edit, member, attributes } = action else { return None };
    match edit {
        SpecEdit::SetState if attributes.get("state")? == "absent" => {
            let position = cluster.members.iter().position(|declared| Some(&declared.name) == member.as_ref())?;
            cluster.absent.push(cluster.members.remove(position));
        }
        SpecEdit::SetVersion => cluster.version = attributes.get("version")?.parse().ok()?,
        SpecEdit::SetSettings if !attributes.is_empty() => {
            cluster.settings.extend(attributes.clone());
            cluster.rollout.settings = SettingsPolicy::Rewrite;
        }
        _ => return None,
    }
    (!cluster.members.is_empty()).then_some(())
}

fn is_symptom(refusal: &Refusal, causes: &[Cause]) -> bool {
    let symptom = refusal.plan_rule().and_then(PlanRule::symptom);
    let is_explained = symptom.is_some_and(|symptom| cause_of(causes, symptom, refusal.member.as_ref()).is_some());
    is_explained || refusal.is(PlanRule::QuorumLost)
}

/// Returns one step for each of the first rules.
fn preconditions(refusals: &[Refusal]) -> Vec<CureStep> {
    let mut steps = Vec::new();
    let mut rules = Vec::new();
    for refusal in refusals {
        if rules.contains(&&refusal.rule) || rules.len() == MAX_PRECONDITIONS {
            continue;
        }
        rules.push(&refusal.rule);
        let members = refusals.iter().filter(|other| other.rule == refusal.rule).filter_map(|it| it.member.as_ref());
        let fix = fix!(refusal.joined_fix().without_period(), format!(" ({})", refusal.observed));
        steps.push(CureStep::precondition(members, fix));
    }
    steps
}
