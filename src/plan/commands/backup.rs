//! Plans `backup`.

use std::collections::BTreeSet;

use crate::facts::inventory::MemberView;
use crate::facts::survey::Survey;
use crate::plan::base::draft::Draft;
use crate::plan::base::findings::Findings;
use crate::plan::base::input::Input;
use crate::plan::model::{Action, BackupAction, ClusterOp, Command, Kind, Plan, Refusal, Rung};
use crate::plan::preconditions::checks::backup::{check_test_restore_auth, check_v2_has_host};
use crate::plan::preconditions::checks::{disk_space, health, restart};
use crate::plan::preconditions::data_swap;
use crate::plan::preconditions::needs::{Gathered, Lookup, Need, PlanResult};
use crate::plan::preconditions::preparation::backup::{action, has_v2_keys, source};
use crate::plan::rules::PlanRule;
use crate::plan::steps::backup::push_steps;
use crate::spec::model::{Cluster, Verify};
use crate::units::{MemberName, Problem, Span, Version, fix, quorate};

/// The plan of a standalone backup.
pub struct PlannedBackup {
    /// The releases that the backup needs, by version and architecture.
    pub wanted: BTreeSet<(Version, String)>,
    /// `None` until those releases are fetched.
    pub plan: Option<Plan>,
}

/// Like [`plan`], but returns `None` if the release is not available.
pub(crate) fn decide(input: &Input<'_>, gathered: &Gathered) -> PlanResult<Option<Plan>> {
    gathered.require([Need::Lookup(Lookup::HiddenV2Keys)])?;
    let planned = gathered.with_releases(input, &plan(input)?.wanted, plan)??;
    planned.plan.map(|plan| gathered.pin_test_restore_releases(input, plan)).transpose()
}

/// Has the backup record the interval of its service, by which `drift` notices when that stops.
pub(crate) fn set_interval(plan: &mut Plan, interval: Option<Span>) {
    for action in plan.actions_mut() {
        if let Action::Cluster(ClusterOp::Backup(backup)) = action {
            backup.interval = interval;
        }
    }
}

/// Plans a standalone backup. The cluster may be unhealthy, as long as a member is serving.
pub fn plan(input: &Input<'_>) -> Result<PlannedBackup, Vec<Refusal>> {
    data_swap::check(input.inventory)?;
    let survey = Survey::from_inventory(input.inventory);
    let mut findings = Findings::default();
    // A member that does not let quorate in must not keep the others from giving a backup.
    let has_source = source(&survey).is_some_and(|member| member.etcd().is_some_and(|etcd| etcd.denied.is_none()));
    if !has_source && !health::all_authorized(&survey, &mut findings) {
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
    let can_read_all = input.knowledge.backs_up_v2(declared) || !survey.members.iter().any(has_v2_keys);
    let tools = if near && can_read_all { declared.clone() } else { live.clone() };
    let Some((action, source)) = action(input.cluster, &survey, input.knowledge, &tools).zip(source(&survey)) else {
        refuse_none_serving(&survey, &mut findings);
        return Err(findings.refusals);
    };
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
    findings.rule(PlanRule::BackupThroughQuorum).refuse(
        Problem::observed(health::describe_voters_up(survey))
            .expected(
                "the cluster must have quorum, or there is no way to confirm that the backup has all \
                 acknowledged writes",
            )
            .fix(match cluster.runtime.has_hosts() {
                false => fix!(
                    "start the members with the tool that runs them. To save the data of {source} now, copy its \
                     file member/snap/db"
                ),
                true => fix!(
                    "start the stopped members with ",
                    quorate!("apply"),
                    ". If they are permanently lost, run ",
                    quorate!("recover"),
                    ", which first copies the data of {source} or a newer member aside"
                ),
            }),
    );
}

fn refuse_none_serving(survey: &Survey<'_>, findings: &mut Findings) {
    if !health::all_queried(survey, findings) {
        return;
    }
    let why =
        |view: &MemberView| format!("{}: {}", view.name, view.etcd.why().unwrap_or("its configuration was not found"));
    let seen: Vec<_> = survey.members.iter().map(|member| why(member.view)).collect();
    findings.rule(PlanRule::MemberAnswers).refuse(
        Problem::observed(seen.join("; "))
            .expected("at least one member must be serving to take a backup from")
            .fix(
                "make sure that a member is running and can be queried, or copy a stopped member's data \
                 directory by hand",
            )
            .with_plan_hints(&survey.failure_hints()),
    );
}

fn assemble(input: &Input<'_>, survey: &Survey<'_>, action: BackupAction, live: &Version) -> Plan {
    let why = match action.verify {
        Verify::Restore => "the backup is verified by a test restore",
        Verify::Hash => "the backup is verified by its digest",
    };
    let mut steps = Vec::new();
    push_steps(input.cluster, survey, action, why, &mut steps);
    let draft = Draft::at(Kind::Backup, live).rungs([Rung::new(None, live.minor(), steps)]);
    draft.releases(input.releases).finish(input, survey, Findings::default()).made_for(Command::Backup)
}
