//! Chooses the survivor: the proven voter with the newest log, or the one that the user names.

use std::cmp::Reverse;

use super::survivor::Survivor;
use super::{RecoveryRequest, StartFirst, checks};
use crate::erased::Order as _;
use crate::facts::inventory::EtcdFacts;
use crate::facts::survey::Survey;
use crate::health::traces::is_emptied;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::changes::stopped;
use crate::plan::model::Plan;
use crate::plan::preconditions::checks::health;
use crate::plan::preconditions::needs::{Proof, ProofVerdict};
use crate::plan::rules::PlanRule;
use crate::units::{MemberName, Problem, fix, quorate};

pub enum Choice<'a> {
    Survivor(Survivor<'a>),
    /// The next candidate is not proven yet.
    Unproven(MemberName, Proof),
    /// The member that the user names has data only where this run has moved it.
    Retired(MemberName, String),
    /// A quorum is only stopped, and this plan starts it.
    Start(Box<Plan>),
}

/// The declared members, sorted by whether a cluster can be recovered from them.
struct Candidates<'a> {
    /// The newest first. They may not be proven yet.
    usable: Vec<Survivor<'a>>,
    /// Those that failed their proof.
    rejected: Vec<Survivor<'a>>,
    /// Why each of the others is not usable, including the rejected ones.
    objections: Vec<(&'a MemberName, String)>,
}

/// The choice only holds if `findings` has no refusal. If there is no choice, it has one.
pub fn choose<'a>(
    input: &Input<'a>,
    survey: &Survey<'a>,
    request: &RecoveryRequest,
    findings: &mut Findings,
) -> Option<Choice<'a>> {
    if !health::one_cluster(survey, findings) || !checks::is_quorum_lost(survey, request, findings) {
        return None;
    }
    checks::check_queried(survey, findings);
    checks::check_forced_is_known(survey, request, findings);
    let witness = survey.serving_voters().map(|(_, etcd)| etcd).max_by_key(|etcd| etcd.raft_index);
    let mut candidates = Candidates::find(input, survey, request, witness);
    let unproven = |survivor: &Survivor<'_>| {
        // The member of an unfinished recovery proves itself by serving, and its data changes while it does.
        let serves =
            request.forced.as_ref() == Some(survivor.name()) && survivor.member.etcd().is_some_and(checks::has_quorum);
        if serves {
            return None;
        }
        let proof = survivor.missing_proof(request.verdicts.get(survivor.name()), input.knowledge)?;
        Some(Choice::Unproven(survivor.name().clone(), proof))
    };
    let Some(chosen) = candidates.chosen(request) else {
        let from = request.from.as_ref().filter(|name| !request.lost.contains(name) && !request.has_moved_back);
        let retired = from.and_then(|name| request.retired.get_key_value(name));
        // Data that was moved aside may be of any age, so it is used only if there is no other.
        let choice = retired.and_then(|(name, run)| match candidates.usable.first() {
            Some(other) => unproven(other),
            None => Some(Choice::Retired(name.clone(), run.clone())),
        });
        if choice.is_none() {
            candidates.refuse(input, request, findings);
        }
        return choice;
    };

    checks::check_one_history(survey, request, &chosen, &candidates.usable, findings);
    let voters = checks::voters(input, witness, &chosen);
    checks::check_no_hidden_quorum(input, survey, request, &voters, findings);
    checks::check_can_start(input, request, &chosen, findings);
    if let Some(choice) = unproven(&chosen) {
        return Some(choice);
    }
    candidates.usable.retain(|other| other.cluster_id == chosen.cluster_id);
    if checks::could_form_quorum(input, survey, request, &candidates.usable, &voters) {
        // The user is asked only if a quorum passes its proofs. A member that fails is no longer among the usable ones.
        if let Some(choice) = candidates.usable.iter().take(voters.quorum).find_map(unproven) {
            return Some(choice);
        }
        if request.start == StartFirst::Due
            && request.from.is_none()
            && let Some(plan) = stopped::plan(input, &request.lost)
        {
            return Some(Choice::Start(Box::new(plan)));
        }
        let running = candidates.usable.iter().filter(|survivor| survivor.member.has_process()).count();
        if request.start != StartFirst::Failed || running >= voters.quorum {
            checks::ask_about_intact_quorum(&candidates.usable, findings);
        }
    }
    report_proof(input, request, &chosen, findings);
    for (name, why) in candidates.objections.iter().filter(|(name, _)| candidates.is_rejected(name)) {
        findings.rule(PlanRule::SurvivorFound).member(*name).warn(format!("it is not the survivor: {why}"));
    }
    candidates.rejected.retain(|other| other.cluster_id == chosen.cluster_id);
    checks::warn_of_loss(&chosen, &candidates.usable, &candidates.rejected, &voters, findings);
    Some(Choice::Survivor(chosen))
}

impl<'a> Candidates<'a> {
    fn find(input: &Input<'a>, survey: &Survey<'a>, request: &RecoveryRequest, witness: Option<&EtcdFacts>) -> Self {
        let mut all = Self { usable: Vec::new(), rejected: Vec::new(), objections: Vec::new() };
        for declared in &input.cluster.members {
            let Some(&member) = survey.member(&declared.name) else { continue };
            let survivor = Survivor::new(declared, member, request).and_then(|survivor| {
                if is_emptied(input.inventory, &member) {
                    return Err("it has started empty, and has none of the cluster's data");
                }
                let is_lost = request.lost.contains(&declared.name);
                let objection = is_lost.then_some("-lost names it").or_else(|| survivor.objection(witness?));
                objection.map_or(Ok(survivor), Err)
            });
            match (survivor, request.verdicts.get(&declared.name).and_then(ProofVerdict::objection)) {
                (Ok(survivor), None) => all.usable.push(survivor),
                (Ok(survivor), Some(why)) => {
                    all.rejected.push(survivor);
                    all.objections.push((&declared.name, why));
                }
                (Err(why), _) => all.objections.push((&declared.name, why.to_owned())),
            }
        }
        // The sort is stable, so the spec's order comes last.
        all.usable.order_by_key(|survivor| {
            Reverse((
                survivor.commit,
                survivor.has_space_for_copy(),
                survivor.member.etcd().is_some(),
                survivor.member.has_process(),
            ))
        });
        all
    }

    fn is_rejected(&self, name: &MemberName) -> bool {
        self.rejected.iter().any(|survivor| survivor.name() == name)
    }

    fn chosen(&self, request: &RecoveryRequest) -> Option<Survivor<'a>> {
        let named = |name: &MemberName, reason| {
            let survivor = self.usable.iter().find(|survivor| survivor.name() == name)?;
            Some(Survivor { reason, ..survivor.clone() })
        };
        match (&request.from, &request.forced) {
            (Some(name), _) => named(name, "-from names it"),
            // It may have accepted writes, so only the user gives it up.
            (None, Some(name)) if self.is_rejected(name) => None,
            (None, Some(name)) => {
                named(name, "the unfinished recovery started from it").or(self.usable.first().cloned())
            }
            (None, None) => self.usable.first().cloned(),
        }
    }

    fn refuse(&self, input: &Input<'_>, request: &RecoveryRequest, findings: &mut Findings) {
        let mut data = input.inventory.members.iter().filter_map(|view| view.data_dir());
        let has_no_backup = input.inventory.identity.as_ref().is_some_and(|found| found.has_no_backup());
        let has_database_only = has_no_backup && data.any(|data| data.db_size.is_some() && !data.is_blank);
        let causes = self.objections.iter().filter(|(name, _)| request.from.as_ref().is_none_or(|from| from == *name));
        let causes: Vec<String> = causes.map(|(name, why)| format!("{name}: {why}")).collect();
        let seen = match &request.from {
            Some(name) if causes.is_empty() => {
                format!("-from names {name}, but the spec does not declare it, or declares it absent")
            }
            _ => format!("cannot recover from {}", causes.join("; ")),
        };
        let retired =
            request.retired.iter().filter(|(name, _)| !request.lost.contains(name)).max_by_key(|(_, run)| *run);
        let fix = match (self.usable.first().map(Survivor::name), retired) {
            (Some(newest), _) => {
                fix!(
                    "{newest} has the newest of the other logs. To use it, run ",
                    quorate!("recover", "-from={newest}").with_lost(&request.lost)
                )
            }
            (None, Some((name, run))) => fix!(
                "run {run} has moved data of {name} aside. To recover from that, run ",
                quorate!("recover", "-from={name}").with_lost(&request.lost)
            ),
            (None, None) if has_database_only => fix!(
                "if the cause is not the data, fix it on the host and run this command again. Otherwise, as \
                 there is no backup, run ",
                quorate!("restore", "-from-hosts"),
                " to restore the newest intact database file, which may lack the last writes"
            ),
            (None, None) if !self.rejected.is_empty() => {
                fix!(
                    "if the cause is not the data, fix it on the host and run this command again. If all data is \
                     damaged, run ",
                    quorate!("restore", "BACKUP")
                )
            }
            (None, None) => {
                fix!(
                    "check the addresses, and that the data disks are mounted. If all data is lost, run ",
                    quorate!("restore", "BACKUP")
                )
            }
        };
        let must = "a cluster is recovered from a declared voter that can start on its data".to_owned();
        findings.rule(PlanRule::SurvivorFound).refuse(Problem::observed(seen).expected(must).fix(fix));
    }
}

/// A trial that only timed out says nothing against the data, so no older log is chosen instead.
fn report_proof(input: &Input<'_>, request: &RecoveryRequest, chosen: &Survivor<'_>, findings: &mut Findings) {
    let name = chosen.name();
    match request.verdicts.get(name) {
        Some(ProofVerdict::Served) => {
            findings.pass(PlanRule::SurvivorFound, format!("a copy of the data of {name} served as a cluster of one"));
        }
        Some(ProofVerdict::Intact) => {
            let text = "its data was only checked in place, because its host lacks the disk space or the network \
                 namespace to start a copy";
            findings.rule(PlanRule::SurvivorFound).member(name).warn(text);
        }
        Some(ProofVerdict::TimedOut) => {
            findings.rule(PlanRule::SurvivorFound).member(chosen.member.view).refuse(
                Problem::observed(format!(
                    "a copy of the data of {name} did not serve within {}",
                    input.cluster.rollout.ready_timeout
                ))
                .expected("the survivor must be shown to start before any member is stopped")
                .fix(fix!(
                    "raise `ready_timeout` in the `rollout` block, or choose another member with ",
                    quorate!("recover", "-from=NAME")
                )),
            );
        }
        _ => {}
    }
}
