//! Plans the restore of chosen keys. No member is stopped, so quorum is all that the cluster needs.

use crate::facts::survey::Survey;
use crate::knowledge::Feature;
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::commands::backup;
use crate::plan::commands::restore::key_choice::KeyEffects;
use crate::plan::commands::restore::quota;
use crate::plan::model::{ClusterOp, KeyDiff, KeyFilter, KeyRestore, Kind, Plan, Refusal, Step};
use crate::plan::preconditions::checks::health;
use crate::plan::preconditions::data_swap;
use crate::plan::preconditions::needs::{Gathered, PlanResult};
use crate::plan::rules::PlanRule;
use crate::units::{MemberName, Problem, Span, fix, quorate, shell_word};

/// Slow enough for a busy cluster on ordinary disks.
const KEYS_PER_SECOND: u64 = 2000;

/// Returns the member to read and write through.
pub(crate) fn member(input: &Input<'_>) -> Result<MemberName, Vec<Refusal>> {
    data_swap::check(input.inventory)?;
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    health::all_authorized(&survey, &mut findings);
    findings.stop_if_refused()?;
    let leader = survey.serving_voters().find(|(view, _)| Some(&view.name) == survey.leader());
    match leader.or_else(|| survey.serving_voters().find(|(_, etcd)| etcd.leader.is_some())) {
        Some((view, etcd)) if input.knowledge.features(&etcd.server_version).has(Feature::WatchFragments) => {
            return Ok(view.name.clone());
        }
        Some((view, etcd)) => findings.rule(PlanRule::KeysRestorable).refuse(
            Problem::observed(format!("{} runs etcd {}", view.name, etcd.server_version))
                .expected("the restore of keys needs etcd 3.4 or later")
                .fix("restore the whole backup, or upgrade the cluster first"),
        ),
        None => findings.rule(PlanRule::ClusterAnswers).refuse(
            Problem::observed("no member responds and has a leader")
                .expected("keys can be restored only into a cluster that accepts writes")
                .fix(fix!("run ", quorate!("status"), " to see why")),
        ),
    }
    Err(findings.refusals)
}

/// The plan is empty if there is nothing to write.
pub(crate) fn decide(input: &Input<'_>, restore: &KeyRestore, effects: &KeyEffects, gathered: &Gathered) -> PlanResult {
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    check(restore, &mut findings);
    check_kubernetes(restore, effects, &mut findings);
    if effects.size.0 > 0 {
        quota::check_keys(input, &survey, effects.size, &mut findings);
    }
    findings.stop_if_refused()?;
    let KeyDiff { create, overwrite, .. } = &restore.diff;
    let backup = if overwrite.count > 0 { backup::decide(input, gathered)? } else { None };
    if overwrite.count > 0 && backup.is_none() {
        findings.rule(PlanRule::ReleaseAvailable).refuse(
            Problem::observed(
                gathered.missing.iter().map(|missing| missing.reason.as_str()).collect::<Vec<_>>().join("; "),
            )
            .expected("a backup must save the values that are overwritten")
            .fix("make the release available, or leave out -overwrite to restore only the missing keys"),
        );
        return Err(findings.refusals.into());
    }
    let mut steps: Vec<Step> = backup.iter().flat_map(Plan::steps).cloned().collect();
    if let writes @ 1.. = create.count + overwrite.count {
        let step =
            Step::new(ClusterOp::RestoreKeys(Box::new(restore.clone())), "a key that changes meanwhile is left alone");
        steps.push(step.takes(Span::from_secs(1 + writes as u64 / KEYS_PER_SECOND)));
    }
    let version = survey.member(&restore.through).and_then(|member| member.etcd()).map(|etcd| &etcd.server_version);
    let draft = Draft::at(Kind::RestoreKeys, version.unwrap_or(&input.cluster.version));
    let draft = draft.steps(steps, vec!["watchers see each restored key as a new write".to_owned()]);
    let draft = draft.releases(backup.iter().flat_map(|plan| &plan.releases));
    Ok(draft.finish(input, &survey, findings).made_for(restore.command()))
}

fn check(KeyRestore { diff, filter, source, .. }: &KeyRestore, findings: &mut Findings) {
    let KeyDiff { create, overwrite, differ, lease_gone, leased, equal, .. } = diff;
    if create.count + overwrite.count + differ.count + lease_gone.count + leased.count + equal == 0 {
        let options: Vec<String> = filter.options().collect();
        findings.rule(PlanRule::KeysRestorable).refuse(
            Problem::observed(format!("no key matches {} at revision {}", options.join(" "), source.revision))
                .expected("the source must have a key to restore")
                .fix(fix!(
                    "check the spelling, or choose a moment before the deletion with ",
                    quorate!("backup", "log")
                )),
        );
    }
    if differ.count > 0 {
        let text = format!("keys that have changed since are left as they are, unless you add -overwrite: {differ}");
        findings.rule(PlanRule::KeysSkipped).warn(text);
    }
    if leased.count > 0 {
        let text = format!("keys with a lease may be locks, and are skipped unless you add -restore-leases: {leased}");
        findings.rule(PlanRule::KeysSkipped).warn(text);
    }
    if lease_gone.count > 0 {
        findings.rule(PlanRule::KeysSkipped).warn(format!("keys whose lease is gone are skipped: {lease_gone}"));
    }
}

/// A restore that Kubernetes reverts within seconds must not look like a success.
fn check_kubernetes(restore: &KeyRestore, effects: &KeyEffects, findings: &mut Findings) {
    let KeyEffects { written_terminating, terminating_namespaces, missing_namespaces, .. } = effects;
    let options = |filter: &KeyFilter| filter.options().map(|word| shell_word(&word)).collect::<Vec<_>>().join(" ");
    let of_namespaces = |names: &[String]| options(&KeyFilter { namespaces: names.to_vec(), ..KeyFilter::default() });
    if !terminating_namespaces.is_empty() {
        findings.rule(PlanRule::ObjectsStay).refuse(
            Problem::observed(format!(
                "Kubernetes is still deleting the namespace {}",
                terminating_namespaces.join(", ")
            ))
            .expected("restored objects must not be deleted again")
            .fix(format!(
                "wait until the namespace is gone. If it is stuck, restore it from before its deletion with {} \
                 -overwrite",
                of_namespaces(terminating_namespaces)
            )),
        );
    }
    if written_terminating.count > 0 {
        findings.rule(PlanRule::ObjectsStay).warn(
            Problem::observed(format!(
                "these objects already have a deletionTimestamp at revision {}, so Kubernetes deletes them again, \
             and a namespace with everything in it: {written_terminating}",
                restore.source.revision
            ))
            .fix(fix!("To find an earlier revision, run ", quorate!("backup", "log", options(&restore.filter)))),
        );
    }
    if !missing_namespaces.is_empty() {
        findings.rule(PlanRule::ObjectsStay).warn(format!(
            "the namespace {} does not exist, and is not among the restored keys. To restore it too, add {}",
            missing_namespaces.join(", "),
            of_namespaces(missing_namespaces),
        ));
    }
}
