//! Plans a backup, before a rung or on request: what to back up, from which member, and how to verify it.

use std::collections::BTreeSet;

use crate::knowledge::KeySpace;
use crate::plan::checks::{disk_space, health, restart};
use crate::plan::data_swap;
use crate::plan::model::{BackupAction, Rung, V2Backup, V3Backup};
use crate::plan::needs::{Gathered, Lookup, Need, Outcome};
use crate::plan::prelude::*;
use crate::plan::steps::settle;
use crate::plan::summary::estimate as estimates;
use crate::spec::model::Verify;

/// The plan of a standalone backup.
pub struct PlannedBackup {
    /// The releases that the backup needs, by version and architecture.
    pub wanted: BTreeSet<(Version, String)>,
    /// `None` until those releases are fetched.
    pub plan: Option<Plan>,
}

/// Returns the backup action that uses the tools of release `tools`, or `None` if no member is serving.
pub fn action(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge, tools: &Version) -> Option<BackupAction> {
    let source = source(survey)?;
    let etcd = source.etcd()?;
    let features = knowledge.features(&etcd.server_version);
    let rules: Vec<_> = knowledge.backup_rules(&etcd.server_version).collect();
    let v3 = rules.iter().any(|rule| rule.saves == KeySpace::V3).then(|| V3Backup {
        not_older_than: survey.serving_in_cluster().filter_map(|(_, etcd)| etcd.revision).max().unwrap_or_default(),
        compare_by_hash_kv: features.has(Feature::HashKv) && knowledge.features(tools).has(Feature::HashKv),
    });
    // A version without v3 has only v2 keys, so they are backed up even if there are none.
    let holds_v2 = v3.is_none() || etcd.v2_keys.is_some_and(|keys| keys > 0);
    let saves_v2 = holds_v2 && rules.iter().any(|rule| rule.saves == KeySpace::V2);
    let v2 = source.facts().filter(|_| saves_v2).map(|facts| V2Backup {
        data_dir: facts.data_dir.path.clone(),
        wal_dir: facts.data_dir.wal_dir.clone(),
        size: settle::v2_size(facts, Some(etcd)),
    });
    Some(BackupAction { member: source.view.name.clone(), verify: cluster.backup.verify, v3, v2, tools: tools.clone() })
}

/// Returns the release whose tools verify the backup before a rung. A downgrade's test restore needs the release that
/// wrote the data.
pub fn tools<'w>(cluster: &Cluster, path: &'w Transition) -> &'w Version {
    match cluster.backup.verify {
        Verify::Restore if path.is_downgrade() => &path.from,
        Verify::Restore | Verify::Hash => &path.to,
    }
}

/// Returns the program that takes the v2 backup on the member's host, if one is needed.
pub fn host_program(action: &BackupAction) -> Option<String> {
    action.v2.is_some().then(|| "etcdctl".to_owned())
}

/// Returns the step that stages [`host_program`], for a plan that stages nothing else.
pub fn stage_tool(cluster: &Cluster, action: &BackupAction) -> Option<Step> {
    let (version, members) = (action.tools.clone(), vec![action.member.clone()]);
    let stage =
        Action::Stage { version, members, folder: cluster.runtime.store(), programs: vec![host_program(action)?] };
    Some(Step::new(stage, "etcdctl takes the v2 backup on the member's host"))
}

/// Checks that the backup is possible. Refuses if the cluster has v2 keys that quorate cannot back up.
pub fn check(cluster: &Cluster, survey: &Survey<'_>, knowledge: &Knowledge, findings: &mut Findings) {
    check_test_restore_auth(cluster, survey, findings);
    check_v2_has_host(survey, findings);
    let lost = |etcd: &EtcdFacts| {
        let saved = knowledge.backup_rules(&etcd.server_version).any(|rule| rule.saves == KeySpace::V2);
        etcd.v2_keys.unwrap_or_default() > 0 && !saved
    };
    let Some((view, etcd)) = survey.serving().find(|(_, etcd)| lost(etcd)) else {
        return;
    };
    findings.rule(PlanRule::V2BackupPossible).refuse(Finding {
        observed: format!(
            "there are {} v2 keys on {}, which runs {}",
            etcd.v2_keys.unwrap_or_default(),
            view.name,
            etcd.server_version
        ),
        expected: "all of the cluster's data must be backed up before any member is stopped",
        hint: "migrate or remove the v2 keys first; quorate knows no way to back them up on this version",
    });
}

/// Only the data directory has the v2 store.
fn check_v2_has_host(survey: &Survey<'_>, findings: &mut Findings) {
    let needs_host = |etcd: &EtcdFacts| etcd.db_size.is_none() || etcd.v2_keys.is_some_and(|keys| keys > 0);
    if let Some((view, _)) = survey.serving().find(|(view, etcd)| view.is_external && needs_host(etcd)) {
        findings.rule(PlanRule::V2BackupPossible).refuse(Finding {
            observed: format!("{} has v2 data, which cannot be backed up without access to its host", view.name),
            expected: "a backup must have all of the cluster's data",
            hint: "migrate or remove the v2 keys, or declare the runtime that starts the members",
        });
    }
}

/// Checks that the test restore can authenticate. The restored copy has the live cluster's users but no TLS, so
/// certificate authentication does not work.
fn check_test_restore_auth(cluster: &Cluster, survey: &Survey<'_>, findings: &mut Findings) {
    let by_certificate = cluster.client.login.is_none()
        && survey.serving().any(|(_, etcd)| etcd.auth_enabled == Some(true) && etcd.denied.is_none());
    match cluster.backup.verify {
        Verify::Restore if by_certificate => findings.rule(PlanRule::TrialLetIn).refuse(Finding {
            observed: "authentication is enabled and the spec sets no `user`, but the test restore cannot authenticate \
                       by certificate",
            expected: "quorate must be able to read the restored copy's keys to compare them",
            hint: "set `user` and `password` in the `client` block to a user with the root role, or set verify = \
                   \"hash\" in the `backup` block to skip the test restore",
        }),
        Verify::Restore | Verify::Hash => {}
    }
}

/// Returns the member to back up: the leader, which has all acknowledged writes, otherwise any member serving in the
/// cluster.
fn source<'a>(survey: &Survey<'a>) -> Option<SurveyedMember<'a>> {
    let leader = survey.leader();
    let is_in_cluster = |etcd: &EtcdFacts| survey.cluster_id() == Some(etcd.cluster_id);
    let mut serving = survey.members.iter().filter(|member| member.etcd().is_some_and(is_in_cluster));
    survey.members.iter().find(|member| Some(&member.view.name) == leader).or_else(|| serving.next()).copied()
}

/// Estimates the backup's duration from the observed sizes.
pub fn estimate(action: &BackupAction, survey: &Survey<'_>) -> Span {
    let db = survey.serving_in_cluster().filter_map(|(_, etcd)| etcd.db_size).max().filter(|_| action.v3.is_some());
    let v2 = action.v2.as_ref().and_then(|v2| v2.size);
    estimates::backup(Bytes(db.unwrap_or_default().0.saturating_add(v2.unwrap_or_default().0)), action.verify)
}

/// Like [`plan`], but returns `None` if the release is not available.
pub(crate) fn decide(input: &Input<'_>, gathered: &Gathered) -> Outcome<Option<Plan>> {
    gathered.require([Need::Lookup(Lookup::HiddenV2Keys)])?;
    let planned = gathered.with_releases(input, &plan(input)?.wanted, plan)??;
    planned.plan.map(|plan| gathered.pin_test_restore_releases(input, plan)).transpose()
}

/// Plans a standalone backup. The cluster may be unhealthy, as long as a member is serving.
pub fn plan(input: &Input<'_>) -> Result<PlannedBackup, Vec<Refusal>> {
    data_swap::check(input.inventory)?;
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    if !health::all_authorized(&survey, &mut findings) {
        return Err(findings.refusals);
    }
    check_test_restore_auth(input.cluster, &survey, &mut findings);
    check_v2_has_host(&survey, &mut findings);
    // Members of other clusters are ignored, unless the declared cluster cannot be identified.
    if survey.cluster_id().is_none() {
        health::one_cluster(&survey, &mut findings);
    }
    findings.stop_if_refused()?;
    let Some(live) = survey.serving_in_cluster().map(|(_, etcd)| etcd.server_version.clone()).min() else {
        refuse_none_serving(&survey, &mut findings);
        return Err(findings.refusals);
    };
    let declared = &input.cluster.version;
    let near = declared.minor() == live.minor() || input.knowledge.next_minor(live.minor()) == Some(declared.minor());
    let tools = if near { declared.clone() } else { live.clone() };
    let Some((mut action, source)) = action(input.cluster, &survey, input.knowledge, &tools).zip(source(&survey))
    else {
        refuse_none_serving(&survey, &mut findings);
        return Err(findings.refusals);
    };
    // Comparing key by key takes longer than a hash, but no client waits for it. This backup may run every hour.
    let is_large =
        source.etcd().and_then(|etcd| etcd.db_size).is_some_and(|size| size >= crate::health::cluster::MAX_CHEAP_HASH);
    if let Some(v3) = action.v3.as_mut().filter(|_| is_large) {
        v3.compare_by_hash_kv = false;
    }
    require_quorum(input.cluster, &survey, &action.member, &mut findings);
    if action.v2.is_some() {
        restart::check_data_dir(&source, &mut findings);
    }
    disk_space::check_controller(input, &survey, &action, &mut findings);
    findings.stop_if_refused()?;
    // For an external member, only the test restore needs a release.
    let wanted = BTreeSet::from_iter(source.host().map(|host| (tools, host.arch.clone())));
    let plan = (wanted.is_empty() || !input.releases.is_empty()).then(|| assemble(input, &survey, action, &live));
    Ok(PlannedBackup { wanted, plan })
}

/// Refuses a backup without quorum, because only a quorum can confirm that the member has all acknowledged writes.
fn require_quorum(cluster: &Cluster, survey: &Survey<'_>, source: &MemberName, findings: &mut Findings) {
    if survey.infer_quorum() != Some(false) {
        return;
    }
    let (serving, voters, needed) = (survey.serving_voters().count(), survey.voters(), survey.quorum());
    findings.rule(PlanRule::BackupThroughQuorum).refuse(Finding {
        observed: format!("{serving} of {voters} voters are up; quorum is {needed}"),
        expected: "the cluster must have quorum, or there is no way to confirm that the backup has all acknowledged \
                   writes",
        hint: match cluster.runtime.is_external() {
            true => format!(
                "start the members with the tool that runs them. To save the data of {source} now, copy its file member/snap/db"
            ),
            false => format!(
                "start the stopped members with `quorate apply`. If they are permanently lost, run `quorate recover`, \
                 which first copies the data of {source} or a newer member aside"
            ),
        },
    });
}

fn refuse_none_serving(survey: &Survey<'_>, findings: &mut Findings) {
    if !health::all_queried(survey, findings) {
        return;
    }
    let seen: Vec<_> = survey
        .members
        .iter()
        .map(|member| {
            format!("{}: {}", member.view.name, member.view.etcd.why().unwrap_or("its configuration was not found"))
        })
        .collect();
    findings.rule(PlanRule::MemberAnswers).refuse(
        Finding {
            observed: seen.join("; "),
            expected: "at least one member must be serving to take a backup from",
            hint: "make sure that a member is running and can be queried, or copy a stopped member's data directory by \
                   hand",
        }
        .with_hints(&survey.failure_hints()),
    );
}

/// Adds a backup outside a rung, which needs no gates.
pub(crate) fn push_steps(
    cluster: &Cluster,
    survey: &Survey<'_>,
    action: BackupAction,
    why: &str,
    steps: &mut Vec<Step>,
) {
    if let Some(program) = host_program(&action) {
        let (version, members) = (action.tools.clone(), vec![action.member.clone()]);
        let stage = Action::Stage { version, members, folder: cluster.runtime.store(), programs: vec![program] };
        let why = "etcdctl takes the v2 backup on the member's host";
        steps.push(Step::new(stage, why).takes(estimates::transfer(Bytes::default())));
    }
    let duration = estimate(&action, survey);
    steps.push(Step::new(Action::Backup(action), why).takes(duration));
}

fn assemble(input: &Input<'_>, survey: &Survey<'_>, action: BackupAction, live: &Version) -> Plan {
    let why = match action.verify {
        Verify::Restore => "the backup is verified by a test restore",
        Verify::Hash => "the backup is verified by its digest",
    };
    let mut steps = Vec::new();
    push_steps(input.cluster, survey, action, why, &mut steps);
    let draft = Draft::at(Kind::Backup, live).rungs([Rung::new(None, live.minor(), steps)]);
    draft.releases(input.releases).finish(input, survey, Findings::default())
}
